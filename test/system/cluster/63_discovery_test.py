"""How nodes find one another: by multicast on their LAN, by the records of a service, and how one
node alone founds a cluster. Each has a machine of its own (narud_network.py)."""
import pathlib
import subprocess
import sys

import pytest

from narud_network import Machine, Network
from narud_server import ROOT, naru_binary, wait_until
from raw_mqtt import V5, keep

MULTICAST = "cluster_multicast true"


@pytest.fixture
def network():
    machines = Network(3)
    yield machines
    machines.close()


@pytest.fixture
def machine(network, servers):
    """machine(number, cluster): a node on that machine, not started."""
    made = []

    def make(number, cluster="", settings="", sections=""):
        made.append(Machine(network, number, cluster, settings, sections))
        servers.append(made[-1])
        return made[-1]

    yield make
    for each in made:
        each.close()


def naru(node, *words):
    return subprocess.run([naru_binary(), "--socket", node.api_socket, *words], check=False,
                          capture_output=True, text=True, timeout=30)


def answers(node):
    assert node.running(), node.log()
    return naru(node, "nodes").returncode == 0


def found_with(node):
    """As an operator does, as soon as the node can be asked."""
    wait_until(lambda: answers(node), 10, "the socket")
    told = naru(node, "cluster", "init")
    assert told.returncode == 0, told
    assert told.stdout.startswith("cluster lan was created with this node")
    assert answers(node)
    return node.wait_for_ports()


def await_links(nodes):
    wait_until(lambda: all(node.links() == len(nodes) - 1 for node in nodes), 30,
               "everybody linked with everybody")


def test_nodes_on_a_lan_find_one_another(machine, join):
    """With the same key and name alone; who has another key is nobody."""
    nodes = [machine(number, MULTICAST).launch() for number in (1, 2)]
    stranger = machine(3, MULTICAST)
    stranger.key_file.write_text("77" * 32 + "\n")
    stranger.launch()
    wait_until(lambda: answers(nodes[0]) and len(nodes[0].get("/v1/nodes")["nodes"]) == 1, 20,
               "the other one")
    found_with(nodes[1])
    nodes[0].wait_for_ports()
    await_links(nodes)
    reader = join(nodes[0], V5)
    reader.subscribe("home/#", 1)
    join(nodes[1], V5).publish("home/door", b"open", 1)
    assert reader.take().payload == b"open"
    wait_until(lambda: answers(stranger), 10, "the socket")
    assert stranger.get("/v1/nodes")["nodes"] == []
    assert len(nodes[0].get("/v1/nodes")["nodes"]) == 2


def test_they_do_not_where_nobody_asked_for_it(machine):
    quiet, loud = machine(1, "cluster_address 10.77.0.1"), machine(2, MULTICAST)
    quiet.launch()
    found_with(loud.launch())
    wait_until(lambda: answers(quiet), 10, "the socket")
    wait_until(lambda: quiet.log().count("waiting for the cluster") > 0, 20, "ten seconds")
    assert quiet.get("/v1/nodes")["nodes"] == []


@pytest.fixture
def name_server(network):
    """A file: what it says is known to all machines."""
    records = pathlib.Path(f"/tmp/{network.switch}.records")
    records.write_text("")
    folders = [pathlib.Path("/etc/netns", each) for each in network.machines]
    for folder in folders:
        folder.mkdir(parents=True)
        (folder / "resolv.conf").write_text("nameserver 10.77.0.254\noptions timeout:1\n")
    with subprocess.Popen(["ip", "netns", "exec", network.switch, sys.executable,
                           ROOT / "test/system/harness/name_server.py", "10.77.0.254", records],
                          stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"ready\n"
        yield records
        process.terminate()
    records.unlink()
    for folder in folders:
        (folder / "resolv.conf").unlink()
        folder.rmdir()


def test_a_service_names_hosts_and_ports(machine, name_server, join):
    """As behind a headless service of Kubernetes; a record that comes later is found."""
    service = "_cluster._tcp.naru.test"
    first = machine(1, f"cluster_address 10.77.0.1:7001\ncluster_seeds {service}")
    second = machine(2, f"cluster_address 10.77.0.2:7002\ncluster_seeds {service}")
    found_with(first.launch())
    second.launch()
    wait_until(lambda: answers(second), 10, "the socket")
    assert second.get("/v1/nodes")["nodes"] == []
    name_server.write_text(f"{service} 7001 one.naru.test\none.naru.test 10.77.0.1\n")
    second.wait_for_ports()
    await_links([first, second])
    reader = join(second, V5)
    reader.subscribe("a", 1)
    join(first, V5).publish("a", b"there", 1)
    assert reader.take().payload == b"there"


def test_a_node_founds_a_cluster_with_all_it_has(machine, join, unique):
    """One that ran alone for long. What another one has would be out of reach, so that joins
    nobody and says so."""
    names = [unique("car") for _ in range(8)]
    first, late = machine(1), machine(2)
    for node in first, late:
        node.start()
        for name in names:
            client = join(node, V5, name, **keep(V5))
            client.subscribe(f"to/{name}", 1)
            client.disconnect()
        join(node, V5).publish("state", b"kept", 1, retain=True)
        assert node.terminate() == 0
        node.join(MULTICAST)
        node.launch()
    found_with(first)
    third = machine(3, MULTICAST)
    third.start()
    await_links([first, third])
    for name in names:
        assert join(third, V5, name, **keep(V5)).connack.session_present
    reader = join(third, V5)
    reader.subscribe("state", 1)
    assert reader.take().payload == b"kept"
    told = naru(late, "status")
    assert told.returncode != 0 and "naru cluster init" in told.stderr
    assert "cannot join one" in late.get("/v1/nodes")["problems"][0]


def test_no_second_cluster_is_founded(machine, broker):
    told = naru(broker, "cluster", "init")
    assert told.returncode != 0 and "cluster NAME" in told.stderr
    listed = machine(1, "cluster_address 10.77.0.1\ncluster_members 10.77.0.1 10.77.0.2")
    listed.launch()
    wait_until(lambda: answers(listed), 10, "the socket")
    told = naru(listed, "cluster", "init")
    assert told.returncode != 0 and "cluster_members" in told.stderr
    alone = machine(3, MULTICAST)
    found_with(alone.launch())
    told = naru(alone, "cluster", "init")
    assert told.returncode != 0 and "already belongs to a cluster" in told.stderr
