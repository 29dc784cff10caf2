"""in_zone() and tag() in guards, alerts and rules of a running broker."""
import json
import random

import pytest

from command_devices import take_commands
from guarded_cars import publish, verdict

TOPIC = "vehicles/CAR/telemetry"
METRE = 1 / 111_195  # Of latitude.
DEPOT = {"type": "Polygon", "coordinates": [[[10, 49], [11, 49], [11, 50], [10, 50]]]}


def put(broker, path, body):
    status, answer = broker.api("PUT", path, body)
    assert status in (200, 201), answer


def move(car, metres_outside):
    publish(car, TOPIC, {"lat": 50 + metres_outside * METRE, "lon": 10.5})


@pytest.fixture
def car(broker, join):
    put(broker, "/v1/zones/depot", {"geojson": DEPOT, "margin_m": 30})
    return take_commands(join(broker))


def test_a_guard_holds_on_neither_side_in_the_margin(broker, car):
    put(broker, f"/v1/devices/{car.client_id}/tags", {"tags": {"home": "depot"}})
    for metres, expected in (-5, [True, False]), (20, [False, False]), (40, [False, True]):
        move(car, metres)
        assert [verdict(broker, car, condition) == "sent"
                for condition in ("in_zone(tag('home'))", "not in_zone('depot')")] == expected
    assert verdict(broker, car, "not in_zone('yard')") == "guard: there is no zone 'yard'"


@pytest.mark.parametrize("lost", [0, None, "n/a"])
def test_a_guard_fails_after_the_fix_is_lost(broker, car, lost):
    publish(car, TOPIC, {"home": {"lat": 49.5, "lon": 10.5}})
    move(car, -5)
    assert verdict(broker, car, "in_zone('depot')") == "sent"
    publish(car, TOPIC, {"lat": lost, "lon": lost})
    for condition in "in_zone('depot')", "not in_zone('depot')":
        assert "the position is not known" in verdict(broker, car, condition)


def test_a_car_parked_on_the_edge_flaps_only_without_a_margin(broker, car):
    for name, call in ("steady", "in_zone('depot')"), ("flaps", "in_zone('depot', 0)"):
        put(broker, f"/v1/alerts/{name}", {"when": f"not {call}", "match": car.client_id})
    choices = random.Random(1)
    for parked_at in 0, 15, 30, 15, 0:
        for _ in range(30):
            move(car, parked_at + choices.uniform(-14, 14))
    events = [json.loads(record["payload"]) for record in broker.records("alerts")]
    assert [each["event"] for each in events if each["alert"] == "steady"] == ["raised", "cleared"]
    assert len(events) > 20


@pytest.mark.parametrize("where", ["in_zone('depot')", "tag('model') = 'van'"])
def test_a_rule_cannot_ask_about_the_device(broker, where):
    rule = {"from": "a/+", "where": where, "to": "telemetry"}
    status, answer = broker.api("PUT", "/v1/rules/fenced", rule)
    assert status == 400 and "only in conditions on a device's state" in answer["error"]
