"""A cluster of each release is upgraded node by node under load.

The stage `upgrade` builds the narud of these releases from the repository's history.
"""
import contextlib

import pytest
from cluster_actions import await_behaviour, await_format, names_on, naru
from command_devices import send_command
from feature_fixture import start, stopped_nodes
from feature_items import (
    GUARD,
    check_answers,
    read_notes,
    use_credentials_and_definitions,
    use_devices,
    write_features,
    write_notes,
)
from fleet_items import use_fleet, webhook, write_fleet
from format_3_fixture import UNMERGEABLE, WAITING_GUARD, publish_report, use_guards, write_guards
from narud_cluster import Cluster, free_ports
from narud_server import DEFAULT_SECTIONS, ROOT, narud_binary, wait_until
from raw_mqtt import V5, keep
from released_cluster import await_released_cluster
from replicated_cluster import await_settled, await_leaders, await_upgradable, wipe
from store_fixture import DAY, connect

# The highest format version of each replicated release, and a guard that needs the next version.
FORMATS = {"2269cbe4": 2, "2790be1f": 3, "a3f06db6": 4}
NEWER_GUARDS = {2: WAITING_GUARD, 3: {**WAITING_GUARD, "for_s": 60}}
KEPT_BEHAVIOURS = {2: "0.3", 3: "0.3", 4: "0.4"}


def released_narud(release):
    return str(ROOT / "build" / release / "bin" / "narud")


def test_nothing_is_lost_from_the_release_to_a_replicated_cluster(servers, join, start_travellers):
    with contextlib.closing(Cluster(3, sections=DEFAULT_SECTIONS)) as cluster:
        nodes = cluster.nodes
        servers.extend(nodes)
        current = nodes[0].binary
        for node, port in zip(nodes, free_ports(3), strict=True):
            node.binary = released_narud("2e6de90")
            node.settings = f"listener {port} 127.0.0.1"  # Clients find it again after a restart.
        cluster.start()
        cars = [f"car{number}" for number in range(12)]
        for car in cars:
            client = join(nodes[0], V5, car, **keep(V5))
            client.subscribe("news", 1)
            client.disconnect()
        assert join(nodes[1], V5).publish("news", "from the release", 1).code == 0
        travellers = start_travellers(nodes)
        travellers.go_on()
        for node in nodes:
            assert node.terminate() == 0
            node.binary = current
            node.start()
            wait_until(cluster.is_whole, 30, "the return of the node")
            travellers.go_on()
            if node is not nodes[-1]:
                assert node.api("POST", "/v1/cluster/upgrade")[0] == 409
        await_upgradable(nodes)
        assert "the cluster is replicated" in naru(nodes[1], "cluster", "upgrade")
        await_settled(nodes)
        await_behaviour(await_format(nodes), "0.3")
        travellers.go_on()
        wipe(nodes[0])
        travellers.go_on()
        travellers.finish()
        await_leaders(nodes[1:])
        for car in cars:
            assert join(nodes[2], V5, car, **keep(V5)).take(30).payload == b"from the release"


class RollingCluster:
    """Three replicated nodes of a release, which hold the items of feature_items.py."""

    def __init__(self, nodes, ca, hook, release, start_travellers):
        self.nodes, self.ca, self.hook = nodes, ca, hook
        self.released, self.version = released_narud(release), FORMATS[release]
        self.hold_back = f"max_format_version {self.version}\n"
        for node, port in zip(nodes, free_ports(3), strict=True):
            node.binary = self.released
            # Clients find the first listener again after a restart.
            node.settings = node.settings.replace("listener auto", f"listener {port}", 1)
        start(nodes)
        write_features(nodes[0], ca)
        if self.version >= 3:
            write_fleet(await_format(nodes, self.version)[0], ca, hook)
            write_notes(nodes[0], ca, read_notes(ca))
        self.travellers = start_travellers(nodes)
        self.travellers.go_on()
        self.vans = []

    def replace(self, node, binary, option=""):
        assert node.terminate() == 0
        self.travellers.go_on()
        node.binary, node.settings = binary, option + node.settings.removeprefix(self.hold_back)
        node.start()
        await_released_cluster(self.nodes)
        self.travellers.go_on()
        check_answers(node, self.ca)
        self.write_van(node)
        for van in self.vans:
            assert node.get(f"/v1/devices/{van}/state")["reported"]["load"] == van
            assert node.get(f"/v1/devices/{van}/commands/stop")["guard"].items() >= GUARD.items()

    def write_van(self, node):
        """The node leads the van, and gets the reports that the two builds store differently."""
        [van] = names_on(node, f"van{len(self.vans)}-")
        self.vans.append(van)
        with contextlib.closing(connect(node, van)) as client:
            for report in ({"speed": 0, "load": van}, {"tyres": [2, None]}, UNMERGEABLE):
                publish_report(client, report)
        send_command(node, van, "stop", guard=GUARD, expires_s=DAY)

    def check_format_is_old(self):
        for node in self.nodes:
            if node.binary == narud_binary():
                assert node.status()["format_version"] == self.version
                assert node.status()["behaviour"] == KEPT_BEHAVIOURS[self.version]
                if self.version not in NEWER_GUARDS:
                    continue
                # Its leader is the last node to be upgraded.
                path = f"/v1/devices/{names_on(self.nodes[-1], 'bus')[0]}/commands"
                command = {"name": "stop", "guard": NEWER_GUARDS[self.version]}
                status, answer = node.api("POST", path, command)
                assert status == 409 and "format version" in answer["error"], answer


