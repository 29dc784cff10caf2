"""The section `backup` with a directory, and `naru backup restore`. See also sinks/."""

import contextlib
import os
import shutil
import subprocess

import pytest
from backup_sites import await_backups, await_warning, back_up_now, new_key, run_backup
from cluster_actions import metric, naru, run_naru
from installed_machine import Machine
from narud_server import DEFAULT_SECTIONS, Server, narud_binary, wait_until
from raw_mqtt import Client


@pytest.fixture
def vault(tmp_path):
    (tmp_path / "vault").mkdir()
    return tmp_path / "vault"


@pytest.fixture
def own(servers):
    """own(server) closes the server with the test, and returns it."""
    with contextlib.ExitStack() as stack:

        def add(server):
            servers.append(server)
            return stack.enter_context(contextlib.closing(server))

        yield add


def section(vault, lines=""):
    return f"{DEFAULT_SECTIONS}\nbackup {vault}\n{lines}\n"


def files_in(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def report(machine, payload):
    with contextlib.closing(Client(machine.port, host=machine.host)) as client:
        client.connect("car")
        client.publish("vehicles/car/telemetry", payload, 1)


def test_backups_follow_the_interval_and_failures_show(start_broker, vault):
    node = start_broker(sections=section(vault, "interval 1s\nkeep 2"))
    wait_until(lambda: await_backups(node)[0]["name"] > "000002", 30, "the deletion of a backup")
    assert len(await_backups(node)) == 2
    await_warning(node, "omit the configuration, private keys")
    assert "data only" in naru(node, "backup", "list") and "backup_unencrypted" in node.log()

    away = vault.rename(vault.with_name("away"))
    await_warning(node, "the last backup has failed")
    await_warning(node, "a backup is overdue")
    assert metric(node, "naru_backup_overdue") == 1
    assert str(vault) in run_naru(node, "backup", "now").stderr
    away.rename(vault)
    wait_until(lambda: metric(node, "naru_backup_overdue") == 0, 30, "the next backup")


def test_a_second_backup_sends_little_and_any_backup_restores(start_broker, join, vault, tmp_path):
    node = start_broker(sections=section(vault))
    await_backups(node)
    car = join(node)
    for _ in range(20):
        car.publish("vehicles/car/telemetry", os.urandom(100_000), 1)
    first = back_up_now(node)
    car.publish("vehicles/car/telemetry", b"later", 1)
    assert back_up_now(node)["sent_bytes"] < first["sent_bytes"] / 5

    node.kill9()
    (node.data / "backup.staging").mkdir()
    assert len(await_backups(node.start())) == 3, "a restart makes no backup due"
    assert not list(node.data.glob("backup.*"))

    node.terminate()
    restore = "restore", vault, "--data", node.data, "--config", tmp_path / "none.conf"
    assert "has data" in run_backup(*restore, code=1).stderr
    shutil.rmtree(node.data)
    assert "no backup from before" in run_backup(*restore, "--until=-1h", code=1).stderr
    done = run_backup(*restore, "--backup", first["name"])
    assert "taken without a key" in done.stderr and first["name"] in done.stdout
    assert len(node.start().records("telemetry")) == 20


def test_damage_fails_a_restore_and_leaves_nothing(start_broker, vault, tmp_path):
    await_backups(start_broker(sections=section(vault)))
    chunk = max(vault.glob("*/chunks/*"), key=lambda each: each.stat().st_size)
    chunk.write_bytes(chunk.read_bytes()[:-1])
    data, config = tmp_path / "data", tmp_path / "naru.conf"
    done = run_backup("restore", vault, "--data", data, "--config", config, code=1)
    assert "is damaged" in done.stderr and not list(data.glob("*"))


def test_an_empty_node_is_refused_and_can_be_restored(own, vault, tmp_path):
    key = new_key(tmp_path)
    lines = f"allow_anonymous true\nbackup {vault}\nkeep 1\nencryption_keyfile {key}\n"
    old, new = own(Machine(1)), own(Machine(2))
    old.configure(lines)
    report(old.start(), b"kept")
    back_up_now(old)
    old.kill9()
    stored = files_in(vault)

    new.configure(lines + "interval 1h\n")
    await_warning(new.start(), "has the backups of other data")
    assert run_naru(new, "backup", "now").returncode == 1 and files_in(vault) == stored
    written = files_in(new.etc)
    assert "site.conf.from-backup" in run_backup("restore", "--config", new.config_file).stderr
    assert written.items() <= files_in(new.etc).items()
    assert len(new.records("telemetry")) == 1
    back_up_now(new)


def test_a_wrong_key_file_stops_the_start_and_a_drill_takes_no_backup(own, vault, tmp_path):
    node = own(Server("shards 1", section(vault, f"encryption_keyfile {tmp_path}/backup.key")))
    node.write_config()
    for words in ["--check"], ["--data", node.data, "--api-socket", node.api_socket]:
        done = subprocess.run(
            [narud_binary(), "-c", node.config_file, *words],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 2 and "encryption_keyfile" in done.stderr
    new_key(tmp_path)
    command = node._command()
    node._command = lambda: [*command, "--drill"]
    assert node.start().api("POST", "/v1/backups")[0] == 409 and not files_in(vault)


def test_format_5_writes_nothing(start_broker, vault):
    node = start_broker("max_format_version 5", section(vault))
    await_warning(node, "needs format version 6")
    assert not files_in(vault)


def test_one_command_restores_a_cluster_on_a_new_machine(own, vault, tmp_path):
    old, first, second = (own(Machine(number)) for number in (1, 2, 3))
    key = new_key(old.etc)
    old.configure(f"allow_anonymous true\nbackup {vault}\nencryption_keyfile {key}\n")
    old.start().create()
    report(old, b"kept")
    back_up_now(old)
    old.kill9()

    first.configure("")
    restore = "restore", vault, "--config", first.start().config_file, "--address", first.address
    wrong = run_backup(*restore, "--keyfile", new_key(tmp_path), code=1)
    assert "has backups of other keys" in wrong.stderr
    assert "naru cluster join" in run_backup(*restore, "--keyfile", key).stderr
    assert (first.etc / "cluster.key").read_text() == (old.etc / "cluster.key").read_text()
    first.wait_for_ports()
    second.start().run("join", stdin=first.run("token").stdout)
    assert len(second.records("telemetry")) == 1
    assert back_up_now(second)["is_cluster"]
