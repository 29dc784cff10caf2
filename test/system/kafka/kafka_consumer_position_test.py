"""A source publishes each record once when Kafka assigns offsets a second time."""
import os
import signal

import pytest

from kafka_checks import SOURCE, TO_CARS, source
from narud_server import wait_until
from raw_mqtt import V5, keep


class Inbox:
    """A topic with one partition, a source that reads it, and a car that gets its records."""

    def __init__(self, kafka, topic, start_broker, join):
        self.kafka, self.topic, self.join = kafka, kafka.create_topic(topic, 1), join
        self.broker = start_broker(
            "", SOURCE.format(brokers=kafka.address, topic=topic, more=TO_CARS))
        self.connect().subscribe("cars/a/inbox", 1)

    def connect(self):
        self.car = self.join(self.broker, V5, "car", **keep(V5))
        return self.car

    def write(self, numbers, *options):
        self.kafka.write(self.topic, [("a", number) for number in numbers], *options)

    def expect(self, numbers):
        for number in numbers:
            assert int(self.car.take(60).payload) == number

    def deliver(self, numbers):
        published = source(self.broker)["published"] + len(numbers)
        self.write(numbers)
        self.expect(numbers)
        await_published(self.broker, published)


def await_published(broker, count):
    wait_until(lambda: source(broker)["published"] >= count, 60, f"{count} publishes")


def truncations(broker):
    return [each for each in broker.status()["warnings"] if "truncated" in each]


def await_truncation(broker, text):
    assert text in wait_until(lambda: truncations(broker), 60, "the warning")[0]
    assert "source_truncated" in broker.log()


@pytest.fixture
def new_inbox(kafka, unique, start_broker, join):
    return lambda: Inbox(kafka, unique("position"), start_broker, join)


def test_kafka_loses_its_last_records(kafka, new_inbox):
    """The cases share one restart of Kafka."""
    inboxes = running, paused, stopped, transactional = [new_inbox() for _ in range(4)]
    sizes = {}
    for inbox in inboxes:
        inbox.deliver(range(300))
        sizes[inbox.topic] = kafka.log_segment(inbox.topic).stat().st_size
        inbox.deliver(range(300, 450 if inbox is stopped else 305))
        inbox.car.disconnect()
    paused.broker.send_signal(signal.SIGSTOP)
    for inbox in stopped, transactional:
        inbox.broker.terminate()
    kafka.stop()
    for topic, size in sizes.items():
        os.truncate(kafka.log_segment(topic), size)
    kafka.start()

    new = range(1000, 1200)
    paused.write(new)
    paused.broker.send_signal(signal.SIGCONT)
    stopped.write(new)
    # The transaction marker takes the offset of the last record that was read.
    transactional.write(new[:4], "-m", "50", "-X", f"transactional.id={transactional.topic}")
    transactional.write(new[4:])
    for inbox in stopped, transactional:
        inbox.broker.start()
    await_truncation(running.broker, "from offset 305 to 300")
    running.write(new)
    for inbox in inboxes:
        inbox.connect()
        inbox.expect(new)
        await_truncation(inbox.broker, "to 300")


@pytest.mark.parametrize("count", [3, 10, pytest.param(20, marks=pytest.mark.smoke)])
def test_a_topic_is_recreated_while_the_source_is_paused(kafka, new_inbox, count):
    inbox = new_inbox()
    inbox.deliver(range(10))
    inbox.broker.send_signal(signal.SIGSTOP)
    kafka.recreate_topic(inbox.topic)
    inbox.write(range(100, 100 + count))
    inbox.broker.send_signal(signal.SIGCONT)
    inbox.expect(range(100, 100 + count))
    inbox.deliver([200])


@pytest.mark.parametrize("offset", [0, 250, 300, 305])
def test_an_offset_without_metadata_is_followed(kafka, unique, start_broker, offset):
    """An operator's reset has none."""
    topic = kafka.create_topic(unique("reset"), 1)
    kafka.write(topic, [("a", number) for number in range(300)])
    wait_until(lambda: kafka.commit_offset(topic, topic, offset), 60, "the reset")
    broker = start_broker("", SOURCE.format(brokers=kafka.address, topic=topic, more=TO_CARS))
    if offset > 300:
        await_truncation(broker, "from offset 305 to 300")
    kafka.write(topic, [("not+valid", "last")])
    wait_until(lambda: source(broker)["dead_letters"] == 1, 60, "the last record")
    unread = max(0, 300 - offset)
    await_published(broker, unread)
    assert source(broker)["published"] == unread
    assert bool(truncations(broker)) == (offset > 300)
