"""A planned change of a healthy cluster reports no false trouble, and loses no record."""

import collections
import contextlib
import itertools
import json
import re
import threading

import pytest

from cluster_actions import await_links, naru
from narud_server import DEFAULT_SECTIONS, wait_until
from replicated_cluster import ReplicatedCluster, await_settled
from travellers import Sender

SECTIONS = DEFAULT_SECTIONS + "\nstream audit\n\nstream presence\n"
# All that the status may say while a replica is missing or behind.
TRUE_PROBLEMS = re.compile(
    r"lack a replica or are being copied|own log lacks|has not reported its zone|has just started"
    r"|names of the members are not recorded"
    r"|^node \d \(.+\) (has left|has no link to this node|has not been seen)")


class Car(Sender):
    def turn(self, client):
        number = len(self.acknowledged)
        report = json.dumps({"n": number})
        assert client.publish(f"vehicles/{self.client_id}/telemetry", report, 1).code < 0x80
        self.acknowledged.append(number)
        self.ended.wait(self.pause)


class Operator(threading.Thread):
    """Sends commands through one node. Each call has an audit record."""

    def __init__(self, node):
        super().__init__()
        self.node, self.ended, self.accepted = node, threading.Event(), []

    def run(self):
        for number in itertools.count():
            if self.ended.wait(0.03):
                return
            target = f"/v1/devices/van{number}/commands"
            if self.node.api("POST", target, {"name": "lock"})[0] == 201:
                self.accepted.append(target)


@contextlib.contextmanager
def watched(nodes):
    """Yields a list for each node, which gets every status of that node in turn."""
    seen, ended = collections.defaultdict(list), threading.Event()

    def watch():
        while not ended.wait(0.02):
            for node in list(nodes):
                with contextlib.suppress(OSError, AssertionError):  # It is starting or stopping.
                    seen[node].append(node.status())
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield seen
    finally:
        ended.set()
        thread.join()


def check_statuses(seen, red_phases_max):
    for statuses in seen.values():
        problems = {each for status in statuses for each in status["problems"]}
        assert not [each for each in problems if not TRUE_PROBLEMS.search(each)]
        assert not [each for status in statuses for each in status["warnings"]]
        phases = [health for health, _ in itertools.groupby(each["health"] for each in statuses)]
        assert phases.count("red") <= red_phases_max, problems


def restart(cluster):
    first, second, _ = cluster.nodes
    assert second.terminate() == 0
    wait_until(lambda: first.status()["health"] == "red", 30, "the missing replica")
    wait_until(lambda: first.status()["cluster"]["state"] == "degraded", 30, "the new leaders")
    second.start()


def drain(cluster):
    naru(cluster.nodes[1], "drain")
    naru(cluster.nodes[1], "drain", "--undo")


def join(cluster):
    cluster.newcomer("cluster_node_name n4").start()
    await_links(cluster.nodes)


def retire(cluster):
    leaving = cluster.nodes[2]
    leaving.expected_to_run = False
    naru(cluster.nodes[0], "cluster", "retire", "n3")
    assert leaving.process.wait(30) == 0


@pytest.mark.long
def test_planned_changes_report_only_missing_replicas_and_lose_nothing(found):
    names = [f"cluster_node_name n{n}" for n in (1, 2, 3)]
    cluster = found(ReplicatedCluster(3, sections=SECTIONS, own_lines=names))
    nodes = cluster.nodes
    await_settled(nodes)
    log_starts = {node: len(node.log(10**7)) for node in nodes}
    cars = [Car(f"car{n}", nodes[:], n, 0.05) for n in range(6)]
    operator = Operator(nodes[0])
    with contextlib.ExitStack() as driving:
        for thread in *cars, operator:
            thread.start()
            driving.callback(thread.join)
            driving.callback(thread.ended.set)
        for change, red_phases_max in (restart, 1), (drain, 0), (join, 1), (retire, 1):
            with watched(nodes) as seen:
                change(cluster)
                await_settled([node for node in nodes if node.running()])
            check_statuses(seen, red_phases_max)

    for node in nodes:
        log = node.log(10**7)[log_starts.get(node, 0):]
        assert not re.findall(r"(?m)^\S+ (?:warning|error) .*", log)
    stored = {(each["key"], json.loads(each["payload"])["n"])
              for each in nodes[0].records("telemetry")}
    assert stored >= {(car.client_id, number) for car in cars for number in car.acknowledged}
    audited = {json.loads(each["payload"])["target"] for each in nodes[0].records("audit")}
    assert audited >= {"/v1/drain", *operator.accepted}
    events = [json.loads(each["payload"])["event"] for each in nodes[0].records("presence")]
    assert events.count("connected") >= sum(car.connections for car in cars)
