"""A trip's record names the range of time that has its distance."""

import json
import time

import pytest

from narud_server import DEFAULT_SECTIONS, STATE_RULE

BEGIN = (int(time.time()) - 7200) * 1000
SPEEDS = [0, 0, 60, 60, 60, 0, 0, 0, 0, 60, 60, 0, 0, 0, 0]  # One report a minute.


@pytest.mark.parametrize("odometer", ["odometer km * 1000\n", ""])
def test_each_range_has_the_distance_of_its_trip(start_broker, join, odometer) -> None:
    trip = f"trip drive\nbegin speed > 5\nfor 2m\n{odometer}"
    node = start_broker("", f"{DEFAULT_SECTIONS}\n{STATE_RULE}\n{trip}")
    car, km = join(node), 0
    for minute, speed in enumerate(SPEEDS):
        km += speed / 60
        values = {"ts": BEGIN + minute * 60_000, "speed": speed, "km": 800 + km}
        position = {"lat": 50 + km / 111.195, "lon": 8}
        car.publish("vehicles/car/telemetry", json.dumps(values | position), 1)
    trips = node.get("/v1/devices/car/trips?from=0")["trips"]
    assert [each["distance_m"] for each in trips] == [3000, 2000]
    assert [each["started_at"] - each["counted_from"] for each in trips] == [60_000, 60_000]
    for each in trips:
        times = f"from={each['counted_from']}&to={each['counted_to']}"
        assert node.get(f"/v1/devices/car/distance?{times}")["distance_m"] == each["distance_m"]
