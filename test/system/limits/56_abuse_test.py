"""Nobody knocks the broker over: whatever one client does, others are answered and memory stays
within what the options allow. Full sizes are marked slow.

NARU_FIGURES=FILE: a line there for each test, with what the others had to wait."""
import contextlib
import os
import random
import resource
import socket
import struct
import threading
import time

import pytest

import bounds
from certificates import Authority
from narud_server import ids_of_shard, narud_binary, shard_of, wait_until
from observer import Observer
from raw_mqtt import (V5, V311, Client, Closed, Kind, Will, ack_packet, connect_packet, frame, keep,
                      publish_packet, subscribe_packet, unsubscribe_packet)

pytestmark = pytest.mark.core

LONGEST = 1.0  # Seconds that a polite client may ever wait,
CALM = 0.25  # and one in a hundred times; 0.1 where nothing else runs on the machine.
MIB = 1024


@pytest.fixture(scope="module", autouse=True)
def many_files():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 65536), hard))


@pytest.fixture(scope="module")
def sanitized():
    """A sanitizer shadows memory, keeps what is freed for a while, and is slow."""
    with open(narud_binary(), "rb") as file:
        content = file.read()
    return b"__asan_init" in content or b"__tsan_init" in content


@contextlib.contextmanager
def observed(broker, sanitized, memory_mib):
    """A polite client and the memory of the broker, from here to the end of the block."""
    before = broker.memory_kib()
    highest = [before]
    over = threading.Event()

    def watch():
        while not over.wait(0.02):
            highest.append(broker.memory_kib())

    watching = threading.Thread(target=watch)
    watching.start()
    try:
        with Observer(broker.port) as observer:
            yield observer
    finally:
        over.set()
        watching.join()
    broker.check_alive()
    assert observer.trips
    bounds.below(observer.worst(), LONGEST * (3 if sanitized else 1), "slowest round trip")
    grown = (max(highest) - before) / MIB
    note_figures(observer)
    most = 2 * memory_mib + 600 if sanitized else memory_mib
    bounds.below(grown, most, "growth in MiB")


def assert_calm(observer, sanitized):
    if not sanitized:
        bounds.below(observer.percentile(0.99), CALM, "99th percentile of round trips")


def note_figures(observer, who=""):
    if "NARU_FIGURES" not in os.environ:
        return
    name = os.environ["PYTEST_CURRENT_TEST"].split("::")[1].rsplit(" ", 1)[0]
    waits = [observer.percentile(0.5), observer.percentile(0.99), observer.worst()]
    with open(os.environ["NARU_FIGURES"], "a", encoding="utf-8") as figures:
        print(f"| {name}{who} | {len(observer.trips):,} |",
              *(f"{wait * 1000:.1f} ms |" for wait in waits), file=figures)


def open_sockets(broker, count):
    sockets = []
    for _ in range(count):
        sockets.append(socket.create_connection(("127.0.0.1", broker.port), timeout=8))
    return sockets


def close_all(sockets):
    for each in sockets:
        each.close()