@pytest.fixture(params=FORMATS)
def rolling(request, servers, start_travellers):
    with webhook() as hook, stopped_nodes("cluster", "127.0.0.1") as (nodes, ca):
        servers.extend(nodes)
        if FORMATS[request.param] >= 3:
            for node in nodes:
                node.settings = hook.settings + node.settings
        yield RollingCluster(nodes, ca, hook, request.param, start_travellers)


def test_an_upgrade_is_held_back_undone_and_then_completed(rolling, join):
    first, *others = nodes = rolling.nodes
    for binary, option in ((narud_binary(), rolling.hold_back), (rolling.released, "")):
        for node in nodes:
            rolling.replace(node, binary, option)
            rolling.check_format_is_old()
    for node in nodes:
        rolling.check_format_is_old()  # One released member is enough to hold the version.
        rolling.replace(node, narud_binary())
    await_format(nodes)
    await_behaviour(nodes, KEPT_BEHAVIOURS[rolling.version])
    if rolling.version < 3:
        write_guards(first)
    rolling.travellers.go_on()

    assert first.terminate() == 0
    first.binary = rolling.released
    first.log_file.unlink()
    first.launch().expected_to_run = False
    assert first.process.wait(60) == 1 and "later release" in first.log()
    first.binary = narud_binary()
    first.start()
    await_settled(nodes)

    wipe(others.pop())
    rolling.travellers.go_on()
    rolling.travellers.finish(is_replicated=True)
    await_leaders([first, *others])
    check_answers(first, rolling.ca)
    use_credentials_and_definitions(first, rolling.ca)
    use_devices(first, join)
    if rolling.version < 3:
        use_guards(first, join)
    else:
        use_fleet(first, rolling.ca, rolling.hook, join)


@pytest.mark.parametrize("release", FORMATS)
def test_the_behaviour_changes_with_the_last_member_and_can_be_undone(release, found, join):
    version = FORMATS[release]
    # A mixed cluster must stay green with an option that had a default in the earlier release.
    trip = "trip drive\nbegin speed > 5\nsilent 15m\n" if version >= 4 else ""
    cluster = Cluster(3, sections=trip)
    nodes = cluster.nodes
    for node in nodes:
        node.binary = released_narud(release)
    await_released_cluster(found(cluster).nodes)
    if version >= 3:
        await_format(nodes, version)

    def replace(node, binary, settings):
        assert node.terminate() == 0
        node.binary, node.settings = binary, settings
        node.start()
        await_released_cluster(nodes)

    def resume_hub(node):
        """Its leader asks every lane for deltas, also those that the earlier release leads."""
        [hub] = names_on(node, "hub")
        for _ in range(2):
            client = join(node, V5, hub, **keep(V5))
            client.subscribe("$state/+/delta", 1)
            client.disconnect()

    for node in nodes:
        replace(node, narud_binary(), f"max_format_version {version}\nbehaviour 0.5")
        if node is not nodes[-1]:
            resume_hub(node)
            wait_until(lambda node=node: "no effect yet" in str(node.status()["warnings"]), 30)
            assert node.status()["behaviour"] == KEPT_BEHAVIOURS[version]
    await_behaviour(nodes, "0.5")
    for node in nodes:
        replace(node, released_narud(release), "")
    # An earlier release must not have taken the hub's request for a record.
    filled = {each["name"] for each in nodes[0].get("/v1/streams")["streams"] if each["records"]}
    assert filled <= {"presence"}
    assert nodes[0].api("PUT", "/v1/streams/after", {})[0] == 201
