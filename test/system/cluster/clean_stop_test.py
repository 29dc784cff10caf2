"""After a replicated lane's leader stops cleanly, the next leader knows what was sent."""

import contextlib

import pytest

from cluster_actions import names_on
from narud_server import let_pass
from raft_node import RaftNode
from raw_mqtt import V5, Kind, keep
from replicated_cluster import await_leaders

EXPIRY_SECONDS = 1


@pytest.fixture
def node(servers):
    with contextlib.closing(RaftNode("shards 2")) as made:
        servers.append(made)
        yield made.start()


def fill_window(node, join, name):
    """Returns a client and its unacknowledged message. Two more messages wait in its queue."""
    properties = {"session_expiry_interval": 600, "receive_maximum": 1}
    client = join(node, V5, name, clean=False, properties=properties)
    client.subscribe(name, 2)
    publisher = join(node, V5)
    publisher.publish(name, b"sent", 2)
    publisher.publish(name, b"late", 2, properties={"message_expiry_interval": EXPIRY_SECONDS})
    publisher.publish(name, b"unsent", 2)
    return client, client.expect(Kind.PUBLISH)


def take_two(client):
    return [(message.payload, message.dup) for message in (client.take(), client.take())]


def test_an_unsent_qos2_message_expires_across_a_restart(node, join):
    fill_window(node, join, "car")
    node.restart()
    let_pass(EXPIRY_SECONDS + 1.1)
    assert take_two(join(node, V5, "car", **keep(V5))) == [(b"sent", True), (b"unsent", False)]


def test_what_is_sent_after_the_restart_is_repeated_after_a_crash(node, join):
    fill_window(node, join, "car")
    node.restart()
    let_pass(EXPIRY_SECONDS + 1.1)
    car = join(node, V5, "car", **keep(V5))
    assert [car.expect(Kind.PUBLISH).payload for _ in range(2)] == [b"sent", b"unsent"]
    join(node, V5).publish("car", b"newer", 2)
    assert car.expect(Kind.PUBLISH).payload == b"newer"
    node.crash_and_restart()
    car = join(node, V5, "car", **keep(V5))
    assert [car.take().dup for _ in range(3)] == [True] * 3


def test_an_unsent_qos2_message_expires_under_the_next_leader(start_cluster, join):
    leader, *others = start_cluster("shards 2")
    local, remote = names_on(leader, "car", 2)
    fill_window(leader, join, local)
    staying, held = fill_window(others[0], join, remote)
    assert leader.terminate() == 0
    await_leaders(others)
    let_pass(EXPIRY_SECONDS + 1.1)
    returned = join(others[1], V5, local, **keep(V5))
    assert take_two(returned) == [(b"sent", True), (b"unsent", False)]
    staying.acknowledge(held)
    assert staying.take().payload == b"unsent"
