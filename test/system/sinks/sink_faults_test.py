"""Whatever fails, each sink delivers exactly the acknowledged records, each key's in order."""

import collections
import contextlib
import signal

import pytest

from kafka_checks import Devices, await_drained, await_state, sink
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_balance, await_leaders, wipe
from sink_destinations import DESTINATIONS

CARS = [f"car{number}" for number in range(24)]
ROUND = 3  # Records of each car in each step.
SMOKE = {
    ("http", "throttles"),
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
    await_balance(nodes)


def cases():
    for kind in DESTINATIONS:
        for fault in (
            refuses,
            hangs,
            throttles,
            restarts,
            narud_is_killed,
            leader_is_lost,
            leader_freezes,
        ):
            marks = [pytest.mark.xdist_group(kind)] if kind == "opensearch" else []
            if (kind, fault.__name__) not in SMOKE:
                marks.append(pytest.mark.long)
            yield pytest.param(kind, fault, marks=marks, id=f"{kind}-{fault.__name__}")


@pytest.mark.parametrize("kind, fault", cases())
def test_the_acknowledged_records_are_delivered(
    kind, fault, destination, start_broker, servers, join
):
    target = destination(kind)
    sections = target.sections("timeout 2s")
    devices = Devices(join, CARS)
    with contextlib.ExitStack() as stack:
        if fault in (leader_is_lost, leader_freezes):
            cluster = stack.enter_context(contextlib.closing(ReplicatedCluster(sections=sections)))
            servers.extend(cluster.nodes)
            subject = cluster.start().nodes
            await_balance(subject)
            broker = subject[1]
        else:
            subject = broker = start_broker("", sections)
        devices.send(broker, ROUND)
        await_drained(broker, 120)
        fault(target, subject, devices)
        devices.send(broker, ROUND)
        await_drained(broker, 120)
        wait_until(lambda: sink(broker)["state"] == "delivering", 60, "a healthy sink")
        assert sink(broker)["dead_letters"] == sink(broker)["lost"] == 0

    arrived = target.arrived()
    first_arrivals = collections.defaultdict(list)
    for key, number in dict.fromkeys(arrived if target.is_ordered else sorted(arrived)):
        first_arrivals[key].append(number)
    assert first_arrivals == devices.acknowledged
    if target.is_exactly_once:
        assert len(arrived) == len(set(arrived))
