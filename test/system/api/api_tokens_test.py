"""API tokens: creation, storage, expiry, revocation and device patterns."""
import base64
import contextlib
import hashlib
import json
import time

import pytest

from bounds import HANG_SECONDS
from http_api import ApiClient, client_of, create_token, run_naru, with_api
from narud_server import wait_until
from raw_mqtt import V5

BROKER_SETTINGS = with_api()
UNLOCK = {"name": "unlock"}


def names_of_tokens(broker):
    return [token["name"] for token in broker.get("/v1/tokens?limit=200")["tokens"]]


def test_naru_creates_lists_and_revokes_a_token(broker):
    created = run_naru(broker, "token", "create", "depot", "--role", "commander",
                       "--devices", "van-*", "--expires", "90d")
    assert created.returncode == 0, created
    [secret] = created.stdout.splitlines()
    api = ApiClient(broker, secret)
    api.post("/v1/devices/van-1/commands", UNLOCK).expect(201)

    table = run_naru(broker, "token", "list").stdout
    assert any(line.split()[:3] == ["depot", "commander", "van-*"] for line in table.splitlines())
    listed = run_naru(broker, "token", "list", "--json").stdout
    [token] = [each for each in json.loads(listed) if each["name"] == "depot"]
    assert token["expires_at"] - token["created_at"] == 90 * 86_400_000
    assert secret not in table + listed

    again = run_naru(broker, "token", "create", "depot", "--role", "admin")
    assert (again.returncode, again.stdout) == (1, "") and "already a token" in again.stderr
    assert run_naru(broker, "token", "revoke", "depot").returncode == 0
    assert "revoked" in api.get("/v1/devices/van-1/commands").error(401)
    again = run_naru(broker, "token", "revoke", "depot")
    assert again.returncode == 1 and "no token 'depot'" in again.stderr


def test_the_api_creates_lists_and_revokes_tokens(broker):
    admin = client_of(broker)
    names = ["page.a", "page.b@example", "page.c"]
    created = [admin.post("/v1/tokens", {"name": name, "role": "viewer"}) for name in names]
    assert created[0].headers["Cache-Control"] == "no-store"
    tokens = [each.expect(201) for each in created]
    secrets = [token.pop("token") for token in tokens]
    assert len(set(secrets)) == 3
    first = admin.get("/v1/tokens?limit=2&after=page").expect()
    second = admin.get(f"/v1/tokens?limit=1&after={first['next']}").expect()
    assert first["tokens"] + second["tokens"] == tokens

    assert admin.post("/v1/tokens", {"name": "page.a", "role": "admin"}).status == 409
    assert admin.delete("/v1/tokens/page.b%40example").expect() == {
        "name": "page.b@example", "revoked": True}
    successor = create_token(broker, "viewer", "page.b@example")
    assert [ApiClient(broker, secret).get("/v1/status").status
            for secret in [*secrets, successor]] == [200, 401, 200, 200]
    assert ApiClient(broker, secrets[0]).get("/v1/tokens").status == 403


def test_only_a_hash_is_stored_and_it_survives_a_crash(start_broker):
    broker = start_broker(with_api())
    kept, revoked = client_of(broker, "viewer", devices="van-*"), client_of(broker, name="revoked")
    revoked.delete("/v1/tokens/revoked").expect()
    assert revoked.get("/v1/status").status == 401
    broker.kill9()
    files = b"".join(file.read_bytes() for file in broker.directory.rglob("*") if file.is_file())
    digest = base64.b64encode(hashlib.sha256(kept.token.encode()).digest())
    assert digest in files, "the search would not find a secret either"
    assert all(api.token[-20:].encode() not in files for api in (kept, revoked))
    for start in broker.start, broker.restart:
        start()
        kept.get("/v1/devices/van-1/commands").expect()
        assert kept.get("/v1/devices/car-1/commands").status == 403
        assert revoked.get("/v1/status").status == 401
    for forged in digest.decode(), f"naru_{digest.decode()}":
        assert ApiClient(broker, forged).get("/v1/openapi.json").status == 401


def test_the_record_routes_cannot_reach_the_tokens(broker):
    admin = client_of(broker, name="keeper")
    assert admin.get("/v1/records/$token").status == 400
    assert admin.put("/v1/records/%24token/keeper", {"value": {}}).status == 400
    assert admin.delete("/v1/records/$token/keeper").status == 400


def test_a_token_expires(broker):
    token = broker.api("POST", "/v1/tokens", {"name": "brief", "role": "admin", "expires_s": 1})[1]
    api = ApiClient(broker, token["token"])
    wait_until(lambda: api.get("/v1/rules").status != 200)
    assert time.time() * 1000 >= token["expires_at"] == token["created_at"] + 1000
    assert "'brief' has expired" in api.post("/v1/devices/late/commands", UNLOCK).error(401)
    assert broker.get("/v1/devices/late/commands") == {"commands": []}


