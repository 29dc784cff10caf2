"""A car-sharing fleet on three replicated nodes with the package's rules, for 400 days.

The fleet is thinned to 400 cars. Each day, every car reports once and gets the day's campaign, 20
cars are rented with a token of their own, and two cars are erased and replaced by new ones. Every
30th day's campaign is a rollout. Raft's logs and the write buffers are thinned too: with their
default sizes, this load would need years to fill them.

A jump of the clocks makes the nodes elect their leaders again, which takes seconds. The work of
five days is therefore done at once, and followed by one jump.
"""

import contextlib
import json
import operator
import os
import sys

import pytest

from aging import check_flat, check_nothing_refused, measure, obey_all, publish_all
from cluster_actions import naru
from command_devices import UNLOCK, take_commands
from fast_clock import DAY, HOUR, PACKAGED_SECTIONS, FastClock
from http_api import ApiClient, create_token, with_api
from narud_server import wait_until
from raw_mqtt import V5, Client, Kind, connect_packet, keep
from replicated_cluster import ReplicatedCluster, await_settled

pytestmark = [pytest.mark.long, pytest.mark.slow, pytest.mark.unsanitized, pytest.mark.measures]

DAYS = int(os.environ.get("NARU_AGING_DAYS", "400"))
CARS, RENTALS, REPLACED = 400, 20, 2
DAYS_A_JUMP = 5
SETTINGS = with_api("memory_limit 128M\nwrite_buffer 4M")


def call(node, method, path, body=None):
    status, answer = node.api(method, path, body)
    assert status in (200, 201, 202), f"{method} {path}: {status} {answer}"
    return answer


@contextlib.contextmanager
def online(nodes, names):
    with contextlib.ExitStack() as stack:
        cars = []
        for number, name in enumerate(names):
            car = stack.enter_context(contextlib.closing(Client(nodes[number % len(nodes)].port)))
            car.client_id = name
            car.send(connect_packet(name, V5, keep_alive=0, **keep(V5, 2 * DAYS_A_JUMP * DAY)))
            cars.append(car)
        for car in cars:
            connack = car.await_kind(Kind.CONNACK, 30)
            assert connack.code == 0
            if not connack.session_present:
                take_commands(car)
        yield cars


def jump(clock, nodes):
    """Returns when the nodes have lost each other, and have settled again."""

    def count_reunions():
        return [node.log(sys.maxsize).count(" peer known ") for node in nodes]

    before = count_reunions()
    clock.skip(DAYS_A_JUMP * DAY)
    wait_until(
        lambda: all(map(operator.gt, count_reunions(), before, strict=True)), 30, "new links"
    )
    await_settled(nodes)


def rent(node, car, name):
    limits = {"devices": car.client_id, "commands": ["unlock", "lock"], "expires_s": 4 * HOUR}
    renter = ApiClient(node, create_token(node, "commander", name, **limits))
    for command in limits["commands"]:
        renter.post(f"/v1/devices/{car.client_id}/commands", {"name": command}).expect(201)
        obey_all([car])


def run_campaign(node, cars, day):
    campaign = {"id": f"day{day}", "devices": [car.client_id for car in cars]}
    campaign["command"] = {**UNLOCK, "name": "read_faults"}
    if day % 30 == 0:
        campaign |= {"command": {**UNLOCK, "name": "update"}, "stages": ["100%"], "soak_s": 0}
    call(node, "POST", "/v1/campaigns", campaign)
    obey_all(cars)


def work(nodes, day):
    node = nodes[day % len(nodes)]
    names = [f"car{n}" for n in range(day * REPLACED, day * REPLACED + CARS)]
    with online(nodes, names) as cars:
        report = {"speed": 0, "km": day}
        publish_all((car, f"vehicles/{car.client_id}/telemetry", report) for car in cars)
        for number in range(RENTALS):
            rent(node, cars[(day * RENTALS + number) % CARS], f"rental{day}-{number}")
        run_campaign(node, cars, day)
    for name in names[:REPLACED]:
        call(node, "DELETE", f"/v1/devices/{name}?all=true")


def test_a_replicated_fleet(servers):
    with contextlib.closing(ReplicatedCluster(3, SETTINGS, PACKAGED_SECTIONS)) as cluster:
        nodes = cluster.nodes
        servers.extend(nodes)
        clock = FastClock(nodes)
        await_settled(cluster.start().nodes)
        usages = []
        for day in range(1, DAYS + 1):
            work(nodes, day)
            if day % DAYS_A_JUMP != 0:
                continue
            usages.append([measure(each, day) for each in nodes])
            for each in nodes:
                check_nothing_refused(each)
            jump(clock, nodes)

        # A deletion follows the second look at an expired token, and each jump gives one.
        def has_recent_tokens_only():
            tokens = json.loads(naru(nodes[0], "token", "list", "--json"))
            return len(tokens) <= 3 * DAYS_A_JUMP * RENTALS

        wait_until(has_recent_tokens_only, 30, "the deletion of expired tokens")
        for of_node in zip(*usages, strict=True):
            check_flat(of_node)