def half_open(broker, sanitized, count):
    with observed(broker, sanitized, memory_mib=count // 100 + 30):
        sockets = open_sockets(broker, count)
        wait_until(lambda: broker.status()["connections"] >= count, 30, "all connections")
        wait_until(lambda: broker.status()["connections"] == 1, 60, "the end of silent connections")
    assert broker.counter("turned_away_late") == count
    close_all(sockets)


@pytest.mark.flood
def test_connections_that_say_nothing(start_broker, sanitized):
    half_open(start_broker("connect_timeout 2s"), sanitized, 500)


@pytest.mark.flood
@pytest.mark.slow
def test_ten_thousand_connections_that_say_nothing(start_broker, sanitized):
    half_open(start_broker("connect_timeout 10s"), sanitized, 10_000)


@pytest.mark.measures
def test_connects_in_drops(start_broker, sanitized, unique):
    broker = start_broker("connect_timeout 1s")
    packet = connect_packet(unique())
    with observed(broker, sanitized, memory_mib=30):
        sockets = open_sockets(broker, 200)
        for at in range(len(packet) - 1):
            for each in sockets:
                with contextlib.suppress(OSError):
                    each.send(packet[at:at + 1])
        wait_until(lambda: broker.counter("turned_away_late") == 200, 20, "the end of all of them")
    close_all(sockets)


@pytest.mark.measures
@pytest.mark.parametrize("qos", [0, 1])
def test_a_subscriber_that_never_reads(start_broker, sanitized, join, qos):
    """100 MB for it, of which the broker holds no more than its buffers."""
    broker = start_broker("")
    deaf = join(broker)
    deaf.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    deaf.subscribe("flood", qos)
    publisher = join(broker)
    payload = bytes(500_000)
    with observed(broker, sanitized, memory_mib=100):
        for number in range(200):
            if qos == 0:
                publisher.publish("flood", payload)
                if number % 10 == 9:
                    publisher.ping()
            else:
                publisher.publish("flood", payload, 1)
    assert broker.counter("dropped_slow") + broker.counter("dropped_queue_full") > 100


@pytest.mark.measures
def test_a_kept_session_that_never_reads(start_broker, sanitized, join):
    """All of it is on disk, and in memory no more than a window of it."""
    broker = start_broker("write_buffer 4M")
    deaf = join(broker, V5, **keep(V5))
    deaf.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    deaf.subscribe("flood", 1)
    publisher = join(broker)
    with observed(broker, sanitized, memory_mib=70):
        for _ in range(300):
            publisher.publish("flood", bytes(500_000), 1)
    assert broker.session(deaf.client_id)["queued"] == 300


@pytest.mark.measures
@pytest.mark.parametrize("stored", [False, True], ids=["clean", "kept"])
def test_messages_that_are_never_released(start_broker, sanitized, join, version, stored):
    """QoS 2 without PUBREL that nobody stores: 16 MB of it are kept for a session."""
    broker = start_broker("")
    client = join(broker, version, **(keep(version) if stored else {}))
    codes = []
    with observed(broker, sanitized, memory_mib=60):
        with contextlib.suppress(Closed):
            for _ in range(200):
                client.publish_unanswered("a", bytes(1_000_000), 2)
                codes.append(client.await_kind(Kind.PUBREC).code)
    assert codes.count(0) == 16
    assert set(codes[16:]) == ({0x97} if version == V5 else set())
    assert broker.counter("beyond_limit_unreleased") > 0


@pytest.mark.measures
def test_a_remaining_length_that_will_never_come(start_broker, sanitized, join, dial, version):
    broker = start_broker("")
    with observed(broker, sanitized, memory_mib=40):
        for _ in range(50):
            client = join(broker, version)
            client.send(b"\x30\xff\xff\xff\x7f" + bytes(1000))
            client.expect_refusal(0x95)
            stranger = dial(broker, version)
            stranger.send(b"\x10\xff\xff\xff\x7f" + bytes(1000))
            stranger.expect_closed()


TOPICS = {"long": b"x" * 65_535, "deep": b"/" * 9_999, "deep and long": b"a/" * 32_767}


@pytest.mark.measures
@pytest.mark.parametrize("name", TOPICS)
def test_monstrous_topics(start_broker, sanitized, join, version, name):
    topic = TOPICS[name]
    broker = start_broker("")
    with observed(broker, sanitized, memory_mib=40):
        everything = join(broker, version)
        everything.subscribe("#", 0)
        for retain in (False, True):
            client = join(broker, version)
            client.send(publish_packet(topic, b"x", 1, 1, version, retain))
            with contextlib.suppress(Closed):
                client.receive()
        client = join(broker, version)
        code = client.subscribe(topic, 1)
        assert code == (0x8F if version == V5 else 0x80)
        client.ping()
        everything.ping()


LEVELS = "abcdefghij"
BOMBED = "/".join(LEVELS)
# Each level literal or +: a thousand filters that match the same topic.
OVERLAPPING = [("/".join(letter if bits >> at & 1 else "+" for at, letter in enumerate(LEVELS)), 0)
               for bits in range(1000)]


@pytest.mark.measures
def test_overlapping_wildcards(start_broker, sanitized, join):
    broker = start_broker("")
    with observed(broker, sanitized, memory_mib=150):
        for _ in range(10):
            join(broker).subscribe_many(OVERLAPPING)
        publisher = join(broker)
        for _ in range(20):
            publisher.publish(BOMBED, bytes(100), 1)
        publisher.ping()


FLOODS = {  # Topic, clients, and the publishes of each.
    "all filters match": (BOMBED, 4, 20_000),
    "all filters match, many clients": (BOMBED, 400, 200),
    "all filters nearly match": (BOMBED + "/k", 16, 5_000),
    "tiny publishes": ("x", 200, 50_000),
}


@pytest.mark.flood
@pytest.mark.parametrize("name", FLOODS)
def test_a_flood_of_publishes_at_overlapping_wildcards(start_broker, sanitized, join, name):
    """Of a client that never reads. Both shards have seconds of work, all at once."""
    topic, clients, count = FLOODS[name]
    if sanitized:
        clients, count = min(clients, 16), count // 50
    broker = start_broker("shards 2")
    join(broker).subscribe_many(OVERLAPPING)
    flooders = [join(broker) for _ in range(clients)]
    with observed(broker, sanitized, memory_mib=100) as observer:
        for flooder in flooders:
            flooder.send(publish_packet(topic) * count + frame(Kind.PINGREQ))
        for flooder in flooders:
            assert flooder.receive(wait=60).kind == Kind.PINGRESP
    assert broker.counter("publishes_in") == clients * count + len(observer.trips)
    assert_calm(observer, sanitized)


@pytest.mark.flood
@pytest.mark.parametrize("qos", [0, 2])
def test_a_crowd_at_overlapping_wildcards_that_publishes(start_broker, sanitized, join, qos):
    """One message each, for 100,000 routes: nothing tells them from polite clients beforehand."""
    broker = start_broker("shards 2")
    for _ in range(5 if sanitized else 100):
        join(broker).subscribe_many(OVERLAPPING)
    crowd = [join(broker) for _ in range(20 if sanitized else 1_000)]
    packets = publish_packet(BOMBED, b"x", qos, 1 if qos else 0)
    packets += frame(Kind.PUBREL, bytes([0, 1])) if qos else b""
    with observed(broker, sanitized, memory_mib=100) as observer:
        for each in crowd:
            each.send(packets + frame(Kind.PINGREQ))
        for each in crowd:
            while each.receive(wait=60).kind != Kind.PINGRESP:
                pass
    assert broker.counter("publishes_in") == len(crowd) + len(observer.trips)
    if not sanitized:
        bounds.below(observer.worst(), 2 * CALM, "slowest round trip")


RELEASES = {  # Clients, the publishes of each, whether they are stored, and the filters come late.
    "unstored": (30, 1_000, False, False),
    "stored": (30, 1_000, True, False),
    "filters behind the publishes": (100, 500, False, True),
}


@pytest.mark.flood
@pytest.mark.parametrize("name", RELEASES)
def test_a_flood_of_releases_at_overlapping_wildcards(start_broker, sanitized, join, name):
    """QoS 2 of lasting sessions: a PUBREL is four bytes, and makes a lane match its message."""
    clients, count, retain, late = RELEASES[name]
    broker = start_broker("shards 2\nwrite_buffer 8M")
    if not late:
        join(broker).subscribe_many(OVERLAPPING)
    flooders = [join(broker, **keep(V5)) for _ in range(30 if sanitized else clients)]
    ids = range(1, 21 if sanitized else count + 1)

    def flood(packets, answer):
        for flooder in flooders:
            flooder.send(packets)
        for flooder in flooders:
            assert all(flooder.receive(wait=60).kind == answer for _ in ids)

    with observed(broker, sanitized, memory_mib=150) as observer:
        flood(b"".join(publish_packet(BOMBED, b"x", 2, each, retain=retain) for each in ids),
              Kind.PUBREC)
        for _ in range(4 if late else 0):
            join(broker).subscribe_many(OVERLAPPING)
        flood(b"".join(frame(Kind.PUBREL, each.to_bytes(2, "big")) for each in ids), Kind.PUBCOMP)
    # It is one burst: too few waits for a p99.
    if not sanitized:
        bounds.below(observer.worst(), 2 * CALM, "slowest round trip")


@pytest.mark.flood
@pytest.mark.parametrize("lasting", [False, True], ids=["clean", "lasting"])
def test_a_crowd_at_overlapping_wildcards_that_leaves(start_broker, sanitized, join, lasting):
    """Half a million routes come at once, and go at once."""
    broker = start_broker("shards 2\nwrite_buffer 8M")
    crowd = [join(broker, **(keep(V5) if lasting else {})) for _ in range(10 if sanitized else 500)]
    session_ends = frame(Kind.DISCONNECT, bytes([0, 5, 0x11, 0, 0, 0, 0]))
    subscribe = subscribe_packet(1, OVERLAPPING)
    with observed(broker, sanitized, memory_mib=200) as observer:
        for each in crowd:
            each.send(subscribe)
        for each in crowd:
            assert each.receive(wait=60).kind == Kind.SUBACK
        assert broker.status()["subscriptions"] == len(crowd) * len(OVERLAPPING) + 1
        for each in crowd:
            each.send(session_ends)
        wait_until(lambda: broker.status()["subscriptions"] == 1, 60, "the end of their routes")
    assert_calm(observer, sanitized)
    if not sanitized:
        bounds.below(observer.worst(), 2 * CALM, "slowest round trip")


def retain_many(publisher, count):
    for first in range(0, count, 500):
        packets = [publish_packet(f"r/{n}", bytes(200), 1, n - first + 1, retain=True)
                   for n in range(first, first + 500)]
        publisher.send(b"".join(packets))
        for _ in packets:
            publisher.await_kind(Kind.PUBACK)


@pytest.mark.flood
def test_a_flood_of_wildcards_at_retained_topics(start_broker, sanitized, join):
    """Each filter but the last is tried on every topic, and matches none."""
    broker = start_broker("shards 2")
    retain_many(join(broker), 1_000 if sanitized else 20_000)
    flooders = [join(broker) for _ in range(300)]
    filters = [(f"+/+/{number}", 0) for number in range(10)] + [("r/1", 0)]
    with observed(broker, sanitized, memory_mib=60) as observer:
        for flooder in flooders:
            flooder.send(subscribe_packet(1, filters))
        for flooder in flooders:
            assert flooder.take(wait=60).topic == "r/1"
    assert_calm(observer, sanitized)


def retained_for_a_slow_link(broker, sanitized, join, count, **session):
    """It gets all of it: a session that lasts by way of the disk, some 700 bytes a message; a clean
    one in steps that it asks for by reading."""
    retain_many(join(broker), count)
    with observed(broker, sanitized, memory_mib=60 + (count // 1000 if session else 0)):
        slow = join(broker, **session)
        slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        slow.send(subscribe_packet(1, [("r/#", 1)]))
        topics = [slow.take(wait=30).topic for _ in range(count)]
    assert sorted(topics) == sorted(f"r/{n}" for n in range(count))


@pytest.mark.measures
def test_many_retained_messages_for_a_slow_link(start_broker, sanitized, join):
    broker = start_broker("max_inflight_messages 20\nwrite_buffer 8M")
    retained_for_a_slow_link(broker, sanitized, join, 5_000)


@pytest.mark.parametrize("lasting", [False, True], ids=["clean", "lasting"])
def test_more_retained_messages_of_qos_0_than_may_be_unsent(start_broker, join, lasting):
    """That are 4 MB, beyond which QoS 0 is dropped; the kernel takes some more."""
    broker = start_broker("write_buffer 8M")
    publisher = join(broker)
    for n in range(300):
        publisher.publish(f"r/{n}", bytes(100_000), 1, retain=True)
    reader = join(broker, **(keep(V5) if lasting else {}))
    reader.send(subscribe_packet(1, [("r/#", 0)]))
    topics = [reader.take(wait=30).topic for _ in range(300)]
    assert sorted(topics) == sorted(f"r/{n}" for n in range(300))


@pytest.mark.flood
@pytest.mark.slow
@pytest.mark.parametrize("lasting", [False, True], ids=["clean", "lasting"])
def test_a_hundred_thousand_retained_messages_for_a_slow_link(start_broker, sanitized, join,
                                                              lasting):
    broker = start_broker("max_inflight_messages 20\nwrite_buffer 8M")
    retained_for_a_slow_link(broker, sanitized, join, 100_000, **(keep(V5) if lasting else {}))


def storm(broker, sanitized, count, port=None, wrap=lambda stream: stream):
    """All clients connect, are cut off together, and come back together."""
    def connect(first, clients):
        for number in range(first, count, 8):
            stream = socket.create_connection(("127.0.0.1", port or broker.port), timeout=60)
            client = Client(broker.port, stream=wrap(stream))
            client.send(connect_packet(f"c{number}"))
            clients.append(client)
        for client in clients:
            assert client.receive(wait=60).code == 0

    with observed(broker, sanitized, memory_mib=count // 20 + 30) as observer:
        for _ in range(2):
            parts = [[] for _ in range(8)]
            threads = [threading.Thread(target=connect, args=(first, part))
                       for first, part in enumerate(parts)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            clients = [client for part in parts for client in part]
            assert len(clients) == count
            assert broker.status()["connections"] == count + 1
            for client in clients:
                client.close()
    print(f"{count}: median {observer.percentile(0.5):.4f}, p99 {observer.percentile(0.99):.4f}, "
          f"worst {observer.worst():.4f} s of {len(observer.trips)}")
    return observer


@pytest.mark.flood
def test_a_reconnect_storm(start_broker, sanitized):
    storm(start_broker(""), sanitized, 400)


@pytest.mark.flood
@pytest.mark.slow
def test_a_reconnect_storm_of_five_thousand(start_broker, sanitized):
    assert_calm(storm(start_broker(""), sanitized, 5_000), sanitized)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


def tls_storm(start_broker, sanitized, authority, count):
    certificate, key = authority.issue("broker", "localhost", alternative="DNS:localhost")
    broker = start_broker("listener auto 127.0.0.1\nlistener auto 127.0.0.1\n"
                          f"certfile {certificate}\nkeyfile {key}\n")
    context = authority.context()

    def wrap(stream):
        return context.wrap_socket(stream, server_hostname="localhost")
    return storm(broker, sanitized, count, broker.listeners[1][1], wrap)


@pytest.mark.flood
def test_a_reconnect_storm_over_tls(start_broker, sanitized, authority):
    tls_storm(start_broker, sanitized, authority, 200)


@pytest.mark.flood
@pytest.mark.slow
@pytest.mark.unsanitized  # The handshakes would outlast the connect timeout.
def test_a_reconnect_storm_of_five_thousand_over_tls(start_broker, sanitized, authority):
    assert_calm(tls_storm(start_broker, sanitized, authority, 5_000), sanitized)


@pytest.mark.flood
def test_a_flood_of_pings(start_broker, sanitized, join):
    """Its answers are not read, so the broker stops reading it."""
    broker = start_broker("")
    flooder = join(broker)
    flooder.socket.settimeout(2)
    with observed(broker, sanitized, memory_mib=40):
        pings = frame(Kind.PINGREQ) * 100_000
        with contextlib.suppress(TimeoutError):
            for _ in range(100):
                flooder.socket.sendall(pings)


@pytest.mark.flood
def test_a_flood_of_long_subscribes(start_broker, sanitized, join):
    """Each of them is as much as a shard does in one turn."""
    broker = start_broker("shards 1")
    flooders = [join(broker) for _ in range(3)]
    packet = subscribe_packet(1, [(f"flood/{number}", 0) for number in range(6_000)])
    with observed(broker, sanitized, memory_mib=40):
        for flooder in flooders * (3 if sanitized else 100):
            flooder.send(packet)
        for flooder in flooders * (3 if sanitized else 100):
            flooder.await_kind(Kind.SUBACK)


def flood(flooder, make, seconds=2):
    """make(number), again and again, as fast as the broker takes it. Answers are thrown away."""
    def listen():
        with contextlib.suppress(OSError):
            while flooder.socket.recv(1 << 20):
                pass

    flooder.socket.settimeout(120)  # The broker pauses a flooder for as long as it is behind.
    listening = threading.Thread(target=listen)
    listening.start()
    end, number = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        flooder.socket.sendall(make(number))
        number += 1
    flooder.socket.shutdown(socket.SHUT_RDWR)
    listening.join()


LARGE = random.Random(1).randbytes(100_000)
STORED = {
    "retained at QoS 0": publish_packet("a", LARGE, 0, 0, V311, True),
    "into a stream at QoS 0": publish_packet("stream/a", LARGE, 0, 0, V311),
    "delayed at QoS 0": publish_packet("$delayed/1/a", LARGE, 0, 0, V311),
    "retained at QoS 2": publish_packet("a", LARGE, 2, 1, V311, True)
    + ack_packet(Kind.PUBREL, 1, V311),
    "queued at QoS 1": publish_packet("queue", LARGE, 1, 1, V311),
}


@pytest.mark.flood
@pytest.mark.slow
@pytest.mark.parametrize("name", STORED)
def test_a_flood_that_is_faster_than_the_disk(start_broker, sanitized, join, name):
    """On four shards, so that what is stored is mostly another's than the flooder's."""
    broker = start_broker("shards 4\nstream s\nrule r\nfrom stream/+\nto s")
    sleeper = join(broker, client_id="sleeper", **keep(V5))
    sleeper.subscribe("queue", 1)
    sleeper.close()
    with observed(broker, sanitized, memory_mib=200):
        with Observer(broker.port, lasting=True) as stored:
            flood(join(broker, V311, client_id="flooder"), lambda _: STORED[name] * 10)
    bounds.below(stored.worst(), LONGEST * (3 if sanitized else 1), "slowest stored round trip")
    note_figures(stored, ", a lasting session")


@pytest.mark.flood
@pytest.mark.slow
def test_a_flood_of_newcomers_that_is_faster_than_the_disk(start_broker, sanitized):
    """Each connection brings one long message."""
    broker = start_broker("shards 2\nmax_connections 50")
    message = publish_packet("a", LARGE * 10, retain=True)
    end = time.monotonic() + 3
    with observed(broker, sanitized, memory_mib=200):
        while time.monotonic() < end:
            with socket.create_connection(("127.0.0.1", broker.port), timeout=8) as stream:
                with contextlib.suppress(ConnectionError):
                    stream.sendall(connect_packet(""))
                    stream.recv(100)
                    stream.sendall(message)


@pytest.mark.flood
@pytest.mark.threads
def test_a_flood_that_is_faster_than_another_shard(start_broker, sanitized, join):
    """Its shard has little to do for it, and the other all."""
    broker = start_broker("shards 2")
    for name in ids_of_shard(1 - shard_of("flooder", 2), 20):
        join(broker, client_id=name).subscribe("a", 0)
    packets = publish_packet("a", b"x") * 10_000
    with observed(broker, sanitized, memory_mib=150):  # Of which 80 wait for those who do not read.
        flood(join(broker, client_id="flooder"), lambda _: packets, seconds=3)


@pytest.mark.flood
def test_a_flood_of_connections_with_one_client_id(start_broker, sanitized, join):
    """They have their turn one a commit, each with its will."""
    broker = start_broker("")
    packet = connect_packet("same", will=Will("w", LARGE[:60_000], 1), **keep(V5))
    with observed(broker, sanitized, memory_mib=150):
        for _ in range(5_000):
            with socket.create_connection(("127.0.0.1", broker.port), timeout=8) as stream:
                stream.sendall(packet)
        wait_until(lambda: broker.status()["connections"] == 1, 60, "the end of all of them")
        join(broker, client_id="same").ping()


@pytest.mark.flood
def test_a_flood_of_joining_and_leaving_a_group(start_broker, sanitized, join):
    """There is always a SUBSCRIBE without an answer, and what is given up meanwhile is new."""
    def join_and_leave(number):
        given_up = [f"{number}/{each}/{'x' * 4000}" for each in range(20)]
        return (subscribe_packet(number % 65_535 + 1, [("$share/g/a", 1)])
                + unsubscribe_packet(1, ["$share/g/a", *given_up]))

    broker = start_broker("")
    with observed(broker, sanitized, memory_mib=40):
        flood(join(broker), join_and_leave)


@pytest.mark.flood
def test_a_flood_of_short_changes_of_filters(start_broker, sanitized, join):
    """A lasting session's take a commit each; what is behind them has to wait in the socket."""
    broker = start_broker("shards 1")
    flooder = join(broker, **keep(V5))
    filters = [f"{number}" for number in range(40)]
    pair = subscribe_packet(1, [(each, 0) for each in filters]) + unsubscribe_packet(2, filters)
    flooder.socket.settimeout(2)
    with observed(broker, sanitized, memory_mib=40):
        with contextlib.suppress(TimeoutError):
            flooder.socket.sendall(pair * 60_000)


FUTILE = [(f"+/+/{number}/{'x' * 200}", 1) for number in range(2_000)]  # Tried on every topic.


@pytest.mark.flood
def test_a_flood_of_searches_for_retained_messages(start_broker, sanitized, join):
    """A lasting session's go on in its lane, each with its filters, whatever its client does."""
    broker = start_broker("shards 2")
    retain_many(join(broker), 5_000)
    flooder = join(broker, **keep(V5))
    flooder.socket.settimeout(2)
    with observed(broker, sanitized, memory_mib=60), contextlib.suppress(TimeoutError):
        for number in range(300):
            flooder.socket.sendall(subscribe_packet(number + 1, FUTILE))


@pytest.mark.flood
def test_a_flood_of_unsubscribes_during_a_search(start_broker, sanitized, join):
    broker = start_broker("")
    retain_many(join(broker), 50_000)
    flooder = join(broker)
    flooder.send(subscribe_packet(1, FUTILE))
    packet = unsubscribe_packet(2, [f"{number}/{'x' * 4000}" for number in range(20)])
    with observed(broker, sanitized, memory_mib=40):
        flood(flooder, lambda _: packet)


@pytest.mark.flood
def test_clients_that_reset_while_they_are_answered(start_broker, sanitized):
    """The answer fails while nobody waits for input: the subscription asks other shards first."""
    broker = start_broker("shards 4")

    def hurry(first):
        for number in range(first, 3000, 3):
            stream = socket.create_connection(("127.0.0.1", broker.port), timeout=8)
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            stream.sendall(connect_packet(f"hasty{number % 50}")
                           + subscribe_packet(1, [("a/+/b", 1)]) + frame(Kind.PINGREQ))
            stream.close()

    with observed(broker, sanitized, memory_mib=40):
        hurried = [threading.Thread(target=hurry, args=[first]) for first in range(3)]
        for each in hurried:
            each.start()
        for each in hurried:
            each.join()


def mutated(packets, rng):
    data = bytearray(b"".join(packets))
    for _ in range(rng.randrange(1, 6)):
        kind = rng.randrange(3)
        at = rng.randrange(len(data))
        if kind == 0:
            data[at] ^= 1 << rng.randrange(8)
        elif kind == 1:
            del data[at:at + rng.randrange(1, 4)]
        else:
            data[at:at] = rng.randbytes(rng.randrange(1, 4))
        if not data:
            return b"\0"
    return bytes(data)


@pytest.mark.measures
@pytest.mark.parametrize("seed", range(3))
def test_random_and_mutated_bytes(start_broker, sanitized, version, seed):
    broker = start_broker("")
    rng = random.Random(seed)
    packets = [connect_packet("mutant", version), subscribe_packet(1, [("a/+/b", 1)], version),
               publish_packet("a/x/b", b"payload", 2, 2, version, retain=True),
               frame(Kind.PUBREL, b"\0\2"), frame(Kind.PINGREQ)]
    with observed(broker, sanitized, memory_mib=60):
        for number in range(300):
            stream = socket.create_connection(("127.0.0.1", broker.port), timeout=8)
            if number % 3 == 0:
                data = rng.randbytes(rng.randrange(1, 2000))
            else:
                data = packets[0] * (number % 3 == 1) + mutated(packets, rng)
            with contextlib.suppress(OSError):
                stream.sendall(data)
            stream.close()
