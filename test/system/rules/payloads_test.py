"""Rules on compressed and binary payloads. Other programs make the messages."""

import base64
import contextlib
import gzip
import json
import math
import random
import re
import subprocess
import zlib

import pytest
from cramjam import snappy

from narud_server import ROOT, narud_binary
from protobuf_types import descriptor_set, message_types
from raft_node import single_broker

MIB = 1 << 20
PROTO3 = 'syntax = "proto3";\n'
INTEGERS = {
    f"{kind}{bits}": (0, 2**bits - 1)
    if kind in ("uint", "fixed")
    else (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1)
    for kind in ("int", "uint", "sint", "fixed", "sfixed")
    for bits in (32, 64)
}
INTEGER_FIELDS = " ".join(f"repeated {kind} of_{kind} = {i};" for i, kind in enumerate(INTEGERS, 1))
SCHEMA = """syntax = "proto3";
package fleet;
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
import "parts/gear.proto";
message Car {
  optional string vin = 1;
  optional float fuel = 2;
  optional double lat = 3;
  optional Gear gear = 4;
  optional bytes frame = 5;
  google.protobuf.Timestamp at = 6;
  google.protobuf.Int32Value rpm = 7;
  google.protobuf.Struct extra = 8;
  oneof load { int32 seats = 9; Car towed = 10; }
  Lists lists = 11;
  Integers integers = 12;
}
message Lists { map<sint32, Car> cars = 1; repeated float cells = 2 [packed = false]; }
message Integers { FIELDS }
""".replace("FIELDS", INTEGER_FIELDS)


def program(*command):
    return lambda data: subprocess.run(command, input=data, capture_output=True, check=True).stdout


CODECS = {  # The rule's option, and the compressor.
    "gzip": ("gzip", gzip.compress),
    "zlib": ("gzip", zlib.compress),
    "zstd": ("zstd", program("zstd", "-c")),
    "zstd-long": ("zstd", program("zstd", "-c", "--long=28")),
    "lz4": ("lz4", program("lz4", "-c")),
    "lz4-linked": ("lz4", program("lz4", "-c", "-B4", "-BD")),
    "snappy-framed": ("snappy", lambda data: bytes(snappy.compress(data))),
    "snappy-raw": ("snappy", lambda data: bytes(snappy.compress_raw(data))),
}


def guide_blocks(language):
    page = (ROOT / "deploy/guide/payloads.md").read_text()
    return "".join(re.findall(f"```{language}\n(.*?)```", page, re.DOTALL))


def rule(name, lines):
    return f"stream {name}\nrule {name}\nfrom {name}\n{lines}\nto {name}\n"


@pytest.fixture(scope="module")
def schemas(tmp_path_factory):
    directory = tmp_path_factory.mktemp("schemas")
    (directory / "parts").mkdir()
    (directory / "parts/gear.proto").write_text(PROTO3 + "enum Gear { PARK = 0; DRIVE = 1; }")
    (directory / "fleet.proto").write_text(SCHEMA)
    (directory / "car.proto").write_text(guide_blocks("proto"))
    (directory / "old.proto").write_text(
        "message Old { required int32 a = 1; optional int32 b = 2 [default = 5]; }"
    )
    for encoding in "utf-8-sig", "utf-16":
        (directory / f"{encoding}.proto").write_text(SCHEMA, encoding, newline="\r\n")
    descriptor_set(directory / "fleet.proto").rename(directory / "set.proto")
    return directory


@pytest.fixture(scope="module")
def types(schemas):
    return message_types(schemas / "fleet.proto") | message_types(schemas / "car.proto")


@pytest.fixture(scope="module")
def file_broker(schemas):
    sections = guide_blocks("conf").replace("/etc/naru", str(schemas))
    for name in "auto", "gzip", "zstd", "lz4", "snappy":
        sections += rule(name, f"compression {name}")
    for name in "cbor", "msgpack":
        sections += rule(name, f"payload {name}\nselect *")
    for file in schemas.glob("*.proto"):
        sections += rule(file.stem, f"payload protobuf\nproto_file {file}")
        if file.stem not in ("car", "old"):  # These have one outermost type.
            sections += "proto_message Car\n"
    with contextlib.closing(single_broker("", sections)) as server:
        yield server.start()


