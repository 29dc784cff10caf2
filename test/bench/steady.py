#!/usr/bin/env python3
"""Whether three nodes carry a fleet that reports once a second, while commands are timed.

Prints a Markdown table with a line for each minute. Latency counts from the time when a message
was due. CPU is summed over the nodes, and disk and memory are per node. Exits with status 1 if the
nodes fall behind, a command fails or a message is not stored. Nothing else should run.
"""
import argparse
import contextlib
import http.client
import pathlib
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from fleet_api import command_timer
from fleet_load import ask, connect_cars, raise_file_limit
from http_api import with_api
from main_job import SATURATED, add_set_option, count_stored, settings_of, start_three
from narud_server import wait_until
from node_usage import cpu_seconds, memory_mib, written_bytes

FIELDS = 12
BACKLOG_SECONDS_MAX = 10  # A longer backlog ends the run early.
FINAL_BACKLOG_SECONDS_MAX = 1
COLUMNS = ("Seconds", "Messages a second", "Backlog", "Reconnects", "p50, ms", "p99, ms", "MiB",
           "Cores", "Disk, MB a second", "Command p50 / p99, ms")


@contextlib.contextmanager
def timed_commands(nodes, faults):
    """Yields a growing list with the milliseconds of up to ten commands a second."""
    times, is_done = [], threading.Event()

    def send_commands():
        while not is_done.wait(0.1):
            try:
                with command_timer(nodes) as time_command:
                    while not is_done.wait(0.1):
                        times.append(time_command())
            except (AssertionError, OSError, http.client.HTTPException) as error:
                faults.append(f"a command failed: {error!r}")

    thread = threading.Thread(target=send_commands, daemon=True)
    thread.start()
    try:
        yield times
    finally:
        is_done.set()
        thread.join(10)


def format_percentiles(times):
    if not (times := sorted(times)):
        return "none"
    return f"{times[len(times) // 2]:.1f} / {times[len(times) * 99 // 100]:.1f}"


def run_laps(load, nodes, options, faults):
    """Prints the table, and returns the load's figures for each line."""
    laps, rate = [], options.rate or options.cars
    print("|", " | ".join(COLUMNS), "|\n" + "|---" * len(COLUMNS) + "|", flush=True)
    with timed_commands(nodes, faults) as commands:
        ask(load, "start", rate, FIELDS)
        for number in range(max(1, round(options.minutes * 60 / options.interval))):
            cpu, disk, first_command = cpu_seconds(nodes), written_bytes(nodes), len(commands)
            time.sleep(options.interval)
            laps.append(lap := ask(load, "lap"))
            carried = lap["messages"] / lap["seconds"]
            print(f"| {(number + 1) * options.interval} | {carried:,.0f} | {lap['backlog']:,} | "
                  f"{lap['reconnects']} | {lap['p50_ms']:.1f} | {lap['p99_ms']:.1f} | "
                  f"{memory_mib(nodes):.0f} | {(cpu_seconds(nodes) - cpu) / lap['seconds']:.2f} | "
                  f"{(written_bytes(nodes) - disk) / lap['seconds'] / 1e6:.1f} | "
                  f"{format_percentiles(commands[first_command:])} |", flush=True)
            if lap["backlog"] > BACKLOG_SECONDS_MAX * rate:
                break
    print(f"\n{len(commands):,} commands, p50 / p99 in ms: {format_percentiles(commands)}")
    if lap["backlog"] > FINAL_BACKLOG_SECONDS_MAX * rate:
        faults.append(f"this machine cannot carry {rate:,} messages a second: it carried "
                      f"{carried:,.0f}, and is {lap['backlog'] / rate:.1f} s behind")
    return laps


def run(options, faults):
    with start_three(with_api(settings_of(options.set))) as nodes, \
            connect_cars(nodes, options.cars) as load:
        laps = [ask(load, options.cars, SATURATED, FIELDS),
                *run_laps(load, nodes, options, faults), ask(load, "stop")]
        sent = sum(lap["messages"] for lap in laps)
        # After a reconnect, duplicates could hide a lost message from the count.
        if reconnects := sum(lap["reconnects"] for lap in laps):
            faults.append(f"cars were disconnected {reconnects:,} times")
        with contextlib.suppress(AssertionError):
            wait_until(lambda: count_stored("three", nodes[0]) >= sent, 30)
        stored = count_stored("three", nodes[0])
        print(f"{sent:,} messages were acknowledged, and {stored:,} are stored", flush=True)
        if stored != sent:
            faults.append("the stream does not hold each message once")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cars", type=int, default=18_000)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--rate", type=int, help="messages a second; by default one for each car")
    parser.add_argument("--interval", type=int, default=60, help="seconds for each line")
    add_set_option(parser)
    raise_file_limit()
    faults = []
    try:
        run(parser.parse_args(), faults)
    finally:
        for fault in dict.fromkeys(faults):
            print(fault, file=sys.stderr)
    sys.exit(1 if faults else 0)


if __name__ == "__main__":
    main()
