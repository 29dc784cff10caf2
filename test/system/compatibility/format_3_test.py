"""Stores of format version 3 open, with their guards, telemetry, alerts and erasures."""

import pytest
from alert_fixture import ALERT_STEM, use_alerts
from feature_fixture import KINDS, opened_archive
from format_3_fixture import STEM, use_guards
from telemetry_fixture import TELEMETRY_STEM, check_telemetry


@pytest.mark.parametrize("kind", KINDS)
def test_a_stored_guard_waits_and_a_stored_state_stays_unfit(kind, servers, join):
    with opened_archive(STEM, kind, servers) as (node, _):
        assert node.status()["format_version"] >= 3
        use_guards(node, join)


@pytest.mark.parametrize("kind", KINDS)
def test_stream_packs_and_state_changes_are_read(kind, servers):
    with opened_archive(TELEMETRY_STEM, kind, servers) as (node, _):
        check_telemetry(node)


@pytest.mark.parametrize("kind", KINDS)
def test_stored_alerts_and_trips_are_whole_and_erased_records_stay_erased(kind, servers):
    with opened_archive(ALERT_STEM, kind, servers) as (node, _):
        use_alerts(node)
