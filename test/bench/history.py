#!/usr/bin/env python3
"""history.py: the time to read one hour of a car's history from a short and a long stream.

Four cars share one lane and report every two seconds, while libfaketime moves the broker's clock.
The broker then restarts with the true clock, so it must search its store for the hour.
Prints a Markdown table, and exits with status 1 if the target is missed.
"""
import contextlib
import itertools
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from narud_server import Server, shard_of
from raw_mqtt import V5, Client, publish_packet
from stepped_clock import SteppedClock

HOURS = {"short": 2, "long": 20}
CARS = list(itertools.islice(
    (car for car in map("car{}".format, itertools.count()) if shard_of(car, 256) == 0), 4))
SECTIONS = "".join(f"stream {name}\nrule {name}\nfrom {name}/+\nto {name}\nkey ${{topic[1]}}\n"
                   for name in HOURS)
STATE_RULE = "rule state\nfrom +/+\ntime t\nto $state\nkey ${topic[1]}\n"


def fill(broker, now):
    clock = SteppedClock(broker)
    clock.set(-HOURS["long"] * 3600)
    with contextlib.closing(Client(broker.start().port, V5)) as client:
        client.connect("gateway")
        for minute in range(-HOURS["long"] * 60, 0):
            clock.set(minute * 60 + 60)
            client.send(b"".join(
                publish_packet(f"{name}/{car}",
                               f'{{"t":{now + minute * 60 + second},"speed":{second},'
                               '"battery":80,"lat":37.5445,"lon":127.0443}')
                for name, hours in HOURS.items() if minute >= -hours * 60
                for second in range(0, 60, 2) for car in CARS))
            client.publish("done", b"", 1)
    broker.prefix = []
    broker.sections += STATE_RULE
    broker.restart()


def read_hour(broker, stream, start, points=500):
    begun = time.monotonic()
    answer = broker.get(f"/v1/devices/{CARS[0]}/history?signals=speed,battery&stream={stream}"
                        f"&from={start * 1000}&to={(start + 3599) * 1000}&points={points}")
    return (time.monotonic() - begun) * 1000, len(answer["signals"]["speed"])


def main():
    now = int(time.time())
    cases = [("short", 1.5), ("long", 19.5), ("long", 10.5), ("long", 1.5)]
    times = {case: [] for case in cases}
    with contextlib.closing(Server("shards 1", SECTIONS)) as broker:
        fill(broker, now)
        for stream, ago in cases * 31:
            times[stream, ago].append(read_hour(broker, stream, now - int(ago * 3600))[0])
        for stream, ago in cases:
            assert read_hour(broker, stream, now - int(ago * 3600), 10_000)[1] == 1800
    medians = [statistics.median(times[case]) for case in cases]
    print("| Hours in the stream | The hour begins | Median, ms | Ratio |\n|---|---|---|---|")
    for (stream, ago), median in zip(cases, medians, strict=False):
        print(f"| {HOURS[stream]} | {ago} hours ago | {median:.1f} | {median / medians[0]:.2f} |")
    return int(max(medians) > 2 * medians[0])


if __name__ == "__main__":
    sys.exit(main())
