"""`naru clients explain` reports a full queue, and the messages that a session has lost."""
import pytest

from cluster_actions import naru
from narud_server import wait_until
from raw_mqtt import V5, keep


def park(join, node, client_id, **options):
    client = join(node, V5, client_id, **(keep(V5) | options))
    client.subscribe(f"{client_id}/#", 1)
    client.disconnect()
    wait_until(lambda: not node.get(f"/v1/clients/{client_id}")["connected"])


def explain(node, client_id):
    return naru(node, "clients", "explain", client_id)


@pytest.mark.both_modes
def test_explain_counts_the_drops_of_each_session(start_cluster, join):
    nodes = start_cluster("max_queued_messages 5\ndefault_message_expiry late/# 1s")
    sender = join(nodes[1])
    for client_id, count in ("full", 9), ("late", 3), ("fine", 4):
        park(join, nodes[0], client_id)
        for _ in range(count):
            sender.publish(f"{client_id}/x", b"x", 1)
    wait_until(lambda: ": 3 expired." in explain(nodes[0], "late"), 60)
    for node in nodes:
        said = explain(node, "full")
        assert "Its queue is full" in said and "in memory only" in said
        assert "the last at 20" in said and ": 4 because the queue was full." in said
        assert "full" not in explain(node, "late") and "dropped" not in explain(node, "fine")
    park(join, nodes[0], "full", clean=True)
    assert "dropped" not in explain(nodes[0], "full")
