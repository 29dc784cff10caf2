#!/usr/bin/env python3
"""Runs fuzz targets from their corpus and seeds, and prints a table row for each.

They are built by `test/run.sh --only build-fuzz`. Logs, what they have learnt and the input that
made one fail are in build/fuzz/runs; the next run goes on from there. Ends with 1 if one failed.
Time is that of a processor: beside other work a run takes longer, and does as much.
"""
import argparse
import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

import corpus
from seeds import SEEDS

HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parent.parent / "build" / "fuzz"
RUNS = BUILD / "runs"
TARGETS = sorted(each.stem.removesuffix("_fuzz") for each in HERE.glob("*_fuzz.cpp"))
# By itself UBSan prints what it finds, and goes on.
ENVIRONMENT = {**os.environ, "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1"}


def progress_of(log):
    """Inputs tried, edges reached, and by which input the last of them."""
    steps = [(int(number), int(edges))
             for number, edges in re.findall(r"^#(\d+)\s+\w+\s+cov: (\d+)", log, re.MULTILINE)]
    inputs, edges = steps[-1] if steps else (0, 0)
    if in_all := re.search(r"^stat::number_of_executed_units: (\d+)", log, re.MULTILINE):
        inputs = int(in_all[1])
    return inputs, edges, next((number for number, then in steps if then == edges), 0)


def processor_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")  # utime, stime: proc(5)


def keep(program, learnt, file):
    with tempfile.TemporaryDirectory() as least:
        subprocess.run([program, "-merge=1", "-use_counters=0", least, learnt], check=True,
                       capture_output=True)
        corpus.pack(least, file)


def sow(name, learnt):
    """Adds the target's seeds, if it has any; gives the function that they have to reach."""
    make, deepest = SEEDS.get(name, (list, None))
    for number, each in enumerate(make()):
        (learnt / f"right{number}").write_bytes(each)
    return deepest


def has_reached(log, function):
    return any(line.startswith("COVERED_FUNC") and function in line for line in log.splitlines())


def fuzz(name, options):
    """Whether it has passed."""
    program, file = BUILD / "bin" / f"{name}_fuzz", HERE / "corpus" / f"{name}_fuzz.txt"
    learnt, log_file = RUNS / name, RUNS / f"{name}.log"
    learnt.mkdir(parents=True, exist_ok=True)
    corpus.unpack(file, learnt)
    deepest = sow(name, learnt)
    with log_file.open("w") as log:
        process = subprocess.Popen([program, "-reload=0", "-print_final_stats=1",
                                    f"-print_coverage={deepest is not None:d}",
                                    f"-artifact_prefix={RUNS}/{name}-", learnt],
                                   stdout=log, stderr=log, env=ENVIRONMENT)
    seconds = 0
    while process.poll() is None and (seconds := processor_seconds(process.pid)) < options.seconds:
        time.sleep(0.1)
    process.send_signal(signal.SIGUSR1)  # libFuzzer ends behind the input it is at.
    status = process.wait()
    said = log_file.read_text(errors="replace")
    if status != 0:
        print(*said.splitlines()[-40:], sep="\n")
    elif deepest and not has_reached(said, deepest):
        print(f"{name}: no input has reached {deepest}, or the compiler has inlined it; "
              "see test/fuzz/seeds.py")
        status = 1
    inputs, edges, last = progress_of(said)
    print(f"| {name} | {seconds / 60:.1f} | {inputs:,} | {edges:,} | {last:,} | "
          f"{'FAILED' if status else 'passed'} |", flush=True)
    if status == 0 and options.keep:
        keep(program, learnt, file)
    return status == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("targets", nargs="*", default=TARGETS, help=", ".join(TARGETS))
    parser.add_argument("--seconds", type=int, default=3600, help="of each; an hour by default")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="targets at a time")
    parser.add_argument("--keep", action="store_true", help="put what was learnt into corpus/")
    options = parser.parse_args()
    for name in options.targets:
        if not (BUILD / "bin" / f"{name}_fuzz").exists():
            parser.error(f"'{name}' is no target, or not built: test/run.sh --only build-fuzz")
    print("| target | minutes of a processor | inputs | edges | the last new one at | result |")
    print("|---|---|---|---|---|---|", flush=True)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        passed = list(pool.map(lambda name: fuzz(name, options), options.targets))
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
