"""State, shadows, guards, campaigns, tokens, definitions and certificates: one build writes them,
and another must find and use them.

The CA's directory also holds the devices' certificates, and notes.json with the secrets and the
writer's answers. Nothing depends on the date: no campaign has ended, the guards have no maximum
age, and the listener ignores the dates of certificates.
"""

import json

from cluster_actions import naru
from command_devices import await_command, reply, report, send_command
from device_ca import set_template
from http_api import ApiClient, await_record_set, create_token
from narud_server import wait_until
from raw_mqtt import V5, keep
from store_fixture import (
    DAY,
    NEVER,
    PATIENCE_SECONDS,
    SETTINGS,
    before_undelivered_event,
    call,
    subscribe_offline,
)

SPEEDS = {"parked": 0, "moving": 90}  # By device.
GUARD = {"condition": "speed = 0"}
ANSWERS = [
    *(f"devices/{car}/{part}" for car in SPEEDS for part in ("state", "commands", "shadows")),
    *(f"devices/{car}/shadow?shadow=doors" for car in SPEEDS),
    *("campaigns/recall", "campaigns/recall/results", "tokens", "users", "acl", "ca/templates"),
    *("streams/alerts", "rules/speeding", "records/depots"),
]


def feature_settings(ca):
    """Only the TLS listener without client certificates has users and an ACL."""
    empty = ca.directory / "empty"
    empty.touch(0o600)
    settings = ca.settings(f"{SETTINGS}aws_iot true", "disable_client_cert_date_checks true")
    before, listener, after = settings.rpartition("listener auto")
    return f"{before}listener_password_file {empty}\nlistener_acl_file {empty}\n{listener}{after}"


def read_answers(node):
    answers = {path: node.get(f"/v1/{path}") for path in ANSWERS}
    for answer in answers.values():
        answer.pop("timestamp", None)  # Of a shadow: the time of the request.
    return answers


def write_devices(node):
    for car, speed in SPEEDS.items():
        path = f"/v1/devices/{car}"
        subscribe_offline(node, car, f"vehicles/{car}/commands/+", 1)
        report(node, car, speed=speed, tyres=[2.5, 2.25], position={"lat": 37.5, "lon": 127})
        for query in ("", "?shadow=doors", "?shadow=deleted"):
            call(node, "POST", f"{path}/shadow{query}", {"state": {"desired": {"locked": True}}})
        call(node, "DELETE", f"{path}/shadow?shadow=deleted")
        send_command(node, car, "guarded", guard=GUARD, expires_s=DAY)
    command = {"name": "lock", "guard": GUARD, "expires_s": DAY}
    call(node, "POST", "/v1/campaigns", {"id": "recall", "devices": [*SPEEDS], "command": command})
    wait_until(lambda: node.get("/v1/campaigns/recall")["totals"]["queued"] == 2, PATIENCE_SECONDS)


def write_features(node, ca):
    write_devices(node)
    for path, body in {
        "users/driver": {"password": "secret"},
        "acl/own": {"access": "readwrite", "topic": "speeds/%u"},
        "streams/alerts": {"retention": "7d"},
        "rules/speeding": {"from": "speeds/+", "where": "speed > 130", "to": "alerts"},
        "records/depots/north": {"value": {"places": 12}},
    }.items():
        call(node, "PUT", f"/v1/{path}", body)
    set_template(node)
    for name in ("trusted", "stolen"):
        naru(node, "ca", "issue", name, "--template", "car", "--out", ca.home)
    naru(node, "ca", "revoke", "stolen")
    tokens = {name: create_token(node, "viewer", name, devices="park*") for name in ("kept", "old")}
    call(node, "DELETE", "/v1/tokens/old")
    write_notes(node, ca, tokens)


def write_notes(node, ca, notes):
    (ca.home / "notes.json").write_text(json.dumps({**notes, "answers": read_answers(node)}))


def read_notes(ca):
    return json.loads((ca.home / "notes.json").read_text())


def without_new_fields(now, then):
    if isinstance(now, dict) and isinstance(then, dict):
        now = before_undelivered_event(now, then)
        return {name: without_new_fields(now[name], then[name]) for name in then if name in now}
    if isinstance(now, list) and isinstance(then, list) and len(now) == len(then):
        return list(map(without_new_fields, now, then, strict=True))
    return now


def check_answers(node, ca):
    """The node answers as the writer did. This changes nothing."""
    await_record_set(node)
    answers = read_answers(node)
    for path, then in read_notes(ca)["answers"].items():
        assert without_new_fields(answers[path], then) == then, f"{answers[path]} was {then}"


def use_credentials_and_definitions(node, ca):
    notes = read_notes(ca)
    ApiClient(node, notes["kept"]).get("/v1/devices/parked").expect(200)
    ApiClient(node, notes["kept"]).get("/v1/devices/moving").expect(403)
    ApiClient(node, notes["old"]).get("/v1/devices/parked").expect(401)

    trusted = ca.join(node, (ca.home / "trusted.crt", ca.home / "trusted.key"))
    assert trusted.publish("cars/trusted/a", "", 1).code < 0x80
    assert trusted.publish("cars/other/a", "", 1).code == 0x87
    ca.expect_rejected(node, (ca.home / "stolen.crt", ca.home / "stolen.key"))

    driver = ca.join(node, client_id="driver", username="driver", password="secret")
    assert driver.publish("speeds/other", '{"speed":150}', 1).code == 0x87
    for payload in ('{"speed":100}', '{"speed":140}'):
        driver.publish("speeds/driver", payload, 1)
    assert [record["payload"] for record in node.records("alerts")] == ['{"speed":140}']


def use_devices(node, join):
    """Only the parked car gets its two commands, which completes the campaign."""
    for car in SPEEDS:
        assert [each["id"] for each in node.get(f"/v1/devices?prefix={car}")["devices"]] == [car]
        update = {"state": {"reported": {"locked": True}}, "version": 1}
        assert call(node, "POST", f"/v1/devices/{car}/shadow?shadow=doors", update)["version"] == 2
    parked, _ = (join(node, V5, car, **keep(V5, NEVER)) for car in SPEEDS)
    for _ in range(2):
        reply(parked, parked.take(PATIENCE_SECONDS), "succeeded")
    for command_id in ("guarded", "campaign-recall"):
        await_command(node, "parked", command_id, "succeeded")
        assert "90" in await_command(node, "moving", command_id, "rejected")["result"]["reason"]
    wait_until(lambda: node.get("/v1/campaigns/recall")["state"] == "completed", PATIENCE_SECONDS)