def test_revocation_ends_a_long_poll_an_event_stream_and_a_connection(broker, join):
    api, car = client_of(broker, "commander", "reader"), join(broker)
    with (contextlib.closing(api.connection(HANG_SECONDS)) as poll,
          contextlib.closing(api.connection()) as kept_alive,
          api.events("/v1/streams/telemetry/records?from=latest") as events):
        api.send(poll, "POST", "/v1/devices/asleep/commands?wait=60", {**UNLOCK, "expires_s": 600})
        wait_until(lambda: broker.get("/v1/devices/asleep/commands")["commands"])
        api.send(kept_alive, "GET", "/v1/status")
        api.receive(kept_alive).expect()
        car.publish("vehicles/car1/telemetry", b"before", 1)
        assert events.next_json()["payload"] == "before"

        assert broker.api("DELETE", "/v1/tokens/reader?keep_commands=true")[0] == 200
        car.publish("vehicles/car1/telemetry", b"after", 1)
        assert list(events) == []
        assert api.receive(poll).expect(201)["state"] == "queued"
        api.send(kept_alive, "GET", "/v1/status")
        assert api.receive(kept_alive).status == 401


@pytest.mark.parametrize(("pattern", "inside", "outside"), [
    ("bus-*", ["bus-1", "bus-"], ["bus", "Bus-1", "minibus-1", "car-1%2Fbus-1"]),
    ("tram7", ["tram7", "%74ram7"], ["tram70", "tram"]),
    ("eu*-taxi-*x", ["eu-taxi-x", "eu1-taxi-2-taxi-3x"], ["eu-taxi-", "eu-taxix", "us-taxi-x"]),
    ("ab*ba", ["abba"], ["aba"]),
])
def test_a_device_pattern_selects_the_devices(broker, pattern, inside, outside):
    api = client_of(broker, "commander", devices=pattern)
    for device in inside:
        api.post(f"/v1/devices/{device}/commands", UNLOCK).expect(201)
    for device in outside:
        assert pattern in api.post(f"/v1/devices/{device}/commands", UNLOCK).error(403)
        assert broker.get(f"/v1/devices/{device}/commands") == {"commands": []}


def test_a_limited_token_changes_nothing_outside_its_pattern(broker, join):
    api, truck = client_of(broker, "admin", devices="van-*"), join(broker, V5, "truck")
    command = broker.api("POST", "/v1/devices/truck/commands", UNLOCK)[1]
    path = f"/v1/devices/truck/commands/{command['id']}"
    assert api.delete(path).status == 403
    assert api.delete("/v1/clients/truck/connection").status == 403
    assert api.post("/v1/publish", {"topic": "van-1", "payload": "x", "retain": True}).status == 403
    assert api.post("/v1/tokens", {"name": "wider", "role": "admin"}).status == 403
    assert api.get("/v1/clients").status == 403
    truck.ping()
    assert broker.get(path) == command
    assert broker.get("/v1/retained")["retained"] == []
    assert "wider" not in names_of_tokens(broker)


def test_bad_input_creates_no_token(broker):
    admin, good = client_of(broker), {"name": "bad", "role": "viewer"}
    before = names_of_tokens(broker)
    cases = [(b"{", "JSON object"), ([], "JSON object"), ({"name": "bad"}, "role must be"),
             ({**good, "device": "van-*"}, "unknown field 'device'")]
    for field, values in {"name": ["", "a/b", "-a", "n" * 65, 7, None],
                          "role": ["none", "peer", "Admin", 4],
                          "devices": ["", "van/+", "#", "v" * 257, ["van-1"]],
                          "expires_s": [0, -1, 1.5, "60", 2 ** 63]}.items():
        cases += [({**good, field: value}, f"{field} must be") for value in values]
    for body, words in cases:
        assert words in admin.post("/v1/tokens", body).error(400), body
    for words in (["--role", "root"], [], ["--role", "viewer", "--devices", ""],
                  ["--role", "viewer", "--expires", "0s"]):
        done = run_naru(broker, "token", "create", "bad", *words)
        assert (done.returncode, done.stdout) == (2, ""), done
    assert names_of_tokens(broker) == before


def test_the_credential_must_be_a_whole_bearer_token(broker):
    secret = create_token(broker)
    for header, status in {f"bearer  {secret} ": 200, secret: 401, f"Basic {secret}": 401,
                           "Bearer": 401, f"Bearer {secret[:-1]}": 401, f"Bearer {secret}x": 401,
                           "Bearer a.b.c": 401, "Bearer \xff": 401}.items():
        response = ApiClient(broker).get("/v1/status", {"Authorization": header})
        response.expect(status)
        assert secret[:-1].encode() not in response.body
    assert ApiClient(broker).get(f"/v1/status?access_token={secret}").status == 401
    assert secret[:-1] not in broker.log()
