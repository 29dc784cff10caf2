"""Backups with a number to keep, their systemd units, and the warning of an overdue one."""
import configparser
import json
import pathlib
import shutil
import string
import subprocess

import pytest

from cluster_actions import metric, naru, restore, run_naru
from narud_server import ROOT, naru_binary, wait_until
from raw_mqtt import V5

UNITS = ROOT / "deploy" / "systemd"


def back_up(node, folder, keep, scope="store"):
    answer = json.loads(naru(node, "--json", scope, "backup", "--keep", str(keep), folder))
    return pathlib.Path(answer["directory"]), list(map(pathlib.Path, answer["deleted"]))


def await_warning(node, text):
    wait_until(lambda: any(text in each for each in node.status()["warnings"]), 30, text)


def test_the_oldest_backups_are_deleted_and_the_rest_restore(start_broker, join, tmp_path):
    node = start_broker()
    join(node).publish("kept", b"yes", 1, retain=True)
    taken = [back_up(node, tmp_path, 3)[0] for _ in range(3)]
    newest, deleted = back_up(node, tmp_path, 2)
    assert deleted == taken[:2] and sorted(tmp_path.iterdir()) == [taken[2], newest]
    assert node.status()["warnings"] == [] and metric(node, "naru_backup_overdue") == 0
    reader = join(restore(node, taken[2]), V5)
    reader.subscribe("kept", 1)
    assert reader.take().payload == b"yes"


def test_nothing_else_is_deleted(start_broker, tmp_path):
    node, other = start_broker(), start_broker()
    back_up(other, tmp_path, 1)
    renamed, incomplete, linked, plain = (back_up(node, tmp_path, 9)[0] for _ in range(4))
    renamed.rename(f"{renamed}-before-the-upgrade")
    (incomplete / "backup.json").unlink()
    linked.symlink_to(linked.rename(tmp_path / "moved"))
    shutil.copytree(plain, f"{plain}.partial")
    stem = plain.name.rsplit("-", 1)[0]
    naru(node, "store", "backup", tmp_path / f"{stem}-20200101T000000.000Z")
    (tmp_path / f"{stem}-notes").write_text("mine")
    before = set(tmp_path.rglob("*")) - {plain, *plain.rglob("*")}
    assert back_up(node, tmp_path, 1)[1] == [plain]
    assert before <= set(tmp_path.rglob("*"))


def test_a_failed_or_invalid_request_deletes_nothing(start_broker, tmp_path):
    node = start_broker()
    taken = [back_up(node, tmp_path, 2)[0] for _ in range(2)]
    for keep in 0, -1, 1.5, "1", True, 10_001:
        status, answer = node.api("POST", "/v1/store/backup",
                                  {"directory": str(tmp_path), "keep": keep})
        assert status == 400 and "keep must be a whole number" in answer["error"]
    assert run_naru(node, "store", "backup", "--keep", "0", tmp_path).returncode == 2
    assert run_naru(node, "cluster", "backup", "--keep", "1", tmp_path).returncode != 0
    missing = run_naru(node, "store", "backup", "--keep", "1", tmp_path / "missing")
    assert missing.returncode != 0 and "create the parent directory" in missing.stderr
    assert sorted(tmp_path.iterdir()) == taken


def test_an_overdue_backup_is_a_warning_also_after_a_restart(start_broker, tmp_path):
    node = start_broker(f"backup_directory {tmp_path}")
    await_warning(node, "has none that was taken with --keep")
    assert node.status()["health"] == "green" and metric(node, "naru_backup_overdue") == 1
    back_up(node, tmp_path, 1)
    assert node.status()["warnings"] == [] and metric(node, "naru_backup_overdue") == 0
    node.settings += "\nbackup_interval 1s"
    node.restart()
    await_warning(node, f"a backup is overdue: {tmp_path} has none since 20")


def test_an_unreadable_directory_is_a_warning(start_broker, tmp_path):
    await_warning(start_broker(f"backup_directory {tmp_path}/missing"), "cannot be read")


def test_any_node_continues_the_backups_of_a_cluster(start_cluster, tmp_path):
    nodes = start_cluster(f"backup_directory {tmp_path}")
    wait_until(lambda: all(node.status()["health"] == "green" for node in nodes), 60)
    first, _ = back_up(nodes[0], tmp_path, 1, "cluster")
    assert not any(each.startswith("a backup") for each in nodes[0].status()["warnings"])
    own, _ = back_up(nodes[1], tmp_path, 1)
    second, deleted = back_up(nodes[1], tmp_path, 1, "cluster")
    assert deleted == [first] and sorted(tmp_path.iterdir()) == [second, own]
    naru(nodes[0], "cluster", "restore", second, "--data", tmp_path / "restored")


def test_the_command_of_the_unit_takes_a_backup(start_broker, tmp_path):
    unit = configparser.ConfigParser()
    unit.read(UNITS / "naru-backup.service")
    variables = dict(each.split("=") for each in unit["Service"]["Environment"].split())
    command = string.Template(unit["Service"]["ExecStart"]).substitute(
        variables, DIRECTORY=tmp_path)
    here = {"/usr/bin/naru": naru_binary(), "/run/naru/naru.sock": start_broker().api_socket}
    subprocess.run([here.get(each, each) for each in command.split()], check=True, timeout=60)
    assert len(list(tmp_path.glob("*/backup.json"))) == 1


@pytest.mark.parametrize("name", ["naru-backup.service", "naru-backup.timer"])
def test_systemd_finds_no_fault_with_the_units(tmp_path, name):
    for each in UNITS.glob("naru-backup.*"):
        program = pathlib.Path(naru_binary()).resolve()
        (tmp_path / each.name).write_text(each.read_text().replace("/usr/bin/naru", str(program)))
    done = subprocess.run(["systemd-analyze", "verify", tmp_path / name], text=True, timeout=60,
                          check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 0 and "naru" not in done.stdout, done.stdout
