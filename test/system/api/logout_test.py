"""A logout ends a staff login's token: on every node, and until the token expires."""

import base64
import json

import pytest

from fast_clock import DAY, FastClock
from http_api import ApiClient, create_token, run_naru, with_api
from identity_provider import Signer, running_provider
from narud_server import wait_until
from tokens import Keys, base64url

P256_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551


class Staff:
    """An OpenID provider whose one response is both its discovery document and its key set."""

    def __init__(self, provider, keys):
        self.keys = keys
        self.signer = Signer(keys.ec, "ES256")
        self.issuer = f"http://127.0.0.1:{provider.server_port}"
        document = {"issuer": self.issuer, "keys": [self.signer.public]}
        document |= dict.fromkeys(
            ("authorization_endpoint", "token_endpoint", "jwks_uri"), provider.url
        )
        provider.response = 200, json.dumps(document).encode()

    def settings(self, lines=""):
        return with_api(f"oidc_issuer {self.issuer}\noidc_client_id naru\n{lines}")

    def token(self, user, **claims):
        return self.signer.token(user, iss=self.issuer, naru_role="commander", **claims)


@pytest.fixture
def staff(tmp_path):
    with running_provider() as provider:
        yield Staff(provider, Keys(tmp_path))


def status_with(broker, jwt):
    return ApiClient(broker, jwt).get("/v1/identity").status


def await_access(broker, jwt):
    wait_until(lambda: status_with(broker, jwt) == 200, 60, "the provider's keys")


def log_out(broker, jwt):
    return ApiClient(broker, jwt).post("/login/end", {}).expect(200)


def with_other_signature(jwt):
    """(r, n - s) is as valid as (r, s)."""
    signed, _, encoded = jwt.rpartition(".")
    signature = base64.urlsafe_b64decode(encoded + "==")
    mirrored = P256_ORDER - int.from_bytes(signature[32:])
    return f"{signed}.{base64url(signature[:32] + mirrored.to_bytes(32))}"


def test_a_logout_ends_its_token_and_no_other(start_broker, staff, dial):
    keys = staff.keys.write_public(staff.keys.ec)
    broker = start_broker(staff.settings(f"jwt_key_file {keys}\njwt_audience naru"))
    mina, laptop = staff.token("mina", jti="1"), staff.token("mina", jti="2")
    await_access(broker, mina)
    assert status_with(broker, with_other_signature(mina)) == 200
    dial(broker).connect("mina", 0x86, username="mina", password=mina)  # So none is left to end.
    person = ApiClient(broker, mina)
    command = person.post("/v1/devices/car1/commands", {"name": "lock"}).expect(201)

    with person.events("/v1/streams/telemetry/records?from=latest") as events:
        assert log_out(broker, mina)["ended"]
        list(events)  # The stream ends.
    assert "logout" in person.get("/v1/identity").error(401)
    assert status_with(broker, with_other_signature(mina)) == 401
    assert log_out(broker, mina)["ended"]
    assert broker.get(f"/v1/devices/car1/commands/{command['id']}")["state"] == "queued"

    broker.crash_and_restart()
    await_access(broker, laptop)
    assert status_with(broker, mina) == 401


def test_a_logout_reaches_every_node(start_cluster, staff):
    nodes = start_cluster(staff.settings())
    for number, node in enumerate(nodes):  # Two of them do not lead the record set.
        jwt = staff.token(f"person-{number}")
        for each in nodes:
            await_access(each, jwt)
        assert log_out(node, jwt)["ended"]
        assert [status_with(each, jwt) for each in nodes] == [401] * 3


def test_format_version_5_says_that_the_token_stays_valid(start_broker, staff):
    broker = start_broker(staff.settings("max_format_version 5"))
    jwt = staff.token("mina")
    await_access(broker, jwt)
    answer = log_out(broker, jwt)
    assert not answer["ended"] and "format version" in answer["reason"]
    wait_until(lambda: "login_not_revoked" in broker.log())
    assert status_with(broker, jwt) == 200


def test_a_logout_is_deleted_once_its_token_has_expired(start_broker, staff):
    broker = start_broker(staff.settings())
    clock = FastClock([broker])
    broker.restart()
    brief, lasting = staff.token("mina"), staff.token("joon", lifetime=10_000 * DAY)
    for jwt in brief, lasting:
        await_access(broker, jwt)
        assert log_out(broker, jwt)["ended"]

    def has_tokens_a_day_later():
        clock.skip(DAY)
        return broker.get("/v1/tokens")["tokens"]

    for _ in range(
        2
    ):  # The round that deletes the first token has ended before the second is gone.
        create_token(broker, "viewer", expires_s=1)
        wait_until(lambda: not has_tokens_a_day_later(), 60, "the deletion")
    broker.terminate()
    stored = run_naru(broker, "store", "dump", "--data", broker.data).stdout
    assert stored.count("$logout/") == 1
    assert lasting.split(".")[1] not in stored
