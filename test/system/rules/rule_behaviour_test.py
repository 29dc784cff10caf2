"""What a state rule removes in each behaviour, on each path that runs the rule."""
import json

import pytest

from http_api import run_naru
from narud_server import wait_until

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


@pytest.mark.parametrize("behaviour, state", [("0.3", MERGED), ("0.4", REPLACED), ("0.5", MERGED)])
def test_the_members_of_a_oneof(behaviour, state, sections, start_broker, join):
    broker = start_broker(f"behaviour {behaviour}", sections)
    merges = state == MERGED
    assert state_after_two_signals(broker, join(broker, client_id="a"), "a", "file") == state
    history = broker.get("/v1/devices/a/history?signals=speed,charge")["signals"]
    assert [[value for _, value in history[name]] for name in ("speed", "charge")] == [[48], [80]]

    warning = "a oneof (speed, charge, parked, kmh) do not clear each other"
    assert (warning in broker.log()) == merges
    assert (warning in str(broker.api("PUT", "/v1/rules/defined", RULE)[1])) == merges

    _, tried = broker.api("POST", "/v1/rules/defined/test",
                          {"rule": RULE, "topic": "defined", "payload_hex": CHARGE_AND_DRIVING})
    done = run_naru(broker, "--json", "rule", "test", "file", "-c", broker.config_file, "-t",
                    "file", "--hex", "-m", CHARGE_AND_DRIVING)
    for verdict in tried, json.loads(done.stdout)[0]:
        assert ("speed" not in str(verdict["records"])) == merges, verdict

    _, answer = broker.api("PUT", "/v1/rules/defined", {**RULE, "transient": "speed, charge, mode"})
    assert "warnings" not in answer
    assert state_after_two_signals(broker, join(broker, client_id="b"), "b", "defined") == REPLACED


def test_rules_follow_a_change_of_behaviour(sections, start_broker, join):
    broker = start_broker("behaviour 0.4", sections)
    assert broker.api("PUT", "/v1/rules/defined", RULE)[0] < 300
    for behaviour, state in ("0.5", MERGED), ("0.4", REPLACED):
        text = broker.config_file.read_text()
        old = f"behaviour {broker.status()['behaviour']}"
        broker.config_file.write_text(text.replace(old, f"behaviour {behaviour}"))
        assert run_naru(broker, "config", "reload").returncode == 0
        wait_until(lambda wanted=behaviour: broker.status()["behaviour"] == wanted, 30, behaviour)
        for topic in "file", "defined":
            car = topic + behaviour
            assert state_after_two_signals(broker, join(broker, client_id=car), car, topic) == state


@pytest.mark.parametrize("options, shape", [(f"select {FIX}", "%s"),
                                            (f"split all\neach_select {FIX}", '{"all":[%s]}')],
                         ids=["select", "each_select"])
@pytest.mark.parametrize("behaviour, kept", [("0.3", {"speed": 0}), ("0.4", {}), ("0.5", {})])
def test_a_null_from_if(behaviour, kept, options, shape, start_broker, join):
    broker = start_broker(f"behaviour {behaviour}", f"rule r\nfrom r\n{options}\nto $state\n")
    car = join(broker, client_id="a")
    for satellites in 9, 0:
        car.publish("r", shape % json.dumps({"speed": 0, "satellites": satellites}), 1)
    assert broker.get("/v1/devices/a/state")["reported"] == {"satellites": 0, **kept}
    car.subscribe("vehicles/a/commands/+", 1)
    _, command = broker.api("POST", "/v1/devices/a/commands?wait=30",
                            {"name": "lock", "guard": {"condition": "speed = 0"}})
    assert command["state"] == "rejected", command
