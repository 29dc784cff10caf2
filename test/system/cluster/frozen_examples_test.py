"""The examples of deploy/examples serve a fleet while one node of three is frozen.

The gate runs a few of them with a small fleet. `--long system-rest` runs each with 2,000 clients.
"""

import contextlib
import json
import re
import resource
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from balancer_examples import BALANCERS, balanced_cluster
from command_devices import await_command, send_command, take_commands
from narud_server import DEFAULT_SECTIONS, ROOT, Server, wait_until
from raw_mqtt import V5, V311, Client, Closed, Missing
from replicated_cluster import await_leaders, await_settled
from tracker_examples import CARS, messages, sections

# With fewer clients, the connections that hang on the frozen node would keep `leastconn` away.
SMALL, LARGE = 120, 2000
LONG = [pytest.mark.long, pytest.mark.unsanitized, pytest.mark.timeout(900)]
DEADLINE = 240
SOCAR = ROOT / "deploy/examples/socar"
# The part of a tracker's messages that names its device, where that is not the whole id.
ID_PARTS = {
    "owntracks": ("van1", "van{}", "fleet-van{}"),
    "teslamate": ("s/1/", "s/{}/", "tesla-{}"),
}


class Fleet:
    """Clients that reconnect until their messages are acknowledged."""

    def __init__(self):
        self.clients, self.ports = {}, {}  # By client id.

    def connect(self, name, port):
        """Makes one attempt, and returns whether the client is connected."""
        self.drop(name)
        self.ports[name] = port
        try:
            client = self.clients[name] = Client(port, V5)
            client.connect(name, keep_alive=0, username=name)
        except (AssertionError, OSError):
            self.drop(name)
        return name in self.clients

    def drop(self, name):
        if client := self.clients.pop(name, None):
            client.close()

    def deliver(self, name, port, publishes):
        def attempt():
            if name not in self.clients and not self.connect(name, port):
                return False
            with contextlib.suppress(Closed, Missing):
                codes = {self.clients[name].publish(*each, 1).code for each in publishes}
                assert max(codes) < 0x80, codes
                return True
            self.drop(name)
            return False

        wait_until(attempt, DEADLINE, f"the acknowledgements of {name}")

    def deliver_all(self, ports, publishes):
        """Spreads the clients over the ports. `publishes` has each one's topics and payloads."""
        with ThreadPoolExecutor(32) as pool:
            spread = [ports[index % len(ports)] for index in range(len(publishes))]
            list(pool.map(self.deliver, publishes, spread, publishes.values()))

    def leave(self, port):
        """Disconnects the clients of that port, as their keep alive would."""
        for name, own in self.ports.items():
            if own == port:
                self.drop(name)

    def close(self):
        for name in list(self.clients):
            self.drop(name)


@pytest.fixture
def fleet():
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
    with contextlib.closing(Fleet()) as made:
        yield made
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)


@contextlib.contextmanager
def frozen(node, nodes):
    """Yields the other nodes, once they lead all lanes."""
    others = [each for each in nodes if each is not node]
    node.send_signal(signal.SIGSTOP)
    try:
        await_leaders(others)
        yield others
    finally:
        node.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("size", [SMALL, pytest.param(LARGE, marks=LONG)])
@pytest.mark.parametrize("balancer", BALANCERS)
def test_a_balancer_avoids_a_frozen_node(balancer, size, fleet, servers, tmp_path):
    names = [f"car{number}" for number in range(size)]
    with balanced_cluster(balancer, True, servers, tmp_path) as (cluster, port):
        fleet.deliver_all([port], {name: [("hello", name)] for name in names})
        assert all(node.status()["connections"] > 0 for node in cluster.nodes)
        with frozen(cluster.nodes[2], cluster.nodes) as others:
            fleet.close()

            def all_connect_at_the_first_try():
                return all(fleet.connect(name, port) for name in names)

            wait_until(all_connect_at_the_first_try, 90, "a round in which no connect hangs")
            fleet.deliver_all([port], {name: [("hello", name)] for name in names})
            assert sum(node.status()["connections"] for node in others) >= size


