"""Stores of format version 3 open, with their guards, telemetry, alerts and erasures."""

import json

import pytest
from alert_fixture import use_alerts
from feature_fixture import KINDS, opened_archive
from format_3_fixture import use_guards
from release_files import FORMATS_DIRECTORY

REPORTS = [{"serial": n, "trace": "x" * (5_000 if n % 10 == 9 else 100)} for n in range(120)]


@pytest.mark.parametrize("kind", KINDS)
def test_a_stored_guard_waits_and_a_stored_state_stays_unfit(kind, servers, join):
    with opened_archive(FORMATS_DIRECTORY / "format_3", kind, servers) as (node, _):
        use_guards(node, join)


@pytest.mark.parametrize("kind", KINDS)
def test_stream_packs_and_state_changes_are_read(kind, servers):
    with opened_archive(FORMATS_DIRECTORY / "format_3_telemetry", kind, servers) as (node, _):
        assert [json.loads(each["payload"]) for each in node.records("telemetry")] == REPORTS
        state = node.get("/v1/devices/car/state")
        assert (state["reported"], state["version"]) == (REPORTS[-1], len(REPORTS))


@pytest.mark.parametrize("kind", KINDS)
def test_stored_alerts_and_trips_are_whole_and_erased_records_stay_erased(kind, servers):
    with opened_archive(FORMATS_DIRECTORY / "format_3_alerts", kind, servers) as (node, _):
        use_alerts(node)
