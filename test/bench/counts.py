#!/usr/bin/env python3
"""Counts what the main job costs on three replicated nodes, summed over the nodes.

Counts do not drift with the speed of the machine as times do, but batches are fuller on a busy one.
Exits with status 1 if a count is more than 15 % above its value in counts.json. --record rewrites
that file: run it on a release build after an intended change. Nothing else should run.
"""
import argparse
import json
import os
import pathlib
import struct
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

import node_usage
from fleet_load import ask, connect_cars, raise_file_limit
from main_job import SATURATED, count_stored, settings_of, start_three
from narud_server import build_directory, wait_until

RECORDED = pathlib.Path(__file__).with_suffix(".json")
TOLERANCE = 1.15
CARS, FIELDS, MESSAGES, IDLE_SECONDS = 18_000, 12, 100_000, 10


def read_counters(directory, nodes):
    """Returns the allocations and the copied bytes so far. See call_counter.cpp."""
    files = [pathlib.Path(directory, str(node.process.pid)) for node in nodes]
    return [sum(each) for each in zip(*(struct.unpack("=QQ", file.read_bytes()) for file in files),
                                      strict=True)]


def count_idle(directory, nodes):
    time.sleep(3)  # The last handovers reach all replicas.
    wake_ups, allocations = node_usage.wake_ups(nodes), read_counters(directory, nodes)[0]
    time.sleep(IDLE_SECONDS)
    return {"idle wake-ups a second": (node_usage.wake_ups(nodes) - wake_ups) / IDLE_SECONDS,
            "idle allocations a second":
                (read_counters(directory, nodes)[0] - allocations) / IDLE_SECONDS}


def count_saturated(directory, nodes):
    with connect_cars(nodes, CARS) as load:
        ask(load, CARS, SATURATED, FIELDS)
        before = read_counters(directory, nodes)
        ask(load, MESSAGES, SATURATED, FIELDS)
        after = read_counters(directory, nodes)
        wait_until(lambda: count_stored("three", nodes[0]) == CARS + MESSAGES, 60, "every message")
    return {"allocations a message": (after[0] - before[0]) / MESSAGES,
            "bytes copied a message": (after[1] - before[1]) / MESSAGES}


def count():
    with tempfile.TemporaryDirectory() as directory:
        os.environ.update(NARU_COUNTS=directory,
                          LD_PRELOAD=str(build_directory() / "naru_call_counter.so"))
        with start_three(settings_of([])) as nodes:
            del os.environ["LD_PRELOAD"]
            return count_idle(directory, nodes) | count_saturated(directory, nodes)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--record", action="store_true", help="rewrite the recorded values")
    options = parser.parse_args()
    raise_file_limit()
    counts = {name: round(value, 1) for name, value in count().items()}
    if options.record:
        RECORDED.write_text(json.dumps(counts, indent=2) + "\n", encoding="ascii")
    recorded = json.loads(RECORDED.read_text(encoding="ascii"))
    failed = [name for name, value in counts.items() if value > TOLERANCE * recorded[name]]
    for name, value in counts.items():
        print(f"{name:26} {value:10,.1f}  recorded {recorded[name]:10,.1f}  "
              f"{'FAILED' if name in failed else 'ok'}")
    print(f"{len(counts) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
