"""Listeners and bridges load changed TLS files by themselves, and warn of an expiry."""
import pathlib
import shutil
import socket
import ssl

import pytest

from certificates import Authority
from cluster_actions import naru
from narud_server import wait_until
from raw_mqtt import V5, Client

DAY = 86400
FILES = ("tls.crt", "tls.key")
KEEPS = "keeps its previous certificate"


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "ca")


def issue(authority, name, holds=None):
    return authority.issue(name, name, alternative="DNS:localhost,IP:127.0.0.1", holds=holds)


def point(link, target):
    draft = link.with_name("draft")
    draft.symlink_to(target)
    draft.replace(link)


def overwrite(folder, pair):
    for name, source in zip(FILES, pair, strict=True):
        shutil.copy(source, folder / name)


def relink(folder, pair):
    """Does what certbot does."""
    for name, source in zip(FILES, pair, strict=True):
        point(folder / name, source)


def swap_directory(folder, pair):
    """Does what Kubernetes does with a Secret."""
    version = folder / f"..{pathlib.Path(pair[0]).stem}"
    version.mkdir()
    overwrite(version, pair)
    point(folder / "..data", version.name)
    for name in FILES:
        if not (folder / name).is_symlink():
            point(folder / name, f"..data/{name}")


def listener(folder):
    return f"listener auto 127.0.0.1\ncertfile {folder}/tls.crt\nkeyfile {folder}/tls.key\n"


def dial(port, context):
    stream = socket.create_connection(("127.0.0.1", port), timeout=8)
    return Client(0, V5, stream=context.wrap_socket(stream, server_hostname="localhost"))


def served(port, authority):
    """Returns the common name in the listener's certificate."""
    client = dial(port, authority.context())
    name = client.socket.getpeercert()["subject"][0][0][1]
    client.close()
    return name


def warnings(broker, text):
    return [each for each in broker.status()["warnings"] if text in each]


def expiries(broker):
    name = "naru_certificate_expiry_timestamp_seconds"
    lines = [each for each in naru(broker, "metrics").splitlines() if each.startswith(name)]
    return dict(each.removeprefix(name).rsplit(" ", 1) for each in lines)


def test_each_way_of_renewing_is_noticed(start_broker, authority, tmp_path):
    ways = {tmp_path / way.__name__: way for way in (overwrite, relink, swap_directory)}
    old, new = issue(authority, "old", (0, 13 * DAY)), issue(authority, "new")
    for folder, way in ways.items():
        folder.mkdir()
        way(folder, old)
    broker = start_broker("".join(map(listener, ways)))
    client = dial(broker.port, authority.context())
    client.connect("early")
    assert len(warnings(broker, "the certificate of CN=old expires at")) == 3
    assert broker.status()["health"] == "green"
    end = ssl.cert_time_to_seconds(client.socket.getpeercert()["notAfter"])
    assert expiries(broker) == {'{used_by="listener auto 127.0.0.1",option="certfile"}': str(end)}
    for folder, way in ways.items():
        way(folder, new)
    wait_until(lambda: not broker.status()["warnings"], 30, "the renewal")
    assert [served(port, authority) for _, port in broker.listeners] == ["new"] * 3
    assert all(int(each) > end for each in expiries(broker).values())
    client.ping()


def test_files_that_would_not_work_replace_nothing(start_broker, authority, tmp_path):
    old, new = issue(authority, "old"), issue(authority, "new")
    chain = pathlib.Path(new[0]).read_text() + pathlib.Path(authority.crt).read_text()
    (tmp_path / "cut.crt").write_text(chain[:-200])
    faults = {
        "the key does not match": (new[0], old[1]),
        "followed by its chain": (tmp_path / "cut.crt", new[1]),
        "No such file": (new[0], tmp_path / "missing.key"),
        "expired at": issue(authority, "expired", (-2 * DAY, -DAY)),
        "is not valid until": issue(authority, "early", (DAY, 30 * DAY)),
    }
    folders = [tmp_path / str(number) for number in range(len(faults))]
    for folder in folders:
        folder.mkdir()
        relink(folder, old)
    broker = start_broker("".join(map(listener, folders)))
    for folder, pair in zip(folders, faults.values(), strict=True):
        relink(folder, pair)
    wait_until(lambda: len(warnings(broker, KEEPS)) == len(faults), 30, "the warnings")
    for warning, fault in zip(warnings(broker, KEEPS), faults, strict=True):
        assert fault in warning
    assert broker.status()["health"] == "green" and "certificate_not_reloaded" in broker.log()
    assert {served(port, authority) for _, port in broker.listeners} == {"old"}
    for folder in folders:
        relink(folder, new)
    wait_until(lambda: not broker.status()["warnings"], 30, "the renewal")
    assert {served(port, authority) for _, port in broker.listeners} == {"new"}


