"""A cluster of release 0.5.0 is upgraded node by node under load, and can go back.

The stage `upgrade` builds that release's programs from the repository's history.
"""
import contextlib
import dataclasses
import pathlib
import re
import subprocess

import pytest
from cluster_actions import await_format, names_on, naru, number_of
from command_devices import send_command
from feature_fixture import stopped_nodes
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
from format_3_fixture import UNMERGEABLE, publish_report
from narud_cluster import Cluster, free_ports
from narud_server import ROOT, START_SECONDS, STATE_RULE, narud_binary, wait_until
from operation_items import Services, check_operations, use_operations, write_operations
from replicated_cluster import SETTLE_SECONDS, await_leaders, await_settled, await_upgradable, wipe
from replicated_fixture import start_all
from store_fixture import DAY, SECTIONS, connect

HOLD = "max_format_version 5\n"
# Members compare their definitions, so the two releases must agree on the defaults of these.
DEFINITIONS = "trip route\nbegin speed > 5\nmatch bus*\nalert fast\nwhen speed > 200\nmatch bus*\n"


@dataclasses.dataclass(frozen=True)
class Release:
    narud: str
    source: pathlib.Path

    def read_sections(self):
        """Returns the streams and rules of the configuration that the release's package has."""
        text = (self.source / "deploy" / "deb" / "naru.conf").read_text()
        return re.search(r"^stream .*(?=^include_dir )", text, re.MULTILINE | re.DOTALL)[0]


RELEASED = Release(str(ROOT / "build/dba7724e/bin/narud"), ROOT / "build/dba7724e/source")
CURRENT = Release(narud_binary(), ROOT)


def is_green(node):
    """Asks with the `naru` of both releases, as an operator's may be either."""
    def shows_green(release):
        program = pathlib.Path(release.narud).with_name("naru")
        done = subprocess.run([program, "--socket", node.api_socket, "--json", "status"],
                              capture_output=True, text=True, timeout=120, check=False)
        return re.search(r'"health": ?"green"', done.stdout)
    return shows_green(RELEASED) and shows_green(CURRENT)


class RollingCluster:
    """Three nodes of the release under load, which hold every kind of record."""

    def __init__(self, nodes, ca, is_replicated, start_travellers):
        self.nodes, self.ca, self.is_replicated = nodes, ca, is_replicated
        self.vans = []
        self.templates = {}  # By node: its settings, and its sections before and after the rules.
        for node, port in zip(nodes, free_ports(3), strict=True):
            # Clients find the first listener again after a restart.
            settings = node.settings.replace("listener auto", f"listener {port}", 1)
            before, after = node.sections.split(SECTIONS + STATE_RULE)
            replicas = "" if is_replicated else "cluster_replicas 1\n"
            self.templates[node] = settings, before + replicas, after + DEFINITIONS
            self.install(node, RELEASED)
        start_all(nodes)
        self.await_green()
        self.travellers = start_travellers(nodes)

    def install(self, node, release, option=""):
        settings, before, after = self.templates[node]
        node.binary, node.settings = release.narud, option + settings
        node.sections = before + release.read_sections() + after

    def await_green(self):
        if self.is_replicated:
            await_settled(self.nodes)
        wait_until(lambda: all(Cluster.sees(node, 2) and is_green(node) for node in self.nodes),
                   SETTLE_SECONDS, "a green cluster")

    def replace(self, node, release, option=""):
        assert node.terminate() == 0
        if self.is_replicated:
            self.travellers.go_on()
        self.install(node, release, option)
        node.start()
        self.await_green()
        self.travellers.go_on()
        check_answers(node, self.ca)
        check_operations(node, self.ca)
        self.write_van(node)
        for van in self.vans:
            assert node.get(f"/v1/devices/{van}/state")["reported"]["load"] == van
            assert node.get(f"/v1/devices/{van}/commands/stop")["guard"].items() >= GUARD.items()

    def write_van(self, node):
        """The node leads the van, so the other release must later read what this one writes."""
        [van] = names_on(node, f"van{len(self.vans)}-")
        self.vans.append(van)
        with contextlib.closing(connect(node, van)) as client:
            for report in ({"speed": 0, "load": van}, {"tyres": [2, None]}, UNMERGEABLE):
                publish_report(client, report)
        send_command(node, van, "stop", guard=GUARD, expires_s=DAY)

    def check_format_is_held(self):
        assert [node.status()["format_version"] for node in self.nodes] == [5] * 3


def expect_no_start(node, words):
    node.log_file.unlink()
    node.launch().expected_to_run = False
    assert node.process.wait(START_SECONDS) == 1 and words in node.log()


