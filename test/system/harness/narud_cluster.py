"""Several narud that found a cluster on loopback, each with an address of its own.

A node is a Server (narud_server.py) and can be ended in every way; its port for the others is free
on 127.0.0.1 when the cluster is made and stays its own.
"""
import contextlib
import os

from narud_server import Server, wait_until
from ports import free_port

NODES = 3  # Of the cluster that a file has.
KEY = os.urandom(32).hex()


def free_ports(count):
    """That nobody listens on, for TCP and UDP; all different."""
    return [free_port() for _ in range(count)]


def cluster_section(node, port, others):
    """Writes the node's key file. `others` is its cluster_members or cluster_seeds line."""
    key = node.directory / "cluster.key"
    key.write_text(KEY + "\n")
    key.chmod(0o600)
    return f"\ncluster test\ncluster_address 127.0.0.1:{port}\n{others}\ncluster_key_file {key}\n"


class Cluster:
    """A cluster with narud's default: replicated."""
    replicas_line = ""

    def __init__(self, count, settings="", sections=""):
        ports = free_ports(count)
        self.addresses = " ".join(f"127.0.0.1:{port}" for port in ports)
        self.nodes = [self._node(port, "cluster_members", settings, sections) for port in ports]

    def _node(self, port, others, settings="", sections=""):
        node = Server(settings, "")
        node.sections = (cluster_section(node, port, f"{others} {self.addresses}")
                         + self.replicas_line + sections)
        return node

    def newcomer(self):
        """One more, not started, which joins when it is."""
        self.nodes.append(self._node(*free_ports(1), "cluster_seeds"))
        return self.nodes[-1]

    def start(self):
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.wait_for_ports()
        wait_until(self.is_whole, 20, "everybody linked with everybody")
        others = len(self.nodes) - 1  # Until then it refuses clients whose lane is with them.
        wait_until(lambda: all(node.log().count("peer known") >= others for node in self.nodes),
                   20, "everybody known to everybody")
        return self

    def is_whole(self):
        return all(self.sees(node, len(self.nodes) - 1) for node in self.nodes if node.running())

    @staticmethod
    def sees(node, others):
        """Whether that many others are linked with it."""
        return sum(each["linked"] for each in node.get("/v1/nodes")["nodes"]) == others

    def number_of(self, node):
        return next(each["number"] for each in node.get("/v1/nodes")["nodes"]
                    if each["state"] == "self")

    def close(self):
        with contextlib.ExitStack() as all_of_them:  # Also where one of them has crashed.
            for node in reversed(self.nodes):
                all_of_them.callback(node.close)


class UnreplicatedCluster(Cluster):
    replicas_line = "cluster_replicas 1\n"
