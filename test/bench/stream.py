#!/usr/bin/env python3
"""How fast a stream takes telemetry, and what its backlog costs in memory.

    test/bench/stream.py [--rounds 5] [--seconds 5] [--directory DIR]
    test/bench/stream.py --rounds 0 --backlog MEGABYTES [--settings LINE;LINE] [--sink LINE;LINE]

Ingest: QoS 1, synced, 200 bytes, 1,000 publishers with a window of 64, one rule, no subscriber.
Beside it, in turn, RocksDB takes the same records on the same disk in synced batches of 1,024. What
counts is the ratio, and it is to be 0.5, or 100,000 records a second.

Backlog: so much, in records of 2 KB, waits for a Kafka that is not there; told is the memory on the
way and after a restart. The lines go into the configuration, and into the section of the sink.
"""
import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = ROOT / "build" / "release" / "bin"
sys.path.insert(0, str(ROOT / "test" / "system" / "harness"))
SECTIONS = """
stream bench
rule bench
from bench/+
to bench
key ${topic[1]}
"""
SINK = """
sink kafka away
from bench
brokers 127.0.0.1:1
topic bench
"""


def publish(broker, publishers, *more):
    done = subprocess.run([BIN / "naru", "--json", "bench", "fan-in", "--subscribers", "0",
                           "--publishers", str(publishers), *more, "-p", str(broker.port), "--pid",
                           str(broker.process.pid)], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, check=True, text=True)
    return json.loads(done.stdout.splitlines()[-1])["use"]


def store_rate(seconds):
    with tempfile.TemporaryDirectory() as directory:
        done = subprocess.run([BIN / "naru_stream_store", directory + "/db", str(seconds)],
                              stdout=subprocess.PIPE, check=True, text=True)
    return float(done.stdout)


def ingest(options, server):
    pairs = []
    for _ in range(options.rounds):
        alone = store_rate(options.seconds)
        broker = server("", SECTIONS).start()
        try:
            use = publish(broker, 1000, "-w", "64", "--duration", f"{options.seconds}s")
        finally:
            broker.close()
        pairs.append((alone, use["per_s"], use["per_s"] / alone, use["broker_cpu_us"]))
        print("RocksDB {:,.0f}/s, stream {:,.0f}/s, ratio {:.2f}, {} us of CPU a record".format(
            *pairs[-1]), flush=True)
    medians = [statistics.median(column) for column in zip(*pairs)]
    print("medians: RocksDB {:,.0f}/s, stream {:,.0f}/s, ratio {:.2f}, {} us".format(*medians))


def tell(broker):
    (stream,) = [s for s in broker.get("/v1/streams")["streams"] if s["name"] == "bench"]
    print(f"{stream['bytes'] >> 20} MiB in {stream['records']:,} records: "
          f"{broker.memory_kib() >> 10} MiB of memory", flush=True)
    return stream["bytes"]


def backlog(options, server):
    settings, sink = (text.replace(";", "\n") for text in (options.settings, options.sink))
    broker = server(settings, SECTIONS + SINK + sink + "\n").start()
    try:
        publish(broker, 200, "-w", "16", "-s", "2000", "--count", "20000")
        while tell(broker) < options.backlog << 20:
            publish(broker, 200, "-w", "16", "-s", "2000", "--count", "100000")
        broker.restart()
        print("after a restart: ", end="")
        tell(broker)
        print(broker.get("/v1/sinks")["sinks"][0]["lag"], "records wait for Kafka")
    finally:
        broker.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--backlog", type=int, default=0)
    parser.add_argument("--settings", default="")
    parser.add_argument("--sink", default="")
    parser.add_argument("--directory", default=tempfile.gettempdir())
    options = parser.parse_args()
    os.environ["TMPDIR"] = options.directory
    tempfile.tempdir = options.directory
    from narud_server import Server  # After its directory is known.
    if options.rounds:
        ingest(options, Server)
    if options.backlog:
        backlog(options, Server)


if __name__ == "__main__":
    main()