@pytest.mark.both_modes
def test_an_upgrade_is_held_back_undone_and_then_completed(is_replicated, servers, join,
                                                           start_travellers):
    with (webhook() as hook, contextlib.closing(Services()) as services,
          stopped_nodes("cluster", "127.0.0.1", hook.settings, services.configure) as (nodes, ca)):
        servers.extend(nodes)
        first, second, third = nodes
        rolling = RollingCluster(nodes, ca, is_replicated, start_travellers)
        write_features(first, ca)
        write_fleet(first, ca, hook)
        write_operations(first, ca)
        write_notes(first, ca, read_notes(ca))

        for release, option in (CURRENT, HOLD), (RELEASED, ""):
            for node in nodes:
                rolling.replace(node, release, option)
                rolling.check_format_is_held()
        for node in nodes:
            rolling.check_format_is_held()  # One released member is enough to hold the version.
            rolling.replace(node, CURRENT)
        await_format(nodes)
        rolling.travellers.go_on()

        assert first.terminate() == 0
        rolling.install(first, RELEASED)
        expect_no_start(first, "later release")
        rolling.install(first, CURRENT)
        first.start()
        rolling.await_green()

        if not is_replicated:
            await_upgradable(nodes)
            assert "the cluster is replicated" in naru(second, "cluster", "upgrade")
            await_settled(nodes)
        wipe(third)
        rolling.travellers.go_on()
        rolling.travellers.finish(is_replicated=is_replicated)
        await_leaders([first.wait_for_ports(), second.wait_for_ports()])
        check_answers(first, ca)
        check_operations(first, ca)
        use_credentials_and_definitions(first, ca)
        use_devices(first, join)
        use_fleet(first, ca, hook, join)
        use_operations(first, ca, services)


def test_nodes_of_both_images_agree_although_only_the_new_one_has_an_acl(found):
    def install(node, release):
        folder = release.source / "deploy/container"
        lines = re.findall(r"(?m)^acl_file .*\n", (folder / "naru.conf").read_text())
        node.binary, node.settings = release.narud, "".join(lines).replace("/etc/naru", str(folder))

    def compared():
        """Each node knows the others' versions from the responses that have their settings."""
        seen = [sorted(each.get("version", "") for each in node.get("/v1/nodes")["nodes"])
                for node in nodes]
        return seen[0] == seen[1] == seen[2] and all(seen[0])

    cluster = Cluster(3)
    nodes = list(cluster.nodes)
    for node in nodes:
        install(node, RELEASED)
    await_settled(await_format(found(cluster).nodes, 5))
    install(nodes[1], CURRENT)
    nodes[1].restart()
    wait_until(compared, SETTLE_SECONDS, "the comparison")
    wait_until(lambda: all(map(is_green, nodes)), SETTLE_SECONDS, "a green cluster")

    nodes[2].binary = CURRENT.narud  # Without an ACL.
    nodes[2].restart()
    wait_until(lambda: "acl_file (only on this node)" in str(nodes[1].status()["problems"]),
               SETTLE_SECONDS, "the difference between two nodes of this release")


def test_a_cluster_at_format_4_serves_while_an_upgraded_node_waits(found, start_travellers):
    hold = "max_format_version 4\n"
    cluster = Cluster(3)
    upgraded, *others = nodes = list(cluster.nodes)
    for node, port in zip(nodes, free_ports(3), strict=True):
        node.binary, node.settings = RELEASED.narud, f"{hold}listener {port} 127.0.0.1"
    await_settled(await_format(found(cluster).nodes, 4))
    awaited = [f"node {number_of(node)}" for node in others]
    travellers = start_travellers(nodes)
    travellers.go_on()

    assert upgraded.terminate() == 0
    upgraded.binary = CURRENT.narud
    expect_no_start(upgraded, "remove max_format_version")
    upgraded.settings = upgraded.settings.removeprefix(hold)
    upgraded.launch()
    wait_until(lambda: "waiting for the cluster" in upgraded.log(), START_SECONDS, "the wait")
    newcomer = cluster.newcomer().launch()
    wait_until(lambda: "another cluster" in newcomer.log(), START_SECONDS, "the refusal")
    await_leaders(others)
    travellers.go_on()
    problems = str(upgraded.get("/v1/nodes")["problems"])
    assert all(words in problems for words in ["format version 4", *awaited]), problems
    assert not upgraded.port_file.exists() and not newcomer.port_file.exists()

    assert (upgraded.terminate(), newcomer.terminate()) == (0, 0)
    upgraded.binary, upgraded.settings = RELEASED.narud, hold + upgraded.settings
    upgraded.start()
    await_settled(await_format(nodes, 4))
    assert len(upgraded.get("/v1/nodes")["nodes"]) == 3
    travellers.go_on()
    travellers.finish(is_replicated=True)
