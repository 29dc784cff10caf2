"""A rule gets its Protobuf schema from a file or through the API."""

import pytest

from http_api import run_naru
from narud_server import wait_until

SYNTAX = 'syntax = "proto3";\n'
CAR = SYNTAX + "message Car { int32 speed = 1; }\n"
# The same schema as a FileDescriptorSet.
CAR_SET = (b"\n\x27\n\x07c.proto\x22\x14\n\x03Car"
           b"\x12\x0d\n\x05speed\x18\x01\x20\x01\x28\x05b\x06proto3")
LARGE = CAR + "enum Signal {\n" + "".join(f"  Signal{n} = {n};\n" for n in range(5500)) + "}\n"
RULE = {"from": "t", "to": "$state", "payload": "protobuf"}


@pytest.fixture
def state_after(join):
    def publish(broker, payload, topic="t"):
        car = join(broker)
        car.publish(topic, payload, 1)
        return broker.get(f"/v1/devices/{car.client_id}/state")["reported"]
    return publish


def write_schema(directory, field="speed"):
    """Returns the rule that reads the files."""
    (directory / "car.proto").write_text(CAR.replace("speed", field))
    (directory / "report.proto").write_text(
        SYNTAX + 'import "car.proto";\nmessage Report { Car car = 1; }\n')
    return f"rule r\nfrom t\nto $state\npayload protobuf\nproto_file {directory}/report.proto\n"


def test_a_reload_reads_the_imports_again(start_broker, state_after, tmp_path):
    broker, report = start_broker("", write_schema(tmp_path)), b"\x0a\x02\x08\x07"
    assert state_after(broker, report) == {"car": {"speed": 7}}
    write_schema(tmp_path, "kmh")
    assert broker.api("POST", "/v1/config/reload")[0] == 200
    assert state_after(broker, report) == {"car": {"kmh": 7}}

    (tmp_path / "car.proto").unlink()
    checked = run_naru(broker, "config", "check", broker.config_file)
    assert checked.returncode == 2 and "car.proto" in checked.stdout
    assert broker.api("POST", "/v1/config/reload")[0] != 200
    assert broker.api("PUT", "/v1/rules/other", {**RULE, "from": "u", "proto": CAR})[0] == 201
    assert state_after(broker, report) == {"car": {"kmh": 7}}
    assert state_after(broker, b"\x08\x07", "u") == {"speed": 7}


def test_a_schema_is_sent_with_its_rule_and_survives_a_crash(own_broker, state_after, tmp_path):
    for field, content in ("proto", LARGE.encode()), ("proto_descriptor_set", CAR_SET):
        (tmp_path / "schema").write_bytes(content)
        done = run_naru(own_broker, "rule", "set", field, "--from", field, "--to", "$state",
                        "--payload", "protobuf", "--proto-file", tmp_path / "schema",
                        "--proto-message", "Car")
        assert done.returncode == 0, done.stderr
        assert field in own_broker.get(f"/v1/rules/{field}")
    own_broker.crash_and_restart()
    for topic in "proto", "proto_descriptor_set":
        assert state_after(own_broker, b"\x08\x07", topic) == {"speed": 7}


def test_wrong_schemas_are_refused(broker, tmp_path):
    write_schema(tmp_path)
    for fields, status, text in (
            ({}, 400, "requires a schema"), ({"proto": 7}, 400, "proto must be"),
            ({"proto_file": f"{tmp_path}/car.proto"}, 400, "names a file"),
            ({"proto": (tmp_path / "report.proto").read_text()}, 400, "reads no files"),
            ({"proto": CAR, "proto_message": "Bus"}, 400, "Bus"),
            ({"proto": CAR, "payload": "json"}, 400, "requires 'payload protobuf'"),
            ({"proto": CAR, "proto_descriptor_set": "AA=="}, 400, "either"),
            ({"proto_descriptor_set": "?"}, 400, "base64"),
            ({"proto": LARGE * 2}, 413, "128 KiB"),
            ({"proto": CAR, "where": "a" * 17_000}, 413, "16 KiB")):
        got, answer = broker.api("PUT", "/v1/rules/r", {**RULE, **fields})
        assert got == status and text in answer["error"]


@pytest.mark.long
def test_nodes_compare_schemas_and_catch_up_on_many(start_cluster, state_after):
    def prepare(nodes):
        for node in nodes:
            node.sections += write_schema(node.directory)

    # The fixture waits for green, so different paths do not count as a difference.
    first, _, odd = nodes = start_cluster("", "", prepare)
    write_schema(odd.directory, "kmh")
    assert odd.api("POST", "/v1/config/reload")[0] == 200
    wait_until(lambda: "rule r" in str(first.status()["problems"]), 30, "the difference")

    def define(name):
        # With their escapes, these rules exceed a message between nodes.
        rule = {**RULE, "from": name, "proto": CAR + "// " + '"' * 120_000}
        return first.api("PUT", f"/v1/rules/{name}", rule)

    for number in range(17):
        assert define(f"r{number}")[0] == 201
    assert "4 MiB" in define("more")[1]["error"]
    for node in nodes[1:]:
        node.restart()
        wait_until(lambda: define("r0")[1].keys().isdisjoint({"missing", "error"}), 60, "the copy")
    assert state_after(odd, b"\x08\x07", "r16") == {"speed": 7}
