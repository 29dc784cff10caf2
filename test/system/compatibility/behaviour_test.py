"""An upgraded store keeps its behaviour until the operator sets the option."""
import contextlib
import subprocess

import pytest
from cluster_actions import LATEST_FORMAT, await_behaviour, await_format, naru, number_of, restore
from feature_fixture import KINDS, opened_archive
from format_5_fixture import FORMAT_5_STEM
from narud_cluster import Cluster, UnreplicatedCluster
from narud_server import Server, narud_binary, wait_until
from release_files import RELEASES_DIRECTORY, unpack
from replicated_cluster import ReplicatedCluster, await_settled, wipe

KEPT = {"2e6de90": "0.3", "2269cbe4": "0.3", "2790be1f": "0.3", "a3f06db6": "0.4"}


def behaviour_of(node):
    return node.status()["behaviour"]


def reload_with(node, settings):
    node.settings = settings
    node.write_config()
    naru(node, "config", "reload")


@pytest.fixture
def released_store(servers):
    """released_store(release, settings) starts the current build on that release's store."""
    with contextlib.ExitStack() as stack:
        def start(release, settings=""):
            servers.append(stack.enter_context(contextlib.closing(Server(settings, ""))))
            unpack(release, "data", servers[-1].data)
            return servers[-1].start()
        yield start


@pytest.mark.parametrize("settings", ["", "max_format_version 2", "max_format_version 4"])
def test_a_new_store_has_the_newest(start_broker, settings):
    node = start_broker(settings)
    for _ in range(2):
        assert behaviour_of(node) == "0.5"
        node.crash_and_restart()
        node.settings = ""
    assert behaviour_of(node) == "0.5" and "behaviour_kept" not in node.log()


@pytest.mark.parametrize("settings", ["", "max_format_version 4"])
@pytest.mark.parametrize("release", KEPT)
def test_an_upgraded_store_keeps_its_own(released_store, release, settings, tmp_path):
    node = released_store(release, settings)
    assert "behaviour_kept" in node.log()
    node.settings = ""
    node.crash_and_restart()
    status = node.status()
    assert (status["behaviour"], status["format_version"]) == (KEPT[release], LATEST_FORMAT)
    assert status["warnings"] == []
    naru(node, "store", "backup", tmp_path / "backup")
    assert behaviour_of(restore(node, tmp_path / "backup")) == KEPT[release]


@pytest.mark.parametrize("held", ["", "max_format_version 4\n"])
def test_the_option_changes_it_for_good(released_store, held):
    node = released_store("a3f06db6", held)
    reload_with(node, f"{held}behaviour 0.3")
    assert behaviour_of(node) == "0.3" and "behaviour_changed" in node.log()
    for line in "behaviour 0.5", "":
        node.settings = held + line
        assert behaviour_of(node.crash_and_restart()) == "0.5"


def test_the_flag_and_its_variable_replace_the_option(start_broker, monkeypatch):
    monkeypatch.setenv("NARU_BEHAVIOUR", "0.3")
    assert behaviour_of(start_broker("behaviour 0.4")) == "0.3"
    for value, status, text in ("0.4", 0, "behaviour 0.4"), ("0.6", 2, "one of 0.3, 0.4, 0.5"):
        done = subprocess.run([narud_binary(), "--behaviour", value, "--dump"], text=True,
                              capture_output=True, check=False)
        assert done.returncode == status and text in done.stdout + done.stderr


@pytest.mark.parametrize("release", ["2269cbe4", "2790be1f", "a3f06db6"])
def test_an_upgraded_cluster_keeps_its_own(release, servers):
    with opened_archive(RELEASES_DIRECTORY / release / "features", "cluster", servers):
        await_format(servers)
        assert [behaviour_of(node) for node in servers] == [KEPT[release]] * 3
        assert behaviour_of(servers[0].crash_and_restart()) == KEPT[release]


@pytest.mark.parametrize("kind", KINDS)
def test_a_store_of_format_5_has_its_record(kind, servers):
    with opened_archive(FORMAT_5_STEM, kind, servers) as (node, _):
        assert (behaviour_of(node), node.status()["format_version"] >= 5) == ("0.4", True)


@pytest.mark.parametrize("kind", [Cluster, UnreplicatedCluster])
def test_a_cluster_changes_once_all_members_have_the_option(found, kind):
    cluster = found(kind(3))
    *early, last = nodes = list(await_format(cluster.nodes))
    for node in early:
        reload_with(node, "behaviour 0.4")
    for node in early:
        wait_until(lambda node=node: any(f"Waiting for node {number_of(last)} (" in each
                                         for each in node.get("/v1/nodes")["own_warnings"]), 30)
    assert [behaviour_of(node) for node in nodes] == ["0.5"] * 3
    reload_with(last, "behaviour 0.4")
    await_behaviour(nodes, "0.4")
    assert early[0].get("/v1/nodes")["own_warnings"] == []

    for node in nodes:
        reload_with(node, "")
    newcomer = cluster.newcomer()
    newcomer.settings = "behaviour 0.3"
    newcomer.start()
    wait_until(lambda: any("0.4 stays in force" in each for each in newcomer.status()["warnings"]),
               60, "the warning")
    await_behaviour(cluster.nodes, "0.4")


def test_it_outlives_a_lost_disk_and_is_in_the_clusters_backup(start_cluster, found, tmp_path):
    nodes = await_behaviour(await_format(start_cluster("behaviour 0.3")), "0.3")
    for node in nodes:
        reload_with(node, "")
    naru(nodes[1], "cluster", "backup", tmp_path / "backup")
    wipe(nodes[0])
    nodes[0].start()
    await_settled(nodes)
    await_behaviour(nodes, "0.3")
    for node in nodes:
        node.kill9()

    restored = ReplicatedCluster(1)
    naru(nodes[0], "cluster", "restore", tmp_path / "backup", "--data", restored.nodes[0].data)
    await_behaviour(found(restored).nodes, "0.3")


def test_a_single_node_brings_it_into_its_cluster(released_store, found):
    single = released_store("a3f06db6")
    assert single.terminate() == 0
    cluster = ReplicatedCluster(1)
    single.data.replace(cluster.nodes[0].data)
    found(cluster)
    cluster.newcomer().start()
    await_behaviour(cluster.nodes, "0.4")
