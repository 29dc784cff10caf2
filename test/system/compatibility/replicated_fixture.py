"""Writes the fixture of store format 2: the three data directories of a replicated cluster.

Run it as record_release.py runs store_fixture.py, on a host named "fixture":

    sudo unshare --uts sh -c 'hostname fixture && PYTHONPATH=test/system/harness \\
        /usr/bin/python3 -B test/system/compatibility/replicated_fixture.py'
"""
import contextlib
import pathlib
import socket

from narud_cluster import free_ports
from narud_server import Server
from released_cluster import await_released_cluster
from replicated_cluster import await_leaders
from store_fixture import SECTIONS, SETTINGS, call, connect, pack, subscribe_offline

ARCHIVE = pathlib.Path(__file__).resolve().parent / "formats" / "store_format_2.tar.xz"
CARS = [f"car-{number}" for number in range(8)]


def make_nodes(host, count=3, seeded=0):
    """Returns nodes that are not started. The last `seeded` of them are no founders."""
    addresses = [f"{host}:{port}" for port in free_ports(count)]
    nodes = [Server(SETTINGS, "") for _ in addresses]
    for index, node in enumerate(nodes):
        key = node.directory / "cluster.key"
        key.write_text("0123456789abcdef" * 4 + "\n")
        key.chmod(0o600)
        others = "cluster_members" if index < count - seeded else "cluster_seeds"
        node.sections = (f"cluster fixture\ncluster_address {addresses[index]}\n"
                         f"{others} {' '.join(addresses)}\ncluster_key_file {key}\n{SECTIONS}")
    return nodes


def start_all(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_for_ports()


def publish_round(node, payload):
    publisher = connect(node, "publisher")
    assert publisher.publish("news", payload, 2).code == 0
    for car in CARS:
        assert publisher.publish(f"vehicles/{car}/telemetry", payload, 1).code < 0x80
    publisher.disconnect()


def write():
    """The third node misses the second round, which it must get from the others' logs."""
    assert socket.gethostname() == "fixture", "RocksDB stores the host name"
    with contextlib.ExitStack() as stack:
        # The nodes try each other's stored addresses in the test. No test listens on this one.
        nodes = make_nodes("127.78.82.2")
        for node in nodes:
            stack.callback(node.close)
            node.settings += "max_format_version 2\n"
        start_all(nodes)
        await_released_cluster(nodes)
        for car in CARS:
            subscribe_offline(nodes[0], car, "news", 2)
        call(nodes[0], "POST", "/v1/devices/car-0/commands", {"id": "c1", "name": "unlock"})
        publish_round(nodes[0], b"first")
        nodes[2].kill9()
        await_leaders(nodes[:2])
        publish_round(nodes[0], b"second")
        for node in nodes[:2]:
            node.kill9()
        ARCHIVE.parent.mkdir(exist_ok=True)
        pack({f"{index}/": node.data for index, node in enumerate(nodes)}, ARCHIVE)


if __name__ == "__main__":
    write()