@pytest.fixture
def send(broker, join):
    """send(rule, payload) returns the stored JSON as a value, or the text of the dead letter."""
    car = join(broker)

    def publish(name, payload):
        cursors = {
            stream: broker.get(f"/v1/streams/{stream}/records?from=latest")["cursor"]
            for stream in (name, "dead-letter")
        }
        car.publish(name, payload, 1)
        stored, dead = (broker.records(stream, f"from={at}") for stream, at in cursors.items())
        [record] = stored + dead
        content = base64.b64decode(record.get("payload_base64", "")) or record["payload"].encode()
        if stored:
            return json.loads(content)
        assert (record["note"], content) == ("not_json", payload)
        return record["note_text"]

    return publish


@pytest.mark.parametrize("codec", CODECS)
def test_compressed_payloads(send, codec):
    name, compress = CODECS[codec]
    value = {"speed": 0, "log": "ab" * 50_000}
    text = json.dumps(value).encode()
    whole = compress(text)
    assert "truncated" in send(name, whole[:-5])
    assert send(name, whole) == value
    assert "the payload is not valid" in send(name, b'{"speed": 0}')
    assert "the payload is not valid" in send(name, whole + b"garbage!")
    if codec != "snappy-raw":  # It has no frames, magic bytes or checksum.
        assert send("auto", compress(text[:5]) + compress(text[5:])) == value
        assert "the payload is not valid" in send(name, compress(text[:12])[:-1] + b"\xaa")


@pytest.mark.parametrize("codec", CODECS)
def test_decompression_stops_at_the_limit(send, codec):
    name, compress = CODECS[codec]
    for size in MIB + 1, 5 * MIB:
        assert f"expands to more than {MIB} bytes" in send(name, compress(b"{}".ljust(size)))
    assert send(name, compress(b"{}".ljust(MIB))) == {}


