"""The cost of an input grows with its size, in width as in length, and no faster."""
import base64
import json
import os

import pytest

import bounds
from command_devices import await_command, reply, report, send_command, take_commands
from http_api import run_naru
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5

pytestmark = pytest.mark.measures

BROKER_SECTIONS = DEFAULT_SECTIONS + f"""
stream hits
rule search
from search
where contains(text, part)
to hits

stream samples
rule batches
from batches
split samples
pace {20 if os.environ.get("NARU_MEASURE") else 1}ms
to samples
"""
SHAPES = {
    "wide": lambda size: {f"{number:05}": 0 for number in reversed(range(size))},
    "long": lambda size: [{"a": 0.5}] * size,
}


def check_linear(broker, work, size):
    """Compares the CPU time of ten inputs with that of one which is ten times as large."""
    def used():
        times = os.times()
        return broker.cpu_seconds() + times.children_user + times.children_system

    start = used()
    for _ in range(10 if bounds.enforced() else 0):
        work(size)
    middle = used()
    work(10 * size)
    bounds.below(used() - middle, 2 * (middle - start) + 0.05, "CPU seconds of the large input")


@pytest.mark.parametrize("shape", SHAPES)
def test_command_payloads_and_results(broker, join, shape):
    def work(size):
        value = SHAPES[shape](size)
        car = take_commands(join(broker))
        send_command(broker, car.client_id, "c", payload=value)
        reply(car, car.take(), "succeeded", value)
        shown = json.loads(run_naru(broker, "cmd", "show", car.client_id, "c", "--json").stdout)
        assert json.dumps([shown["payload"], shown["result"]]) == json.dumps([value, value])
    check_linear(broker, work, 3000)


@pytest.mark.parametrize("shape", SHAPES)
def test_published_records(broker, unique, shape):
    def work(size):
        car, value = unique("car"), SHAPES[shape](size)
        message = {"topic": f"vehicles/{car}/telemetry", "payload": value}
        assert broker.api("POST", "/v1/publish", message)[0] == 200
        (record,) = broker.get(f"/v1/streams/telemetry/records?key={car}")["records"]
        assert json.loads(record["payload"]) == value
    check_linear(broker, work, 3000)


def test_device_state(broker, unique):
    def work(size):
        value = SHAPES["wide"](size)
        for car in [unique("car") for _ in range(5)]:
            report(broker, car, **value)
            assert broker.get(f"/v1/devices/{car}/state")["reported"] == value
    check_linear(broker, work, 450)


def test_a_wide_update_is_merged_like_a_narrow_one(broker, unique):
    car, padding = unique("car"), SHAPES["wide"](300)
    report(broker, car, a=1, b={"x": 1, "y": 2}, c={"x": 1, "y": 2}, d={"x": 1}, e=1)
    report(broker, car, d=None, c={"x": None, "z": 3}, b=2, a={"x": 1}, **padding)
    assert broker.get(f"/v1/devices/{car}/state")["reported"] == {
        "a": {"x": 1}, "b": 2, "c": {"y": 2, "z": 3}, "e": 1, **padding}


def test_a_search_of_one_field_in_another(broker, join):
    def work(size):
        before = broker.get("/v1/streams/hits/records?from=latest")["cursor"]
        message = {"text": "a" * 2 * size + "b", "part": "a" * size + "b"}
        join(broker).publish("search", json.dumps(message), 1)
        assert len(broker.records("hits", f"from={before}")) == 1
    check_linear(broker, work, 40_000)


def test_a_paced_batch(broker, join):
    def work(size):
        car = join(broker)
        samples = [{"n": number, "values": [0] * 300} for number in range(size)]
        car.publish("batches", json.dumps({"samples": samples}), 1)
        query, seen = f"/v1/streams/samples/records?key={car.client_id}&limit=1000", []
        cursor = "earliest"

        def has_all():
            nonlocal cursor
            page = broker.get(f"{query}&from={cursor}")
            cursor = page["cursor"]
            seen.extend(json.loads(each["payload"]) for each in page["records"])
            return len(seen) >= size
        wait_until(has_all, 60, "the last sample")
        assert seen == samples
    check_linear(broker, work, 90)


def test_a_guard_cannot_multiply_the_state(broker, join):
    car = take_commands(join(broker))
    report(broker, car.client_id, a="a" * 30_000)
    send_command(broker, car.client_id, "c", guard={"condition": f"concat({'a,' * 9}a) != ''"})
    rejected = await_command(broker, car.client_id, "c", "rejected")
    assert "concat() exceeds" in rejected["result"]["reason"]


def test_the_header_of_a_jwt(start_broker, dial, tmp_path):
    (tmp_path / "secret").write_text("s" * 32)
    broker = start_broker(f"jwt_secret_file {tmp_path / 'secret'}")

    def work(size):
        header = json.dumps({"alg": "HS256", "x": [{}] * size}, separators=(",", ":"))
        token = base64.urlsafe_b64encode(header.encode()).decode().rstrip("=") + ".e30.AAAA"
        for _ in range(20):
            dial(broker, V5).connect("car", expect_code=0x86, username="car", password=token)
    check_linear(broker, work, 400)


@pytest.mark.flood
@pytest.mark.unsanitized
def test_reading_one_record_does_not_hold_one_of_every_lane(own_broker, join):
    sender = join(own_broker)
    for number in range(100):
        sender.publish(f"vehicles/car{number}/telemetry", os.urandom(1_000_000), 1)
    own_broker.restart()
    before = own_broker.memory_kib("VmHWM")
    assert len(own_broker.get("/v1/streams/telemetry/records?limit=1")["records"]) == 1
    bounds.below(own_broker.memory_kib("VmHWM") - before, 100_000, "KiB for one page")
