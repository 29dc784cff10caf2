#!/usr/bin/env python3
"""Instructions of narud for each message, with one shard and with two, counted by callgrind.

    test/bench/instructions.py [--only NAME,...] [--top N] [--messages 4000]
    test/bench/instructions.py --check [--only NAME,...] [--top N] [--tolerance 5]
    test/bench/instructions.py --record

--check counts the main paths with one shard under the deterministic load of lockstep.py. It exits
with status 1 if a count is more than 5 % above or below its value in instructions.json, and with
status 2 if those values are for another compiler or architecture. --record rewrites that file: run
it on a release build after an intended change. narud is taken from $NARU_BIN (default:
build/release/bin).

Without either flag, one shard is compared with two under the load of `naru bench`.
Each scenario runs twice with different numbers of messages; what is between the two, divided by the
messages between them, is the steady state: start, connections, subscriptions and the end are in
both and cancel out. Two shards are to be within 15 % of one. Takes some minutes. --top prints
the functions that a message costs most in, from the same difference, for one shard and for two.
"""
import argparse
import json
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import time

import brokers
import lockstep

START_SECONDS = 180  # Under valgrind.
BENCH_SECONDS = 580
MOST_DIFFERENCE = 15  # Percent.
SCENARIOS = {
    "fan-in QoS 0": "fan-in -q 0 -w 8 --publishers 100",
    "fan-in QoS 1": "fan-in -q 1 -w 4 --publishers 100",
    "pairs QoS 1": "pairs -q 1 -w 4 --publishers 50 --subscribers 50",
}

RECORDED = pathlib.Path(__file__).with_suffix(".json")
STREAM = "stream bench\nretention 1h\n\nrule bench\nfrom bench/+/data\nto bench\n"
STATE = "\nrule state\nfrom bench/+/data\nto $state\n"
REPORT = json.dumps({f"field_{n}": 10.5 + n for n in range(12)}, separators=",:").encode()
FAN_IN = {"publishers": 100, "subscribers": 1, "window": 4}
PAIRS = {"publishers": 50, "subscribers": 50, "window": 4, "pairs": True}
FAN_OUT = {"publishers": 1, "subscribers": 100, "window": 8}
CHECKED_SCENARIOS = {
    "fan-in QoS 0": lockstep.Scenario(qos=0, rounds=40, **FAN_IN),
    "fan-in QoS 1": lockstep.Scenario(qos=1, rounds=30, **FAN_IN),
    "pairs QoS 1": lockstep.Scenario(qos=1, rounds=40, **PAIRS),
    "pairs QoS 1, MQTT 5": lockstep.Scenario(qos=1, rounds=40, mqtt5=True, **PAIRS),
    "pairs QoS 2": lockstep.Scenario(qos=2, rounds=30, **PAIRS),
    "fan-out QoS 0": lockstep.Scenario(qos=0, rounds=40, **FAN_OUT),
    "fan-out QoS 1": lockstep.Scenario(qos=1, rounds=30, **FAN_OUT),
    "persistent sessions QoS 1": lockstep.Scenario(qos=1, rounds=30, persistent=True, **PAIRS),
    "stream QoS 1": lockstep.Scenario(qos=1, rounds=20, publishers=100, subscribers=0, window=4,
                                      config=STREAM),
    "main job": lockstep.Scenario(qos=1, rounds=20, publishers=200, subscribers=0, window=1,
                                  config=STREAM + STATE, payload=REPORT),
}


def wait_for_port(port, process):
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        if process.poll() is not None:
            sys.exit(f"narud ended at once: {process.args}")
        try:
            brokers.socket.create_connection(("127.0.0.1", port), 1).close()
            return
        except OSError:
            time.sleep(0.1)
    sys.exit("narud does not listen")


def functions_of(profile):
    """Instructions of each function itself, by name, and the sum of all."""
    done = subprocess.run(["callgrind_annotate", "--threshold=100", "--auto=no", profile],
                          capture_output=True, text=True, check=True)
    counts = {}
    for line in done.stdout.splitlines():
        found = re.match(r"\s*([\d,]+) (?:\([^)]*\))?\s+\S*?:(.+?)(?: \[.*\])?$", line)
        if found:
            name = found.group(2)
            counts[name] = counts.get(name, 0) + int(found.group(1).replace(",", ""))
    total = re.search(r"([\d,]+) (?:\(100.0%\))?\s+PROGRAM TOTALS", done.stdout).group(1)
    return counts, int(total.replace(",", ""))


def profile_of(directory, shards, arguments, messages):
    port = brokers.free_port()
    data = directory / "data"
    shutil.rmtree(data, ignore_errors=True)
    config, profile = directory / "narud.conf", directory / "callgrind.out"
    config.write_text(f"listener {port} 127.0.0.1\nallow_anonymous true\nshards {shards}\n"
                      "sys_interval 0\n", encoding="ascii")
    profile.unlink(missing_ok=True)
    process = subprocess.Popen(["valgrind", "--tool=callgrind",
                                f"--callgrind-out-file={profile}", brokers.BIN / "narud", "-c",
                                config, "--data", data], stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL)
    try:
        wait_for_port(port, process)
        done = subprocess.run([brokers.BIN / "naru", "--json", "bench", *arguments.split(), "-n",
                               str(messages), "-V", "3.1.1", "--port", str(port),
                               "--connect-rate", "200"], capture_output=True, text=True,
                              timeout=BENCH_SECONDS, check=False)
        if done.returncode != 0:
            sys.exit(f"naru bench {arguments} ended with {done.returncode}: {done.stdout}"
                     f"{done.stderr}")
        json.loads(done.stdout)
    finally:
        process.terminate()
        process.wait(START_SECONDS)
    return functions_of(profile)


