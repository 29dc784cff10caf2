"""A cluster names settings that differ between its members; ready means that a node can serve."""
import os
import subprocess

import pytest

from cluster_actions import await_links, naru, number_of
from narud_server import DEFAULT_SECTIONS, UnixConnection, naru_binary, wait_until
from raw_mqtt import V5, Kind
from stopped_thread import Stopped


def metric(node, name):
    connection = UnixConnection(node.api_socket, 30)
    connection.request("GET", "/v1/metrics")
    lines = connection.getresponse().read().decode().splitlines()
    connection.close()
    return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


def problems(node):
    return "\n".join(node.status()["problems"])


def not_ready_because(node):
    status, answer = node.api("GET", "/v1/health/ready")
    assert (status == 200) == answer["ready"] == (not answer["reasons"])
    return "\n".join(answer["reasons"])


def test_settings_that_differ_are_named(start_cluster):
    def prepare(nodes):
        for node in nodes:  # Paths and comments may differ.
            (node.directory / "acl").write_text(f"# {node.directory}\ntopic readwrite #\n")
            node.settings = f"acl_file {node.directory}/acl\n"
            node.sections += f"sink file archive\nfrom telemetry\ndirectory {node.directory}/out\n"

    # The fixture waits for green, so the differences come afterwards.
    first, second, odd = nodes = start_cluster("", DEFAULT_SECTIONS, prepare)
    odd.settings += "command_prefix cars\n"
    odd.sections = (odd.sections.replace("retention 48h", "retention 1h")
                    .replace("rule telemetry", "rule other"))
    odd.sections += "format csv\n"
    odd.restart()
    expected = ("command_prefix, rule other (missing on this node), "
                "rule telemetry (only on this node), sink archive, stream telemetry.")
    for node in first, second:
        wait_until(lambda node=node: expected in problems(node), 30, "the differences")
        [problem] = [each for each in node.status()["problems"] if "other settings" in each]
        assert problem.startswith(f"node {number_of(odd)} ")
    assert metric(first, "naru_settings_differing") == 5
    assert "settings_differ" in first.log() and "sink archive" in first.log()

    odd.settings = odd.settings.replace("command_prefix cars", "")
    odd.sections = (odd.sections.replace("retention 1h", "retention 48h")
                    .replace("rule other", "rule telemetry").replace("format csv", ""))
    odd.restart()
    await_links(nodes)
    wait_until(lambda: not problems(first), 30, "equal settings")
    (odd.directory / "acl").write_text("topic read #\n")
    assert odd.api("POST", "/v1/config/reload")[0] == 200
    wait_until(lambda: "other settings: acl_file." in problems(first), 30, "the changed file")


@pytest.mark.unreplicated
def test_a_member_with_a_wrong_key_is_not_ready(start_cluster):
    nodes = start_cluster()
    right, wrong = nodes[0], nodes[2]
    key = (right.directory / "cluster.key").read_text()
    (wrong.directory / "cluster.key").write_text(os.urandom(32).hex() + "\n")
    wrong.restart()
    assert "publishes are paused" in not_ready_because(wrong)
    wait_until(lambda: "cluster_key_file" in not_ready_because(wrong), 30, "the cause")
    health = subprocess.run([naru_binary(), "--socket", wrong.api_socket, "health"],
                            capture_output=True, text=True, timeout=60, check=False)
    assert health.returncode == 1 and "cluster_key_file" in health.stdout + health.stderr
    wait_until(lambda: not not_ready_because(right), 30, "the others to be ready")

    (wrong.directory / "cluster.key").write_text(key)
    assert wrong.api("POST", "/v1/config/reload")[0] == 200
    wait_until(lambda: not not_ready_because(wrong), 30, "its return")


@pytest.mark.unreplicated
def test_readiness_on_the_socket_does_not_wait_for_the_tokens(start_cluster):
    nodes = start_cluster()
    [lane] = nodes[0].get("/v1/lanes?of=$records")["lanes"]
    record_set_leader = next(node for node in nodes if number_of(node) == lane["node"])
    restarted = next(node for node in nodes if node is not record_set_leader)
    record_set_leader.terminate()
    restarted.restart()
    wait_until(lambda: not not_ready_because(restarted), 25, "readiness")


@pytest.mark.unreplicated
def test_a_node_whose_publishes_wait_for_a_member_is_not_ready(start_cluster):
    nodes = start_cluster()
    for node in nodes:
        node.kill9()
    for node in nodes[:2]:
        node.start()
    await_links(nodes[:2])
    assert "publishes are paused" in not_ready_because(nodes[0])
    nodes[2].start()
    wait_until(lambda: not not_ready_because(nodes[0]), 30, "readiness")
    naru(nodes[0], "health")


def test_a_node_whose_disk_hangs_is_not_ready(own_broker, join):
    publisher = join(own_broker, V5)
    with Stopped(own_broker.process, "naru-commit"):
        publisher.publish_unanswered("vehicles/car1/telemetry", b"{}", 1)
        wait_until(lambda: "waited for the disk" in not_ready_because(own_broker), 30, "the stall")
        assert "waited for the disk" in problems(own_broker)
    publisher.await_kind(Kind.PUBACK)
    wait_until(lambda: not not_ready_because(own_broker), 30, "readiness")
