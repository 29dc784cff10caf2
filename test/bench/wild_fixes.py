#!/usr/bin/env python3
"""Compares the trips of recorded tracks with those of the same tracks with 1 % wild fixes.

    wild_fixes.py TRACKS.csv

The file has the columns track_id, lon, lat, speed and time. Exits with 1 if a distance differs by
more than 2 %.
"""

import collections
import contextlib
import csv
import datetime
import json
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "system" / "harness"))

from narud_server import STATE_RULE, Server
from raw_mqtt import Client

BEGIN = 1_767_258_000
SECTIONS = f"{STATE_RULE}time at\ntrip drive\nbegin speed >= 0\n"
Sample = dict[str, float]


def read_tracks(path: str) -> dict[str, list[Sample]]:
    tracks = collections.defaultdict(list)
    with open(path, newline="") as file:
        for row in csv.DictReader(file):
            at = datetime.datetime.fromisoformat(row["time"] + "Z").timestamp()
            values = {name: float(row[name]) for name in ("lon", "lat", "speed")}
            tracks[row["track_id"]].append({"at": BEGIN + at, **values})
    return tracks


def spoil(sample: Sample, choices: random.Random) -> Sample:
    """A wild fix is from 1 to 1,000 km away on each axis."""
    if choices.random() >= 0.01:
        return sample
    return {**sample, **{axis: sample[axis] + choices.choice((-1, 1)) * 10 ** choices.uniform(-2, 1)
                         for axis in ("lat", "lon")}}


def drive(server: Server, client: Client, car: str, samples: list[Sample]) -> int:
    for sample in samples:
        client.publish(f"vehicles/{car}/telemetry", json.dumps(sample), 1)
    return int(server.api("POST", f"/v1/devices/{car}/trips/drive/end")[1]["distance_m"])


def main() -> int:
    choices, worst = random.Random(1), 0.0
    with contextlib.closing(Server("", SECTIONS)) as server:
        client = Client(server.start().port)
        client.connect("tracks", keep_alive=0)
        for name, samples in read_tracks(sys.argv[1]).items():
            clean = drive(server, client, f"clean-{name}", samples)
            wild = drive(server, client, f"wild-{name}", [spoil(each, choices) for each in samples])
            worst = max(worst, abs(wild - clean) / max(clean, 1))
            print(f"{name}: {clean} m clean, {wild} m with wild fixes")
    print(f"largest difference: {worst:.2%}")
    return int(worst > 0.02)


if __name__ == "__main__":
    sys.exit(main())
