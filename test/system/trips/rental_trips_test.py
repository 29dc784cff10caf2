"""Trips and events as a rental's backend uses them: open ones, tags, features and late uploads."""

import json
import time

import pytest

from cluster_actions import naru
from http_api import client_of, with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE

SECTIONS = f"{DEFAULT_SECTIONS}\n{STATE_RULE}time at\n"
DRIVE = {"begin": "speed > 5", "for": "5m", "tags": "rental"}
KM = 1 / 111.195  # In degrees of latitude.


class Fleet:
    """One car that drives north. Times are in seconds from an hour ago."""

    def __init__(self, node, join):
        self.node, self.join, self.begin = node, join, int(time.time()) - 3600
        self.client = join(node)

    def change(self, method, path, body=None):
        status, answer = self.node.api(method, f"/v1/{path}", body)
        assert status < 300, answer
        return answer

    def report(self, second, speed, km, car="car", **more):
        values = {"at": self.begin + second, "speed": speed, "lat": 50 + km * KM, "lon": 8, **more}
        assert self.client.publish(f"vehicles/{car}/telemetry", json.dumps(values), 1).code < 0x80

    def rent(self, rental):
        self.change("PATCH", "devices/car/tags", {"tags": {"rental": rental}})

    def listed(self, kind, *fields):
        return [
            tuple(each.get(field) for field in fields)
            for each in self.node.get(f"/v1/devices/car/{kind}?from=0")[kind]
        ]


@pytest.fixture
def fleet(start_broker, join):
    fleet = Fleet(start_broker(with_api(""), SECTIONS), join)
    fleet.change("PUT", "trips/drive", DRIVE)
    fleet.rent("r1")
    return fleet


def test_a_backend_lists_and_ends_an_open_trip(fleet):
    for car in "car", "van":
        fleet.report(0, 0, 0, car)
        fleet.report(60, 60, 1, car)
    fleet.change("PUT", "trips/drive", {**DRIVE, "begin": "speed > 3"})
    fleet.report(120, 60, 2)
    desk = client_of(fleet.node, "commander", "desk", devices="car")
    (trip,) = desk.get("/v1/open-trips").expect()["trips"]
    assert (trip["device"], trip["distance_m"], trip["tags"]) == ("car", 2000, {"rental": "r1"})
    assert "van" in naru(fleet.node, "trip", "open")
    desk.post("/v1/devices/van/trips/drive/end").expect(403)
    client_of(fleet.node, "viewer", "look").post("/v1/devices/car/trips/drive/end").expect(403)

    assert desk.post("/v1/devices/car/trips/drive/end").expect()["reason"] == "requested"
    desk.post("/v1/devices/car/trips/drive/end").expect(404)
    fleet.node.crash_and_restart()
    assert fleet.listed("trips", "distance_m", "reason") == [(2000, "requested")]
    assert [each["device"] for each in fleet.node.get("/v1/open-trips")["trips"]] == ["van"]


def test_open_trips_are_listed_and_ended_through_any_node(start_cluster, join):
    nodes = start_cluster("shards 2", f"{SECTIONS}\ntrip drive\nbegin speed > 5\n")
    fleet, cars = Fleet(nodes[0], join), [f"car-{number:02}" for number in range(12)]
    for car in cars:
        fleet.report(0, 60, 0, car)
    found, after = [], ""
    while after is not None:
        page = nodes[1].get(f"/v1/open-trips?limit=5&after={after}")
        found, after = found + [each["device"] for each in page["trips"]], page["next"]
    assert found == cars
    for car in cars:
        naru(nodes[2], "trip", "end", car, "drive")
    assert nodes[0].get("/v1/open-trips")["trips"] == []


