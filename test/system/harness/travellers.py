"""Clients that go on whatever happens to nodes, and what has to be true of what they saw.

Each sender publishes numbers to one receiver, with QoS 1, and sends one again until somebody has
acknowledged it; each receiver has a session that lasts. Both come back by another node whenever
theirs is silent or sends them away. In the end everything acknowledged was received, and what one
connection sent came in its order for the first time. What a node keeps for one that it cannot reach
may come behind what its sender has given another node since.
"""
import bisect
import collections
import random
import threading
import time

import raw_mqtt
from narud_server import wait_until
from raw_mqtt import V5, keep

SILENCE = 2.0  # Then a receiver asks whether anybody is there.
PAUSE = 0.05


class Traveller(threading.Thread):
    """One connection at a time. An AssertionError: it is closed, silent or refused."""

    def __init__(self, name, nodes, seed):
        super().__init__(daemon=True)
        self.client_id = name
        self.nodes = nodes
        self.random = random.Random(seed)
        self.ended = threading.Event()
        self.connections = 0

    def run(self):
        node = None
        while not self.ended.is_set():
            client = None
            try:
                # Not the same node again: a frozen one would cost another timeout.
                others = [each for each in self.nodes if each is not node]
                node = self.random.choice(others or self.nodes)
                client = raw_mqtt.Client(node.port, V5, stream=node.connected_socket())
                client.connect(self.client_id, **self.session())
                self.connections += 1
                self.begin()
                while not self.ended.is_set():
                    self.turn(client)
            except (AssertionError, OSError):
                time.sleep(PAUSE)
            finally:
                if client is not None:
                    client.close()

    def begin(self):
        """It is connected."""


def in_order(numbers, begins):
    """begins: with which number each connection of the sender began."""
    of_connection = collections.defaultdict(list)
    for number in numbers:
        of_connection[bisect.bisect_right(begins, number)].append(number)
    return all(each == sorted(each) for each in of_connection.values())


class Sender(Traveller):
    def __init__(self, name, nodes, seed, pause):
        super().__init__(name, nodes, seed)
        self.pause = pause
        self.acknowledged, self.begins = [], []
        self.gap = 0.0  # The longest time without an acknowledgement.
        self.since = time.monotonic()

    @staticmethod
    def session():
        return {}

    def begin(self):
        self.begins.append(len(self.acknowledged))

    def turn(self, client):
        number = len(self.acknowledged)
        code = client.publish(f"to/{self.client_id}", str(number), 1).code
        assert code < 0x80, "not taken now"
        self.acknowledged.append(number)
        now = time.monotonic()
        self.gap = max(self.gap, now - self.since)
        self.since = now
        time.sleep(self.pause)


class Receiver(Traveller):
    def __init__(self, name, nodes, seed):
        super().__init__(f"{name}-reader", nodes, seed)
        self.topic = f"to/{name}"
        self.received = []
        self.subscribed = threading.Event()

    @staticmethod
    def session():
        return keep(V5)

    def turn(self, client):
        if not self.subscribed.is_set():
            assert client.subscribe(self.topic, 1) < 0x80
            self.subscribed.set()
        try:
            self.received.append(int(client.take(SILENCE).payload))
        except raw_mqtt.Missing:
            client.ping()


class Travellers:
    """others: senders and receivers of other hands, one for one."""

    def __init__(self, nodes, pairs=8, pause=0.01, others=((), ())):
        names = [f"pair{number}" for number in range(pairs)]
        self.receivers = [Receiver(name, nodes, seed) for seed, name in enumerate(names)]
        self.senders = [Sender(name, nodes, -seed - 1, pause) for seed, name in enumerate(names)]
        self.senders += others[0]
        self.receivers += others[1]

    def start(self):
        for receiver in self.receivers:
            receiver.start()
        for receiver in self.receivers:
            assert receiver.subscribed.wait(30), f"{receiver.client_id} cannot subscribe"
        for sender in self.senders:
            sender.start()
        return self

    def close(self):
        """Stops all clients, which would otherwise keep reconnecting after a failed test."""
        for client in self.senders + self.receivers:
            client.ended.set()

    def go_on(self, messages=20, seconds=40):
        """Until every sender has been heard so many times more."""
        before = [len(sender.acknowledged) for sender in self.senders]

        def behind():
            return [sender.client_id for sender, count in zip(self.senders, before)
                    if len(sender.acknowledged) < count + messages]

        try:
            wait_until(lambda: not behind(), seconds, "the senders going on")
        except AssertionError as error:
            raise AssertionError(f"{error}: {behind()}") from None

    def finish(self, seconds=60, is_replicated=False):
        """Checks everything, and says what it came to. A replicated cluster keeps a sender's order
        across its connections too."""
        for sender in self.senders:
            sender.ended.set()
        for sender in self.senders:
            sender.join(30)
        for sender, receiver in zip(self.senders, self.receivers):
            wait_until(lambda s=sender, r=receiver: set(s.acknowledged) <= set(r.received), seconds,
                       f"all {len(sender.acknowledged)} messages to {receiver.client_id}")
        for receiver in self.receivers:
            receiver.ended.set()
        repeated = 0
        for sender, receiver in zip(self.senders, self.receivers):
            receiver.join(30)
            first = list(collections.OrderedDict.fromkeys(receiver.received))
            begins = [] if is_replicated else sender.begins
            assert in_order(first, begins), f"{receiver.client_id}: {first}"
            repeated += len(receiver.received) - len(first)
        return {"messages": sum(len(sender.acknowledged) for sender in self.senders),
                "repeated": repeated, "longest_gap_s": round(max(s.gap for s in self.senders), 2)}
