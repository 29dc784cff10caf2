"""Over simulated weeks, a stream has exactly the records that its limits allow."""

import random

import pytest
from cluster_actions import acknowledge_restore, names_on, naru, restore
from narud_server import DEFAULT_SECTIONS, let_pass, wait_until
from replicated_cluster import await_settled, await_leaders, wipe
from stepped_clock import SteppedClock
from stored_reports import send_reports, stored_numbers

HOUR = 3600
RETENTION = 48 * HOUR
NIGHTS = [hours * HOUR for hours in (15, 20, 25, 30)]  # No sum is near the retention.


class Weeks:
    def __init__(self, nodes, seed, directory):
        self.nodes, self.choices, self.directory = nodes, random.Random(seed), directory
        self.clocks = [SteppedClock(node) for node in nodes]
        self.now = 0
        self.sent_at = []  # By number.

    def start(self):
        for node in [node.launch() for node in self.nodes if not node.running()]:
            node.wait_for_ports()
        if len(self.nodes) > 1:
            await_settled(self.nodes)

    def restart(self, clock_error=0):
        for node, clock in zip(self.nodes, self.clocks, strict=True):
            self.choices.choice([node.terminate, node.kill9])()
            clock.set(self.now + clock_error, has_ntp=not clock_error)
        self.start()

    def report(self):
        numbers = range(len(self.sent_at), len(self.sent_at) + self.choices.randrange(20, 60))
        assert send_reports(self.choices.choice(self.nodes), numbers, cars=17) == list(numbers)
        self.sent_at += [self.now] * len(numbers)

    def check(self):
        kept = [n for n, at in enumerate(self.sent_at) if self.now - at < RETENTION]

        def is_exact():
            stored = stored_numbers(self.nodes[0])
            assert set(kept) <= set(stored), "records were deleted early"
            return stored == kept

        wait_until(is_exact, 60, "the end of the older records")

    def live(self, events, rounds):
        for event in self.choices.sample(events * rounds, len(events) * rounds) + [Weeks.check] * 2:
            self.now += self.choices.choice(NIGHTS)
            print(f"hour {self.now // HOUR}: {event.__name__}")
            self.restart()
            self.report()
            event(self)
            self.check()

    def lose_the_clock(self):
        self.restart(self.choices.choice([1, -1]) * 400 * HOUR)
        self.report()
        let_pass(1.5)  # Retention runs once a second.
        for clock in self.clocks:
            clock.set(self.now, has_ntp=True)
        self.nodes[0].restart()

    def restore_node(self):
        naru(self.nodes[0], "store", "backup", self.directory / str(self.now))
        restore(self.nodes[0], self.directory / str(self.now))

    def restore_cluster(self):
        first, backup = self.nodes[0], self.directory / str(self.now)
        naru(first, "cluster", "backup", backup)
        for node in self.nodes:
            wipe(node)
        naru(first, "cluster", "restore", backup, "--data", first.data)
        for node in [node.launch() for node in self.nodes]:
            node.wait_for_ports()
        acknowledge_restore(first)
        self.start()

    def refill(self):
        wipe(self.choices.choice(self.nodes))
        self.start()

    def drain(self):
        naru(self.nodes[1], "drain")
        self.check()
        naru(self.nodes[1], "drain", "--undo")
        await_settled(self.nodes)


@pytest.mark.parametrize("seed", [3, 4])
def test_weeks_of_one_node(seed, start_broker, tmp_path):
    weeks = Weeks([start_broker("", DEFAULT_SECTIONS)], seed, tmp_path)
    weeks.live([Weeks.restore_node, Weeks.check], 1)
    weeks.live([Weeks.lose_the_clock, Weeks.restore_node, Weeks.check], 3)


def test_a_refilled_node_knows_the_age_of_its_records(start_cluster, tmp_path):
    weeks = Weeks(start_cluster("", DEFAULT_SECTIONS), 1, tmp_path)
    weeks.report()
    weeks.now += 40 * HOUR
    weeks.restart()
    weeks.refill()
    weeks.report()
    weeks.check()
    weeks.now += 10 * HOUR
    weeks.restart()
    weeks.check()


@pytest.mark.long
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("seed", [1, 2])
def test_weeks_of_a_cluster(seed, start_cluster, tmp_path):
    weeks = Weeks(start_cluster("", DEFAULT_SECTIONS), seed, tmp_path)
    weeks.live([Weeks.refill, Weeks.drain, Weeks.restore_cluster, Weeks.check], 4)


def test_a_drain_deletes_nothing_below_the_size_limit(start_cluster):
    nodes = start_cluster("", DEFAULT_SECTIONS.replace("retention 48h", "retention_bytes 1M"))
    topic = f"vehicles/{names_on(nodes[1], 'car')[0]}/telemetry"
    sent = send_reports(nodes[0], range(400), 2000, topic=topic)
    naru(nodes[1], "drain")
    await_leaders(nodes[::2])
    let_pass(2.5)
    assert stored_numbers(nodes[0]) == sent == list(range(400))
    send_reports(nodes[0], range(400, 800), 2000, topic=topic)
    wait_until(lambda: 440 < len(stored_numbers(nodes[0])) < 520, 30, "the size limit")
