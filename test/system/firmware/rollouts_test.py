"""Campaigns with stages: when they go on, when they pause, and what the operator can do."""

import json

import pytest

from cluster_actions import naru
from command_devices import UNLOCK, await_command, reply, take_commands
from firmware_fleet import (
    STATE_SECTIONS,
    UpdatingCar,
    add_file,
    await_reason,
    await_rollout,
    await_state,
    has_command,
    roll_out,
    with_firmware,
)
from http_api import run_naru
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet

HEALTHY = 'firmware = "2.0" and not crashed'
PARKED = {"condition": "speed = 0", "for_s": 0}


@pytest.fixture
def node(start_broker):
    broker = start_broker(with_firmware(), STATE_SECTIONS)
    for version in ("1.0", "2.0"):
        add_file(broker, version)
    return broker


@pytest.fixture
def cars(node, join):
    fleet = [UpdatingCar(join(node, V5, f"car{number}")) for number in range(3)]
    for car in fleet:
        car.report(firmware="1.0", speed=0)
    return fleet


def start(node, cars, **fields):
    fields = {"stages": [1, "100%"], "healthy": HEALTHY, **fields}
    return roll_out(node, "r", "2.0", devices=[car.name for car in cars], **fields)


def test_the_guides_command_reaches_all_cars_in_stages(node, cars):
    for car in cars:
        naru(node, "devices", "tag", car.name, "model=ev6")
    words = ["firmware", "rollout", "gateway", "2.0", "--tag", "model=ev6", "--id", "r"]
    words += [
        "--stages",
        "1%,10%,100%",
        "--soak",
        "1s",
        "--guard",
        "speed = 0",
        "--guard-for",
        "0",
        "--healthy",
        HEALTHY,
    ]
    dry = run_naru(node, *words, "--dry-run")
    assert dry.stdout == "3\nstage 1: 1 device\nstage 2: 2 devices\n"
    assert "crashed" in dry.stderr
    naru(node, *words)
    first = wait_until(lambda: [car for car in cars if has_command(node, car)])
    await_reason(node, "stage 1 has 0 of the 1 results that it needs")
    assert [car for car in cars if has_command(node, car)] == first
    for car in first + [car for car in cars if car not in first]:
        car.update()
    stages = await_state(node, "completed")["rollout"]["stages"]
    assert [(each["devices"], each["healthy"]) for each in stages] == [(1, 1), (2, 2)]
    assert naru(node, "firmware", "versions") == "2.0\t3\n"


def test_an_unhealthy_car_pauses_it_and_gets_the_earlier_version(node, cars, join):
    watcher = join(node)
    watcher.subscribe("$events/rollouts/+", 1)
    start(node, cars)
    cars[0].update(crashed=True)
    event = json.loads(watcher.take(30).payload)
    assert event["reason"] == "of the 1 devices that stage 1 has reached: 1 unhealthy"
    node.crash_and_restart()
    waited = run_naru(node, "campaign", "show", "r", "--wait")
    assert (waited.returncode, f"paused: {event['reason']}" in waited.stdout) == (1, True)
    assert "crashed is true" in naru(node, "campaign", "results", "r", "--health", "unhealthy")

    assert "no file gateway 0.9" in run_naru(node, "firmware", "rollback", "r", "0.9").stderr
    assert node.get("/v1/campaigns/r")["state"] == "paused"
    assert naru(node, "firmware", "rollback", "r", "1.0", "--id", "back") == "back\t1\n"
    UpdatingCar(join(node, V5, "car0")).update()
    await_state(node, "completed", "back")
    assert await_rollout(node, "r", lambda campaign: campaign["ended_at"])["state"] == "cancelled"
    assert not any(has_command(node, car) for car in cars[1:])


@pytest.mark.parametrize("last_reply", ["accepted", "succeeded"])
def test_a_car_that_falls_silent_pauses_it_until_the_operator_accepts_that(node, cars, last_reply):
    start(node, cars, report_within_s=2)
    cars[0].accept()
    assert cars[0].ask("install")["answer"] == "go"
    cars[0].reply(last_reply)
    assert await_state(node, "paused")["rollout"]["reason"].endswith(": 1 silent")
    naru(node, "campaign", "resume", "r")
    await_rollout(node, "r", lambda campaign: campaign["rollout"]["stage"] == 2)


def test_the_guard_is_checked_again_before_the_installation(node, cars):
    car = cars[0]
    start(node, [car], command={"guard": PARKED})
    car.accept()
    car.report(speed=50)
    assert car.ask("download")["answer"] == "go"
    assert car.ask("install")["reason"].endswith("speed is 50")
    assert "speed is 50" in naru(node, "campaign", "results", "r", "--health", "in_progress")
    car.report(speed=0)
    assert car.ask("install")["answer"] == "go"
    assert node.get("/v1/devices/car0/commands/campaign-r")["state"] == "running"


