"""The format version of a cluster rises when every member allows it."""
import pytest

from cluster_actions import LATEST_FORMAT, await_format, naru, number_of
from narud_cluster import Cluster, UnreplicatedCluster
from narud_server import wait_until

HELD = "max_format_version 5"


def formats_of(nodes):
    return {each for node in nodes
            for each in (node.status()["format_version"], node.get("/v1/store")["format"])}


@pytest.mark.parametrize("kind", [Cluster, UnreplicatedCluster])
@pytest.mark.parametrize(("settings", "version"), [("", LATEST_FORMAT), (HELD, 5)])
def test_a_new_cluster_and_a_node_that_joins_begin_at_its_format(found, kind, settings, version):
    cluster = found(kind(3, settings))
    assert formats_of(cluster.nodes) == {version}
    assert formats_of([cluster.newcomer().start()]) == {version}


def test_the_members_show_one_behaviour_and_their_own_options(found):
    [node] = found(Cluster(1, "behaviour 0.4")).nodes
    assert node.get("/v1/nodes")["behaviour_option"] == "0.4"
    assert node.get("/v1/nodes")["behaviour"] == node.status()["behaviour"] == "0.5"


@pytest.mark.both_modes
def test_one_member_holds_the_cluster_back(start_cluster, is_replicated):
    nodes = start_cluster(HELD)
    holder, second, absent = nodes
    numbers = [number_of(node) for node in nodes]

    def await_held_by(node, number):
        wait_until(lambda: node.get("/v1/nodes")["format_held_by"] == [number], 30, "the holder")
    for node in second, absent:
        node.settings = ""
        node.restart()
    for node in nodes:
        await_held_by(node, numbers[0])
    assert formats_of(nodes) == {5}
    own = next(each for each in second.get("/v1/nodes")["nodes"] if each["state"] == "self")
    assert own["version"] not in naru(second, "nodes")
    assert f"\t{own['version']}\n" in naru(second, "nodes", "--wide")

    absent.terminate()  # It could return with an earlier release.
    holder.settings = ""
    holder.restart()
    assert numbers[2] in holder.get("/v1/nodes")["format_held_by"]
    await_held_by(second, numbers[2])
    assert second.status()["format_version"] == 5
    absent.start()
    await_format(nodes)
    absent.crash_and_restart()
    for node in nodes:
        answer = node.get("/v1/nodes")
        assert (answer["format_version"], answer["format_held_by"]) == (LATEST_FORMAT, [])
        assert answer["feature_level"] == (2 if is_replicated else 1)
        assert node.get("/v1/store")["format"] == LATEST_FORMAT
