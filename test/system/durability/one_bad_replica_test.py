"""One replica's clock, configuration, log or disk costs the cluster no record."""

import contextlib
import os

import pytest
from cluster_actions import await_links, await_problem, naru, restore
from narud_server import DEFAULT_SECTIONS, let_pass, wait_until
from replicated_cluster import await_settled, await_leaders, pin_leaders
from small_disk import SmallDisk
from stepped_clock import SteppedClock
from stored_reports import send_reports, stored_numbers

REPORTS = list(range(300))
MONTH = 30 * 86_400


@pytest.mark.unsanitized
def test_downtime_goes_by_more_than_one_clock(start_cluster):
    clocks = []
    nodes = start_cluster("downtime_counts always", DEFAULT_SECTIONS,
                          lambda nodes: clocks.extend(map(SteppedClock, nodes)))
    assert send_reports(nodes[0], REPORTS, cars=100) == REPORTS

    def months_after_restart(count):
        for node in nodes[:count]:
            node.kill9()
        for node, clock in zip(nodes[:count], clocks[:count], strict=True):
            clock.set(MONTH)
            node.launch()
        for node in nodes[:count]:
            node.wait_for_ports()
        await_leaders(nodes)
        wait_until(lambda: all("clock_offset_ms" in each for node in nodes
                               for each in node.get("/v1/nodes")["nodes"]), 30, "the probes")
        return [round(node.status()["node"]["store_time"] / 1000 / MONTH) for node in nodes]

    assert months_after_restart(1) == [0, 0, 0]
    pin_leaders(nodes)
    assert stored_numbers(nodes[1]) == REPORTS
    assert months_after_restart(3) == [1, 1, 1]


def test_a_retention_that_the_others_lack_deletes_nothing(start_cluster):
    nodes = odd, reader, _ = start_cluster("", DEFAULT_SECTIONS)
    assert send_reports(reader, REPORTS, 20_000, cars=100) == REPORTS
    odd.sections = odd.sections.replace("stream telemetry\n",
                                        "stream telemetry\nretention_bytes 1M\n")
    await_problem(odd.restart(), "has other settings: stream telemetry")
    wait_until(lambda: all(each["lanes"] > 50 for each in odd.get("/v1/nodes")["nodes"]), 60)
    pin_leaders(nodes)
    let_pass(4)
    assert stored_numbers(reader) == REPORTS


@pytest.mark.unreplicated
def test_a_node_that_starts_alone_does_not_shorten_a_retention(start_cluster):
    nodes = odd, *others = start_cluster("", DEFAULT_SECTIONS)
    assert send_reports(odd, REPORTS, cars=100) == REPORTS
    for node in nodes:
        node.terminate()
    odd.sections = odd.sections.replace("retention 48h", "retention 1s")
    odd.start()
    let_pass(4)
    for node in others:
        node.start()
    await_links(nodes)
    assert stored_numbers(odd) == REPORTS


def test_an_emptied_log_does_not_outvote_an_intact_one(start_cluster):
    nodes = emptied, intact, behind = start_cluster("", DEFAULT_SECTIONS)
    emptied.restart()
    await_settled(nodes)
    behind.terminate()
    assert send_reports(intact, REPORTS, cars=100) == REPORTS
    emptied.kill9()
    intact.kill9()
    os.truncate(max(emptied.data.glob("store/*.log")), 0)
    emptied.launch()
    behind.launch()
    let_pass(8)  # Enough for elections.
    intact.launch()
    for node in nodes:
        node.wait_for_ports()
    await_settled(nodes)
    assert stored_numbers(behind) == REPORTS


def test_a_full_replica_follows_changes_of_the_cluster(start_cluster):
    disks = []
    nodes = start_cluster("write_buffer 2M", DEFAULT_SECTIONS,
                          lambda nodes: disks.append(SmallDisk(nodes[0])))
    with contextlib.closing(disks[0]) as disk:
        disk.fill(100)
        await_problem(nodes[0], "cannot catch up")
        naru(nodes[0], "drain")
        naru(nodes[0], "drain", "--undo")
        disk.empty()
        await_settled(nodes)
        assert nodes[0].terminate() == 0


@pytest.mark.parametrize("restarts", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_replica_that_ran_full_recovers_when_its_stream_is_cleared(start_cluster, restarts):
    disks = []
    nodes = full, other, _ = start_cluster("write_buffer 2M", DEFAULT_SECTIONS,
                                           lambda nodes: disks.append(SmallDisk(nodes[0])))
    with contextlib.closing(disks[0]) as disk:
        send_reports(other, range(2000), 10_000, cars=50)
        disk.fill(100)
        await_problem(full, "cannot catch up")
        wait_until(lambda: min(each["lanes"] for each in other.get("/v1/nodes")["nodes"]) == 0, 60)
        await_leaders(nodes[1:])
        send_reports(other, range(200), 10_000, cars=10)
        naru(other, "stream", "clear", "telemetry", "--yes")
        if restarts:
            wait_until(lambda: os.statvfs(disk.path).f_bavail > 1000, 60, "the freed space")
            full.crash_and_restart()
        await_settled(nodes)
        send_reports(full, range(50), cars=50)
        sequences = sorted(each["sequence"] for each in full.records("telemetry"))
        assert sequences == [41] * 40 + [61] * 10
        assert full.terminate() == 0


@pytest.mark.long
def test_a_restored_replica_brings_back_no_cleared_message(start_cluster, join, tmp_path):
    nodes = restored, other, _ = start_cluster("", DEFAULT_SECTIONS)
    for topic in "kept", "cleared":
        join(restored).publish(topic, b"x", 1, retain=True)
    naru(restored, "store", "backup", tmp_path / "backup")
    join(other).publish("cleared", b"", 1, retain=True)
    let_pass(70)  # The cluster remembers a clear for a minute.
    restore(restored, tmp_path / "backup")
    await_settled(nodes)
    for node in nodes:
        assert [each["topic"] for each in node.get("/v1/retained")["retained"]] == ["kept"]
