"""A flipped bit is found, named, and repaired from the peers or by an explicit step."""

import contextlib
import os
import shutil
import subprocess

import pytest
from cluster_actions import await_problem, lane_of, names_on, naru, number_of, run_naru
from command_devices import send_command, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled, wipe
from small_disk import SmallDisk
from stored_reports import is_of_streams, send_reports, stored_numbers

REPORTS = list(range(4300))  # A start reads only the records after the first mark.
VERIFYING = "store_verify_interval 1s"


def stopped(node):
    node.restart().terminate()  # The start moves the log into tables and blob files.
    return node


def flip_bit(node, suffix, divisors=(3,)):
    """Stops the node, and damages an old record in a table or a blob file."""
    stopped(node)
    files = [each for each in node.data.glob(f"store/*.{suffix}") if is_of_streams(each)]
    path = max(files, key=lambda each: each.stat().st_size)
    data = bytearray(path.read_bytes())
    for each in divisors:
        data[len(data) // each] ^= 1
    path.write_bytes(data)


def damage_and_repair(node, family, intact=frozenset()):
    """Damages the first block of the family's tables, except those in `intact`."""
    for path in set(node.data.glob("store/*.sst")) - intact:
        data = bytearray(path.read_bytes())
        if b"name" + family in data:
            data[20] ^= 1
            path.write_bytes(data)
    return run_naru(node, "store", "repair", "--data", node.data, "--yes")


def fill(node, car="car0"):
    """Each report has a row of its own, so the table has many blocks."""
    assert send_reports(node, REPORTS, 4200, topic=f"vehicles/{car}/telemetry") == REPORTS


@pytest.mark.parametrize("suffix", ["blob", "sst"])
def test_a_single_node_names_the_damage_and_is_repaired(start_broker, suffix, tmp_path):
    node = start_broker(VERIFYING)
    fill(node)
    flip_bit(node, suffix)
    place = f"stream telemetry, lane {lane_of('car0')}, near offset"
    assert "naru store repair" in await_problem(node.start(), place)
    assert "store_unreadable" in node.log()
    assert "no backup was made" in run_naru(node, "store", "backup", tmp_path / "copy").stderr
    assert send_reports(node, [9000]) == [9000]
    node.terminate()
    for _ in range(2):
        listed = run_naru(node, "store", "repair", "--data", node.data)
        assert listed.returncode == 1 and place in listed.stderr
    naru(node, "store", "repair", "--data", node.data, "--yes")
    naru(node, "store", "check", "--data", node.data)
    lost = {*REPORTS, 9000} - set(stored_numbers(node.start()))
    assert 1 <= len(lost) <= (1 if suffix == "blob" else 300) and max(lost) - min(lost) < len(lost)
    naru(node, "devices", "erase", "car0", "--all", "--yes")
    wait_until(lambda: "store_scrubbed" in node.log(), 50, "the scrub")
    [problem] = node.status()["problems"]
    assert "naru store acknowledge" in problem
    naru(node, "store", "acknowledge")
    assert node.status()["problems"] == []


@pytest.mark.parametrize(("size", "family"), [(200, b"default"), (4200, b"stream")])
def test_a_repair_keeps_the_records_of_intact_tables(start_broker, size, family):
    node = start_broker()
    send_reports(node, range(1000), size, cars=50)
    intact = set(node.restart().data.glob("store/*.sst"))
    send_reports(node, range(1000, 1100), size, cars=50)
    node.restart().terminate()
    repair = damage_and_repair(node, family, intact)
    assert repair.returncode == 0 and "unreadable" in repair.stderr
    assert set(stored_numbers(node.start())) >= set(range(1000))


def test_a_repair_keeps_the_records_between_damaged_blob_files(start_broker):
    node = start_broker()
    for part in range(10), range(10, 13), range(13, 100):
        send_reports(node, part, 4200)
        node.restart()
    node.terminate()
    first, _, last = sorted(node.data.glob("store/*.blob"))
    for path in first, last:
        data = path.read_bytes()
        path.write_bytes(data[:40] + bytes(len(data) - 80) + data[-40:])
    naru(node, "store", "repair", "--data", node.data, "--yes")
    assert stored_numbers(node.start()) == [10, 11, 12]


@pytest.mark.unsanitized
def test_a_repair_advises_if_directories_cannot_be_exchanged(start_broker, tmp_path, monkeypatch):
    node = start_broker()
    naru(node, "stream", "set", "kept", "--retention", "30d")
    stopped(node)
    like_nfs = "#include <errno.h>\nint renameat2(void) { errno = EINVAL; return -1; }"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", tmp_path / "nfs.so"],
                   input=like_nfs, text=True, check=True)
    with monkeypatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(tmp_path / "nfs.so"))
        assert "repair a copy of the data directory" in damage_and_repair(node, b"stream").stderr
    shutil.copytree(node.data, tmp_path / "copy")
    naru(node, "store", "repair", "--data", tmp_path / "copy", "--yes")
    naru(node, "store", "check", "--data", tmp_path / "copy")


