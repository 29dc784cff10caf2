"""What `naru drain`, `naru status` and `naru nodes` say about drained members."""

import contextlib
import subprocess

import pytest

from cluster_actions import naru, number_of, run_naru
from narud_server import naru_binary, wait_until
from replicated_cluster import ReplicatedCluster, await_settled
from slow_disk import allow_slow_disks, delay_syncs
from terminal_session import on_terminal

TOGETHER = "must not be stopped at the same time"


@pytest.fixture
def start_named(found):
    def start(count):
        names = [f"cluster_node_name n{n}" for n in range(1, count + 1)]
        nodes = found(ReplicatedCluster(count, own_lines=names)).nodes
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

    done = run_naru(second, "drain")
    assert (done.returncode, done.stdout.splitlines()[-1]) == (0, "safe to stop")
    assert f"{label} is drained too, and {TOGETHER}" in done.stderr
    for node in first, second, third:
        [warning] = wait_until(lambda node=node: node.status()["warnings"], 30, "the warning")
        assert TOGETHER in warning and "(n1, " in warning and "(n2, " in warning
    assert first.get("/v1/drain")["stop_conflicts"] == [number_of(second)]
    assert third.get("/v1/drain")["stop_conflicts"] == []

    naru(second, "drain", "--undo")
    wait_until(lambda: not third.status()["warnings"], 30, "the end of the warning")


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
