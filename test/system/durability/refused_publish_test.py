"""What a publish does when the disk has no space for a part of it."""

import contextlib
import os

import pytest
from command_devices import report, take_commands
from guarded_cars import verdict
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, wait_until
from raw_mqtt import V5, V311, keep
from small_disk import SmallDisk

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file system")

QUOTA_EXCEEDED = 0x97
TELEMETRY = "vehicles/car/telemetry"
FAULTS_RULE = "\nrule faults\nfrom events\nwhere is_fault = true\nto telemetry\nkey ${topic[0]}\n"


@pytest.fixture
def node(servers):
    sections = DEFAULT_SECTIONS + STATE_RULE + FAULTS_RULE
    servers.append(made := Server("write_buffer 2M\nshards 1", sections))
    made.disk = SmallDisk(made)
    with contextlib.closing(made), contextlib.closing(made.disk):
        yield made.start()
        assert made.terminate() == 0


def fill(node, percent):
    node.terminate()
    node.disk.fill(percent)
    node.start()
    wait_until(lambda: "full" in str(node.status()["problems"]), 30)


def test_no_guard_relies_on_a_sensor_that_is_held(node, join):
    report(node, "car", speed=0)
    fill(node, 82)
    car = take_commands(join(node, V5, "car"))
    join(node, V311).publish_unanswered(TELEMETRY, b'{"speed": 0}', 1)
    wait_until(lambda: node.counter("held_clients") == 1, 30)
    assert "speed is not known" in verdict(node, car)


def test_a_refused_record_is_queued_for_nobody(node, join):
    fill(node, 82)
    reader, sensor = join(node, V5, "reader", **keep(V5)), join(node, V5)
    reader.subscribe("events", 1)
    assert sensor.publish("events", b'{"is_fault": true}', 1).code == QUOTA_EXCEEDED
    assert sensor.publish("events", b'{"is_fault": false}', 1).code == 0
    assert reader.take().payload == b'{"is_fault": false}'


@pytest.mark.parametrize("qos", [1, 2])
def test_a_message_that_a_queue_refuses_reaches_no_clean_session(node, join, qos):
    join(node, V5, "logger", **keep(V5)).subscribe("power", 1)
    fill(node, 92)
    lamp, switch = join(node, V5), join(node, V311)
    lamp.subscribe("power", 0)
    packet_id = switch.publish_unanswered("power", b"toggle", qos)
    if qos == 2:
        switch.send(b"\x62\x02" + packet_id.to_bytes(2, "big"))  # PUBREL
    wait_until(lambda: node.counter("held_clients") == 1, 30)
    lamp.publish("power", b"end", 0)
    assert lamp.take().payload == b"end"


def test_a_retained_message_with_qos_0_leaves_no_older_one(node, join):
    for topic in "small", "large":
        join(node, V5).publish(topic, b"off", 1, retain=True)
    fill(node, 92)
    lamp = join(node, V5)
    for topic, payload in ("new", b"on"), ("large", bytes(5000)), ("small", b"on"):
        lamp.publish(topic, payload, 0, retain=True)
    lamp.publish("other", b"", 1, retain=True)  # Its commit follows theirs.
    reader = join(node.restart(), V5)
    for topic in "new", "large", "small":
        reader.subscribe(topic, 0)
    first = reader.take()
    assert (first.topic, first.payload) == ("small", b"on")
