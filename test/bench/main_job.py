#!/usr/bin/python3
"""What a fleet's telemetry costs: cars publish JSON, which goes into a stream and into state.

Prints a Markdown table with the medians of each set-up and rate. CPU is summed over the nodes, and
disk and memory are per node. Each node has one shard. Nothing else should run. The set-up `nats`
needs nats-server 2.15 or later on the PATH; it stores the messages and keeps no state.
"""
import argparse
import collections
import contextlib
import json
import pathlib
import re
import resource
import statistics
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from cluster_actions import await_format
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, build_directory, wait_until
from nats_cluster import three_nats_nodes
from raw_mqtt import V311
from replicated_cluster import ReplicatedCluster, await_balance
from replication import sleep

RULES = f"{DEFAULT_SECTIONS}\n{STATE_RULE}"
SATURATED = 0
RATES = {
    "no-rules": [SATURATED],
    "one": [SATURATED],
    "three": [2000, SATURATED],
    "nats": [2000, SATURATED],
    "pi": [200],
}
COLUMNS = ("Messages a second", "CPU, us", "Disk over payload", "p50, ms", "p99, ms", "MiB")


@contextlib.contextmanager
def start(setup):
    if setup == "nats":
        with three_nats_nodes() as nodes:
            wait_until(lambda: all(node.accepts_clients() for node in nodes), 60, "NATS")
            sleep(nodes[0], {"archive": "vehicles/+/telemetry"}, V311)  # So it keeps them.
            yield nodes
    elif setup == "three":
        with contextlib.closing(ReplicatedCluster(3, "shards 1", RULES)) as cluster:
            await_balance(await_format(cluster.start().nodes))
            yield cluster.nodes
    else:
        settings = "shards 1\nprofile pi" if setup == "pi" else "shards 1"
        with contextlib.closing(Server(settings, "" if setup == "no-rules" else RULES)) as node:
            yield [node.start()]


def count_stored(setup, node):
    if setup == "nats":
        return node.stored_messages()
    streams = node.get("/v1/streams")["streams"]
    return sum(each["records"] for each in streams if each["name"] == "telemetry")


def per_node(nodes, file, name):
    texts = [pathlib.Path(f"/proc/{node.process.pid}/{file}").read_text() for node in nodes]
    return statistics.mean(int(re.search(rf"^{name}:\s*(\d+)", text, re.M)[1]) for text in texts)


def run_phase(load, nodes, messages, rate, fields):
    """Returns the figures of COLUMNS."""
    def usage():
        return sum(node.cpu_seconds() for node in nodes), per_node(nodes, "io", "write_bytes")

    before = usage()
    print(messages, rate, fields, file=load.stdin, flush=True)
    phase = json.loads(load.stdout.readline() or sys.exit("the load has failed"))
    cpu, disk = (after - earlier for after, earlier in zip(usage(), before, strict=True))
    return (messages / phase["seconds"], cpu * 1e6 / messages, disk / phase["payload_bytes"],
            phase["p50_ms"], phase["p99_ms"], per_node(nodes, "status", "RssAnon") / 1024)


def measure(setup, options):
    """Returns the figures by rate. Fails unless every acknowledged message is stored."""
    cars = min(options.cars, 200) if setup == "pi" else options.cars
    # A persistent session would cost NATS a consumer for each car.
    sessions = "clean" if setup == "nats" else "persistent"
    counts = {rate: (rate or 10_000) * options.seconds for rate in RATES[setup]}
    with start(setup) as nodes, subprocess.Popen(
        [build_directory() / "naru_fleet_load", str(cars), sessions,
         *(str(node.port) for node in nodes)],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
    ) as load:
        run_phase(load, nodes, cars, SATURATED, options.state_fields or options.fields)
        figures = {rate: run_phase(load, nodes, count, rate, options.fields)
                   for rate, count in counts.items()}
        expected = 0 if setup == "no-rules" else cars + sum(counts.values())
        wait_until(lambda: count_stored(setup, nodes[0]) == expected, 60, "every message")
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=RATES, default=RATES, help="set-ups")
    parser.add_argument("--cars", type=int, default=18_000, help="at most 200 with `pi`")
    parser.add_argument("--fields", type=int, default=12, help="of each message")
    parser.add_argument("--state-fields", type=int, help="of each car's first message")
    parser.add_argument("--seconds", type=int, default=10,
                        help="at each rate; saturated, 10,000 messages for each")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    rounds = collections.defaultdict(list)
    for _ in range(options.rounds):
        for setup in options.only:
            for rate, figures in measure(setup, options).items():
                rounds[setup, rate].append(figures)
    print("| Set-up | Rate |", " | ".join(COLUMNS), "|\n" + "|---" * (2 + len(COLUMNS)) + "|")
    for (setup, rate), rows in rounds.items():
        medians = (f"{statistics.median(column):,.1f}" for column in zip(*rows, strict=True))
        print(f"| {setup} | {rate or 'saturated'} |", " | ".join(medians), "|")


if __name__ == "__main__":
    main()
