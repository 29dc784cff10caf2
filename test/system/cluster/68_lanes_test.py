"""Lanes that change their home while clients go on, and a node that is taken out."""
import subprocess
import threading

import paho.mqtt.client as paho
import pytest

import bounds
from narud_cluster import NODES, UnreplicatedCluster
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, Kind, ack_packet, keep

pytestmark = pytest.mark.unreplicated

CLUSTER_SECTIONS = "stream reports\nrule report\nfrom up/#\nto reports\n"


def naru(node, *words):
    return subprocess.run([naru_binary(), "--socket", node.api_socket, *map(str, words)],
                          check=False, text=True, timeout=90, capture_output=True)


def lanes_of(node, number):
    return [each["lane"] for each in node.get("/v1/lanes")["lanes"] if each["node"] == number]


def home_of(node, name):
    return node.get(f"/v1/lanes?of={name}")["lanes"][0]


def test_all_that_a_lane_holds_goes_along(cluster, join, dial, unique):
    """Queue, filters, QoS 2 before its release, commands, telemetry, consumers; there and back."""
    here, name = cluster.nodes[0], unique("car")
    numbers = [cluster.number_of(node) for node in cluster.nodes]
    car = join(here, V5, name, **keep(V5))
    car.subscribe(f"to/{name}", 2)
    unreleased = car.publish_unanswered(f"up/{name}", b"released later", 2)
    car.await_kind(Kind.PUBREC)
    car.close()
    wait_until(lambda: here.is_disconnected(name), 10, "its absence")
    sender = join(here, V5)
    for number in range(5):
        sender.publish(f"to/{name}", str(number), 1 + number % 2)
    join(here, V5, name + "-up").publish(f"up/{name}", b"report", 1)
    assert here.api("POST", f"/v1/devices/{name}/commands", {"name": "lock"})[0] in (200, 201, 202)
    assert here.api("PUT", f"/v1/streams/reports/consumers/{name}",
                    {"cursor": here.get("/v1/streams/reports/records")["cursor"]})[0] < 300
    kept = (here.get(f"/v1/devices/{name}/commands"), here.records("reports"))

    home = home_of(here, name)
    others = [number for number in numbers if number != home["node"]]
    for number in [*others, home["node"]]:
        told = naru(here, "lanes", "move", home["lane"], "--to", number)
        assert (told.returncode, told.stdout) == (0, f"1 lane is on node {number} now\n"), told
        assert home_of(cluster.nodes[2], name)["node"] == number
        assert (here.get(f"/v1/devices/{name}/commands"), here.records("reports")) == kept

    again = dial(cluster.nodes[1], V5)
    again.connect(name, **keep(V5))
    assert again.connack.session_present
    got = [again.take().payload for _ in range(5)]
    assert got == [b"0", b"1", b"2", b"3", b"4"]
    again.send(ack_packet(Kind.PUBREL, unreleased, V5))
    again.await_kind(Kind.PUBCOMP)
    assert [each["payload"] for each in here.records("reports")].count("released later") == 1


def test_who_keeps_no_session_misses_nothing_when_lanes_go(cluster, join, unique):
    """Also on the node whose lane it was, and on each of its shards."""
    here, name = cluster.nodes[0], unique("car")
    join(here, V5, name, **keep(V5)).subscribe(f"to/{name}", 1)
    watchers = [join(node, V5) for node in cluster.nodes for _ in range(4)]
    for watcher in watchers:
        watcher.subscribe("to/+", 1)
    sender = join(here, V5)
    for node in [*cluster.nodes, *cluster.nodes]:
        told = naru(here, "lanes", "move", home_of(here, name)["lane"], "--to",
                    cluster.number_of(node))
        assert told.returncode == 0, told
        sender.publish(f"to/{name}", b"live", 1)
        assert [watcher.take().payload for watcher in watchers] == [b"live"] * len(watchers)


def test_a_drain_counts_the_clients_while_lanes_go(servers, join):
    cluster = UnreplicatedCluster(2)
    servers.extend(cluster.nodes)
    try:
        node = cluster.start().nodes[0]
        for _ in range(3):
            join(node, V5)
        node.api("POST", "/v1/drain")
        wait_until(lambda: (left := node.get("/v1/drain"))["lanes"] and left["connections"] == 3,
                   10, "the count of its clients")
    finally:
        cluster.close()


