"""One node sends more than another gets done: it is slowed down, and nothing is overtaken."""
import contextlib
import random
import time

import pytest

import bounds
from narud_cluster import UnreplicatedCluster
from narud_server import ids_of_shard, slow_acl, wait_until
from raw_mqtt import V5, Kind, publish_packet, subscribe_packet
from stopped_thread import Stopped

pytestmark = pytest.mark.unsanitized

MIB = 1024
TINY = publish_packet("a", b"x") * 10_000
LONG = random.Random(1).randbytes(10_000)


@pytest.fixture
def start_pair(servers):
    """Two nodes of two shards each. What a shard forwards comes to that of the same number."""
    with contextlib.ExitStack() as stack:
        def start(settings, sections=""):
            pair = stack.enter_context(
                contextlib.closing(UnreplicatedCluster(2, f"shards 2\n{settings}", sections)))
            servers.extend(pair.nodes)
            return pair.start().nodes
        yield start


def flood(flooder, packets, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        flooder.send(packets)


def subscribe_behind_flood(client, topic):
    client.send(subscribe_packet(1, [(topic, 1)]))
    client.await_kind(Kind.SUBACK, 30)


def assert_it_goes_on(join, near, far):
    reader = join(far, V5)
    subscribe_behind_flood(reader, "after")
    join(near, V5).publish("after", "the flood", 1)
    assert reader.take(30).payload == b"the flood"
    assert "hangs" not in near.log()


@pytest.mark.flood
def test_a_flood_that_one_shard_passes_on_to_a_slower_one(start_pair, join, tmp_path):
    near, far = start_pair(slow_acl(tmp_path))
    for name in ids_of_shard(1, 10):
        join(far, V5, name).subscribe("a", 0)
    before = far.memory_kib()
    flood(join(near, V5, *ids_of_shard(0, 1)), TINY, 3)
    # Up to 80 for who does not read.
    bounds.below(far.memory_kib("VmHWM") - before, 120 * MIB, "growth in KiB")
    assert_it_goes_on(join, near, far)


@pytest.fixture
def streaming(start_pair, join):
    """A flooder, its node, and the other, which stores what it publishes to stream/a."""
    nodes = start_pair("write_buffer 8M", "stream s\nrule r\nfrom stream/+\nto s")
    with contextlib.closing(join(nodes[0], V5, "flooder")) as first:
        first.publish("stream/a", "which of them stores it?", 1)
    near, far = sorted(nodes, key=lambda node: node.counter("stream_records"))
    return join(near, V5, "flooder"), near, far


@pytest.mark.flood
def test_a_flood_that_is_faster_than_the_disk_of_another_node(streaming, join):
    flooder, near, far = streaming
    before = far.memory_kib()
    flood(flooder, publish_packet("stream/a", LONG) * 100, 3)
    bounds.below(far.memory_kib("VmHWM") - before, 120 * MIB, "growth in KiB")
    assert far.counter("stream_records") > 100
    assert_it_goes_on(join, near, far)


@pytest.mark.flood
def test_a_disk_that_hangs_stops_nothing_that_is_not_stored(streaming, join):
    flooder, near, far = streaming
    reader, publisher = join(far, V5), join(near, V5)
    reader.subscribe("live", 1)
    with Stopped(far.process, "naru-commit"):
        def is_behind():
            flooder.send(publish_packet("stream/a", LONG) * 100)
            return far.memory_kib() > before + 40 * MIB

        before = far.memory_kib()
        wait_until(is_behind, 30, "more than the disk has room for")
        for _ in range(200):  # More than a link has room for.
            publisher.publish("live", LONG * 10, 1)
            assert reader.take().payload == LONG * 10
        subscribe_behind_flood(publisher, "another")


def test_a_retained_message_behind_a_flood_is_found(start_pair, join, tmp_path):
    """Its copy waits in the shard that has the flood, which another asks for it."""
    near, far = start_pair(slow_acl(tmp_path))
    flooder, *names = ids_of_shard(0, 11)
    for name in names:
        join(far, V5, name).subscribe("a", 0)
    topic, = ids_of_shard(0, 1)  # Topics are dealt out as client ids are.
    publisher, reader = join(near, V5, flooder), join(far, V5, *ids_of_shard(1, 1))
    publisher.send(TINY)
    publisher.publish(topic, "kept", 1, retain=True)
    subscribe_behind_flood(reader, topic)
    assert reader.take(30).payload == b"kept"