def per_message(directory, shards, arguments, messages):
    """Instructions a message, and those of each function."""
    few, few_total = profile_of(directory, shards, arguments, messages)
    many, many_total = profile_of(directory, shards, arguments, 3 * messages)
    each = {name: (count - few.get(name, 0)) / (2 * messages) for name, count in many.items()}
    return (many_total - few_total) / (2 * messages), each


def print_top(name, shards, each, count):
    print(f"\n{name}, {shards} shard{'s' if shards > 1 else ''}: instructions of a message")
    for function, instructions in sorted(each.items(), key=lambda item: -item[1])[:count]:
        print(f"{instructions:10.0f}  {function[:140]}")


def toolchain():
    """Returns the architecture, and the compilers that narud's .comment section names."""
    narud = brokers.BIN / "narud"
    if not narud.exists():
        refuse(f"{narud} does not exist: build the release preset, or set NARU_BIN")
    found = re.findall(rb"(GCC): \([^)]*\) ([\d.]+)|(clang) version ([\d.]+)", narud.read_bytes())
    compilers = sorted({b" ".join(filter(None, parts)).decode() for parts in found})
    return {"compiler": ", ".join(compilers) or "unknown", "architecture": platform.machine()}


def refuse(reason):
    """Exits with status 2: nothing was measured."""
    print(f"instructions.py: {reason}", file=sys.stderr)
    sys.exit(2)


def count_instructions(name, top):
    """Returns the instructions per message of a checked scenario, and prints `top` functions."""
    with lockstep.profiled(CHECKED_SCENARIOS[name]) as (profile, messages):
        if top:
            each = {function: count / messages
                    for function, count in functions_of(profile)[0].items()}
            print_top(name, 1, each, top)
        return int(re.search(r"^totals: (\d+)", profile.read_text(), re.M).group(1)) / messages


def record(arguments):
    if arguments.only:
        refuse("--record measures all scenarios: leave out --only")
    recorded = {**toolchain(), "instructions_per_message": {}}
    for name in CHECKED_SCENARIOS:
        count = round(count_instructions(name, arguments.top))
        recorded["instructions_per_message"][name] = count
        print(f"{name:26} {count:7,}", flush=True)
    RECORDED.write_text(json.dumps(recorded, indent=2) + "\n", encoding="ascii")


def check(arguments):
    """Prints each scenario's deviation from its recorded value. Returns the exit status."""
    recorded = json.loads(RECORDED.read_text(encoding="ascii"))
    for key, actual in toolchain().items():
        if recorded[key] != actual:
            refuse(f"{RECORDED.name} holds for the {key} {recorded[key]}, not for {actual}: "
                   "run --record on a build without your change, then --check on one with it")
    names = [name for name in CHECKED_SCENARIOS
             if any(part in name for part in (arguments.only or "").split(","))]
    if not names:
        refuse(f"no scenario matches '{arguments.only}': see {RECORDED.name} for the names")
    if missing := set(names) - recorded["instructions_per_message"].keys():
        refuse(f"{RECORDED.name} has no value for {sorted(missing)}: run --record")
    failed = 0
    for name in names:
        expected = recorded["instructions_per_message"][name]
        try:
            count = count_instructions(name, arguments.top)
        except (lockstep.LoadError, OSError, subprocess.SubprocessError) as error:
            failed += 1
            print(f"{name:26} FAILED: {error}", flush=True)
            continue
        deviation = 100 * (count / expected - 1)
        within = abs(deviation) <= arguments.tolerance
        failed += not within
        print(f"{name:26} {count:7,.0f}  recorded {expected:7,}  {deviation:+6.2f} %  "
              f"{'ok' if within else 'FAILED'}", flush=True)
    print(f"{len(names) - failed} passed, {failed} failed")
    return 1 if failed else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--only", help="parts of the names of scenarios, with commas between")
    parser.add_argument("--top", type=int, default=0, help="functions to print")
    parser.add_argument("--messages", type=int, default=4000, help="of the shorter run")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="compare with the recorded values")
    mode.add_argument("--record", action="store_true", help="rewrite the recorded values")
    parser.add_argument("--tolerance", type=float, default=5, help="percent that --check allows")
    arguments = parser.parse_args()
    if not shutil.which("valgrind"):
        refuse("valgrind is not installed: install the Debian package valgrind")
    if arguments.check or arguments.record:
        sys.exit(check(arguments) if arguments.check else record(arguments))
    tops = []
    print("| scenario | one shard | two shards | difference | target | reached |")
    print("|---|---|---|---|---|---|")
    with tempfile.TemporaryDirectory(prefix="naru-instructions-") as directory:
        for name, line in SCENARIOS.items():
            if arguments.only and not any(part in name for part in arguments.only.split(",")):
                continue
            counts = {}
            for shards in (1, 2):
                counts[shards], each = per_message(pathlib.Path(directory), shards, line,
                                                   arguments.messages)
                tops.append((name, shards, each))
            difference = 100 * (counts[2] / counts[1] - 1)
            print(f"| {name} | {counts[1]:,.0f} | {counts[2]:,.0f} | {difference:+.1f} % | "
                  f"< {MOST_DIFFERENCE} % | "
                  f"{'yes' if abs(difference) < MOST_DIFFERENCE else 'no'} |", flush=True)
    for name, shards, each in tops if arguments.top else []:
        print_top(name, shards, each, arguments.top)


if __name__ == "__main__":
    main()
