"""A paced drain and `naru clients balance` move clients without a will or a lost message."""

import contextlib
import json
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import paho.mqtt.client as mqtt
import pytest
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from balancer_examples import balanced_cluster
from cluster_actions import naru, number_of, run_naru
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, V311, Client, Closed, Kind, Will, keep
from replicated_cluster import await_leaders, await_settled

PATIENCE = 60


class Car:
    """A Paho client with a will, which reconnects by itself. Every third has a clean session."""

    def __init__(self, number, port):
        self.name, self.connects, self.received = f"car{number}", 0, set()
        self.is_persistent, self.is_subscribed = number % 3 != 0, False
        if number % 2 == 0:
            self.paho = mqtt.Client(client_id=self.name, clean_session=not self.is_persistent)
            options = {}
        else:
            self.paho = mqtt.Client(client_id=self.name, protocol=mqtt.MQTTv5)
            properties = Properties(PacketTypes.CONNECT)
            properties.SessionExpiryInterval = 600 if self.is_persistent else 0
            options = {"clean_start": not self.is_persistent, "properties": properties}
        self.paho.will_set(f"gone/{self.name}", self.name, 1)
        self.paho.reconnect_delay_set(1, 1)
        self.paho.on_connect = self.on_connect
        self.paho.on_subscribe = lambda *_: setattr(self, "is_subscribed", True)
        self.paho.on_message = lambda _, __, message: self.received.add(int(message.payload))
        self.paho.connect_async("127.0.0.1", port, **options)
        self.paho.loop_start()

    def on_connect(self, _client, _data, _flags, code, *_):
        if code != 0:
            return
        self.connects += 1
        if not self.is_subscribed or not self.is_persistent:
            self.paho.subscribe("news" if self.is_persistent else "other", 1)


@pytest.fixture
def start_cars():
    """start_cars(ports) returns a subscribed car for each port."""
    cars = []

    def start(ports):
        cars.extend(Car(number, port) for number, port in enumerate(ports))
        wait_until(lambda: all(car.is_subscribed for car in cars), PATIENCE, "the cars")
        return cars

    yield start
    for car in cars:
        car.paho.disconnect()
    for car in cars:
        car.paho.loop_stop()


@contextlib.contextmanager
def publishing(node):
    """Yields the numbers that were acknowledged on the topic `news`."""
    acknowledged, ended = set(), threading.Event()

    def publish():
        while not ended.wait(0.1):
            number = len(acknowledged)
            body = {"topic": "news", "payload": str(number), "qos": 1}
            if node.api("POST", "/v1/publish", body)[0] == 200:
                acknowledged.add(number)

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield acknowledged
    finally:
        ended.set()
        thread.join()


def connections(nodes):
    return [node.status()["connections"] for node in nodes]


def await_connections(nodes, total):
    wait_until(lambda: sum(connections(nodes)) == total, PATIENCE, f"{total} connections")


def balance(node, *options, code=0):
    done = run_naru(node, "clients", "balance", "--json", *options)
    assert done.returncode == code, done
    return json.loads(done.stdout)


def column(result, name):
    return sorted(each[name] for each in result["nodes"])


def await_way_to(node, port):
    """Waits until the balancer sends clients to this node, which has none."""

    def arrives():
        with contextlib.suppress(Closed, OSError), contextlib.closing(Client(port, V5)) as probe:
            probe.connect("probe")
            return node.status()["connections"] == 1
        return False

    wait_until(arrives, PATIENCE, "the balancer's health check")


def test_a_restart_behind_haproxy_ends_even_without_a_will(start_cars, servers, join, tmp_path):
    with balanced_cluster("haproxy", True, servers, tmp_path) as (cluster, port):
        nodes = first, second, last = cluster.nodes
        watcher = join(first, V5, "watcher", **keep(V5))
        watcher.subscribe("gone/#", 1)
        watcher.disconnect()
        await_way_to(last, port)
        cars = start_cars([port] * 50)
        await_connections(nodes, 50)
        assert connections(nodes)[2] > 10
        with publishing(first) as acknowledged:
            # It takes much longer than HAProxy needs to notice the drain.
            assert naru(last, "drain", "--rate", 2).endswith("safe to stop\n")
            await_connections([first, second], 50)
            last.restart()
            naru(last, "drain", "--undo")
            await_settled(nodes)
            await_way_to(last, port)
            await_connections(nodes, 50)
            connects = [car.connects for car in cars]

            plan = balance(second, "--dry-run")
            assert (plan["balanced"], plan["disconnected"]) == (False, 0)
            assert (column(plan, "before")[0], sum(column(plan, "surplus"))) == (0, 16)
            result = balance(second)
        assert (result["balanced"], column(result, "after")) == (True, [16, 17, 17])
        assert sorted(connections(nodes)) == [16, 17, 17]

        def moves():
            return [car.connects - before for car, before in zip(cars, connects, strict=True)]

        wait_until(lambda: sum(moves()) == result["disconnected"], PATIENCE, "the CONNACKs")
        assert max(moves()) == 1 and result["disconnected"] < 25
        assert naru(last, "clients", "balance").endswith("the nodes are even\n")
        assert acknowledged
        wait_until(lambda: all(acknowledged <= car.received for car in cars if car.is_persistent),
                   PATIENCE, "all acknowledged messages")
        assert not any("car" in each for node in nodes for each in node.status()["warnings"])

        # This will is due after those of all earlier disconnects.
        lost = join(last, V311, "lost", will=Will("gone/lost", b"lost", 1))
        naru(last, "drain")
        lost.expect_closed()
        await_settled([first])
        assert join(first, V5, "watcher", **keep(V5)).take(PATIENCE).payload == b"lost"


