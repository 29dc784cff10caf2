"""A replicated cluster in which disks become slow, and do not fail."""

import contextlib
import itertools
import time
from concurrent.futures import ThreadPoolExecutor

import bounds
import pytest
from cluster_actions import await_problem, metric, number_of
from narud_server import DEFAULT_SECTIONS, let_pass, wait_until
from raw_mqtt import V5, Kind, Missing
from replicated_cluster import await_leaders, await_settled
from slow_disk import allow_slow_disks, delay_syncs

pytestmark = pytest.mark.unsanitized


@pytest.fixture
def nodes(start_cluster):
    started = start_cluster("", DEFAULT_SECTIONS, allow_slow_disks)
    yield started
    for node in started:
        delay_syncs(node, 0)


class Reports:
    """Publishes 25 reports a second for 200 cars, without waiting for their PUBACKs."""

    def __init__(self, client):
        self.client = client
        self.waits = []
        self.is_stopping = False

    def run(self):
        sent_at = {}
        for number in itertools.count():
            if not self.is_stopping:
                topic = f"vehicles/car{number % 200}/telemetry"
                sent_at[self.client.publish_unanswered(topic, b'{"speed": 48}')] = time.monotonic()
            elif not sent_at:
                return number
            with contextlib.suppress(Missing):
                end = time.monotonic() + 0.04
                while True:
                    ack = self.client.expect(Kind.PUBACK, end - time.monotonic())
                    assert ack.code == 0
                    self.waits.append(time.monotonic() - sent_at.pop(ack.packet_id))

    def p99_within(self, seconds):
        first = len(self.waits)
        let_pass(seconds)
        waits = sorted(self.waits[first:])
        return waits[len(waits) * 99 // 100]


@contextlib.contextmanager
def reporting(client):
    reports = Reports(client)
    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(reports.run)
        try:
            yield reports
        finally:
            reports.is_stopping = True
        running.result()


def await_handover(nodes, slow):
    assert await_problem(nodes[0], "has been slow").startswith(
        f"the disk of node {number_of(slow)} (")
    await_leaders([node for node in nodes if node is not slow])


def lanes_of(node, seen_by):
    members = seen_by.get("/v1/nodes")["nodes"]
    return next(each["lanes"] for each in members if each["number"] == number_of(node))


@pytest.mark.slow
def test_lanes_leave_a_slow_disk_until_it_is_fast_again(nodes, join):
    fast, _, slow = nodes
    with reporting(join(fast, V5)) as reports:
        delay_syncs(slow, 2)
        await_handover(nodes, slow)
        for _ in range(16):  # Longer than the first probation.
            let_pass(0.5)
            assert lanes_of(slow, fast) == 0
        assert fast.status()["cluster"]["state"] == "degraded"
        delay_syncs(slow, 0)
        wait_until(lambda: lanes_of(slow, fast) > 80, 120, "the return of the lanes")
    await_settled(nodes)
    wait_until(lambda: "disk_fast" in fast.log(), 30, "the log event")
    assert "disk_slow" in fast.log()
    assert len(fast.records("telemetry")) == len(reports.waits)


@pytest.mark.flood
@pytest.mark.parametrize("seconds", [0.8, 2])
@pytest.mark.parametrize("through", [0, 2], ids=["fast node", "slow node"])
def test_one_slow_disk_hardly_delays_a_puback(nodes, join, seconds, through):
    with reporting(join(nodes[through], V5)) as reports:
        calm = reports.p99_within(20)
        delay_syncs(nodes[2], seconds)
        await_handover(nodes, nodes[2])
        print(f"the longest PUBACK of the handover took {max(reports.waits):.2f} s")
        let_pass(2)
        changes = metric(nodes[0], "naru_leader_changes_total")
        slow = reports.p99_within(40)
        assert metric(nodes[0], "naru_leader_changes_total") == changes
    print(f"p99: {calm * 1000:.1f} ms when calm, {slow * 1000:.1f} ms with a slow disk")
    bounds.below(slow / calm, 3, "the ratio of the p99 to the calm one")


@pytest.mark.flood
@pytest.mark.parametrize("seconds", [0.8, 2])
def test_no_lane_moves_if_all_disks_are_slow(nodes, join, seconds):
    with reporting(join(nodes[0], V5)):
        let_pass(2)
        changes = metric(nodes[0], "naru_leader_changes_total")
        for node in nodes:
            delay_syncs(node, seconds)
        let_pass(40)
        assert metric(nodes[0], "naru_leader_changes_total") == changes
