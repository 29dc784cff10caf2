"""All nodes of a cluster lose power at once, while cars report into a stream and their state."""

import collections
import concurrent.futures
import contextlib
import json
import signal

import pytest

from narud_server import DEFAULT_SECTIONS, STATE_RULE, build_directory, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled

CARS = [f"car{n}" for n in range(12)]
REPORTS_PER_ROUND = 30


def report_until_disconnected(car, acknowledged):
    name = car.client_id
    with contextlib.suppress(AssertionError, OSError):
        while True:
            report = json.dumps({"serial": acknowledged[name] + 1})
            if car.publish(f"vehicles/{name}/telemetry", report, 1).code == 0:
                acknowledged[name] += 1


def cut_power(nodes):
    for node in nodes:
        node.expected_to_run = False
        node.process.send_signal(signal.SIGUSR2)
    for node in nodes:
        assert node.process.wait(60) == 0


def lose_power_under_load(nodes, join, acknowledged):
    goal = max(acknowledged.values()) + REPORTS_PER_ROUND
    cars = [join(nodes[n % 3], V5, name, **keep(V5)) for n, name in enumerate(CARS)]
    with concurrent.futures.ThreadPoolExecutor(len(cars)) as pool:
        for car in cars:
            pool.submit(report_until_disconnected, car, acknowledged)
        try:
            wait_until(lambda: min(acknowledged.values()) >= goal, 60, "reports of all cars")
        finally:
            cut_power(nodes)


@pytest.mark.unsanitized
@pytest.mark.parametrize("rounds", [1, pytest.param(8, marks=pytest.mark.long)])
def test_every_acknowledged_report_is_in_the_stream_and_the_state(found, join, rounds):
    cluster = ReplicatedCluster(3, "shards 2", f"{DEFAULT_SECTIONS}\n{STATE_RULE}")
    for node in cluster.nodes:
        node.binary = str(build_directory() / "narud_power_loss")
    nodes = found(cluster).nodes
    await_settled(nodes)
    acknowledged = dict.fromkeys(CARS, 0)
    for _ in range(rounds):
        lose_power_under_load(nodes, join, acknowledged)
        for node in [node.launch() for node in nodes]:
            node.wait_for_ports()
        await_settled(nodes)
        stored = collections.defaultdict(set)
        for record in nodes[0].records("telemetry"):
            stored[record["key"]].add(json.loads(record["payload"])["serial"])
        for name, last in acknowledged.items():
            assert stored[name] >= set(range(1, last + 1))
            state = nodes[1].get(f"/v1/devices/{name}/state")
            assert state["reported"]["serial"] in (last, last + 1)
            assert state["version"] >= last
