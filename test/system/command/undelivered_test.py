"""A backend learns at once that a command is not arriving, and why a command has ended."""

import contextlib
import json
import os
import subprocess
import sys

import pytest

from cluster_actions import names_on
from command_devices import await_command, command_events, reply, send_command, take_commands
from http_api import ApiClient, create_token, run_naru, with_api
from narud_server import ROOT, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import await_leaders
from scripted_http import Response, ScriptedServer

SESSIONS = pytest.mark.parametrize("session", [keep(V5), {}], ids=["persistent", "clean"])


@pytest.fixture
def node(start_broker):
    return start_broker(with_api())


def reports(node):
    return [(each["device"], each["id"], each["state"], each["reason_code"])
            for each in command_events(node) if each.get("undelivered")]


def await_reports(node, *expected):
    wait_until(lambda: len(reports(node)) >= len(expected), 30, "the events")
    assert sorted(reports(node)) == sorted(expected)


def test_an_offline_car_is_reported_with_the_response(node, join):
    command = send_command(node, "car", "c1")
    assert (command["state"], command["reason_code"]) == ("queued", "offline")
    assert reports(node) == [("car", "c1", "queued", "offline")]
    [listed] = node.get("/v1/devices/car/commands")["commands"]
    assert (listed["reason_code"], listed["queued_reason"]) == ("offline", "The device is offline.")
    assert "offline" in run_naru(node, "cmd", "list", "car").stdout
    car = join(node, V5, "car")
    assert node.get("/v1/devices/car/commands/c1")["reason_code"] == "not_subscribed"
    reply(car, take_commands(car).take(), "succeeded")
    assert "reason_code" not in await_command(node, "car", "c1", "succeeded")
    assert len(reports(node)) == 1


@SESSIONS
def test_a_half_open_connection_ends_a_long_poll_once(node, join, session):
    properties = {**session.get("properties", {}), "receive_maximum": 1}
    car = take_commands(join(node, V5, "car", **{**session, "properties": properties}))
    send_command(node, "car", "c1")
    send_command(node, "car", "c2")
    await_command(node, "car", "c1", "sent")
    polled = node.get("/v1/devices/car/commands/c1?wait=30&version=2")
    assert (polled["state"], polled["reason_code"]) == ("sent", "unacknowledged")
    expected = ("car", "c1", "sent", "unacknowledged"), ("car", "c2", "queued", "blocked")
    await_reports(node, *expected)
    car.close()
    wait_until(lambda: node.get("/v1/devices/car/commands/c1")["reason_code"] == "offline")
    node.crash_and_restart()
    take_commands(join(node, V5, "later"))
    send_command(node, "later", "c3")
    await_reports(node, *expected, ("later", "c3", "sent", "unacknowledged"))


def test_a_car_that_disconnects_while_its_guard_waits_is_reported(node, join):
    car = take_commands(join(node, V5, "car"))
    command = send_command(node, "car", "c1", guard={"condition": "speed = 0", "wait": True})
    assert (command["reason_code"], reports(node)) == ("waiting_for_guard", [])
    car.disconnect()
    await_reports(node, ("car", "c1", "queued", "offline"))


def test_a_caller_chooses_what_happens_if_the_car_is_offline(node, join):
    send_command(node, "car", "quiet", if_offline="wait", group="doors")
    failed = send_command(node, "car", "now", if_offline="fail", group="doors")
    assert (failed["state"], failed["reason_code"]) == ("rejected", "offline")
    assert reports(node) == []
    car = take_commands(join(node, V5, "car"))
    assert car.take().topic.endswith("/quiet")
    assert send_command(node, "car", "again", if_offline="fail")["state"] != "rejected"
    assert car.take().topic.endswith("/again")
    status, answer = node.api("POST", "/v1/devices/car/commands", {"name": "x", "if_offline": 1})
    assert status == 400 and "notify, wait or fail" in answer["error"]
    run = run_naru(node, "cmd", "send", "van", "unlock", "--if-offline", "fail", "--wait")
    assert run.returncode == 1 and "offline" in run.stdout


def test_a_campaign_wakes_no_car_unless_it_is_asked_to(node, join):
    def start(name, **fields):
        command = {"name": "lock", "expires_s": 600, **fields}
        body = {"id": name, "devices": ["asleep", "deaf"], "command": command}
        return node.api("POST", "/v1/campaigns", body)[0]

    take_commands(join(node, V5, "deaf"))
    assert start("quiet") == 201
    await_command(node, "deaf", "campaign-quiet", "sent")
    assert (start("failing", if_offline="fail"), start("loud", if_offline="notify")) == (400, 201)
    await_reports(node, ("asleep", "campaign-loud", "queued", "offline"),
                  ("deaf", "campaign-loud", "sent", "unacknowledged"))


