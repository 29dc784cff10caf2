"""Guards on commands, and the stream `commands`."""
import json
import time

import pytest

from command_devices import (UNLOCK, await_command, command_events, reply, report, send_command,
                             take_commands)
from http_api import client_of, run_naru, with_api
from narud_server import wait_until
from raw_mqtt import V311, V5, Kind, keep, let_quiet, reconnect

BROKER_SETTINGS = with_api()
STANDING = {"condition": "speed = 0"}


def received_ids(car):
    return [json.loads(message.payload)["id"] for message in let_quiet(car)]


def reason_of(broker, device, command_id):
    command = await_command(broker, device, command_id, "rejected")
    assert [step["state"] for step in command["states"]] == ["queued", "rejected"]
    return command["result"]["reason"]


@pytest.mark.core
@pytest.mark.parametrize("is_persistent", [True, False], ids=["persistent", "clean"])
def test_a_guard_is_checked_at_delivery(broker, join, unique, version, is_persistent):
    device, options = unique("car"), keep(version) if is_persistent else {}
    take_commands(join(broker, version, device, **options)).disconnect()
    wait_until(lambda: broker.is_disconnected(device))
    report(broker, device, speed=0, doors={"locked": False})
    send_command(broker, device, "held-then", guard=STANDING)
    send_command(broker, device, "holds-now", guard={"condition": "doors.locked = true"})
    assert send_command(broker, device, "plain")["state"] == "queued"
    report(broker, device, speed=48, doors={"locked": True})
    car = join(broker, version, device, **options)
    if not is_persistent:
        take_commands(car)
    assert {json.loads(car.take().payload)["id"] for _ in range(2)} == {"holds-now", "plain"}
    assert reason_of(broker, device, "held-then") == "guard: speed = 0 does not hold: speed is 48"

    send_command(broker, device, "moving", guard=STANDING)
    assert "speed is 48" in reason_of(broker, device, "moving")
    report(broker, device, speed=0)
    send_command(broker, device, "standing", guard=STANDING)
    assert json.loads(car.take().payload)["id"] == "standing"
    assert received_ids(car) == []


def test_a_clean_client_is_checked_when_it_subscribes(broker, join):
    car = join(broker, V5, "late")
    report(broker, "late", speed=48)
    send_command(broker, "late", "c1", guard=STANDING)
    report(broker, "late", speed=0)
    assert broker.get("/v1/devices/late/commands/c1")["state"] == "queued"
    assert json.loads(take_commands(car).take().payload)["id"] == "c1"


def test_a_guard_is_checked_again_before_a_redelivery(broker, join, dial):
    car = take_commands(join(broker, V5, "tunnel", **keep(V5)))
    report(broker, "tunnel", speed=0)
    send_command(broker, "tunnel", "c1", guard=STANDING)
    car.expect(Kind.PUBLISH)
    car.close()
    wait_until(lambda: broker.is_disconnected("tunnel"))
    report(broker, "tunnel", speed=90)
    assert received_ids(reconnect(broker, dial, V5, "tunnel")) == []
    assert "speed is 90" in await_command(broker, "tunnel", "c1", "rejected")["result"]["reason"]


def test_a_devices_result_replaces_the_rejection_of_a_redelivery(broker, join, dial):
    car = take_commands(join(broker, V5, "done", **keep(V5)))
    report(broker, "done", speed=0)
    send_command(broker, "done", "c1", guard=STANDING)
    car.expect(Kind.PUBLISH)
    report(broker, "done", speed=90)
    car.close()
    car = reconnect(broker, dial, V5, "done")
    await_command(broker, "done", "c1", "rejected")
    car.publish("vehicles/done/commands/c1/reply", json.dumps({"state": "succeeded"}), 1)
    await_command(broker, "done", "c1", "succeeded")


@pytest.mark.parametrize("condition", ["speed != 5", "not (speed > 0)"])
def test_a_negated_guard_does_not_hold_for_missing_state(broker, join, condition):
    car = take_commands(join(broker))
    send_command(broker, car.client_id, "c1", guard={"condition": condition})
    assert received_ids(car) == []
    assert "speed is not reported" in reason_of(broker, car.client_id, "c1")


def test_missing_or_old_state_fails_a_guard(broker, join):
    car = take_commands(join(broker, V311, "aging"))
    for number, guard in enumerate([STANDING, {**STANDING, "max_age_s": 600}]):
        send_command(broker, "aging", f"missing{number}", guard=guard)
        assert "speed is not reported" in reason_of(broker, "aging", f"missing{number}")
    report(broker, "aging", speed=0)
    reported_by = time.time()
    wait_until(lambda: time.time() > reported_by + 1.1)
    report(broker, "aging", fuel=50)  # The age is that of the values that the condition reads.
    done = run_naru(broker, "cmd", "send", "aging", "unlock", "--id", "old", "--wait",
                    "--guard", "fuel > 0 and speed = 0", "--guard-age", "1s")
    assert done.returncode == 1 and "max_age_s is 1" in done.stdout + done.stderr, done
    assert "was reported" in reason_of(broker, "aging", "old")
    send_command(broker, "aging", "recent", guard={**STANDING, "max_age_s": 600})
    assert json.loads(car.take().payload)["id"] == "recent"
    assert received_ids(car) == []


