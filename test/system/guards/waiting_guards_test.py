"""A guard with `wait` keeps its command queued until the condition holds."""
import json
import time

import pytest

from cluster_actions import names_on, naru
from command_devices import UNLOCK, await_command, send_command, take_commands
from narud_server import STATE_RULE, let_pass, wait_until
from raw_mqtt import V5, Kind, keep, let_quiet
from replicated_cluster import await_leaders

BROKER_SETTINGS = "shards 3"
BROKER_SECTIONS = f"""{STATE_RULE}
rule batches
from batches/+
split samples
to $state
key ${{topic[1]}}
time ts
"""
PARKED = {"condition": "speed = 0", "max_age_s": 600, "wait": True}
SESSIONS = pytest.mark.parametrize("options", [keep(V5), {}], ids=["persistent", "clean"])


def drive(car, **values):
    assert car.publish(f"vehicles/{car.client_id}/telemetry", json.dumps(values), 1).code == 0


def next_id(car):
    return json.loads(car.take().payload)["id"]


def expect_held(broker, car, marker):
    """A later command overtakes the held one, which would otherwise arrive first."""
    send_command(broker, car.client_id, marker)
    assert next_id(car) == marker
    await_command(broker, car.client_id, marker, "delivered")
    assert let_quiet(car) == []


def leave(broker, car):
    car.close()
    wait_until(lambda: broker.is_disconnected(car.client_id))
    let_pass(0.002)  # The next connection begins in a later millisecond than the last report.


@pytest.mark.core
@SESSIONS
def test_an_offline_car_is_immobilised_when_it_has_parked(broker, join, options):
    car = take_commands(join(broker, **options))
    name, path = car.client_id, f"/v1/devices/{car.client_id}/commands/stop"
    drive(car, speed=0)
    leave(broker, car)
    naru(broker, "cmd", "send", name, "immobilise", "--id", "stop", "--expires", "1h",
         "--guard", "speed = 0", "--guard-age", "10m", "--guard-wait")
    assert broker.get(path)["guard"] == PARKED
    car = take_commands(join(broker, V5, name, **options))
    drive(car, fuel=50)
    expect_held(broker, car, "a")
    assert "before the device last connected" in broker.get(path)["queued_reason"]
    drive(car, speed=90)
    expect_held(broker, car, "b")
    assert "speed is 90" in broker.get(path)["queued_reason"]
    for _ in range(3):
        drive(car, speed=0)
    assert next_id(car) == "stop"
    states = await_command(broker, name, "stop", "delivered")["states"]
    assert [each["state"] for each in states] == ["queued", "sent", "delivered"]
    expect_held(broker, car, "c")


@SESSIONS
def test_a_redelivery_waits_again_also_after_crashes(own_broker, join, options):
    send_command(own_broker, "car", "stop", guard=PARKED)
    for marker in "abc":
        car = take_commands(join(own_broker, V5, "car", **options))
        drive(car, speed=90)
        assert "stop" not in [json.loads(each.payload)["id"] for each in let_quiet(car)]
        expect_held(own_broker, car, marker)
        drive(car, speed=0)
        assert json.loads(car.expect(Kind.PUBLISH).payload)["id"] == "stop"  # Without a PUBACK.
        own_broker.crash_and_restart()


def test_a_held_command_expires_is_cancelled_or_is_superseded(broker, join):
    car = take_commands(join(broker, **keep(V5)))
    name = car.client_id
    send_command(broker, name, "expired", guard=PARKED, expires_s=1)
    send_command(broker, name, "cancelled", guard=PARKED)
    for command in "superseded", "z":
        send_command(broker, name, command, guard=PARKED, group="engine")
    let_pass(0.002)  # Commands of one millisecond are ordered by id.
    send_command(broker, name, "y", guard=PARKED)
    naru(broker, "cmd", "cancel", name, "cancelled")
    for state in "expired", "cancelled", "superseded":
        await_command(broker, name, state, state)
    drive(car, speed=0)
    assert [next_id(car), next_id(car)] == ["z", "y"]
    expect_held(broker, car, "a")


