#!/usr/bin/env python3
"""What `profile pi` writes to its card, counted by the block device.

    test/bench/card.py [--seconds 120] [--idle-seconds 660] [--settings LINE;LINE]

The data is on ext4 on a loop device, which takes root. 1,000 publishers send 1,000 messages of 200
bytes a second in all, QoS 1 in an open loop, to a kept session that is connected. Then nobody says
anything, for longer than the ten minutes after which a node may write down the time. Prints rows
of a Markdown table, and ends with 1 if a target is not reached.
"""
import argparse
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

from brokers import raise_open_files
from narud_server import Server, naru_binary
from raw_mqtt import V311, Client, keep

PUBLISHERS = 1000
PAYLOAD_BYTES = 200
CARD_BYTES = 4 << 30  # The file is sparse.
SECTOR_BYTES = 512  # In the kernel's statistics, whatever the device has.
SETTLE_SECONDS = 120  # Tables of what was delivered go with the third trim, of one every 30 s.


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


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--idle-seconds", type=int, default=660)
    parser.add_argument("--settings", default="")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("a loop device takes root: run it with sudo")
    raise_open_files(PUBLISHERS)
    broker = Server("profile pi\n" + options.settings.replace(";", "\n"))
    with contextlib.closing(broker), card_at(broker.data) as written:
        try:
            rows = measure(broker.start(), written, options)
        finally:
            if broker.running():
                broker.terminate()
    print("| figure | measured | target | reached |\n|---|---|---|---|")
    for what, figure, most in rows:
        print(f"| {what} | {figure:,.0f} | <= {most} | {'yes' if figure <= most else 'no'} |")
    failed = sum(figure > most for _, figure, most in rows)
    print(f"{len(rows) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
