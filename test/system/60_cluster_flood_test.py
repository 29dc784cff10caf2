"""One node sends more than another gets done: it is slowed down, and nothing is overtaken."""
import contextlib
import random
import time

import pytest

from narud_cluster import Cluster
from narud_server import ids_of_shard, slow_acl
from raw_mqtt import V5, publish_packet

MIB = 1024
TINY = publish_packet("a", b"x") * 10_000


@pytest.fixture
def start_pair(servers):
    """Two nodes of two shards each. What a shard forwards comes to that of the same number."""
    with contextlib.ExitStack() as stack:
        def start(settings, sections=""):
            pair = stack.enter_context(
                contextlib.closing(Cluster(2, f"shards 2\n{settings}", sections)))
            servers.extend(pair.nodes)
            return pair.start().nodes
        yield start


def flood(flooder, packets, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        flooder.send(packets)


def assert_it_goes_on(join, near, far):
    reader = join(far, V5)
    reader.subscribe("after", 1)
    join(near, V5).publish("after", "the flood", 1)
    assert reader.take(30).payload == b"the flood"
    assert "hangs" not in near.log()


@pytest.mark.unsanitized
def test_a_flood_that_one_shard_passes_on_to_a_slower_one(start_pair, join, tmp_path):
    near, far = start_pair(slow_acl(tmp_path))
    for name in ids_of_shard(1, 10):
        join(far, V5, name).subscribe("a", 0)
    before = far.memory_kib()
    flood(join(near, V5, *ids_of_shard(0, 1)), TINY, 3)
    assert far.memory_kib("VmHWM") - before < 120 * MIB  # Up to 80 for who does not read.
    assert_it_goes_on(join, near, far)


@pytest.mark.unsanitized
def test_a_flood_that_is_faster_than_the_disk_of_another_node(start_pair, join):
    nodes = start_pair("write_buffer 8M", "stream s\nrule r\nfrom stream/+\nto s")
    join(nodes[0], V5, "flooder").publish("stream/a", "which of them stores it?", 1)
    near, far = sorted(nodes, key=lambda node: node.counter("stream_records"))
    before = far.memory_kib()
    packets = publish_packet("stream/a", random.Random(1).randbytes(10_000)) * 100
    flood(join(near, V5, "flooder"), packets, 3)
    assert far.memory_kib("VmHWM") - before < 120 * MIB
    assert far.counter("stream_records") > 100
    assert_it_goes_on(join, near, far)


@pytest.mark.threads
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
    reader.subscribe(topic, 1)
    assert reader.take(30).payload == b"kept"
