"""What the status says about a disk that fills, and about one that is full."""

import contextlib
import os
import re
import shlex

import pytest

from cluster_actions import await_problem, naru
from narud_server import Server, wait_until
from sleepers import Sleepers
from small_disk import SmallDisk
from stored_reports import send_reports

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file system")


@pytest.fixture
def small(servers):
    node = Server("write_buffer 2M")
    servers.append(node)
    disk = SmallDisk(node)
    with contextlib.closing(node), contextlib.closing(disk):
        yield node.start(), disk


@pytest.mark.parametrize("client_id", ["old-dashboard", "-it's $(old)"])
def test_a_full_disk_names_its_users_and_the_remedy(small, dial, client_id):
    node, disk = small
    assert Sleepers(dial, node, [client_id]).publish(node, os.urandom(500_000)) == 0
    send_reports(node, range(100))
    disk.fill(85)
    problem = await_problem(node, "stream telemetry")
    assert "rejected until space is freed" in problem
    assert problem.index("offline session") < problem.index("stream telemetry")
    largest = node.get("/v1/store")["largest_users"][0]
    assert (largest["kind"], largest["name"]) == ("offline_session", client_id)
    naru(node, *shlex.split(re.search("`naru (.*?)`", problem)[1]))
    wait_until(lambda: "offline session" not in await_problem(node, "% full"))


@pytest.mark.measures
def test_a_growing_queue_gets_a_warning_before_anything_is_rejected(small, dial):
    node, _ = small
    sleepers = Sleepers(dial, node, ["old-dashboard"])

    def warnings_after_more():
        wanted = 1_000_000 + 400_000 * (node.status()["node"]["uptime_s"] + 1)
        if node.get("/v1/clients/old-dashboard")["queued_bytes"] < wanted:
            assert sleepers.publish(node, os.urandom(200_000)) == 0
        return [each for each in node.status()["warnings"] if "the disk of" in each]

    def metric_after_more():
        warnings_after_more()
        return re.findall(r"^naru_disk_full_in_seconds (\d+)$", naru(node, "metrics"), re.MULTILINE)

    assert "naru_disk_full_in_seconds" not in naru(node, "metrics")
    [seconds] = wait_until(metric_after_more, 90, "the metric")
    assert int(seconds) > 0
    [warning] = wait_until(warnings_after_more, 90, "the warning")
    assert "no space for streams in about" in warning
    assert "`naru clients forget old-dashboard`" in warning
    assert node.status()["problems"] == [] and "disk_filling" in node.log()
    wait_until(lambda: node.get("/v1/store")["full_in_s"] is None, 60, "the end of the warning")
