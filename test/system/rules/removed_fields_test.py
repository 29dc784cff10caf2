"""What a state rule removes, on each path that runs the rule."""
import json

import pytest

from http_api import run_naru

SCHEMA = """syntax = "proto3";
message Mode { oneof kind { bool parked = 1; uint32 kmh = 2; } }
message Signal { oneof value { uint32 speed = 1; uint32 charge = 2; } Mode mode = 3; }"""
SPEED_AND_PARKED, CHARGE_AND_DRIVING = "08301a020801", "10501a021005"
MERGED = {"speed": 48, "charge": 80, "mode": {"parked": True, "kmh": 5}}
REPLACED = {"charge": 80, "mode": {"kmh": 5}}
RULE = {"from": "defined", "payload": "protobuf", "proto": SCHEMA, "to": "$state"}
FIX = "if(satellites > 0, speed, null) as speed, satellites"


@pytest.fixture
def sections(tmp_path):
    (tmp_path / "car.proto").write_text(SCHEMA)
    return f"""stream signals
rule signals
from file
to signals
payload raw

rule file
from file
payload protobuf
proto_file {tmp_path}/car.proto
to $state
"""


def state_after_two_signals(broker, client, car, topic):
    for message in SPEED_AND_PARKED, CHARGE_AND_DRIVING:
        client.publish(topic, bytes.fromhex(message), 1)
    return broker.get(f"/v1/devices/{car}/state")["reported"]


def test_the_members_of_a_oneof(sections, start_broker, join):
    broker = start_broker("", sections)
    assert state_after_two_signals(broker, join(broker, client_id="a"), "a", "file") == MERGED
    history = broker.get("/v1/devices/a/history?signals=speed,charge")["signals"]
    assert [[value for _, value in history[name]] for name in ("speed", "charge")] == [[48], [80]]

    warning = "a oneof (speed, charge, parked, kmh) do not clear each other"
    assert warning in broker.log()
    assert warning in str(broker.api("PUT", "/v1/rules/defined", RULE)[1])

    _, tried = broker.api("POST", "/v1/rules/defined/test",
                          {"rule": RULE, "topic": "defined", "payload_hex": CHARGE_AND_DRIVING})
    done = run_naru(broker, "--json", "rule", "test", "file", "-c", broker.config_file, "-t",
                    "file", "--hex", "-m", CHARGE_AND_DRIVING)
    for verdict in tried, json.loads(done.stdout)[0]:
        assert "speed" not in str(verdict["records"]), verdict

    _, answer = broker.api("PUT", "/v1/rules/defined", {**RULE, "transient": "speed, charge, mode"})
    assert "warnings" not in answer
    assert state_after_two_signals(broker, join(broker, client_id="b"), "b", "defined") == REPLACED


@pytest.mark.parametrize("options, shape", [(f"select {FIX}", "%s"),
                                            (f"split all\neach_select {FIX}", '{"all":[%s]}')],
                         ids=["select", "each_select"])
def test_a_null_from_if(options, shape, start_broker, join):
    broker = start_broker("", f"rule r\nfrom r\n{options}\nto $state\n")
    car = join(broker, client_id="a")
    for satellites in 9, 0:
        car.publish("r", shape % json.dumps({"speed": 0, "satellites": satellites}), 1)
    assert broker.get("/v1/devices/a/state")["reported"] == {"satellites": 0}
    car.subscribe("vehicles/a/commands/+", 1)
    _, command = broker.api("POST", "/v1/devices/a/commands?wait=30",
                            {"name": "lock", "guard": {"condition": "speed = 0"}})
    assert command["state"] == "rejected", command
