"""A TLS session ticket outlives neither what the handshake verified, nor a week."""
import socket
import ssl

import pytest

from certificates import Authority
from cluster_actions import naru
from raw_mqtt import V5, Client, Closed
from stepped_clock import SteppedClockServer

pytestmark = pytest.mark.unsanitized

HOUR = 3600
DAY = 24 * HOUR
AUTHORITY_LIFE = 30 * DAY  # Set by Authority.
WEEK = 7 * DAY
STEP = DAY + 600  # Each resumption yields a new ticket, so only the broker's deadline ends these.


@pytest.fixture(params=[ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=["tls12", "tls13"])
def tls(request):
    return request.param


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path)


@pytest.fixture
def start(servers, authority):
    def start_listener(*lines):
        certificate, key = authority.issue("broker", "localhost", alternative="DNS:localhost")
        servers.append(SteppedClockServer("\n".join([
            "listener auto 127.0.0.1", f"certfile {certificate}", f"keyfile {key}",
            f"cafile {authority.crt}", "require_certificate true", *lines])))
        return servers[-1].start()

    yield start_listener
    for server in servers:
        server.close()


def connect(broker, context, session=None):
    """Returns whether the session was resumed, and the session with the newest ticket."""
    with (socket.create_connection(("127.0.0.1", broker.port), timeout=8) as plain,
          context.wrap_socket(plain, server_hostname="localhost", session=session) as stream):
        Client(0, V5, stream=stream).connect("car1")
        return stream.session_reused, stream.session


@pytest.mark.parametrize("expiring", ["certificate", "authority", "crl"])
def test_no_resumption_after_an_expiry(start, authority, tls, expiring):
    end = AUTHORITY_LIFE if expiring == "authority" else DAY
    car = authority.issue("car", "car1",
                          holds=(-HOUR, end if expiring == "certificate" else 90 * DAY))
    crl = authority.revocations(holds=(-HOUR, end if expiring == "crl" else 90 * DAY))
    broker = start(f"crlfile {crl}")
    context = authority.context(car, tls)
    broker.set_clock(end - 1200)
    _, session = connect(broker, context)
    broker.set_clock(end - 600)
    resumed, session = connect(broker, context, session)
    assert resumed
    broker.set_clock(end + 600)
    with pytest.raises((ssl.SSLError, ConnectionError, Closed)):
        connect(broker, context, session)


def test_renewed_tickets_need_a_full_handshake_after_a_week(start, authority):
    broker = start()
    car = authority.issue("car", "car1", holds=(-HOUR, 20 * DAY))
    context = authority.context(car, ssl.TLSVersion.TLSv1_3)
    session = None
    full_handshakes = []
    for offset in range(0, WEEK + 3 * STEP, STEP):
        broker.set_clock(offset)
        resumed, session = connect(broker, context, session)
        if not resumed:
            full_handshakes.append(offset)
    assert full_handshakes == [0, (WEEK // STEP + 1) * STEP]


def test_a_ticket_outlasts_days_a_reload_and_a_restart(start, authority, tls):
    broker = start()
    context = authority.context(authority.issue("car", "car1", holds=(-HOUR, 20 * DAY)), tls)
    _, session = connect(broker, context)
    naru(broker, "config", "reload")
    assert connect(broker, context, session)[0]
    broker.crash_and_restart()
    broker.set_clock(3 * DAY)
    assert connect(broker, context, session)[0]
    [secret] = broker.directory.rglob("tls-tickets.key")
    assert secret.stat().st_mode & 0o777 == 0o600
    secret.unlink()
    broker.restart()
    assert not connect(broker, context, session)[0]


def test_a_certificate_that_is_revoked_during_a_restart_cannot_resume(start, authority, tls):
    car = authority.issue("car", "car1")
    broker = start(f"crlfile {authority.revocations()}")
    context = authority.context(car, tls)
    _, session = connect(broker, context)
    authority.revoke(car[0])
    authority.revocations()
    broker.restart()
    with pytest.raises((ssl.SSLError, ConnectionError, Closed)):
        connect(broker, context, session)
