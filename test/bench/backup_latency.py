#!/usr/bin/env python3
"""How much backups slow the PUBACKs of a node, with the destination on the store's disk.

Runs without and with backups take turns. In the latter, `naru backup now` runs back to back.
The node has one processor and the load generator another. If they share processors, the backup
delays the generator, because a thread's priority counts only within its own scheduling group.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import statistics
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from backup_sites import await_backups, new_key
from cluster_actions import naru
from narud_server import DEFAULT_SECTIONS, Server
from raw_mqtt import Client

ROUNDS, STORED_MIB = 3, 192
LOAD = "--json bench fan-in --publishers 50 --rate 2000 --duration 8s"


def fill(node):
    with contextlib.closing(Client(node.port)) as car:
        car.connect("car")
        for _ in range(STORED_MIB * 16):
            car.publish("vehicles/car/telemetry", os.urandom(65_536), 1)


def puback_ms_p99(node, has_backups):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(naru, node, *LOAD.split(), "--port", node.port)
        while has_backups and not load.done():
            naru(node, "backup", "now")
        return json.loads(load.result())["ack_us_p99"] / 1000


def main():
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        vault = stack.enter_context(tempfile.TemporaryDirectory())
        section = f"backup {vault}\nencryption_keyfile {new_key(directory)}\nkeep 2\n"
        node = stack.enter_context(contextlib.closing(Server("", DEFAULT_SECTIONS + section)))
        own, other, *_ = sorted(os.sched_getaffinity(0))
        node.prefix = ["taskset", "--cpu-list", str(other)]
        os.sched_setaffinity(0, {own})
        await_backups(node.start())
        fill(node)
        rounds = [(puback_ms_p99(node, False), puback_ms_p99(node, True)) for _ in range(ROUNDS)]
        for name, times in zip(("without", "with"), zip(*rounds, strict=True), strict=True):
            print(f"p99 {name} backups: median {statistics.median(times):.1f} ms of {times}")


if __name__ == "__main__":
    main()
