#!/usr/bin/env python3
"""cluster.py [--small] [--only PART,PART] [--out FILE]: what a cluster costs and how fast it is.

Prints a Markdown table, a line as soon as it is known. Real nodes on loopback; for false
deaths machines in network namespaces, which takes root, iproute2 and nftables; and for more than
five nodes the simulator (naru_sim), in virtual time. Nothing else should run on the machine.

--small tries every part in three minutes; its figures say nothing. Exit 1: a target was missed.
"""
import argparse
import datetime
import pathlib
import platform
import signal
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test" / "system" / "harness"))

# pylint: disable=wrong-import-position
from narud_cluster import UnreplicatedCluster  # noqa: E402
from narud_network import Lan, log_lines  # noqa: E402
from narud_server import build_directory, naru_binary, wait_until  # noqa: E402
from raw_mqtt import V5, Client, keep  # noqa: E402

FILTERS_OF_A_CLIENT = 10_000
HEADER = ("| what | nodes | median | p99 | most | times | target | reached |\n"
          "|---|---|---|---|---|---|---|---|")


class Report:
    def __init__(self, path):
        self.file = open(path, "w", encoding="utf-8") if path else None
        self.missed = []

    def say(self, text):
        print(text, flush=True)
        if self.file:
            print(text, file=self.file, flush=True)

    def row(self, what, nodes, values, unit, target, judged):
        """judged: the figure that the target is about."""
        in_order = sorted(values)
        p99 = in_order[min(len(in_order) - 1, round(0.99 * len(in_order)))]
        figures = {"median": statistics.median(values), "p99": p99, "most": in_order[-1]}
        reached = figures[judged] <= target
        if not reached:
            self.missed.append(what)
        cells = " | ".join(f"{figure:,.1f} {unit}" for figure in figures.values())
        self.say(f"| {what} | {nodes} | {cells} | {len(values)} | {judged} <= {target:,} {unit} | "
                 f"{'yes' if reached else 'no'} |")


def connected(node, name, **options):
    client = Client(node.port, V5)
    client.connect(name, **options)
    return client


# ------------------------------------------------------------------ who is there


def is_dead(seen_by, number):
    return any(each["number"] == number and each["state"] == "dead"
               for each in seen_by.get("/v1/nodes")["nodes"])


def detection(cluster, rounds, end, bring_back):
    """Milliseconds from the end of a node until all others call it dead."""
    victim = cluster.nodes[-1]
    number = cluster.number_of(victim)
    times = []
    for _ in range(rounds):
        begun = time.monotonic()
        end(victim)
        wait_until(lambda: all(is_dead(node, number) for node in cluster.nodes[:-1]), 30,
                   "the word")
        times.append((time.monotonic() - begun) * 1000)
        bring_back(victim)
        wait_until(cluster.is_whole, 30, "the return")
    return times


def measure_detection(cluster, report, scale):
    nodes, rounds = len(cluster.nodes), 2 if scale.small else 20
    report.row("kill -9 until all others say so", nodes,
               detection(cluster, rounds, lambda node: node.kill9(),
                         lambda node: node.launch().wait_for_ports()), "ms", 1_000, "most")
    report.row("SIGSTOP until all others say so", nodes,
               detection(cluster, rounds, lambda node: node.send_signal(signal.SIGSTOP),
                         lambda node: node.send_signal(signal.SIGCONT)), "ms", 3_000, "most")


def measure_simulated(report, scale):
    """Links that break tell of a dead process; of a silent one only probes do."""
    for nodes in (10,) if scale.small else (10, 30, 100, 300):
        done = subprocess.run([build_directory() / "naru_sim", "--detect", str(nodes), "--seeds",
                               "2" if scale.small else "20"], check=True, text=True,
                              stdout=subprocess.PIPE)
        told = dict(line.split("\t") for line in done.stdout.splitlines())
        for name, what, small, large in (("reset", "a process ends", 1_000, 2_000),
                                         ("silent", "a machine goes silent", 3_000, 5_000)):
            values = [float(value) for value in told[name].split()]
            target = small if nodes <= 10 else large if nodes <= 100 else large * 2
            report.row(f"simulated: {what}, until all others say so", nodes, values, "ms", target,
                       "most")


def measure_false_deaths(report, scale):
    """A node that runs for a twentieth of the time, and 5 % of all datagrams lost."""
    minutes = 0.2 if scale.small else 10
    machines = Lan(5, is_replicated=False)
    try:
        machines.start()
        machines.network.lose(5)
        slow, end = machines.nodes[-1], time.monotonic() + 60 * minutes
        while time.monotonic() < end:
            slow.send_signal(signal.SIGSTOP)
            time.sleep(0.095)
            slow.send_signal(signal.SIGCONT)
            time.sleep(0.005)
        words = sum(len(log_lines(node, "member", "state=dead")) for node in machines.nodes)
        report.row(f"nodes called dead wrongly in {minutes} minutes, one starved, 5 % lost", 5,
                   [words], "", 0, "most")
    finally:
        machines.close()


# ------------------------------------------------------------------ what clients wait for


def measure_subscribing(cluster, report, scale):
    """From SUBSCRIBE to SUBACK, which waits until every node has the filter."""
    client, times = connected(cluster.nodes[0], "subscriber"), []
    for number in range(100 if scale.small else 2_000):
        begun = time.monotonic()
        client.subscribe(f"figures/{number}", 1)
        times.append((time.monotonic() - begun) * 1000)
    client.close()
    report.row("SUBSCRIBE to SUBACK, known everywhere", len(cluster.nodes), times, "ms", 10, "p99")


