"""One backup of a whole cluster becomes a new cluster of any size."""

import json
import os
import shutil
import subprocess
import time

import pytest

from cluster_actions import acknowledge_restore, await_problem, naru, run_naru
from command_devices import await_command, send_command, take_commands
from narud_server import DEFAULT_SECTIONS, naru_binary, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled
from sleepers import Sleepers

CARS = [f"car{n}" for n in range(20)]


def send_telemetry(join, node):
    """Returns the places of all records in the stream."""
    gateway = join(node, V5, "gateway")
    for car in CARS:
        assert gateway.publish(f"vehicles/{car}/telemetry", b"{}", 1).code == 0
    return {(each["lane"], each["offset"]) for each in node.records("telemetry")}


def plan_campaign(node):
    start_at = int(time.time() + 3600) * 1000
    campaign = {"id": "recall", "devices": CARS, "command": {"name": "lock"}, "start_at": start_at}
    assert node.api("POST", "/v1/campaigns", campaign)[0] == 201


@pytest.mark.both_modes
def test_a_cluster_is_restored_with_its_commands_held(
    start_cluster, is_replicated, found, dial, join, tmp_path
):
    first, second, third = start_cluster(sections=DEFAULT_SECTIONS)
    sleepers = Sleepers(dial, first, CARS)
    take_commands(join(first, V5, "van", **keep(V5))).disconnect()
    for command in "unlock", "honk":
        send_command(first, "van", command)
    assert first.api("PUT", "/v1/streams/trips", {})[0] == 201
    plan_campaign(first)
    publisher = join(third)
    publisher.publish("note", b"retained", 1, retain=True)
    publisher.publish("$delayed/3000/later", b"delayed", 1)
    backed_up = send_telemetry(join, third)
    assert sleepers.publish(third, b"kept" * 5000) == 0
    naru(second, "cluster", "backup", tmp_path / "backup")
    used = send_telemetry(join, third)
    assert not list(second.data.glob("backup*"))
    assert len(list(tmp_path.glob("backup/node-*"))) == 3, "any node may have a retained message"
    for node in first, third:
        node.kill9()
    refusal = run_naru(second, "cluster", "backup", tmp_path / "incomplete")
    assert "no backup was made" in refusal.stderr and not list(tmp_path.glob("incomplete*"))
    second.kill9()

    cluster = ReplicatedCluster(4 if is_replicated else 1, own_lines=["cluster_replicas 3"])
    founder = cluster.nodes[0]
    (founder.data / "lost+found").mkdir()
    naru(founder, "cluster", "restore", tmp_path / "backup", "--data", founder.data)
    node = found(cluster).nodes[-1]
    assert "a restore, a loss of data" in await_problem(node, "2 commands are held")
    wait_until(lambda: node.api("DELETE", "/v1/devices/van/commands/unlock")[0] != 503, 60)
    if is_replicated:  # A list of all lanes is refused if handovers keep interrupting it.
        await_settled([node], health="red")

    def list_held():
        listed = json.loads(naru(node, "--json", "held"))["commands"]
        return [(each["id"], each["reason"]) for each in listed]

    wait_until(lambda: list_held() == [("campaign-recall", "restore"), ("honk", "restore")], 60)
    naru(node, "held", "--release")
    acknowledge_restore(node)
    if is_replicated:
        await_settled(cluster.nodes)
    assert json.loads(join(node, V5, "van", **keep(V5)).take().payload)["id"] == "honk"
    assert sleepers.wake(node) == dict.fromkeys(CARS, b"kept" * 5000)
    assert node.get("/v1/campaigns/recall")["state"] == "scheduled"
    assert node.get("/v1/streams/trips")["name"] == "trips"
    assert [each["topic"] for each in node.get("/v1/retained")["retained"]] == ["note"]
    assert sum(each.status()["delayed_messages"] for each in cluster.nodes) == 1
    now = send_telemetry(join, node)
    assert now & used == backed_up and len(now) == 2 * len(CARS)


@pytest.mark.unreplicated
def test_a_damaged_backup_of_a_cluster_restores_nothing(start_cluster, tmp_path):
    node = start_cluster()[0]
    backup, volume = tmp_path / "backup", tmp_path / "volume"
    naru(node, "cluster", "backup", backup)
    (volume / "lost+found").mkdir(parents=True)
    assert "naru cluster restore" in run_naru(node, "store", "restore", backup).stderr
    damaged = backup / "node-3" / "CURRENT"
    damaged.write_bytes(damaged.read_bytes().swapcase())
    refusal = run_naru(node, "cluster", "restore", backup, "--data", volume)
    assert refusal.returncode != 0 and "checksum" in refusal.stderr
    assert [each.name for each in volume.iterdir()] == ["lost+found"]


@pytest.mark.skipif(os.geteuid() != 0, reason="mounts a directory")
@pytest.mark.parametrize("target, warns", [("card", True), ("ssd", False)])
def test_a_restore_warns_if_the_service_uses_other_data(own_broker, tmp_path, target, warns):
    naru(own_broker, "store", "backup", tmp_path / "backup")
    (tmp_path / "etc/naru").mkdir(parents=True)
    (tmp_path / "etc/naru/naru.conf").write_text(f"persistence_location {tmp_path}/ssd\n")
    shutil.copy("/etc/ld.so.cache", tmp_path / "etc")  # It finds the compiler's own runtime.
    done = subprocess.run(
        ["unshare", "-m", "sh", "-c", f'mount --bind {tmp_path}/etc /etc && exec "$@"', "sh",
         naru_binary(), "store", "restore", tmp_path / "backup", "--data", tmp_path / target],
        capture_output=True, text=True, check=True, timeout=60)
    assert ("the service will not use this data" in done.stderr) == warns


def test_one_store_is_restored_with_its_commands_held(start_broker, join, tmp_path):
    broker = start_broker("aws_iot true")
    take_commands(join(broker, V5, "van", **keep(V5))).disconnect()
    send_command(broker, "van", "unlock")
    send_command(broker, "thing", "update")
    plan_campaign(broker)
    naru(broker, "store", "backup", tmp_path / "backup")
    broker.kill9()
    shutil.rmtree(broker.data)
    (broker.data / "lost+found").mkdir(parents=True)
    naru(broker, "store", "restore", tmp_path / "backup", "--data", broker.data, "--hold-commands")
    naru(broker, "store", "check", "--data", broker.data)
    broker.start().crash_and_restart()

    van, thing = join(broker, V5, "van", **keep(V5)), join(broker, V5, "thing")
    send_command(broker, "van", "new")
    assert json.loads(van.take().payload)["id"] == "new"
    thing.publish("$aws/things/thing/jobs/start-next", b"{}", 1)
    assert "execution" not in json.loads(thing.take().payload)
    assert broker.api("POST", "/v1/held-commands/release?device=van")[0] == 400
    assert naru(broker, "held", "--cancel") == "cancelled: 3\n"
    assert broker.get("/v1/campaigns/recall")["state"] == "cancelled"
    await_command(broker, "van", "unlock", "cancelled")
    acknowledge_restore(broker)
    assert broker.status()["health"] == "green"
