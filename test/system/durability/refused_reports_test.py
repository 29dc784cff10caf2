"""What guards make of reports that a disk without any space has refused."""

import contextlib
import os

import pytest

from command_devices import take_commands
from guarded_cars import publish, verdict
from narud_server import Server, wait_until
from small_disk import SmallDisk

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file system")

TELEMETRY = "vehicles/CAR/telemetry"


@pytest.fixture
def small(servers):
    node = Server()
    servers.append(node)
    disk = SmallDisk(node)
    with contextlib.closing(node), contextlib.closing(disk):
        yield node.start(), disk


def test_a_refused_report_counts_against_guards_after_a_restart(small, join):
    node, disk = small
    publish(join(node, client_id="car1"), TELEMETRY, {"speed": 0})
    node.restart()
    car = take_commands(join(node, client_id="car1"))
    assert verdict(node, car) == "sent"

    def is_refused():
        disk.fill(100)
        node.api("PATCH", "/v1/devices/other/state", {"reported": {"log": os.urandom(4000).hex()}})
        return car.publish("vehicles/car1/telemetry", '{"speed": 80}', 1).code >= 0x80

    wait_until(is_refused, 30, "a refused report")
    node.terminate()
    disk.empty()
    node.start()
    car = take_commands(join(node, client_id="car1"))
    assert "not known" in verdict(node, car)

    publish(car, TELEMETRY, {"speed": 0})
    node.restart()
    assert verdict(node, take_commands(join(node, client_id="car1"))) == "sent"
