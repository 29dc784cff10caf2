"""The queue of a client that never returns takes disk space, and hardly any memory."""

import os
import struct

import bounds
import pytest
from cluster_actions import number_of
from narud_server import wait_until
from raw_mqtt import V5, V311, Kind, ack_packet, keep, publish_packet
from replicated_cluster import await_leaders

STEP = 1000  # Publishes that are sent together.


def leave_session(join, broker, client_id):
    client = join(broker, V311, client_id, **keep(V311))
    client.subscribe("home/#", 1)
    client.disconnect()


def publish_numbers(sensor, count, in_flight=STEP):
    """Reads the PUBACKs as bytes, since parsing each would take most of the time."""
    heads = [publish_packet("home/sensor", bytes(8), 1, n + 1, V311)[:-8] for n in range(STEP)]
    acks = b"".join(ack_packet(Kind.PUBACK, n + 1, V311) for n in range(STEP))
    sensor.socket.settimeout(60)
    with sensor.socket.makefile("rb") as answers:
        def send(first):
            packets = (head + struct.pack(">Q", n) for n, head in enumerate(heads, first))
            sensor.send(b"".join(packets))

        ahead = min(count, in_flight)
        for first in range(0, ahead, STEP):
            send(first)
        for first in range(ahead, count + ahead, STEP):
            assert answers.read(len(acks)) == acks
            if first < count:
                send(first)


def take_numbers(client, numbers):
    for number in numbers:
        assert client.take(60).payload == struct.pack(">Q", number)


def has_page_file(broker):
    def target(name):
        try:
            return os.readlink(f"/proc/{broker.process.pid}/fd/{name}")
        except FileNotFoundError:
            return ""
    files = map(target, os.listdir(f"/proc/{broker.process.pid}/fd"))
    return f"{broker.data}/pages (deleted)" in files


@pytest.mark.core
def test_a_long_queue_is_whole_after_a_crash_and_then_frees_its_pages(own_broker, join):
    leave_session(join, own_broker, "phone")
    publish_numbers(join(own_broker, V311), 3 * STEP)
    assert has_page_file(own_broker)
    own_broker.crash_and_restart()
    assert has_page_file(own_broker)
    take_numbers(join(own_broker, V311, "phone", **keep(V311)), range(3 * STEP))
    wait_until(lambda: not has_page_file(own_broker), 30)


def test_a_long_queue_is_whole_after_a_change_of_leader(start_cluster, join):
    nodes = start_cluster()
    leave_session(join, nodes[0], "phone")
    publish_numbers(join(nodes[0], V311), 3 * STEP)
    wait_until(lambda: all(map(has_page_file, nodes)), 30)
    lane = nodes[0].session("phone")["lane"]
    number = nodes[0].get("/v1/lanes")["lanes"][lane]["node"]
    leader = next(node for node in nodes if number_of(node) == number)
    leader.kill9()
    others = [node for node in nodes if node is not leader]
    await_leaders(others)
    take_numbers(join(others[0], V311, "phone", **keep(V311)), range(3 * STEP))


@pytest.mark.unsanitized
@pytest.mark.flood
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("sessions, messages, in_flight",
                         [(20, 200_000, STEP), (1, 10_000_000, 4 * STEP)])
def test_a_pi_keeps_long_queues_and_still_takes_clients(
        start_broker, join, sessions, messages, in_flight):
    broker = start_broker("profile pi\ncommit_interval 2ms")
    for number in range(sessions):
        leave_session(join, broker, f"phone{number}")
    publish_numbers(join(broker, V311, keep_alive=0), messages, in_flight)
    for _ in range(2):
        assert broker.status()["problems"] == []
        assert broker.session("phone0")["queued"] == messages
        plug = join(broker, V5)
        plug.subscribe("cmnd/plug/POWER", 0)
        plug.publish("cmnd/plug/POWER", b"ON")
        assert plug.take().payload == b"ON"
        print(f"{broker.memory_kib('RssAnon')} KiB without files, {broker.memory_kib()} KiB in all")
        bounds.below(broker.memory_kib("RssAnon"), 40 * 1024, "KiB without file-backed pages")
        broker.kill9()
        wait_until(broker.launch().port_file.exists, 600, "the recovery")
        broker.wait_for_ports()
    take_numbers(join(broker, V311, "phone0", **keep(V311)), range(100_000))
    assert broker.status()["problems"] == []
