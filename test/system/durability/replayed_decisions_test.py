"""What was decided after a backup is still in force after its restore."""

import contextlib
import json
import os
import secrets
import subprocess
import time

import pytest

from cluster_actions import lane_of, metric, naru, number_of
from device_ca import set_template
from firmware_fleet import add_file, with_firmware
from http_api import ApiClient, create_token
from narud_server import DEFAULT_SECTIONS, let_pass, naru_binary, wait_until
from replicated_cluster import ReplicatedCluster, await_leaders, await_settled, wipe

UNLOCK = {"name": "unlock"}


class Destination:
    def __init__(self, directory):
        self.backup = directory / "backup"
        self.path = directory / "destination"
        self.path.mkdir()
        self.keyfile = directory / "backup.key"
        self.keyfile.write_text(secrets.token_hex(32))
        self.keyfile.chmod(0o600)
        self.sections = (
            f"{DEFAULT_SECTIONS}\nbackup {self.path}\nencryption_keyfile {self.keyfile}\n"
        )
        self.scope = "store"

    def objects(self):
        return sorted(self.path.glob("*/decisions/*/*"))

    def await_shipped(self, nodes):
        """The leader's copy of the records follows a noted decision within a second."""
        let_pass(1.2)
        wait_until(
            lambda: not any(metric(node, "naru_backup_decisions_lag_seconds") for node in nodes)
        )
        let_pass(0.8)

    def back_up(self, node, scope="store"):
        wait_until(self.objects, 30, "the first snapshot")
        self.scope = scope
        naru(node, scope, "backup", self.backup)

    def restore(self, node, until=None):
        """Fills the node's empty data directory, and returns what the command has printed."""
        variables = {"TEMP_DESTINATION": str(self.path), "TEMP_KEYFILE": str(self.keyfile)}
        if until:
            variables["TEMP_UNTIL"] = str(until)
        done = subprocess.run(
            [naru_binary(), self.scope, "restore", self.backup, "--data", node.data],
            env=os.environ | variables,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, done
        return done.stdout + done.stderr


@pytest.fixture
def destination(tmp_path):
    return Destination(tmp_path)


def call(node, method, path, body=None):
    status, answer = node.api(method, path, body)
    assert status < 300, answer
    return answer


def now():
    """Returns a time that is apart from what happens before and after it."""
    let_pass(0.02)
    moment = int(time.time() * 1000)
    let_pass(0.02)
    return moment


def state_of(node, device, command):
    return node.get(f"/v1/devices/{device}/commands/{command}")["state"]


def await_erasures(node):
    wait_until(lambda: not any("erased data" in each for each in node.status()["problems"]), 30)


class Fleet:
    """Everything that a backup has, and that is then revoked, renewed, erased or cancelled."""

    def __init__(self, ca, node):
        self.ca = ca
        set_template(node)
        self.stolen = ca.issue(node, "stolen")
        claim = ca.issue(node, "factory", "--claim", "--template", "car")
        self.car = ca.obtain(ca.join(node, claim), parameters={"name": "car"})
        self.token = create_token(node, "commander", "backend")
        call(node, "PUT", "/v1/users/ann", {"password": "secret"})
        self.report(node, "sold", "private")
        call(node, "PUT", "/v1/devices/sold/tags", {"tags": {"owner": "ann"}})
        self.report(node, "rented", "earlier")
        self.rental = f"from={now()}"
        self.report(node, "rented", "private")
        self.rental += f"&to={now()}"
        for command in ("cancelled", "kept"):
            call(node, "POST", "/v1/devices/van/commands", {"id": command, **UNLOCK})
        backend = ApiClient(node, self.token)
        backend.post("/v1/devices/van/commands", {"id": "revoked", **UNLOCK}).expect(201)
        for name in ("stopped", "going"):
            plan = {"id": name, "command": UNLOCK, "devices": ["bus", "tram"]}
            call(node, "POST", "/v1/campaigns", plan)
            path = f"/v1/devices/tram/commands/campaign-{name}"
            wait_until(lambda path=path: node.api("GET", path)[0] == 200)

    def report(self, node, device, note):
        client = self.ca.join(node, client_id=device)
        client.publish(f"vehicles/{device}/telemetry", json.dumps({"note": note}), 1)
        client.disconnect()

    def decide_first(self, node):
        naru(node, "ca", "revoke", "stolen")
        call(node, "DELETE", "/v1/users/ann")
        call(node, "DELETE", "/v1/devices/sold?all=true")
        call(node, "DELETE", "/v1/devices/van/commands/cancelled")

    def decide_then(self, node):
        self.car = self.ca.obtain(self.ca.join(node, self.car))
        call(node, "PUT", "/v1/bans/client_id/thief", {})
        call(node, "DELETE", "/v1/tokens/backend")
        call(node, "DELETE", "/v1/campaigns/stopped")
        call(node, "DELETE", f"/v1/devices/rented?{self.rental}")

    def check(self, node):
        self.ca.expect_rejected(node, self.stolen)
        self.ca.join(node, self.car)
        self.ca.join(node, client_id="thief", expect_code=0x8A)
        assert node.api("GET", "/v1/users/ann")[0] == 404
        assert ApiClient(node, self.token).get("/v1/status").status == 401
        assert node.api("GET", "/v1/devices/sold")[0] == 404
        assert [each["payload"] for each in node.records("telemetry")] == [{"note": "earlier"}]
        assert state_of(node, "van", "cancelled") == state_of(node, "van", "revoked") == "cancelled"
        assert state_of(node, "bus", "campaign-stopped") == "cancelled"
        assert node.get("/v1/campaigns/stopped")["state"] == "cancelled"
        held = {each["id"] for each in node.get("/v1/held-commands")["commands"]}
        assert held == {"kept", "campaign-going"}


def test_a_node_keeps_its_decisions(start_broker, ca, destination):
    node = start_broker(ca.settings(), destination.sections)
    fleet = Fleet(ca, node)
    destination.back_up(node)
    fleet.decide_first(node)
    fleet.decide_then(node)
    destination.await_shipped([node])
    written = destination.objects()
    let_pass(1.5)
    assert destination.objects() == written
    wipe(node)
    destination.restore(node)
    fleet.check(node.start())


def test_a_cluster_keeps_its_decisions_through_a_failover(ca, servers, destination):
    cluster = ReplicatedCluster(3, ca.settings("shards 1"), destination.sections)
    with contextlib.closing(cluster):
        servers.extend(cluster.nodes)
        await_settled(cluster.start().nodes)
        writer = cluster.nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
        leader, *others = sorted(cluster.nodes, key=lambda node: number_of(node) != writer)
        fleet = Fleet(ca, others[0])
        destination.back_up(others[0], "cluster")
        fleet.decide_first(others[0])
        wipe(leader)
        await_leaders(others)
        fleet.decide_then(others[1])
        destination.await_shipped(others)
        for node in others:
            wipe(node)
        destination.restore(leader)
        for node in [node.launch() for node in cluster.nodes]:
            node.wait_for_ports()
        await_settled(cluster.nodes, "red")
        await_erasures(leader)
        fleet.check(others[0])


def test_until_undoes_a_mistake(start_broker, destination):
    node = start_broker("", destination.sections)
    for user in ("ann", "bob"):
        call(node, "PUT", f"/v1/users/{user}", {"password": "secret"})
    call(node, "PUT", "/v1/devices/car/tags", {"tags": {"owner": "bob"}})
    destination.back_up(node)
    call(node, "DELETE", "/v1/users/ann")
    before_mistake = now()
    call(node, "DELETE", "/v1/users/bob")
    call(node, "DELETE", "/v1/devices/car?all=true")
    destination.await_shipped([node])
    wipe(node)
    assert "left out" in destination.restore(node, before_mistake)
    node.start()
    assert [node.api("GET", f"/v1/users/{user}")[0] for user in ("ann", "bob")] == [404, 200]
    assert node.get("/v1/devices/car/tags")["tags"] == {"owner": "bob"}


def test_decisions_wait_for_the_destination(start_broker, destination, tmp_path):
    node = start_broker(with_firmware(), destination.sections)
    call(node, "POST", "/v1/devices/van/commands", {"id": "held", **UNLOCK})
    destination.back_up(node)
    wipe(node)
    destination.restore(node)
    node.start()
    wait_until(lambda: len({each.parent for each in destination.objects()}) == 2)
    destination.path.rename(tmp_path / "unmounted")
    naru(node, "held", "--cancel")
    add_file(node, "2.0")
    wait_until(lambda: metric(node, "naru_backup_decisions_lag_seconds") >= 1)
    (tmp_path / "unmounted").rename(destination.path)
    destination.await_shipped([node])
    wipe(node)
    destination.restore(node)
    assert state_of(node.start(), "van", "held") == "cancelled"
    wait_until(lambda: any("gateway" in each for each in node.status()["problems"]))
    add_file(node, "2.0")
    wait_until(lambda: not any("gateway" in each for each in node.status()["problems"]))