@pytest.mark.both_modes
def test_clients_with_a_fixed_address_end_the_run(cluster, start_cars):
    nodes = cluster.nodes
    await_connections(nodes, 0)
    cars = start_cars([nodes[0].port] * 25 + [nodes[1].port] * 25)
    await_connections(nodes, 50)
    done = run_naru(nodes[2], "clients", "balance")
    assert done.returncode == 1 and "came back to the fuller nodes" in done.stderr, done
    rows = sorted(line.split("\t")[1:4] for line in done.stdout.splitlines()[1:])
    assert rows == [["0", "0", "0"], ["25", "8", "25"], ["25", "8", "25"]]
    wait_until(lambda: sum(car.connects for car in cars) == 66, PATIENCE, "the CONNACKs")
    assert max(car.connects for car in cars) == 2


def test_clients_that_stay_away_end_the_run_and_have_their_wills_published(cluster, join):
    nodes = cluster.nodes
    await_connections(nodes, 0)
    watcher = join(nodes[1], V5)
    watcher.subscribe("gone", 1)
    bridges = [Client(nodes[0].port, V311) for _ in range(4)]
    with contextlib.ExitStack() as stack:
        for number, bridge in enumerate(bridges):
            stack.callback(bridge.close)
            bridge.connect(f"bridge{number}", level=0x84)
        car = join(nodes[0], V5, will=Will("gone", qos=1))
        running = stack.enter_context(ThreadPoolExecutor()).submit(balance, nodes[0], code=1)
        assert car.expect(Kind.DISCONNECT).code == 0x9C
        join(nodes[2], V5, "newcomer")  # It must not count as the car.
        result = running.result()
        assert (result["disconnected"], result["not_returned"]) == (1, 1)
        assert "have not reconnected" in result["failure"]
        assert watcher.take(PATIENCE).topic == "gone"
        assert "no more clients that can be moved" in balance(nodes[2], code=1)["failure"]
        for bridge in bridges:
            bridge.ping()


def test_one_run_at_a_time_which_stops_with_its_command(cluster, join):
    nodes = cluster.nodes
    await_connections(nodes, 0)
    for _ in range(60):
        join(nodes[0], V5)
    command = [naru_binary(), "--socket", nodes[1].api_socket, "clients", "balance", "--rate", "1"]
    with subprocess.Popen(command) as running:
        wait_until(lambda: connections(nodes)[0] < 60, PATIENCE, "the first disconnect")
        for node in nodes:
            refused = run_naru(node, "clients", "balance")
            assert refused.returncode == 1 and "is already balancing" in refused.stderr, refused
        running.send_signal(signal.SIGINT)
    wait_until(lambda: "the run was interrupted" in nodes[1].log(), PATIENCE, "the end of the run")
    assert connections(nodes)[0] >= 50


def test_a_drain_keeps_its_rate_until_it_is_undone(start_cluster, join):
    nodes = first, second, third = start_cluster()
    for _ in range(60):
        join(third, V5)
    assert first.api("POST", f"/v1/drain?node={number_of(third)}&rate=1")[0] == 202
    wait_until(lambda: connections(nodes)[2] < 58, PATIENCE, "the first disconnects")
    assert third.api("POST", "/v1/drain")[0] == 202
    assert third.get("/v1/drain")["rate"] == 1
    assert third.api("GET", "/v1/health/live?accepting=true")[0] == 404
    assert third.api("GET", "/v1/health/live")[0] == 200
    result = balance(first)
    assert (result["balanced"], column(result, "accepting")) == (True, [False, True, True])
    naru(third, "drain", "--undo")
    await_settled(nodes)
    assert third.get("/v1/drain")["rate"] is None and connections(nodes)[2] > 0
    assert third.api("GET", "/v1/health/live?accepting=true")[0] == 200

    third.kill9()
    await_leaders([first, second])
    assert "\tunreachable\n" in naru(first, "clients", "balance")
    assert second.api("POST", "/v1/drain")[0] == 202
    assert "fewer than two nodes" in balance(first, code=1)["failure"]


@pytest.mark.both_modes
def test_bad_input_is_refused(cluster, is_replicated):
    node = cluster.nodes[0]
    for path in ("drain", "balance"):
        for rate in ("0", "10001", "-1", "fast", ""):
            status, answer = node.api("POST", f"/v1/{path}?rate={rate}")
            assert status == 400 and "rate" in answer["error"], answer
    assert node.api("POST", "/v1/balance?dry_run=yes")[0] == 400
    assert node.api("POST", "/v1/balance", {"dry_run": True})[0] == 400
    for words in ("drain --rate 0", "drain --rate 5 --undo", "clients balance --rate 10001"):
        assert run_naru(node, *words.split()).returncode == 2
    if not is_replicated:
        assert "unreplicated" in run_naru(node, "drain", "--rate", 5).stderr
    assert not node.get("/v1/drain")["draining"]


def test_a_single_node_has_nothing_to_balance(broker):
    done = run_naru(broker, "clients", "balance")
    assert done.returncode == 1 and "not in a cluster" in done.stderr