def configuration(example):
    """Returns the example's streams, rules and file sinks. The other sinks have their own tests."""
    if example in CARS:
        return sections(example)
    text = (SOCAR / example).read_text().replace("/var/lib/naru", "var")
    return "\n".join(re.findall(r"(?ms)^(?:stream|rule|sink file) .*?(?:\n\n|\Z)", text))


def device_of(tracker, number):
    """Returns the id and the messages of the tracker's device with that number."""
    own = CARS[tracker].id
    old, new, name = ID_PARTS.get(tracker, (own, own + "{}", own + "{}"))
    new = new.format(number)
    return name.format(number), [
        (topic.replace(old, new), data if isinstance(data, bytes) else data.replace(old, new))
        for topic, data in messages(tracker)
    ]


EXAMPLES = [*CARS, *sorted(file.name for file in SOCAR.glob("*.conf"))]


@pytest.mark.parametrize(
    ("example", "size"),
    [("cluster.conf", SMALL), *(pytest.param(each, LARGE, marks=LONG) for each in EXAMPLES)],
)
def test_an_example_keeps_the_reports_around_a_freeze(example, size, fleet, start_cluster):
    tracker = example if example in CARS else "socar"
    nodes = start_cluster("", configuration(example))
    before = dict(device_of(tracker, number) for number in range(size))
    during = dict(device_of(tracker, number) for number in range(size, 2 * size))
    fleet.deliver_all([node.port for node in nodes], before)
    with frozen(nodes[2], nodes) as others:
        fleet.leave(nodes[2].port)
        ports = [node.port for node in others]
        fleet.deliver_all(ports, {name: [("hello", name)] for name in before})
        fleet.close()
        fleet.deliver_all(ports, during)
    await_settled(nodes)

    def speed_of(name):
        return nodes[2].get(f"/v1/devices/{name}/state")["reported"][CARS[tracker].field]

    assert {speed_of(name) for name in before | during} == {CARS[tracker].speed}
    assert nodes[2].records("dead-letter") == []


@pytest.mark.long
@pytest.mark.unsanitized
@pytest.mark.timeout(900)
def test_a_pi_in_a_car_leaves_a_frozen_node(fleet, start_cluster, servers, join, tmp_path):
    page = (ROOT / "deploy/guide/pi-in-a-car.md").read_text()
    acl, lines = re.findall(r"(?s)```(?:acl|conf)\n(.*?)```", page)
    (tmp_path / "acl").write_text(acl)
    nodes = start_cluster(f"acl_file {tmp_path}/acl", DEFAULT_SECTIONS)
    addresses = " ".join(f"127.0.0.1:{node.port}" for node in nodes)
    lines = re.sub(r"address .*\nbridge_cafile .*", f"address {addresses}\nround_robin true", lines)
    names = [f"van{number}" for number in range(LARGE)]
    reports = {name: [(f"vehicles/{name}/telemetry", "{}")] for name in names}
    with contextlib.closing(Server("", lines)) as pi:
        servers.append(pi.start())
        door = take_commands(join(pi, V311, "car1-door", keep_alive=0))
        wait_until(lambda: pi.status()["bridges"][0]["connected"], DEADLINE, "the bridge")
        fleet.deliver_all([node.port for node in nodes], reports)
        with frozen(nodes[0], nodes) as others:
            for number in range(100):
                door.publish("vehicles/car1-door/telemetry", json.dumps({"n": number}))
            fleet.leave(nodes[0].port)
            fleet.deliver_all([node.port for node in others], reports)
            send_command(others[0], "car1-door", "c")
            door.take(DEADLINE)
            await_command(others[0], "car1-door", "c", "delivered")

            def has_all_readings():
                records = others[0].records("telemetry", "from=earliest&key=car1-door")
                return len({each["payload"] for each in records}) == 100

            wait_until(has_all_readings, DEADLINE, "the readings of the outage")
