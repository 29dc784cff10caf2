"""What was decided after a backup is still in force after its restore. See also sinks/."""

from datetime import UTC, datetime

import pytest

from backup_sites import back_up_now, new_key, run_backup
from cluster_actions import metric, naru
from decided_fleet import (
    TRIP_SECTIONS,
    UNLOCK,
    Fleet,
    await_shipped,
    call,
    fleet_settings,
    lake_section,
    now,
    state_of,
)
from firmware_fleet import add_file, with_firmware
from narud_server import DEFAULT_SECTIONS, let_pass, wait_until
from replicated_cluster import wipe
from stored_reports import send_reports, stored_numbers


class Destination:
    def __init__(self, directory):
        self.path, self.key = directory / "destination", new_key(directory)
        self.path.mkdir()
        self.sections = f"{DEFAULT_SECTIONS}\nbackup {self.path}\nencryption_keyfile {self.key}\n"

    def objects(self):
        return sorted(self.path.glob("*/decisions/*/*"))

    def back_up(self, node):
        wait_until(self.objects, 30, "the first snapshot")
        return back_up_now(node)["name"]

    def restore(self, node, *options):
        """Replaces the node's data, and returns what the command has reported."""
        wipe(node)
        paths = "--keyfile", self.key, "--data", node.data, "--config", node.config_file
        return run_backup("restore", self.path, *paths, *options).stderr


@pytest.fixture
def destination(tmp_path):
    return Destination(tmp_path)


def test_a_node_keeps_its_decisions(start_broker, ca, destination, tmp_path):
    node = start_broker(fleet_settings(ca), destination.sections + TRIP_SECTIONS)
    fleet = Fleet(ca, node)
    destination.back_up(node)
    fleet.decide_first(node)
    fleet.decide_then(node)
    await_shipped([node])
    written = destination.objects()
    let_pass(1.5)
    assert destination.objects() == written
    destination.restore(node)
    node.sections += lake_section(tmp_path / "lake")
    node.start()
    fleet.check_lake(tmp_path / "lake")
    fleet.check(node)


def test_until_undoes_a_mistake(start_broker, ca, destination):
    node = start_broker(fleet_settings(ca), destination.sections)
    for user in ("ann", "bob"):
        call(node, "PUT", f"/v1/users/{user}", {"password": "secret"})
    call(node, "PUT", "/v1/devices/car/tags", {"tags": {"owner": "bob"}})
    send_reports(node, [0], topic="vehicles/car/telemetry")
    destination.back_up(node)
    call(node, "DELETE", "/v1/users/ann")
    before_mistake = datetime.fromtimestamp(now() / 1000, UTC).isoformat(timespec="milliseconds")
    call(node, "DELETE", "/v1/users/bob")
    call(node, "DELETE", "/v1/devices/car?all=true")
    await_shipped([node])
    assert "left out" in destination.restore(node, "--until", before_mistake)
    node.start()
    assert [node.api("GET", f"/v1/users/{user}")[0] for user in ("ann", "bob")] == [404, 200]
    assert node.get("/v1/devices/car/tags")["tags"] == {"owner": "bob"}
    call(node, "PUT", "/v1/users/cyd", {"password": "secret"})
    await_shipped([node])
    destination.back_up(node)
    destination.restore(node)
    assert stored_numbers(node.start()) == [0]


def test_a_superseded_command_does_not_return(start_broker, ca, destination):
    node = start_broker(fleet_settings(ca), destination.sections)
    path = "/v1/devices/van/commands"
    call(node, "POST", path, {"id": "stop", "name": "stop_engine", "group": "engine"})
    destination.back_up(node)
    call(node, "POST", path, {"id": "resume", "name": "resume_engine", "group": "engine"})
    await_shipped([node])
    destination.restore(node)
    assert state_of(node.start(), "van", "stop") == "cancelled"


def test_a_restored_node_keeps_its_later_decisions(start_broker, ca, destination):
    node = start_broker(fleet_settings(ca), destination.sections)
    call(node, "PUT", "/v1/users/ann", {"password": "secret"})
    destination.back_up(node)
    destination.restore(node)
    node.start()
    wait_until(lambda: len({each.parent for each in destination.objects()}) == 2)
    destination.back_up(node)
    call(node, "DELETE", "/v1/users/ann")
    await_shipped([node])
    destination.restore(node)
    assert node.start().api("GET", "/v1/users/ann")[0] == 404


def test_decisions_wait_for_the_destination(start_broker, destination, tmp_path):
    node = start_broker(with_firmware(), destination.sections)
    call(node, "POST", "/v1/devices/van/commands", {"id": "held", **UNLOCK})
    backup = destination.back_up(node)
    destination.restore(node)
    node.start()
    wait_until(lambda: len({each.parent for each in destination.objects()}) == 2)
    destination.path.rename(tmp_path / "unmounted")
    naru(node, "held", "--cancel")
    add_file(node, "2.0")
    wait_until(lambda: metric(node, "naru_backup_decisions_lag_seconds") >= 1)
    (tmp_path / "unmounted").rename(destination.path)
    await_shipped([node])
    destination.restore(node, "--backup", backup)
    assert state_of(node.start(), "van", "held") == "cancelled"
    wait_until(lambda: any("gateway" in each for each in node.status()["problems"]))
    add_file(node, "2.0")
    wait_until(lambda: not any("gateway" in each for each in node.status()["problems"]))
