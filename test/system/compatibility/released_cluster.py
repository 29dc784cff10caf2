"""Waits for a replicated cluster whose nodes may run an earlier release."""
from narud_server import wait_until
from replicated_cluster import SETTLE_SECONDS, await_leaders, lead_equal_shares, replication_of


def await_released_cluster(nodes):
    """Before 0.4.0, `cluster.state` is missing, or is `healthy` while leaders have yet to move."""
    def is_green(node):
        return (replication_of(node) or {}).get("settled") and node.status()["health"] == "green"
    wait_until(lambda: all(map(is_green, nodes)) and lead_equal_shares(nodes), SETTLE_SECONDS,
               "all replicas, and equal shares of leaders")
    await_leaders(nodes)
