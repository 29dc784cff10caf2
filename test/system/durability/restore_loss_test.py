"""A restore holds commands, records the time that it has lost, and names what may be undone."""

import json
import shutil
import time

import pytest

from cluster_actions import (
    acknowledge_restore,
    await_format,
    await_problem,
    lane_of,
    metric,
    naru,
    number_of,
    restore,
    run_naru,
)
from command_devices import send_command, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from raw_mqtt import V5
from replicated_cluster import ReplicatedCluster, await_settled, replication_of, wipe

SECTIONS = (
    f"{DEFAULT_SECTIONS}\n{STATE_RULE}\n"
    "time measured_at\ntrip drive\nbegin speed > 5\nodometer km * 1000\n"
)
MINUTE = 60_000
UNDONE = (
    "may be undone: revocations, issued certificates, bans, tokens, users, definitions, erasures "
    "and cancellations"
)
CUT = "a restore has lost the records"


def now():
    return int(time.time() * 1000)


def back_up(node, directory, scope="store"):
    return json.loads(naru(node, "--json", scope, "backup", directory))


def report(car, at, km):
    sample = {"measured_at": at, "speed": 60, "km": km, "lat": 37 + km / 111, "lon": 127}
    assert car.publish("vehicles/car/telemetry", json.dumps(sample), 1).code == 0


def says_cut(node, reader, start, end):
    return CUT in str(node.get(f"/v1/devices/car/{reader}?from={start}&to={end}").get("warnings"))


def lost_intervals(node):
    """Stops the node, and returns the rows of its records of restores."""
    assert node.terminate() == 0
    rows = naru(node, "store", "dump", "--data", node.data).splitlines()
    return [row for row in rows if "$restore/" in row]


@pytest.mark.parametrize("option", [None, "--hold-commands", "--no-hold-commands"])
def test_a_restore_holds_commands_by_default(own_broker, join, tmp_path, option):
    node, is_held = own_broker, option != "--no-hold-commands"
    send_command(node, "car", "old")
    back_up(node, tmp_path / "backup")
    node.kill9()
    shutil.rmtree(node.data)
    options = [option] if option else []
    done = run_naru(node, "store", "restore", tmp_path / "backup", "--data", node.data, *options)
    assert ("decide with naru held" if is_held else "are not held") in done.stderr
    send_command(node.start(), "car", "new")
    first = take_commands(join(node, V5, "car")).take()
    assert json.loads(first.payload)["id"] == ("new" if is_held else "old")


def test_only_the_answers_about_the_lost_time_are_cut(start_broker, join, tmp_path):
    node = start_broker("", SECTIONS)
    begin, car = now() - 30 * MINUTE, join(node, V5, "car")
    for minute in range(12):
        report(car, begin + minute * MINUTE, minute)
    taken_at = back_up(node, tmp_path / "backup")["taken_at"]
    report(car, now(), 30)
    car = join(restore(node, tmp_path / "backup").restart(), V5, "car")
    resumed = now()
    report(car, resumed, 31)
    wait_until(lambda: now() > resumed + 10)
    end = now()
    report(car, end, 31)

    def distance(start, until):
        return node.get(f"/v1/devices/car/distance?from={start}&to={until}")

    before, across = distance(begin, begin + 10 * MINUTE), distance(begin, end)
    assert (before["status"], before["distance_m"]) == ("complete", pytest.approx(10_000, 0.01))
    assert across["status"] == "cut"
    assert across["distance_min_m"] <= 31_000 <= across["distance_max_m"]
    assert distance(resumed, end)["status"] == "complete"
    for reader in "distance", "trips", "events", "history", "track":
        assert says_cut(node, reader, taken_at, taken_at + 1), reader
        assert not says_cut(node, reader, begin, taken_at - 1), reader
        assert not says_cut(node, reader, resumed, end), reader
    for words in ["distance"], ["trips"], ["history"], ["track"], ["track", "--format", "gpx"]:
        done = run_naru(node, "devices", words[0], "car", "--from", begin, *words[1:])
        assert CUT in done.stderr, done


