"""A store that has lost its newest writes starts, and uses none of their numbers again."""
import json
import os
import random
import shutil

import pytest

from cluster_actions import await_problem, naru, restore
from command_devices import UNLOCK, send_command, take_commands
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5, keep

RECORDS = "/v1/streams/telemetry/records"
PAGE = 4096
PADDING = bytes(random.Random(1).choices(b" \t\n\r", k=3000))  # About 1,000 bytes in the log.


def publish(join, broker, numbers):
    client = join(broker, V5, "car1")
    for number in numbers:
        client.publish("vehicles/car1/telemetry", str(number).encode() + PADDING, 1)
    client.disconnect()


def numbers_in(records):
    return [int(record["payload"]) for record in records]


def newest_log(broker):
    return max((broker.data / "store").glob("*.log"))


def zero(path, start, count):
    with open(path, "r+b") as file:
        file.seek(start)
        file.write(bytes(count))


def by_restore(broker, saved):
    restore(broker, saved / "backup")


def copy_back(broker, saved):
    broker.kill9()
    shutil.rmtree(broker.data)
    shutil.copytree(saved / "copy", broker.data)


def by_copy_with_mark(broker, saved):
    copy_back(broker, saved)
    (broker.data / "rolled_back").touch()
    broker.start()


def by_power_loss_without_sync(broker, saved):
    copy_back(broker, saved)
    (broker.data / "unsynced").write_text("the id of an earlier boot\n")
    broker.start()


def by_torn_tail(broker, _):
    broker.kill9()
    log = newest_log(broker)
    zero(log, log.stat().st_size - PAGE, PAGE)
    broker.start()


def by_copied_backup(broker, saved):
    broker.kill9()
    shutil.rmtree(broker.data)
    shutil.copytree(saved / "backup", broker.data)
    broker.start()


def by_shortened_log(broker, _):
    broker.kill9()
    # The log can end in more than a page that was not synced, so the cut is before the sync mark.
    synced_bytes = int.from_bytes((broker.data / "store" / "synced").read_bytes()[16:24], "big")
    os.truncate(newest_log(broker), synced_bytes - PAGE)
    await_problem(broker.start(), "has lost writes that were synced")


def by_corruption(broker, _):
    broker.kill9()
    for path in (broker.data / "store").glob("MANIFEST-*"):
        path.unlink()
    broker.start()


@pytest.mark.parametrize("roll_back", [by_restore, by_copy_with_mark, by_power_loss_without_sync,
                                       by_torn_tail, by_copied_backup, by_shortened_log,
                                       by_corruption])
def test_a_reader_gets_every_new_record_under_new_numbers(start_broker, join, tmp_path, roll_back):
    broker = start_broker("store_on_corrupt start_empty\nwrite_buffer 2M")
    publish(join, broker, range(3))
    naru(broker, "store", "backup", tmp_path / "backup")
    broker.kill9()
    shutil.copytree(broker.data, tmp_path / "copy")
    broker.start()
    publish(join, broker, range(3, 10))
    seen = broker.get(RECORDS)
    for start in 10, 25:  # Also after losing the same writes twice.
        roll_back(broker, tmp_path)
        broker.crash_and_restart()
        publish(join, broker, range(start, start + 15))
        page = broker.get(f"{RECORDS}?from={seen['cursor']}")
        assert numbers_in(page["records"]) == list(range(start, start + 15))
        assert "lost" not in page
        for field in "offset", "sequence":
            assert page["records"][0][field] > seen["records"][-1][field], field
        seen = page
        if roll_back is by_corruption:
            break  # A second store would be set aside under the same name within a second.
    kept = broker.records("telemetry")
    assert broker.restart().get("/v1/streams")["streams"][0]["records"] == len(kept)


def test_an_interrupted_restore_does_not_start_empty(own_broker):
    own_broker.terminate()
    store = own_broker.data / "store"
    partial = store.rename(own_broker.data / "store.partial")
    own_broker.launch()
    assert own_broker.process.wait(30) != 0
    assert "unfinished restore" in own_broker.log()
    partial.rename(store)
    own_broker.start()


