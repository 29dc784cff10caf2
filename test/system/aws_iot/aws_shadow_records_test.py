"""The records that rules make of a shadow's changes."""

import json

import pytest

from aws_fleet import request
from command_devices import report, send_command
from narud_server import DEFAULT_SECTIONS, STATE_RULE, let_pass, wait_until
from raw_mqtt import V5

QUOTA_EXCEEDED = 0x97
MOVING = {"reported": {"speed": 90}}


def start_recording(start_broker, response, options=""):
    rule = f"\nstream docs\nrule docs\nfrom $aws/things/car/shadow/{response}\nto docs\n"
    return start_broker("aws_iot true", DEFAULT_SECTIONS + STATE_RULE + rule + options)


@pytest.mark.parametrize("response, topic, call, body", [
    ("update/documents", "$aws/things/car/shadow/update", "POST shadow", {"state": MOVING}),
    ("update/documents", "$state/car/update", "PATCH state", MOVING),
    ("update/documents", "vehicles/car/telemetry", "PATCH state", MOVING),
    ("update/accepted", "$aws/things/car/shadow/update", "POST shadow", {"state": MOVING}),
    ("delete/accepted", "$aws/things/car/shadow/delete", "DELETE shadow", {}),
])
def test_a_change_is_refused_while_its_record_has_no_disk_space(start_broker, join, response, topic,
                                                                call, body):
    broker = start_recording(start_broker, response)
    report(broker, "car", speed=0)
    broker.settings += "\nstream_disk_percent 1"
    car = join(broker.restart(), V5, "car")
    assert car.publish(topic, json.dumps(body), 1).code == QUOTA_EXCEEDED
    method, part = call.split()
    assert broker.api(method, f"/v1/devices/car/{part}", body)[0] == 503
    assert broker.get("/v1/devices/car/state")["version"] == 1
    report(broker, "van", speed=0)  # No rule reads its shadow.
    send_command(broker, "car", "j", guard={"condition": "speed = 0", "max_age_s": 600})
    assert "execution" not in request(car, "$aws/things/car/jobs/$next/get", {})[1]


def test_a_range_erases_the_later_documents_that_quote_its_values(start_broker):
    broker = start_recording(start_broker, "update/documents")
    times = []
    for place in "home", "depot", "garage":
        report(broker, "car", place=place)
        times.append(broker.get("/v1/devices/car/state")["updated_at"])
        let_pass(0.01)
    wait_until(lambda: len(broker.records("docs")) == 3)
    assert broker.api("DELETE", f"/v1/devices/car?from={times[0]}&to={times[0]}")[0] == 200
    [left] = broker.records("docs")
    assert "home" not in left["payload"]


def update(broker, **state):
    """Returns the time of the update. The next one falls into a later second."""
    assert broker.api("POST", "/v1/devices/car/shadow", {"state": state})[0] == 200
    let_pass(1.01)
    return broker.get("/v1/devices/car/state")["updated_at"]


def test_a_range_keeps_the_values_that_were_written_beside_a_quote(start_broker):
    broker = start_recording(start_broker, "update/documents")
    at = update(broker, reported={"fuel": 50})
    later = {"reported": {"limit": 90}, "desired": {"limit": 90}}
    update(broker, **later)
    wait_until(lambda: len(broker.records("docs")) == 2)
    assert broker.api("DELETE", f"/v1/devices/car?from={at}&to={at}")[0] == 200
    assert broker.get("/v1/devices/car/shadow")["state"] == later


@pytest.mark.parametrize("options", ["", "select current.state as state\n"])
def test_history_shows_no_value_from_before_its_range(start_broker, options):
    broker = start_recording(start_broker, "update/documents", options)
    at = update(broker, reported={"renter": "alice", "phone": "alice's"})
    update(broker, reported={"renter": "bob"})
    wait_until(lambda: len(broker.records("docs")) == 2)
    history = str(broker.get(f"/v1/devices/car/history?from={at + 1}"))
    assert "alice" not in history
    assert ("left out" if options else "bob") in history


@pytest.mark.parametrize("response", ["update/accepted", "update/documents"])
def test_a_desired_position_is_not_in_the_track(start_broker, response):
    broker = start_recording(start_broker, response)
    update(broker, reported={"lat": 37.5, "lon": 127})
    update(broker, desired={"lat": 37.5001, "lon": 127})
    wait_until(lambda: len(broker.records("docs")) == 2)
    points = broker.get("/v1/devices/car/track")["geometry"]["coordinates"]
    assert {lat for _, lat in points} == {37.5}


@pytest.mark.parametrize("response, count", [("update/delta", 2), ("get/accepted", 1)])
def test_a_range_erases_the_responses_that_quote_it(start_broker, join, response, count):
    broker = start_recording(start_broker, response, "select state\n")
    car = join(broker, V5, "car")
    at = update(broker, desired={"greet": "alice"})
    update(broker, desired={"heat": 1})
    request(car, "$aws/things/car/shadow/get")
    wait_until(lambda: len(broker.records("docs")) >= count)
    assert broker.api("DELETE", f"/v1/devices/car?from={at}&to={at}")[0] == 200
    assert broker.records("docs") == []


def test_a_publish_of_the_api_under_a_rule_without_a_key_can_be_erased(start_broker):
    broker = start_broker("", "stream audit\nstream inbox\nrule inbox\nfrom cars/+\nto inbox\n")
    body = {"topic": "cars/car", "payload": "alice", "qos": 1}
    assert broker.api("POST", "/v1/publish", body)[0] == 200
    wait_until(lambda: "alice" in str(broker.records("audit")) and broker.records("inbox"))
    left = broker.api("DELETE", "/v1/devices/car?all=true&any_key=true")[1]["left"]
    assert "alice" not in str(broker.records("audit"))
    assert "topic_keys" in [each["kind"] for each in left]
    assert broker.api("DELETE", "/v1/devices/cars%2Fcar?all=true")[0] == 200
    assert broker.records("inbox") == []
