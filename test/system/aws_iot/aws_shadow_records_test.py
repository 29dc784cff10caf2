"""The records that rules make of a shadow's changes."""

import json

import pytest

from aws_fleet import request
from command_devices import report, send_command
from narud_server import DEFAULT_SECTIONS, STATE_RULE, let_pass, wait_until
from raw_mqtt import V5

QUOTA_EXCEEDED = 0x97
MOVING = {"reported": {"speed": 90}}


def start_recording(start_broker, response):
    rule = f"\nstream docs\nrule docs\nfrom $aws/things/car/shadow/{response}\nto docs\n"
    return start_broker("aws_iot true", DEFAULT_SECTIONS + STATE_RULE + rule)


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
