"""Several nodes as one broker: any client on any node, whoever leads its lane."""
import json
import subprocess

import pytest

import bounds
from narud_cluster import NODES, UnreplicatedCluster
from narud_server import naru_binary, wait_until
from observer import Observer
from raw_mqtt import V5, V311, Kind, Will, keep, let_quiet
from replicated_cluster import await_settled

pytestmark = pytest.mark.both_modes


@pytest.mark.threads
@pytest.mark.parametrize("qos", [0, 1, 2])
def test_what_is_published_on_one_node_comes_to_all(cluster, join, unique, version, qos):
    topic = unique("news")
    readers = [join(node, version) for node in cluster.nodes]
    for reader in readers:
        reader.subscribe(f"{topic}/#", qos)
    for node in cluster.nodes:
        join(node, version).publish(f"{topic}/x", node.directory.name, qos)
    for reader in readers:
        got = {reader.take().payload.decode() for _ in cluster.nodes}
        assert got == {node.directory.name for node in cluster.nodes}
        assert let_quiet(reader) == []


@pytest.mark.parametrize("qos", [1, 2])
def test_a_session_is_found_on_every_node(cluster, join, dial, unique, version, qos):
    """Whichever node leads its lane, and whichever the client comes back to."""
    name, topic = unique("sleeper"), unique("while-away")
    first = join(cluster.nodes[0], version, name, **keep(version))
    first.subscribe(topic, qos)
    first.disconnect()
    for number, node in enumerate(cluster.nodes):
        join(node, version).publish(topic, str(number), qos)
    again = dial(cluster.nodes[2], version)
    again.client_id = name
    again.connect(name, **keep(version))
    assert again.connack.session_present
    assert [again.take().payload for _ in cluster.nodes] == [b"0", b"1", b"2"]
    assert let_quiet(again) == []


@pytest.mark.parametrize("stored", [False, True], ids=["clean", "persistent"])
@pytest.mark.parametrize("prefix", ["", "$share/g/"], ids=["plain", "shared"])
def test_a_subscription_counts_everywhere_once_it_is_answered(cluster, join, unique, stored,
                                                              prefix):
    """B36, B57"""
    near, far, third = cluster.nodes
    publisher = join(far, V5)
    for _ in range(15):
        reader = join(near, V5, **(keep(V5) if stored else {}))
        topic = unique("at-once")
        reader.subscribe(prefix + topic, 1)
        publisher.publish(topic, "heard", 1)
        assert reader.take().payload == b"heard"
        if stored:
            again = join(third, V5, reader.client_id, **keep(V5))
            assert again.connack.session_present
            publisher.publish(topic, "taken over", 1)
            # What the old connection has just acknowledged may come again with QoS 1.
            assert {each.payload for each in again.take_until(b"taken over")} <= {b"heard"}


@pytest.mark.flood
@pytest.mark.unsanitized
@pytest.mark.parametrize("qos", [0, 1])
@pytest.mark.unreplicated
def test_a_flood_for_another_node_fills_and_stops_nothing(cluster, qos):
    """B35, B40: each message costs the node of the subscribers a hundred times what it costs the
    publisher's. Of QoS 1 nothing is lost; clients there are served, and memory is bounded."""
    near, far, _ = cluster.nodes
    with Observer(far.port) as observer:
        done = subprocess.run(
            [naru_binary(), "--json", "bench", "fan-out", "-p", str(near.port), "-q", str(qos),
             "--subscriber-port", str(far.port), "--subscribers", "100", "-w", "500",
             "--duration", "3s"], text=True, check=False, timeout=120, capture_output=True)
    told = json.loads(done.stdout)
    assert qos == 0 or (told["lost"], told["duplicates"], told["out_of_order"]) == (0, 0, 0), told
    bounds.below(far.memory_kib(), 400_000, "resident KiB")
    bounds.below(observer.worst(), 3, "slowest round trip in seconds")
    for node in cluster.nodes:
        assert "hangs" not in node.log() and "takes nothing" not in node.log()


@pytest.mark.parametrize("ending", ["terminate", "kill9"])
def test_clients_of_other_nodes_stay_when_one_ends(cluster, join, unique, ending):
    """B55, B33: those with clean sessions; and their groups are known to it when it is back."""
    here, _, ends = cluster.nodes
    topic = unique("jobs")
    staying = [join(here, V5) for _ in range(12)]
    for number, client in enumerate(staying):
        client.subscribe(f"$share/g/{topic}/{number}", 1)
    getattr(ends, ending)()
    wait_until(lambda: cluster.sees(here, NODES - 2), 10, "the loss")
    for client in staying:
        client.ping()
    ends.launch().wait_for_ports()
    await_settled(cluster.nodes)
    publisher = join(ends, V5)
    for number, client in enumerate(staying):
        publisher.publish(f"{topic}/{number}", str(number), 1)
        assert client.take().payload == str(number).encode()


