"""With `profile pi`, QoS 0 messages are visible at once, and reach the disk in groups."""
import json

import pytest

from cluster_actions import naru, restore
from command_devices import take_commands
from guarded_cars import verdict
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from raw_mqtt import V5, keep

TELEMETRY = "vehicles/car/telemetry"
REPORTS = 20


@pytest.fixture
def start_pi(start_broker):
    """The memory limit suits a sanitizer."""
    return lambda settings="": start_broker(f"profile pi\nmemory_limit 0\n{settings}",
                                            DEFAULT_SECTIONS + STATE_RULE)


def speeds(broker):
    return [json.loads(record["payload"])["speed"] for record in broker.records("telemetry")]


def send_speed(broker, car, speed, qos=0):
    """Returns when the report is in the stream."""
    car.publish(TELEMETRY, json.dumps({"speed": speed}), qos, retain=True)
    wait_until(lambda: speeds(broker)[-1:] == [speed], 20, "the record")


def retained_speed(broker, join):
    reader = join(broker)
    reader.subscribe(TELEMETRY, 0)
    return json.loads(reader.take().payload)["speed"]


def sync(client):
    assert client.publish("other", b"x", 1, retain=True).code < 0x80


def publish_and_await_outcome(broker, client, retain):
    """Publishes at QoS 0, and returns when the committer has handled the message."""
    sync(client)
    units = broker.status()["commits"]["units"]
    client.publish("lamp", b"on", 0, retain)
    wait_until(lambda: broker.status()["commits"]["units"] > units, 20, "the outcome")


def commits(broker):
    return broker.status()["commits"]["commits"]


def test_readers_see_each_report_before_it_is_synced(start_pi, join):
    broker = start_pi()
    car = join(broker, V5, "car")
    before = commits(broker)
    for speed in range(REPORTS):
        send_speed(broker, car, speed)
        assert broker.get("/v1/devices/car/state")["reported"]["speed"] == speed
    assert commits(broker) - before < REPORTS / 2
    assert retained_speed(broker, join) == REPORTS - 1


def test_reports_through_a_hub_are_deferred_too(start_pi, join):
    broker = start_pi()
    hub = join(broker, V5, "hub")
    before = commits(broker)
    for speed in range(REPORTS):
        hub.publish(f"vehicles/sensor{speed}/telemetry", json.dumps({"speed": speed}))
        wait_until(lambda n=speed: n in speeds(broker), 20, "the record")
        wait_until(lambda n=speed: broker.get(f"/v1/devices/sensor{n}")["last_seen"], 20)
    assert commits(broker) - before < REPORTS / 2


@pytest.mark.parametrize("end", ["stop", "backup", "puback"])
def test_deferred_reports_are_stored_by_the_next_sync(start_pi, join, tmp_path, end):
    broker = start_pi()
    car = join(broker, V5, "car")
    for speed in range(3):
        send_speed(broker, car, speed)
    if end == "stop":
        broker.restart()
        send_speed(broker, join(broker, V5, "car"), 2, qos=1)
        wait_until(lambda: len(speeds(broker)) == 4, 20, "the record")
        assert [record["sequence"] for record in broker.records("telemetry")] == [1, 2, 3, 4]
    elif end == "backup":
        naru(broker, "store", "backup", tmp_path / "backup")
        restore(broker, tmp_path / "backup")
    else:
        sync(car)
        broker.crash_and_restart()
    assert speeds(broker)[:3] == [0, 1, 2]
    assert retained_speed(broker, join) == 2


def test_a_crash_reuses_no_offset_and_leaves_no_value_for_a_guard(start_pi, join):
    broker = start_pi()
    car = join(broker, V5, "car")
    send_speed(broker, car, 0, qos=1)
    send_speed(broker, car, 50)
    seen = broker.get("/v1/streams/telemetry/records")
    car = take_commands(join(broker.crash_and_restart(), V5, "car"))
    assert speeds(broker)[0] == 0
    assert verdict(broker, car) != "sent"
    send_speed(broker, car, 60)
    [record] = broker.records("telemetry", f"from={seen['cursor']}")
    assert record["offset"] > seen["records"][-1]["offset"]


def test_a_crash_makes_no_gap_if_only_retained_messages_were_deferred(start_pi, join):
    broker = start_pi()
    car = join(broker, V5, "car")
    send_speed(broker, car, 1, qos=1)
    publish_and_await_outcome(broker, car, retain=True)
    send_speed(broker, join(broker.crash_and_restart(), V5, "car"), 2, qos=1)
    assert [record["sequence"] for record in broker.records("telemetry")] == [1, 2]


def test_a_queued_qos_0_message_is_synced(start_pi, join):
    broker = start_pi("queue_qos0_messages true")
    sleeper = join(broker, V5, "sleeper", **keep(V5))
    sleeper.subscribe("lamp", 1)
    sleeper.disconnect()
    wait_until(lambda: broker.is_disconnected("sleeper"), 20)
    publish_and_await_outcome(broker, join(broker), retain=False)
    assert broker.crash_and_restart().session("sleeper")["queued"] == 1


def test_a_crash_does_not_take_back_a_version_that_the_device_has_read(start_pi, join):
    broker = start_pi()
    car = join(broker, V5, "car")
    car.subscribe("$state/car/get/accepted", 0)
    for speed in range(5):
        send_speed(broker, car, speed)
    before = commits(broker)
    car.publish("$state/car/get", b"")
    version = json.loads(car.take().payload)["version"]
    wait_until(lambda: commits(broker) > before, 15, "a sync before the deferral ends")
    assert broker.crash_and_restart().get("/v1/devices/car/state")["version"] == version


def test_a_crash_ends_only_the_trips_that_have_had_reports_at_qos_0(start_pi, join):
    broker = start_pi()
    assert broker.api("PUT", "/v1/trips/drive", {"begin": "speed > 5"})[0] < 300
    hub = join(broker, V5, "hub")
    for device in "van", "car":
        hub.publish(f"vehicles/{device}/telemetry", '{"speed": 50}', 1)
    before = commits(broker)
    for speed in range(51, 51 + REPORTS):
        hub.publish(TELEMETRY, json.dumps({"speed": speed}))
        wait_until(lambda n=speed: n in speeds(broker), 20, "the record")
    assert commits(broker) - before < REPORTS / 2
    broker.crash_and_restart().restart()  # A later start must still know what was lost.
    for device, reason in ("van", "stopped"), ("car", "rolled_back"):
        join(broker).publish(f"vehicles/{device}/telemetry", '{"speed": 0}', 1)
        trips = broker.get(f"/v1/devices/{device}/trips?from=0")["trips"]
        assert [trip["reason"] for trip in trips] == [reason]
