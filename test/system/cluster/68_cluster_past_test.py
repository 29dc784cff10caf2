"""What other clusters did not survive: nodes that come, go and stand still in an unlucky order, and
more at once than anybody had thought of. The ids are those of test/spec/catalogue.csv."""
import json
import os
import shutil
import signal
import socket
import subprocess

import pytest

import raw_mqtt
from narud_cluster import NODES, Cluster, UnreplicatedCluster
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, keep, let_quiet
from stopped_thread import Stopped


@pytest.fixture
def own_cluster(servers):
    """Three nodes that this test may do anything to; the first writes the directory."""
    cluster = UnreplicatedCluster(NODES)
    servers.extend(cluster.nodes)
    try:
        cluster.start()
        writer = cluster.nodes[0].get("/v1/lanes")["lanes"][0]["node"]
        cluster.nodes.sort(key=lambda node: cluster.number_of(node) != writer)
        yield cluster
    finally:
        cluster.close()


def sees(node, others):
    return lambda: Cluster.sees(node, others)


def wanted_by(node, number, topic):
    return [each for each in node.get(f"/v1/routes?topic={topic}")["routes"]
            if each["node"] == number]


def test_a_node_starts_though_members_came_and_went_meanwhile(own_cluster, join, unique):
    """B20, B27, B08: it was down while one joined and another was given up; nobody keeps what that
    one wanted, and its machine joins again as a new node."""
    writer, away, lost = own_cluster.nodes
    topic, number = unique("kept"), own_cluster.number_of(lost)
    for _ in range(40):  # So that some of their lanes are there.
        join(lost, V5, **keep(V5)).subscribe(topic, 1)
    assert wanted_by(writer, number, topic)
    assert away.terminate() == 0
    newcomer = own_cluster.newcomer().start()
    wait_until(sees(writer, 2), 10, "the newcomer")
    lost.kill9()
    wait_until(sees(writer, 1), 10, "the loss")
    assert writer.api("DELETE", f"/v1/nodes/{number}")[0] == 200
    away.launch().wait_for_ports()
    for node in writer, away, newcomer:
        wait_until(sees(node, 2), 20, "three who know one another")
        wait_until(lambda node=node: not wanted_by(node, number, topic), 10, "its routes to go")

    shutil.rmtree(lost.data)
    lost.data.mkdir()
    lost.launch().wait_for_ports()
    wait_until(own_cluster.is_whole, 20, "all four")
    assert own_cluster.number_of(lost) > number
    join(lost, V5).publish(topic, b"news", 1)


def test_most_nodes_die_then_all_and_they_come_back_by_themselves(own_cluster, join, dial, unique):
    """B23, B25: whoever is left takes every client that brings no session."""
    left, *others = own_cluster.nodes
    kept, topic = unique("kept"), unique("news")
    reader = join(left, V5, kept, **keep(V5))
    reader.subscribe(topic, 1)
    reader.disconnect()
    assert join(left, V5).publish(topic, b"1", 1).code < 0x80
    for number, node in enumerate(others, 1):
        node.kill9()
        wait_until(sees(left, len(others) - number), 10, "the loss")
        clients = [join(left, V5) for _ in range(40)]
        for client in clients:
            client.ping()
    clients[0].subscribe("live")
    clients[1].publish("live", b"still")
    assert clients[0].take().payload == b"still"
    left.kill9()
    for node in own_cluster.nodes:
        node.launch()
    for node in own_cluster.nodes:
        node.wait_for_ports()
    wait_until(own_cluster.is_whole, 30, "everybody linked with everybody")
    again = dial(others[0], V5)
    again.connect(kept, **keep(V5))
    assert again.connack.session_present and again.take().payload == b"1"


