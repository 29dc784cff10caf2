"""Whatever fails, each sink delivers exactly the acknowledged records, each key's in order."""

import collections
import contextlib
import json
import os
import pathlib
import signal
import time

import pytest

from cluster_actions import lane_of, naru
from file_destination import FILE_DESTINATIONS
from kafka_checks import Devices, await_drained, await_state, send, sink
from kafka_destination import KAFKA_DESTINATIONS, MESSAGE_BYTES_MAX
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe
from sink_destinations import DESTINATIONS
from sink_rejections import (
    FAILURE_BODIES,
    ODD_KEY,
    failing_with_200,
    rejecting_all,
    rejecting_odd_key,
)

CARS = [f"car{number}" for number in range(24)]
ROUND = 3  # Records of each car in each step.
TIMEOUT_SECONDS = 2
SMOKE = {
    ("file", "refuses"),
    ("postgres", "rejects_everything"),
    ("http", "rejects_one_key"),
    ("opentsdb", "fails_with_200"),
    ("http", "throttles"),
    ("http", "erased_while_refused"),
    ("s3", "narud_is_killed"),
    ("s3-parquet", "leader_freezes"),
    ("postgres", "narud_is_killed"),
    ("postgres", "leader_freezes"),
    ("influxdb", "restarts"),
    ("opentsdb", "refuses"),
    ("kinesis", "narud_is_killed"),
    ("firehose", "refuses"),
    ("sqs", "hangs"),
}


def await_error(broker):
    status = await_state(broker, "stalled")
    assert status["last_error"] and status["lag"] > 0
    assert "sink main has been stalled" in str(broker.status()["problems"])


def pause(broker):
    naru(broker, "sinks", "pause", "main")
    await_state(broker, "paused")


def send_until_dead_letters(broker, devices, count):
    """Only a newer record that the target accepts makes a dead letter of a rejected one."""
    def are_there():
        devices.send(broker, 1)
        return sink(broker)["dead_letters"] >= count
    wait_until(are_there, 60, "the dead letters")


@contextlib.contextmanager
def paused(broker):
    """The sink gets the records at once, however long the devices take to send them."""
    pause(broker)
    yield
    naru(broker, "sinks", "resume", "main")


def refuses(target, broker, devices):
    with target.refusing():
        devices.send(broker, ROUND)
        await_error(broker)


def hangs(target, broker, devices):
    with target.hanging():
        devices.send(broker, ROUND)
        target.await_hung_request()
        await_error(broker)


def throttles(target, broker, devices):
    with target.throttling():
        devices.send(broker, ROUND)
        await_error(broker)


def fails_with_200(target, broker, devices):
    """A record counts as delivered only if the service has stored it."""
    delivered = sink(broker)["delivered"]
    with failing_with_200(target):
        devices.send(broker, ROUND)
        await_error(broker)
        assert sink(broker)["delivered"] == delivered


def rejects_everything(target, broker, devices):
    """A fault of the target makes no dead letters."""
    with rejecting_all(target) as cause:
        with paused(broker):
            devices.send(broker, ROUND)
        await_error(broker)
        wait_until(lambda: cause in str(broker.status()["problems"]), 30, "the cause")
        devices.send(broker, ROUND)
        assert sink(broker)["lag"] == 2 * ROUND * len(CARS)
        pause(broker)  # A repair in the middle of an attempt can make dead letters.
    naru(broker, "sinks", "resume", "main")


def rejects_one_key(target, broker, devices):
    """An odd device does not stop the others. Returns the number of dead letters."""
    odd = devices.join(broker)
    count = 0 if target.kind == "s3" else ROUND
    with rejecting_odd_key(target):
        for number in range(ROUND):
            devices.send(broker, 1)
            payload = {"n": number, "noise": os.urandom(MESSAGE_BYTES_MAX).hex()}
            odd.publish(f"report/{ODD_KEY}", json.dumps(payload), 1)
        send_until_dead_letters(broker, devices, count)
        await_drained(broker)
    return count


def count_connections(target, broker):
    if target.kind == "postgres":  # A backend can outlive its socket.
        return len(target.rows(f"select 1 from pg_stat_activity where usename = '{target.name}'"))
    descriptors = pathlib.Path(f"/proc/{broker.process.pid}/fd")
    return sum(each.is_socket() for each in descriptors.iterdir())


