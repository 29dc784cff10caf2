"""An object merges into the state, unless the rule names it in `transient`."""

import json

SCHEMA = 'syntax = "proto3"; message Car { string id = 1; map<string, bool> faults = 2; }'


def test_a_map_merges_with_a_warning_unless_it_is_transient(start_broker, join) -> None:
    broker = start_broker("")
    car = join(broker, client_id="a")
    rule = {"from": "p", "payload": "protobuf", "proto": SCHEMA, "to": "$state"}

    def faults_after(code: bytes) -> set[str]:
        car.publish("p", b"\n\x01a" + (code and b"\x12\x05\n\x01" + code + b"\x10\x01"), 1)
        return set(broker.get("/v1/devices/a/state")["reported"].get("faults", {}))

    assert "map (faults)" in broker.api("PUT", "/v1/rules/p", rule)[1]["warnings"][0]
    assert [faults_after(code) for code in (b"x", b"y")] == [{"x"}, {"x", "y"}]
    assert "warnings" not in broker.api("PUT", "/v1/rules/p", {**rule, "transient": "faults"})[1]
    assert [faults_after(code) for code in (b"z", b"")] == [{"z"}, set()]


def test_the_newest_object_counts_and_history_has_all(start_broker, join) -> None:
    broker = start_broker("", "stream s\nrule all\nfrom p\nto s\n"
                              "rule p\nfrom p\nto $state\ntime at\ntransient obd.faults\n")
    car = join(broker, client_id="a")
    car.publish("p", '{"obd": {"rpm": 1}}', 1)
    now = broker.get("/v1/devices/a/state")["updated_at"]
    for after, code, kept in (1, "a", "a"), (3, "b", "b"), (3, "c", "c"), (2, "d", "c"):
        car.publish("p", json.dumps({"at": now + after, "obd": {"faults": {code: 1}}}), 1)
        state = broker.get("/v1/devices/a/state")["reported"]
        assert state["obd"] == {"rpm": 1, "faults": {kept: 1}}
    signals = broker.get(f"/v1/devices/a/history?from={now}&to={now + 10}")["signals"]
    assert signals.keys() >= {f"obd.faults.{code}" for code in "abcd"}
