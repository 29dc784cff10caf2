"""A deterministic MQTT load for counting the instructions of narud under callgrind.

The cost of a message depends on how many packets one event loop iteration finds, and so on the
scheduler. This load removes the scheduler: it waits until the broker is idle, stops the process,
writes one batch of packets to all sockets, and lets the process continue. The broker therefore
sees the same batches in every run, however busy the machine is.
"""

import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import tempfile
import time

import brokers

TIMEOUT_SECONDS = 60
PAYLOAD = b'{"value":"' + b"x" * 188 + b'"}'  # 200 bytes.
WARM_UP_ROUNDS = 3  # Not counted: buffers and caches grow to their final size.

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC = 0x10, 0x20, 0x30, 0x40, 0x50
PUBREL, PUBCOMP, SUBSCRIBE, SUBACK = 0x62, 0x70, 0x82, 0x90


class LoadError(Exception):
    """The broker or valgrind did not behave as the load expects."""


@dataclasses.dataclass(frozen=True)
class Scenario:
    """In each round, each publisher sends `window` messages to a topic of its own."""

    qos: int
    publishers: int
    subscribers: int
    window: int
    rounds: int
    pairs: bool = False  # Subscriber N receives from publisher N only, instead of from all.
    persistent: bool = False  # The subscribers have persistent sessions.
    mqtt5: bool = False
    config: str = ""  # Additional lines of narud.conf.
    payload: bytes = PAYLOAD


def encode_packet(first_byte, body):
    header = bytearray([first_byte])
    length = len(body)
    while length >= 0x80:
        header.append(length & 0x7F | 0x80)
        length >>= 7
    return bytes([*header, length]) + body


def encode_string(text):
    return struct.pack(">H", len(text)) + text.encode()


class Client:
    """A blocking MQTT client that sends and receives only when it is told to."""

    def __init__(self, port, name, mqtt5, persistent=False):
        self.name = name
        self.properties = b"\0" if mqtt5 else b""
        self.last_packet_id = 0
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        flags = bytes([5 if mqtt5 else 4, 0 if persistent else 2, 0, 0])  # No keep alive.
        self.socket.sendall(encode_packet(
            CONNECT, encode_string("MQTT") + flags + self.properties + encode_string(name)))
        if self.receive(CONNACK)[1] != 0:
            raise LoadError(f"narud rejected the connection of {name}")

    def close(self):
        self.input.close()
        self.socket.close()

    def read(self, count):
        data = self.input.read(count)
        if len(data) < count:
            raise LoadError(f"narud closed the connection of {self.name}")
        return data

    def receive(self, first_byte):
        """Returns the body of the next packet, which must start with `first_byte`."""
        found = self.read(1)[0]
        if found != first_byte:
            raise LoadError(f"{self.name} received packet {found:#x} instead of {first_byte:#x}")
        length = 0
        for shift in (0, 7, 14, 21):
            byte = self.read(1)[0]
            length |= (byte & 0x7F) << shift
            if byte < 0x80:
                break
        return self.read(length)

    def subscribe(self, topic_filter, qos):
        body = b"\0\1" + self.properties + encode_string(topic_filter) + bytes([qos])
        self.socket.sendall(encode_packet(SUBSCRIBE, body))
        if self.receive(SUBACK)[-1] != qos:
            raise LoadError(f"narud did not grant QoS {qos} to {self.name}")

    def encode_publish(self, topic, qos, payload):
        self.last_packet_id = self.last_packet_id % 0xFFFF + 1
        packet_id = struct.pack(">H", self.last_packet_id) if qos else b""
        return encode_packet(PUBLISH | qos << 1,
                             encode_string(topic) + packet_id + self.properties + payload)

    def receive_publishes(self, count, qos):
        """Returns the packet identifiers of the next `count` messages (meaningless at QoS 0)."""
        bodies = [self.receive(PUBLISH | qos << 1) for _ in range(count)]
        return [body[2 + int.from_bytes(body[:2], "big"):][:2] for body in bodies]

    def receive_acks(self, first_byte, count):
        """Returns the packet identifiers of the next `count` acknowledgements."""
        bodies = [self.receive(first_byte) for _ in range(count)]
        if any(body[2:3] >= b"\x80" for body in bodies):
            raise LoadError(f"narud refused a message of {self.name}")
        return [body[:2] for body in bodies]


