"""Tokens that are limited to command names."""
import re

import pytest

from command_devices import send_command
from http_api import ApiClient, client_of, run_naru, with_api

BROKER_SETTINGS = with_api()
COMMANDS = "/v1/devices/car1/commands"


@pytest.fixture
def api(broker):
    return client_of(broker, "commander", commands=["lock", "honk"], groups=["doors"])


@pytest.mark.parametrize(("command", "status"), [
    ({"name": "honk", "payload": {"times": 2}}, 201),
    ({"name": "lock", "group": "doors"}, 201),
    ({"name": "unlock"}, 403),
    ({"name": "Lock"}, 403),
    ({"name": "lock", "group": "immobilizer"}, 403),
    ({"name": ["lock"]}, 400)])
def test_commands_and_campaigns_have_the_same_limit(api, command, status):
    api.post(COMMANDS, command).expect(status)
    api.post("/v1/campaigns", {"command": command, "devices": ["car1"]}).expect(status)


def test_the_limit_applies_to_the_request_as_the_route_reads_it(api):
    api.post(COMMANDS, b'\xef\xbb\xbf{"name": "unlock"}').expect(403)
    api.post(COMMANDS, b'{"name": "lock", "name": "unlock"}').expect(403)
    api.post(COMMANDS, {"name": "lock"}, {"Idempotency-Key": "campaign-recall"}).expect(403)


@pytest.mark.parametrize(("name", "status"), [("lock", 200), ("unlock", 403)])
def test_only_the_named_commands_can_be_cancelled(broker, api, name, status):
    send_command(broker, "car1", name, name=name)
    api.delete(f"{COMMANDS}/{name}").expect(status)
    broker.api("POST", "/v1/campaigns", {"id": name, "command": {"name": name}, "devices": ["c"]})
    api.delete(f"/v1/campaigns/{name}").expect(status)


def test_every_other_change_is_refused(api):
    admitted = {
        operation["operationId"]
        for path, methods in api.get("/v1/openapi.json").expect()["paths"].items()
        for method, operation in methods.items()
        if method != "get"
        and api.request(method.upper(), re.sub("{.*?}", "x", path)).status != 403}
    assert admitted == {"sendCommand", "cancelCommand", "createCampaign", "cancelCampaign"}


@pytest.mark.parametrize("protocol", ["aws_iot true", "chirpstack true"])
def test_a_payload_cannot_replace_the_name(start_broker, protocol):
    api = client_of(start_broker(with_api(protocol)), "commander", commands=["lock"])
    command = {"name": "lock", "payload": {"operation": "unlock"}}
    assert "without the name" in api.post(COMMANDS, command).error(403)
    api.post("/v1/campaigns", {"command": command, "devices": ["car1"]}).expect(403)
    api.post(COMMANDS, {"name": "lock", "payload": 2}).expect(201)


@pytest.mark.parametrize("fields", [
    {"commands": []}, {"commands": "lock"}, {"commands": [""]}, {"commands": ["door-*"]},
    {"commands": ["a"] * 33}, {"groups": ["doors"]}, {"commands": ["lock"], "role": "admin"}])
def test_a_bad_limit_creates_no_token(broker, fields):
    status, answer = broker.api("POST", "/v1/tokens", {"name": "x", "role": "commander", **fields})
    assert status == 400 and "commands" in answer["error"]


def test_naru_limits_a_token_to_commands_and_devices(broker):
    done = run_naru(broker, "token", "create", "renter", "--role", "commander",
                    "--devices", "car1", "--commands", "lock, honk")
    api = ApiClient(broker, done.stdout.strip())
    assert api.get("/v1/identity").expect()["commands"] == ["lock", "honk"]
    api.post(COMMANDS, {"name": "honk"}).expect(201)
    api.post("/v1/devices/car2/commands", {"name": "honk"}).expect(403)
    assert '["lock","honk"]' in run_naru(broker, "token", "list").stdout