def test_a_client_id_is_connected_once_in_the_cluster(cluster, join, unique):
    name = unique("twin")
    connections = [join(node, V5, name) for node in cluster.nodes]
    for older in connections[:-1]:
        older.expect_refusal(0x8E)
    connections[-1].ping()


@pytest.mark.parametrize("stored", [False, True], ids=["clean", "persistent"])
@pytest.mark.parametrize("node", range(NODES))
def test_a_retained_message_is_on_every_node(cluster, join, unique, node, stored):
    topic = unique("state")
    join(cluster.nodes[0], V311).publish(topic, "on", 1, retain=True)
    for _ in range(8):  # So that lanes of all nodes have one of their sessions.
        reader = join(cluster.nodes[node], V311, **(keep(V311) if stored else {}))
        reader.subscribe(topic, 1)
        message = reader.take()
        assert message.payload == b"on" and message.retain


def test_many_retained_messages_reach_a_session_that_is_kept_elsewhere(cluster, join, unique):
    """More than one step of them; with QoS 0 and 1."""
    stem, count = unique("states"), 600
    publisher = join(cluster.nodes[0], V5)
    for number in range(count):
        publisher.publish(f"{stem}/{number}", str(number), number % 2, retain=True)
    publisher.ping()
    for node in cluster.nodes * 3:
        reader = join(node, V5, **keep(V5))
        reader.subscribe(f"{stem}/+", 1)
        assert {int(reader.take().payload) for _ in range(count)} == set(range(count))
        assert let_quiet(reader) == []


def test_kept_sessions_get_what_is_retained_wherever_they_are(cluster, join, unique):
    topic = unique("kept")
    publisher = join(cluster.nodes[0], V5)
    for number in range(600):  # More than one step.
        publisher.publish(f"{topic}/{number}", b"x", 1, retain=True)
    for name in (unique("car") for _ in range(8)):
        client = join(cluster.nodes[1], V5, name, **keep(V5))
        client.subscribe(f"{topic}/+", 1)
        assert len({client.take().topic for _ in range(600)}) == 600
        assert client.publish("any", b"", 1).code < 0x80, "it is read from again"


def test_a_will_comes_from_whichever_node_its_client_left(cluster, join, unique):
    topic = unique("gone")
    readers = [join(node, V5) for node in cluster.nodes]
    for reader in readers:
        reader.subscribe(topic, 1)
    mourned = join(cluster.nodes[1], V5, will=Will(topic, b"bye", 1))
    mourned.close()
    for reader in readers:
        assert reader.take().payload == b"bye"


def test_a_node_that_dies_takes_nothing_acknowledged_along(servers, join, dial, unique):
    """Its sessions wait for it; what others publish for them is not acknowledged meanwhile."""
    cluster = UnreplicatedCluster(NODES)
    servers.extend(cluster.nodes)
    try:
        cluster.start()
        names = [unique("car") for _ in range(12)]
        for name in names:
            client = join(cluster.nodes[0], V5, name, **keep(V5))
            client.subscribe(f"to/{name}", 1)
            client.disconnect()
        publisher = join(cluster.nodes[0], V5)
        for name in names:
            publisher.publish(f"to/{name}", "before", 1)
        cluster.nodes[2].kill9()
        wait_until(lambda: cluster.sees(cluster.nodes[0], NODES - 2), 10, "the loss")
        away = [name for name in names
                if cluster.nodes[0].api("GET", f"/v1/clients/{name}")[0] == 503]
        cluster.nodes[2].launch().wait_for_ports()
        wait_until(cluster.is_whole, 20, "the return")
        for name in names:
            client = dial(cluster.nodes[1], V5)
            client.connect(name, **keep(V5))
            assert client.connack.session_present, f"{name} of {away}"
            assert client.take().payload == b"before"
            client.disconnect()
    finally:
        cluster.close()


def test_publishes_for_a_dead_node_are_acknowledged_and_follow_it(servers, join, dial, unique):
    """In order and once, though the node that keeps them is killed as well."""
    cluster = UnreplicatedCluster(
        NODES, sections="stream reports\nrule report\nfrom to/#\nto reports\n")
    servers.extend(cluster.nodes)
    try:
        front, other, dead = cluster.start().nodes
        names = [unique("car") for _ in range(32)]  # Enough for some to be on each node.
        for name in names:
            client = join(front, V5, name, **keep(V5))
            client.subscribe(f"to/{name}", 1)
            client.disconnect()
        dead.kill9()
        wait_until(lambda: cluster.sees(front, NODES - 2), 10, "the loss")
        away = [name for name in names if front.api("GET", f"/v1/clients/{name}")[0] == 503]
        assert 0 < len(away) < len(names)

        def publish(numbers):
            for name in names:
                publisher = join(front, V5, f"to-{name}")
                for number in numbers:
                    assert publisher.publish(f"to/{name}", str(number), 1).code < 0x80
                publisher.disconnect()

        publish(range(10))
        waiting = front.status()["spooled_messages"]
        assert waiting >= 10 * len(away), "and records of streams"
        front.kill9()
        front.launch().wait_for_ports()
        assert front.status()["spooled_messages"] == waiting
        publish(range(10, 20))
        dead.launch().wait_for_ports()
        publish(range(20, 30))
        wait_until(cluster.is_whole, 20, "the return")
        for name in names:
            client = dial(other, V5)
            client.connect(name, **keep(V5))
            assert [int(client.take().payload) for _ in range(30)] == list(range(30)), name
            client.disconnect()
        wait_until(lambda: front.status()["spooled_messages"] == 0, 20, "an empty spool")
        records = other.get("/v1/streams/reports/records?limit=1000")["records"]
        for name in names:
            mine = [int(each["payload"]) for each in records if each["client_id"] == f"to-{name}"]
            assert mine == list(range(30)), name
    finally:
        cluster.close()


