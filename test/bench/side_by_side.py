#!/usr/bin/env python3
"""Compares the CPU of builds of narud, such as the ordinary one and that of deploy/optimize.sh.

Each build runs the main job on three nodes of its own, and all run at the same time. The speed of a
shared machine changes from minute to minute, and so it changes for all alike. Prints a Markdown
table with the medians of the rounds, and the range of the ratios to the first build.
"""
import argparse
import concurrent.futures
import contextlib
import os
import statistics

from main_job import SATURATED, connect_cars, raise_file_limit, run_phase, start

CARS, FIELDS, SECONDS, ROUNDS = 4_000, 12, 3, 5


def measure(sides, rate):
    """Returns the CPU microseconds per message of each side, by round."""
    def run(side):
        return run_phase(*side, (rate or 8_000) * SECONDS, rate, FIELDS).cpu

    with concurrent.futures.ThreadPoolExecutor(len(sides)) as pool:
        rounds = [list(pool.map(run, sides)) for _ in range(1 + ROUNDS)]
    return rounds[1:]  # The first only warms the nodes up.


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", metavar="NARUD", type=os.path.abspath)
    programs = parser.parse_args().programs
    raise_file_limit()
    print("| Program | Rate | CPU, us | Ratio | Range |\n" + "|---" * 5 + "|")
    with contextlib.ExitStack() as stack:
        sides = []
        for program in programs:
            os.environ["NARUD"] = program
            nodes = stack.enter_context(start("three"))
            sides.append((stack.enter_context(connect_cars(nodes, CARS)), nodes))
        for rate in SATURATED, 2_000:
            rounds = measure(sides, rate)
            for side, program in enumerate(programs):
                ratios = [each[side] / each[0] for each in rounds]
                print(f"| {program} | {rate or 'saturated'} | "
                      f"{statistics.median(each[side] for each in rounds):.0f} | "
                      f"{statistics.median(ratios):.2f} | {min(ratios):.2f} to {max(ratios):.2f} |")


if __name__ == "__main__":
    main()
