"""Nodes on machines of their own, whose network, processes and addresses fail, with clients that go
on: nothing acknowledged is lost, nothing comes in another order. The scenarios are those of the
cluster's design; test/run.sh --long lets each last longer, with five nodes in place of three."""
import os
import signal
import time

import pytest

from fault_proxy import FaultProxy
from narud_network import Lan, log_lines, some_network
from narud_server import let_pass, wait_until
from other_travellers import others
from raw_mqtt import V5, keep
from replicated_cluster import replication_of

pytestmark = pytest.mark.both_modes

LONG = os.environ.get("NARU_TEST_MODE") == "long"
ROUNDS = 10 if LONG else 1
NODES = 5 if LONG else 3
ALL = range(1, NODES + 1)
SLOW_LINK = 10_000_000  # Bits a second.


@pytest.fixture
def network():
    return some_network


@pytest.fixture
def lan(servers, network, is_replicated):
    machines = Lan(NODES, spare=1, network=network, is_replicated=is_replicated)
    servers.extend(machines.nodes)
    try:
        yield machines.start()
    finally:
        machines.close()


@pytest.fixture
def travellers(lan, start_travellers):
    """Under way; whatever the test does, they are judged in the end."""
    group = start_travellers(lan.nodes, pairs=6, others=others(lan.nodes))
    group.go_on()
    yield group
    lan.network.heal()
    lan.await_whole(60)
    print(group.finish(is_replicated=lan.is_replicated))


def dead_words(lan):
    return [line for node in lan.nodes for line in log_lines(node, "member", "state=dead")]


@pytest.mark.parametrize("which", [0, 2], ids=["writer", "other"])
def test_s1_s3_a_node_is_killed_under_its_clients(lan, travellers, which):
    """B43: subscribers and publishers alike, who go on while it starts; the first node writes the
    directory."""
    for _ in range(ROUNDS):
        victim = lan.nodes[which]
        victim.kill9()
        others = [node for node in lan.nodes if node is not victim]
        wait_until(lambda o=others: all(node.links() == NODES - 2 for node in o), 10, "the loss")
        let_pass(1)
        victim.launch().wait_for_ports()
        lan.await_whole()
        travellers.go_on()


def test_s5_a_node_stands_still_and_goes_on(lan, travellers):
    """What it had taken for its own it must not deliver as if nothing had happened."""
    for _ in range(ROUNDS):
        frozen = lan.nodes[1]
        frozen.send_signal(signal.SIGSTOP)
        wait_until(lambda: lan.nodes[0].links() == NODES - 2, 10, "the silence")
        let_pass(30 if LONG else 2)
        frozen.send_signal(signal.SIGCONT)
        lan.await_whole()
        travellers.go_on()


