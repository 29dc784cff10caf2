"""A node whose disk takes no writes for a while, without systemd."""

import pytest

from narud_server import wait_until
from raw_mqtt import V5, Kind, connect_packet, keep
from stopped_thread import Stopped


@pytest.mark.slow
def test_a_frozen_disk_is_in_the_log_of_its_node(start_broker, join):
    broker = start_broker()
    car = join(broker, V5)
    with Stopped(broker.process, "naru-commit"):
        car.publish_unanswered("vehicles/car/telemetry", b"{}")
        wait_until(lambda: "a commit has waited for the disk" in broker.log(), 60, "the log event")
    assert car.expect(Kind.PUBACK).code == 0
    wait_until(lambda: "progress_resumed" in broker.log(), 60, "the end of the stall")
    assert broker.log().count("no_progress") == 1


def test_a_session_keeps_its_queue_in_the_api_while_its_connect_waits(start_broker, join, dial):
    broker = start_broker()
    car = join(broker, V5, "car", **keep(V5))
    car.subscribe("inbox", 1)
    car.close()
    wait_until(lambda: broker.is_disconnected("car"))
    join(broker).publish("inbox", b"x", 1)
    with Stopped(broker.process, "naru-commit"):
        dial(broker, V5).send(connect_packet("car", V5, **keep(V5)))
        wait_until(lambda: broker.session("car")["connected"])
        known = broker.session("car")
    assert (known["queued"], [each["filter"] for each in known["subscriptions"]]) == (1, ["inbox"])
