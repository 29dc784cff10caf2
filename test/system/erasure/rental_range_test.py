"""An erasure or a token for one rental's range of time covers that rental, and no other."""

import json
import time

import pytest

from command_devices import await_command, reply, send_command, take_commands
from http_api import client_of, with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until

BEGIN = (int(time.time()) - 3600) * 1000
KM = 1 / 111.195  # In degrees of latitude.


@pytest.fixture
def node(start_broker):
    node = start_broker(with_api(""), f"{DEFAULT_SECTIONS}\n{STATE_RULE}time at\n")
    assert node.api("PUT", "/v1/trips/drive", {"begin": "speed > 5"})[0] < 300
    return node


def drive(car, *samples: tuple[int, int, float]) -> None:
    for second, speed, km in samples:
        values = {"at": BEGIN + second * 1000, "speed": speed, "lat": 50 + km * KM, "lon": 8}
        car.publish("vehicles/car/telemetry", json.dumps(values), 1)


def erase(node, start: int, end: int) -> dict:
    status, answer = node.api("DELETE", f"/v1/devices/car?from={start}&to={end}")
    assert status == 200, answer
    return answer["erased"]


def trips(node) -> list[dict]:
    return node.get("/v1/devices/car/trips?from=0")["trips"]


@pytest.mark.parametrize("end", [BEGIN - 1000, BEGIN + 1000], ids=["before", "arrival"])
def test_a_parking_place_that_was_reported_after_the_range_stays(node, join, end) -> None:
    car = join(node)
    drive(car, (0, 0, 0), (60, 0, 0))
    erase(node, BEGIN - 9000, end)
    drive(car, (120, 60, 1), (180, 0, 2))
    assert [trip["distance_m"] for trip in trips(node)] == [2000]


def test_the_way_from_an_erased_parking_place_is_reported_as_left_out(node, join) -> None:
    car = join(node)
    drive(car, (0, 0, 0))
    erase(node, BEGIN - 9000, BEGIN + 1000)
    drive(car, (120, 60, 1), (180, 0, 2))
    answer = node.get("/v1/devices/car/trips?from=0")
    assert [trip["distance_m"] for trip in answer["trips"]] == [1000]
    assert answer["left_out"] == {"samples": 2, "from": BEGIN + 1000, "to": BEGIN + 120_000}


def test_a_gap_after_the_range_still_gives_its_trip(node, join) -> None:
    car = join(node)
    drive(car, (0, 0, 0), (1800, 0, 2))
    erase(node, BEGIN - 9000, BEGIN - 1000)
    drive(car, (2, 60, 0.1), (62, 60, 1), (122, 0, 2))
    node.api("POST", "/v1/devices/car/trips/drive/end")  # Runs the backlog.
    assert [trip["distance_m"] for trip in trips(node)] == [2000]


def test_a_late_report_with_an_age_leaves_the_state(start_broker, join) -> None:
    node = start_broker(with_api(""), f"{DEFAULT_SECTIONS}\n{STATE_RULE}")
    report = json.dumps({"measured_at": BEGIN, "speed": 60})
    car = join(node, client_id="car")
    car.publish("$gateway/car/clock", b"", 1, False, [("user_property", ("$t", "50000"))])
    car.publish("vehicles/car/telemetry", report, 1, False, [("user_property", ("$t", "20000"))])
    state = node.get("/v1/devices/car/state")
    assert state["metadata"]["reported"]["speed"] < state["updated_at"]
    assert erase(node, BEGIN - 1000, BEGIN + 1000)["records"] == 1
    assert node.get("/v1/devices/car/state")["reported"] == {}


def test_the_next_trip_loses_only_its_start(node, join) -> None:
    drive(join(node), (0, 0, 0), (60, 60, 1), (120, 0, 2), (180, 60, 3), (240, 0, 4))
    expected = [{**trips(node)[1], "start": None}]
    erase(node, BEGIN, BEGIN + 150_000)
    assert trips(node) == expected
    wait_until(lambda: "store_scrubbed" in node.log(10**7), 50, "the scrub")
    node.crash_and_restart()
    assert erase(node, BEGIN, BEGIN + 150_000)["records"] == 0
    assert trips(node) == expected
    erase(node, BEGIN + 200_000, BEGIN + 210_000)
    assert trips(node) == []


def test_the_outcome_of_a_withdrawn_command_has_its_own_time(node, join) -> None:
    car, path = take_commands(join(node, client_id="car")), "/v1/devices/car/commands/unlock"
    send_command(node, "car", "unlock")
    message = car.take()
    await_command(node, "car", "unlock", "delivered")
    assert node.api("DELETE", path)[0] == 200
    end = node.get(path)["states"][-1]["at"]
    renter = client_of(node, "viewer", devices="car", **{"from": BEGIN, "to": end})
    wait_until(lambda: renter.get("/v1/devices/car").status == 403)
    reply(car, message, "succeeded", "place")
    assert node.get(path)["result"]["result"] == "place"
    assert renter.get(path).expect()["result"] is None
    assert erase(node, end + 1, end + 600_000)["command_results"] == 1
    assert node.get(path)["result"] is None


def test_a_slip_in_a_range_selects_nothing_else(node) -> None:
    assert node.api("GET", f"/v1/devices/car/trips?to={BEGIN // 1000}")[0] == 400
    body = {"name": "day", "role": "viewer", "from": "2026-08-01", "to": "2026-08-01"}
    token = node.api("POST", "/v1/tokens", body)[1]
    assert token["to"] - token["from"] == 86_399_999
