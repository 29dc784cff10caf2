"""Sinks, bridges and the API while the lanes of a replicated cluster change their leaders."""
import concurrent.futures
import contextlib
import json
import os

import pytest

from cluster_actions import lane_of, names_on, naru, number_of
from narud_cluster import UnreplicatedCluster
from narud_server import DEFAULT_SECTIONS, let_pass, wait_until
from raw_mqtt import V5
from replicated_cluster import (
    ReplicatedCluster,
    await_settled,
    replication_of,
    wipe,
)


@pytest.fixture
def three_nodes(servers):
    """three_nodes(sections) starts a cluster that has these sections beside the default ones."""
    with contextlib.ExitStack() as clusters:
        def start(sections=""):
            cluster = ReplicatedCluster(sections=f"{DEFAULT_SECTIONS}\n{sections}")
            servers.extend(clusters.enter_context(contextlib.closing(cluster)).nodes)
            await_settled(cluster.start().nodes)
            return cluster.nodes
        yield start


def file_sink(directory):
    return f"sink file archive\nfrom telemetry\ndirectory {directory}\n"


def own_sink(node):
    [sink] = node.get("/v1/sinks?local=true")["sinks"]
    return sink


def test_a_sink_delivers_the_backlog_of_a_dead_node_without_further_traffic(three_nodes, join,
                                                                           tmp_path):
    lost, *others = three_nodes(file_sink(tmp_path))
    assert lost.api("POST", "/v1/sinks/archive/pause?local=true")[0] == 200
    wait_until(lambda: own_sink(lost)["state"] == "paused", 30, "the pause")
    publisher = join(others[0], V5)
    for car in names_on(lost, "car", 5):
        assert publisher.publish(f"vehicles/{car}/telemetry", b"1", 1).code < 0x80
    let_pass(0.5)  # The followers learn of the commits with the next heartbeat.
    lost.kill9()
    wait_until(lambda: sum(own_sink(node)["delivered"] for node in others) == 5, 30, "the backlog")


def test_the_unfinished_file_of_a_replaced_node_is_finished(three_nodes, join, tmp_path):
    nodes = lost, first, _ = three_nodes(file_sink(tmp_path))
    [car] = names_on(lost, "car")
    assert join(first, V5).publish(f"vehicles/{car}/telemetry", b"1", 1).code < 0x80
    wait_until(lambda: own_sink(lost)["delivered"] == 1, 30, "the line")
    [part] = tmp_path.rglob(".*.part")
    line = part.read_text()
    wipe(lost)
    os.utime(part, (0, 0))
    lost.start()
    await_settled(nodes)
    wait_until(lambda: line in [each.read_text() for each in tmp_path.rglob("archive*.ndjson")], 30,
               "the finished file")
    assert not part.exists()


def keys_in_finished_files(directory):
    return {json.loads(line)["key"] for path in directory.rglob("archive*.ndjson")
            for line in path.read_text().splitlines()}


def write_unfinished_files(nodes, join):
    """Returns a key of each node."""
    cars = [names_on(node, "car")[0] for node in nodes]
    for car in cars:
        assert join(nodes[0], V5).publish(f"vehicles/{car}/telemetry", b"1", 1).code < 0x80
    wait_until(lambda: all(own_sink(node)["delivered"] for node in nodes), 30, "the lines")
    return cars


@pytest.mark.both_modes
@pytest.mark.parametrize("way", ["retired", "drained"])
def test_a_node_that_leaves_finishes_its_files(way, start_cluster, is_replicated, join, tmp_path):
    nodes = start_cluster(sections=f"{DEFAULT_SECTIONS}\n{file_sink(tmp_path)}")
    first, _, leaving = nodes
    cars = write_unfinished_files(nodes, join)
    if way == "retired":
        leaving.expected_to_run = False
        naru(first, "cluster", "retire", number_of(leaving))
        assert leaving.process.wait(60) == 0
    else:
        naru(leaving, "drain")
        assert leaving.terminate() == 0
    assert keys_in_finished_files(tmp_path) == {cars[2]}


@pytest.mark.long
def test_a_restored_unreplicated_cluster_finishes_the_old_files(found, join, tmp_path):
    files = tmp_path / "files"
    sections = f"{DEFAULT_SECTIONS}\n{file_sink(files)}"
    nodes = found(UnreplicatedCluster(2, sections=sections)).nodes
    cars = write_unfinished_files(nodes, join)
    naru(nodes[0], "cluster", "backup", tmp_path / "backup")
    for node in nodes:
        node.kill9()
    for part in files.rglob(".*.part"):
        os.utime(part, (0, 0))
    restored = UnreplicatedCluster(1, sections=sections)
    [founder] = restored.nodes
    naru(founder, "cluster", "restore", tmp_path / "backup", "--data", founder.data)
    found(restored)
    wait_until(lambda: keys_in_finished_files(files) == set(cars), 30, "the finished files")


