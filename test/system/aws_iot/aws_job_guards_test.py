"""Guards on jobs, job execution events, and whose deltas a thing can read."""

import json

import pytest

from aws_fleet import request
from command_devices import await_command, report, send_command, take_commands
from raw_mqtt import V5, Kind, keep, let_quiet

STANDING = {"condition": "speed = 0", "max_age_s": 600}


def ask(car, operation, **body):
    return request(car, f"$aws/things/{car.client_id}/jobs/{operation}", body)[1]


@pytest.fixture
def car(broker, join):
    """A standing car with the guarded job j."""
    client = join(broker)
    report(broker, client.client_id, speed=0)
    send_command(broker, client.client_id, "j", guard=STANDING)
    return client


@pytest.mark.parametrize("fetch", ["$next/get", "j/get", "start-next"])
def test_a_report_on_a_fetched_job_passes_no_guard(broker, car, fetch):
    assert "jobDocument" in ask(car, fetch)["execution"]
    report(broker, car.client_id, speed=90)
    for status in "IN_PROGRESS", "SUCCEEDED":
        assert "code" not in ask(car, "j/update", status=status)
    command = await_command(broker, car.client_id, "j", "succeeded")
    assert "rejected" not in [each["state"] for each in command["states"]]


def test_a_job_that_was_not_fetched_cannot_be_started_by_a_report(broker, car):
    report(broker, car.client_id, speed=90)
    answer = ask(car, "j/update", status="IN_PROGRESS", includeJobDocument=True)
    assert answer["code"] == "InvalidStateTransition" and "jobDocument" not in answer


def test_a_second_fetch_is_checked_and_a_result_still_counts(broker, car):
    ask(car, "$next/get")
    report(broker, car.client_id, speed=90)
    assert "execution" not in ask(car, "$next/get")
    assert "jobDocument" not in ask(car, "j/get")["execution"]
    assert "code" not in ask(car, "j/update", status="SUCCEEDED")
    assert await_command(broker, car.client_id, "j", "succeeded")["result"] is None


def test_a_waiting_job_is_hidden_and_then_announced(broker, join):
    van = join(broker)
    send_command(broker, van.client_id, "j", guard={**STANDING, "wait": True})
    report(broker, van.client_id, speed=90)
    assert ask(van, "get")["queuedJobs"] == [] and "execution" not in ask(van, "start-next")
    assert ask(van, "j/get")["code"] == "ResourceNotFound"
    van.subscribe(f"$aws/things/{van.client_id}/jobs/notify-next", 1)
    report(broker, van.client_id, speed=0)
    assert json.loads(van.take().payload)["execution"]["jobId"] == "j"


def test_the_notice_of_a_guarded_job_is_not_resent(broker, join):
    van = join(broker, **keep(V5))
    van.subscribe(f"$aws/things/{van.client_id}/jobs/notify-next", 1)
    report(broker, van.client_id, speed=0)
    send_command(broker, van.client_id, "j", guard=STANDING)
    assert b"jobDocument" in van.expect(Kind.PUBLISH).payload  # Without a PUBACK.
    report(broker, van.client_id, speed=90)
    assert b"execution" not in join(broker, V5, van.client_id, **keep(V5)).take().payload


def test_the_subscription_of_another_client_fetches_no_job(start_broker, join, tmp_path):
    (tmp_path / "acl").write_text("topic read $aws/#\ntopic read vehicles/#\n")
    broker = start_broker(f"aws_iot true\nacl_file {tmp_path}/acl")
    van = join(broker)
    assert join(broker).subscribe("$aws/things/+/jobs/notify-next", 1) == 1
    report(broker, van.client_id, speed=0)
    send_command(broker, van.client_id, "j", guard=STANDING)
    assert json.loads(take_commands(van).take().payload)["id"] == "j"


def test_a_cancelled_job_does_not_show_its_document(broker, car):
    assert broker.api("DELETE", f"/v1/devices/{car.client_id}/commands/j")[0] == 200
    execution = ask(car, "j/get")["execution"]
    assert execution["status"] == "CANCELED" and "jobDocument" not in execution


def test_each_end_of_a_job_is_an_event(start_broker, join):
    broker = start_broker("aws_iot true")
    backend = join(broker, V5, "backend", **keep(V5))
    backend.subscribe("$aws/events/jobExecution/#", 1)
    backend.disconnect()
    van = join(broker, V5, "van")
    send_command(broker, "van", "timed_out", expires_s=1)
    send_command(broker, "van", "no-job", name="command:lock", expires_s=1)
    for job in "removed", "canceled":
        send_command(broker, "van", job, group="g")
    assert broker.api("DELETE", "/v1/devices/van/commands/canceled")[0] == 200
    await_command(broker, "van", "no-job", "expired")
    for job in "succeeded", "failed", "rejected":
        send_command(broker, "van", job)
        ask(van, f"{job}/update", status=job.upper(), statusDetails={"step": "3"})
    broker.crash_and_restart()
    backend = join(broker, V5, "backend", **keep(V5))
    events = {each.topic: json.loads(each.payload) for each in (backend.take() for _ in range(6))}
    for job in "timed_out", "removed", "canceled", "succeeded", "failed", "rejected":
        event = events[f"$aws/events/jobExecution/{job}/{job}"]
        assert (event["jobId"], event["operation"], event["status"]) == (job, job, job.upper())
        assert event["eventType"] == "JOB_EXECUTION" and event["thingArn"].endswith(":thing/van")
    assert event["statusDetails"] == {"step": "3"}
    assert let_quiet(backend) == []


@pytest.mark.parametrize("options", [keep(V5), {}], ids=["persistent", "clean"])
def test_a_thing_reads_only_its_own_state_topics(broker, join, options):
    owner, other = join(broker), join(broker, **options)
    for client in owner, other:
        assert client.subscribe("$state/#", 1) == 1
    for client in owner, other:
        update = {"state": {"desired": {"pin": client.client_id}}}
        assert broker.api("POST", f"/v1/devices/{client.client_id}/shadow", update)[0] == 200
        assert client.take().topic == f"$state/{client.client_id}/delta"
    assert let_quiet(owner) == let_quiet(other) == []
