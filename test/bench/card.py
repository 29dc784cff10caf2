#!/usr/bin/env python3
"""What `profile pi` writes to its card, counted by the block device.

    test/bench/card.py [--seconds 120] [--idle-seconds 660] [--settings LINE;LINE]
    test/bench/card.py --sensors [--seconds 120] [--settings LINE;LINE]

The data is on ext4 on a loop device, which takes root. 1,000 publishers send 1,000 messages of 200
bytes a second in all, QoS 1 in an open loop, to a kept session that is connected. Then nobody says
anything, for longer than the ten minutes after which a node may write down the time. Prints rows
of a Markdown table, and ends with 1 if a target is not reached.

With --sensors, 50 sensors each send a short report every 10 seconds: retained or as telemetry, at
QoS 0 or 1. Each of the four kinds has its own broker and device. The stream keeps its records for a
minute, so that retention writes too. Each file system is synced every 30 seconds, as the kernel
does by default. The brokers have four shards, as on a Pi. At the end, one counts its wake-ups.
"""
import argparse
import contextlib
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time

import node_usage
from brokers import raise_open_files
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, naru_binary
from raw_mqtt import V311, Client, keep

PUBLISHERS = 1000
PAYLOAD_BYTES = 200
CARD_BYTES = 4 << 30  # The file is sparse.
SECTOR_BYTES = 512  # In the kernel's statistics, whatever the device has.
SETTLE_SECONDS = 120  # Tables of what was delivered go with the third trim, of one every 30 s.
SENSORS, REPORT_SECONDS, WRITEBACK_SECONDS, WAKE_UP_SECONDS = 50, 10, 30, 20
SENSOR_SECTIONS = DEFAULT_SECTIONS.replace("48h", "1m") + STATE_RULE
# The name, the topic, the retain flag, the QoS, and the most MB a day.
SENSOR_KINDS = (("retained", "home/{}/state", True, 0, 300),
                ("telemetry", "vehicles/{}/telemetry", False, 0, 300),
                ("retained", "home/{}/state", True, 1, 9000),
                ("telemetry", "vehicles/{}/telemetry", False, 1, 9000))


def run(*command):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout.strip()


@contextlib.contextmanager
def card_at(directory):
    """Gives a function that tells how many bytes the device has been given."""
    with tempfile.NamedTemporaryFile(prefix="naru-card-") as image, contextlib.ExitStack() as undo:
        image.truncate(CARD_BYTES)
        # Else the kernel goes on formatting while it is counted.
        run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image.name)
        device = pathlib.Path(run("losetup", "--find", "--show", image.name))
        undo.callback(run, "losetup", "--detach", device)
        run("mount", "-o", "noatime", device, directory)  # As Raspberry Pi OS has it.
        undo.callback(run, "umount", directory)
        statistics = pathlib.Path("/sys/block", device.name, "stat")

        def written():
            run("sync", "--file-system", directory)
            return int(statistics.read_text(encoding="ascii").split()[6]) * SECTOR_BYTES

        yield written


def publish(broker, seconds):
    told = run(naru_binary(), "--json", "bench", "fan-in", "-q", "1", "--lasting", "--open-loop",
               "--publishers", str(PUBLISHERS), "--rate", "1000", "-s", str(PAYLOAD_BYTES),
               "--duration", f"{seconds}s", "-p", str(broker.port))
    return json.loads(told.splitlines()[-1])


def leave_something(broker):
    """The bench takes its session away; an empty store would have nothing to write."""
    with contextlib.closing(Client(broker.port, V311)) as lamp:
        lamp.connect("lamp", **keep(V311))
        lamp.subscribe("lamp/set", 1)
        lamp.publish("lamp/state", b"off", 1, retain=True)


def measure(broker, written, options):
    """Rows: what, figure, the most it may be."""
    leave_something(broker)
    before = written()
    told = publish(broker, options.seconds)
    print(f"idle for {SETTLE_SECONDS} + {options.idle_seconds} s", file=sys.stderr)
    time.sleep(SETTLE_SECONDS)
    settled = written()
    time.sleep(options.idle_seconds)
    each = (settled - before) / told["received"]
    return ((f"bytes written a message, of {told['received']:,}", each, 3 * PAYLOAD_BYTES),
            ("PUBACK p99, ms", told["ack_us_p99"] / 1000, 250),
            ("RSS at most, MiB", broker.memory_kib("VmHWM") / 1024, 64),
            (f"bytes written in {options.idle_seconds} idle seconds", written() - settled, 0))


@contextlib.contextmanager
def broker_on_card(settings, sections=None):
    broker = Server("profile pi\n" + settings.replace(";", "\n"), sections)
    with contextlib.closing(broker), card_at(broker.data) as written:
        try:
            yield broker.start(), written
        finally:
            if broker.running():
                broker.terminate()


def send_reports(fleets, cards, seconds):
    dice, began = random.Random(1), time.monotonic()
    each_second = SENSORS // REPORT_SECONDS
    for number in range(seconds * each_second):
        time.sleep(max(0, began + number / each_second - time.monotonic()))
        sensor = number % SENSORS
        report = json.dumps({"celsius": round(dice.uniform(18, 25), 1), "battery": 97}).encode()
        for fleet, (_, topic, retain, qos, _) in zip(fleets, SENSOR_KINDS, strict=True):
            fleet[sensor].publish(topic.format(f"sensor{sensor}"), report, qos, retain)
        if number % (WRITEBACK_SECONDS * each_second) == 0:
            for written in cards:
                written()


def measure_sensors(options):
    """Returns rows as measure() does."""
    with contextlib.ExitStack() as undo:
        brokers, cards = zip(*(
            undo.enter_context(broker_on_card("shards 4;" + options.settings, SENSOR_SECTIONS))
            for _ in SENSOR_KINDS), strict=True)
        fleets = [[undo.enter_context(contextlib.closing(Client(broker.port, V311)))
                   for _ in range(SENSORS)] for broker in brokers]
        for fleet in fleets:
            for number, sensor in enumerate(fleet):
                sensor.connect(f"sensor{number}", keep_alive=0)
        send_reports(fleets, cards, WRITEBACK_SECONDS + 1)
        before = [written() for written in cards]
        send_reports(fleets, cards, options.seconds)
        rows = [(f"MB a day, {name} at QoS {qos}",
                 (written() - start) * 86_400 / options.seconds / 1e6, most)
                for (name, _, _, qos, most), written, start
                in zip(SENSOR_KINDS, cards, before, strict=True)]
        time.sleep(2)
        wake_ups = node_usage.wake_ups(brokers[:1])
        time.sleep(WAKE_UP_SECONDS)
        idle = (node_usage.wake_ups(brokers[:1]) - wake_ups) / WAKE_UP_SECONDS
        return [*rows, ("idle wake-ups a second", idle, 15)]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--idle-seconds", type=int, default=660)
    parser.add_argument("--sensors", action="store_true")
    parser.add_argument("--settings", default="")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("a loop device takes root: run it with sudo")
    raise_open_files(PUBLISHERS)
    if options.sensors:
        rows = measure_sensors(options)
    else:
        with broker_on_card(options.settings) as (broker, written):
            rows = measure(broker, written, options)
    print("| figure | measured | target | reached |\n|---|---|---|---|")
    for what, figure, most in rows:
        print(f"| {what} | {figure:,.0f} | <= {most} | {'yes' if figure <= most else 'no'} |")
    failed = sum(figure > most for _, figure, most in rows)
    print(f"{len(rows) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
