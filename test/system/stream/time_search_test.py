"""Searches by time find the records from before a restart, in whatever order they were stored."""
import contextlib
import json
import time

import pytest

from cluster_actions import naru
from kafka_checks import await_drained, send
from narud_server import DEFAULT_SECTIONS, STATE_RULE
from sink_destinations import STREAM, sections
from stepped_clock import SteppedClockServer

pytestmark = pytest.mark.unsanitized


@pytest.fixture
def broker(servers):
    """Is not started yet, and its clock is an hour behind."""
    with contextlib.closing(SteppedClockServer("")) as server:
        servers.append(server)
        server.set_clock(-3600)
        yield server


def seconds_ago(seconds):
    return int((time.time() - seconds) * 1000)


def test_redriven_records_hide_no_newer_one(broker, join, tmp_path):
    redriven = 1500
    broker.sections = STREAM.replace("${topic[1]}", "${vin}")
    broker.start()
    join(broker).publish("report/a", '{"vin": "a"}', 1)
    send(join(broker), "a", range(redriven))
    broker.sections = sections("file", f"directory {tmp_path}")
    broker.set_clock(0)
    broker.restart()
    join(broker).publish("report/a", "new", 1)
    naru(broker, "stream", "redrive")
    await_drained(broker)

    since = seconds_ago(1800)
    for restart in None, broker.restart, broker.crash_and_restart:
        if restart:
            restart()
        assert [each["payload"] for each in broker.records("reports", f"from={since}")] == ["new"]
        _, answer = broker.api("POST", f"/v1/sinks/main/rewind?to={since}&dry_run=true")
        assert answer["records"] == 1 + redriven


def test_an_erasure_finds_a_late_upload(broker, join):
    broker.sections = DEFAULT_SECTIONS + STATE_RULE + "time ts\n"
    broker.start()
    for clock, age in (-3600, 3600), (0, 1800), (0, 0):
        broker.set_clock(clock)
        broker.restart()
        report = json.dumps({"age": age, "ts": seconds_ago(age)})
        join(broker).publish("vehicles/a/telemetry", report, 1)
    broker.restart()
    query = f"from={seconds_ago(2700)}&to={seconds_ago(900)}"
    assert broker.api("DELETE", f"/v1/devices/a?{query}")[0] == 200
    assert [json.loads(each["payload"])["age"] for each in broker.records("telemetry")] == [3600, 0]
