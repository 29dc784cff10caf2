"""A command waits while its device's reply would be stuck after reports that were refused."""
import json

import pytest
from command_devices import await_command, send_command, take_commands
from narud_server import wait_until
from raw_mqtt import V311, let_quiet

NO_SPACE_FOR_STREAMS = "stream_disk_percent 1"


@pytest.fixture
def full(start_broker):
    broker = start_broker(NO_SPACE_FOR_STREAMS)
    wait_until(lambda: "full" in str(broker.status()["problems"]), 30)
    return broker


def hold(broker, car):
    car.publish_unanswered("vehicles/car/telemetry", b'{"fuel": 40}', 1)
    wait_until(lambda: broker.counter("held_clients") == 1, 30)
    car.ping()


def await_unheard(broker, command_id):
    path = f"/v1/devices/car/commands/{command_id}"
    wait_until(lambda: "reply would wait" in str(broker.get(path).get("queued_reason")), 30)


def take_id(car):
    return json.loads(car.take(30).payload)["id"]


@pytest.mark.parametrize("clean", [True, False])
def test_the_commands_of_a_held_car_wait_and_keep_their_order(full, join, clean):
    car = take_commands(join(full, V311, "car", clean=clean))
    hold(full, car)
    for name in "stop", "resume":
        send_command(full, "car", name)
        await_unheard(full, name)
    car.ping()
    assert car.set_aside == []
    car = join(full, V311, "car", clean=clean)  # It resends nothing, so it can reply.
    if clean:
        take_commands(car)
    assert [take_id(car), take_id(car)] == ["stop", "resume"]


def test_a_waiting_command_blocks_no_message_and_survives_a_restart(full, join):
    car = take_commands(join(full, V311, "car", clean=False))
    car.subscribe("news", 1)
    hold(full, car)
    send_command(full, "car", "c1")
    join(full).publish("news", b"later", 1)
    assert car.take().payload == b"later"
    full.settings = full.settings.replace(NO_SPACE_FOR_STREAMS, "")
    car = join(full.restart(), V311, "car", clean=False)
    commands = [each for each in let_quiet(car) if each.topic != "news"] or [car.take(30)]
    assert [json.loads(each.payload)["id"] for each in commands] == ["c1"]


def test_a_car_that_reconnects_gets_no_command_before_its_reports_are_refused(full, join):
    take_commands(join(full, V311, "car", clean=False)).disconnect()
    wait_until(lambda: full.is_disconnected("car"), 30)
    send_command(full, "car", "c1")
    car = join(full, V311, "car", clean=False)
    hold(full, car)
    await_unheard(full, "c1")
    car.ping()
    assert car.set_aside == []


def test_the_qos_of_the_last_reply_decides(full, join):
    car = take_commands(join(full, V311, "car"))
    send_command(full, "car", "c1")
    car.publish(car.take(30).topic + "/reply", b'{"state": "succeeded"}', 0)
    await_command(full, "car", "c1", "succeeded")
    hold(full, car)
    send_command(full, "car", "c2")
    car.publish_unanswered(car.take().topic + "/reply", b'{"state": "succeeded"}', 1)
    await_command(full, "car", "c2", "succeeded")
    send_command(full, "car", "c3")
    await_unheard(full, "c3")
