"""Backpressure and fairness count what rules make of a message, and not its bytes on the wire."""
import gzip
import itertools
import json
import time

import pytest

import bounds
from cluster_actions import names_on
from command_devices import take_commands
from guarded_cars import verdict
from raw_mqtt import V5, Kind, publish_packet

SECTIONS = """stream logs

rule logs
from logs/+
compression auto
to logs
key ${topic[1]}

rule unwanted
from unwanted/+
compression auto
where log = 'wanted'
to logs

rule batches
from batches/+
compression auto
split samples
to $state
key ${topic[1]}
time ts

alert fast
when speed > 100
"""
LOG = gzip.compress(json.dumps({"log": "a" * 900_000}).encode())  # Of about 1 KB.


def send_burst(client, topic, payload, count):
    client.send(b"".join(publish_packet(topic, payload, 1, n) for n in range(1, count + 1)))


def await_burst(client, count):
    assert [client.expect(Kind.PUBACK, 60).code for _ in range(count)] == [0] * count


def batch(samples):
    return gzip.compress(json.dumps({"samples": samples}, separators=(",", ":")).encode())


def widen(client, name, values):
    wide = {f"{n:x}": 0 for n in range(values)}
    assert client.publish(f"batches/{name}", batch([{**wide, "ts": 1e9 * 1.7}]), 1).code == 0


def test_a_burst_is_expanded_only_as_fast_as_it_is_stored(start_broker, join):
    """Without the charge, the whole burst is expanded before the first PUBACK."""
    broker = start_broker("shards 1", SECTIONS)
    car = join(broker)
    car.send(b"".join(publish_packet("logs/a", LOG, 1, n) for n in range(1, 9)) + b"\xc0\x00")
    answers = [car.receive(60).kind for _ in range(9)]
    assert answers.index(Kind.PINGRESP) >= 7


@pytest.mark.measures
@pytest.mark.parametrize(("cars", "burst"), [(1, 60), (60, 1)])
def test_compression_times_burst_stays_within_the_memory_limit(start_broker, join, cars, burst):
    scale = 10 if bounds.enforced() else 1
    cars, burst = (cars * scale, 1) if cars > 1 else (1, burst * scale)
    broker = start_broker("memory_limit 150M\nshards 2" if bounds.enforced() else "", SECTIONS)
    clients = [join(broker) for _ in range(cars)]
    for client in clients:
        send_burst(client, f"logs/{client.client_id}", LOG, burst)
    for client in clients:
        await_burst(client, burst)
    bounds.below(broker.memory_kib("VmHWM") // 1024, 150, "peak memory in MiB")


@pytest.mark.measures
@pytest.mark.long
def test_expanded_bytes_count_while_they_wait_for_another_node(start_cluster, join):
    front, leader, _ = nodes = start_cluster("shards 1", SECTIONS)
    clients = [join(front) for _ in range(300)]
    for client, name in zip(clients, names_on(leader, "car", 300), strict=True):
        send_burst(client, f"logs/{name}", LOG, 1)
    for client in clients:
        await_burst(client, 1)
    for node in nodes:
        bounds.below(node.memory_kib("VmHWM") // 1024, 400, "peak memory in MiB")


@pytest.mark.measures
@pytest.mark.long
@pytest.mark.parametrize("topic", ["unwanted/a", "batches/a"])
def test_a_costly_burst_stalls_another_client_only_for_a_moment(start_broker, join, topic):
    broker = start_broker("shards 1", SECTIONS)
    car, other, now = join(broker), join(broker), time.time()
    widen(car, "a", 4_000)
    samples = [{"speed": None if n % 2 else 1, "ts": now - 600 + n / 10} for n in range(6_000)]
    payload, count = (LOG, 1_000) if topic == "unwanted/a" else (batch(samples), 20)
    send_burst(car, topic, payload, count)
    slowest = 0
    for _ in range(10):
        began = time.monotonic()
        other.ping()
        slowest = max(slowest, time.monotonic() - began)
    await_burst(car, count)
    bounds.below(slowest, 0.5, "the slowest PINGRESP in seconds")


def test_a_wide_state_takes_the_newest_samples_of_a_long_batch(start_broker, join):
    broker = start_broker("", SECTIONS)
    car, now = take_commands(join(broker, V5, "car")), time.time()
    widen(car, "car", 3_997)
    samples = [{"speed": n % 2, "ts": now - 60 + n / 10} for n in range(501)]
    samples[0]["gear"] = "P"
    assert car.publish("batches/car", batch(samples), 1).code == 0

    (letter,) = broker.records("dead-letter")
    assert "a state of 4000 values takes only the newest 500 samples" in letter["note_text"]
    assert "gear" not in broker.get("/v1/devices/car/state")["reported"]
    assert verdict(broker, car) == "sent"


@pytest.mark.measures
def test_each_sample_searches_a_wide_state_once_for_its_position(start_broker, join):
    broker = start_broker("shards 1", SECTIONS + "\ntrip drive\nbegin speed > 5\nfor 5m\n")
    car, now = join(broker), time.time()
    widen(car, "car", 3_000)
    unpaired = {"".join(name): 1 for name in itertools.product("lL", "aA", "tT", "iI", ["tude"])}
    fix = {"gps": {"lat": 37.5, "lon": 127.5}, "ts": now - 700}
    assert car.publish("batches/car", batch([{**unpaired, **fix}]), 1).code == 0
    before = broker.cpu_seconds()
    send_burst(car, "batches/car", batch([{"speed": 50, "ts": now - n} for n in range(600)]), 1)
    await_burst(car, 1)
    bounds.below(broker.cpu_seconds() - before, 0.2, "the batch's CPU time in seconds")
    assert broker.records("dead-letter") == []
    assert broker.get("/v1/devices/car")["position"]["lon"] == 127.5