@pytest.mark.both_modes
def test_members_of_groups_who_go_at_once_leave_nothing_behind(cluster, join, unique):
    """B29"""
    topic = unique("jobs")
    members = [join(cluster.nodes[number % 2], V5) for number in range(300)]
    for number, member in enumerate(members):
        member.subscribe_many([(f"$share/g{number % 7}/{topic}/+", 1), (f"{topic}/{number}", 1),
                               (f"$share/own{number}/{topic}/#", 0)])
    assert all(node.get(f"/v1/routes?topic={topic}/x")["routes"] for node in cluster.nodes)
    for member in members:
        member.close()
    for node in cluster.nodes:
        for leaf in "x", "7", "299":
            path = f"/v1/routes?topic={topic}/{leaf}"
            wait_until(lambda path=path, node=node: not node.get(path)["routes"], 20, "no routes")


def connect_somehow(node, dial, name, options):
    """As a client does: again until it is let in. False: not now."""
    client = dial(node, V5)
    try:
        client.connect(name, **options)
        return client
    except (AssertionError, OSError):
        client.close()
        return None


@pytest.mark.parametrize("options", [{}, keep(V5)], ids=["clean", "persistent"])
def test_who_was_on_a_node_that_stands_still_comes_in_by_another(own_cluster, join, dial, unique,
                                                                 options):
    """B51: that it is known to be connected there keeps nobody out; but a session whose home that
    node is waits for it."""
    here, other, still = own_cluster.nodes
    home = own_cluster.number_of(still)
    names = [unique("car") for _ in range(12)]
    lanes = {name: here.get(f"/v1/lanes?of={name}")["lanes"][0]["node"] for name in names}
    for name in names:
        join(still, V5, name, **options)
    still.send_signal(signal.SIGSTOP)
    try:
        for name in names:
            if options and lanes[name] == home:
                continue
            again = wait_until(lambda name=name: connect_somehow(other, dial, name, options), 15,
                               f"{name} to come in")
            again.ping()
    finally:
        still.send_signal(signal.SIGCONT)
    wait_until(own_cluster.is_whole, 20, "everybody linked with everybody")


@pytest.mark.unsanitized
@pytest.mark.long
def test_a_node_joins_that_more_filters_are_for_than_a_link_holds(own_cluster, join, dial):
    """B39: 80 MB of them are no slow consumer."""
    keeper, *_ = own_cluster.nodes
    long_name = "x" * 1_000
    for first in range(0, 80_000, 8_000):
        reader = join(keeper, V5)
        for start in range(first, first + 8_000, 1_600):
            reader.subscribe_many([(f"many/{start + number}/{long_name}", 1)
                                   for number in range(1_600)])
    newcomer = own_cluster.newcomer().start()
    wait_until(own_cluster.is_whole, 60, "everybody linked with everybody")
    publisher = dial(newcomer, V5)  # Its answers may wait until the node has heard of all filters.
    publisher.send(raw_mqtt.connect_packet("publisher"))
    assert publisher.expect(raw_mqtt.Kind.CONNACK, wait=60).code == 0
    publisher.publish_unanswered(f"many/79999/{long_name}", b"found", 1)
    assert publisher.await_kind(raw_mqtt.Kind.PUBACK, wait=60).code == 0
    assert reader.take(raw_mqtt.WAIT * 3).payload == b"found"
    assert let_quiet(reader) == []
    assert "peer takes nothing" not in keeper.log(10_000_000)
    assert keeper.log(10_000_000).count("peer lost") == 0


def test_a_node_whose_threads_hang_is_done_without(own_cluster, join, unique):
    """B03: it still answers whoever asks whether it lives, and keeps nobody else from working."""
    here, other, hanging = own_cluster.nodes
    number = own_cluster.number_of(hanging)
    topic = unique("news")

    def as_seen_by(node):
        return next(each for each in node.get("/v1/nodes")["nodes"] if each["number"] == number)

    wait_until(lambda: as_seen_by(here)["serving"], 10, "the word that it serves")
    with Stopped(hanging.process, "naru-shard-0"):
        for node in here, other:
            wait_until(lambda node=node: not as_seen_by(node)["linked"], 15, "the end of its links")
        assert not as_seen_by(here)["serving"]
        assert not as_seen_by(here)["linked"]  # It dials again at once, and is of no use.
        reader = join(other, V5)
        reader.subscribe(topic, 1)
        join(here, V5).publish(topic, b"without it", 1)
        assert reader.take().payload == b"without it"
    wait_until(own_cluster.is_whole, 20, "its return")
    join(hanging, V5).publish(topic, b"with it", 1)
    assert reader.take().payload == b"with it"


