"""Kafka accepts any sequence number from a producer that a partition has no state for
(KAFKA-15591). If it refuses the first batch, no later batch may take that batch's place."""
import json

import pytest

from kafka_checks import await_drained, await_state, check, sections, sink
from kafka_relay import NO_ERROR, NOT_LEADER_OR_FOLLOWER, ProduceRelay
from narud_server import let_pass, wait_until

KEY = "d"  # Belongs to partition 1 of 2.
ONE_RECORD_PER_BATCH = "max_record_size 3000\ncompression none"
METADATA_REFRESH_SECONDS = 10
PROOF_LIFETIME_SECONDS = 1  # See broker/sink/kafka/partition_probes.hpp.
MODES = pytest.mark.parametrize("mode", ["", "exactly_once true"],
                                ids=["at_least_once", "exactly_once"])


@pytest.fixture
def topic(kafka, unique):
    return kafka.create_topic(unique("first"), 1)


@pytest.fixture
def start_sink(kafka, topic, start_broker):
    def start(mode=""):
        text = sections(kafka, topic, f"{ONE_RECORD_PER_BATCH}\n{mode}")
        return start_broker("", text.replace(kafka.address, kafka.wire.address))
    return start


def publish(car, numbers):
    for number in numbers:
        car.publish_unanswered(f"report/{KEY}", json.dumps({"n": number, "filler": "x" * 2000}), 1)
    for _ in numbers:
        car.receive()


def deliver_with_new_producer(broker, car, numbers):
    """The producer finds all records at its start, and puts them into one transaction."""
    broker.api("POST", "/v1/sinks/main/pause")
    await_state(broker, "paused")
    publish(car, numbers)
    broker.api("POST", "/v1/sinks/main/resume")
    await_drained(broker)


def committed(kafka, topic):
    return kafka.records(topic, "-X", "isolation.level=read_committed")


@pytest.mark.smoke
@MODES
def test_a_refused_first_batch_arrives_first(kafka, topic, start_sink, join, mode):
    broker = start_sink(mode)
    relay = kafka.wire.relay = ProduceRelay(topic, NOT_LEADER_OR_FOLLOWER)
    deliver_with_new_producer(broker, join(broker), range(4))
    assert not relay.codes
    assert check(committed(kafka, topic), {KEY: range(4)}) == 0
    assert sink(broker)["delivered"] == 4


@MODES
def test_the_first_batch_of_a_recreated_producer(kafka, topic, start_sink, join, mode):
    broker = start_sink(mode)
    car = join(broker)
    deliver_with_new_producer(broker, car, range(4))
    relay = kafka.wire.relay = ProduceRelay(topic, NOT_LEADER_OR_FOLLOWER)
    deliver_with_new_producer(broker, car, range(4, 8))
    assert not relay.codes
    assert check(committed(kafka, topic), {KEY: range(8)}) == 0


def test_the_first_batch_of_a_new_partition(kafka, topic, start_sink, join):
    broker = start_sink()
    car = join(broker)
    deliver_with_new_producer(broker, car, range(4))
    kafka.grow_topic(topic, 2)
    let_pass(METADATA_REFRESH_SECONDS + 3)
    relay = kafka.wire.relay = ProduceRelay(topic, NOT_LEADER_OR_FOLLOWER)
    publish(car, range(4, 8))
    await_drained(broker)
    assert not relay.codes
    records = sorted(committed(kafka, topic), key=lambda record: record["partition"])
    assert check(records, {KEY: range(8)}) == 0
    assert records[-1]["partition"] == 1


def test_the_first_batch_of_a_recreated_topic(kafka, topic, start_sink, join):
    broker = start_sink()
    car = join(broker)
    deliver_with_new_producer(broker, car, range(4))
    kafka.delete_topic(topic)
    kafka.create_topic(topic, 1)
    let_pass(PROOF_LIFETIME_SECONDS)
    relay = kafka.wire.relay = ProduceRelay(topic, NOT_LEADER_OR_FOLLOWER)
    publish(car, range(4, 8))
    wait_until(lambda: not relay.codes, 60, "the refusal")
    await_drained(broker)
    assert check(committed(kafka, topic), {KEY: range(4, 8)}) == 0


def test_a_first_batch_that_was_overtaken_is_sent_again(kafka, topic, start_sink, join):
    """The partition acknowledges two records and has no state right afterwards, as if its topic
    was recreated under load. The order is lost then, but no record that follows is."""
    broker = start_sink()
    relay = kafka.wire.relay = ProduceRelay(topic, NO_ERROR, NO_ERROR, NOT_LEADER_OR_FOLLOWER)
    deliver_with_new_producer(broker, join(broker), range(6))
    assert not relay.codes
    arrived = {json.loads(record["payload"])["n"] for record in committed(kafka, topic)}
    assert arrived >= {2, 3, 4, 5}
