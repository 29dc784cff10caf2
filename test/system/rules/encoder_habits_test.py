"""Values keep their meaning however an encoder spells or omits them."""

import json

import pytest

from kafka_checks import await_drained
from sink_destinations import STREAM, sections

SCHEMA = """syntax = "proto3";
message Door { bool locked = 1; }
message Mode { oneof kind { bool parked = 1; uint32 kmh = 2; } }
message Car {
  string vin = 1; Door door = 2; Mode mode = 3;
  oneof report { Door boot = 4; Door bonnet = 5; }
}"""


@pytest.mark.parametrize("select, messages, state", [
    # The door has a field 2 that the schema lacks.
    ("door.locked", ["0a0141120408011007", "0a014112021008"], {"locked": False}),
    ("vin, door.locked", ["120408011007", "12021008"], {"vin": ""}),
])
def test_protobuf_leaves_no_old_value(select, messages, state, start_broker, join,
                                      tmp_path) -> None:
    (tmp_path / "car.proto").write_text(SCHEMA)
    broker = start_broker("",
                          f"rule p\nfrom p\npayload protobuf\nproto_file {tmp_path}/car.proto\n"
                          f"select {select}\nto $state\n")
    car = join(broker, client_id="a")
    for message in messages:
        car.publish("p", bytes.fromhex(message), 1)
    assert broker.get("/v1/devices/a/state")["reported"] == state


def test_messages_that_merge_in_the_state_get_a_warning(start_broker, join, tmp_path) -> None:
    (tmp_path / "car.proto").write_text(SCHEMA)
    broker = start_broker("", f"rule f\nfrom f\npayload protobuf\nproto_file {tmp_path}/car.proto\n"
                              "to $state\n")
    rule = {"from": "p", "payload": "protobuf", "proto": SCHEMA, "to": "$state"}
    assert "'transient'" in broker.api("PUT", "/v1/rules/p", rule)[1]["warnings"][0]
    status, answer = broker.api("PUT", "/v1/rules/p", {**rule, "transient": "boot, bonnet"})
    assert status == 200 and "warnings" not in answer
    car = join(broker, client_id="a")
    for message in "22020801", "2a00":
        car.publish("p", bytes.fromhex(message), 1)
    assert broker.get("/v1/devices/a/state")["reported"].keys() == {"vin", "bonnet"}
    assert "oneof (boot, bonnet)" in broker.log()


@pytest.mark.parametrize("payload", [
    b"\xd9\x01\x00\xa2\x64left\x66closed\x65right\xd8\x19\x01",
    b"\xa2\x64left\xd8\x1c\x81\x07\x65right\xd8\x1d\x00"], ids=["string", "shared"])
def test_a_cbor_reference_is_not_read_as_a_number(payload, start_broker, join) -> None:
    broker = start_broker("", STREAM + "payload cbor\nselect *\n")
    join(broker).publish("report/a", payload, 1)
    assert (len(broker.records("reports")), len(broker.records("dead-letter"))) == (0, 1)


def test_a_cbor_array_reaches_the_state_once_the_rule_is_fixed(start_broker, join) -> None:
    broker = start_broker("", STREAM)
    rule = {"from": "p", "payload": "cbor", "to": "$state"}
    assert broker.api("PUT", "/v1/rules/p", rule)[0] < 300
    join(broker, client_id="a").publish("p", b"\x82\x18\x37\x02", 1)
    assert broker.api("PUT", "/v1/rules/p", {**rule, "select": "payload[0] as speed"})[0] == 200
    assert broker.api("POST", "/v1/streams/dead-letter/redrive", {})[0] == 200
    assert broker.get("/v1/devices/a/state")["reported"] == {"speed": 55}


def test_a_whole_real_number_is_an_integer(start_broker, join) -> None:
    expression = "bits(n + 4, n + 1, n) + uint_be('0010', n, n) + list[n]"
    broker = start_broker("", STREAM + f"select {expression} as v\n")
    join(broker).publish("report/a", json.dumps({"n": 1.0, "list": [7, 8]}), 1)
    assert json.loads(broker.records("reports")[0]["payload"]) == {"v": 25}


def test_column_names_differ_in_more_than_case(start_broker, join, tmp_path) -> None:
    lines = f"directory {tmp_path}/files\nformat csv\ncolumns Offset, Payload, v, V"
    broker = start_broker("", sections("file", lines))
    join(broker).publish("report/a", "{}", 1)
    await_drained(broker)
    [file] = (tmp_path / "files").rglob("*.csv*")
    assert ",topic,Offset_,Payload_,v,V_,payload," in file.read_text()


def test_chirpstack_omits_an_snr_of_zero(start_broker, join) -> None:
    broker = start_broker("chirpstack true", "")
    device = "70b3d57ed0000001"
    topic = f"application/17c82e96-be03-4f38-aef3-f83d48582d97/device/{device}/event/up"
    join(broker).publish(topic, '{"deduplicationId":"1","rxInfo":[{"rssi":-100}]}', 1)
    assert broker.get(f"/v1/devices/{device}/state")["reported"]["lorawan"]["snr"] == 0
