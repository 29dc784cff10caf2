"""A lane that has gone back in time acts on none of its old commands, values and trips."""

import os
import shutil

import pytest

from cluster_actions import naru, restore
from command_devices import await_command, send_command, take_commands
from guarded_cars import publish
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled

SECTIONS = f"{DEFAULT_SECTIONS}\n{STATE_RULE}"
TELEMETRY = "vehicles/CAR/telemetry"
CARS = [f"car{n}" for n in range(12)]


def start_all(nodes):
    for node in [node.launch() for node in nodes]:
        node.wait_for_ports()


def await_held(node, count):
    wait_until(
        lambda: node.api("GET", "/v1/held-commands")[1].get("count") == count, 90, "the holds"
    )


@pytest.mark.long
@pytest.mark.parametrize("third", ["", "cluster_witness true"], ids=["replicas", "witness"])
def test_restored_replicas_hold_their_commands_once(found, join, tmp_path, third):
    nodes = found(ReplicatedCluster(own_lines=["", "", third])).nodes
    await_settled(nodes)
    take_commands(join(nodes[0], V5, "car0", **keep(V5))).disconnect()
    for number in 2, 1, 0:  # A witness can send no snapshot, so its backup is the oldest.
        for car in CARS:
            send_command(nodes[0], car, f"old{number}")
        await_settled(nodes)
        naru(nodes[number], "store", "backup", tmp_path / str(number))
    for node in nodes:
        node.kill9()
    for number, node in enumerate(nodes):
        shutil.rmtree(node.data)
        naru(node, "store", "restore", tmp_path / str(number), "--data", node.data)
    start_all(nodes)
    nodes[0].crash_and_restart()
    await_held(nodes[0], 3 * len(CARS))
    await_settled(nodes[:2], health="red")
    send_command(nodes[0], "car0", "new")
    for node in nodes:
        node.kill9()
    start_all(nodes)
    await_settled(nodes[:2], health="red")
    assert join(nodes[0], V5, "car0", **keep(V5)).take().topic.endswith("/new")


@pytest.mark.long
def test_commands_are_held_only_if_most_logs_are_torn(start_cluster):
    nodes = start_cluster()

    def tear_logs(count):
        for node in nodes:
            node.kill9()
        for node in nodes[:count]:
            with open(max((node.data / "store").glob("*.log")), "r+b") as log:
                log.seek(-4, os.SEEK_END)
                log.write(b"torn")
        start_all(nodes)

    for car in CARS:
        send_command(nodes[0], car, "old")
    tear_logs(1)
    await_settled(nodes)
    await_held(nodes[0], 0)
    tear_logs(2)
    await_held(nodes[0], len(CARS))


def test_a_guard_needs_a_report_from_after_the_restore(start_broker, join, tmp_path):
    node = start_broker("", SECTIONS)
    publish(join(node, V5, "car"), TELEMETRY, {"speed": 0})
    naru(node, "store", "backup", tmp_path / "backup")
    car = take_commands(join(restore(node, tmp_path / "backup").restart(), V5, "car"))
    send_command(node, "car", "stale", guard={"condition": "speed = 0"})
    assert "before a restore" in await_command(node, "car", "stale", "rejected")["result"]["reason"]
    publish(car, TELEMETRY, {"speed": 0})
    send_command(node, "car", "fresh", guard={"condition": "speed = 0"})
    assert car.take().topic.endswith("/fresh")


def test_a_restore_ends_an_open_trip(start_broker, join, tmp_path):
    node = start_broker("", f"{SECTIONS}\ntrip drive\nbegin speed > 0\n")
    publish(join(node, V5, "car"), TELEMETRY, {"speed": 90})
    naru(node, "store", "backup", tmp_path / "backup")
    publish(join(restore(node, tmp_path / "backup"), V5, "car"), TELEMETRY, {"speed": 30})
    publish(join(node.restart(), V5, "car"), TELEMETRY, {"speed": 0})
    trips = node.get("/v1/devices/car/trips")["trips"]
    assert [(each["top_speed"], each["reason"]) for each in trips] == [
        (90, "rolled_back"),
        (30, "stopped"),
    ]