def test_a_new_crl_disconnects_a_revoked_client(start_broker, authority, tmp_path):
    relink(tmp_path, issue(authority, "server"))
    car = issue(authority, "car")
    broker = start_broker(f"{listener(tmp_path)}cafile {authority.crt}\nrequire_certificate true\n"
                          f"crlfile {authority.revocations()}")
    assert len(expiries(broker)) == 3
    client = dial(broker.port, authority.context(car))
    client.connect("car")
    authority.revoke(car[0])
    authority.revocations()
    client.expect_refusal(0x98, wait=30)


@pytest.mark.parametrize("reloads", [False, True], ids=["by_itself", "at_a_reload"])
def test_a_bridge_connects_with_its_new_certificate(start_broker, authority, tmp_path, reloads):
    server = issue(authority, "server")
    there = start_broker(
        f"listener auto 127.0.0.1\ncertfile {server[0]}\nkeyfile {server[1]}\n"
        f"cafile {authority.crt}\nrequire_certificate true\nuse_identity_as_username true")
    relink(tmp_path, issue(authority, "old", (0, 13 * DAY)))
    here = start_broker(sections=(
        f"connection up\naddress 127.0.0.1:{there.port}\nrestart_timeout 1\ntopic a out\n"
        f"remote_clientid b1\ncleansession true\nbridge_cafile {authority.crt}\n"
        f"bridge_certfile {tmp_path}/tls.crt\nbridge_keyfile {tmp_path}/tls.key"))

    def user():
        return (there.session("b1") or {}).get("user")

    wait_until(lambda: user() == "old", 30, "the bridge")
    assert warnings(here, "bridge up: bridge_certfile")
    assert list(expiries(here)) == ['{used_by="bridge up",option="bridge_certfile"}',
                                    '{used_by="bridge up",option="bridge_cafile"}']
    relink(tmp_path, issue(authority, "new"))
    if reloads:
        naru(here, "config", "reload")
    else:
        wait_until(lambda: not here.status()["warnings"], 30, "the renewal")
    assert not here.status()["warnings"] and user() == "old"
    naru(there, "clients", "kick", "b1")
    wait_until(lambda: user() == "new", 30, "the new certificate")


def test_the_expiry_of_a_bridges_ca_is_a_warning(start_broker, authority, tmp_path):
    server = issue(authority, "server")
    there = start_broker(f"listener auto 127.0.0.1\ncertfile {server[0]}\nkeyfile {server[1]}")
    cafile = tmp_path / "trusted.crt"

    def trust(*files):
        cafile.write_text("".join(pathlib.Path(each).read_text() for each in files))

    ending = issue(authority, "ending", (0, 13 * DAY))[0]
    ended = issue(authority, "ended", (-2 * DAY, -DAY))[0]
    trust(authority.crt, ending, ended)
    here = start_broker(sections=f"connection up\naddress 127.0.0.1:{there.port}\ntopic a out\n"
                                 f"bridge_cafile {cafile}\nbridge_tls_use_os_certs true")
    wait_until(lambda: here.status()["bridges"][0]["connected"], 30, "the bridge")
    assert warnings(here, f"bridge up: bridge_cafile {cafile}: the CA CN=ending expires at")
    assert warnings(here, "the CA CN=ended expired at") and here.status()["health"] == "green"
    assert list(expiries(here)) == ['{used_by="bridge up",option="bridge_cafile"}']
    trust(authority.crt)
    wait_until(lambda: not here.status()["warnings"], 30, "the renewal")

    trust(authority.crt, ended, *(issue(authority, f"public{n}")[0] for n in range(9)))
    wait_until(lambda: not expiries(here), 30, "the bundle")
    assert not here.status()["warnings"]
