"""Machines on one LAN: network namespaces, each with a wire to one switch and a narud of its own.

Nothing of it is seen by the machine the test runs on. Clients come in by Unix sockets, which reach
into every namespace, so that a fault is between nodes alone. Faults are rules of nftables where
datagrams and segments come in: whoever sends them does not notice. Where namespaces are not
permitted, or with NARU_NETWORK=proxy, a Lan has fault_proxy.py in their place.
"""
import concurrent.futures
import contextlib
import ctypes
import itertools
import os
import pathlib
import shlex
import socket
import subprocess

from fault_proxy import FaultProxy
from narud_cluster import KEY
from narud_server import Server, wait_until
from replicated_cluster import await_settled

NEEDS = ("these tests make network namespaces, and are not permitted to: run them as root, with "
         "iproute2 and nftables installed")
numbers = itertools.count(1)


def run(*words, given=None):
    done = subprocess.run(words, input=given, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise OSError(f"{shlex.join(words)}: {done.stderr.strip()}")
    return done.stdout


class Network:
    """With `is_ipv6`, the wires have only IPv6 addresses, and the only fault is `move`."""

    def __init__(self, machines, is_ipv6=False):
        self.is_ipv6 = is_ipv6
        stem = f"naru{os.getpid()}-{next(numbers)}"
        self.switch = f"{stem}-switch"
        self.machines = [f"{stem}-{number}" for number in range(1, machines + 1)]
        self.moved, self.limited = set(), set()
        try:
            run("ip", "netns", "add", self.switch)
            self._inside(self.switch, "ip link add switch type bridge mcast_snooping 0",
                         "ip link set switch up", self._add_address(254, "switch"))
            for number, machine in enumerate(self.machines, 1):
                self._wire(number, machine)
        except OSError as problem:
            self.close()
            raise PermissionError(f"{NEEDS} ({problem})") from None

    def _wire(self, number, machine):
        run("ip", "netns", "add", machine)
        run("ip", "link", "add", f"wire{number}", "netns", self.switch, "type", "veth", "peer",
            "name", "eth0", "netns", machine)
        self._inside(self.switch, f"ip link set wire{number} master switch up")
        self._inside(machine, "ip link set lo up", "ip link set eth0 up",
                     self._add_address(number, "eth0"))
        self._rules(machine, "table inet faults {\nchain heard {\n"
                             "type filter hook prerouting priority -300\n}\n}\n")

    @staticmethod
    def _inside(machine, *commands):
        for command in commands:
            run("ip", "netns", "exec", machine, *shlex.split(command))

    @staticmethod
    def _rules(machine, text):
        run("ip", "netns", "exec", machine, "nft", "-f", "-", given=text)

    def _add_address(self, number, device):
        suffix = "/64 nodad" if self.is_ipv6 else "/24"
        return f"ip address add {self.address(number)}{suffix} dev {device}"

    def address(self, number):
        prefix = "fd77::" if self.is_ipv6 else "10.77.0."
        return f"{prefix}{number + 100 if number in self.moved else number}"

    def own_lines(self, number):
        """Of the cluster section of its node."""
        return f"cluster_address {self.address(number)}"

    def house(self, node):
        """It runs on the machine of its number."""
        started = node.directory / "narud"
        started.write_text(f"#!/bin/sh\nexec ip netns exec {self.machines[node.number - 1]} "
                           f'{shlex.quote(node.binary)} "$@"\n')
        started.chmod(0o755)
        node.binary = str(started)

    def listen(self, number, port):
        """Returns a socket that listens on this port of the machine's loopback address."""
        def inside():
            with open(f"/run/netns/{self.machines[number - 1]}", "rb") as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
                    raise OSError(ctypes.get_errno(), "setns")
            return socket.create_server(("127.0.0.1", port))
        with concurrent.futures.ThreadPoolExecutor(1) as thread:  # setns affects only that thread.
            return thread.submit(inside).result()

    # ---- faults; machines are counted from 1 ----

    def deafen(self, listener, speaker, what="drop"):
        """One way: the other direction stays."""
        self._rules(self.machines[listener - 1], "add rule inet faults heard ip saddr "
                                                 f"{self.address(speaker)} {what}")

    def reset(self, one, other):
        """Connections between the two, until it is healed."""
        self.deafen(one, other, "ip protocol tcp reject with tcp reset")

    def lose(self, percent):
        for machine in self.machines:
            self._rules(machine, "add rule inet faults heard ip saddr 10.77.0.0/24 "
                                 f"numgen random mod 100 < {percent} drop")

    def limit(self, listener, bits):
        """So many a second get to it."""
        self.limited.add(listener)
        self._inside(self.switch, f"tc qdisc add dev wire{listener} root tbf rate {bits}bit "
                                  "burst 32kb latency 50ms")

    def heal(self):
        while self.limited:
            self._inside(self.switch, f"tc qdisc del dev wire{self.limited.pop()} root")
        for machine in self.machines:
            self._rules(machine, "flush chain inet faults heard")

    def move(self, number):
        """It gets another address."""
        self.moved.add(number)
        self._inside(self.machines[number - 1], "ip address flush dev eth0",
                     self._add_address(number, "eth0"))

    def close(self):
        for name in (*self.machines, self.switch):
            subprocess.run(["ip", "netns", "del", name], capture_output=True, check=False)


def some_network(machines):
    if os.environ.get("NARU_NETWORK") != "proxy":
        with contextlib.suppress(OSError):
            return Network(machines)
    return FaultProxy(machines)


class Machine(Server):
    """A narud on one of them. `cluster`: the lines of its section, without the key."""

    def __init__(self, network, number, cluster="", settings="", sections=""):
        super().__init__(settings, sections)
        self.number = number
        self.mqtt_socket = str(self.directory / "mqtt.sock")
        self.settings = f"listener 0 {self.mqtt_socket}\nallow_anonymous true\n{settings}"
        self.key_file = self.directory / "cluster.key"
        self.key_file.write_text(KEY + "\n")
        self.key_file.chmod(0o600)
        self.join(cluster)
        network.house(self)
        self.own_sections = sections

    def join(self, cluster):
        """What the section says from the next start on; nothing: there is none."""
        self.sections = (f"cluster lan\n{cluster}\ncluster_key_file {self.key_file}\n"
                         if cluster else "")

    def connected_socket(self):
        stream = socket.socket(socket.AF_UNIX)
        stream.connect(self.mqtt_socket)
        return stream

    def links(self):
        return sum(each["linked"] for each in self.get("/v1/nodes")["nodes"])


class Lan:
    """A cluster of machines that was founded by a list of all of them."""

    def __init__(self, machines, spare=0, network=some_network, is_replicated=True):
        self.is_replicated = is_replicated
        self.network = network(machines + spare)
        members = " ".join(self.network.address(number) for number in range(1, machines + 1))
        self.nodes = [Machine(self.network, number,
                              f"{self.network.own_lines(number)}\ncluster_members {members}\n"
                              f"cluster_replicas {3 if is_replicated else 1}")
                      for number in range(1, machines + 1)]

    def start(self):
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.wait_for_ports()
        self.await_whole()
        return self

    def newcomer(self):
        """On a spare machine; not started."""
        number = len(self.nodes) + 1
        lines = f"{self.network.own_lines(number)}\ncluster_seeds {self.network.address(2)}"
        self.nodes.append(Machine(self.network, number, lines))
        return self.nodes[-1]

    def split(self, *groups):
        """Nobody hears anybody of another group."""
        for group, other in itertools.permutations(groups, 2):
            for one, two in itertools.product(group, other):
                self.network.deafen(one, two)

    def await_whole(self, seconds=30):
        others = len(self.nodes) - 1
        wait_until(lambda: all(node.links() == others for node in self.nodes), seconds,
                   "everybody linked with everybody")
        if self.is_replicated:
            await_settled(self.nodes)

    def close(self):
        try:
            for node in self.nodes:
                node.close()
        finally:
            self.network.close()


def log_lines(node, *words):
    """Lines of its log with all of these words."""
    text = pathlib.Path(node.log_file).read_text(errors="replace")
    return [line for line in text.splitlines() if all(word in line for word in words)]
