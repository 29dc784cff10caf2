"""A broadcast, a cut link or one full disk stops no lane."""

import contextlib
import os

import pytest

import bounds
from cluster_actions import await_problem, metric, names_on, naru, number_of
from command_devices import send_command
from narud_network import Lan
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, pin_leaders
from sleepers import Sleepers
from small_disk import SmallDisk

MEGABYTE = 1_000_000


@pytest.mark.measures
@pytest.mark.unsanitized
def test_a_broadcast_is_not_copied_for_each_lane(found, dial, join):
    settings = "profile pi\nshards 2\nmemory_limit 128M\nmax_packet_size 2M"
    nodes = found(ReplicatedCluster(settings=settings)).nodes
    await_settled(nodes)
    sleepers = Sleepers(dial, nodes[0], (f"car{n}" for n in range(600)))
    bystanders = [join(node, clean=False) for node in nodes]
    payload = os.urandom(2 * MEGABYTE)
    assert sleepers.publish(nodes[0], payload) == 0
    await_settled(nodes)
    for node, bystander in zip(nodes, bystanders, strict=True):
        bystander.ping()
        bounds.below(node.memory_kib("VmHWM"), 128 * 1024, "the peak of memory")
        # There are sessions in about 230 lanes.
        assert metric(node, "naru_commit_bytes_total") < 40 * len(payload)
    for node in nodes:
        node.kill9()
    pin_leaders([node.start() for node in nodes[1:]])
    some = sleepers.names[::60]
    assert sleepers.wake(nodes[1], some) == dict.fromkeys(some, payload)


def test_a_broadcast_outlives_the_sessions_that_got_it_first(found, dial):
    nodes = found(ReplicatedCluster()).nodes
    await_settled(nodes)
    groups = [names_on(node, "car", 10) for node in nodes]
    sleepers = Sleepers(dial, nodes[0], (name for group in groups for name in group))
    payload = os.urandom(MEGABYTE // 2)
    assert sleepers.publish(nodes[0], payload) == 0
    for group in groups:
        await_settled(nodes)  # A handover would close a connection before its CONNACK.
        assert sleepers.wake(nodes[0], group) == dict.fromkeys(group, payload)
        for node in nodes:
            node.kill9()
        await_leaders([node.start() for node in nodes])


def test_a_refill_stores_a_broadcast_once(found, dial, tmp_path):
    cluster = found(ReplicatedCluster(1, own_lines=["cluster_replicas 3"]))
    [first] = cluster.nodes
    await_leaders([first])
    sleepers = Sleepers(dial, first, (f"car{n}" for n in range(100)))
    payload = os.urandom(MEGABYTE // 2)
    assert sleepers.publish(first, payload) == 0
    refilled = [cluster.newcomer().start() for _ in range(2)]
    await_settled([first, *refilled])
    for node in refilled:
        assert metric(node, "naru_commit_bytes_total") < 20 * len(payload)
    for node in first, *refilled:
        node.kill9()
    assert "payload_in_entry" in naru(first, "store", "dump", "--data", refilled[0].data)
    pin_leaders([node.start() for node in refilled])
    naru(refilled[0], "cluster", "backup", tmp_path / "backup")
    assert sleepers.wake(refilled[0]) == dict.fromkeys(sleepers.names, payload)

    restored = ReplicatedCluster(1, own_lines=["cluster_replicas 3"])
    naru(first, "cluster", "restore", tmp_path / "backup", "--data", restored.nodes[0].data)
    await_leaders(found(restored).nodes)
    assert sleepers.wake(restored.nodes[0]) == dict.fromkeys(sleepers.names, payload)


def test_one_end_of_a_cut_link_steps_aside(servers, dial):
    with contextlib.closing(Lan(3)) as lan:
        servers.extend(lan.nodes)
        one, two, third = lan.start().nodes
        cars = [name for node in lan.nodes for name in names_on(node, "car", 3)]
        sleepers = Sleepers(dial, third, cars)
        changes = metric(third, "naru_leader_changes_total")
        lan.split([1], [2])
        problem = await_problem(third, "is broken although both nodes run")
        [aside] = [node for node in (one, two) if problem.startswith(f"on node {number_of(node)}")]
        serving = two if aside is one else one
        await_leaders([serving, third])
        assert aside.api("GET", "/v1/health/ready")[0] == 503
        assert sleepers.publish(serving, b"across") == 0
        assert sleepers.wake(serving) == dict.fromkeys(cars, b"across")
        assert metric(third, "naru_leader_changes_total") >= changes + 85
        assert metric(third, "naru_elections_total") >= 85
        wait_until(lambda: "leaders_changed" in third.log(), 30, "the log event")
        lan.network.heal()
        lan.await_whole()


@pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file system")
def test_a_node_with_a_full_disk_hands_over_its_lanes(found, dial):
    cluster = ReplicatedCluster()
    *healthy, full = cluster.nodes
    with contextlib.closing(SmallDisk(full)) as disk:
        await_settled(found(cluster).nodes)
        cars = names_on(full, "car", 5)
        sleepers = Sleepers(dial, healthy[0], cars)
        disk.fill(96)
        await_leaders(healthy)
        assert await_problem(healthy[1], "% full").startswith(f"on node {number_of(full)}")
        assert sleepers.publish(healthy[0], b"stored") == 0
        problem = await_problem(full, "offline session car")
        assert "the other nodes lead all lanes" in problem and "rejected" not in problem
        send_command(healthy[0], cars[0], "c1")
        disk.empty()
        await_settled(cluster.nodes)
        assert sleepers.wake(full) == dict.fromkeys(cars, b"stored")
        full.kill9()
