"""What was withdrawn, erased or is not proved reaches no thing, on any path."""

import json
import time

import pytest

from aws_fleet import request
from command_devices import await_command, report, send_command, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from raw_mqtt import V5, Kind, Will, keep, let_quiet

STANDING = {"condition": "speed = 0", "max_age_s": 600}
DOCUMENTS = "stream docs\nrule docs\nfrom $aws/things/+/shadow/update/documents\nto docs\n"
UPDATE = "$aws/things/car/shadow/update"


def ask(car, operation, **body):
    return request(car, f"$aws/things/{car.client_id}/jobs/{operation}", body)[1]


def reported(**values):
    return json.dumps({"state": {"reported": values}})


def test_a_resumed_session_gets_the_current_job_only(broker, join):
    car = join(broker, **keep(V5))
    name = car.client_id
    car.subscribe(f"$aws/things/{name}/jobs/notify-next", 1)
    send_command(broker, name, "old")
    car.expect(Kind.PUBLISH)  # Without a PUBACK.
    car.close()
    wait_until(lambda: broker.is_disconnected(name))
    assert broker.api("DELETE", f"/v1/devices/{name}/commands/old")[0] == 200
    send_command(broker, name, "new")
    notice = join(broker, V5, name, **keep(V5)).take()
    assert json.loads(notice.payload)["execution"]["jobId"] == "new"


@pytest.mark.parametrize("topic", ["$aws/things/{}/shadow/update/delta", "$state/{}/delta"])
def test_a_resumed_session_gets_the_current_delta_only(broker, join, topic):
    car = join(broker, **keep(V5))
    path = f"/v1/devices/{car.client_id}/shadow"
    car.subscribe(topic.format(car.client_id), 1)
    assert broker.api("POST", path, {"state": {"desired": {"open": True}}})[0] == 200
    car.expect(Kind.PUBLISH)  # Without a PUBACK.
    car.close()
    wait_until(lambda: broker.is_disconnected(car.client_id))
    assert broker.api("POST", path, {"state": {"desired": {"open": None, "heat": 1}}})[0] == 200
    assert b'{"heat":1}' in join(broker, V5, car.client_id, **keep(V5)).take().payload


@pytest.mark.parametrize("topic, payload", [("$aws/things/{}/shadow/update", reported(speed=0)),
                                            ("$state/{}/update", '{"reported": {"speed": 0}}')])
def test_a_will_satisfies_no_guard(broker, join, unique, topic, payload):
    name = unique("car")
    report(broker, name, speed=90)
    join(broker, V5, name, will=Will(topic.format(name), payload.encode(), 1)).close()
    wait_until(lambda: broker.get(f"/v1/devices/{name}/state")["reported"] == {"speed": 0})
    send_command(broker, name, "j", guard=STANDING)
    assert "execution" not in ask(join(broker, V5, name), "$next/get")


@pytest.mark.parametrize("topic, padding", [(UPDATE, 3000), ("vehicles/car/telemetry", 3000),
                                            ("$aws/rules/last-state/vehicles/car/telemetry", 0)])
def test_a_discarded_report_leaves_no_value_fit(start_broker, join, topic, padding):
    broker = start_broker("aws_iot true\nmessage_size_limit 2000", DEFAULT_SECTIONS + STATE_RULE)
    car = join(broker, V5, "car")
    report(broker, "car", speed=0)
    car.publish(topic, reported(speed=90) + " " * padding, 1)
    send_command(broker, "car", "j", guard=STANDING)
    assert "execution" not in ask(car, "$next/get")


@pytest.mark.parametrize("lost, again", [("start-next", "start-next"), ("start-next", "j/get"),
                                         ("$next/get", "j/update")])
def test_the_guard_is_checked_again_after_a_lost_document(broker, join, lost, again):
    car = join(broker)
    report(broker, car.client_id, speed=0)
    send_command(broker, car.client_id, "j", guard=STANDING)
    assert "jobDocument" in str(ask(car, lost))
    report(broker, car.client_id, speed=90)
    assert "jobDocument" not in str(ask(car, again, status="IN_PROGRESS", includeJobDocument=True))


@pytest.mark.parametrize("job, flag", [("j", False), ("$next", "false")])
def test_a_description_without_the_document_passes_no_guard(broker, join, job, flag):
    car = join(broker)
    report(broker, car.client_id, speed=0)
    send_command(broker, car.client_id, "j", guard=STANDING)
    assert "jobDocument" not in ask(car, f"{job}/get", includeJobDocument=flag)["execution"]
    report(broker, car.client_id, speed=90)
    assert ask(car, "j/update", status="IN_PROGRESS").get("code") == "InvalidStateTransition"


