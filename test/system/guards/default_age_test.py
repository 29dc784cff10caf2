"""A guard that names no age accepts values of at most 60 s."""
import contextlib

from command_devices import UNLOCK, await_command, report, send_command, take_commands
from http_api import run_naru
from raw_mqtt import V5
from stepped_clock import SteppedClockServer

STANDING = {"condition": "speed = 0"}
RECENT = {**STANDING, "max_age_s": 60}
ANY_AGE = {**STANDING, "any_age": True}


def test_an_old_value_passes_only_with_any_age(join):
    with contextlib.closing(SteppedClockServer("")) as server:
        node = server.start()
        report(node, "car", speed=0)
        server.set_clock(120)
        take_commands(join(node, V5, "car"))
        for name, guard, shown in ("plain", STANDING, RECENT), ("any", ANY_AGE, ANY_AGE):
            assert send_command(node, "car", name, guard=guard)["guard"] == shown
            plan = {"id": name, "devices": ["car"], "command": {**UNLOCK, "guard": guard}}
            status, campaign = node.api("POST", "/v1/campaigns", plan)
            assert (status, campaign["command"]["guard"]) == (201, shown)
        for prefix in "", "campaign-":
            rejected = await_command(node, "car", f"{prefix}plain", "rejected")
            assert "max_age_s is 60" in rejected["result"]["reason"]
            assert await_command(node, "car", f"{prefix}any", "sent")["guard"] == ANY_AGE


def test_any_age_excludes_the_fields_that_need_an_age(broker):
    for field in {"max_age_s": 5}, {"wait": True}, {"wait": True, "for_s": 5}:
        body = {**UNLOCK, "guard": {**ANY_AGE, **field}}
        status, answer = broker.api("POST", "/v1/devices/car/commands", body)
        assert status == 400 and "any_age cannot be combined" in answer["error"]


def test_naru_sends_the_age_and_explains_a_queued_command(broker):
    for name, words, guard in [("plain", [], RECENT), ("any", ["--guard-age", "any"], ANY_AGE),
                               ("waits", ["--guard-wait"], {**RECENT, "wait": True})]:
        done = run_naru(broker, "cmd", "send", "van", "stop", "--id", name, "--guard", "speed = 0",
                        *words)
        command = broker.get(f"/v1/devices/van/commands/{name}")
        assert (done.stdout, command["guard"]) == (f"{name}\tqueued\n", guard)
        assert "expires at" in done.stderr and "is connected" in done.stderr, done
