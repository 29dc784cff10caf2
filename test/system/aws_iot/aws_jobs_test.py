"""Commands of the ledger as AWS IoT jobs and as AWS IoT commands."""

import json
import pathlib
import subprocess

import pytest

from aws_fleet import device_port, iotjobs, rejection, request
from cluster_actions import naru
from command_devices import await_command, command_events, send_command, take_commands
from narud_server import ROOT
from raw_mqtt import V5, keep, let_quiet

DOCUMENT = {"operation": "install", "url": "https://firmware.example/2.bin"}


def send_job(broker, name, job, **fields):
    send_command(broker, name, job, name="install", payload=DOCUMENT, **fields)


def pending(thing):
    ask = iotjobs.GetPendingJobExecutionsRequest(thing_name=thing.name)
    jobs = thing.jobs.get_pending_job_executions(ask).result()
    return [[job.job_id for job in each] for each in (jobs.in_progress_jobs, jobs.queued_jobs)]


def describe(thing, job):
    ask = iotjobs.DescribeJobExecutionRequest(thing_name=thing.name, job_id=job)
    return thing.jobs.describe_job_execution(ask).result().execution


def watch_next(thing):
    return thing.watch(
        thing.jobs.create_next_job_execution_changed_stream,
        iotjobs.NextJobExecutionChangedSubscriptionRequest(thing_name=thing.name),
    )


def test_a_command_runs_as_a_job(broker, thing):
    assert thing.start_next() is None
    next_job = watch_next(thing)
    send_job(broker, thing.name, "a")
    announced = next_job().execution
    assert (announced.job_id, announced.status, announced.job_document) == ("a", "QUEUED", DOCUMENT)

    started = thing.start_next()
    assert (started.status, started.version_number) == ("IN_PROGRESS", 2)
    assert thing.start_next().version_number == 2
    progress = thing.update_job(
        "a", "IN_PROGRESS", status_details={"done": "50"}, include_job_execution_state=True
    )
    assert progress.execution_state.version_number == 3
    assert await_command(broker, thing.name, "a", "running")["result"] == {"done": "50"}

    thing.update_job("a", "SUCCEEDED", status_details={"now": "2"}, expected_version=3)
    assert next_job().execution is None
    assert await_command(broker, thing.name, "a", "succeeded")["result"] == {"now": "2"}
    assert describe(thing, "a").status_details == {"now": "2"}
    states = [each["state"] for each in command_events(broker) if each["device"] == thing.name]
    assert (states[0], states[-1]) == ("queued", "succeeded")


def test_jobs_in_progress_come_first_and_then_the_oldest(broker, thing):
    lists = thing.watch(
        thing.jobs.create_job_executions_changed_stream,
        iotjobs.JobExecutionsChangedSubscriptionRequest(thing_name=thing.name),
    )
    for count, job in enumerate("abc", 1):
        send_job(broker, thing.name, job)
        assert len(lists().jobs["QUEUED"]) == count
    assert describe(thing, "$next").job_id == "a"
    thing.update_job("c", "IN_PROGRESS")
    assert pending(thing) == [["c"], ["a", "b"]]
    assert thing.start_next().job_id == "c"
    thing.update_job("c", "FAILED")
    assert [job.job_id for job in lists().jobs["QUEUED"]] == ["a", "b"]
    thing.update_job("a", "REJECTED")
    assert pending(thing) == [[], ["b"]]
    await_command(broker, thing.name, "c", "failed")
    await_command(broker, thing.name, "a", "rejected")


def test_cancelled_and_expired_jobs_leave_the_list(broker, thing):
    send_job(broker, thing.name, "a")
    send_job(broker, thing.name, "b", expires_s=1)
    assert broker.api("DELETE", f"/v1/devices/{thing.name}/commands/a")[0] == 200
    await_command(broker, thing.name, "b", "expired")
    assert pending(thing) == [[], []]
    assert [describe(thing, job).status for job in "ab"] == ["CANCELED", "TIMED_OUT"]
    assert rejection(thing.update_job, "a", "IN_PROGRESS").code == "InvalidStateTransition"


def test_a_job_whose_guard_fails_is_not_given_out(broker, thing):
    thing.update(reported={"speed": 30})
    send_job(broker, thing.name, "a", guard={"condition": "speed = 0", "max_age_s": 600})
    send_job(broker, thing.name, "b")
    assert thing.start_next().job_id == "b"
    await_command(broker, thing.name, "a", "rejected")


def test_the_next_job_is_announced_once(broker, thing):
    thing.update(reported={"speed": 30})
    next_job = watch_next(thing)
    for job in "abcd":
        guard = {"guard": {"condition": "speed = 0", "max_age_s": 600}} if job in "bc" else {}
        send_job(broker, thing.name, job, **guard)
    for job in "ad":
        assert next_job().execution.job_id == job
        thing.update_job(job, "SUCCEEDED")
    assert next_job().execution is None


def test_a_device_can_count_its_version_beyond_the_ledger(broker, join):
    car = join(broker)
    send_job(broker, car.client_id, "a")
    for version in range(1, 1011):
        body = {"status": "IN_PROGRESS" if version < 1010 else "FAILED", "expectedVersion": version}
        car.publish(f"$aws/things/{car.client_id}/jobs/a/update", json.dumps(body))
        assert car.take().topic.endswith("/accepted"), version


def test_a_command_of_an_ended_session_becomes_a_job(broker, join):
    car = take_commands(join(broker, V5, **keep(V5)))
    car.disconnect()
    send_command(broker, car.client_id, "a")
    car = join(broker, V5, car.client_id)
    assert len(request(car, f"$aws/things/{car.client_id}/jobs/get")[1]["queuedJobs"]) == 1


