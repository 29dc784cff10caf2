"""Open commands and their results take only a share of memory_limit."""
import json

import pytest

from command_devices import await_command, send_command, take_commands
from raw_mqtt import V5

pytestmark = pytest.mark.unsanitized  # A sanitizer's own memory is above the limit.
SETTINGS = "memory_limit 128M\nshards 2\n"
LARGE = "x" * 1_000_000


def post(broker, device, **fields):
    body = {"name": "map", "payload": LARGE, "expires_s": 600, **fields}
    return broker.api("POST", f"/v1/devices/{device}/commands", body)


def test_one_device_gets_its_share_also_after_a_restart(start_broker):
    broker = start_broker(SETTINGS)
    assert [post(broker, "van", id=f"c{n}")[0] for n in range(5)] == [201] * 4 + [409]
    broker.crash_and_restart()
    assert "commands of this device" in post(broker, "van")[1]["error"]
    assert post(broker, "van", id="c0")[0] == 200
    send_command(broker, "van", "small")
    assert post(broker, "car")[0] == 201
    assert broker.api("DELETE", "/v1/devices/van/commands/c0")[0] == 200
    assert post(broker, "van")[0] == 201


def test_large_commands_for_many_devices_leave_room(start_broker, join):
    broker = start_broker(SETTINGS)
    answers = (post(broker, f"van{n}") for n in range(40))
    assert "all devices" in next(answer["error"] for status, answer in answers if status == 409)
    send_command(broker, "car", "small")
    assert json.loads(take_commands(join(broker, V5, "car")).take().payload)["id"] == "small"


def test_a_result_without_room_is_not_acknowledged(start_broker, join):
    broker = start_broker(SETTINGS)
    van = join(broker, V5, "van")

    def answer(number, result, state="running"):
        body = json.dumps({"state": state, "result": result})
        return van.publish(f"vehicles/van/commands/c{number}/reply", body, 1).code
    for number in range(9):
        send_command(broker, "van", f"c{number}")
    assert [answer(number, LARGE) for number in range(9)] == [0] * 8 + [0x97]
    assert broker.counter("refused_results") == 1
    assert answer(8, "done", "succeeded") == 0
    assert await_command(broker, "van", "c8", "succeeded")["result"] == "done"