def stays_slow(target, broker, devices):
    """Retries neither pile up connections nor change their idempotency key."""
    with target.hanging():
        devices.send(broker, ROUND)
        target.await_hung_request()
        await_error(broker)
        before = count_connections(target, broker)
        time.sleep(5 * TIMEOUT_SECONDS)
        if target.kind == "http":
            retries = target.front.requests[-target.hung_requests :]
            assert len({each.headers["Idempotency-Key"] for each in retries}) == 1 < len(retries)
        wait_until(lambda: count_connections(target, broker) <= before, 30, "no more connections")


def erased_while_refused(target, broker, devices):
    """The sink has read the records before the erasure. Those of other devices still arrive."""
    target.takes_some = False  # An erasure does not reach lines that are written.
    with target.refusing():
        send(devices.join(broker), "erased", range(ROUND))
        devices.send(broker, ROUND)
        await_error(broker)
        naru(broker, "sinks", "pause", "main")
        assert broker.api("DELETE", "/v1/devices/erased?all=true")[0] == 200
        wait_until(lambda: "store_scrubbed" in broker.log(), 60, "the scrub")
    naru(broker, "sinks", "resume", "main")


def restarts(target, broker, devices):
    devices.send(broker, ROUND)
    target.restart()


def narud_is_killed(target, broker, devices):
    with target.hanging():
        devices.send(broker, ROUND)
        target.await_hung_request()
        devices.send(broker, ROUND)
        broker.kill9()
    broker.start()


def killed_while_refused(target, broker, devices):
    with target.refusing():
        devices.send(broker, ROUND)
        await_error(broker)
        broker.kill9()
    broker.start()


def leader_is_lost(target, nodes, devices):
    with target.hanging():
        devices.send(nodes[1], ROUND)
        target.await_hung_request()
        wipe(nodes[0])
    await_leaders(nodes[1:])


def leader_freezes(target, nodes, devices):
    """The deposed leader wakes up with records that its successors have delivered."""
    with target.hanging():
        devices.send(nodes[1], ROUND)
        target.await_hung_request()
        devices.send(nodes[1], ROUND)
        nodes[0].send_signal(signal.SIGSTOP)
    try:
        await_leaders(nodes[1:])
        devices.send(nodes[1], ROUND)
        await_drained(nodes[1], 120)
    finally:
        nodes[0].send_signal(signal.SIGCONT)
    await_settled(nodes)


def faults_of(kind):
    node_faults = [narud_is_killed, leader_is_lost, leader_freezes]
    if kind in FILE_DESTINATIONS:
        return [refuses, killed_while_refused, erased_while_refused,
                *(node_faults if kind == "file" else [])]
    return [
        refuses,
        hangs,
        throttles,
        *([fails_with_200] if kind in FAILURE_BODIES else []),
        rejects_everything,
        rejects_one_key,
        erased_while_refused,
        stays_slow,
        restarts,
        *node_faults,
    ]


def cases():
    for kind in DESTINATIONS | KAFKA_DESTINATIONS | FILE_DESTINATIONS:
        for fault in faults_of(kind):
            marks = [pytest.mark.xdist_group(kind)] if kind == "opensearch" else []
            if (kind, fault.__name__) not in SMOKE:
                marks.append(pytest.mark.long)
            yield pytest.param(kind, fault, marks=marks, id=f"{kind}-{fault.__name__}")