def test_the_command_line_and_campaigns_reach_a_device(broker, thing):
    next_job = watch_next(thing)
    naru(broker, "cmd", "send", thing.name, "unlock")
    job = next_job().execution
    assert job.job_document == {"operation": "unlock"}
    thing.update_job(job.job_id, "SUCCEEDED")
    assert next_job().execution is None
    body = {"devices": [thing.name], "command": {"name": "install", "payload": DOCUMENT}}
    assert broker.api("POST", "/v1/campaigns", body)[0] == 201
    assert next_job().execution.job_document == DOCUMENT


def test_the_sdk_reads_each_rejection(broker, thing):
    send_job(broker, thing.name, "a")
    assert rejection(describe, thing, "unknown").code == "ResourceNotFound"
    assert rejection(thing.update_job, "unknown", "FAILED").code == "ResourceNotFound"
    assert rejection(thing.update_job, "a", "CANCELED").code == "InvalidStateTransition"
    mismatch = rejection(thing.update_job, "a", "FAILED", expected_version=5)
    assert (mismatch.code, mismatch.execution_state.version_number) == ("VersionMismatch", 1)
    thing.update_job("a", "SUCCEEDED")
    assert rejection(thing.update_job, "a", "FAILED").code == "InvalidStateTransition"
    await_command(broker, thing.name, "a", "succeeded")


@pytest.mark.parametrize(
    ("operation", "body", "code"),
    [
        ("a/restart", b"{}", "InvalidTopic"),
        ("a/update", b"{no", "InvalidJson"),
        ("a/update", b"{}", "InvalidRequest"),
        ("a/update", b'{"status":"FAILED","statusDetails":{"a":1}}', "InvalidRequest"),
        ("a/update", b'{"status":"FAILED","expectedVersion":"x"}', "InvalidRequest"),
    ],
)
def test_a_malformed_request_changes_no_job(broker, join, operation, body, code):
    car = join(broker)
    send_job(broker, car.client_id, "a")
    verdict, error = request(car, f"$aws/things/{car.client_id}/jobs/{operation}", body)
    assert (verdict, error["code"]) == ("rejected", code)
    await_command(broker, car.client_id, "a", "queued")


def test_a_response_reaches_only_the_asking_connection(start_broker, fleet, join, tmp_path):
    acl = tmp_path / "acl"
    acl.write_text("topic readwrite $aws/things/#\ntopic readwrite quiet/#\n")
    broker = start_broker(fleet.settings(f"acl_file {acl}"))
    observer, car = join(broker), join(broker)
    observer.subscribe("$aws/things/+/jobs/get/+", 1)
    car.publish(f"$aws/things/{car.client_id}/jobs/get", b"", 1)
    assert json.loads(car.take().payload)["queuedJobs"] == []
    assert let_quiet(observer) == []


def test_a_command_goes_one_way_only(broker, join):
    car = take_commands(join(broker))
    send_command(broker, car.client_id, "a", name="job:install")
    send_command(broker, car.client_id, "b")
    assert json.loads(car.take().payload)["id"] == "b"
    [job] = request(car, f"$aws/things/{car.client_id}/jobs/get")[1]["queuedJobs"]
    assert job["jobId"] == "a"


@pytest.mark.parametrize("is_persistent", [False, True])
def test_a_prefix_chooses_between_job_and_command(broker, join, is_persistent):
    car = join(broker, V5, **(keep(V5) if is_persistent else {}))
    prefix = f"$aws/commands/things/{car.client_id}/executions"
    car.subscribe(f"{prefix}/+/request/json", 1)
    send_command(broker, car.client_id, "a", name="job:install")
    send_command(broker, car.client_id, "b", name="unlock")
    command = car.take()
    assert (command.topic, command.payload) == (
        f"{prefix}/b/request/json",
        b'{"operation":"unlock"}',
    )
    job = request(car, f"$aws/things/{car.client_id}/jobs/start-next")[1]["execution"]
    assert (job["jobId"], job["jobDocument"]) == ("a", {"operation": "install"})


def test_the_java_sdk_runs_a_command(broker, fleet, unique):
    name = unique("car")
    send_command(broker, name, "a", payload={"door": 2})
    source = pathlib.Path(__file__).with_name("CommandDevice.java")
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{ROOT}/build/aws_iot_java/*", source]
    arguments = [str(device_port(broker)), fleet.authority.crt, *fleet.certificate(name), name]
    done = subprocess.run(java + arguments, capture_output=True, text=True, timeout=170)
    assert done.returncode == 0, done.stderr
    header, payload, seconds_left, *updates = done.stdout.splitlines()
    assert (header, json.loads(payload)) == ("a application/json", {"door": 2})
    assert 0 < int(seconds_left) <= 600
    assert updates == ["accepted a", "accepted a", "rejected TerminalStateReached"]
    result = await_command(broker, name, "a", "succeeded")["result"]
    assert result["statusReason"]["reasonCode"] == "DONE"


def test_an_id_that_aws_forbids_gets_a_warning(broker, unique):
    name = unique("car")
    for job, is_forbidden in ("fw-1.2", True), ("fw-1_2", False):
        command = broker.api("POST", f"/v1/devices/{name}/commands", {"id": job, "name": "x"})[1]
        plan = {"id": job, "devices": [name], "command": {"name": "x"}, "dry_run": True}
        for answer in command, broker.api("POST", "/v1/campaigns", plan)[1]:
            assert ("AWS allows only" in str(answer)) == is_forbidden
