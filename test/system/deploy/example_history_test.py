"""Each configuration in deploy/examples gives its devices a state and a history."""

import json
import re

import pytest

from narud_server import ROOT, wait_until
from tracker_examples import CARS, messages

EXAMPLES = ROOT / "deploy/examples"
SHELLY = {"method": "NotifyStatus", "params": {"switch:0": {"output": True, "apower": 42.5}}}
# By configuration: the device, a topic, a payload, and a field of the state with its value.
REPORTS = {
    "shadow": (
        "car-1",
        "$aws/things/car-1/shadow/update",
        {"state": {"reported": {"speed": 48}}},
        "speed",
        48,
    ),
    "shelly": ("shelly1", "shelly1/events/rpc", SHELLY, "apower", 42.5),
    "tasmota": ("plug1", "stat/plug1/RESULT", {"POWER": "ON"}, "POWER", "ON"),
    "zigbee2mqtt": ("0x01", "zigbee2mqtt/0x01", {"power": 7}, "power", 7),
}


def reports_of(file):
    if file.stem in REPORTS:
        device, topic, payload, field, value = REPORTS[file.stem]
        return device, [(topic, json.dumps(payload))], field, value
    name = "socar" if file.parent.name == "socar" else file.stem
    return CARS[name].id, messages(name), CARS[name].field, CARS[name].speed


@pytest.mark.parametrize(
    "file", sorted(EXAMPLES.glob("*/*.conf")), ids=lambda file: f"{file.parent.name}-{file.stem}"
)
def test_a_device_has_a_state_and_a_history(start_broker, join, file):
    text = re.sub(r"(?m)^(lookup|proto_file) ", rf"\g<0>{file.parent}/", file.read_text())
    parts = re.findall(r"(?ms)^(?:aws_iot|stream|rule) .*?(?:\n\n|\Z)", text)
    broker = start_broker("", "\n".join(parts))
    device, reports, field, value = reports_of(file)
    client = join(broker, client_id=device)
    for topic, payload in reports:
        client.publish(topic, payload, 1)

    def read(path):
        return broker.api("GET", f"/v1/devices/{device}/{path}")[1]

    assert wait_until(lambda: read("state").get("reported"))[field] == value
    signal = f"state.reported.{field}" if file.stem == "shadow" else field
    assert wait_until(lambda: read("history").get("signals", {}).get(signal))[-1][1] == value