def test_a_repair_keeps_the_definitions(start_broker):
    node = start_broker()
    naru(node, "stream", "set", "kept", "--retention", "30d")
    repair = damage_and_repair(stopped(node), b"stream")
    assert repair.returncode == 0
    assert node.start().api("PUT", "/v1/streams/kept", {})[0] == 200  # 201 would create it.
    assert "API tokens" in repair.stderr


@pytest.mark.parametrize("family", [b"stream", b"ledger"])
def test_a_command_that_has_lost_a_row_is_not_sent(start_broker, join, family):
    node = start_broker("downtime_counts always")  # So no start stores the command again.
    take_commands(join(node, V5, "car", **keep(V5))).disconnect()
    wait_until(lambda: node.is_disconnected("car"))
    send_command(node, "car", "immobilize", guard={"condition": "speed = 0"})
    assert damage_and_repair(stopped(node), family).returncode == 0
    commands = node.start().get("/v1/devices/car/commands")["commands"]
    assert [each["state"] for each in commands] == (["cancelled"] if family == b"stream" else [])
    send_command(node, "car", "next")
    assert join(node, V5, "car", **keep(V5)).take().topic.endswith("/next")


def test_a_repair_keeps_the_rows_that_are_newer_than_the_damage(start_broker):
    node = start_broker()
    send_command(node, "car", "unlock")
    assert damage_and_repair(stopped(node), b"meta").returncode == 0
    await_problem(node.start(), "held")
    assert "format_version_raised" not in node.log()


def test_a_backup_is_not_taken_for_a_deleted_log(start_broker, tmp_path):
    node = start_broker(VERIFYING)
    send_reports(node, range(10))
    naru(node, "store", "backup", tmp_path / "copy")
    passes = node.log().count("store_verified") + 3
    wait_until(lambda: node.log().count("store_verified") >= passes, 30, "the passes")
    assert "store_log_deleted" not in node.log()


def test_damage_that_a_backup_meets_reaches_the_status(start_broker, tmp_path):
    node = start_broker("store_verify_interval 0")
    fill(node)
    flip_bit(node, "blob")
    assert node.start().status()["problems"] == []
    assert run_naru(node, "store", "backup", tmp_path / "copy").returncode == 1
    await_problem(node, f"stream telemetry, lane {lane_of('car0')}")


