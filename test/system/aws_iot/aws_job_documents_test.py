"""Which clients get a job's document and details, and until when."""

import json

import pytest

from aws_fleet import request
from command_devices import await_command, report, send_command, take_commands
from raw_mqtt import V5

GUARDS = [{}, {"guard": {"condition": "speed = 0", "max_age_s": 600}}]


def ask(car, operation: str, **body) -> dict:
    return request(car, f"$aws/things/{car.client_id}/jobs/{operation}", body)[1]


@pytest.mark.parametrize("guard", GUARDS)
def test_a_subscriber_that_may_be_a_program_consumes_no_command(
    start_broker, fleet, join, tmp_path, guard
) -> None:
    (tmp_path / "acl").write_text("topic read $aws/#\ntopic read vehicles/#\n")
    broker = start_broker(fleet.settings(f"clientid_suffix -ota\nacl_file {tmp_path}/acl"))
    car, monitor = join(broker), join(broker)
    monitor.subscribe("$aws/things/+/jobs/notify-next", 1)
    report(broker, car.client_id, speed=0)
    send_command(broker, car.client_id, "j", **guard)
    assert b"jobDocument" in monitor.take().payload
    assert broker.get(f"/v1/devices/{car.client_id}/commands/j")["state"] == "queued"
    assert json.loads(take_commands(car).take().payload)["id"] == "j"


def test_a_rejection_shows_no_tag_over_mqtt(broker, join) -> None:
    car, reader = join(broker), join(broker)
    reader.subscribe("$aws/events/jobExecution/tagged/+", 1)
    broker.api("PATCH", f"/v1/devices/{car.client_id}/tags", {"tags": {"renter": "Kim"}})
    send_command(broker, car.client_id, "tagged", guard={"condition": "tag('renter') = 'none'"})
    assert "Kim" not in str(ask(car, "tagged/get")) + str(reader.take().payload)
    assert "Kim" in await_command(broker, car.client_id, "tagged", "rejected")["result"]["reason"]


@pytest.mark.parametrize("guard", GUARDS)
def test_a_started_job_stays_next_beyond_its_expiry(start_broker, join, guard) -> None:
    broker = start_broker("aws_iot true")
    car = join(broker)
    report(broker, car.client_id, speed=0)
    send_command(broker, car.client_id, "started", expires_s=2, **guard)
    first = ask(car, "start-next")["execution"]
    send_command(broker, car.client_id, "clock", expires_s=2)
    send_command(broker, car.client_id, "later")
    await_command(broker, car.client_id, "clock", "expired")
    assert "jobDocument" in first and ask(car, "start-next")["execution"] == first
    assert broker.api("DELETE", f"/v1/devices/{car.client_id}/commands/started")[0] == 200
    assert "jobDocument" not in ask(car, "started/get")["execution"]
    assert ask(car, "start-next")["execution"]["jobId"] == "later"


def test_a_started_job_passes_its_guard_until_a_report(start_broker, join) -> None:
    broker = start_broker("aws_iot true")
    car = join(broker, V5, "car")
    report(broker, "car", speed=0)
    for job in "started", "reported":
        send_command(broker, "car", job, **GUARDS[1])
    assert ask(car, "start-next")["execution"]["versionNumber"] == 2
    [listed] = broker.get("/v1/devices/car/commands?state=running")["commands"]
    assert [step["state"] for step in listed["states"]] == ["queued", "delivered", "running"]
    assert "jobDocument" in ask(car, "reported/get")["execution"]
    assert "code" not in ask(car, "reported/update", status="IN_PROGRESS")
    report(broker, "car", speed=90)
    broker.crash_and_restart()
    car = join(broker, V5, "car")
    assert "jobDocument" in ask(car, "reported/get")["execution"]
    assert "jobDocument" not in ask(car, "start-next")["execution"]
    assert "code" not in ask(car, "started/update", status="IN_PROGRESS", expectedVersion=2)
    assert "jobDocument" in ask(car, "start-next")["execution"]


def test_a_withdrawn_job_without_a_guard_has_no_document(broker, join) -> None:
    car = join(broker)
    send_command(broker, car.client_id, "j")
    assert broker.api("DELETE", f"/v1/devices/{car.client_id}/commands/j")[0] == 200
    assert "jobDocument" not in ask(car, "j/get")["execution"]


def test_a_monitor_makes_no_guard_reject(start_broker, fleet, join, tmp_path) -> None:
    (tmp_path / "acl").write_text("topic readwrite $aws/#\n")
    broker = start_broker(fleet.settings(f"clientid_suffix -ota\nacl_file {tmp_path}/acl"))
    car, monitor = join(broker), join(broker)
    monitor.subscribe("$aws/things/+/jobs/notify-next", 1)
    report(broker, car.client_id, speed=50)
    send_command(broker, car.client_id, "j", **GUARDS[1])
    report(broker, car.client_id, speed=0)
    assert "jobDocument" in ask(car, "j/get")["execution"]


@pytest.mark.parametrize("fetch", ["j/get", "start-next"])
def test_a_fetched_job_is_not_among_the_open_commands(broker, join, fetch) -> None:
    car = join(broker)
    send_command(broker, car.client_id, "j")
    assert "jobDocument" in ask(car, fetch)["execution"]
    take_commands(car)
    send_command(broker, car.client_id, "c")
    assert json.loads(car.take().payload)["id"] == "c"
    car.publish(f"$commands/{car.client_id}/get")
    assert json.loads(car.take().payload)["id"] == "c"
