"""Travellers (travellers.py) that are not ours: mosquitto's command line tools and paho's client.

They reach a node by its Unix socket, as all clients of machines apart do.
"""
import queue
import random
import socket
import subprocess
import threading
import time

import paho.mqtt.client as paho

PAUSE = 0.05
PATIENCE = 20.0  # Then a mosquitto_pub is taken for one that nobody answers.


class Traveller(threading.Thread):
    def __init__(self, name, nodes, seed):
        super().__init__(daemon=True)
        self.client_id = name
        self.nodes, self.node = nodes, None
        self.random = random.Random(seed)
        self.ended = threading.Event()
        self.acknowledged, self.begins = [], []  # As of travellers.Sender.

    def any_socket(self):
        self.begins.append(len(self.acknowledged))
        # Not the same node again: a frozen one would cost another timeout.
        others = [each for each in self.nodes if each is not self.node]
        self.node = self.random.choice(others or self.nodes)
        return self.node.mqtt_socket


class MosquittoSender(Traveller):
    """One mosquitto_pub a message, by the same node for as long as that takes them."""

    def __init__(self, name, nodes, seed):
        super().__init__(name, nodes, seed)
        self.gap = 0.0

    def run(self):
        where, since = self.any_socket(), time.monotonic()
        while not self.ended.is_set():
            number = len(self.acknowledged)
            command = ["mosquitto_pub", "--unix", where, "-i", self.client_id, "-q", "1",
                       "-t", f"to/{self.client_id}", "-m", str(number)]
            try:
                done = subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False)
                taken = done.returncode == 0 and not done.stderr
            except subprocess.TimeoutExpired:
                taken = False
            if taken:
                self.acknowledged.append(number)
                self.gap = max(self.gap, time.monotonic() - since)
                since = time.monotonic()
            else:
                where = self.any_socket()
            time.sleep(PAUSE)


class MosquittoReceiver(Traveller):
    """A mosquitto_sub with a session that lasts; where it ends, another one follows."""

    def __init__(self, name, nodes, seed):
        super().__init__(f"{name}-reader", nodes, seed)
        self.topic = f"to/{name}"
        self.received = []
        self.subscribed = threading.Event()
        self.process = None

    def run(self):
        while not self.ended.is_set():
            command = ["stdbuf", "-oL", "mosquitto_sub", "-d", "--unix", self.any_socket(), "-c",
                       "-i", self.client_id, "-k", "5", "-q", "1", "-t", self.topic]
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True) as self.process:
                for line in self.process.stdout:
                    if line.startswith("Subscribed ("):
                        self.subscribed.set()
                    elif line.strip().isdigit():
                        self.received.append(int(line))
            time.sleep(PAUSE)

    def join(self, timeout=None):
        self.process.terminate()
        super().join(timeout)


class AnyNode(paho.Client):
    """Each connection is with any of them."""

    def __init__(self, traveller, clean):
        super().__init__(client_id=traveller.client_id, clean_session=clean)
        self.traveller = traveller
        self.reconnect_delay_set(0.1, 0.5)
        self.connect_async("any", keepalive=5)  # Only this detects a frozen node.

    def _create_socket_connection(self):
        stream = socket.socket(socket.AF_UNIX)
        stream.settimeout(self._connect_timeout)
        stream.connect(self.traveller.any_socket())
        return stream


class PahoSender(Traveller):
    """It sends again by itself what was not acknowledged when its connection broke."""

    def __init__(self, name, nodes, seed):
        super().__init__(name, nodes, seed)
        self.gap = 0.0

    def run(self):
        client = AnyNode(self, clean=False)
        done = queue.Queue()
        client.on_publish = lambda _client, _data, number: done.put(number)
        client.loop_start()
        since = time.monotonic()
        while not self.ended.is_set():
            client.publish(f"to/{self.client_id}", str(len(self.acknowledged)), 1)
            while not self.ended.is_set():
                try:
                    done.get(timeout=0.1)
                except queue.Empty:
                    continue
                self.acknowledged.append(len(self.acknowledged))
                self.gap = max(self.gap, time.monotonic() - since)
                since = time.monotonic()
                break
        client.disconnect()
        client.loop_stop()


class PahoReceiver(Traveller):
    def __init__(self, name, nodes, seed):
        super().__init__(f"{name}-reader", nodes, seed)
        self.topic = f"to/{name}"
        self.received = []
        self.subscribed = threading.Event()

    def run(self):
        client = AnyNode(self, clean=False)
        client.on_connect = lambda *_: client.subscribe(self.topic, 1)
        client.on_subscribe = lambda *_: self.subscribed.set()
        client.on_message = lambda _client, _data, message: self.received.append(
            int(message.payload))
        client.loop_start()
        self.ended.wait()
        client.disconnect()
        client.loop_stop()


PAIRS = {"mosquitto": (MosquittoSender, MosquittoReceiver), "paho": (PahoSender, PahoReceiver)}


def others(nodes):
    """One sender and one receiver of each kind."""
    senders, receivers = [], []
    for seed, (name, (sender, receiver)) in enumerate(PAIRS.items(), 100):
        senders.append(sender(name, nodes, seed))
        receivers.append(receiver(name, nodes, -seed))
    return senders, receivers
