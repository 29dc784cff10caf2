"""A campaign with an abort threshold starts slowly, and only devices that answer slow it."""

import pytest

from command_devices import UNLOCK, reply, take_commands
from narud_server import wait_until
from raw_mqtt import V5

CARS = 500


@pytest.fixture
def node(start_broker):
    return start_broker()


@pytest.fixture
def cars(node, join):
    return lambda count: [take_commands(join(node, V5, f"car{n}")) for n in range(count)]


def start(node, devices, min_results):
    abort = {"failed_percent": 10, "min_results": min_results}
    body = {"id": "ramp", "command": UNLOCK, "devices": devices, "abort": abort}
    assert node.api("POST", "/v1/campaigns", body)[0] == 201


def ids_of(fleet):
    return [car.client_id for car in fleet]


def totals(node):
    return {state: n for state, n in node.get("/v1/campaigns/ramp")["totals"].items() if n}


def await_end(node):
    wait_until(lambda: node.get("/v1/campaigns/ramp")["ended_at"], 30, "the campaign's end")
    return node.get("/v1/campaigns/ramp")["state"], totals(node)


def expect_pending(node, count):
    """The totals can show a part of a batch."""
    wait_until(lambda: totals(node).get("pending", 0) <= count, 30, f"{count} pending devices")
    assert totals(node).get("pending", 0) == count


def test_a_failing_command_reaches_only_the_first_batch(node, cars):
    fleet = cars(CARS)
    start(node, ids_of(fleet), 20)
    expect_pending(node, CARS - 20)
    for car in fleet[:20]:
        reply(car, car.take(), "failed")
    wait_until(lambda: node.get("/v1/campaigns/ramp")["state"] == "aborted")
    assert totals(node)["pending"] > CARS - 40  # Each of the first 19 results admits another car.


def test_a_succeeding_command_reaches_all_cars(node, cars):
    fleet = cars(CARS)
    start(node, ids_of(fleet), 1)
    expect_pending(node, CARS - 10)
    for car in fleet:
        reply(car, car.take(), "succeeded")
    assert await_end(node) == ("completed", {"succeeded": CARS})


def test_offline_cars_do_not_slow_a_campaign(node, cars):
    devices = []
    for car in ids_of(cars(12)):
        devices += [*(f"{car}-offline{n}" for n in range(150)), car]
    start(node, devices, 1)
    expect_pending(node, len(devices) - devices.index("car10"))


def test_silent_connections_only_delay_a_campaign(node, cars):
    fleet = cars(15)
    start(node, ids_of(fleet), 1)
    expect_pending(node, 5)
    expect_pending(node, 0)
