"""Whatever happens to the members, the advice of the nodes leads back to a working cluster."""

import json
import re

import pytest

from cluster_actions import (
    await_links,
    await_problem,
    lane_of,
    naru,
    number_of,
    run_naru,
)
from narud_cluster import free_ports
from narud_server import wait_until
from replicated_cluster import (
    ReplicatedCluster,
    await_leaders,
    await_settled,
    replication_of,
    wipe,
)
from sleepers import Sleepers

CARS = [f"car{n}" for n in range(30)]
ADDRESS = re.compile(r"cluster_address .*")


def with_data(dial, nodes):
    await_settled(nodes)
    sleepers = Sleepers(dial, nodes[0], CARS)
    assert sleepers.publish(nodes[0], b"kept") == 0
    return sleepers


def members(node):
    return {each["number"]: each for each in node.get("/v1/nodes")["nodes"]}


def force_out(survivors, number):
    """Also waits for the restart that follows."""
    starts = [node.get("/v1/store")["starts"] for node in survivors]
    for node in survivors:
        node.port_file.unlink()
    assert "by force" in naru(survivors[0], "nodes", "--forget", number, "--force")
    for node, before in zip(survivors, starts, strict=True):
        assert node.wait_for_ports().get("/v1/store")["starts"] > before
    await_links(survivors)


def test_only_a_new_node_replaces_a_member_and_by_its_name(found, dial):
    names = [f"cluster_node_name pod-{n}" for n in range(3)]
    nodes = found(ReplicatedCluster(own_lines=names)).nodes
    wait_until(lambda: {each.get("name") for each in members(nodes[0]).values()}
               == {"pod-0", "pod-1", "pod-2"}, 60, "the names")
    sleepers = with_data(dial, nodes)
    late, other, early = sorted(nodes, key=number_of)
    addresses = [ADDRESS.search(node.sections)[0] for node in (late, early)]
    for node, address in zip((early, late), addresses, strict=True):
        node.kill9()
        node.sections = ADDRESS.sub(address, node.sections)
    await_leaders([early.start(), other])
    # Raft can elect leaders before gossip suspects the missing member.
    wait_until(lambda: members(other)[1]["state"] != "alive", 30, "a member that is missed")
    assert other.status()["cluster"]["state"] == "degraded"
    await_settled([late.start(), other, early])
    assert set(members(other)) == {1, 2, 3}

    name = members(other)[1]["name"]
    wipe(late)
    late.sections = ADDRESS.sub(f"cluster_address 127.0.0.1:{free_ports(1)[0]}", late.sections)
    late.sections = late.sections.replace("cluster_members", "cluster_seeds")
    await_settled([late.start(), other, early])
    assert set(members(other)) == {2, 3, 4} and members(other)[4]["name"] == name
    assert other.status()["cluster"]["state"] == "healthy"
    assert sleepers.wake(late) == dict.fromkeys(CARS, b"kept")


@pytest.mark.long
def test_three_of_five_nodes_are_lost(found, dial, join):
    nodes = found(ReplicatedCluster(5, "shards 1")).nodes
    sleepers = with_data(dial, nodes)
    assert join(nodes[0], client_id="car0x").publish("vehicles/car0/telemetry", b"{}", 1).code == 0
    [old] = nodes[0].records("telemetry")
    replicas = [set(each["replicas"]) for each in nodes[0].get("/v1/lanes")["lanes"]]
    by_number = {number_of(node): node for node in nodes}
    lost = sorted(replicas[old["lane"]])
    survivors = [node for number, node in by_number.items() if number not in lost]
    asked = survivors[0]
    # A forced removal may lose what a survivor lacks. The backup waits until this one has it all.
    for node in survivors:
        naru(node, "cluster", "backup", node.directory / "backup")

    for number in lost[:2]:
        wipe(by_number[number])
    await_links([*survivors, by_number[lost[2]]])
    refusal = run_naru(asked, "nodes", "--forget", lost[0])
    assert refusal.returncode == 1 and "no working majority" in refusal.stderr
    assert asked.status()["cluster"]["state"] == "outage" and len(members(asked)) == 5
    assert "may still return" in run_naru(asked, "cluster", "restart-lanes", "--force").stderr

    wipe(by_number[lost[2]])
    await_links(survivors)
    for number in lost:
        force_out(survivors, number)
    gone = [lane for lane, each in enumerate(replicas) if each == set(lost)]
    await_problem(asked, f"{len(gone)} of 256 lanes have lost their replicas")
    shown = run_naru(asked, "cluster", "restart-lanes")
    assert shown.returncode == 1 and f"{len(gone)} lanes have no copy" in shown.stdout
    assert json.loads(naru(asked, "--json", "cluster", "restart-lanes", "--force"))["empty"] == gone
    await_leaders(survivors)
    assert sleepers.wake(asked) == {car: b"kept" for car in CARS if lane_of(car) not in gone}
    assert join(asked, client_id="car0x").publish("vehicles/car0/telemetry", b"{}", 1).code == 0
    [new] = wait_until(lambda: asked.records("telemetry"), 30, "the new record")
    assert new["lane"] == old["lane"] and new["offset"] > old["offset"]


@pytest.mark.long
def test_emptied_nodes_and_the_last_old_member_both_name_the_way_out(found, dial):
    nodes = found(ReplicatedCluster()).nodes
    sleepers = with_data(dial, nodes)
    old, *emptied = nodes
    numbers = [number_of(node) for node in emptied]
    naru(old, "cluster", "backup", old.directory / "backup")  # It has caught up then.
    old.kill9()
    for node in emptied:
        wipe(node)
    for node in emptied:
        node.launch()
    wait_until(lambda: all(map(replication_of, emptied)), 60, "the second cluster")
    old.start()
    for node in nodes:
        assert "Delete nothing" in await_problem(node, "there are two clusters")

    for node in emptied:
        wipe(node)
    for number in numbers:
        force_out([old], number)
    await_settled([old, *(node.start() for node in emptied)])
    assert sleepers.wake(emptied[0]) == dict.fromkeys(CARS, b"kept")


@pytest.mark.both_modes
def test_nodes_retire_down_to_one(start_cluster, is_replicated, dial):
    last, second, third = nodes = start_cluster()
    sleepers = with_data(dial, nodes)
    for words in ["nodes"], ["status"]:
        said = run_naru(last, *words)
        assert ("unreplicated" in said.stdout + said.stderr) != is_replicated
    for asked, leaving in (last, third), (second, second):
        leaving.expected_to_run = False
        assert "was retired" in naru(asked, "cluster", "retire", number_of(leaving))
        assert leaving.process.wait(60) == 0
    assert "no other member" in run_naru(last, "cluster", "retire", number_of(last)).stderr
    last.crash_and_restart()
    wait_until(lambda: last.api("GET", "/v1/health/ready")[0] == 200, 60, "readiness")
    assert sleepers.wake(last) == dict.fromkeys(CARS, b"kept")