def test_what_is_sent_to_a_node_that_stands_still_misses_nobody(own_cluster, join, unique):
    """When it goes on it publishes that before its links can say that others gave it up."""
    still, other, _ = own_cluster.nodes
    publisher, reader = join(still), join(other)
    for _ in range(3):
        topic = unique("meanwhile")
        still.send_signal(signal.SIGSTOP)
        try:
            reader.subscribe(topic, 1)
            publisher.publish_unanswered(topic, "heard", 1)
        finally:
            still.send_signal(signal.SIGCONT)
        assert reader.take().payload == b"heard"
        publisher.receive()
        wait_until(own_cluster.is_whole, 20, "everybody linked again")


def test_a_copy_of_a_nodes_data_does_not_run_beside_it(own_cluster, servers):
    node, copy = own_cluster.nodes[1], own_cluster.newcomer()
    servers.append(copy)
    own_cluster.nodes.remove(copy)
    node.terminate()
    shutil.rmtree(copy.data)
    shutil.copytree(node.data, copy.data)
    node.start()
    wait_until(own_cluster.is_whole, 20, "everybody linked again")
    copy.launch()
    copy.expected_to_run = False
    assert copy.process.wait(20) == 1
    assert "is running with a copy of this node's data: stop it" in copy.log()
    assert own_cluster.is_whole()
    assert "another process" not in node.log()


def test_a_release_below_the_feature_level_of_its_cluster_does_not_start(own_cluster):
    """Each node tells which level it can read, and the cluster's is on every disk."""
    node = own_cluster.nodes[1]
    wait_until(lambda: [each.get("feature_level_max") for each in node.get("/v1/nodes")["nodes"]]
               == [2] * NODES, 10, "the word of each")
    assert node.get("/v1/nodes")["feature_level"] == 1
    node.terminate()
    file = node.data / "cluster"
    raised = bytearray(file.read_bytes())
    raised[raised.index(b"\4test") - 17] = 3  # In front of the cluster's id and name.
    file.write_bytes(raised)
    node.launch()
    node.expected_to_run = False
    assert node.process.wait(20) == 1
    assert "at feature level 3, and this release supports up to 2; upgrade this node" in node.log()
    assert file.read_bytes() == raised


def refused(node, kind):
    done = subprocess.run([naru_binary(), "--socket", node.api_socket, "--json", "metrics"],
                          check=True, capture_output=True, timeout=30)
    return json.loads(done.stdout)[f'naru_peers_refused_total{{kind="{kind}"}}']


def test_garbage_at_the_ports_for_nodes_is_counted_and_logged_once(own_cluster):
    node = own_cluster.nodes[0]
    port = int(own_cluster.addresses.split()[0].rsplit(":", 1)[1])
    for number in range(50):
        with socket.socket(type=socket.SOCK_DGRAM) as one:
            one.sendto(os.urandom(20 + 10 * number), ("127.0.0.1", port))
        with socket.create_connection(("127.0.0.1", port)) as one:
            one.sendall(os.urandom(20 + 10 * number))
    for kind, least in ("datagram", 50), ("link", 5):  # Of some there is nothing but their end.
        wait_until(lambda kind=kind, least=least: sum(
            refused(each, kind) for each in own_cluster.nodes) >= least, 30, "all of them counted")
    logs = [each.log(1_000_000) for each in own_cluster.nodes]
    assert sum(log.count("peer_not_understood") for log in logs) == 1
    assert own_cluster.is_whole() and node.running()


def test_a_member_starts_though_names_say_nothing(own_cluster):
    node = own_cluster.nodes[1]
    node.sections = node.sections.replace("cluster_key_file",
                                          "cluster_seeds nobody.invalid:1\ncluster_key_file")
    node.restart()
    wait_until(own_cluster.is_whole, 20, "everybody linked again")
    wait_until(lambda: "no address of a node" in node.log(), 60, "the name in the log")
