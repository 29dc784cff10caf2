"""The clients of a soak that live as long as it does, and know what they have to get.

Sleepers go away, politely or not, and come back to their sessions; wills, retained messages and
commands are tried again and again. All of them count in one Tally.
"""
import collections
import os
import threading
import time

os.environ.setdefault("NARU_WAIT", "60")  # A broker that is slow for a moment has lost nothing.

# pylint: disable=wrong-import-position
from narud_server import wait_until
from raw_mqtt import V5, V311, Client, Kind, Missing, Will, ack_packet, keep

PATIENCE = 30.0  # Seconds until something that did not come is called lost.
AWAKE, ASLEEP = 20.0, 10.0
TALK_EVERY, DIE_EVERY, RETAIN_EVERY, COMMAND_EVERY = 0.1, 5.0, 10.0, 1.0
RETAINED_TOPICS = 20


class Tally:
    """What all have seen since it was asked last. Any thread."""

    def __init__(self):
        self._lock = threading.Lock()
        self._counts = collections.Counter()
        self.troubles = []

    def add(self, **counts):
        with self._lock:
            self._counts.update(counts)

    def trouble(self, text):
        with self._lock:
            self._counts["failed"] += 1
            self.troubles.append(text)

    def take(self):
        with self._lock:
            counts, self._counts = self._counts, collections.Counter()
            return counts


class Numbers:
    """The numbers of one publisher as one subscriber got them. unsure: those that were published
    when the publisher's connection broke, which may come or not."""

    def __init__(self, tally, unsure):
        self.tally = tally
        self.unsure = unsure
        self.last = 0
        self.missing = set()

    def on(self, number, may_repeat):
        if number > self.last:
            between = set(range(self.last + 1, number)) - self.unsure
            self.missing |= between
            self.tally.add(lost=len(between), messages=1)
            self.last = number
        elif number in self.missing:  # It was late, not lost.
            self.missing.remove(number)
            self.tally.add(lost=-1, out_of_order=1, messages=1)
        elif not may_repeat and number not in self.unsure:
            self.tally.add(duplicates=1)


class Witness(threading.Thread):
    """Does a round again and again; what a round raises is a trouble, and the next one begins."""

    def __init__(self, broker, tally, name, every=0.0):
        super().__init__(name=name, daemon=True)
        self.broker = broker
        self.tally = tally
        self.every = every
        self.ending = threading.Event()

    def run(self):
        due = time.monotonic()
        while not self.ending.is_set():
            try:
                self.one_round()
            except Exception as error:  # pylint: disable=broad-except
                self.tally.trouble(f"{self.name}: {type(error).__name__} {error}")
                self.ending.wait(1.0)
            due = max(due + self.every, time.monotonic() - 1.0)
            self.ending.wait(max(0.0, due - time.monotonic()))

    def one_round(self):
        raise NotImplementedError

    def end(self):
        self.ending.set()
        self.join(PATIENCE + 60)
        if self.is_alive():
            self.tally.trouble(f"{self.name} does not end")

    def dial(self, client_id, version=V5, **options):
        client = Client(self.broker.port, version)
        client.client_id = client_id
        client.connect(client_id, **options)
        return client


class Talker(Witness):
    """Publishes the numbers 1, 2, ... to a topic for each QoS; they count when acknowledged."""

    def __init__(self, broker, tally):
        super().__init__(broker, tally, "talker", TALK_EVERY)
        self.number = 0
        self.unsure = set()
        self.client = None

    def one_round(self):
        if self.client is None:
            self.client = self.dial("talker", keep_alive=0)
        self.number += 1
        self.unsure.add(self.number)
        try:
            for qos in (1, 2):
                self.client.publish(f"soak/talk/{qos}", b"%d" % self.number, qos)
        except Exception:
            self.client = None
            raise
        self.unsure.remove(self.number)

    def end(self):
        """Then the last number is one that was acknowledged."""
        super().end()
        while self.number in self.unsure:
            self.number -= 1
        if self.client is not None:
            self.client.disconnect()


class Sleeper(Witness):
    """A session that gets all numbers of one QoS, though its client is often away."""

    def __init__(self, broker, tally, qos, version, unsure, name="sleeper"):
        super().__init__(broker, tally, f"{name}-{qos}-{'v5' if version == V5 else 'v311'}")
        self.qos = qos
        self.version = version
        self.numbers = Numbers(tally, unsure)
        self.polite = True
        self.unreleased = set()  # Packet ids of QoS 2, across connections.
        client = self.wake()
        client.subscribe(f"soak/talk/{qos}", qos)
        client.disconnect()

    def wake(self):
        return self.dial(self.name, self.version, **keep(self.version, 7 * 86400))

    def take_for(self, client, seconds, until=None):
        end = time.monotonic() + seconds
        while time.monotonic() < end and (until is None or self.numbers.last < until):
            if until is None and self.ending.is_set():
                return
            try:
                self.answer(client, client.receive(0.5))
            except Missing:
                continue

    def answer(self, client, packet):
        if packet.kind == Kind.PUBREL:
            self.unreleased.discard(packet.packet_id)
            client.send(ack_packet(Kind.PUBCOMP, packet.packet_id))
        elif packet.kind == Kind.PUBLISH and packet.qos == 2:
            if packet.packet_id not in self.unreleased:
                self.numbers.on(int(packet.payload), False)
            self.unreleased.add(packet.packet_id)
            client.send(ack_packet(Kind.PUBREC, packet.packet_id))
        elif packet.kind == Kind.PUBLISH:
            # What was on its way at a break comes again, and says so.
            self.numbers.on(int(packet.payload), packet.dup)
            client.acknowledge(packet)

    def one_round(self):
        client = self.wake()
        if not client.connack.session_present:
            self.tally.trouble(f"{self.name}: its session is gone")
        self.take_for(client, AWAKE)
        self.leave(client)
        self.ending.wait(ASLEEP)

    def leave(self, client):
        self.polite = not self.polite
        if self.polite:
            client.send(b"\xe0\x00")
        client.close()

    def finish(self, last):
        """After end(): what is still to come, and the session goes."""
        client = self.wake()
        self.take_for(client, PATIENCE, last)
        self.tally.add(lost=max(0, last - self.numbers.last))
        client.close()
        self.dial(self.name, self.version).disconnect()


