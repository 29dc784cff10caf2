"""Load balancers before a cluster, with the configurations of deploy/examples as they are but for
addresses: clients come in by any node, under their own addresses, and by another when one dies."""
import pytest

from balancer_examples import BALANCERS, balanced_cluster
from narud_cluster import NODES
from narud_server import wait_until
from raw_mqtt import V5, Client, Closed, keep
from replicated_cluster import await_leaders

pytestmark = pytest.mark.both_modes


@pytest.fixture(params=BALANCERS)
def balanced(request, is_replicated, servers, tmp_path):
    """A cluster and the port of a balancer before it."""
    with balanced_cluster(request.param, is_replicated, servers, tmp_path) as made:
        yield made


def come_in(port, name):
    """Whichever node it is given to; None where that one is just going."""
    try:
        client = Client(port, V5)
        client.connect(name, **keep(V5))
    except (Closed, OSError):
        return None
    return client


def test_clients_are_spread_and_find_their_sessions_again(balanced, is_replicated, unique):
    cluster, port = balanced
    names = [unique("car") for _ in range(12)]
    clients = {name: wait_until(lambda n=name: come_in(port, n), 20, "a way in") for name in names}
    spread = [node.status()["connections"] for node in cluster.nodes]
    assert sum(spread) == len(names) and min(spread) > 0, spread
    for name, client in clients.items():
        client.subscribe(f"to/{name}", 1)
        own = "{}:{}".format(*client.socket.getsockname())
        assert cluster.nodes[0].get(f"/v1/clients/{name}")["address"] == own
    dead = cluster.nodes[2]
    dead.kill9()
    wait_until(lambda: cluster.sees(cluster.nodes[0], NODES - 2), 10, "the loss")
    if is_replicated:
        await_leaders(cluster.nodes[:2])
    for name in names:
        if not is_replicated and cluster.nodes[0].api("GET", f"/v1/clients/{name}")[0] == 503:
            continue  # Its session waits for the node that is away.
        again = wait_until(lambda n=name: come_in(port, n), 20, "another way in")
        assert again.connack.session_present
        again.publish(f"to/{name}", "still there", 1)
        assert again.take().payload == b"still there"
