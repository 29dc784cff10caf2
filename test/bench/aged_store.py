#!/usr/bin/env python3
"""What the store writes and occupies in its steady state, while retention deletes.

The retention is so short that it deletes after the first periods. Prints a line for each period,
per node. The space of the logs and of the other tables does not grow with the retention, and has
its own column. On one node it then times a start, a read of one car and a backup, each without the
store's files in the page cache. `files` has tiny write buffers, and first fills another stream
until the store has as many files as two days of 18,000 cars make.
"""

import argparse
import contextlib
import os
import pathlib
import random
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from fleet_load import ask, connect_cars, raise_file_limit
from main_job import RULES, count_stored, start_three
from narud_server import Server
from node_usage import memory_mib, written_bytes
from raw_mqtt import Client
from stored_reports import is_of_streams, store_bytes

FIELDS = 12
FILES = 17_000
FILLER = """
stream filler

rule filler
from filler/+
to filler
key ${topic[1]}
"""
SETUPS = {  # Settings, cars, messages a second, retention.
    "three": ("", 18_000, 18_000, "retention_bytes 500M"),
    "one": ("", 18_000, 18_000, "retention_bytes 500M"),
    "pi": ("profile pi", 200, 200, "retention_bytes 16M"),
    "pi-age": ("profile pi", 200, 200, "retention 5m"),
    "files": ("write_buffer 256k", 18_000, 0, "retention 48h"),
}


@contextlib.contextmanager
def start(setup):
    settings, _, _, retention = SETUPS[setup]
    settings += "\nshards 1"
    sections = RULES.replace("retention 48h", retention) + FILLER
    if setup == "three":
        with start_three(settings, sections) as nodes:
            yield nodes
    else:
        with contextlib.closing(Server(settings, sections)) as node:
            yield [node.start()]


def make_files(node):
    """A few such messages fill a write buffer, and each flush leaves a blob file."""
    choices = random.Random(1)
    with contextlib.closing(Client(node.port)) as client:
        client.connect("filler", keep_alive=0)
        while len(os.listdir(node.data / "store")) < FILES:
            for number in range(500):
                client.publish(f"filler/{number}", choices.randbytes(60_000), 1)


def stream_bytes(node):
    """With the state documents, and the deleted records that still take space."""
    total = store_bytes(node, "*.blob")
    for path in node.data.glob("store/*.sst"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size if is_of_streams(path) else 0
    return total


def run_period(load, nodes, rate, seconds):
    messages = (rate or 20_000) * seconds
    before = written_bytes(nodes)
    phase = ask(load, messages, rate, FIELDS)
    retained = count_stored("one", nodes[0]) * phase["payload_bytes"] / messages
    space = statistics.mean(map(stream_bytes, nodes))
    other = statistics.mean(map(store_bytes, nodes)) - space
    print(
        f"| {messages / phase['seconds']:,.0f} "
        f"| {(written_bytes(nodes) - before) / phase['payload_bytes']:.2f} "
        f"| {retained / 1e6:,.1f} | {space / retained:.2f} | {other / 1e6:,.0f} "
        f"| {len(os.listdir(nodes[0].data / 'store')):,} | {memory_mib(nodes):.0f} |",
        flush=True,
    )


def time_cold(node, name, work):
    for path in (node.data / "store").iterdir():
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    begin = time.monotonic()
    result = work()
    print(f"{name}: {time.monotonic() - begin:.2f} s")
    return result


def time_operations(node):
    key = node.get("/v1/streams/telemetry/records?limit=1")["records"][0]["key"]
    node.terminate()
    time_cold(node, "start", node.start)

    def read_car():
        count, page = 0, {"more": True, "cursor": "earliest"}
        while page["more"]:
            page = node.get(
                f"/v1/streams/telemetry/records?key={key}&limit=1000&from={page['cursor']}"
            )
            count += len(page["records"])
        return count

    print(time_cold(node, "read of one car", read_car), "records")
    body = {"directory": str(node.directory / "backup")}
    status, answer = time_cold(
        node, "backup", lambda: node.api("POST", "/v1/store/backup", body, 3600)
    )
    assert status < 300, answer
    print(answer["files"], "files,", answer["bytes"], "bytes")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("setup", choices=SETUPS)
    parser.add_argument("--periods", type=int, default=6)
    parser.add_argument("--seconds", type=int, default=60, help="of each period")
    options = parser.parse_args()
    _, cars, rate, _ = SETUPS[options.setup]
    raise_file_limit()
    print("| Rate | Written / payload | Retained MB | Streams / that | Other MB | Files | MiB |")
    print("|---" * 7 + "|")
    with start(options.setup) as nodes:
        if options.setup == "files":
            make_files(nodes[0])
        with connect_cars(nodes, cars) as load:
            ask(load, cars, 0, FIELDS)
            for _ in range(options.periods):
                run_period(load, nodes, rate, options.seconds)
        if len(nodes) == 1:
            time_operations(nodes[0])


if __name__ == "__main__":
    main()
