"""A new cluster with default settings: its copies, its data directories and what it logs."""

import contextlib
import re
import subprocess

from cluster_actions import naru, run_naru
from narud_cluster import Cluster, UnreplicatedCluster
from narud_server import wait_until
from replicated_cluster import await_leaders, await_settled, wipe


@contextlib.contextmanager
def seeded_nodes(servers, count):
    """Yields nodes that are not started, and that name each other only as seeds."""
    with contextlib.closing(Cluster(count)) as cluster:
        servers.extend(cluster.nodes)
        for node in cluster.nodes:
            node.sections = node.sections.replace("cluster_members", "cluster_seeds")
            node.sections += "stream log\nrule log\nfrom log/#\nto log\n"
        yield cluster.nodes


def launch_waiting(node):
    node.launch()
    wait_until(lambda: run_naru(node, "nodes").returncode == 0, 20, "the socket")


def test_a_cluster_that_init_has_created_outlives_its_first_disk(servers, join):
    with seeded_nodes(servers, 3) as (first, *others):
        launch_waiting(first)
        naru(first, "cluster", "init")
        first.wait_for_ports()
        wait_until(lambda: "needs three nodes" in " ".join(first.status()["problems"]), 30)
        for node in others:
            node.start()
        await_settled([first, *others])
        client = join(first)
        for number in range(20):
            assert client.publish(f"log/{number}", "x", 1).code < 0x80
        wipe(first)
        await_leaders(others)
        assert len(others[0].records("log")) == 20


def test_one_copy_has_a_warning_unless_the_configuration_asks_for_it(found):
    [node] = found(UnreplicatedCluster(1)).nodes
    assert node.status()["warnings"] == []
    node.sections = node.sections.replace("cluster_replicas 1\n", "")
    node.restart()
    [warning] = node.status()["warnings"]
    assert "naru cluster upgrade" in warning and "cluster_replicas 1" in warning
    assert node.status()["cluster"]["replicated"] is False


def test_a_second_node_leaves_the_data_directory_of_a_waiting_one_alone(servers):
    with seeded_nodes(servers, 2) as (first, second):
        launch_waiting(first)
        files = sorted(first.data.iterdir())
        second.write_config()
        command = [second.binary, "-c", second.config_file, "--data", first.data]
        done = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
        assert done.returncode == 1 and "persistence_location" in done.stderr
        assert sorted(first.data.iterdir()) == files


def test_the_log_of_a_waiting_node_has_the_whole_remedy(servers):
    with seeded_nodes(servers, 1) as [node]:
        node.launch()
        line = wait_until(lambda: re.search("waiting for the cluster.*\n", node.log()), 30)[0]
        assert "naru cluster init" in line and not line.endswith('..."\n')
