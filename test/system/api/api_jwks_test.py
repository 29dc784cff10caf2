"""JWTs of an identity provider, whose keys come from a JWKS URL: for the API and for MQTT."""
import contextlib
import http.server
import json
import subprocess
import threading

import pytest

from http_api import ApiClient, audit_records, client_of, with_api
from narud_server import wait_until
from raw_mqtt import V5
from tokens import Keys, base64url, token

BAD_CREDENTIALS = 0x86
CLAIMS = {"iss": "https://id.example", "aud": "naru"}


class Provider(http.server.HTTPServer):
    """Serves `response`, a status and a body, and counts the fetches."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.fetches += 1
            status, body = self.server.response
            with contextlib.suppress(ConnectionError):  # The broker may have stopped.
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *arguments):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/keys?key=hidden"
        self.response = 503, b""
        self.fetches = 0

    def publish(self, *web_keys):
        self.response = 200, json.dumps({"keys": web_keys}).encode()


class Signer:
    """A private key, and its public key as a JSON Web Key."""

    def __init__(self, key, algorithm):
        self.key, self.algorithm = key, algorithm
        der = subprocess.run(["openssl", "pkey", "-in", key, "-pubout", "-outform", "DER"],
                             stdout=subprocess.PIPE, check=True, timeout=60).stdout
        if algorithm == "RS256":  # The DER ends with 256 bytes of modulus and 5 of exponent.
            numbers = {"kty": "RSA", "n": base64url(der[-261:-5]), "e": base64url(der[-3:])}
        else:
            numbers = {"kty": "EC", "crv": "P-256", "x": base64url(der[-64:-32]),
                       "y": base64url(der[-32:])}
        self.public = {"kid": key.stem, "use": "sig", "alg": algorithm, **numbers}

    def token(self, user="alice", **claims):
        return token(user, self.algorithm, self.key, header={"kid": self.key.stem},
                     **{**CLAIMS, "naru_role": "viewer", **claims})


@pytest.fixture(scope="module")
def signers(tmp_path_factory):
    keys = Keys(tmp_path_factory.mktemp("keys"))
    return Signer(keys.rsa, "RS256"), Signer(keys.ec, "ES256")


@pytest.fixture
def provider():
    with Provider() as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05})
        thread.start()
        yield server
        server.shutdown()
        thread.join()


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
        join(broker, V5, username="alice", password=signer.token()).ping()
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
    assert [each["caller"] for each in wait_until(lambda: audit_records(broker))] == ["jwt:bob"]


def test_rotation_admits_the_new_key_and_ends_the_old_one(start_broker, provider, signers, join,
                                                          dial):
    old, new = (signer.token() for signer in signers)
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
    client = join(broker, V5, username="alice", password=jwt)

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
