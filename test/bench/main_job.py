#!/usr/bin/env python3
"""What a fleet's telemetry costs: cars publish JSON, which goes into a stream and into state.

Prints a Markdown table with the medians of each set-up and rate. CPU is summed over the nodes, and
disk and memory are per node. Each node has one shard. Nothing else should run. The set-up `nats`
needs nats-server 2.15 or later on the PATH; it stores the messages and keeps no state.
`state-12` and `state-300` send 2 fields to one node, whose states have that many. `tls` and `kafka`
have three nodes; the CPU of Kafka itself is not counted. `one-alerts` and `three-alerts` add
20 alerts and 5,000 zones to `one` and `three`. A second table has the ratios.
"""
import argparse
import collections
import contextlib
import pathlib
import statistics
import sys
import tempfile
import time
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

import node_usage
from alert_load import alert_sections
from certificates import Authority
from fleet_load import ask, connect_cars, raise_file_limit
from kafka_server import Kafka
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, wait_until
from nats_cluster import three_nats_nodes
from raw_mqtt import V311
from replicated_cluster import ReplicatedCluster, await_settled
from replication import row, sleep

RULES = f"{DEFAULT_SECTIONS}\n{STATE_RULE}"
SATURATED = 0
RATES = {
    "no-rules": [SATURATED],
    "one": [SATURATED],
    "three": [2000, SATURATED],
    "one-alerts": [SATURATED],
    "three-alerts": [2000, SATURATED],
    "nats": [2000, SATURATED],
    "pi": [200],
    "state-12": [SATURATED],
    "state-300": [SATURATED],
    "tls": [2000, SATURATED],
    "kafka": [2000, SATURATED],
}
STATE_FIELDS = {"state-12": 12, "state-300": 300}
SINK = "sink kafka main\nfrom telemetry\ntopic telemetry\n"
COLUMNS = ("Messages a second", "CPU, us", "Disk over payload", "p50, ms", "p99, ms", "MiB",
           "Thread narud, us", "Thread naru-commit, us")
Figures = collections.namedtuple("Figures", "rate cpu disk p50 p99 memory cluster commit")


def add_set_option(parser):
    parser.add_argument("--set", action="append", default=[], metavar="LINE",
                        help="add a line to the top of narud's configuration, or to its cluster")


def settings_of(lines):
    """Returns the lines as settings, with one shard unless they give a number."""
    has_shards = any(line.startswith("shards ") for line in lines)
    return "\n".join(lines if has_shards else ["shards 1", *lines])


@contextlib.contextmanager
def start_three(settings, sections=RULES):
    lines = settings.splitlines()
    of_cluster = [line for line in lines if line.startswith("cluster_")]
    settings = "\n".join(line for line in lines if line not in of_cluster)
    sections = "\n".join([*of_cluster, sections])
    with contextlib.closing(ReplicatedCluster(3, settings, sections)) as cluster:
        await_settled(cluster.start().nodes)
        yield cluster.nodes


@contextlib.contextmanager
def start(setup, lines=()):
    settings = settings_of(["profile pi", *lines] if setup == "pi" else lines)
    if setup == "nats":
        with three_nats_nodes() as nodes:
            wait_until(lambda: all(node.accepts_clients() for node in nodes), 60, "NATS")
            sleep(nodes[0], {"archive": "vehicles/+/telemetry"}, V311)  # So it keeps them.
            yield nodes
    elif setup == "one-alerts":
        with tempfile.TemporaryDirectory() as directory, \
                contextlib.closing(Server(settings, RULES + alert_sections(directory))) as node:
            yield [node.start()]
    elif setup in ("three", "three-alerts", "tls", "kafka"):
        with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
            sections = RULES
            if setup == "three-alerts":
                sections += alert_sections(directory)
            if setup == "tls":
                certificate, key = Authority(directory).issue("broker", "localhost")
                settings += f"\nlistener auto 127.0.0.1\ncertfile {certificate}\nkeyfile {key}"
            if setup == "kafka":
                kafka = stack.enter_context(contextlib.closing(Kafka(directory))).start()
                kafka.create_topic("telemetry")
                sections += f"\n{SINK}brokers {kafka.address}\n"
            yield stack.enter_context(start_three(settings, sections))
    else:
        with contextlib.closing(Server(settings, "" if setup == "no-rules" else RULES)) as node:
            yield [node.start()]


def count_stored(setup, node, stream="telemetry"):
    if setup == "nats":
        return node.stored_messages()
    streams = node.get("/v1/streams")["streams"]
    return sum(each["records"] for each in streams if each["name"] == stream)


def is_sink_drained(nodes):
    time.sleep(0.2)  # The requests count towards the CPU of the nodes.
    sinks = [node.get("/v1/sinks")["sinks"][0] for node in nodes]
    assert not any(sink["dead_letters"] for sink in sinks), sinks
    return all(sink["delivered"] and not sink["lag"] for sink in sinks)


