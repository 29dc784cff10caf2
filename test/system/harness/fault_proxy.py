"""A network that fails, without privileges: nodes listen on loopback and advertise a port of this
proxy, by which all their datagrams and connections go. It has the faults of narud_network.Network.

What a connection loses TCP sends again, so here it waits; only datagrams get lost for good.
"""
import collections
import contextlib
import os
import pathlib
import random
import socket
import struct
import threading
import time

from narud_cluster import free_ports

HOST = "127.0.0.1"
PIECE = 16 << 10
RETRANSMISSION = 0.2  # Seconds, the least of Linux.


def beside(work, *arguments):
    """On a thread that ends with its socket."""
    def quietly():
        with contextlib.suppress(OSError):
            work(*arguments)
    threading.Thread(target=quietly, daemon=True).start()


def end(*sockets):
    """Also for who waits at them; a connection ends with a reset."""
    for each in sockets:
        with contextlib.suppress(OSError):
            each.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            each.shutdown(socket.SHUT_RD)
        each.close()


def files_of(process):
    with contextlib.suppress(OSError):  # The process may have exited.
        for file in pathlib.Path(f"/proc/{process}/fd").iterdir():
            with contextlib.suppress(OSError):
                yield os.readlink(file)


def tcp_sockets():
    """Maps each socket's name in /proc/PID/fd to its local and remote port."""
    rows = (line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:])
    return {f"socket:[{row[9]}]": (int(row[1][-4:], 16), int(row[2][-4:], 16)) for row in rows}


def host_of(machine):
    """Of its own, so that nobody takes its port while its node does not run."""
    return f"127.77.0.{machine}"


class Connection:
    def __init__(self, sockets):
        self.sockets = sockets  # By the machine at their other end.
        self.carried = 0


class FaultProxy:
    """Machines are counted from 1."""

    def __init__(self, machines):
        self.nodes, self.ports, self.doors = {}, {}, {}  # By machine.
        self.connections = set()
        self.healed = threading.Condition()
        self.scanning, self.scanned_at, self.callers = threading.Lock(), 0.0, {}
        self.heal()
        for number in range(1, machines + 1):
            self.move(number)

    def address(self, number):
        return f"{HOST}:{self.doors[number][0].getsockname()[1]}"

    def own_lines(self, number):
        return (f"cluster_address {host_of(number)}:{self.ports[number]}\n"
                f"cluster_advertise {self.address(number)}")

    def house(self, node):
        self.nodes[node.number] = node

    # ---- faults ----

    def deafen(self, listener, speaker):
        self.deaf.add((listener, speaker))

    def reset(self, one, other):
        self.barred.add(frozenset((one, other)))
        for connection in self._between(one, other):
            end(*connection.sockets.values())

    def reset_busiest(self, one, other):
        """As a firewall whose table is full: other connections stay, no new one is let in."""
        self.barred.add(frozenset((one, other)))
        end(*max(self._between(one, other), key=lambda each: each.carried).sockets.values())

    def lose(self, percent):
        self.loss = percent / 100

    def limit(self, listener, bits):
        self.seconds_a_byte[listener] = 8 / bits

    def heal(self):
        with self.healed:
            self.deaf, self.barred, self.loss = set(), set(), 0
            self.seconds_a_byte = collections.Counter()
            self.healed.notify_all()

    def move(self, number):
        self.ports[number], door = free_ports(2)
        end(*self.doors.get(number, ()))
        tcp, udp = socket.create_server((HOST, door)), socket.socket(type=socket.SOCK_DGRAM)
        udp.bind((HOST, door))
        self.doors[number] = tcp, udp
        beside(self._accept, number, tcp)
        beside(self._pass_datagrams, number, udp)

    def close(self):
        self.heal()
        for door in self.doors.values():
            end(*door)

    # ---- what passes ----

    def _node_at(self, number):
        return host_of(number), self.ports[number]

    def _between(self, one, other):
        return [each for each in set(self.connections) if set(each.sockets) == {one, other}]

    def _pass_datagrams(self, listener, door):
        while (heard := door.recvfrom(2_000))[1]:
            datagram, source = heard
            speaker = next((each for each in self.ports if self._node_at(each) == source), None)
            if speaker and (listener, speaker) not in self.deaf and random.random() >= self.loss:
                with contextlib.suppress(OSError):
                    self.doors[speaker][1].sendto(datagram, self._node_at(listener))

    def _caller(self, ports):
        """The machine whose process has the socket with this local and remote port.

        Connections that arrive together share one scan of /proc. With a scan for each, the nodes'
        handshakes time out after a partition, and their retries keep the proxy overloaded."""
        accepted_at = time.monotonic()
        with self.scanning:
            if self.scanned_at <= accepted_at:
                began, sockets = time.monotonic(), tcp_sockets()
                self.callers = {sockets[file]: number for number, node in list(self.nodes.items())
                                if node.running() for file in files_of(node.process.pid)
                                if file in sockets}
                self.scanned_at = began
            return self.callers.get(ports)

    def _accept(self, called, door):
        while True:
            stream, (_, port) = door.accept()
            beside(self._connect, called, stream, port)

    def _connect(self, called, stream, port):
        with stream:
            caller = self._caller((port, stream.getsockname()[1]))
            if caller is None or {caller, called} in self.barred:
                return
            onward = socket.create_connection(self._node_at(called))
            connection = Connection({caller: stream, called: onward})
            self.connections.add(connection)
            beside(self._pass_bytes, connection, caller, called)
            self._pass_bytes(connection, called, caller)

    def _pass_bytes(self, connection, listener, speaker):
        try:
            connection.sockets[listener].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while piece := connection.sockets[speaker].recv(PIECE):
                self._await_way(listener, speaker)
                time.sleep(len(piece) * self.seconds_a_byte[listener] +
                           RETRANSMISSION * (random.random() < self.loss))
                connection.carried += len(piece)
                connection.sockets[listener].sendall(piece)
        finally:
            self._await_way(listener, speaker)
            self.connections.discard(connection)
            end(*connection.sockets.values())

    def _await_way(self, listener, speaker):
        with self.healed:
            self.healed.wait_for(lambda: (listener, speaker) not in self.deaf)