def test_a_guard_can_demand_that_its_condition_has_held(broker, join):
    """Each batch has speeds by their age in seconds. Only the first car has stood for a second."""
    uploads = {
        "parked": [{1.3: 0, 0.2: 0}],
        "red-light": [{1.3: 0, 0.7: 30, 0.6: 0, 0.2: 0}],
        "late-sample": [{1.3: 0, 0.6: 0}, {0.7: 30}, {0.2: 0}],
        "lost-report": [{1.3: 0, 0.6: 0}, None, {0.2: 0}],
        "before-the-command": [{300: 0, 0.6: 0}],
        "reconnected": [{1.3: 0}, "reconnect", {0: 0}],
    }
    cars = {name: take_commands(join(broker, V5, name)) for name in uploads}
    for name in uploads.keys() - {"before-the-command"}:
        naru(broker, "cmd", "send", name, "immobilise", "--id", "stop", "--expires", "1h",
             "--guard", "speed = 0", "--guard-age", "10m", "--guard-wait", "--guard-for", "1s")
    let_pass(1.4)
    send_command(broker, "before-the-command", "stop", guard={**PARKED, "for_s": 1})
    now = time.time()
    for name, batches in uploads.items():
        for speeds in batches:
            if speeds == "reconnect":
                cars[name] = take_commands(join(broker, V5, name))
                now = (broker.get(f"/v1/devices/{name}")["connected_at"] + 1) / 1000
                continue
            samples = speeds and [{"ts": now - age, "speed": each} for age, each in speeds.items()]
            ack = cars[name].publish(f"batches/{name}", json.dumps({"samples": samples}), 1)
            assert ack.code == 0
    assert next_id(cars.pop("parked")) == "stop"
    for car in cars.values():
        expect_held(broker, car, "a")
    command = broker.get("/v1/devices/red-light/commands/stop")
    assert command["guard"] == {**PARKED, "for_s": 1}
    assert "speed = 0 has held for 0 s, and for_s is 1" in command["queued_reason"]


@pytest.mark.parametrize("restarts", [False, True])
def test_a_guard_holds_after_reports_for_that_long(own_broker, join, restarts):
    send_command(own_broker, "car", "stop", guard={**PARKED, "for_s": 1})
    if restarts:
        own_broker.crash_and_restart()
    car = take_commands(join(own_broker, V5, "car"))
    drive(car, speed=0)
    let_pass(1.1)
    expect_held(own_broker, car, "a")  # Silence proves nothing.
    drive(car, speed=30)
    drive(car, speed=0)
    expect_held(own_broker, car, "b")
    let_pass(1.1)
    drive(car, speed=0)
    assert next_id(car) == "stop"


def test_the_limits_of_waiting(broker):
    def post(guard):
        status, answer = broker.api("POST", "/v1/devices/full/commands", {**UNLOCK, "guard": guard})
        return status, answer.get("error")
    assert post({"condition": "speed = 0", "wait": True, "any_age": True}) == (
        400, "guard: any_age cannot be combined with max_age_s, wait or for_s")
    assert post({**PARKED, "wait": "yes"})[0] == 400
    assert post({**PARKED, "wait": False, "for_s": 60}) == (400, "guard: for_s needs wait")
    assert post({**PARKED, "for_s": 86_401})[0] == 400
    for condition in "tag('a') = 'b'", "payload_hex() != ''":
        assert post({**PARKED, "condition": condition, "for_s": 60})[0] == 400
    assert [post(PARKED)[0] for _ in range(33)] == [201] * 32 + [409]
    assert post(None)[0] == 201


def test_a_campaign_waits_across_a_failover(start_cluster, join):
    leader, *others = start_cluster("", STATE_RULE)
    names = names_on(leader, "car", 2)
    cars = [take_commands(join(others[0], V5, name, **options))
            for name, options in zip(names, [keep(V5), {}], strict=True)]
    campaign = {"id": "g", "devices": names, "command": {**UNLOCK, "guard": PARKED}}
    assert leader.api("POST", "/v1/campaigns", campaign)[0] == 201
    wait_until(lambda: leader.get("/v1/campaigns/g")["totals"]["queued"] == 2, 30)
    leader.kill9()
    await_leaders(others)
    for car in cars:
        drive(car, speed=30)
        expect_held(others[1], car, "a")
        drive(car, speed=0)
        assert next_id(car) == "campaign-g"