def test_the_status_is_red_until_the_restore_is_acknowledged(start_broker, tmp_path):
    node = start_broker("", "stream audit\n")
    assert naru(node, "store", "acknowledge") == "there is nothing to acknowledge\n"
    taken_at = back_up(node, tmp_path / "first")["taken_at"]
    since = time.strftime("since %Y-%m-%dT%H:%M:%SZ ", time.gmtime(taken_at // 1000))
    said = run_naru(node, "store", "restore", tmp_path / "first", "--data", tmp_path / "data")
    assert since + UNDONE in said.stderr
    restore(node, tmp_path / "first")
    wait_until(lambda: now() > taken_at + 1000)
    back_up(node, tmp_path / "second")
    status = restore(node, tmp_path / "second").restart().status()
    [problem] = status["problems"]
    assert status["health"] == "red" and since + UNDONE in problem, "the earlier one still counts"
    assert metric(node, "naru_problems") == 1 and naru(node, "health") == "ready\n"
    assert naru(node, "store", "acknowledge") == "acknowledged\n"
    assert node.crash_and_restart().status()["health"] == "green"
    wait_until(lambda: "/v1/store/acknowledge" in str(node.records("audit")), what="the audit")


def test_a_disk_snapshot_is_a_restore_and_the_records_are_bounded(start_broker, join):
    node = start_broker("", SECTIONS)
    report(join(node, V5, "car"), now(), 1)
    assert lost_intervals(node) == []
    first_loss = now()
    for _ in range(34):
        (node.data / "rolled_back").touch()
        assert node.start().terminate() == 0
    await_problem(node.start(), UNDONE)
    assert says_cut(node, "history", first_loss, first_loss)
    assert len(lost_intervals(node)) == 32


def test_a_restored_cluster_is_replicated_and_knows_its_loss(found, join, tmp_path):
    cluster = ReplicatedCluster(sections=SECTIONS)
    nodes = first, *_ = found(cluster).nodes
    await_settled(await_format(nodes))
    report(join(first, V5, "car"), now(), 1)
    send_command(first, "car", "old")
    taken_at = back_up(first, tmp_path / "cluster", "cluster")["taken_at"]
    back_up(first, tmp_path / "member")

    wipe(first)
    done = run_naru(first, "store", "restore", tmp_path / "member", "--data", first.data,
                    "--hold-commands")
    assert "no commands are held" in done.stderr and UNDONE not in done.stderr
    first.start()
    await_settled(nodes)
    assert not says_cut(first, "history", 0, now())

    for node in nodes:
        wipe(node)
    done = run_naru(first, "cluster", "restore", tmp_path / "cluster", "--data", first.data)
    assert "the cluster was replicated" in done.stderr and UNDONE in done.stderr
    for node in [node.launch() for node in nodes]:
        node.wait_for_ports()
    await_settled(nodes, health="red")
    for node in nodes:
        await_problem(node, UNDONE)
        assert replication_of(node) and says_cut(node, "history", taken_at, taken_at + 1)
    naru(first, "held", "--cancel", "--yes")
    acknowledge_restore(nodes[2])
    await_settled(nodes)


@pytest.mark.unreplicated
def test_all_nodes_report_the_restore_of_the_record_sets_node(start_cluster, join, tmp_path):
    nodes = start_cluster()
    number = nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
    [leader] = [node for node in nodes if number_of(node) == number]
    assert leader.api("PUT", "/v1/bans/client/van", {})[0] == 201
    back_up(leader, tmp_path / "backup")
    assert leader.api("PUT", "/v1/bans/client/car", {})[0] == 201
    restore(leader, tmp_path / "backup")
    for node in nodes:
        await_problem(node, UNDONE)
        assert join(node, V5, "car"), "the ban is undone on each node"
