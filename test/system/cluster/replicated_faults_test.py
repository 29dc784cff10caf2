"""A replicated cluster on machines of its own goes through faults in a random order, under clients
that keep going. Nothing acknowledged is lost, each publisher's order holds, the record set is
linearizable, and Kafka gets each record once."""
import collections
import contextlib
import os
import random
import signal
import time

import pytest

from kafka_checks import await_drained
from kafka_server import Wire
from narud_network import Lan, Network
from narud_server import let_pass, wait_until
from other_travellers import others
from record_writers import RecordWriters
from replicated_cluster import await_settled, replication_of, wipe

MINUTES = float(os.environ.get("NARU_FAULT_MINUTES", "30"))
IS_LONG = os.environ.get("NARU_TEST_MODE") == "long"
NUMBERS = (1, 2, 3)
SINK = """
stream sent

rule sent
from to/+
to sent
key ${{topic[1]}}

sink kafka main
from sent
brokers {brokers}
topic {topic}
exactly_once true
"""


@contextlib.contextmanager
def killed(lan, node):
    node.kill9()
    yield
    node.start()


@contextlib.contextmanager
def wiped(lan, node):
    wipe(node)
    yield
    node.start()


@contextlib.contextmanager
def frozen(lan, node):
    node.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def isolated(lan, node):
    lan.split([node.number], [number for number in NUMBERS if number != node.number])
    wait_until(lambda: not replication_of(node)["has_majority"], 30, "the partition")
    assert node.api("GET", "/v1/health/ready")[0] == 503
    yield
    lan.network.heal()


@contextlib.contextmanager
def deaf(lan, node):
    for number in NUMBERS:
        if number != node.number:
            lan.network.deafen(node.number, number)
    yield
    lan.network.heal()


FAULTS = (killed, wiped, frozen, isolated, deaf)


@contextlib.contextmanager
def kafka_sink(lan, kafka, topic):
    """No fault cuts a node off from Kafka, so a deposed leader can still write to it."""
    with contextlib.ExitStack() as wires:
        for node in lan.nodes:
            node.sections += SINK.format(brokers=kafka.address, topic=topic)
            if isinstance(lan.network, Network):
                wire = Wire(kafka.address, lan.network.listen(node.number, kafka.port))
                wires.callback(wire.close)
        yield


def check_kafka(records, senders):
    """A sender's retry is a record of its own, with the next sequence number of its key."""
    by_key = collections.defaultdict(list)
    for record in records:
        by_key[record["key"]].append(record)
    for sender in senders:
        own = by_key[sender.client_id]
        assert [int(each["headers"]["sequence"]) for each in own] == list(range(1, len(own) + 1))
        first = list(dict.fromkeys(int(each["payload"]) for each in own))
        assert first[:len(sender.acknowledged)] == sender.acknowledged


def go_on(travellers, healthy):
    try:
        travellers.go_on(seconds=60)
    except AssertionError:
        for node in healthy:
            print(node.number, replication_of(node), node.status()["problems"], [
                lane for lane in node.get("/v1/lanes")["lanes"] if len(lane["in_sync"]) != 2])
        raise


@pytest.mark.smoke
def test_faults_in_a_random_order(servers, kafka, unique, start_travellers, request):
    choices = random.Random(32)
    topic = kafka.create_topic(unique("faults"))
    with contextlib.closing(Lan(len(NUMBERS))) as lan, kafka_sink(lan, kafka, topic):
        servers.extend(lan.nodes)
        lan.start()
        travellers = start_travellers(lan.nodes, pairs=6, others=others(lan.nodes))
        travellers.go_on()
        writers = RecordWriters(lan.nodes).start()
        request.addfinalizer(writers.close)
        end = time.monotonic() + MINUTES * 60
        rounds = 0
        while time.monotonic() < end if IS_LONG else rounds == 0:
            for fault in choices.sample(FAULTS, len(FAULTS)) if IS_LONG else [isolated]:
                node = choices.choice(lan.nodes)
                print(f"{time.strftime('%T')} node {node.number} is {fault.__name__}", flush=True)
                with fault(lan, node):
                    go_on(travellers, [each for each in lan.nodes if each is not node])
                    let_pass(choices.uniform(0, 5) if IS_LONG else 0)
                await_settled(lan.nodes)
            rounds += 1
        writes = writers.finish()
        assert writes["ok"]
        print(f"{rounds} rounds; record writes: {writes};", travellers.finish(is_replicated=True))
        await_drained(lan.nodes[0])
        records = kafka.records(topic, "-X", "isolation.level=read_committed")
        check_kafka(records, travellers.senders)
        print(f"{len(records)} records in Kafka")