def measure_take_over(cluster, report, scale):
    """From CONNECT on another node until the older connection has heard that it is over."""
    last, times = connected(cluster.nodes[0], "twin", **keep(V5)), []
    for number in range(1, 20 if scale.small else 500):
        begun = time.monotonic()
        client = connected(cluster.nodes[number % len(cluster.nodes)], "twin", **keep(V5))
        last.expect_refusal(0x8E)
        times.append((time.monotonic() - begun) * 1000)
        last = client
    last.close()
    report.row("takeover from node to node", len(cluster.nodes), times, "ms", 50, "p99")


def cost_of_pairs(cluster, subscribers_at, messages):
    """CPU microseconds of all nodes for each message from publishers on the first."""
    first = cluster.nodes[0]
    before = sum(node.cpu_seconds() for node in cluster.nodes)
    done = subprocess.run(
        [naru_binary(), "--json", "bench", "pairs", "-p", str(first.port), "--subscriber-port",
         str(subscribers_at.port), "--publishers", "100", "-n", str(messages)],
        capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"the bench failed: {done.stdout}{done.stderr}")
    return (sum(node.cpu_seconds() for node in cluster.nodes) - before) * 1e6 / messages


def measure_crossing(cluster, report, scale):
    messages, rounds = (20_000, 2) if scale.small else (400_000, 7)
    first, second = cluster.nodes[:2]
    added = []
    for _ in range(rounds):  # In turns, so that a slow minute is one for both.
        here = cost_of_pairs(cluster, first, messages)
        added.append(cost_of_pairs(cluster, second, messages) - here)
    report.row("QoS 1 to a subscriber on another node: CPU beyond the same on one",
               len(cluster.nodes), added, "us", 2.5, "median")


# ------------------------------------------------------------------ routes


def known_to(node):
    return sum(each["by_clients"] for each in node.get("/v1/routes?limit=1")["nodes"])


def measure_routes(cluster, report, scale):
    """What a node grows by for each filter that another one has, and how long a new node takes to
    know all of them."""
    filters = 50_000 if scale.small else 1_000_000
    keeper, reader = cluster.nodes[:2]
    before = reader.memory_kib()
    clients = []
    for first in range(0, filters, FILTERS_OF_A_CLIENT):
        clients.append(connected(keeper, f"keeper{first}", keep_alive=0))
        clients[-1].subscribe_many([(f"fleet/{first + number:07}/commands/+", 1)
                                    for number in range(FILTERS_OF_A_CLIENT)])
    grown = (reader.memory_kib() - before) * 1024 / filters
    begun = time.monotonic()
    others = len(cluster.nodes)
    newcomer = cluster.newcomer().start()
    wait_until(lambda: len(log_lines(newcomer, "peer known")) == others, 120, "all that is wanted")
    joined = time.monotonic() - begun
    if known_to(newcomer) < filters:  # Asked once: the answer takes a look at all of them.
        raise SystemExit("the new node does not know all filters")
    for client in clients:
        client.close()
    report.row(f"{filters:,} filters of 26 characters: on another node, each", 3, [grown], "bytes",
               120, "most")
    report.row(f"{filters:,} filters: start of a new node until it knows them", 4, [joined], "s",
               10, "most")


# ------------------------------------------------------------------ all of it

PARTS = {  # Name: what it does, and with how many nodes; 0: it makes its own.
    "detection": (measure_detection, (3, 5)),
    "subscribing": (measure_subscribing, (3, 5)),
    "takeover": (measure_take_over, (3, 5)),
    "crossing": (measure_crossing, (3,)),
    "simulated": (measure_simulated, ()),
    "false-deaths": (measure_false_deaths, ()),
    "routes": (measure_routes, (3,)),
}


def commit():
    done = subprocess.run(["git", "describe", "--always", "--dirty"], cwd=ROOT, check=False,
                          capture_output=True, text=True)
    return done.stdout.strip() or "unknown"


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--small", action="store_true", help="only see whether it works")
    parser.add_argument("--only", default=",".join(PARTS), metavar="PART,PART",
                        help=f"some of {', '.join(PARTS)}")
    parser.add_argument("--out", metavar="FILE", help="write the table there as well")
    scale = parser.parse_args()
    wanted = scale.only.split(",")
    if unknown := set(wanted) - set(PARTS):
        parser.error(f"there is no part {', '.join(sorted(unknown))}")
    report = Report(scale.out)
    processors = len(pathlib.Path("/proc/cpuinfo").read_text().split("processor\t")) - 1
    report.say(f"## {datetime.date.today()}, commit {commit()}, a cluster\n\n{processors} "
               f"processors, Linux {platform.release()}.\n\n{HEADER}")
    for name in wanted:
        measure, sizes = PARTS[name]
        for nodes in sizes:
            cluster = UnreplicatedCluster(nodes)
            try:
                measure(cluster.start(), report, scale)
            finally:
                cluster.close()
        if not sizes:
            measure(report, scale)
    if report.missed and not scale.small:
        raise SystemExit(f"missed: {'; '.join(report.missed)}")


if __name__ == "__main__":
    main()