class CountedBroker:
    """narud with one shard under callgrind. Counts instructions of all threads."""

    def __init__(self, directory, config):
        self.directory = directory
        self.port = brokers.free_port()
        (directory / "narud.conf").write_text(
            f"listener {self.port} 127.0.0.1\nallow_anonymous true\nshards 1\nsys_interval 0\n"
            + config)
        self.vgdb_prefix = f"--vgdb-prefix={directory}/vgdb"
        with open(directory / "log", "wb") as log:
            self.process = subprocess.Popen(
                ["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", self.vgdb_prefix,
                 f"--callgrind-out-file={directory}/profile", brokers.BIN / "narud",
                 "-c", directory / "narud.conf", "--data", directory / "data"],
                stdout=log, stderr=log)

    def close(self):
        self.process.kill()
        self.process.wait()

    def wait_until(self, condition, what):
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not condition():
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise LoadError(f"narud did not {what}: {(self.directory / 'log').read_text()}")
            time.sleep(0.002)

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def thread_states(self):
        """Returns the state and the context switch counts of each thread."""
        states = []
        for path in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/status"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                states.append(re.findall(r"(?:State|ctxt_switches):\s+(\w+)", path.read_text()))
        return states

    def is_idle(self):
        """Returns true if all threads sleep, and none has run between two checks."""
        states = self.thread_states()
        return all(state[0] == "S" for state in states) and states == self.thread_states()

    def send_batch(self, batch):
        """Sends the bytes for each client so that one event loop iteration finds all of them."""
        if not batch:
            return
        self.wait_until(self.is_idle, "become idle")
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        for client, data in batch.items():
            client.socket.sendall(data)
        self.process.send_signal(signal.SIGCONT)

    def monitor(self, *command):
        """Gives callgrind a monitor command once the broker is idle."""
        self.wait_until(self.is_idle, "become idle")
        done = subprocess.run(["vgdb", self.vgdb_prefix, f"--pid={self.process.pid}", *command],
                              capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        if done.returncode != 0:
            raise LoadError(f"vgdb {' '.join(command)} failed: {done.stderr}")

    def dump_profile(self):
        """Returns the path of a profile of everything since the last "zero" command."""
        self.monitor("dump")
        return self.directory / "profile.1"


def encode_acks(first_byte, packet_ids):
    """Turns {client: packet identifiers} into a batch of acknowledgements."""
    return {client: b"".join(encode_packet(first_byte, one) for one in ids)
            for client, ids in packet_ids.items()}


def run_round(broker, scenario, publishers, subscribers):
    """Publishes one window per publisher, and completes every delivery and acknowledgement."""
    qos, window = scenario.qos, scenario.window
    per_subscriber = window if scenario.pairs else window * len(publishers)

    def receive_acks(clients, first_byte, count):
        return {client: client.receive_acks(first_byte, count) for client in clients}

    broker.send_batch({
        client: b"".join(client.encode_publish(f"bench/{index}/data", qos, scenario.payload)
                         for _ in range(window))
        for index, client in enumerate(publishers)})
    if qos == 1:
        receive_acks(publishers, PUBACK, window)
    if qos == 2:
        broker.send_batch(encode_acks(PUBREL, receive_acks(publishers, PUBREC, window)))
        receive_acks(publishers, PUBCOMP, window)
    delivered = {client: client.receive_publishes(per_subscriber, qos) for client in subscribers}
    if qos == 1:
        broker.send_batch(encode_acks(PUBACK, delivered))
    if qos == 2:
        broker.send_batch(encode_acks(PUBREC, delivered))
        broker.send_batch(encode_acks(PUBCOMP, receive_acks(subscribers, PUBREL, per_subscriber)))


@contextlib.contextmanager
def profiled(scenario):
    """Runs a scenario. Yields its callgrind profile and the number of messages in that profile.

    A message with several subscribers counts once per delivery.
    """
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="naru-instructions-"))
        broker = CountedBroker(pathlib.Path(directory), scenario.config)
        stack.callback(broker.close)
        broker.wait_until(broker.is_listening, "start")

        def connect(name, persistent=False):
            client = Client(broker.port, name, scenario.mqtt5, persistent)
            stack.callback(client.close)
            return client

        publishers = [connect(f"pub-{index}") for index in range(scenario.publishers)]
        subscribers = [connect(f"sub-{index}", scenario.persistent)
                       for index in range(scenario.subscribers)]
        for index, client in enumerate(subscribers):
            client.subscribe(f"bench/{index if scenario.pairs else '+'}/data", scenario.qos)
        broker.monitor("instrumentation", "on")
        for number in range(WARM_UP_ROUNDS + scenario.rounds):
            if number == WARM_UP_ROUNDS:
                broker.monitor("zero")
            run_round(broker, scenario, publishers, subscribers)
        copies = 1 if scenario.pairs else max(1, scenario.subscribers)
        yield (broker.dump_profile(),
               scenario.rounds * scenario.publishers * scenario.window * copies)