def test_a_pause_reaches_a_node_without_lanes_or_names_it(three_nodes, tmp_path):
    drained, first, _ = three_nodes(file_sink(tmp_path))
    number = number_of(drained)
    naru(drained, "drain")
    assert first.api("POST", "/v1/sinks/archive/pause")[1] == {"name": "archive", "paused": True}
    wait_until(lambda: own_sink(drained)["state"] == "paused", 30, "the pause")
    drained.kill9()
    assert first.api("POST", "/v1/sinks/archive/resume")[1]["missing"] == [number]
    drained.start()
    wait_until(lambda: own_sink(drained)["state"] != "paused", 30, "the missed resume")


def test_a_wait_for_a_command_follows_its_lane(three_nodes):
    old, new, _ = three_nodes()
    [car] = names_on(old, "car")
    path = f"/v1/devices/{car}/commands"
    assert old.api("POST", path, {"id": "c1", "name": "unlock", "if_offline": "wait"})[0] == 201
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(old.api, "GET", f"{path}/c1?wait=60&version=1")
        naru(old, "lanes", "move", lane_of(car), "--to", number_of(new))
        wait_until(lambda: new.api("DELETE", f"{path}/c1")[0] != 503, 30, "the cancellation")
        status, answer = waiting.result()
    # Between the two leaders, the request is refused.
    assert status == 503 or (status, answer["state"]) == (200, "cancelled")


def test_a_stream_has_no_latest_position_while_lanes_have_no_leader(three_nodes):
    survivor, *lost = three_nodes()
    for node in lost:
        node.kill9()
    wait_until(lambda: replication_of(survivor)["leaderless"] == 256, 30, "the loss of all leaders")
    path = "/v1/streams/telemetry/records"
    for method, query in ("GET", "?from=latest"), ("GET", "?from=1000"), ("DELETE", ""):
        assert survivor.api(method, path + query)[0] == 503


@pytest.mark.long
def test_a_leader_with_damaged_stream_records_is_refilled(three_nodes, join):
    nodes = damaged, lost, intact = three_nodes()
    [car] = names_on(damaged, "car")
    publisher = join(intact, V5)
    for _ in range(40):
        assert publisher.publish(f"vehicles/{car}/telemetry", os.urandom(50_000), 1).code < 0x80
    damaged.terminate()
    damaged.start()  # The records are in blob files now.
    damaged.terminate()
    blobs = [each for each in damaged.data.glob("store/*.blob") if each.stat().st_size > 1_000_000]
    assert blobs
    for blob in blobs:
        with blob.open("r+b") as file:
            file.seek(500_000)
            file.write(bytes(100))
    damaged.start()
    await_settled(nodes)
    wipe(lost)
    lost.start()
    wait_until(lambda: "replica_damaged" in damaged.log(10**7), 60, "the damage")
    await_settled(nodes)
    await_settled(nodes)
    assert len(damaged.records("telemetry")) == 40


def test_a_bridge_that_moves_does_not_resend_retained_messages(three_nodes, start_broker, join):
    remote = start_broker()
    nodes = three_nodes(f"connection cloud\naddress 127.0.0.1:{remote.port}\n"
                        "remote_clientid depot\nrestart_timeout 1\ntopic state/# both 1\n")

    def running(among):
        return [node for node in among if node.status()["bridges"][0]["connected"]]

    [first] = wait_until(lambda: running(nodes), 30, "the bridge")
    others = [node for node in nodes if node is not first]
    watcher = join(remote, V5)
    watcher.subscribe("state/#", 1)
    join(others[0], V5).publish("state/door", b"old", 1, retain=True)
    assert watcher.take(30).payload == b"old"
    wait_until(lambda: sum(node.status()["bridges"][0]["queued"] for node in nodes) == 0, 30,
               "an empty queue")
    let_pass(0.5)  # The queue's cursor is committed lazily.
    first.kill9()
    wait_until(lambda: running(others), 30, "the bridge")
    let_pass(0.5)  # Retained messages would follow the bridge's local SUBSCRIBE.
    join(others[0], V5).publish("state/end", b"end", 1)
    assert watcher.take_until(b"end", 30) == []
