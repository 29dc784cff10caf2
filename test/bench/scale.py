#!/usr/bin/env python3
"""What many devices cost three nodes: memory, pages, failover, restart and a campaign.

The devices connect in turns. Each leaves a persistent session, a subscription, presence and a state
of 12 fields. Memory and pages are measured at CARS devices, at ten times as many and at the end.
At the second size CARS devices report to two nodes, while the third is killed and returns.
Prints a Markdown table, and exits with status 1 if a step has failed. Nothing else should run.
"""
import argparse
import contextlib
import pathlib
import statistics
import sys
import time
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

import narud_server
import replicated_cluster
from cluster_actions import lane_of, number_of
from command_devices import UNLOCK
from fleet_api import milliseconds_of
from fleet_load import ask, connect_cars, raise_file_limit
from main_job import RULES, add_set_option, count_stored, settings_of, start_three
from narud_server import wait_until
from node_usage import memory_mib
from replicated_cluster import await_settled, await_leaders, replication_of
from replication import row, seconds_until_served

FIELDS = 12
FILL_STEP = 50_000  # Devices for each line of progress.


class ScaleRun:
    """The steps of the benchmark, on running nodes. Each prints its own rows."""

    def __init__(self, nodes, options):
        self.nodes, self.options = nodes, options
        self.devices = 0
        self.last_memory = 0, memory_mib(nodes)  # Devices and MiB.
        self.last_pages = {}  # Devices and milliseconds, by order.
        self.has_failed = False

    def row(self, what, figure, target="none"):
        row(f"{self.devices:,} devices: {what}", figure, target)

    def attempt(self, step, *arguments):
        """Runs a step, and reports its failure. First starts the nodes that are down."""
        try:
            if stopped := [node.launch() for node in self.nodes if not node.running()]:
                for node in stopped:
                    node.wait_for_ports()
                await_leaders(self.nodes)
            step(*arguments)
            for node in self.nodes:
                node.check_alive()
        except Exception as error:
            traceback.print_exc()
            self.row(step.__name__, f"failed: {error!r:.200}")
            self.has_failed = True

    def await_return(self):
        """Polls slowly at first, because the requests would add to the measured load."""
        def is_balanced():
            time.sleep(0.5)
            return replication_of(self.nodes[0]) and all(
                each["lanes"] >= 256 // 3 for each in self.nodes[0].get("/v1/nodes")["nodes"])

        wait_until(is_balanced, self.options.timeout, "equal shares of leaders")
        await_settled(self.nodes)

    def one_device_per_lane(self):
        return {lane_of(name): name for name in map("car-{}".format, range(self.devices)[:5_000])}

    def fill(self, devices):
        begun, first = time.monotonic(), self.devices
        with connect_cars(self.nodes, 0) as load:
            while self.devices < devices:
                end = min(devices, self.devices + FILL_STEP)
                lap = ask(load, "visit", self.devices, end, FIELDS)
                self.devices = end
                print(f"{end:,} devices, {lap['messages'] / lap['seconds']:,.0f} a second, "
                      f"{lap['reconnects']} reconnects, {memory_mib(self.nodes):.0f} MiB",
                      file=sys.stderr)
        self.row(f"adding {devices - first:,}", f"{time.monotonic() - begun:.1f} s")
        wait_until(lambda: count_stored("three", self.nodes[0]) >= devices, 30, "every message")
        for number in range(0, devices, devices // 100 + 1):
            state = self.nodes[0].get(f"/v1/devices/car-{number}/state")
            assert len(state["reported"]) == FIELDS, state

    def measure_memory(self):
        time.sleep(self.options.seconds / 4)  # The last disconnects are still being stored.
        devices, before = self.last_memory
        now = memory_mib(self.nodes)
        self.last_memory = self.devices, now
        sizes = " / ".join(f"{memory_mib([node]):.0f}" for node in self.nodes)
        self.row(f"memory per node, and per device beyond {devices:,}",
                 f"{sizes} MiB, {(now - before) * 2**20 / (self.devices - devices):,.0f} bytes",
                 "1,200 bytes")

    def measure_page(self, order):
        def read_page():
            page = self.nodes[0].get(f"/v1/devices?sort={order}&limit=100")
            assert len(page["devices"]) == min(100, self.devices)

        times = [milliseconds_of(read_page) for _ in range(7)]
        median = statistics.median(times)
        figure = f"{median:.1f} ms (at most {max(times):.1f} ms)"
        if order in self.last_pages:
            devices, before = self.last_pages[order]
            figure += f", {median / before:.2f} times that of {devices:,}"
        self.last_pages[order] = self.devices, median
        self.row(f"a page by {order}", figure, "1.5 times")

    def measure_return(self):
        *survivors, lost = self.nodes
        with connect_cars(survivors, min(self.options.cars, self.devices)) as load:
            def report(what, calm=None, target="none"):
                lap = ask(load, "lap")
                ratio = f", {lap['p99_ms'] / calm:.1f} times calm" if calm else ""
                self.row(f"p99 of PUBACK {what}",
                         f"{lap['p99_ms']:.1f} ms{ratio} (over {lap['seconds']:.0f} s; at most "
                         f"{lap['max_ms']:.0f} ms, {lap['reconnects']:,} reconnects, "
                         f"backlog {lap['backlog']:,})", target)
                return lap["p99_ms"]

            ask(load, "start", self.options.rate, FIELDS)
            time.sleep(self.options.seconds / 4)
            ask(load, "lap")  # The time just after the connects is not calm.
            time.sleep(self.options.seconds)
            calm = report("when calm")
            lost.kill9()
            time.sleep(self.options.seconds)
            report("after kill -9 of a node", calm)
            try:
                lost.start()
                self.await_return()
                time.sleep(2)  # For the messages that the last handover has delayed.
            finally:
                report("while the node returns and takes its lanes back", calm, "10 times")
            ask(load, "stop")

    def measure_failover(self):
        """Restarts the node afterwards, but does not wait for it to take its lanes back."""
        survivor, _, lost = self.nodes
        lanes, number = survivor.get("/v1/lanes")["lanes"], number_of(lost)
        names = [name for lane, name in self.one_device_per_lane().items()
                 if lanes[lane]["node"] == number]
        assert names, "the node leads no lanes"
        begun = time.monotonic()
        lost.kill9()
        self.row(f"kill -9 of a node until its {len(names)} lanes resume sessions",
                 f"{seconds_until_served(survivor, names, begun):.1f} s")
        begun = time.monotonic()
        lost.start()
        self.row("start of that node until it resumes sessions",
                 f"{seconds_until_served(lost, names, begun):.1f} s")

    def measure_restart(self):
        names = self.one_device_per_lane().values()
        for node in self.nodes:
            node.kill9()
        begun = time.monotonic()
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.wait_for_ports()
        await_leaders(self.nodes)
        self.row("start of all nodes after kill -9 until every lane resumes sessions",
                 f"{seconds_until_served(self.nodes[0], names, begun):.1f} s, "
                 f"{memory_mib(self.nodes):.0f} MiB per node")

    def measure_campaign(self):
        def is_queued():
            time.sleep(0.5 + self.devices / 500_000)  # Each request counts all commands.
            status, answer = self.nodes[0].api("GET", "/v1/campaigns/all")
            queued = answer["totals"]["queued"] if status == 200 else 0
            print(f"{queued:,} commands are queued" if status == 200 else answer, file=sys.stderr)
            return queued >= self.devices

        self.await_return()
        begun = time.monotonic()
        status, answer = self.nodes[0].api(
            "POST", "/v1/campaigns", {"id": "all", "match": "car-*", "command": UNLOCK},
            self.options.timeout)
        assert status == 201, answer
        wait_until(is_queued, self.options.timeout, "a command for every device")
        self.row("a campaign to all is queued",
                 f"{time.monotonic() - begun:.1f} s, {memory_mib(self.nodes):.0f} MiB per node")

    def run(self):
        total = self.options.devices
        second = min(total, 10 * self.options.cars)
        for devices in sorted({min(total, self.options.cars), second, total}):
            self.attempt(self.fill, devices)
            self.attempt(self.measure_memory)
            for order in "id", "last_seen", "queued":
                self.attempt(self.measure_page, order)
            if devices == second and "return" not in self.options.skip:
                self.attempt(self.measure_return)
        for name in "failover", "restart", "campaign":
            if name not in self.options.skip:
                self.attempt(getattr(self, f"measure_{name}"))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--devices", type=int, default=1_000_000)
    parser.add_argument("--cars", type=int, default=18_000, help="devices that report")
    parser.add_argument("--rate", type=int, default=2_000, help="their messages a second")
    parser.add_argument("--seconds", type=float, default=12, help="when calm, and after kill -9")
    parser.add_argument("--timeout", type=int, default=240, help="seconds for a long wait")
    parser.add_argument("--skip", nargs="+", default=[],
                        choices=("return", "failover", "restart", "campaign"))
    add_set_option(parser)
    options = parser.parse_args()
    raise_file_limit()
    narud_server.START_SECONDS = replicated_cluster.SETTLE_SECONDS = options.timeout
    limit = max(2 * options.devices, 100_000)  # Each lane gets an equal share of a limit.
    sections = RULES.replace("stream telemetry\n", f"stream telemetry\nkeys_max {limit}\n")
    with start_three(settings_of([f"max_devices {limit}", *options.set]), sections) as nodes, \
            contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.kill9)  # A clean stop would first hand the lanes over.
        print("| What | Measured | Target |\n|---|---|---|")
        scale = ScaleRun(nodes, options)
        scale.run()
    sys.exit(1 if scale.has_failed else 0)


if __name__ == "__main__":
    main()