def test_who_starts_while_a_node_is_dead_hears_what_its_sessions_want(servers, join, unique):
    """From a third; when nobody knows it any more, publishes wait until an operator gives it up."""
    cluster = UnreplicatedCluster(NODES)
    servers.extend(cluster.nodes)
    try:
        asked, knows, dead = cluster.start().nodes
        number = cluster.number_of(dead)
        names = [unique("car") for _ in range(24)]
        for name in names:
            client = join(asked, V5, name, **keep(V5))
            client.subscribe(f"to/{name}", 1)
            client.disconnect()
        dead.kill9()
        wait_until(lambda: cluster.sees(asked, NODES - 2), 10, "the loss")
        away = {name for name in names if asked.api("GET", f"/v1/clients/{name}")[0] == 503}
        assert 0 < len(away) < len(names)
        asked.restart()
        for name in names:
            assert join(asked, V5).publish(f"to/{name}", b"news", 1).code < 0x80
        assert asked.status()["spooled_messages"] == len(away)

        for node in asked, knows:
            node.terminate()
        for node in asked, knows:
            node.launch()
        for node in asked, knows:
            node.wait_for_ports()
        publisher = join(asked, V5)
        publisher.publish_unanswered("to/anybody")
        wait_until(lambda: any("--forget" in each for each in asked.get("/v1/nodes")["problems"]),
                   30, "a word about the dead node")
        assert asked.api("DELETE", f"/v1/nodes/{number}")[0] == 200
        assert publisher.await_kind(Kind.PUBACK).code < 0x80
        assert join(knows, V5).publish("to/anybody", b"", 1).code < 0x80
    finally:
        cluster.close()


def test_a_node_that_is_lost_for_good_is_given_up(servers, join, dial, unique):
    """Its clients begin anew on the others, and what was acknowledged for streams is there."""
    cluster = UnreplicatedCluster(
        NODES, sections="stream reports\nrule report\nfrom up/#\nto reports\n")
    servers.extend(cluster.nodes)
    try:
        asked, other, lost = cluster.start().nodes
        names = [unique("car") for _ in range(32)]  # Enough for some to be on each node.
        for name in names:
            client = join(asked, V5, name, **keep(V5))
            client.subscribe(f"to/{name}", 1)
            client.disconnect()
        number = next(each["number"] for each in lost.get("/v1/nodes")["nodes"]
                      if each["state"] == "self")
        assert asked.api("DELETE", f"/v1/nodes/{number}")[0] == 409
        lost.kill9()
        for node in asked, other:
            wait_until(lambda node=node: cluster.sees(node, NODES - 2), 10, "the loss")
        away = {name for name in names if asked.api("GET", f"/v1/clients/{name}")[0] == 503}
        assert 0 < len(away) < len(names)
        for name in names:
            assert join(asked, V5, f"{name}-sender").publish(f"up/{name}", name, 1).code < 0x80
            assert join(asked, V5).publish(f"to/{name}", b"news", 1).code < 0x80
        assert asked.status()["spooled_messages"] > 0

        assert other.api("DELETE", f"/v1/nodes/{number}")[0] == 200
        assert number not in [each["number"] for each in other.get("/v1/nodes")["nodes"]]
        for node in asked, other:
            wait_until(lambda node=node: not node.get("/v1/nodes")["problems"], 10, "one less")
        wait_until(lambda: asked.status()["spooled_messages"] == 0, 20, "an empty spool")
        for name in names:
            client = dial(other, V5)
            client.connect(name, **keep(V5))
            assert client.connack.session_present == (name not in away)
            client.subscribe(f"to/{name}", 1)
            join(asked, V5).publish(f"to/{name}", b"more", 1)
            if name not in away:
                assert client.take().payload == b"news"
            assert client.take().payload == b"more"
        senders = {each["client_id"] for each in other.records("reports")}
        assert senders == {f"{name}-sender" for name in names}

        lost.launch()  # It learns that it does not belong there any more, and ends.
        wait_until(lambda: not lost.running(), 20, "its end")
        assert "given up by the cluster" in lost.log()
        lost.launch()
        wait_until(lambda: not lost.running(), 20, "its end")
        assert "may hold the last copy" in lost.log()
        lost.expected_to_run = False
    finally:
        cluster.close()
