"""A backup has the firmware files of its node, and a restored node serves them."""

import json
import shutil

import pytest

from cluster_actions import await_format, naru, restore, run_naru
from firmware_fleet import (
    STATE_SECTIONS,
    UpdatingCar,
    add_file,
    fetch,
    image_of,
    roll_out,
    with_firmware,
)
from replicated_cluster import ReplicatedCluster, await_leaders, wipe


def download(join, node):
    car = UpdatingCar(join(node))
    roll_out(node, "r", "1.0", devices=[car.name])
    car.accept()
    return fetch(car.ask("download")["url"])[2]


@pytest.mark.parametrize("has_own_directory", [False, True])
def test_a_restored_node_serves_its_firmware(start_broker, join, tmp_path, has_own_directory):
    own = f"firmware_directory {tmp_path}/files" if has_own_directory else ""
    node = start_broker(with_firmware(own), STATE_SECTIONS)
    add_file(node, "1.0")
    done = run_naru(node, "store", "backup", tmp_path / "backup")
    [notice] = done.stderr.splitlines()
    assert "omits the configuration and private keys" in notice
    shutil.rmtree(tmp_path / "files", ignore_errors=True)
    assert download(join, restore(node, tmp_path / "backup")) == image_of("1.0")
    assert len(list(node.data.glob("firmware/*"))) == (0 if has_own_directory else 1)


def test_a_damaged_or_missing_file_is_named(start_broker, tmp_path):
    node = start_broker(with_firmware(), STATE_SECTIONS)
    add_file(node, "1.0")
    naru(node, "store", "backup", tmp_path / "damaged")
    [kept], [copy] = node.data.glob("firmware/*"), tmp_path.glob("damaged/firmware/*")
    assert kept.samefile(copy) or kept.stat().st_dev != copy.stat().st_dev
    kept.unlink()
    copy.write_bytes(image_of("2.0"))
    refusal = run_naru(node, "store", "restore", tmp_path / "damaged", "--data", tmp_path / "data")
    assert f"{copy.name}: does not match its checksum" in refusal.stderr
    assert not list((tmp_path / "data").iterdir())
    done = run_naru(node, "store", "backup", tmp_path / "lacking")
    assert done.returncode == 0 and "lacks firmware gateway 1.0" in done.stderr


def test_a_restored_cluster_serves_its_firmware(found, join, tmp_path):
    cluster = ReplicatedCluster(1, with_firmware(), STATE_SECTIONS)
    [node] = await_format(found(cluster).nodes)
    await_leaders([node])
    add_file(node, "1.0")
    naru(node, "cluster", "backup", tmp_path / "backup")
    manifest = json.loads((tmp_path / "backup/cluster-backup.json").read_text())
    assert manifest["replicated"] and "crc32c" in manifest["firmware"][0]
    wipe(node)
    naru(node, "cluster", "restore", tmp_path / "backup", "--data", node.data)
    await_leaders([node.start()])
    assert download(join, node) == image_of("1.0")