def test_a_move_that_cannot_be_is_refused(cluster):
    node = cluster.nodes[0]
    for words, why in [(("7", "--to", "9"), "there is no node 9"),
                       (("256", "--to", "1"), "there is no lane 256"),
                       (("--to", "1"), "LANE or --share")]:
        told = naru(node, "lanes", "move", *words)
        assert told.returncode != 0 and why in told.stderr, told


class Car:
    """With a lasting session, and on whichever node takes it."""

    def __init__(self, name, qos, nodes):
        self.name, self.qos, self.nodes = name, qos, nodes
        self.got, self.sessions, self.turn, self.ready = [], 0, 0, False
        self.paho = paho.Client(client_id=name, clean_session=False)
        self.paho.on_connect = self._on_connect
        self.paho.on_subscribe = lambda *_: setattr(self, "ready", True)
        self.paho.on_message = lambda _c, _d, message: self.got.append(int(message.payload))
        self.paho.on_disconnect = self.paho.on_connect_fail = lambda *_: self._turn_elsewhere()
        self.paho.reconnect_delay_set(0.1, 0.3)
        self._turn_elsewhere()
        self.paho.loop_start()

    def _turn_elsewhere(self):
        self.turn += 1
        self.paho.connect_async("127.0.0.1", self.nodes[self.turn % len(self.nodes)].port)

    def _on_connect(self, _client, _data, flags, code):
        if code == 0 and not flags["session present"]:
            self.sessions += 1
            self.paho.subscribe(f"to/{self.name}", self.qos)

    def in_order(self):
        return list(dict.fromkeys(self.got))


class Sender(threading.Thread):
    """To each car the same numbers, one after another, and on only when each is acknowledged."""

    def __init__(self, node, cars):
        super().__init__(daemon=True)
        self.cars, self.sent, self.over = cars, 0, False
        self.paho = paho.Client()
        self.paho.connect("127.0.0.1", node.port)
        self.paho.loop_start()

    def run(self):
        while not self.over:
            for sent in [self.paho.publish(f"to/{car.name}", self.sent, car.qos)
                         for car in self.cars]:
                sent.wait_for_publish(60)
            self.sent += 1


@pytest.mark.measures
def test_a_node_is_taken_out_under_load_though_it_is_killed_meanwhile(servers, unique):
    """Every message comes, in order; of QoS 2 once; and no client loses its session."""
    cluster = UnreplicatedCluster(NODES)
    servers.extend(cluster.nodes)
    cars = []
    try:
        stays, leaves, third = cluster.start().nodes
        number = cluster.number_of(leaves)
        cars = [Car(unique("car"), 1 + i % 2, cluster.nodes) for i in range(12)]
        wait_until(lambda: all(car.ready for car in cars), 20, "the cars")
        sender = Sender(stays, cars)
        sender.start()
        moved = lanes_of(stays, cluster.number_of(third))[:20]
        told = naru(stays, "lanes", "move", *moved, "--to", cluster.number_of(stays))
        assert told.returncode == 0, told
        had = len(lanes_of(stays, number))
        with subprocess.Popen([naru_binary(), "--socket", leaves.api_socket, "drain"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as drain:
            wait_until(lambda: len(lanes_of(stays, number)) < had, 30, "the first lanes to go")
            leaves.kill9()
            assert drain.wait(30) != 0
        leaves.launch().wait_for_ports()
        wait_until(cluster.is_whole, 30, "its return")
        told = naru(leaves, "drain")
        assert (told.returncode, told.stdout.splitlines()[-1]) == (0, "safe to stop"), told
        wait_until(lambda: not lanes_of(stays, number), bounds.deadline(5), "the others to know")
        leaves.terminate()
        wait_until(lambda: sender.sent > 20, bounds.deadline(0), "more than 20 rounds")
        sender.over = True
        sender.join(60)
        wanted = list(range(sender.sent))
        assert len(wanted) > 20
        for car in cars:
            wait_until(lambda car=car: len(car.in_order()) == len(wanted), 30, f"all of {car.name}")
            assert car.in_order() == wanted
            assert car.qos == 1 or car.got == wanted
            assert car.sessions == 1
    finally:
        for car in cars:
            car.paho.on_disconnect = None
            car.paho.disconnect()
            car.paho.loop_stop()
        cluster.close()
