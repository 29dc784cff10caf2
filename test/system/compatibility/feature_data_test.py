"""The device data, credentials and definitions of each release that had them open and work."""

import contextlib
import json

import pytest
from feature_fixture import BACKUP_KINDS, opened_archive
from feature_items import SPEEDS, check_answers, use_credentials_and_definitions, use_devices
from firmware_fleet import add_file
from fleet_items import use_fleet, webhook
from format_4_fixture import use_format_4
from operation_items import IMAGE, Services, check_operations, use_operations
from release_files import RELEASES_DIRECTORY


def each_archive(name):
    """Runs a test on each release's archives NAME_KIND.tar.xz."""
    found = [(path.parent.name, path.name.removeprefix(f"{name}_").removesuffix(".tar.xz"))
             for path in sorted(RELEASES_DIRECTORY.glob(f"*/{name}_*.tar.xz"))]
    assert found
    return pytest.mark.parametrize(("release", "kind"), found)


@each_archive("features")
def test_stored_features_work(release, kind, servers, join):
    with opened_archive(RELEASES_DIRECTORY / release / "features", kind, servers) as (node, ca):
        check_answers(node, ca)
        use_credentials_and_definitions(node, ca)
        if kind in BACKUP_KINDS:  # After a restore, a guard waits for a new report.
            for car, speed in SPEEDS.items():
                join(node).publish(f"vehicles/{car}/telemetry", json.dumps({"speed": speed}), 1)
        use_devices(node, join)


@each_archive("fleet")
def test_stored_alerts_erasures_and_sinks_work(release, kind, servers, join):
    stem = RELEASES_DIRECTORY / release / "fleet"
    with webhook() as hook, opened_archive(stem, kind, servers, hook.settings) as (node, ca):
        use_fleet(node, ca, hook, join, kind in BACKUP_KINDS)


@each_archive("senders")
def test_stored_senders_guards_and_times_work(release, kind, servers, join):
    with opened_archive(RELEASES_DIRECTORY / release / "senders", kind, servers) as (node, _):
        use_format_4(node, join, kind in BACKUP_KINDS)


@each_archive("operations")
def test_stored_bans_mappings_and_rollouts_work(release, kind, servers):
    stem = RELEASES_DIRECTORY / release / "operations"
    with (contextlib.closing(Services()) as services,
          opened_archive(stem, kind, servers, configure=services.configure) as (node, ca)):
        check_operations(node, ca)
        if kind == "node_backup":  # A backup lists the firmware files, without their contents.
            add_file(node, "2.0", IMAGE)
        use_operations(node, ca, services)