def test_a_bomb_takes_no_memory(send, broker):
    before = broker.memory_kib("VmHWM")
    assert "expands to more" in send("auto", CODECS["zstd"][1](bytes(MIB // 2)) * 4_000)
    assert broker.memory_kib("VmHWM") - before < 100 * 1024  # Of 2 GB.


def test_auto_passes_plain_payloads(send):
    assert send("auto", b'{"speed": 1}') == {"speed": 1}
    assert send("auto", b"80") == 80  # These two bytes are also a zlib header.


def test_zero_and_false_reach_the_state(broker, join, types):
    car = join(broker)
    moving = {"at_ms": 1700000000000, "speed": 50, "locked": True, "lat": 37.5, "lon": 127.1}
    stopped = {"at_ms": 1700000001000, "speed": 0, "locked": False}
    for sample in moving, stopped:
        car.publish(
            "batch",
            gzip.compress(types["Batch"](vin="A7", samples=[sample]).SerializeToString()),
            1,
        )
        assert broker.get("/v1/devices/A7/state")["reported"] == {"vin": "A7"} | moving | sample


@pytest.mark.parametrize("schema", ["fleet", "set", "utf-8-sig", "utf-16"])
def test_protobuf_types(send, types, schema):
    integers = {f"of_{kind}": list(bounds) for kind, bounds in INTEGERS.items()}
    same = {"vin": '차"\n', "fuel": 0.1, "gear": "PARK", "seats": 0, "integers": integers}
    extra = {"a": [1.5, None, {"b": False}], "c": "", "d": {}}
    car = types["fleet.Car"](**same, lat=math.nan, frame=b"\xff", rpm={"value": 0})
    car.extra.update(extra)
    car.lists.cars[-1].gear = 7
    car.lists.cells.extend([0, 3.7])
    assert send(schema, car.SerializeToString()) == same | {
        "lat": None,
        "frame": "/w==",
        "rpm": 0,
        "extra": extra,
        "lists": {"cars": {"-1": {"gear": 7}}, "cells": [0, 3.7]},
    }


def test_timestamps(send, types):
    for seconds, nanos in (0, 0), (-1, 1), (1709164800, 250_000_000), (253402300799, 1000):
        car = types["fleet.Car"](at={"seconds": seconds, "nanos": nanos})
        assert send("fleet", car.SerializeToString()) == {"at": car.at.ToJsonString()}
    assert send("fleet", types["fleet.Car"](at={"seconds": 2**62}).SerializeToString()) == {
        "at": None
    }


def test_concatenated_messages_merge_as_in_the_library(send, types):
    car = types["fleet.Car"]
    parts = [
        car(vin="a", seats=1),
        car(vin="b"),
        car(towed={"vin": "c"}),
        car(towed={"fuel": 1}),
        car(lists={"cars": {1: car(vin="d")}, "cells": [1]}),
        car(lists={"cars": {1: car(lat=2)}}),
        car(integers={"of_int32": [1, 2]}),
        car(at={"nanos": 5}),
        car(at={"seconds": 5}),
    ]
    chance = random.Random(1)
    for _ in range(20):
        joined = b"".join(each.SerializeToString() for each in chance.choices(parts, k=8))
        merged = send("fleet", car.FromString(joined).SerializeToString())
        assert isinstance(merged, dict) and send("fleet", joined) == merged


def test_odd_fields_do_not_cost_the_others(send):
    assert send("car", b"\x0a\x02A\xff\x78\x01") == {"vin": "A\ufffd", "samples": []}
    assert send("car", b"\x12\x02\x78\x01") == {"vin": "", "samples": [{}]}


def test_proto2_has_no_implied_values(send, broker):
    assert send("old", b"\x08\x00") == {"a": 0}
    assert "required field Old.a is missing" in send("old", b"\x10\x01")
    assert "libprotobuf" not in broker.log()  # It warns of a file without a syntax line.


def test_undecodable_protobuf_is_a_dead_letter(send, types):
    for payload, cause in [
        (b"", "Protobuf message Batch: it is empty"),
        (b"\x78\x01", "none of the fields"),
        (types["Sample"](at_ms=1).SerializeToString(), "Batch.vin is not encoded as string"),
        (b"\x0a\x01A\x12\x05\x08", "at byte 3 is damaged"),
        (b'{"vin": "A7"}', "at byte 0 is damaged"),
        (b"{" * 100_000, "at byte 0 is damaged"),  # Each starts a group.
        (b"\x12\x00" * 100_000, f"its JSON has more than {MIB} bytes"),
    ]:
        assert cause in send("car", payload)
    chain = {"seats": 1}
    for _ in range(29):
        chain = {"towed": chain}
    assert send("fleet", types["fleet.Car"](**chain).SerializeToString()) == chain
    assert "30 levels" in send("fleet", types["fleet.Car"](towed=chain).SerializeToString())


BAD_SCHEMAS = {
    "line 2, column 23: Expected field number": PROTO3 + "message A { int32 a = ; }",
    'line 2, column 13: "B" is not defined': PROTO3 + "message A { B b = 1; }",
    "editions are not supported": 'edition = "2023";',
    "groups are not supported": "message A { optional group G = 1 {} }",
    "field a is defined twice": PROTO3 + "message A {" + "optional A a = 1;" * 30_000 + "}",
    "defines no message": PROTO3,
    "set proto_message to one of A, B": "message A {} message B {}",
    "30 levels": "message A {" * 50_000,
    "line 1, column 13": "message A { x { {} } }" * 20_000,
    "512 bytes": "package " + "a." * 50_000 + "a;",
    "20000 names": "message A {}" * 20_001,
    "imports itself": 'import "bad.proto";',
    "absent.proto": 'import "absent.proto";',
    "relative path": 'import "../bad.proto";',
    "descriptor set is damaged": "\n\x10\n\x01a",
}


@pytest.mark.parametrize("cause", BAD_SCHEMAS)
def test_invalid_schemas_are_refused(tmp_path, cause):
    (tmp_path / "bad.proto").write_text(BAD_SCHEMAS[cause])
    config = tmp_path / "naru.conf"
    config.write_text(rule("bad", f"payload protobuf\nproto_file {tmp_path}/bad.proto"))
    check = subprocess.run(
        [narud_binary(), "--check", "-c", config], capture_output=True, text=True, check=False
    )
    assert check.returncode > 0 and cause in check.stderr, check.stderr


def test_integer_keys(send, broker, join):
    expected = {"1": [2, {"-3": 4}], "a": "b", "300": {}, "-200": 1.5}
    for name, digits in [
        ("cbor", "a4 01 8202a12204 6161 6162 19012c a0 38c7 f93e00"),
        ("cbor", "bf 01 9f02a12204ff 6161 7f6162ff c119012c bfff 38c7 f93e00 ff"),
        ("msgpack", "84 01 920281fd04 a161 d90162 cd012c de0000 d1ff38 ca3fc00000"),
    ]:
        assert send(name, bytes.fromhex(digits)) == expected
        assert "the payload is not" in send(name, bytes.fromhex(digits)[:-1])
    join(broker).publish("compact/C1", bytes.fromhex("a2 01 1901a9 21 f5"), 1)
    assert broker.get("/v1/devices/C1/state")["reported"] == {"speed": 42.5, "locked": True}


@pytest.mark.parametrize(("name", "item", "value"), [
    ("cbor", "c48223 1a0005bb71", 37.5665),
    ("cbor", "c249 010000000000000000", 2**64),
    ("cbor", "c349 010000000000000000", -1 - 2**64),
    ("cbor", "fa4144cccd", 12.3),
    ("msgpack", "ca4144cccd", 12.3),
    ("msgpack", "d6ff 69563790", "2026-01-01T09:00:00.000Z"),
    ("msgpack", "d7ff 3b9aca00 69563790", "2026-01-01T09:00:00.250Z"),
    ("msgpack", "c70cff 00000000 0000000069563790", "2026-01-01T09:00:00.000Z"),
])
def test_binary_numbers_and_times_keep_their_meaning(send, name, item, value):
    head = {"cbor": "a1 6178", "msgpack": "81 a178"}[name]
    assert send(name, bytes.fromhex(head + item)) == {"x": value}


def test_zstd_may_begin_with_a_skippable_frame(send):
    skippable = bytes.fromhex("502a4d18 02000000 0000")
    assert send("auto", skippable + CODECS["zstd"][1](b'{"x":1}')) == {"x": 1}


@pytest.mark.parametrize("root", [".", "vendor"])
def test_imports_resolve_from_a_root(start_broker, join, tmp_path, root):
    for path, text in (
        (f"{root}/fleet/types.proto", "message Place { int32 floor = 1; }"),
        ("fleet/report.proto", 'import "fleet/types.proto"; message Report { Place at = 1; }'),
    ):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(PROTO3 + text)
    lines = f"payload protobuf\nproto_file {tmp_path}/fleet/report.proto"
    if root != ".":
        lines += f"\nproto_path {tmp_path}/{root}"
    server = start_broker("", rule("cars", lines))
    join(server).publish("cars", bytes.fromhex("0a020803"), 1)
    assert json.loads(server.records("cars")[0]["payload"]) == {"at": {"floor": 3}}


def test_one_message_holds_many_vehicles(start_broker, join):
    lines = "from feed\nsplit entity\neach_key ${vehicle.id}\n"
    server = start_broker(
        "shards 2", f"stream buses\nrule a\n{lines}to buses\nrule b\n{lines}to $state\n")
    buses = [{"vehicle": {"id": f"bus{number % 5}"}, "speed": number} for number in range(10)]
    feed = {"id": "gateway", "entity": [*buses, {"speed": 99}]}
    assert join(server).publish("feed", json.dumps(feed), 1).code < 0x80
    stored = [(each["key"], json.loads(each["payload"])["speed"])
              for each in server.records("buses")]
    assert sorted(stored) == sorted((each["vehicle"]["id"], each["speed"]) for each in buses)
    for number in range(5):
        assert server.get(f"/v1/devices/bus{number}/state")["reported"]["speed"] == number + 5
    assert len(server.records("dead-letter")) == 2