def test_a_guard_is_validated_and_part_of_the_commands_identity(broker):
    api, path = client_of(broker, "commander"), "/v1/devices/strict/commands"
    for guard in [
        "speed = 0", {}, {"condition": 7}, {"max_age_s": 5}, {**STANDING, "max_age": 5},
        *({**STANDING, "max_age_s": bad} for bad in (0, -1, 1.5, "5")),
        *({"condition": bad} for bad in ("", "speed =", "speed = 0 0", "lookup('a') = 1",
                                         "a = 1 or " * 200 + "a = 1", "(" * 500 + "a" + ")" * 500)),
    ]:
        response = api.post(path, {**UNLOCK, "guard": guard})
        assert response.status == 400 and "guard" in response.json["error"], (guard, response)
    assert api.get(path).expect() == {"commands": []}

    guard = {**STANDING, "max_age_s": 10}
    body = {**UNLOCK, "id": "c1", "guard": guard}
    assert api.post(path, body).expect(201)["guard"] == guard
    assert api.post(path, body).expect(200) == api.get(f"{path}/c1").expect()
    for other in None, STANDING, {**guard, "condition": "speed = 1"}:
        assert "already used" in api.post(path, {**body, "guard": other}).error(409)
    send_command(broker, "strict", "plain")
    assert "already used" in api.post(path, {**body, "id": "plain"}).error(409)


def test_the_guard_of_a_campaign_is_checked_for_each_device(broker, join):
    cars = [take_commands(join(broker, V5, f"guarded{speed}")) for speed in (0, 30)]
    for speed in 0, 30:
        report(broker, f"guarded{speed}", speed=speed)
    body = {"id": "g", "match": "guarded*", "command": {**UNLOCK, "guard": STANDING}}
    client_of(broker).post("/v1/campaigns", body).expect(201)
    assert json.loads(cars[0].take().payload)["id"] == "campaign-g"
    assert "speed is 30" in reason_of(broker, "guarded30", "campaign-g")
    assert received_ids(cars[1]) == []


@pytest.mark.core
def test_the_stream_has_every_state_change_in_order(broker, join):
    send_command(broker, "logged", "expires", expires_s=1)
    send_command(broker, "logged", "cancelled")
    assert broker.api("DELETE", "/v1/devices/logged/commands/cancelled")[0] == 200
    send_command(broker, "logged", "older", group="doors")
    send_command(broker, "logged", "works", group="doors", payload={"door": 1})
    send_command(broker, "logged", "guarded", guard=STANDING)
    await_command(broker, "logged", "expires", "expired")
    car = take_commands(join(broker, V5, "logged", **keep(V5)))
    message = car.take()
    steps = [("accepted", None), ("running", {"percent": 10}), ("running", {"percent": 60}),
             ("succeeded", {"open": True})]
    for state, result in steps + steps[-2:]:  # Late and repeated replies change nothing.
        reply(car, message, state, result)
    await_command(broker, "logged", "guarded", "rejected")

    events = {}
    for event in command_events(broker):
        if event["device"] == "logged":
            events.setdefault(event["id"], []).append(event)
    assert {name: " ".join(each["state"] for each in found) for name, found in events.items()} == {
        "expires": "queued queued expired", "cancelled": "queued queued cancelled",
        "older": "queued queued superseded", "guarded": "queued queued rejected",
        "works": "queued queued sent delivered accepted running running succeeded"}
    assert all(found[1]["undelivered"] for found in events.values())
    works, command = events["works"], broker.get("/v1/devices/logged/commands/works")
    assert [(each["state"], each["result"]) for each in works[4:]] == steps
    assert [each["version"] for each in works] == list(range(1, command["version"] + 1))
    for field in "name", "group", "payload", "expires_at":
        assert works[0][field] == works[1][field] == command[field]
    assert works[-1]["at"] == command["states"][-1]["at"]
    assert events["guarded"][-1]["result"]["reason"].startswith("guard: ")


def test_guards_survive_kill9_and_a_sink_alone_enables_the_stream(start_broker, join, dial,
                                                                  tmp_path):
    broker = start_broker("", f"sink file log\nfrom commands\ndirectory {tmp_path}\n"
                              "rotate_after 1s\n")
    take_commands(join(broker, V5, "car", **keep(V5))).disconnect()
    report(broker, "car", speed=20)
    send_command(broker, "car", "fails", guard=STANDING)
    send_command(broker, "car", "holds", guard={"condition": "speed = 20", "max_age_s": 600})
    broker.crash_and_restart()
    car = reconnect(broker, dial, V5, "car")
    reply(car, car.take(), "succeeded")
    assert "speed is 20" in reason_of(broker, "car", "fails")
    assert broker.get("/v1/devices/car/commands/fails")["guard"] == {**STANDING, "max_age_s": 60}
    expected = command_events(broker)
    assert (expected[-1]["id"], expected[-1]["state"], len(expected)) == ("holds", "succeeded", 8)

    def written():
        records = [json.loads(line) for path in tmp_path.rglob("[!.]*.ndjson")
                   for line in path.read_text().splitlines()]
        return [each["payload"] for each in sorted(records, key=lambda each: each["offset"])]
    wait_until(lambda: len(written()) >= len(expected), 30, "the sink's files")
    assert written() == expected