def test_connection_epochs_rise_across_a_restore(own_broker, join, tmp_path):
    naru(own_broker, "store", "backup", tmp_path / "backup")
    publish(join, own_broker.restart().restart(), [1])
    [before] = own_broker.records("telemetry")
    publish(join, restore(own_broker, tmp_path / "backup"), [2])
    [after] = own_broker.records("telemetry")
    assert after["epoch"] > before["epoch"]


def test_a_cursor_of_an_emptied_data_directory_skips_nothing(own_broker, join):
    publish(join, own_broker, range(10))
    cursor = own_broker.get(RECORDS)["cursor"]
    own_broker.kill9()
    shutil.rmtree(own_broker.data)
    publish(join, own_broker.start(), range(10, 25))
    assert numbers_in(own_broker.records("telemetry", f"from={cursor}")) == list(range(10, 25))


def test_a_file_sink_continues_after_a_restore(start_broker, join, tmp_path):
    out = tmp_path / "out"
    broker = start_broker("", f"{DEFAULT_SECTIONS}sink file archive\nfrom telemetry\n"
                              f"directory {out}\nrotate_after 1h\n")

    def caught_up():
        return broker.get("/v1/sinks")["sinks"][0]["lag"] == 0

    publish(join, broker, range(3))
    naru(broker, "store", "backup", tmp_path / "backup")
    publish(join, broker, range(3, 10))
    wait_until(caught_up, 30, "the first records")
    broker.sections = broker.sections.replace("rotate_after 1h", "rotate_after 1s")
    publish(join, restore(broker, tmp_path / "backup"), range(10, 25))

    def archived():
        files = [file for file in out.rglob("*.ndjson") if not file.name.startswith(".")]
        return [json.loads(line) for file in files for line in file.read_text().splitlines()]

    wait_until(lambda: len(archived()) >= 25 and caught_up(), 30, "all records")
    assert sorted(numbers_in(archived())) == list(range(25))
    assert broker.get("/v1/sinks")["sinks"][0]["lost"] == 0


@pytest.mark.parametrize("durability", ["synced", "written"])
def test_a_crash_of_the_process_leaves_no_gap(start_broker, join, durability):
    broker = start_broker(f"durability {durability}")
    publish(join, broker, range(2))
    publish(join, broker.crash_and_restart(), range(2))
    assert (broker.data / "unsynced").exists() == (durability == "written")
    assert [record["sequence"] for record in broker.records("telemetry")] == [1, 2, 3, 4]
    assert broker.terminate() == 0
    assert not (broker.data / "unsynced").exists()


def test_a_torn_tail_is_kept_aside_and_the_node_starts(own_broker, join):
    sleeper = join(own_broker, V5, "sleeper", **keep(V5))
    sleeper.subscribe("vehicles/#", 1)
    sleeper.disconnect()
    publish(join, own_broker, range(50))
    own_broker.kill9()
    log = newest_log(own_broker)
    zero(log, log.stat().st_size - PAGE, PAGE)
    damaged = log.read_bytes()
    naru(own_broker, "store", "check", "--data", own_broker.data)
    assert log.read_bytes() == damaged

    own_broker.start()
    [aside] = own_broker.data.glob("torn-*")
    assert aside.stat().st_size >= PAGE and damaged.endswith(aside.read_bytes())
    assert os.stat(aside).st_mode & 0o077 == 0
    assert "torn_log_tail" in own_broker.log() and str(aside) in own_broker.log()
    queued = own_broker.session("sleeper")["queued"]
    assert 47 <= queued < 50
    sleeper = join(own_broker, V5, "sleeper", **keep(V5))
    assert [int(sleeper.take().payload) for _ in range(queued)] == list(range(queued))


def test_a_snapshot_holds_its_commands_and_campaigns(own_broker, join):
    take_commands(join(own_broker, V5, "car", **keep(V5))).disconnect()
    send_command(own_broker, "car", "old")
    later = {"command": UNLOCK, "devices": ["car"], "start_at": 10**13}
    assert own_broker.api("POST", "/v1/campaigns", later)[0] == 201
    own_broker.kill9()
    for name in "rolled_back", "hold_commands":
        (own_broker.data / name).touch()
    send_command(own_broker.start(), "car", "new")
    assert join(own_broker, V5, "car", **keep(V5)).take().topic.endswith("/new")
    assert own_broker.restart().get("/v1/held-commands")["count"] == 2
