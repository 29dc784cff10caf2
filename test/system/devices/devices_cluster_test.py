"""Presence and device state on each node of a cluster, and across a failover."""
import contextlib
import itertools
import json
import time

import pytest

from cluster_actions import names_on, naru, number_of
from http_api import with_api
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet, reconnect
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders

SETTINGS = with_api("shards 1")
STATE_RULE = "rule state\nfrom vehicles/+/telemetry\nto $state\nkey ${topic[1]}\n"


def listed(node, query=""):
    """Returns the devices on all pages."""
    devices, after = [], ""
    while after is not None:
        page = node.get(f"/v1/devices?prefix=car&limit=4&after={after}&{query}")
        devices += page["devices"]
        after = page["next"]
    return devices


def events_of(node):
    """Returns the reasons and `connected` in each device's events."""
    events = {}
    for record in node.records("presence"):
        if record["key"].startswith("car"):
            event = json.loads(record["payload"])
            events.setdefault(record["key"], []).append(event.get("reason", event["event"]))
    return events


def await_events(node, expected):
    def count(events):
        return sum(map(len, events.values()))
    wait_until(lambda: count(events_of(node)) >= count(expected), 60, "the presence events")
    assert events_of(node) == expected


def connect_cars(nodes, join):
    """Connects a clean and a persistent session to each node for each node's lanes."""
    cars = {}
    for index, (node, leader, is_persistent) in enumerate(
            itertools.product(nodes, nodes, (False, True))):
        [device] = names_on(leader, f"car{index:02}-")
        car = cars[device] = join(node, V5, device, **(keep(V5) if is_persistent else {}))
        car.node, car.is_persistent = node, is_persistent
        car.subscribe_many([(f"$state/{device}/delta", 1), (f"$state/{device}/get/+", 1)])
    return cars


def check_presence(nodes, cars, sorts=("id", "last_seen")):
    expected = [(device, True, number_of(car.node)) for device, car in cars.items()]
    for node, sort in itertools.product(nodes, sorts):
        devices = listed(node, f"sort={sort}&connected=true")
        assert [(each["id"], each["connected"], each["node"]) for each in devices] == expected
    for node, (device, _, number) in zip(itertools.cycle(nodes), expected):
        assert node.get(f"/v1/devices/{device}")["node"] == number


def take_version(car, version):
    """Skips older messages: one whose PUBACK was lost with a node is sent again."""
    documents = (json.loads(message.payload) for message in iter(car.take, None))
    return next(each for each in documents if each["version"] >= version)


def check_state(nodes, cars, key):
    """Desires a value through one node, reports it as telemetry, and reads it on each node."""
    for node, (device, car) in zip(itertools.cycle(nodes), cars.items()):
        path = f"/v1/devices/{device}/state"
        status, state = node.api("PATCH", path, {"desired": {key: 1}})
        assert status == 200, state
        version = state["version"]
        assert take_version(car, version) == {"version": version, "delta": {key: 1}}
        car.publish(f"vehicles/{device}/telemetry", json.dumps({key: 1}), 1)
        car.publish(f"$state/{device}/get", b"", 1)
        merged = take_version(car, version + 1)
        assert (merged["reported"], merged["delta"]) == ({**state["reported"], key: 1}, {})
        assert node.api("PATCH", path, {"desired": None, "version": version})[0] == 409
        assert [each.get(path) for each in nodes] == [merged] * len(nodes)


def test_presence_and_state_survive_a_failover(servers, join, dial):
    with contextlib.closing(ReplicatedCluster(3, SETTINGS, STATE_RULE)) as cluster:
        servers.extend(cluster.nodes)
        *survivors, victim = nodes = cluster.start().nodes
        await_settled(nodes)
        [watcher_id] = names_on(victim, "watcher")
        watcher = join(victim, V5, watcher_id, **keep(V5))
        watcher.subscribe("$events/presence/#", 1)
        watcher.disconnect()
        cars = connect_cars(nodes, join)
        check_presence(nodes, cars, ("id", "last_seen", "queued"))
        active_at = time.time_ns() // 1_000_000
        check_state(nodes, cars, "before")
        expected = {device: ["connected"] for device in cars}
        await_events(victim, expected)
        states = {device: victim.get(f"/v1/devices/{device}/state") for device in cars}
        lost = {device: car for device, car in cars.items() if car.node is victim}
        staying = {device: car for device, car in cars.items() if device not in lost}

        victim.kill9()
        await_leaders(survivors)
        for device in lost:
            expected[device].append("node_down")
        await_events(survivors[0], expected)
        offline = listed(survivors[1], "connected=false")
        assert [(each["id"], each["disconnect_reason"]) for each in offline] == [
            (device, "node_down") for device in lost]
        assert all(each["last_seen"] >= active_at for each in offline)
        check_presence(survivors, staying)
        assert {each: survivors[0].get(f"/v1/devices/{each}/state") for each in cars} == states
        check_state(survivors, staying, "after")

        for device, old in lost.items():
            path = f"/v1/devices/{device}/state"
            assert survivors[0].api("PATCH", path, {"desired": {"back": 1}})[0] == 200
            car = cars[device] = join(survivors[1], V5, device,
                                      **(keep(V5) if old.is_persistent else {}))
            car.node = survivors[1]
            if not old.is_persistent:
                car.subscribe_many([(f"$state/{device}/delta", 1), (f"$state/{device}/get/+", 1)])
            assert take_version(car, 3) == {"version": 3, "delta": {"back": 1}}
            car.publish(f"vehicles/{device}/telemetry", b'{"back": 1}', 1)
            expected[device].append("connected")

        # The lanes that go back to the restarted node make no events either.
        victim.start()
        await_settled(nodes)
        check_presence(nodes, cars)
        for device, car in cars.items():
            car.disconnect()
            expected[device].append("normal_disconnection")
        await_events(victim, expected)
        watcher, received = reconnect(victim, dial, V5, watcher_id), {}
        while sum(map(len, received.values())) < sum(map(len, expected.values())):
            event = json.loads(watcher.take().payload)
            if event["device"] in cars:
                received.setdefault(event["device"], []).append(event.get("reason", event["event"]))
        assert received == expected
        assert [each for each in let_quiet(watcher) if "/car" in each.topic] == []


@pytest.mark.unreplicated
def test_an_unreplicated_cluster_has_presence_and_state(start_cluster, join):
    nodes = start_cluster(SETTINGS, STATE_RULE)
    cars = connect_cars(nodes, join)
    check_presence(nodes, cars)
    check_state(nodes, cars, "locked")
    expected = {device: ["connected"] for device in cars}
    for node, (device, car) in zip(itertools.cycle(nodes), cars.items()):
        told = naru(node, "--json", "clients", "explain", device, "-t", f"$state/{device}/delta")
        assert json.loads(told)["receives"], told
        join(node, V5, device)
        car.expect_refusal(0x8E)
        expected[device] += ["session_taken_over", "connected"]
    await_events(nodes[0], expected)
