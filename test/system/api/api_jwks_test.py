"""JWTs of an identity provider, whose keys come from a JWKS URL: for the API and for MQTT."""

import pytest

from http_api import ApiClient, audit_records, client_of, with_api
from identity_provider import CLAIMS, Signer, running_provider
from narud_server import wait_until
from raw_mqtt import V5
from tokens import Keys, base64url, token

BAD_CREDENTIALS = 0x86


@pytest.fixture(scope="module")
def signers(tmp_path_factory):
    keys = Keys(tmp_path_factory.mktemp("keys"))
    return Signer(keys.rsa, "RS256"), Signer(keys.ec, "ES256")


@pytest.fixture
def provider():
    with running_provider() as server:
        yield server


def settings(provider, *lines):
    return with_api("\n".join(["allow_anonymous false", f"jwt_jwks_url {provider.url}",
                               "jwt_issuer https://id.example", "jwt_audience naru", *lines]))


def status_with(broker, jwt):
    return ApiClient(broker, jwt).get("/v1/rules").status


def test_claims_give_the_role_and_the_devices(start_broker, provider, signers, join):
    rsa, ec = signers
    provider.publish({"kty": "OKP", "crv": "Ed25519", "x": "AA"}, rsa.public, ec.public)
    broker = start_broker(settings(provider))

    def unlock(jwt, device="van-1"):
        return ApiClient(broker, jwt).post(f"/v1/devices/{device}/commands", {"name": "unlock"})

    for signer in signers:
        join(broker, V5, "alice", username="alice", password=signer.token()).ping()
        assert status_with(broker, signer.token()) == 200
    head, _, signature = ec.token().split(".")
    admin_claims = ec.token(naru_role="admin").split(".")[1]
    for jwt, status, words in [
        (ec.token(), 403, "jwt:alice has the role viewer"),
        *((ec.token(naru_role=role), 403, "names no role") for role in (None, "peer", [], 4)),
        (ec.token(naru_role="admin", naru_devices="car-*"), 403, "limited to the devices"),
        *((ec.token(naru_role="admin", naru_devices=bad), 401, "naru_devices")
          for bad in ("", ["van-1"], None)),
        (ec.token(naru_role="admin", lifetime=-60), 401, "expired"),
        (ec.token(naru_role="admin", iss="https://other.example"), 401, "iss"),
        (ec.token(naru_role="admin", aud="shop"), 401, "aud"),
        (ec.token("a" * 201, naru_role="admin"), 401, "user name"),
        (f"{head}.{admin_claims}.{signature}", 401, "signature"),
        (base64url(b'{"alg":"none"}') + f".{admin_claims}.", 401, "alg"),
        (token("alice", "HS256", Keys.public(rsa.key).read_bytes(), naru_role="admin", **CLAIMS),
         401, "signature"),
    ]:
        assert words in unlock(jwt).error(status)
    assert broker.get("/v1/devices/van-1/commands") == {"commands": []}
    unlock(rsa.token("bob", naru_role=["sales", "commander", "viewer"],
                     naru_devices="van-*")).expect(201)
    assert wait_until(lambda: [each["caller"] for each in audit_records(broker)
                               if each["status"] == 201]) == ["jwt:bob"]


def test_rotation_admits_the_new_key_and_ends_the_old_one(start_broker, provider, signers, join,
                                                          dial):
    old, new = (signer.token(naru_role="commander") for signer in signers)
    provider.publish(signers[0].public)
    broker = start_broker(settings(provider, "jwt_jwks_refresh 1s"))
    old_client = join(broker, V5, username="alice", password=old)
    assert (status_with(broker, old), status_with(broker, new)) == (200, 401)
    dial(broker).connect("early", BAD_CREDENTIALS, username="alice", password=new)

    with ApiClient(broker, old).events("/v1/streams/telemetry/records?from=latest") as events:
        assert next(events)["event"] == "start"
        provider.publish(*(signer.public for signer in signers))
        wait_until(lambda: status_with(broker, new) == 200, 30)
        new_client = join(broker, V5, username="alice", password=new)
        old_client.publish("vehicles/car1/telemetry", b"both keys", 1)
        assert events.next_json()["payload"] == "both keys"

        provider.publish(signers[1].public)
        old_client.expect_refusal(0x87, 0x98, wait=30)
        assert list(events) == []
    assert (status_with(broker, old), status_with(broker, new)) == (401, 200)
    dial(broker).connect("late", BAD_CREDENTIALS, username="alice", password=old)
    new_client.ping()


def test_a_provider_outage_keeps_the_last_keys(start_broker, provider, signers, join):
    signer = signers[1]
    broker = start_broker(settings(provider, "jwt_jwks_refresh 1s", "jwt_role_claim groups"))
    jwt = signer.token(groups=["viewer"])
    assert "not been fetched" in ApiClient(broker, jwt).get("/v1/rules").error(503)
    client_of(broker).get("/v1/rules").expect()
    provider.publish(signer.public)
    wait_until(lambda: status_with(broker, jwt) == 200, 30)
    assert status_with(broker, signer.token()) == 403
    client = join(broker, V5, "alice", username="alice", password=jwt)

    provider.response = 200, b"<html>Maintenance</html>"
    wait_until(lambda: "not a key set" in broker.log(), 30)
    assert status_with(broker, signer.token("bob", groups="viewer")) == 200
    client.ping()
    assert "status 503" in broker.log() and "hidden" not in broker.log()


@pytest.mark.slow
def test_an_unknown_key_causes_one_early_fetch(start_broker, provider, signers):
    provider.publish(signers[0].public)
    broker = start_broker(settings(provider, "jwt_jwks_refresh 1h"))
    provider.publish(signers[1].public)
    jwt = signers[1].token()
    wait_until(lambda: status_with(broker, jwt) == 200, 60)
    assert provider.fetches == 2
