"""A recreated topic has a new id, which corrupts the memory of librdkafka 2.4 to 2.8."""
import signal

import pytest

from kafka_checks import SOURCE, TO_CARS, await_drained, check, sections, send, source
from narud_server import let_pass, wait_until

METADATA_REFRESH_SECONDS = 10


@pytest.fixture(autouse=True)
def overwrite_freed_memory(monkeypatch):
    monkeypatch.setenv("GLIBC_TUNABLES", "glibc.malloc.tcache_count=0:glibc.malloc.perturb=165")


def recreate_unseen(kafka, topic, brokers):
    for broker in brokers:
        broker.send_signal(signal.SIGSTOP)
    kafka.recreate_topic(topic)
    for broker in brokers:
        broker.send_signal(signal.SIGCONT)


def test_sources_survive_a_new_topic_id(kafka, unique, start_broker):
    """One of the two has no partition."""
    topic = kafka.create_topic(unique("recreated"), 1)
    text = SOURCE.format(brokers=kafka.address, topic=topic, more=TO_CARS)
    brokers = [start_broker("", text) for _ in range(2)]

    def deliver(total):
        kafka.write(topic, [("a", total)])
        wait_until(lambda: sum(source(each)["published"] for each in brokers) == total, 60)

    wait_until(lambda: all(source(each)["state"] == "receiving" for each in brokers), 60)
    deliver(1)
    for total in 2, 3:
        recreate_unseen(kafka, topic, brokers)
        deliver(total)
    for broker in brokers:
        assert broker.terminate() == 0


@pytest.mark.parametrize("more", ["", "exactly_once true"])
def test_a_sink_survives_a_new_topic_id(kafka, unique, start_broker, join, more):
    topic = kafka.create_topic(unique("recreated"), 1)
    broker = start_broker("", sections(kafka, topic, more))
    car = join(broker)
    send(car, "a", range(4))
    await_drained(broker)
    recreate_unseen(kafka, topic, [broker])
    let_pass(METADATA_REFRESH_SECONDS + 1)
    send(car, "a", range(4, 8))
    await_drained(broker)
    check(kafka.records(topic), {"a": range(4, 8)})
    assert broker.terminate() == 0
