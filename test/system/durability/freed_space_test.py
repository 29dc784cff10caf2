"""Deleted data leaves the file system without new writes, measured on a disk of 48 MiB."""

import contextlib

import pytest
from cluster_actions import await_problem, lane_of, naru, run_naru
from narud_server import DEFAULT_SECTIONS, Server, wait_until
from raw_mqtt import V311, Kind
from small_disk import DISK_MIB, SmallDisk
from stored_reports import send_reports, store_bytes, stored_numbers

MIB = 1 << 20
SECTIONS = f"{DEFAULT_SECTIONS}\nstream kept\n\nrule kept\nfrom kept/+\nto kept\n"


@pytest.fixture
def small(servers):
    node = Server("write_buffer 2M", SECTIONS)
    servers.append(node)
    disk = SmallDisk(node)
    with contextlib.closing(node), contextlib.closing(disk):
        yield node.start(), disk
        assert node.terminate() == 0


def await_freed(node, mib):
    def table_and_blob_bytes():
        return store_bytes(node, "*.sst") + store_bytes(node, "*.blob")

    wait_until(lambda: table_and_blob_bytes() < mib * MIB, 100, "the freed space")


@pytest.mark.parametrize("percent", [85, 100])
@pytest.mark.parametrize("size", [2000, 10_000], ids=["packed", "large"])
def test_a_full_disk_recovers_when_its_stream_is_cleared(small, size, percent):
    node, disk = small
    send_reports(node, range(28 * MIB // size), size, cars=50)
    node.restart()

    def is_full():  # A compaction that follows the start can free some space again.
        disk.fill(percent)
        return "full" in str(node.status()["problems"]) and send_reports(node, [1]) == []

    wait_until(is_full, 60, "a full disk")
    naru(node, "stream", "clear", "telemetry", "--yes")
    await_freed(node, 0.5)
    wait_until(lambda: send_reports(node, [2]), 30, "an accepted report")
    assert stored_numbers(node) == [2]


def test_a_clear_without_any_space_names_the_remedy(small):
    """On ext4, the spare file's blocks can go to root's reserve. Here another file takes them."""
    node, disk = small
    send_reports(node, range(100))
    disk.fill(100)
    (node.data / "store/spare").unlink()
    disk.fill(100)
    await_problem(node, "100 % full")
    assert "delete other files" in run_naru(node, "stream", "clear", "telemetry", "--yes").stderr
    disk.empty()
    naru(node, "stream", "clear", "telemetry", "--yes")
    assert stored_numbers(node) == []


def test_a_few_records_of_another_stream_do_not_pin_the_files(small):
    node, _ = small
    for number in range(40):
        send_reports(node, range(50), 10_000, cars=50)
        send_reports(node, [number], 5000, topic="kept/{}")
    node.sections = SECTIONS.replace("retention 48h", "retention_bytes 1M")
    node.restart()
    wait_until(lambda: node.get("/v1/streams")["streams"][0]["records"] < 200, 30, "retention")
    node.crash_and_restart()
    await_freed(node, 3)
    assert stored_numbers(node, "kept") == list(range(40))


@pytest.mark.long
def test_delivered_messages_are_freed(small, join):
    node, _ = small
    reader = join(node, V311, "reader", clean=False)
    reader.subscribe("news/+", 1)
    reader.disconnect()
    send_reports(node, range(2000), 10_000, topic="news/{}")
    reader = join(node, V311, "reader", clean=False)
    for _ in range(2000):
        reader.acknowledge(reader.await_kind(Kind.PUBLISH))
    await_freed(node, 0.5)


@pytest.mark.parametrize("size", [10_000, pytest.param(1500, marks=pytest.mark.long)])
def test_a_scrub_needs_a_tenth_of_the_store(small, size):
    """The cars share a lane, so every pack has a record to erase."""
    node, disk = small
    cars = [car for car in range(4000) if lane_of(f"car{car}") == lane_of("car7")][:5]
    numbers = [4000 * turn + car for turn in range(650 if size > 4096 else 6500) for car in cars]
    sent = send_reports(node, numbers, size, cars=4000)
    node.restart()
    disk.fill(100 - int(10 * store_bytes(node) / MIB / DISK_MIB))
    old = set(node.data.glob("store/*.blob"))
    naru(node, "devices", "erase", "car7", "--all", "--yes")
    wait_until(lambda: "store_scrubbed" in node.log(), 50, "the scrub")
    assert len(old) > 20 and not any(path.exists() for path in old)
    assert stored_numbers(node) == [n for n in sent if n % 4000 != 7]