class Dying(Witness):
    """Breaks off its connection; its will has to come, once."""

    def __init__(self, broker, tally):
        super().__init__(broker, tally, "dying", DIE_EVERY)
        self.number = 0
        self.mourner = None

    def one_round(self):
        if self.mourner is None:
            self.mourner = self.dial("mourner", keep_alive=0)
            self.mourner.subscribe("soak/will", 2)
        self.number += 1
        delay = {"will_delay_interval": self.number % 2}
        will = Will("soak/will", b"%d" % self.number, qos=1 + self.number % 2, properties=delay)
        self.dial("dying", will=will, **keep(V5, 60)).close()
        try:
            got = int(self.mourner.take(PATIENCE).payload)
            assert got == self.number, f"the will {got} came instead of {self.number}"
        except Exception:
            self.mourner = None
            raise
        self.tally.add(messages=1)


class Retainer(Witness):
    """Replaces retained messages; whoever comes gets the newest of each."""

    def __init__(self, broker, tally):
        super().__init__(broker, tally, "retainer", RETAIN_EVERY)
        self.number = 0

    def one_round(self):
        self.number += 1
        client = self.dial("retainer")
        value = b"%d" % self.number
        for topic in range(RETAINED_TOPICS):
            client.publish(f"soak/state/{topic}", value, 1, retain=True)
        reader = self.dial("retained-reader")
        reader.subscribe("soak/state/+", 1)
        got = [reader.take() for _ in range(RETAINED_TOPICS)]
        self.tally.add(messages=len(got), lost=sum(each.payload != value for each in got))
        reader.disconnect()
        client.disconnect()


class Commander(Witness):
    """Sends a command a second to the fleet; each has to succeed."""

    def __init__(self, broker, tally, cars):
        super().__init__(broker, tally, "commander", COMMAND_EVERY)
        self.cars = cars
        self.number = 0
        self.open = collections.deque()

    def one_round(self):
        self.number += 1
        car = f"car-{self.number % self.cars + 1:04}"
        status, command = self.broker.api("POST", f"/v1/devices/{car}/commands",
                                          {"name": "ping", "expires_s": 300})
        assert status == 201, f"{status} {command}"
        self.open.append((time.monotonic(), car, command["id"]))
        while self.open and time.monotonic() - self.open[0][0] > PATIENCE / 3:
            self.settle()

    def settle(self):
        since, car, number = self.open.popleft()
        path = f"/v1/devices/{car}/commands/{number}"
        left = max(0.1, since + PATIENCE - time.monotonic())
        try:
            wait_until(lambda: self.broker.get(path)["state"] == "succeeded", left, path)
            self.tally.add(commands=1)
        except AssertionError as error:
            self.tally.add(lost=1)
            self.tally.trouble(str(error))

    def end(self):
        super().end()
        while self.open:
            self.settle()


class Follower(Witness):
    """Reads the stream as it grows; the sequence of no car may have a gap."""

    def __init__(self, broker, tally):
        super().__init__(broker, tally, "follower", 2.0)
        self.position = "earliest"
        self.sequences = {}

    def one_round(self):
        while True:
            page = self.broker.get(f"/v1/streams/telemetry/records?limit=1000&from={self.position}")
            self.position = page["cursor"]
            for record in page["records"]:
                before = self.sequences.get(record["key"], record["sequence"] - 1)
                gap = record["sequence"] - before - 1
                self.tally.add(lost=max(0, gap), duplicates=int(gap < 0), records=1)
                self.sequences[record["key"]] = record["sequence"]
            if not page["more"] or self.ending.is_set():
                return


class Witnesses:
    """All of them, for as long as the soak lasts."""

    def __init__(self, broker, cars):
        self.tally = Tally()
        self.talker = Talker(broker, self.tally)
        self.sleepers = [Sleeper(broker, self.tally, qos, version, self.talker.unsure)
                         for qos in (1, 2) for version in (V311, V5)]
        # It is away to the end, and so the oldest message of all is always needed.
        self.parked = Sleeper(broker, self.tally, 1, V5, self.talker.unsure, "parked")
        self.others = [Dying(broker, self.tally), Retainer(broker, self.tally),
                       Commander(broker, self.tally, cars), Follower(broker, self.tally)]

    def start(self):
        for each in (*self.sleepers, self.talker, *self.others):
            each.start()

    def end(self):
        for each in (self.talker, *self.others, *self.sleepers):
            each.end()
        for sleeper in (*self.sleepers, self.parked):
            try:
                sleeper.finish(self.talker.number)
            except (AssertionError, OSError) as error:
                self.tally.trouble(f"{sleeper.name}: {error}")

