"""A sink that delivers exactly once: who reads what is committed sees each record once, whatever
was refused, and whoever took the sink's place."""
import json
import subprocess

import pytest

from kafka_checks import await_drained, check, sections, send, sink
from narud_server import wait_until

ONCE = "exactly_once true\ncompression none"


@pytest.fixture
def start_sink(start_broker):
    def start(kafka, topic, more=""):
        return start_broker("", sections(kafka, topic, f"{ONCE}\n{more}"))
    return start


def committed(kafka, topic):
    return kafka.records(topic, "-X", "isolation.level=read_committed")


@pytest.mark.smoke
def test_records_of_several_topics_arrive_once_over_restarts(kafka, start_sink, join, unique):
    stem = unique("kind")
    for kind in "log", "boot":
        kafka.create_topic(f"{stem}-{kind}")
    broker = start_sink(kafka, stem + "-${type}")
    for turn in range(4):
        car = join(broker)
        for number in range(turn * 100, turn * 100 + 100):
            kind = "boot" if number % 10 == 0 else "log"
            car.publish_unanswered("report/a", json.dumps({"n": number, "type": kind}))
        for _ in range(100):
            car.receive()
        broker.restart() if turn % 2 else broker.crash_and_restart()
    await_drained(broker)
    logs = [number for number in range(400) if number % 10 != 0]
    assert check(committed(kafka, f"{stem}-log"), {"a": logs}) == 0
    assert check(committed(kafka, f"{stem}-boot"), {"a": range(0, 400, 10)}) == 0


@pytest.mark.parametrize("who_knows", ["narud", "kafka"])
def test_refused_records_are_dead_letters_and_repeat_nothing(kafka, start_sink, join, unique,
                                                             who_knows):
    ours, theirs = (3000, 1_000_000) if who_knows == "narud" else (1_000_000, 3000)
    topic = kafka.create_topic(unique("refused"), 1, max_message_bytes=theirs)
    broker = start_sink(kafka, topic, f"max_record_size {ours}")
    unfit = [3, 4, 20, 58]
    car = join(broker)
    for number in range(60):
        filler = "x" * (5000 if number in unfit else 10)
        car.publish_unanswered("report/a", json.dumps({"n": number, "filler": filler}))
    for _ in range(60):
        car.receive()
    await_drained(broker)
    fit = [number for number in range(60) if number not in unfit]
    assert check(committed(kafka, topic), {"a": fit}) == 0
    letters = broker.records("dead-letter")
    assert [json.loads(each["payload"])["n"] for each in letters] == unfit


def test_who_takes_the_place_of_a_sink_is_told_of(kafka, start_sink, join, unique):
    """Kafka lets one producer of a name write; a copy of the store makes a second."""
    topic, other = kafka.create_topic(unique("fenced")), kafka.create_topic(unique("other"), 1)
    broker = start_sink(kafka, topic)
    send(join(broker), "a", range(10))
    await_drained(broker)
    name = f"naru-main@reports-{broker.status()['node']['id']}"
    subprocess.run(["kcat", "-P", "-b", kafka.address, "-t", other, "-X",
                    f"transactional.id={name}"], input=b"x\n", check=True, capture_output=True)
    send(join(broker), "a", range(10, 20))
    wait_until(lambda: "another narud is running with a copy of this store" in broker.log(), 20,
               "the reason in the log")
    await_drained(broker)
    assert sink(broker)["state"] == "delivering"
    assert check(committed(kafka, topic), {"a": range(20)}) == 0
