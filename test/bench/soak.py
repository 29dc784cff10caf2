#!/usr/bin/env python3
"""An hour at half load: does narud stay as small as it was, and is nothing lost?

    test/bench/soak.py [--minutes 60] [--share 0.5] [--rate N] [--narud PATH] [--directory DIR]
                       [--json FILE] [--minute-seconds 60]

narud has its default settings (each PUBACK means a sync) and a stream with 5 minutes of retention.
First `naru bench` finds out how many QoS 1 messages a second to kept sessions this machine does
with everything on it, in a closed loop; --share of that, or --rate, is then offered in an open
loop, minute after minute, by benches side by side: pairs of QoS 1 and 2, fan-in of QoS 0, sessions
that are away, storms of reconnecting, retained messages. Their client ids are new every minute.
All the time there are a fleet whose telemetry goes to the stream, and the clients of
soak_clients.py: sessions that sleep and come back, wills, retained messages, commands.

Between two minutes, with the benches gone, it is looked at what the broker has. A line a minute,
then the verdict of soak_verdict.py, and a summary line. Ends with 1 when something grew or
was lost, 2 when it could not run.
"""
import argparse
import contextlib
import datetime
import json
import os
import pathlib
import platform
import signal
import subprocess
import sys
import tempfile
import threading
import time

import soak_verdict
from brokers import ROOT, raise_open_files
from soak_clients import Witnesses
from narud_server import Server, naru_binary, narud_binary

CARS = 20
SECTIONS = """
stream telemetry
retention 5m

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}
"""
CALIBRATE = "pairs -q 1 --lasting --window 8 --publishers 100 --subscribers 100 --duration"
# Name, part of the load, what a message costs compared with calibrating, and what a bench does.
FLOWS = (
    ("pairs1", 0.40, 1.0, "pairs -q 1 --lasting --publishers 100 --subscribers 100", 0.85),
    ("pairs2", 0.15, 2.5, "pairs -q 2 --publishers 50 --subscribers 50", 0.85),
    ("fanin0", 0.15, 0.3, "fan-in -q 0 --publishers 100", 0.85),
    ("away1", 0.15, 1.0, "offline -q 1 --split --publishers 20 --subscribers 20", 0.6),
    ("away2", 0.05, 2.5, "offline -q 2 --split --publishers 10 --subscribers 10", 0.6),
)
STORM = "storm -q 1 --publishers 10 --subscribers 200 --rounds 5"
RETAINED = "retained --publishers 10 --subscribers 5 -n 1000"
STORM_PART = 0.05
COLUMNS = ("minute", "rss MiB", "peak", "buffers", "files", "tables", "threads", "sessions",
           "disk MiB", "messages", "lost", "dup", "order", "failed", "cpu %")


class Benches:
    """naru bench, several at once; what each told, and what went wrong."""

    def __init__(self, broker, tally):
        self.broker = broker
        self.tally = tally
        self.running = []

    def command(self, name, *arguments):
        return [naru_binary(), "--json", "bench", *arguments, "-p", str(self.broker.port),
                "-i", name, "--prefix", f"bench/{name}"]

    def run(self, name, *arguments, limit=600):
        done = subprocess.run(self.command(name, *arguments), stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, timeout=limit, check=False)
        if not done.stdout.strip():
            raise RuntimeError(f"{name}: {done.stderr.strip()[-300:]}")
        told = json.loads(done.stdout.strip().splitlines()[-1])
        return done.returncode, told, done.stderr

    def run_counted(self, name, *arguments):
        try:
            code, told, error = self.run(name, *arguments)
        except (RuntimeError, ValueError, subprocess.TimeoutExpired) as failure:
            self.tally.trouble(f"{name}: {failure}")
            return
        # A storm breaks connections, where QoS 1 may repeat.
        counts = {each: told.get(each, 0) for each in ("lost", "duplicates", "out_of_order")}
        if arguments[0] == "storm":
            counts["duplicates"] = 0
        self.tally.add(messages=told.get("received", 0), **counts)
        if code != 0:
            self.tally.trouble(f"{name}: ended with {code}: {counts} {error.strip()[-200:]}")

    def calibrate(self, seconds):
        code, told, error = self.run("calibrate", *CALIBRATE.split(), f"{seconds * 1000:.0f}ms")
        if code != 0:
            raise RuntimeError(f"the calibration ended with {code}: {error}")
        return told["use"]["per_s"]

    def start_minute(self, minute, rate, seconds):
        jobs = [[(f"{name}-{minute}", [*arguments.split(), "--open-loop", "--rate",
                                       f"{rate * part / cost:.2f}", "--duration",
                                       f"{seconds * lasts * 1000:.0f}ms"])]
                for name, part, cost, arguments, lasts in FLOWS]
        jobs.append([(f"storm-{minute}", [*STORM.split(), "--rate", f"{rate * STORM_PART:.2f}"]),
                     (f"retained-{minute}", RETAINED.split())])
        self.running = [threading.Thread(target=self.run_one_by_one, args=(job,)) for job in jobs]
        for each in self.running:
            each.start()

    def run_one_by_one(self, job):
        for name, arguments in job:
            self.run_counted(name, *arguments)

    def are_running(self):
        return any(each.is_alive() for each in self.running)


