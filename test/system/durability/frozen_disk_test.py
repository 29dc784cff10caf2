"""A node whose disk takes no writes for a while, without systemd."""

import pytest

from narud_server import wait_until
from raw_mqtt import V5, Kind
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
