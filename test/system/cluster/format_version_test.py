"""The format version rises when every node supports it, and never falls."""
import contextlib

import pytest

from cluster_actions import LATEST_FORMAT, await_format, naru, number_of
from narud_cluster import Cluster, UnreplicatedCluster
from narud_server import wait_until

HELD = "max_format_version 2"
WAITING = {"name": "lock", "guard": {"condition": "speed = 0", "max_age_s": 9, "wait": True}}


def expect_held_back(node):
    assert node.status()["format_version"] == 2
    assert node.get("/v1/store")["format"] <= 2
    for path, body in [("/v1/devices/car/commands", WAITING),
                       ("/v1/campaigns", {"devices": ["car"], "command": WAITING})]:
        status, answer = node.api("POST", path, body)
        assert status == 409 and "needs format version 3" in answer["error"]


def restart_with(node, settings):
    node.settings = settings
    node.restart()


def test_a_single_node_rises_at_its_start(start_broker):
    node = start_broker(HELD)
    expect_held_back(node)
    for settings, event in ("", "format_version_raised"), (HELD, "format_version_not_held"):
        restart_with(node, settings)
        assert node.status()["format_version"] == node.get("/v1/store")["format"] == LATEST_FORMAT
        assert node.api("POST", "/v1/devices/car/commands", WAITING)[0] == 201
        assert event in node.log()


@pytest.mark.parametrize("kind", [Cluster, UnreplicatedCluster])
def test_a_new_cluster_is_not_green_before_its_version_has_risen(kind):
    def is_green(node):
        status = node.status()
        assert status["health"] == "red" or status["format_version"] == LATEST_FORMAT
        return status["health"] == "green"
    with contextlib.closing(kind(3)) as cluster:
        cluster.start()
        wait_until(lambda: sum(map(is_green, cluster.nodes)) == 3, 60, "a green cluster")


@pytest.mark.both_modes
def test_one_member_holds_the_cluster_back(start_cluster, is_replicated):
    nodes = start_cluster(prepare=lambda made: setattr(made[0], "settings", HELD))
    holder, second, absent = nodes
    numbers = [number_of(node) for node in nodes]

    def await_held_by(node, number):
        wait_until(lambda: node.get("/v1/nodes")["format_held_by"] == [number], 30, "the holder")
    for node in nodes:
        await_held_by(node, numbers[0])
        expect_held_back(node)
    own = next(each for each in second.get("/v1/nodes")["nodes"] if each["state"] == "self")
    assert own["version"] not in naru(second, "nodes")
    assert f"\t{own['version']}\n" in naru(second, "nodes", "--wide")

    absent.terminate()  # It could return with an earlier release.
    restart_with(holder, "")
    assert numbers[2] in holder.get("/v1/nodes")["format_held_by"]
    await_held_by(second, numbers[2])
    assert second.status()["format_version"] == 2
    absent.start()
    await_format(nodes)
    absent.crash_and_restart()
    for node in nodes:
        answer = node.get("/v1/nodes")
        assert (answer["format_version"], answer["format_held_by"]) == (LATEST_FORMAT, [])
        assert answer["feature_level"] == (2 if is_replicated else 1)
        assert node.get("/v1/store")["format"] == LATEST_FORMAT
