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
from cluster_actions import naru, number_of, run_naru
from command_help import find_commands
from fleet_actions import ACTIONS, set_up
from fleet_driver import Fleet
from fleet_readers import NOT_READING, READERS, stopped_store
from fleet_reading import Reading
from fleet_site import PATIENCE_SECONDS, Site
from narud_server import wait_until
from replicated_cluster import await_leaders, wipe
from stepped_clock import SteppedClock

IS_LONG = os.environ.get("NARU_TEST_MODE") == "long"
ROUNDS = 4 if IS_LONG else 2
CHOSEN_SEEDS = [int(seed) for seed in os.environ.get("NARU_FLEET_SEEDS", "").split(",") if seed]
SEEDS = CHOSEN_SEEDS or range(1, 13 if IS_LONG else 2)
WITHOUT = os.environ.get("NARU_FLEET_WITHOUT")
# The other readers expect three healthy nodes, and streams without gaps.
DATA_READERS = "presence states shadows commands campaigns definitions credentials messages".split()
DATA_READERS += ["tags", "open_alerts"]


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
    """The last node of a cluster must say what its answers lack."""
    *others, last = fleet.site.nodes
    for node in others:
        node.check_alive()
        node.kill9()
    for route in ("devices", "open-alerts", "clients", "streams", "sinks") if others else ():
        status, body = last.api("GET", f"/v1/{route}")
        fleet.site.samples.add_response("GET", f"/v1/{route}", status, body)
        assert status == 503 or body["missing_lanes"] > 0, (route, body)
    fleet.kill(fleet.site.nodes)


def run_round(fleet, fault, called):
    steps = selected([*ACTIONS, fault])
    fleet.choices.shuffle(steps)
    for step in steps:
        print(step.__name__)
        step(fleet)
    fleet.site.hook.resume()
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
        assert site.samples.faults(site.call("GET", "/v1/openapi.json")) == ""
        site.stop()
        for node in site.nodes:
            stopped_store(Reading(fleet, node, called), fleet.model)
    uncalled = (routes | reading_commands) - called
    assert not uncalled, "fleet_readers.py needs a reader, or an entry in NOT_READING"


def check_data(fleet):
    fleet.settle_all()
    readers = {each.__name__: each for each in READERS}
    for name in DATA_READERS:
        Reading(fleet, fleet.site.any_node(), set()).check(readers[name])


def run_actions(fleet):
    for action in fleet.choices.sample(ACTIONS, len(ACTIONS)):
        print(action.__name__)
        action(fleet)
    fleet.site.hook.resume()
    check_data(fleet)


def restore_from_backup(fleet, directory):
    first = fleet.site.nodes[0]
    naru(first, "cluster", "backup", directory)
    for node in fleet.site.nodes:
        wipe(node)
    naru(first, "cluster", "restore", directory, "--data", first.data)
    for node in [node.launch() for node in fleet.site.nodes]:
        node.wait_for_ports()

    def is_released():
        status, held = first.api("GET", "/v1/held-commands")
        if status == 200 and held["count"] != 0:
            run_naru(first, "held", "--release")
        run_naru(first, "store", "acknowledge")
        return first.status()["health"] == "green"

    wait_until(is_released, 2 * PATIENCE_SECONDS, "the release of the held commands")
    fleet.site.start()
    for device in fleet.model.devices.values():
        device.speed_is_fit = False
    for link in fleet.links():
        fleet.disconnect(link)


def retire_last_node(fleet):
    leaving = fleet.site.nodes[-1]
    leaving.expected_to_run = False
    naru(fleet.site.nodes[0], "cluster", "retire", number_of(leaving))
    assert leaving.process.wait(PATIENCE_SECONDS) == 0
    await_leaders(fleet.site.running())


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS[:2])
def test_a_fleet_outlives_a_wrong_clock_a_restore_and_a_retirement(seed, servers, tmp_path):
    with contextlib.closing(Site(3, tmp_path, random.Random(seed))) as site:
        servers.extend(site.nodes)
        site.start()
        fleet = Fleet(site, random.Random(seed))
        set_up(fleet)
        fleet.kill([site.nodes[1]])
        clock = SteppedClock(site.nodes[1])
        clock.set(7200)
        site.nodes[1].start()
        await_leaders(site.nodes)
        run_actions(fleet)
        clock.set(0)
        restore_from_backup(fleet, tmp_path / "backup")
        check_data(fleet)
        run_actions(fleet)
        retire_last_node(fleet)
        check_data(fleet)