SPLITS = {
    "few-and-many": lambda lan: lan.split(ALL[:NODES // 2], ALL[NODES // 2:]),
    "all-alone": lambda lan: lan.split(*([number] for number in ALL)),
    "two-do-not-hear-each-other": lambda lan: lan.split([1], [2]),
    "one-way": lambda lan: lan.network.deafen(2, 1),
}
# The nodes that a split leaves without a majority. If they are replicated, they accept no clients.
MINORITIES = {**dict.fromkeys(SPLITS, ()), "few-and-many": ALL[:NODES // 2], "all-alone": ALL}


def await_isolation(node):
    wait_until(lambda: not replication_of(node)["has_majority"], 30, "the loss of the majority")
    assert node.api("GET", "/v1/health/ready")[0] == 503


@pytest.mark.parametrize("split", [
    pytest.param(name, marks=pytest.mark.smoke) if name == "few-and-many" else name
    for name in SPLITS])
def test_s6_the_network_is_split(lan, travellers, join, split):
    """B19, B53: afterwards a client can be disconnected by any node, also where it came in while
    nobody else could hear of it."""
    for _ in range(ROUNDS):
        SPLITS[split](lan)
        wait_until(lambda: lan.nodes[0].links() < NODES - 1, 10, "the split")
        let_pass(30 if LONG else 2)
        if lan.is_replicated:
            for number in MINORITIES[split]:
                await_isolation(lan.nodes[number - 1])
        # Where only the link between nodes 1 and 2 is cut, one of them steps aside.
        refusing = (MINORITIES[split] or (1, 2)) if lan.is_replicated else ()
        clients = {node.number: join(node, V5, f"visitor{node.number}")
                   for node in lan.nodes if node.number not in refusing}
        lan.network.heal()
        lan.await_whole(60)
        for number, client in clients.items():
            asked, name = lan.nodes[number % NODES], client.client_id
            wait_until(lambda asked=asked, name=name: asked.session(name), 10, "word of the client")
            assert asked.api("DELETE", f"/v1/clients/{name}/connection")[0] == 200
            client.expect_refusal(0x98)
        travellers.go_on()


@pytest.mark.smoke
def test_s6_links_are_reset_again_and_again(lan, travellers):
    for _ in range(100 if LONG else 10):
        lan.network.reset(1, 2)
        let_pass(0.05)
        lan.network.heal()
        let_pass(0.1)
    travellers.go_on()


@pytest.mark.parametrize("network", [FaultProxy])
def test_s6_the_data_link_alone_is_cut(lan, travellers, join):
    """Gossip and heartbeats go on, and nobody waits for ever because of them."""
    reader = join(lan.nodes[0], V5)
    reader.subscribe("ballast", 0)
    join(lan.nodes[1], V5).publish("ballast", bytes(500_000), 1)
    reader.take()
    lan.network.reset_busiest(1, 2)
    reader.subscribe("meanwhile", 1)
    wait_until(lambda: lan.nodes[0].links() == NODES - 2, 10, "the loss")
    assert lan.nodes[0].get("/v1/nodes")["problems"]
    lan.network.heal()
    travellers.go_on()


def test_s11_every_node_restarts_with_another_address(lan, travellers):
    """B11: one after the other, as where a machine gets a new lease."""
    for node in lan.nodes:
        assert node.terminate() == 0
        lan.network.move(node.number)
        seeds = " ".join(lan.network.address(number) for number in ALL)
        node.join(f"{lan.network.own_lines(node.number)}\ncluster_seeds {seeds}")
        node.launch().wait_for_ports()
        lan.await_whole(60)
        travellers.go_on()


def seconds_to_subscribe(client):
    began = time.monotonic()
    client.subscribe("meanwhile", 1)
    return round(time.monotonic() - began, 2)


def test_s16_a_node_joins_that_many_filters_take_long_to_reach(lan, travellers, join, servers):
    """B39: in one attempt. All of them count there at once, though they are on their way to it; and
    who subscribes meanwhile does not wait behind them."""
    filters, stem = (1_000_000, "many") if LONG else (20_000, "many" * 100)
    for first in range(0, filters, 4_000):
        reader = join(lan.nodes[0], V5)
        reader.subscribe_many([(f"{stem}/{first + number}", 1) for number in range(4_000)])
    bystander, newcomer = join(lan.nodes[0], V5), lan.newcomer()
    servers.append(newcomer)
    lan.network.limit(newcomer.number, SLOW_LINK)
    newcomer.launch().wait_for_ports()
    join(newcomer, V5).publish_unanswered(f"{stem}/{filters - 1}", b"found", 1)
    wait_until(lambda: lan.nodes[0].links() == NODES, 10, "its link")
    print("SUBACK after", seconds_to_subscribe(bystander))
    assert len(log_lines(newcomer, "peer known")) < NODES, "it has waited for all of them"
    assert reader.take(60).payload == b"found"
    assert log_lines(newcomer, "peer lost") == []
    travellers.go_on()


def test_more_qos0_than_a_link_takes_does_not_pile_up(lan, join):
    """Twice as much, and less than there is room for: a SUBACK would wait behind all of it."""
    here, far = lan.nodes[:2]
    join(far, V5).subscribe("flood", 0)
    publisher, bystander = join(here, V5), join(here, V5)
    lan.network.limit(far.number, SLOW_LINK)
    due = time.monotonic()
    for _ in range(200):
        publisher.publish("flood", bytes(50_000))
        due += 50_000 * 8 / (2 * SLOW_LINK)  # A late wake-up must not lower the rate.
        let_pass(max(0, due - time.monotonic()))
    print("SUBACK after", seconds_to_subscribe(bystander))
    assert here.get("/v1/status")["counters"]["dropped_node_slow"] > 0
    assert log_lines(here, "peer lost") == []


def test_s18_two_with_one_client_id_drive_each_other_out(lan, travellers, dial):
    """From node to node, a hundred times; in the end one of them is there."""
    last = None
    for number in range(2_000 if LONG else 200):
        client = dial(lan.nodes[number % NODES], V5)
        client.connect("twin", **keep(V5))
        if last is not None:
            last.expect_refusal(0x8E)
        last = client
    last.ping()
    assert lan.nodes[0].session("twin")["connected"]
    travellers.go_on()


def test_s22_a_node_that_gets_little_time_is_not_called_dead(lan, travellers):
    """It runs for a twentieth of the time, and every twentieth datagram is lost."""
    lan.network.lose(5)
    slow = lan.nodes[2]
    for _ in range(600 if LONG else 60):
        slow.send_signal(signal.SIGSTOP)
        let_pass(0.095)
        slow.send_signal(signal.SIGCONT)
        let_pass(0.005)
    lan.network.heal()
    assert dead_words(lan) == []
    travellers.go_on()