def test_a_change_of_tags_counts_at_once(fleet):
    fleet.change("PUT", "alerts/lent", {"when": "tag('rental') = 'r2'", "tags": "rental"})
    fleet.report(0, 60, 0)
    fleet.rent("r2")
    assert fleet.listed("trips", "reason", "tags") == [("tags_changed", {"rental": "r1"})]
    assert fleet.listed("events", "event", "tags") == [("raised", {"rental": "r2"})]


@pytest.mark.parametrize(("is_seen_parked", "metres"), [(False, 1000), (True, 4000)])
def test_an_unseen_way_is_not_the_next_renters(fleet, is_seen_parked, metres):
    fleet.begin = int(time.time())
    fleet.report(-600, 0, 0)
    fleet.rent("r2")
    if is_seen_parked:
        fleet.report(0, 0, 0, at=None)
    for km in 3, 4:  # Times of arrival, which say nothing about a speed.
        fleet.report(0, 60, km, at=None)
    assert fleet.change("POST", "devices/car/trips/drive/end")["distance_m"] == metres


def test_an_old_sample_is_tested_with_the_tags_of_its_time(fleet):
    fleet.change("PUT", "alerts/stolen", {"when": "tag('rental') = 'none' and speed > 0"})
    fleet.report(0, 0, 0)
    fleet.rent("none")
    fleet.report(60, 60, 1)
    fleet.report(120, 0, 2)
    assert fleet.listed("events") == []


def test_an_event_names_the_feature(fleet):
    def lot(name, km):
        ring = [
            [lon, 50 + north * KM]
            for lon, north in ((7.9, km), (8.1, km), (8.1, km + 1), (7.9, km + 1), (7.9, km))
        ]
        return {
            "type": "Feature",
            "properties": {"name": name},
            "geometry": {"type": "Polygon", "coordinates": [ring]},
        }

    fleet.change("PUT", "zones/sites", {"geojson": [lot("bakery", 1), lot("dairy", 2)]})
    fleet.change("PUT", "alerts/visit", {"when": "in_zone('sites')", "each_feature": True})
    for minute in range(4):
        fleet.report(60 * minute, 60, minute + 0.5)
    assert sorted(fleet.listed("events", "feature", "event")) == [
        (name, event) for name in ("bakery", "dairy") for event in ("cleared", "raised")
    ]


def upload_late_drive(fleet):
    fleet.change("PUT", "alerts/fast", {"when": "speed > 50", "tags": "rental"})
    fleet.report(0, 0, 0)
    fleet.rent("r2")
    fleet.report(1800, 0, 3)
    for second, speed, km in (2, 60, 0.1), (62, 60, 1), (122, 60, 2), (182, 0, 3):
        fleet.report(second, speed, km)


def test_a_late_drive_belongs_to_the_rental_of_its_time(fleet, join):
    listener = join(fleet.node)
    listener.subscribe("$events/alerts/#", 1)
    upload_late_drive(fleet)
    assert fleet.node.api("POST", "/v1/devices/car/trips/drive/end")[0] == 404  # Runs a backlog.
    trips = fleet.listed("trips", "distance_m", "late", "tags")
    assert trips == [(3000, True, {"rental": "r1"})]
    assert fleet.listed("events", "event", "late") == [("raised", True), ("cleared", True)]
    assert fleet.node.get("/v1/open-alerts")["alerts"] == []

    fleet.report(62, 60, 1)
    assert fleet.node.get("/v1/devices/car/trips")["left_out"]["samples"] == 1
    fleet.report(1860, 70, 4)
    assert json.loads(listener.take().payload)["values"] == {"speed": 70}


def test_late_samples_of_an_erased_range_give_nothing(fleet):
    upload_late_drive(fleet)
    fleet.change("DELETE", f"devices/car?from={fleet.begin * 1000}&to={(fleet.begin + 900) * 1000}")
    fleet.report(242, 60, 4)
    assert fleet.node.api("POST", "/v1/devices/car/trips/drive/end")[0] == 404  # Runs a backlog.
    assert fleet.listed("trips") == fleet.listed("events") == []
