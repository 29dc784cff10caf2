"""A cluster's backup can be restored although one member's disk is full or damaged."""

import contextlib
import os
import subprocess

from cluster_actions import naru
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, settled_cluster
from small_disk import SmallDisk


def send_reports(join, node):
    client = join(node, V5)
    payloads = [os.urandom(20_000) for _ in range(5)]
    for payload in payloads:
        assert client.publish("vehicles/car/telemetry", payload, 1, retain=True).code == 0
    return payloads


def check_backup(node, directory, found):
    naru(node, "cluster", "backup", directory)
    wait_until(lambda: "backup_skips_member" in node.log(10**7), 30, "the warning")
    restored = ReplicatedCluster(1, own_lines=["cluster_replicas 3"])
    [founder] = restored.nodes
    naru(founder, "cluster", "restore", directory, "--data", founder.data)
    await_leaders(found(restored).nodes)
    assert len(founder.records("telemetry")) == 5
    assert len(founder.get("/v1/retained")["retained"]) == 1


def test_a_damaged_member_is_left_out(start_cluster, join, found, tmp_path):
    nodes = damaged, *_ = start_cluster(sections=DEFAULT_SECTIONS)
    marker = send_reports(join, damaged)[2][9_000:9_032]
    await_settled(nodes)
    naru(damaged, "cluster", "backup", tmp_path / "sound")  # Its checkpoint flushes the store.
    for path in (damaged.data / "store").glob("*.blob"):
        if (place := path.read_bytes().find(marker)) >= 0:
            with path.open("r+b") as file:
                os.pwrite(file.fileno(), bytes([marker[0] ^ 1]), place)
    check_backup(damaged, tmp_path / "backup", found)


def test_a_full_member_is_left_out(servers, join, found, tmp_path):
    with contextlib.ExitStack() as stack:
        disks = []

        def prepare(nodes):
            servers.extend(nodes)
            disks.append(SmallDisk(nodes[2]))

        nodes = stack.enter_context(settled_cluster(True, "", DEFAULT_SECTIONS, prepare)).nodes
        stack.callback(disks[0].close)
        send_reports(join, nodes[0])
        # Without inodes no copy can begin, however many bytes the node frees.
        disk = os.statvfs(disks[0].path)
        limit = f"remount,nr_inodes={disk.f_files - disk.f_ffree}"
        subprocess.run(["mount", "-o", limit, disks[0].path], check=True)
        check_backup(nodes[0], tmp_path / "backup", found)
