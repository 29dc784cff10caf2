"""Acknowledged telemetry is visible everywhere, while its rows wait and its states are logged."""

import concurrent.futures
import contextlib
import json
import threading

import pytest

from cluster_actions import lane_of, naru, number_of
from narud_server import DEFAULT_SECTIONS, STATE_RULE
from raw_mqtt import V5
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe

RULES = f"{DEFAULT_SECTIONS}\n{STATE_RULE}"
CARS = [f"car{n}" for n in range(6)]


def values_at(serial):
    """About 50 of these fill a lane's log of state changes."""
    return {"serial": serial, "trace": str(serial % 10) * 600}


class Fleet:
    def __init__(self, join, node):
        self.cars = [join(node, V5, name) for name in CARS]
        self.serial = 0

    def report(self, rounds):
        def drive(car):
            for serial in range(self.serial + 1, self.serial + rounds + 1):
                topic = f"vehicles/{car.client_id}/telemetry"
                assert car.publish(topic, json.dumps(values_at(serial)), 1).code == 0

        with concurrent.futures.ThreadPoolExecutor(len(CARS)) as pool:
            list(pool.map(drive, self.cars))
        self.serial += rounds

    def check(self, node):
        for name in CARS:
            # A read of all keys never ends if the vans write faster than it reads.
            records = node.records("telemetry", f"from=earliest&limit=1000&key={name}")
            own = [json.loads(each["payload"])["serial"] for each in records if each["key"] == name]
            assert own == list(range(1, self.serial + 1))
            state = node.get(f"/v1/devices/{name}/state")
            assert (state["reported"], state["version"]) == (values_at(self.serial), self.serial)


@contextlib.contextmanager
def kept_busy(join, node):
    """A quiet node would write its rows at once."""
    done = threading.Event()
    vans = [join(node, V5, f"van{n}") for n in range(20)]

    def drive():
        while not done.wait(0.06):
            for van in vans:
                van.publish(f"vehicles/{van.client_id}/telemetry", '{"speed":1}', 0)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        driving = pool.submit(drive)
        try:
            yield
        finally:
            done.set()
        driving.result()


def test_reads_backups_failovers_and_refills_have_every_report(found, join, tmp_path):
    nodes = found(ReplicatedCluster(3, "shards 2", RULES)).nodes
    await_settled(nodes)
    fleet = Fleet(join, nodes[0])
    with kept_busy(join, nodes[0]):
        for node in nodes:
            fleet.report(25)
            fleet.check(node)
        fleet.report(3)
        naru(nodes[0], "cluster", "backup", tmp_path / "backup")
    nodes[2].kill9()
    await_leaders(nodes[:2])
    fleet.check(nodes[1])
    wipe(nodes[2])
    nodes[2].start()
    await_settled(nodes)
    fleet.check(nodes[2])
    for node in nodes:
        node.kill9()

    restored = ReplicatedCluster(1, "shards 1", RULES, own_lines=["cluster_replicas 3"])
    founder = restored.nodes[0]
    naru(founder, "cluster", "restore", tmp_path / "backup", "--data", founder.data)
    await_leaders(found(restored).nodes)
    fleet.check(founder)


@pytest.mark.parametrize("rounds", [5, 70])
def test_a_deleted_state_gets_none_of_its_old_changes(start_broker, join, rounds):
    node = start_broker(sections=RULES)
    fleet = Fleet(join, node)
    fleet.report(rounds)
    assert node.api("DELETE", "/v1/devices/car0/state")[0] == 200
    for speed in range(3):
        fleet.cars[0].publish("vehicles/car0/telemetry", json.dumps({"speed": speed}), 1)
    before = [node.get(f"/v1/devices/{name}/state") for name in CARS]
    node.kill9()
    naru(node, "store", "check", "--data", node.data)
    dump = naru(node, "store", "dump", "--data", node.data, "--json")
    rows = [json.loads(line) for line in dump.splitlines()]
    logged = [row for row in rows if row.get("kind") == "state_changes"]
    assert 0 < len(logged) < 30 * len(CARS)
    versions = {row["client_id"]: row["version"] for row in rows if row.get("kind") == "state"}
    assert [versions[name] for name in CARS] == [state["version"] for state in before]
    node.start()
    assert [node.get(f"/v1/devices/{name}/state") for name in CARS] == before


@pytest.mark.long
def test_a_campaign_selects_its_devices_while_lanes_move(found, join):
    nodes = found(ReplicatedCluster(3, "shards 1", RULES)).nodes
    await_settled(nodes)
    Fleet(join, nodes[0]).report(1)
    lanes = nodes[0].get("/v1/lanes")["lanes"]
    keeper = lanes[lane_of("$records")]["node"]  # It runs the campaigns.
    drained = next(node for node in nodes[1:] if number_of(node) != keeper)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        draining = pool.submit(naru, drained, "drain")
        for number in range(8):
            campaign = {"id": f"lock{number}", "match": "car*", "command": {"name": "lock"}}
            status, answer = nodes[0].api("POST", "/v1/campaigns", campaign)
            assert (status, answer.get("devices")) == (201, len(CARS)), answer
        draining.result()