def test_a_car_that_never_asks_for_the_file_has_a_reason(node, cars):
    start(node, cars)
    cars[0].accept()
    words = ["campaign", "results", "r", "--health", "in_progress"]
    assert "$firmware/car0/#" in naru(node, *words)
    cars[0].ask("download")
    assert "has an address" in naru(node, *words)


def test_a_later_stage_cannot_undo_a_newer_rollout(node, cars):
    add_file(node, "2.1")
    start(node, cars)
    cars[0].update(crashed=True)
    await_state(node, "paused")
    body = {"firmware": {"name": "gateway", "version": "2.1"}, "match": "car*"}
    status, answer = node.api("POST", "/v1/campaigns", body)
    assert (status, "'r' has yet to send 2.0 to 'car1'" in answer["error"]) == (409, True)
    roll_out(node, "fix", "2.1", devices=["car0"])
    naru(node, "campaign", "cancel", "r")
    assert node.api("POST", "/v1/campaigns", body)[0] == 201


def test_a_rollback_keeps_the_guard_and_spares_a_later_fix(node, cars):
    add_file(node, "2.1")
    start(node, cars, stages=["100%"], command={"guard": PARKED})
    for car in cars:
        car.update()
    await_state(node, "completed")
    roll_out(node, "fix", "2.1", devices=["car0"])
    cars[0].update()
    assert "campaign-fix has replaced it" in naru(
        node, "campaign", "results", "r", "--health", "skipped"
    )
    back = roll_out(node, "back", "1.0", reached_by="r")
    assert (back["devices"], back["command"]["guard"]["condition"]) == (2, "speed = 0")
    cars[1].accept()
    cars[1].reply("failed")
    counted = await_rollout(node, "back", lambda each: each["rollout"]["stages"][0]["failed"])
    assert counted["state"] == "running"


def test_an_offline_car_blocks_no_stage_and_is_updated_when_it_returns(node, cars, join):
    cars[0].client.disconnect()
    start(node, cars, stages=[2, "100%"])
    cars[1].update()
    cars[2].update()
    campaign = await_reason(node, None)
    assert (campaign["state"], campaign["rollout"]["stages"][0]["offline"]) == ("running", 1)
    UpdatingCar(join(node, V5, "car0")).update()
    await_state(node, "completed")


def test_the_first_stage_of_a_selection_has_online_devices(node, cars):
    for car in cars[:2]:
        car.client.disconnect()
        wait_until(lambda name=car.name: not node.get(f"/v1/devices/{name}")["connected"])
    roll_out(node, "r", "2.0", match="car*", stages=[1, "100%"])
    assert cars[2].accept()["version"] == "2.0"


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("session", [{}, keep(V5)], ids=["clean", "persistent"])
def test_a_pause_holds_the_queued_commands_of_any_campaign(node, join, session, restarts):
    take_commands(join(node, V5, "away", **session)).disconnect()
    body = {"id": "r", "command": UNLOCK, "devices": ["away"], "stages": ["100%"]}
    assert node.api("POST", "/v1/campaigns", body)[0] == 201
    await_reason(node, "stage 1 has no result, and its devices are offline")
    assert node.api("POST", "/v1/campaigns/r/pause")[1]["state"] == "paused"
    if restarts:
        node.crash_and_restart()
    car = take_commands(join(node, V5, "away", **session))
    assert node.api("POST", "/v1/devices/away/commands", {"name": "later"})[0] == 201
    assert json.loads(car.take().payload)["name"] == "later"
    assert (
        "rollout is paused" in await_command(node, "away", "campaign-r", "queued")["queued_reason"]
    )
    assert node.get("/v1/held-commands")["count"] == 0
    naru(node, "campaign", "resume", "r")
    reply(car, car.take(30), "succeeded")
    await_state(node, "completed")
    let_quiet(car)


def test_a_restore_holds_a_rollout(node, cars, join, tmp_path):
    start(node, cars)
    cars[0].accept()
    naru(node, "store", "backup", tmp_path / "backup")
    node.terminate()
    node.data.rename(node.directory / "lost")
    naru(node, "store", "restore", tmp_path / "backup", "--data", node.data, "--hold-commands")
    node.start()
    assert node.get("/v1/campaigns/r")["state"] == "held"
    cars[0].client = join(node, V5, "car0")
    assert cars[0].ask("download")["reason"] == "the command is held"
    naru(node, "held", "--release", "--yes")
    assert cars[0].ask("download")["answer"] == "go"


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"stages": ["10%", "50%"]}, "must be 100%"),
        ({"stages": ["10%", "5%", "100%"]}, "growing"),
        ({"stages": [0, "100%"]}, "growing"),
        ({"healthy": "speed ="}, "healthy: "),
        ({"reached_by": "other"}, "only selection"),
    ],
)
def test_a_wrong_plan_is_refused(broker, fields, text):
    status, answer = broker.api(
        "POST", "/v1/campaigns", {"command": UNLOCK, "match": "*", **fields}
    )
    assert (status, text in answer["error"]) == (400, True)
