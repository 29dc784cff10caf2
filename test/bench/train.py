#!/usr/bin/env python3
"""Runs the loads from which deploy/optimize.sh takes the compiler's profile.

They are the main job on one node and on three, commands, and the live paths. Each narud writes its
profile when it stops. The compiler optimizes all other code as it would without a profile.
"""
import argparse

import main_job
from fleet_api import command_latencies, three_api_nodes, time_until_succeeded
from fleet_load import raise_file_limit
from replication import bench

LIVE_LOADS = (
    "fan-in --publishers 500 -q 0 -n 300000",
    "fan-in --publishers 500 -q 1 -n 100000",
    "fan-out --subscribers 500 -q 0 -n 500",
    "fan-out --subscribers 500 -q 1 -n 500",
    "pairs --publishers 200 -q 1 -n 50000",
    "pairs --publishers 200 -q 2 -n 20000",
    "offline --publishers 20 --subscribers 20 --split -q 1 -n 10000",
    "connect --subscribers 500",
)


def main():
    raise_file_limit()
    options = argparse.Namespace(cars=900, seconds=4, rates=[2_000, main_job.SATURATED], fields=12,
                                 state_fields=None, set=[])
    for setup in "one", "three":
        main_job.measure(setup, options)
    with three_api_nodes() as nodes:
        command_latencies(nodes, 500, time_until_succeeded)
    for shards in 1, 2:
        with main_job.start("no-rules", [f"shards {shards}"]) as (node,):
            for load in LIVE_LOADS:
                bench(node, *load.split())


if __name__ == "__main__":
    main()
