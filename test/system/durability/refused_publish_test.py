"""What a publish does when the disk has no space for a part of it."""

import contextlib
import os

import pytest
from command_devices import await_command, report, send_command, take_commands
from guarded_cars import verdict
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, wait_until
from raw_mqtt import V5, V311, Will, keep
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


def hold(node, client):
    client.publish_unanswered(TELEMETRY, b'{"fuel": 40}', 1)
    wait_until(lambda: node.counter("held_clients") == 1, 30)


@pytest.mark.parametrize("clean", [True, False])
@pytest.mark.parametrize("reply_qos", [0, 1, 2])
def test_a_held_car_still_answers_a_command(node, join, clean, reply_qos):
    fill(node, 82)
    car = join(node, V311, "car", clean=clean)
    take_commands(car)
    send_command(node, "car", "c1")
    reply_topic = car.take(30).topic + "/reply"
    hold(node, car)
    await_command(node, "car", "c1", "delivered")
    send = car.publish_unanswered if reply_qos else car.publish
    send(reply_topic, b'{"state": "succeeded"}', reply_qos)
    await_command(node, "car", "c1", "succeeded")
    car.ping()
    assert car.set_aside == [], "no acknowledgement may overtake that of the refused report"


def test_the_later_publishes_of_a_held_client_wait_for_their_resending(node, join):
    fill(node, 82)
    reader, car = join(node, V5), join(node, V311, "car")
    reader.subscribe("news", 1)
    hold(node, car)
    car.publish_unanswered("news", b"later", 1)
    car.publish("news", b"end", 0)
    assert reader.take_until(b"end") == []
    node.disk.empty()
    assert car.expect_closed(30) == []


def test_no_guard_relies_on_a_value_that_a_held_client_has_tried_to_replace(node, join):
    fill(node, 82)
    car = take_commands(join(node, V311, "car"))
    # Commands reach a held car only if it replies with QoS 0.
    car.publish("vehicles/car/commands/earlier/reply", b'{"state": "succeeded"}', 0)
    hold(node, car)
    report(node, "car", speed=0)
    assert verdict(node, car) == "sent"
    car.publish_unanswered(TELEMETRY, b'{"speed": 80}', 1)
    car.ping()
    assert "speed is not known" in verdict(node, car)


@pytest.mark.parametrize("says_goodbye", [True, False])
def test_the_end_of_a_held_connection_is_noticed(node, join, says_goodbye):
    fill(node, 82)
    reader, car = join(node, V5), join(node, V311, "car", will=Will("gone", b"will"))
    reader.subscribe("gone", 0)
    hold(node, car)
    if says_goodbye:
        car.disconnect()
        wait_until(lambda: node.is_disconnected("car"), 30)
        reader.publish("gone", b"no will", 0)
    else:
        car.close()
    assert reader.take().payload == (b"no will" if says_goodbye else b"will")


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


@pytest.mark.parametrize("is_also_queued", [False, True])
def test_a_retained_will_replaces_the_online_message(node, join, is_also_queued):
    if is_also_queued:
        join(node, V5, "logger", **keep(V5)).subscribe("plug/LWT", 1)
    join(node, V5).publish("plug/LWT", b"Online", 1, retain=True)
    fill(node, 92)
    join(node, V311, "plug", will=Will("plug/LWT", b"Offline", 1, True)).close()

    def retained():
        with contextlib.closing(join(node, V5)) as reader:
            reader.subscribe("plug/LWT", 0)
            message = reader.take()
            return message.retain and message.payload
    wait_until(lambda: retained() == b"Offline", 30)
    if is_also_queued:
        node.disk.empty()
        logger = join(node, V5, "logger", **keep(V5))
        assert [logger.take(30).payload for _ in range(2)] == [b"Online", b"Offline"]
