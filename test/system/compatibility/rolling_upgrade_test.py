"""A cluster of release 2e6de90 is upgraded node by node under load, and then turns on replication.

The stage `upgrade` builds that release's narud from the repository's history.
"""
import contextlib

from cluster_actions import naru
from narud_cluster import Cluster, free_ports
from narud_server import DEFAULT_SECTIONS, ROOT, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import await_balance, await_leaders, await_upgradable, wipe

RELEASED_NARUD = ROOT / "build" / "2e6de90" / "bin" / "narud"


class ReleasedCluster(Cluster):
    replicas_line = ""  # That release does not know the option.


def test_nothing_is_lost_from_the_release_to_a_replicated_cluster(servers, join, start_travellers):
    with contextlib.closing(ReleasedCluster(3, sections=DEFAULT_SECTIONS)) as cluster:
        nodes = cluster.nodes
        servers.extend(nodes)
        current = nodes[0].binary
        for node, port in zip(nodes, free_ports(3), strict=True):
            node.binary = str(RELEASED_NARUD)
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
        await_balance(nodes)
        travellers.go_on()
        wipe(nodes[0])
        travellers.go_on()
        travellers.finish()
        await_leaders(nodes[1:])
        for car in cars:
            assert join(nodes[2], V5, car, **keep(V5)).take(30).payload == b"from the release"