def test_each_ending_has_its_code(node, join):
    cars = {name: take_commands(join(node, V5, name)) for name in ("deaf", "mute", "moving")}
    for device in "asleep", "deaf", "mute":
        send_command(node, device, "c", expires_s=3)
    taken = cars["mute"].take()
    send_command(node, "moving", "c", guard={"condition": "speed = 0"})
    send_command(node, "replaced", "c", group="doors")
    send_command(node, "replaced", "newer", group="doors")
    send_command(node, "withdrawn", "c")
    assert node.api("DELETE", "/v1/devices/withdrawn/commands/c")[0] == 200
    for device, state, code in [
            ("asleep", "expired", "offline"), ("deaf", "expired", "unacknowledged"),
            ("mute", "expired", "no_reply"), ("moving", "rejected", "guard_failed"),
            ("replaced", "superseded", "newer_command"), ("withdrawn", "cancelled", "requested")]:
        assert await_command(node, device, "c", state)["reason_code"] == code
        events = [each for each in command_events(node) if each["device"] == device]
        assert [each["reason_code"] for each in events if each["state"] == state] == [code]
    cars["mute"].publish(f"{taken.topic}/reply", '{"state": "succeeded"}', 1)
    late = await_command(node, "mute", "c", "succeeded")
    assert late["result"] is None and "reason_code" not in late


def test_a_sender_over_mqtt_gets_the_event(start_broker, join):
    sender = join(start_broker("", "command_grant scripts\nlocal true\n"))
    sender.subscribe("$commands/car/state/+", 1)
    sender.publish("$commands/car/send", json.dumps({"name": "unlock", "expires_s": 2}), 1)
    events = [json.loads(sender.take().payload) for _ in range(3)]
    assert [(each["state"], each.get("reason_code"), "undelivered" in each) for each in events] == [
        ("queued", None, False), ("queued", "offline", True), ("expired", "offline", False)]


def test_a_failover_neither_loses_nor_repeats_the_event(start_cluster, join):
    *survivors, victim = start_cluster(with_api())
    asleep, deaf, awake = names_on(victim, "car", 3)
    cars = [take_commands(join(survivors[0], V5, each, **keep(V5))) for each in (deaf, awake)]
    for device in asleep, deaf, awake:
        send_command(survivors[0], device, "c1")
    reply(cars[1], cars[1].take(), "succeeded")
    await_command(survivors[0], deaf, "c1", "sent")
    victim.kill9()
    await_leaders(survivors)
    await_reports(survivors[0], (asleep, "c1", "queued", "offline"),
                  (deaf, "c1", "sent", "unacknowledged"))


@pytest.fixture
def sms(node, tmp_path):
    """The SMS service to which the example wake.py sends."""
    with contextlib.closing(ScriptedServer()) as service, (tmp_path / "log").open("w") as log:
        variables = {"NARU_URLS": ApiClient(node).url, "SMS_URL": service.url, "SMS_FROM": "+100",
                     "NARU_TOKEN": create_token(node, "commander"), "SMS_TOKEN": "secret"}
        words = [sys.executable, "-B", ROOT / "deploy/examples/clients/wake.py"]
        with subprocess.Popen(words, env=os.environ | variables, stdout=log, stderr=log) as program:
            service.log = (tmp_path / "log").read_text
            yield service
            program.kill()


def test_the_example_unlocks_a_sleeping_car_and_a_half_open_one(node, join, sms):
    numbers = {"asleep": "+821000000001", "half-open": "+821000000002"}
    for device, number in numbers.items():
        assert run_naru(node, "devices", "tags", device, f"phone={number}").returncode == 0
    take_commands(join(node, V5, "asleep", **keep(V5))).disconnect()
    wait_until(lambda: node.is_disconnected("asleep"))
    take_commands(join(node, V5, "half-open", **keep(V5)))
    assert run_naru(node, "devices", "tags", "nameless", "depot=north").returncode == 0
    send_command(node, "nameless", "unlock")
    for count, (device, number) in enumerate(numbers.items(), 1):
        send_command(node, device, "unlock")
        send_command(node, device, "honk")
        wait_until(lambda device=device: any(
            event.get("undelivered") and (event["device"], event["id"]) == (device, "honk")
            for event in command_events(node)), 30, "the second command's event")
        wait_until(lambda count=count: len(sms.requests) == count, 30, f"the SMS to {device}")
        assert sms.requests[-1].json() == {"from": "+100", "to": number, "text": "WAKE"}
        assert sms.requests[-1].headers["Authorization"] == "Bearer secret"
        car = join(node, V5, device, **keep(V5))
        for _ in "unlock", "honk":
            reply(car, car.take(), "succeeded")
        await_command(node, device, "unlock", "succeeded")
    assert len(sms.requests) == 2 and "cannot wake nameless: it has no tag phone" in sms.log()


def test_the_example_outlasts_a_failing_service_and_wakes_a_car_again(node, join, sms):
    sms.script = lambda _: Response(503 if len(sms.requests) <= 4 else 200)
    assert run_naru(node, "devices", "tags", "car", "phone=+821000000001").returncode == 0
    for name in "unlock", "lock":
        send_command(node, "car", name)
        wait_until(lambda name=name: f"SMS to car for {name}" in sms.log(), 30, "the SMS")
        car = take_commands(join(node, V5, "car"))
        reply(car, car.take(), "succeeded")
        car.disconnect()
        wait_until(lambda: not node.get("/v1/devices/car")["connected"])