def bytes_below(directory):
    """As the disk counts: blocks."""
    total = 0
    for path, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # It was compacted away just now.
                total += os.stat(os.path.join(path, name)).st_blocks * 512
    return total


def open_files(pid):
    """The broker's own, and the tables of its store, of which there are more and fewer."""
    names = []
    for each in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            names.append(os.readlink(each))
    tables = sum(name.endswith(".sst") for name in names)
    return len(names) - tables, tables


class Soak:
    def __init__(self, broker, options):
        self.broker = broker
        self.options = options
        self.witnesses = Witnesses(broker, CARS)
        self.benches = Benches(broker, self.witnesses.tally)
        self.rate = options.rate
        self.minutes = []
        self.fleet = None

    def start_fleet(self):
        self.fleet = subprocess.Popen(
            [naru_binary(), "--json", "fleet", "--vehicles", str(CARS), "--rate", "2", "-p",
             str(self.broker.port)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        self.fleet_said = ""
        threading.Thread(target=self.read_fleet, daemon=True).start()

    def read_fleet(self):
        for line in self.fleet.stdout:
            self.fleet_said = line

    def run(self):
        if not self.rate:
            seconds = max(1.0, self.options.minute_seconds / 4)
            self.rate = self.benches.calibrate(seconds) * self.options.share
        print(f"{self.rate:.0f} messages a second, in messages of QoS 1 to kept sessions",
              flush=True)
        self.start_fleet()
        self.witnesses.start()
        print("  ".join(f"{name:>8}" for name in COLUMNS), flush=True)
        for minute in range(1, self.options.minutes + 1):
            self.one_minute(minute)
        self.end()

    def one_minute(self, minute):
        began, cpu = time.monotonic(), self.broker.cpu_seconds()
        peak = disk = 0
        self.benches.start_minute(minute, self.rate, self.options.minute_seconds)
        while (self.benches.are_running()
               or time.monotonic() < began + self.options.minute_seconds):
            self.broker.check_alive()
            peak = max(peak, self.broker.memory_kib() * 1024)
            disk = max(disk, bytes_below(self.broker.data))
            time.sleep(1)
        took = time.monotonic() - began
        files, tables = open_files(self.broker.process.pid)
        seen = {"minute": minute, "rss": self.broker.memory_kib() * 1024, "peak": peak,
                "buffers": self.broker.get("/v1/store")["buffer_bytes"],
                "files": files, "tables": tables, "threads": self.broker.threads(),
                "sessions": self.broker.status()["sessions"], "disk": disk, "seconds": took,
                "cpu": (self.broker.cpu_seconds() - cpu) / took, **self.counts()}
        self.minutes.append(seen)
        mib = 1 << 20
        cells = (minute, f"{seen['rss'] / mib:.1f}", f"{peak / mib:.1f}",
                 f"{seen['buffers'] / mib:.1f}", files, tables,
                 seen["threads"], seen["sessions"], f"{disk / mib:.1f}", seen["messages"],
                 seen["lost"], seen["duplicates"], seen["out_of_order"], seen["failed"],
                 f"{seen['cpu'] * 100:.0f}")
        print("  ".join(f"{cell:>8}" for cell in cells), flush=True)

    def counts(self):
        counts = self.witnesses.tally.take()
        return {name: counts[name] for name in ("messages", "records", "commands",
                                                *soak_verdict.FLAWS)}

    def end(self):
        self.witnesses.end()
        self.fleet.terminate()
        self.fleet.wait(60)
        told = json.loads(self.fleet_said or "{}")
        if told.get("waiting") or told.get("refused") or not told.get("published"):
            self.witnesses.tally.trouble(f"the fleet: {told}")
        for name, count in self.counts().items():
            self.minutes[-1][name] += count

    def close(self):
        if self.fleet is not None and self.fleet.poll() is None:
            self.fleet.kill()
            self.fleet.wait()


def result_of(soak):
    minutes = soak.minutes
    seconds = sum(each["seconds"] for each in minutes)
    commit = subprocess.run(["git", "describe", "--always", "--dirty"], cwd=ROOT, text=True,
                            capture_output=True, check=False).stdout.strip()
    return {"date": datetime.date.today().isoformat(), "commit": commit,
            "machine": f"{os.cpu_count()} processors, {platform.machine()}",
            "rate": round(soak.rate), "share": soak.options.share, "seconds": round(seconds),
            **{name: sum(each[name] for each in minutes)
               for name in ("messages", "records", "commands")},
            "cpu": round(sum(each["cpu"] * each["seconds"] for each in minutes) / seconds, 3),
            **soak_verdict.judge(minutes), "troubles": soak.witnesses.tally.troubles[:50],
            "minutes": minutes}


def line_of(result):
    """Returns the summary line of a run."""
    rules = result["rules"]
    shown = [f"{name} {rules[name]['level']:g} -> {rules[name]['end']:g}"
             f" ({rules[name]['per_hour']:+g}/h)" for name in rules]
    return (f"| {result['date']} | {result['commit']} | {result['seconds'] / 60:.0f} min | "
            f"{result['rate']:,}/s | {result['messages']:,} | {result['cpu']:.0%} | "
            + " | ".join(shown) + " | "
            + ", ".join(f"{count} {name}" for name, count in result["flaws"].items())
            + f" | {'passed' if result['passed'] else 'FAILED'} |")


def arguments():
    parser = argparse.ArgumentParser(description="An hour at half load.")
    parser.add_argument("--minutes", type=int, default=60)
    parser.add_argument("--share", type=float, default=0.5, help="of what calibrating gave")
    parser.add_argument("--rate", type=float, default=0, help="instead of calibrating")
    parser.add_argument("--narud", type=pathlib.Path, default=narud_binary())
    parser.add_argument("--directory", help="where the data is")
    parser.add_argument("--json", type=pathlib.Path)
    parser.add_argument("--minute-seconds", type=float, default=60, help="to try it out")
    options = parser.parse_args()
    if options.minutes < 1 or options.share <= 0:
        parser.error("there has to be something to do")
    return options


def main():
    options = arguments()
    raise_open_files(2000)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))  # narud is ended, too.
    if options.directory:
        tempfile.tempdir = options.directory
    broker = Server("", SECTIONS, binary=str(options.narud))
    soak = None
    try:
        soak = Soak(broker.start(), options)
        soak.run()
    except (RuntimeError, AssertionError, OSError) as failure:
        print(f"soak: {failure}", file=sys.stderr)
        return 2
    finally:
        if soak is not None:
            soak.close()
        broker.close()
    result = result_of(soak)
    if options.json:
        options.json.write_text(json.dumps(result, indent=1) + "\n", encoding="ascii")
    for trouble in result["troubles"]:
        print(f"trouble: {trouble}")
    for rule in soak_verdict.RULES:
        said = result["rules"][rule.name]
        print(f"{'flat  ' if said['flat'] else 'GROWS '} {rule.name}: {said['level']:g}, in the "
              f"end {said['end']:g}, {said['per_hour']:+g} an hour; {rule}")
    print(line_of(result))
    return 0 if result["passed"] else 1


if __name__ == "__main__":
    sys.exit(main())