def test_a_cancelled_campaign_withdraws_a_job_that_has_not_started(broker, join):
    car = join(broker)
    report(broker, car.client_id, speed=0)
    body = {"id": "fw", "devices": [car.client_id], "command": {"name": "job:x", "guard": STANDING}}
    assert broker.api("POST", "/v1/campaigns", body)[0] == 201
    wait_until(lambda: "execution" in ask(car, "$next/get"))
    assert broker.api("DELETE", "/v1/campaigns/fw")[0] == 200
    await_command(broker, car.client_id, "campaign-fw", "cancelled")


def test_a_fetched_job_does_not_come_again_as_a_command(broker, join):
    car = join(broker)
    send_command(broker, car.client_id, "job")
    assert ask(car, "$next/get")["execution"]["jobId"] == "job"
    take_commands(car)
    send_command(broker, car.client_id, "command")
    assert json.loads(car.take().payload)["id"] == "command"
    assert "code" not in ask(car, "job/update", status="SUCCEEDED")


def test_a_running_job_is_not_announced_again(broker, join):
    car = join(broker)
    send_command(broker, car.client_id, "waits", guard={**STANDING, "wait": True})
    send_command(broker, car.client_id, "runs")
    ask(car, "start-next")
    car.subscribe(f"$aws/things/{car.client_id}/jobs/notify-next", 1)
    report(broker, car.client_id, speed=0)
    assert let_quiet(car) == []


def test_each_acknowledged_update_has_a_record_that_an_erasure_finds(start_broker, join):
    broker = start_broker("aws_iot true", DOCUMENTS)
    for _ in range(3):
        car = join(broker, V5, "car")
        for n in range(10):
            car.publish_unanswered(UPDATE, reported(n=n))
        for _ in range(10):
            car.await_kind(Kind.PUBACK)
        broker.crash_and_restart()
    wait_until(lambda: len(broker.records("docs")) == 30, 30, "a record of each version")
    assert broker.api("DELETE", "/v1/devices/car?all=true")[1]["erased"]["records"] >= 30
    assert broker.records("docs") == []


def test_a_program_is_part_of_its_device(start_broker, fleet, join):
    broker = start_broker(fleet.settings("clientid_suffix -ota"),
                          "stream log\nrule log\nfrom log\nto log\n")
    for name in "car", "car-ota":
        join(broker, V5, name).publish("log", name, 1)
    body = {"match": "car*", "command": {"name": "job:x"}, "dry_run": True}
    assert broker.api("POST", "/v1/campaigns", body)[1]["devices"] == 1
    assert broker.api("DELETE", "/v1/devices/car?all=true")[0] == 200
    assert broker.records("log") == []
    wait_until(lambda: broker.is_disconnected("car-ota"))


@pytest.mark.parametrize("version, code", [(3, "InvalidStateTransition"), (2, "VersionMismatch")])
def test_the_outcome_of_a_withdrawn_job_is_recorded(broker, join, version, code):
    car, backend = join(broker), join(broker)
    path = f"/v1/devices/{car.client_id}/commands/late"
    backend.subscribe("$aws/events/jobExecution/late/+", 1)
    send_command(broker, car.client_id, "late")
    ask(car, "start-next")
    assert broker.api("DELETE", path)[0] == 200
    assert backend.take().topic.endswith("/canceled")
    assert ask(car, "late/update", status="SUCCEEDED", statusDetails={"v": "2"},
               expectedVersion=version)["code"] == code
    result = wait_until(lambda: broker.get(path)["result"])
    assert (result["state"], result["result"]) == ("succeeded", {"v": "2"})
    assert broker.get(path)["state"] == "cancelled" and let_quiet(backend) == []


def test_a_resumed_session_learns_that_its_only_job_was_cancelled(broker, join):
    car = join(broker, **keep(V5))
    name = car.client_id
    send_command(broker, name, "j")
    ask(car, "start-next")
    car.subscribe(f"$aws/things/{name}/jobs/notify-next", 1)
    car.close()
    wait_until(lambda: broker.is_disconnected(name))
    assert broker.api("DELETE", f"/v1/devices/{name}/commands/j")[0] == 200
    assert list(json.loads(join(broker, V5, name, **keep(V5)).take().payload)) == ["timestamp"]


@pytest.mark.parametrize("is_inside", [True, False])
@pytest.mark.parametrize("age_s, passes", [(3600, False), (-60, True)])
def test_an_update_that_states_an_old_time_satisfies_no_guard(broker, join, is_inside, age_s,
                                                              passes):
    car, values = join(broker), {"speed": 0}
    update = {"state": {"reported": values}}
    (values if is_inside else update)["timestamp"] = int(time.time()) - age_s
    assert request(car, f"$aws/things/{car.client_id}/shadow/update", update)[0] == "accepted"
    send_command(broker, car.client_id, "j", guard=STANDING)
    assert ("execution" in ask(car, "$next/get")) == passes
