"""An exactly-once sink stays so when the leaders of replicated lanes change."""
import contextlib
import signal

import pytest

from kafka_checks import await_drained, check, sections, send
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe

CARS = [f"car{number}" for number in range(24)]


def leads(node):
    return any(each["lanes"] for each in node.get("/v1/nodes")["nodes"] if each["state"] == "self")


@pytest.mark.parametrize("fault", [pytest.param("wipe", marks=pytest.mark.smoke), "freeze"])
def test_each_record_is_in_kafka_once(kafka, servers, join, unique, fault):
    topic = kafka.create_topic(unique("failover"))

    def committed():
        return kafka.records(topic, "-X", "isolation.level=read_committed")

    made = ReplicatedCluster(sections=sections(kafka, topic, "exactly_once true"))
    with contextlib.closing(made) as cluster:
        servers.extend(cluster.nodes)
        lost, *others = nodes = cluster.start().nodes
        await_settled(nodes)

        def send_all(numbers):
            client = join(others[0])
            for car in CARS:
                send(client, car, numbers)

        send_all(range(100))
        await_drained(lost)
        # Kafka gets records from a leader that has no majority to commit their offsets.
        kafka.hang()
        try:
            send_all(range(100, 200))
            for node in others:
                node.send_signal(signal.SIGSTOP)
        finally:
            kafka.go_on()
        wait_until(lambda: len(committed()) > 100 * len(CARS) or not leads(lost), 60, "a commit")
        if fault == "wipe":
            wipe(lost)
        else:
            lost.send_signal(signal.SIGSTOP)
        for node in others:
            node.send_signal(signal.SIGCONT)
        await_leaders(others)
        send_all(range(200, 300))
        if fault == "freeze":
            lost.send_signal(signal.SIGCONT)
            await_settled(nodes)
        send_all(range(300, 400))
        await_drained(others[0])
        assert check(committed(), dict.fromkeys(CARS, range(400))) == 0
