"""A source as a Kafka consumer: its group membership, the offsets that hold no record for it, and
its speed."""
import signal
import subprocess
import time

import pytest

import bounds
from kafka_checks import SOURCE, TO_CARS, source
from narud_server import UnixConnection, let_pass, wait_until
from raw_mqtt import V5, keep
from stopped_thread import Stopped

CHECK_SECONDS = 2  # librdkafka checks max.poll.interval.ms once a second.


@pytest.fixture
def topic(kafka, unique):
    return kafka.create_topic(unique("consumed"), 1)


@pytest.fixture
def start_source(kafka, topic, start_broker):
    def start(more=""):
        text = SOURCE.format(brokers=kafka.address, topic=topic, more=f"{TO_CARS}\n{more}")
        return start_broker("", text)
    return start


def poll_interval(seconds):
    return f"session_timeout {seconds}s\nmax_poll_interval {seconds}s"


def write(kafka, topic, numbers, *options):
    kafka.write(topic, [("a", number) for number in numbers], *options)


def await_published(broker, count):
    wait_until(lambda: source(broker)["published"] >= count, 60, f"{count} publishes")


def subscribe(car):
    car.subscribe("cars/a/inbox", 1)
    return car


def metrics(broker):
    connection = UnixConnection(broker.api_socket, 30)
    try:
        connection.request("GET", "/v1/metrics")
        return connection.getresponse().read().decode().splitlines()
    finally:
        connection.close()


# ---- group membership

@pytest.mark.smoke
def test_a_source_reads_on_after_a_quiet_time(kafka, topic, start_source, join):
    broker = start_source(poll_interval(3))
    car = subscribe(join(broker, V5))
    write(kafka, topic, ["before"])
    car.take_until(b"before", 60)
    let_pass(3 + CHECK_SECONDS)
    write(kafka, topic, ["after"])
    assert {message.payload for message in car.take_until(b"after", 60)} <= {b"before"}


def test_a_quiet_source_stays_in_its_group(kafka, topic, start_source):
    broker = start_source(poll_interval(10))
    write(kafka, topic, [0])
    await_published(broker, 1)
    let_pass(10 + CHECK_SECONDS + 1)
    write(kafka, topic, [1])
    await_published(broker, 2)
    assert "poll interval" not in broker.log()


def test_a_source_under_backpressure_stays_in_its_group(kafka, topic, start_source, join):
    broker = start_source(f"{poll_interval(10)}\nin_flight_records 5")
    car = subscribe(join(broker, V5, "car", **keep(V5)))
    write(kafka, topic, [0])
    await_published(broker, 1)
    with Stopped(broker.process, "naru-commit"):
        write(kafka, topic, range(1, 50))
        let_pass(1 + 10 + CHECK_SECONDS + 1)
    assert [int(car.take(60).payload) for _ in range(50)] == list(range(50))
    assert "poll interval" not in broker.log()


def test_a_source_that_hung_joins_its_group_again(kafka, topic, start_source, join):
    """It wakes while Kafka still knows its old member id, which would fence a commit."""
    broker = start_source(poll_interval(10))
    car = subscribe(join(broker, V5))
    write(kafka, topic, ["before"])
    car.take_until(b"before", 60)
    with Stopped(broker.process, "source-orders"):
        let_pass(10 + CHECK_SECONDS + 1)
    write(kafka, topic, ["after"])
    assert {message.payload for message in car.take_until(b"after", 60)} <= {b"before"}
    assert "fenced" not in broker.log()


def test_a_source_recovers_from_a_fatal_error(kafka, topic, start_source, join):
    """Another consumer with the same group.instance.id fences it."""
    broker = start_source()
    car = subscribe(join(broker, V5))
    write(kafka, topic, ["before"])
    car.take_until(b"before", 60)
    instance = f"group.instance.id=naru-orders-{broker.status()['node']['id']}"
    with subprocess.Popen(["kcat", "-b", kafka.address, "-G", topic, "-X", instance, topic],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as other:
        try:
            wait_until(lambda: "fenced" in broker.log(), 60, "the reason in the log")
        finally:
            other.send_signal(signal.SIGKILL)
    write(kafka, topic, ["after"])
    assert {message.payload for message in car.take_until(b"after", 60)} <= {b"before"}
    assert source(broker)["state"] == "receiving"


# ---- offsets without a record

@pytest.mark.parametrize("deleted_before", [25, 30], ids=["some", "all"])
def test_records_deleted_before_they_were_read_are_counted(kafka, topic, start_source,
                                                           deleted_before):
    broker = start_source()
    write(kafka, topic, range(10))
    await_published(broker, 10)
    broker.terminate()
    write(kafka, topic, range(10, 30))
    kafka.delete_records(topic, deleted_before)
    broker.start()
    wait_until(lambda: "source_lost" in broker.log(), 60, "the loss in the log")
    await_published(broker, 30 - deleted_before)
    lost = deleted_before - 10
    assert source(broker)["lost_records"] == lost
    assert any(f"lost {lost} " in each for each in broker.status()["warnings"]) == (lost != 0)
    assert f'naru_source_lost_total{{source="orders"}} {lost}' in metrics(broker)

    broker.restart()
    write(kafka, topic, [30])
    await_published(broker, 1)
    assert source(broker)["lost_records"] == 0


def test_records_deleted_while_a_source_is_paused_are_counted(kafka, topic, start_source, join):
    broker = start_source("in_flight_records 5")
    subscribe(join(broker, V5, "car", **keep(V5))).disconnect()
    write(kafka, topic, [0])
    await_published(broker, 1)
    with Stopped(broker.process, "naru-commit"):
        write(kafka, topic, range(1, 50))
        let_pass(3)  # The source pauses after a second, and drops what it has prefetched.
        kafka.delete_records(topic, 40)
    wait_until(lambda: source(broker)["published"] + source(broker)["lost_records"] == 50, 60,
               "each record published or counted")
    assert source(broker)["lost_records"] > 0


def test_a_new_source_has_not_lost_what_was_deleted_before(kafka, topic, start_source):
    write(kafka, topic, range(10))
    kafka.delete_records(topic, 7)
    broker = start_source()
    await_published(broker, 3)
    assert source(broker)["lost_records"] == 0


def test_the_lag_reaches_zero_after_a_transaction(kafka, topic, start_source):
    broker = start_source()
    for first in 0, 10:
        write(kafka, topic, range(first, first + 10), "-X", f"transactional.id={topic}")
    await_published(broker, 20)
    let_pass(2)  # The lag is computed once a second.
    wait_until(lambda: source(broker)["lag"] == 0, 30, "no lag")

    # The commit includes the last transaction marker, so its deletion is no loss.
    broker.terminate()
    kafka.delete_records(topic, 22)
    write(kafka, topic, [20])
    await_published(broker.start(), 1)
    assert source(broker)["lost_records"] == 0


# ---- speed

@pytest.mark.measures
def test_a_backlog_is_read_without_waits(kafka, topic, start_source):
    """A second's wait after each full prefetch queue of 4 MiB would add up to over 20 seconds."""
    count = 100_000
    kafka.write(topic, [("a", "x" * 1024)] * count)
    broker = start_source()
    await_published(broker, 1)
    begin = time.monotonic()
    await_published(broker, count)
    seconds = time.monotonic() - begin
    print(f"{count / seconds:.0f} records a second")
    bounds.below(seconds, 7, "seconds for the backlog")
    assert source(broker)["published"] == count
