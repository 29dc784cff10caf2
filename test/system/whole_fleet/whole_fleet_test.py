"""All features at once, against real processes, compared with a model.

A round runs every action of fleet_actions.py in a random order, with a kill in between. Then the
readers of fleet_readers.py compare the broker's answers with fleet_model.py.

NARU_FLEET_SEEDS=7,8         runs these seeds. A seed fixes the actions, but not their timing.
NARU_FLEET_WITHOUT=PATTERN   leaves out the actions and readers whose names match this regular
                             expression, to narrow a failure down.
"""

import contextlib
import os
import random
import re

import pytest
from command_help import find_commands
from fleet_actions import ACTIONS, set_up
from fleet_driver import Fleet
from fleet_readers import NOT_READING, READERS, stopped_store
from fleet_reading import Reading
from fleet_site import Site

IS_LONG = os.environ.get("NARU_TEST_MODE") == "long"
ROUNDS = 4 if IS_LONG else 2
CHOSEN_SEEDS = [int(seed) for seed in os.environ.get("NARU_FLEET_SEEDS", "").split(",") if seed]
SEEDS = CHOSEN_SEEDS or range(1, 13 if IS_LONG else 2)
WITHOUT = os.environ.get("NARU_FLEET_WITHOUT")


def selected(functions):
    return [each for each in functions if not (WITHOUT and re.search(WITHOUT, each.__name__))]


@pytest.fixture(scope="session")
def reading_commands():
    others = {
        f"{parent} {name}".strip()
        for parent, names in NOT_READING.items()
        for name in names.split()
    }
    commands = set(find_commands())
    assert others <= commands
    return commands - others


def kill_one_node(fleet):
    """A cluster goes on with two nodes until the end of the round."""
    fleet.kill([fleet.choices.choice(fleet.site.nodes)])


def kill_all_nodes(fleet):
    fleet.kill(fleet.site.nodes)


def run_round(fleet, fault, called):
    steps = selected([*ACTIONS, fault])
    fleet.choices.shuffle(steps)
    for step in steps:
        print(step.__name__)
        step(fleet)
    fleet.site.start()
    fleet.settle_all()
    for reader in selected(READERS):
        print(f"read {reader.__name__}")
        Reading(fleet, fleet.site.any_node(), called).check(reader)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("count", [1, 3], ids=["one-node", "cluster"])
def test_the_broker_matches_the_model(count, seed, servers, tmp_path, reading_commands):
    # The site has its own generator, so that a repeated request does not change later actions.
    with contextlib.closing(Site(count, tmp_path, random.Random(seed))) as site:
        servers.extend(site.nodes)
        site.start()
        fleet, called = Fleet(site, random.Random(f"{count} {seed}")), set()
        set_up(fleet)
        for number in range(ROUNDS):
            run_round(fleet, kill_all_nodes if number % 2 else kill_one_node, called)
        routes = Reading(fleet, site.any_node(), called).reading_routes()
        site.stop()
        for node in site.nodes:
            stopped_store(Reading(fleet, node, called), fleet.model)
    uncalled = (routes | reading_commands) - called
    assert not uncalled, "fleet_readers.py needs a reader, or an entry in NOT_READING"
