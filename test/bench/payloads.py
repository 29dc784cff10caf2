#!/usr/bin/env python3
"""Measures narud's CPU for the same batch as JSON, as gzipped JSON and as Protobuf.

A batch has 60 samples. One rule puts it into a stream, and another into the car's state. The
encodings alternate on one broker. Prints a Markdown table of the medians over the rounds.
"""

import argparse
import contextlib
import gzip
import json
import pathlib
import random
import statistics
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from narud_server import Server
from protobuf_types import message_types
from raw_mqtt import V5, Client, Kind, publish_packet

CARS = 200
WINDOW = 20  # Publishes in flight.
RATIO_MAX = 1.5
SCHEMA = """syntax = "proto3";
message Sample {
  int64 at_ms = 1; uint32 speed = 2; double lat = 3; double lon = 4;
  uint32 heading = 5; uint32 rpm = 6; float fuel = 7; bool locked = 8;
}
message Batch { string vin = 1; repeated Sample samples = 2; }
"""


def make_batch(chance, car, start):
    samples = [
        {
            "at_ms": (start + second) * 1000,
            "speed": chance.randrange(130),
            "lat": round(37.5 + chance.random() / 100, 6),
            "lon": round(127 + chance.random() / 100, 6),
            "heading": chance.randrange(360),
            "rpm": chance.randrange(4000),
            "fuel": chance.randrange(1000) / 10,
            "locked": False,
        }
        for second in range(60)
    ]
    return {"vin": f"car-{car}", "samples": samples}


def to_json(batch):
    return json.dumps(batch, separators=(",", ":")).encode()


def rules(name, lines):
    shared = f"from {name}\n{lines}\nsplit samples\nkey {name}-${{vin}}\n"
    return (
        f"rule {name}-stream\n{shared}to samples\n"
        f"rule {name}-state\n{shared}time at_ms\nto $state\n"
    )


def measure(broker, client, topic, payloads):
    """Returns the microseconds of CPU for each payload."""
    before = broker.cpu_seconds()
    for first in range(0, len(payloads), WINDOW):
        window = payloads[first : first + WINDOW]
        client.send(b"".join(publish_packet(topic, each, 1, i) for i, each in enumerate(window, 1)))
        for _ in window:
            client.expect(Kind.PUBACK)
    return (broker.cpu_seconds() - before) * 1e6 / len(payloads)


def run(stack, rounds):
    schema = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())) / "batch.proto"
    schema.write_text(SCHEMA)
    message = message_types(schema)["Batch"]
    encodings = {
        "json": ("", to_json),
        "gzip": ("compression gzip", lambda batch: gzip.compress(to_json(batch), 6)),
        "protobuf": (
            f"payload protobuf\nproto_file {schema}",
            lambda batch: message(**batch).SerializeToString(),
        ),
    }
    sections = "".join(rules(name, lines) for name, (lines, _) in encodings.items())
    broker = stack.enter_context(contextlib.closing(Server("", "stream samples\n" + sections)))
    client = stack.enter_context(contextlib.closing(Client(broker.start().port, V5)))
    client.connect("load")
    chance, start = random.Random(1), int(time.time()) - 60 * rounds
    costs, sizes = {name: [] for name in encodings}, {}
    for minute in range(rounds):
        batches = [make_batch(chance, car, start + 60 * minute) for car in range(CARS)]
        for name, (_, encode) in chance.sample(list(encodings.items()), len(encodings)):
            payloads = [encode(batch) for batch in batches]
            sizes[name] = statistics.mean(map(len, payloads))
            costs[name].append(measure(broker, client, name, payloads))
            state = broker.get(f"/v1/devices/{name}-car-0/state")["reported"]
            assert state == {"vin": "car-0"} | batches[0]["samples"][-1], state
    assert not broker.records("dead-letter")
    print("| Encoding | Bytes | CPU per batch, µs | Over JSON | Target |\n|---|---|---|---|---|")
    for name, micros in costs.items():
        ratio = statistics.median(
            own / plain for own, plain in zip(micros, costs["json"], strict=True)
        )
        target = f"{RATIO_MAX}{', **missed**' if ratio > RATIO_MAX else ''}"
        cost = statistics.median(micros)
        print(f"| {name} | {sizes[name]:,.0f} | {cost:.0f} | {ratio:.2f} | {target} |")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    with contextlib.ExitStack() as resources:
        run(resources, parser.parse_args().rounds)