@pytest.mark.parametrize("kind, fault", cases())
def test_the_acknowledged_records_are_delivered(
    kind, fault, destination, start_broker, servers, join
):
    target = destination(kind)
    has_timeout = target.kind not in ("kafka", "file")
    sections = target.sections(f"timeout {TIMEOUT_SECONDS}s" if has_timeout else "")
    devices = Devices(join, CARS)
    with contextlib.ExitStack() as stack:
        if fault in (leader_is_lost, leader_freezes):
            cluster = stack.enter_context(contextlib.closing(ReplicatedCluster(sections=sections)))
            target.is_shared = True
            servers.extend(cluster.nodes)
            subject = cluster.start().nodes
            await_settled(subject)
            broker = subject[1]
        else:
            subject = broker = start_broker("", sections)
        devices.send(broker, ROUND)
        await_drained(broker, 120)
        dead_letters = fault(target, subject, devices) or 0
        devices.send(broker, ROUND)
        await_drained(broker, 120)
        wait_until(lambda: sink(broker)["state"] == "delivering", 60, "a healthy sink")
        assert (sink(broker)["dead_letters"], sink(broker)["lost"]) == (dead_letters, 0)

    arrived = target.arrived()
    first_arrivals = collections.defaultdict(list)
    for key, number in dict.fromkeys(arrived if target.is_ordered else sorted(arrived)):
        first_arrivals[key].append(number)
    if fault is rejects_one_key:
        assert len(first_arrivals.pop(ODD_KEY, [])) == ROUND - dead_letters
    assert first_arrivals == devices.acknowledged
    if target.is_exactly_once:
        assert len(arrived) == len(set(arrived))


def test_a_broken_target_loses_nothing_of_a_single_car(destination, start_broker, join):
    target = destination("http")
    broker = start_broker("", target.sections())
    with rejecting_all(target):
        send(join(broker), "a", range(10))
        assert "no newer one" in await_state(broker, "stalled")["last_error"]
        pause(broker)
    naru(broker, "sinks", "resume", "main")
    await_drained(broker)
    assert target.arrived() == [("a", number) for number in range(10)]
    assert broker.records("dead-letter") == []


def test_a_bad_record_does_not_block_a_single_car(destination, start_broker, join):
    target = destination("postgres")
    target.run("create table reports (n int check (n > 0))")
    broker = start_broker("", target.sections("columns n"))
    send(join(broker), "a", [0])
    await_state(broker, "stalled")
    send(join(broker), "a", [1, 2])
    await_drained(broker)
    assert target.rows("select n from reports order by n") == [{"n": 1}, {"n": 2}]
    assert len(broker.records("dead-letter")) == 1


def test_an_erasure_leaves_no_dead_letter_of_a_flood(destination, start_broker, join):
    """The erasure comes while the sink turns the device's records into dead letters."""
    target = destination("http")
    broker = start_broker("", target.sections("refused_record always_dead_letter\nbatch_records 1"))
    with rejecting_all(target):
        with paused(broker):
            send(join(broker), "erased", range(2000))
        wait_until(lambda: sink(broker)["dead_letters"], 60, "a dead letter")
        assert broker.api("DELETE", "/v1/devices/erased?all=true")[0] == 200
        await_drained(broker)
    assert broker.records("dead-letter") == []


@pytest.mark.long
@pytest.mark.parametrize(
    "kind",
    [
        pytest.param(kind, marks=pytest.mark.xdist_group(kind))
        for kind in DESTINATIONS | KAFKA_DESTINATIONS
        if not kind.startswith(("s3", "file"))
    ],
)
def test_other_keys_overtake_a_flood_of_bad_records(kind, destination, start_broker, join):
    flood = 4000  # About three times the default in_flight_bytes.
    target = destination(kind)
    broker = start_broker("", target.sections())
    devices = Devices(join, [car for car in CARS if lane_of(car) != lane_of(ODD_KEY)])
    devices.send(broker, 1)
    await_drained(broker, 120)
    payload = json.dumps({"n": 0, "noise": os.urandom(MESSAGE_BYTES_MAX).hex()})
    with rejecting_odd_key(target):
        with paused(broker):
            odd = join(broker)
            for _ in range(flood):
                odd.publish(f"report/{ODD_KEY}", payload, 1)
        send_until_dead_letters(broker, devices, 1)
        for _ in range(3):
            goal = sink(broker)["delivered"] + len(devices.acknowledged)
            devices.send(broker, 1)
            wait_until(lambda goal=goal: sink(broker)["delivered"] >= goal, 120, "the other keys")
        assert sink(broker)["dead_letters"] < flood * 3 / 4
        sent = {(car, n) for car, numbers in devices.acknowledged.items() for n in numbers}
        arrived = set()
        wait_until(lambda: arrived.update(target.arrived()) or arrived == sent, 60, "all of them")
        broker.kill9()
