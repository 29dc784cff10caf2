"""What `naru drain`, `naru status` and `naru nodes` say about drained members."""

import concurrent.futures
import contextlib
import subprocess

import pytest

from cluster_actions import naru, number_of, run_naru
from narud_server import naru_binary, wait_until
from replicated_cluster import ReplicatedCluster, await_settled
from slow_disk import allow_slow_disks, delay_syncs
from terminal_session import on_terminal

TOGETHER = "must not be stopped at the same time"
WHOLE_STOP = "ready for a stop of the whole cluster\n"


@pytest.fixture
def start_named(found):
    def start(count, settings=""):
        names = [f"cluster_node_name n{n}" for n in range(1, count + 1)]
        nodes = found(ReplicatedCluster(count, settings, own_lines=names)).nodes
        await_settled(nodes)
        return nodes
    return start


def screen_of(node, command):
    line = ["sh", "-c", '"$@"; echo status=$?', "sh", naru_binary(), "--socket", node.api_socket]
    return " ".join(on_terminal([*line, command], "/").split())


@contextlib.contextmanager
def draining(node):
    """Yields the output of a running `naru drain`."""
    command = ["timeout", "90", naru_binary(), "--socket", node.api_socket, "drain"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout
        finally:
            process.terminate()


def test_two_drained_nodes_of_three_are_named_and_a_warning(start_named):
    first, second, third = start_named(3)
    label = f"node {number_of(first)} (n1)"
    assert run_naru(first, "drain").stderr == ""
    wait_until(lambda: f"drained {label}" in screen_of(third, "status"), 15, "the drained node")
    assert f"drained: {label}" in screen_of(third, "nodes")
    piped = run_naru(third, "nodes")
    assert f"drained: {label}" in piped.stderr and "drained" not in piped.stdout
    status = third.status()
    assert (status["warnings"], status["cluster"]["drained"]) == ([], [number_of(first)])

    assert naru(second, "drain", "--force").endswith(WHOLE_STOP)
    for node in first, second, third:
        [warning] = wait_until(lambda node=node: node.status()["warnings"], 30, "the warning")
        assert TOGETHER in warning and "(n1, " in warning and "(n2, " in warning
    assert first.get("/v1/drain")["stop_conflicts"] == [number_of(second)]
    assert third.get("/v1/drain")["stop_conflicts"] == []

    naru(second, "drain", "--undo")
    wait_until(lambda: not third.status()["warnings"], 30, "the end of the warning")


def test_a_second_drain_of_three_waits_until_the_first_node_is_back(start_named):
    first, second, _ = start_named(3)
    label = f"node {number_of(first)} (n1, "
    assert naru(first, "drain").endswith("safe to stop\n")
    with draining(second) as output:
        blocked = next(line for line in output if "0 lanes, 0 clients" in line)
        assert f"blocked: {label}" in blocked and "--undo" in blocked and "--force" in blocked
        assert not first.get("/v1/drain")["safe"] and not second.get("/v1/drain")["safe"]
        assert first.terminate() == 0
        assert any(f"start {label}" in line for line in output)
        first.start()
        assert output.read().endswith("safe to stop\n")


def test_drains_that_begin_together_are_not_both_safe(start_named):
    pair = start_named(3)[:2]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert set(pool.map(lambda node: node.api("POST", "/v1/drain")[0], pair)) == {202}
    were_safe = set()

    def have_settled():
        drains = [node.get("/v1/drain") for node in pair]
        were_safe.update(place for place, drain in enumerate(drains) if drain["safe"])
        return all(drain["lanes"] == 0 and drain["stop_conflicts"] for drain in drains)
    wait_until(have_settled, 60, "both drains")
    assert len(were_safe) < 2
    naru(pair[0], "drain", "--undo")
    assert naru(pair[1], "drain").endswith("safe to stop\n")


@pytest.mark.parametrize("stops_each", [False, True])
def test_a_forced_drain_prepares_a_stop_of_the_whole_cluster(start_named, dial, stops_each):
    nodes = start_named(3)
    for number, node in enumerate(nodes):
        dial(node).connect(f"car{number}")
    for node in nodes:
        told = naru(node, "drain", "--force")
        assert told.endswith(WHOLE_STOP) or (node is nodes[0] and told.endswith("safe to stop\n"))
        assert node.get("/v1/drain")["connections"] == 0
        if stops_each:
            assert node.terminate() == 0


def test_a_node_of_two_or_of_one_is_drained_only_by_force(start_named):
    first, second, third = start_named(3)
    second.expected_to_run = third.expected_to_run = False
    naru(first, "cluster", "retire", number_of(third))
    with draining(second) as output:
        assert any("add a node" in line and "--force" in line for line in output)
    assert naru(second, "drain", "--force").endswith(WHOLE_STOP)
    naru(first, "cluster", "retire", number_of(second))
    assert "no other node is available" in run_naru(first, "drain").stderr
    assert naru(first, "drain", "--force").endswith(WHOLE_STOP)


def test_two_drained_nodes_of_five_are_no_warning(start_named):
    nodes = start_named(5)
    for node in nodes[:2]:
        assert "blocked" not in naru(node, "drain")
        await_settled(nodes)
    status = nodes[4].status()
    assert set(status["cluster"]["drained"]) == set(map(number_of, nodes[:2]))
    assert status["warnings"] == [] and run_naru(nodes[1], "drain").stderr == ""


def test_only_a_drain_that_lacks_a_node_is_blocked(start_named):
    nodes = first, second, third = start_named(3)
    for node in nodes:
        assert "blocked" not in naru(node, "drain")
        naru(node, "drain", "--undo")
        wait_until(lambda: not any(each.status()["cluster"]["drained"] for each in nodes), 30,
                   "the end of the drain on all nodes")
        await_settled(nodes)

    assert first.terminate() == 0
    wait_until(lambda: third.status()["health"] == "red", 30, "the missing replica")
    with draining(second) as output:
        assert any("blocked: 256 lanes would lose" in line for line in output)
        drain = second.get("/v1/drain")
        assert not drain["safe"] and not drain["catching_up"]
        wait_until(lambda: "must not be stopped" in str(third.status()["warnings"]), 30,
                   "the warning")
        first.start()
        assert output.read().endswith("safe to stop\n")


@pytest.mark.unsanitized
def test_a_reachable_replica_that_stays_behind_blocks_a_drain(found):
    cluster = ReplicatedCluster()
    allow_slow_disks(cluster.nodes)
    first, _, stalled = nodes = found(cluster).nodes
    await_settled(nodes)
    delay_syncs(stalled, 12)
    with draining(first) as output:
        assert any("waiting for the other replicas" in line for line in output)
        assert any("blocked: " in line for line in output)
        delay_syncs(stalled, 0)
        assert output.read().endswith("safe to stop\n")
