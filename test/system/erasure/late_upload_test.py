"""Erased data stays erased when a late upload brings it again."""

import json
import time

import pytest

from command_devices import take_commands
from guarded_cars import verdict
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until

BEGIN = (int(time.time()) - 3600) * 1000
TOPIC = "vehicles/car/telemetry"
PACKAGED = f"{DEFAULT_SECTIONS}\n{STATE_RULE}"
SPLIT = "split samples\n"


def erase(node, query: str = f"from={BEGIN + 10_000}&to={BEGIN + 20_000}") -> dict:
    status, answer = node.api("DELETE", f"/v1/devices/car?{query}")
    assert status == 200, answer
    return answer


def sample(second: int) -> dict:
    return {"ts": BEGIN + second * 1000, "second": second, f"only_{second}": 1}


def upload(car, *payloads: dict, retain: bool = False) -> None:
    for each in payloads:
        assert car.publish(TOPIC, json.dumps(each), 1, retain).code < 0x80


def stored_seconds(node) -> list[int]:
    payloads = [json.loads(each["payload"]) for each in node.records("telemetry")]
    return [part["second"] for each in payloads for part in each.get("samples", [each])]


def check_only(node, seconds: list[int]) -> None:
    wait_until(lambda: len(stored_seconds(node)) >= len(seconds), 20, "the records")
    assert stored_seconds(node) == seconds
    history = node.get("/v1/devices/car/history?from=0&signals=second&exhaustive=true")
    assert [value for _, value in history["signals"]["second"]] == seconds
    reported = node.get("/v1/devices/car/state")["reported"]
    assert {name for name in reported if "only" in name} == {f"only_{each}" for each in seconds}


def retained_topics(node) -> list[str]:
    return [each["topic"] for each in node.get("/v1/retained")["retained"]]


def test_only_the_range_is_dropped_also_after_a_crash(start_broker, join) -> None:
    node = start_broker("", PACKAGED)
    erase(node)  # The device has sent nothing yet.
    upload(join(node), sample(9), sample(10))
    upload(join(node.crash_and_restart()), sample(20), sample(21))
    check_only(node, [9, 21])


def test_every_node_drops_it_and_does_not_retain_it(start_cluster, join) -> None:
    nodes = start_cluster("", PACKAGED)
    erase(nodes[0])
    for number, node in enumerate(nodes):
        car = join(node, client_id=f"hub-{number}")
        upload(car, sample(number), sample(10 + number), retain=True)
        wait_until(lambda: not any(map(retained_topics, nodes)), 20, "the clear")
    upload(car, sample(15), sample(30), retain=True)
    check_only(nodes[0], [0, 1, 2, 30])
    wait_until(lambda: all(map(retained_topics, nodes)), 20, "the newer retained message")


@pytest.mark.parametrize("stream_rule", [SPLIT, SPLIT + "pace 10ms\n", ""])
def test_a_batch_keeps_its_other_samples(start_broker, join, stream_rule) -> None:
    node = start_broker("", f"{DEFAULT_SECTIONS}{stream_rule}\n{STATE_RULE}{SPLIT}time ts\n")
    erase(node)
    batches = [[9, 10, 15, 21], [11, 12]]
    upload(join(node), *({"samples": [sample(second) for second in each]} for each in batches))
    check_only(node, [9, 21])


def test_a_whole_device_stays_erased_and_can_return(start_broker, join) -> None:
    node = start_broker("", PACKAGED)
    upload(join(node), sample(1))
    assert erase(node, "all=true")["known"]
    upload(join(node), sample(2))
    for _ in range(2):  # Its ranges do not make a misspelt id known.
        assert not node.api("DELETE", "/v1/devices/cra?all=true")[1]["known"]
    assert not {"car", "cra"} & {each["id"] for each in node.get("/v1/devices")["devices"]}
    upload(join(node), sample(3), sample(7200))
    check_only(node, [7200])


def test_another_time_in_a_report_deletes_nothing(start_broker, join) -> None:
    node = start_broker("", PACKAGED)
    booked = {"time": BEGIN + 15_000, "last_stop": {"ts": BEGIN + 15_000}}
    upload(join(node), {"second": 1, "only_1": 1, **booked})
    assert "undated_records" in [each["kind"] for each in erase(node)["left"]]
    upload(join(node), {"second": 2, "only_2": 1, **booked})
    check_only(node, [1, 2])


def test_a_guard_does_not_rely_on_what_a_dropped_report_replaces(start_broker, join) -> None:
    node = start_broker("", PACKAGED)
    car, at = take_commands(join(node, client_id="car")), int(time.time() * 1000) - 3000
    upload(car, {"ts": at, "speed": 0})
    erase(node, f"from={at + 1}&to={at + 1000}")
    assert verdict(node, car) == "sent"
    upload(car, {"ts": at + 500, "speed": 50})
    assert verdict(node, car) != "sent"
