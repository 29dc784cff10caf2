"""A source in a cluster commits no record that the sessions on another node have missed."""
import contextlib

import pytest

from cluster_actions import names_on
from narud_server import wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled


@pytest.mark.unreplicated
def test_a_source_waits_for_the_subscriptions_of_all_nodes(kafka, start_cluster, join, unique):
    topic = kafka.create_topic(unique("orders"), 1)
    first, *others = start_cluster()
    [name] = names_on(others[0], "car")
    car = join(others[0], V5, name, **keep(V5))
    car.subscribe("inbox", 1)
    car.disconnect()
    for node in first, *others:
        node.kill9()
    kafka.write(topic, [("car", "unlock")])
    first.sections += (f"source kafka orders\nbrokers {kafka.address}\nfrom {topic}\n"
                       f"group {topic}\nto inbox\n")
    first.start()

    def has_read():
        [source] = first.get("/v1/sinks")["sources"]
        return source["published"] or "other nodes" in str(source)

    wait_until(has_read, 60, "the source's first attempt")
    for node in others:
        node.start()
    assert join(others[0], V5, name, **keep(V5)).take(60).payload == b"unlock"


def test_a_node_without_a_majority_leaves_the_consumer_group(kafka, servers, unique):
    topic = kafka.create_topic(unique("orders"), 6)
    source = (f"source kafka orders\nbrokers {kafka.address}\nfrom {topic}\ngroup {topic}\n"
              "session_timeout 6s\nto inbox\n")
    with contextlib.closing(ReplicatedCluster(sections=source)) as cluster:
        servers.extend(cluster.nodes)
        await_settled(cluster.start().nodes)
        survivor, *lost = cluster.nodes

        def own_source():
            return survivor.get("/v1/sinks?local=true")["sources"][0]

        for node in lost:
            node.kill9()
        wait_until(lambda: "majority" in own_source()["last_error"], 30, "the source's stop")
        for node in lost:
            node.start()
        await_settled(cluster.nodes)

        def reads_again():
            kafka.write(topic, [(f"car{number}", "unlock") for number in range(30)])
            return own_source()["published"]

        wait_until(reads_again, 60, "the node's share of the records")