def run_phase(load, nodes, messages, rate, fields):
    """Returns the figures of COLUMNS. CPU and disk count until a sink has delivered everything."""
    cpu, disk = node_usage.cpu_seconds(nodes), node_usage.written_bytes(nodes)
    threads = node_usage.thread_seconds(nodes)
    phase = ask(load, messages, rate, fields)
    if SINK in getattr(nodes[0], "sections", ""):
        wait_until(lambda: is_sink_drained(nodes), 60, "the delivery to Kafka")
    cpu, disk = node_usage.cpu_seconds(nodes) - cpu, node_usage.written_bytes(nodes) - disk
    busiest = node_usage.busiest_single_threads(threads, node_usage.thread_seconds(nodes))
    return Figures(messages / phase["seconds"], cpu * 1e6 / messages, disk / phase["payload_bytes"],
                   phase["p50_ms"], phase["p99_ms"], node_usage.memory_mib(nodes),
                   *(seconds * 1e6 / messages for seconds in busiest))


def format_row(setup, rate, figures):
    cells = " | ".join(f"{figure:,.1f}" for figure in figures)
    return f"| {setup} | {rate or 'saturated'} | {cells} |"


def measure(setup, options):
    """Returns the figures by rate. Fails unless every acknowledged message is stored."""
    cars = min(options.cars, 200) if setup == "pi" else options.cars
    # A persistent session would cost NATS a consumer for each car.
    sessions = "clean" if setup == "nats" else "persistent"
    counts = {rate: (rate or 10_000) * options.seconds for rate in options.rates or RATES[setup]}
    fields = 2 if setup in STATE_FIELDS else options.fields
    state_fields = STATE_FIELDS.get(setup) or options.state_fields or fields
    figures = {}
    with start(setup, options.set) as nodes, \
            connect_cars(nodes, cars, sessions, setup == "tls") as load:
        run_phase(load, nodes, cars, SATURATED, state_fields)
        for rate, count in counts.items():
            figures[rate] = run_phase(load, nodes, count, rate, fields)
            print(format_row(setup, rate, figures[rate]), file=sys.stderr)
        expected = 0 if setup == "no-rules" else cars + sum(counts.values())
        wait_until(lambda: count_stored(setup, nodes[0]) == expected, 60, "every message")
        if setup.endswith("-alerts"):
            events = count_stored(setup, nodes[0], "alerts")
            assert events, "no alert was raised"
            print(f"{setup}: {events:,} events from {expected:,} messages", file=sys.stderr)
    return figures


def print_ratios(medians, rounds):
    """Leaves out the ratios whose set-ups have not run."""
    def compare(figure, setup, base, rate, target):
        if (setup, rate) in medians and (base, rate) in medians:
            own, other = (getattr(medians[each, rate], figure.lower()) for each in (setup, base))
            row(f"{figure} of {setup} over {base}, {rate or 'saturated'}", f"{own / other:.2f}",
                target)

    print("\n| What | Measured | Target |\n|---|---|---|")
    compare("CPU", "three", "nats", SATURATED, 0.4)
    compare("CPU", "three", "nats", 2000, 0.4)
    compare("p99", "three", "nats", 2000, 1)
    compare("CPU", "one", "no-rules", SATURATED, 2.8)
    compare("CPU", "state-300", "state-12", SATURATED, 1.5)
    for base in "one", "three":
        for rate in RATES[base]:
            compare("CPU", f"{base}-alerts", base, rate, 1.25)
    if three := medians.get(("three", SATURATED)):
        row("Disk over payload of three, saturated", f"{three.disk:.1f}", 3)
    if pi := rounds.get(("pi", 200)):
        row("Disk over payload of pi, worst round", f"{max(each.disk for each in pi):.1f}", 4)
    floor = medians.get(("no-rules", SATURATED))
    for setup in "one", "three":
        if floor and (own := medians.get((setup, SATURATED))):
            row(f"CPU of the busiest single thread of {setup} over no-rules, saturated",
                f"{max(own.cluster, own.commit) / floor.cpu:.2f}", 0.35)
    for setup in "tls", "kafka":
        for rate in RATES[setup]:
            compare("CPU", setup, "three", rate, "none")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=RATES, default=RATES, help="set-ups")
    parser.add_argument("--cars", type=int, default=18_000, help="at most 200 with `pi`")
    parser.add_argument("--rates", nargs="+", type=int, help="messages a second; 0 for saturated")
    parser.add_argument("--fields", type=int, default=12, help="of each message")
    parser.add_argument("--state-fields", type=int, help="of each car's first message")
    parser.add_argument("--seconds", type=int, default=10,
                        help="at each rate; saturated, 10,000 messages for each")
    parser.add_argument("--rounds", type=int, default=3)
    add_set_option(parser)
    options = parser.parse_args()
    raise_file_limit()
    header = f"| Set-up | Rate | {' | '.join(COLUMNS)} |\n" + "|---" * (2 + len(COLUMNS)) + "|"
    print(header, file=sys.stderr)
    rounds, failed = collections.defaultdict(list), []
    for setup in list(options.only) * options.rounds:
        try:
            for rate, figures in measure(setup, options).items():
                rounds[setup, rate].append(figures)
        except (AssertionError, OSError):
            traceback.print_exc()
            failed.append(setup)
    medians = {key: Figures(*map(statistics.median, zip(*rows, strict=True)))
               for key, rows in rounds.items()}
    print(header, *(format_row(*key, figures) for key, figures in medians.items()), sep="\n")
    print_ratios(medians, rounds)
    if failed:
        sys.exit(f"these set-ups failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
