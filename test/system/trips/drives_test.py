"""Seeded drives give exactly the model's events and trips, although their leaders are killed."""
import collections
import json
import random
import resource
import time

import pytest

from drive_model import DEFINITIONS, MARGIN_M, TRIP, Map, Plane, results
from narud_server import wait_until
from raw_mqtt import Client, Closed, Kind
from replicated_cluster import await_settled, await_leaders
from seeded_drives import make_drive, make_zones

RULES = """
rule single
from single/+
time at
to $state
key ${topic[1]}

rule batch
from batch/+
split samples
time at
to $state
key ${topic[1]}
"""
LEG_SAMPLES_MAX = 18
WINDOW = 4  # Messages that a car has in flight.


class Car:
    """Publishes in order, and resends what is not acknowledged on a new connection."""

    def __init__(self, name, messages):
        self.name, self.unsent = name, list(messages)
        self.client, self.in_flight = None, 0

    def send(self, node):
        if not self.client:
            self.client = Client(node.port)
            self.client.connect(self.name, keep_alive=0)
        for samples in self.unsent[:WINDOW]:
            topic, body = ("batch", {"samples": samples}) if samples[1:] else ("single", samples[0])
            self.client.publish_unanswered(f"{topic}/{self.name}", json.dumps(body).encode())
            self.in_flight += 1

    def take_acknowledgements(self):
        try:
            while self.in_flight and self.client.await_kind(Kind.PUBACK, 60).code < 0x80:
                self.in_flight -= 1
                del self.unsent[0]
            self.client.ping()
        except Closed:
            self.close()
        if self.in_flight:
            self.close()

    def close(self):
        if self.client:
            self.client.close()
        self.client, self.in_flight = None, 0


def deliver(nodes, drives, kills, choices):
    """Kills a node in every other round, while messages are in flight. Returns the live nodes."""
    cars, live = [Car(*each) for each in drives.items()], nodes
    victims = {2 + 2 * number: nodes[number] for number in range(kills)}
    for round_number in range(1000):
        if not cars:
            break
        victim = victims.pop(round_number, None)
        if victim and live != nodes:
            next(node for node in nodes if node not in live).start()
            await_settled(nodes)
        for car in cars:
            car.send(choices.choice(live))
        if victim:
            victim.kill9()
            live = [node for node in nodes if node is not victim]
            await_leaders(live)
        for car in cars:
            car.take_acknowledgements()
            if not car.unsent:
                car.close()
        cars = [car for car in cars if car.unsent]
    assert not cars and not victims
    return live


def sections_of(zones, directory):
    sections = RULES + DEFINITIONS
    for name, features in zones.items():
        file = directory / f"{name}.geojson"
        file.write_text(json.dumps({"type": "FeatureCollection", "features": features}))
        sections += f"\nzone {name}\nfile {file}\nmargin {MARGIN_M}\n"
    return sections


def by_device(node, stream):
    wait_until(lambda: node.api("GET", f"/v1/streams/{stream}/records")[0] == 200, 30, stream)
    found = collections.defaultdict(list)
    for record in node.records(stream):
        found[record["key"]].append(json.loads(record["payload"]))
    return found


def recorded(events, trips):
    """Returns what results() does, and fails on a trip with a later rental's tag."""
    def changes(is_late):
        return [(each["at"], each["event"], each["alert"])
                for each in events if each.get("late", False) == is_late and "repeat" not in each]

    def measures(is_late):
        return [(each["started_at"], each["ended_at"], each["reason"], each["top_speed"],
                 pytest.approx(each["distance_m"], rel=0.001, abs=1))
                for each in trips if each.get("late", False) == is_late]

    assert all(each["tags"] == {"rental": "first"} for each in trips)
    return changes(False), sorted(changes(True)), measures(False), measures(True)


def compare(node, expected, drives, zones):
    """The late results come a while after the upload."""
    def read():
        events, trips = by_device(node, "alerts"), by_device(node, "trips")
        return {car: recorded(events[car], trips[car]) for car in {*expected, *events, *trips}}

    wait_until(lambda: all(found[3] for found in read().values()), 90, "the late trips")
    for car, found in read().items():
        sooner = (results(drives[car], zones, delay) for delay in range(LEG_SAMPLES_MAX))
        assert found == expected[car] or found in sooner, car
    for car, events in by_device(node, "alerts").items():
        last = {each["alert"]: each["event"] for each in events}
        listed = node.get(f"/v1/open-alerts?device={car}")["alerts"]
        assert {name for name in last if last[name] == "raised"} == {
            each["alert"] for each in listed}, car


def define_trip(nodes, **changes):
    assert nodes[0].api("PUT", "/v1/trips/drive", {**TRIP, **changes})[0] < 300
    for node in nodes:
        wait_until(lambda node=node: any(
            changes.items() <= each.items() for each in node.get("/v1/trips")["trips"]), 30, "trip")


def rent(node, cars, rental):
    for car in cars:
        assert node.api("PATCH", f"/v1/devices/{car}/tags", {"tags": {"rental": rental}})[0] == 200


@pytest.mark.parametrize("cars, kills", [(40, 1), pytest.param(1000, 2, marks=pytest.mark.long)])
def test_drives_give_the_events_of_the_model(start_cluster, tmp_path, cars, kills):
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    choices, plane = random.Random(cars), Plane(126.978, 37.5665)
    features = make_zones(plane, choices)
    zones, yesterday = Map(plane, features), (int(time.time()) - 2 * 86_400) * 1000
    drives = {f"car-{number}": make_drive(zones, choices, yesterday) for number in range(cars)}
    nodes = start_cluster("shards 2", sections_of(features, tmp_path))
    define_trip(nodes, speed="speed")
    rent(nodes[0], drives, "first")
    deliver(nodes, {car: each.before for car, each in drives.items()}, 0, choices)
    define_trip(nodes, speed="abs(speed)")
    rent(nodes[0], drives, "second")
    live = deliver(nodes, {car: each.after for car, each in drives.items()}, kills, choices)
    expected = {car: results(each, zones) for car, each in drives.items()}
    compare(live[0], expected, drives, zones)

    counts = collections.Counter()
    for events, late_events, trips, _ in expected.values():
        counts.update([each[1:] for each in events] + [each[2] for each in trips])
        counts["late"] += len(late_events)
    kinds = [kind for kind, count in counts.items() if count > cars / 10]
    assert len(kinds) >= 2 * DEFINITIONS.count("alert ") + 4, counts