def test_a_repair_leaves_no_change_without_its_state(start_broker):
    node = start_broker("", DEFAULT_SECTIONS + STATE_RULE)
    send_reports(node, range(2000), cars=500)
    node.restart().terminate()
    path = max(node.data.glob("store/*.sst"), key=lambda each: each.stat().st_size)
    data = bytearray(path.read_bytes())
    data[len(data) // 10] ^= 1
    path.write_bytes(data)
    naru(node, "store", "repair", "--data", node.data, "--yes")
    naru(node, "store", "check", "--data", node.data)
    naru(node.start(), "store", "acknowledge")
    status = node.status()
    assert status["problems"] == [] and "before-repair" in str(status["warnings"])
    assert len(node.get("/v1/devices?where=n>=1500&limit=1000")["devices"]) > 250


def test_a_backup_is_not_repaired(own_broker, tmp_path):
    naru(own_broker, "store", "backup", tmp_path / "copy")
    refusal = run_naru(own_broker, "store", "repair", "--data", tmp_path / "copy", "--yes")
    assert refusal.returncode == 1 and "is a backup" in refusal.stderr


def test_a_missing_blob_file_is_corruption(start_broker):
    node = start_broker("store_on_corrupt start_empty")
    send_reports(node, range(100), 4200)
    node.restart().terminate()
    for each in node.data.glob("store/*.blob"):
        each.unlink()
    await_problem(node.start(), "the store was corrupt")


@pytest.mark.parametrize("crashes", [False, True])
def test_a_running_node_replaces_its_deleted_log(own_broker, crashes):
    send_reports(own_broker, range(100))
    for each in own_broker.data.glob("store/*.log"):
        each.unlink()
    if crashes:
        wait_until(lambda: "*.log" in str(own_broker.status()["warnings"]), 30)
    send_reports(own_broker, range(100, 200))
    own_broker.crash_and_restart() if crashes else own_broker.restart()
    assert stored_numbers(own_broker) == list(range(200))


def test_a_disk_without_inodes_is_full(servers):
    servers.append(node := Server("write_buffer 2M"))
    with contextlib.closing(SmallDisk(node)), contextlib.closing(node):
        node.start()
        disk = os.statvfs(node.data)
        limit = f"remount,nr_inodes={disk.f_files - disk.f_ffree + 10}"
        subprocess.run(["mount", "-o", limit, node.data], check=True)
        await_problem(node, "too few free inodes")
        assert send_reports(node, [1]) == []
        subprocess.run(["mount", "-o", "remount,nr_inodes=10000", node.data], check=True)
        wait_until(lambda: send_reports(node, [2]), 30)


def refusal_of(node):
    node.launch().expected_to_run = False
    assert node.process.wait(30) == 1
    return node.log().splitlines()[-1]


def test_no_repair_is_advised_for_a_store_that_does_not_open(own_broker):
    own_broker.terminate()
    (own_broker.data / "store/CURRENT").write_text("garbage\n")
    advice = refusal_of(own_broker)
    assert "naru store restore" in advice and "naru store repair" not in advice


def test_a_bad_cluster_file_costs_no_store(start_cluster):
    nodes = node, _, _ = start_cluster("store_on_corrupt start_empty", DEFAULT_SECTIONS)
    node.terminate()
    file = node.data / "cluster"
    intact = file.read_bytes()
    file.write_bytes(intact[:20])
    assert "cluster is damaged" in refusal_of(node)
    file.unlink()
    assert "the file 'cluster' beside it is missing" in refusal_of(node)
    file.write_bytes(intact)
    node.start()
    await_settled(nodes)
    assert not list(node.data.glob("store.corrupt-*"))


def test_no_reader_sees_the_damage_of_a_leader(start_cluster):
    nodes = reader, damaged, _ = start_cluster("store_verify_interval 0", DEFAULT_SECTIONS)
    fill(reader, names_on(damaged, "car")[0])
    flip_bit(damaged, "blob")
    damaged.start()
    await_settled(nodes)
    assert "store_unreadable" not in damaged.log()
    assert stored_numbers(reader) == REPORTS
    assert any("read errors" in each for each in damaged.status()["warnings"])
    await_settled(nodes)
    assert stored_numbers(damaged) == REPORTS
    assert not list(damaged.data.glob("store.corrupt-*"))


@pytest.mark.timeout(300)
@pytest.mark.parametrize("count", [1, pytest.param(2, marks=pytest.mark.long)])
def test_damaged_tables_cost_one_store_at_a_time(start_cluster, count):
    nodes = start_cluster(VERIFYING, DEFAULT_SECTIONS)
    fill(nodes[2])
    await_settled(nodes)
    for node in nodes[:count]:
        flip_bit(node, "sst")
        assert "is a replica" in run_naru(node, "store", "repair", "--data", node.data).stderr
    for node in [node.start() for node in nodes[:count]]:
        wait_until(lambda node=node: "intact=true" in node.log(10**7).partition("intact=false")[2],
                   120, "the repair")
    # The second node may have had just the one lane refilled, when the first asked for it.
    assert [each for node in nodes for each in node.data.glob("store.corrupt-*")]
    await_settled(nodes)
    assert stored_numbers(nodes[0]) == REPORTS


def test_verifying_writes_nothing(start_broker):
    node = start_broker(f"profile pi\n{VERIFYING}")
    send_reports(node, range(100))
    node.restart()

    def files_after(passes):
        wanted = node.log().count("store_verified") + passes
        wait_until(lambda: node.log().count("store_verified") >= wanted, 30, "the passes")
        return {path: path.stat().st_mtime_ns for path in node.data.rglob("*")}

    assert files_after(3) == files_after(2)


@pytest.mark.long
@pytest.mark.timeout(300)
def test_the_last_copy_is_repaired_and_refills_the_others(found):
    cluster = ReplicatedCluster(3, "shards 1", DEFAULT_SECTIONS,
                                own_lines=["", "", "cluster_witness true"])
    nodes = last, lost, _ = found(cluster).nodes
    await_settled(nodes)
    fill(last)
    wait_until(lambda: stored_numbers(last) == REPORTS, 30)
    number = number_of(lost)
    wipe(lost)
    flip_bit(last, "blob")
    repair = ("store", "repair", "--data", last.data, "--yes")
    assert "--last-copy" in run_naru(last, *repair).stderr
    naru(last, *repair, "--last-copy")
    await_problem(last.start(), f"--forget {number}")
    naru(last, "nodes", "--forget", number, "--force")
    lost.start()
    await_settled(nodes)
    assert len(stored_numbers(lost)) == len(REPORTS) - 1


@pytest.mark.timeout(300)
def test_no_damaged_copy_is_erased_for_a_worse_one(found):
    cluster = ReplicatedCluster(3, "shards 1", DEFAULT_SECTIONS,
                                own_lines=[VERIFYING, "", "cluster_witness true"])
    nodes = better, worse, _ = found(cluster).nodes
    await_settled(nodes)
    fill(better, names_on(worse, "car")[0])
    flip_bit(worse, "blob", (4, 5, 6))
    flip_bit(better, "blob")
    worse.start()
    await_problem(better.start(), "--last-copy")
    wait_until(lambda: "replica_damaged" in worse.log(10**7), 60)
    better.terminate()
    naru(better, "store", "repair", "--data", better.data, "--yes", "--last-copy")
    better.start()
    wait_until(lambda: not worse.status()["problems"], 60)
    await_settled(nodes)
    assert len(stored_numbers(worse)) == len(REPORTS) - 1
