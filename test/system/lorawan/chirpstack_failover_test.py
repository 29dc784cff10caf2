"""When a node dies under load, no uplink is lost or repeated, and no downlink is repeated."""

import contextlib

import pytest

from chirpstack import COMMANDS, SECTIONS, emit, event, new_eui, take_downlink
from cluster_actions import lane_of, naru, number_of
from command_devices import await_command, send_command
from narud_server import wait_until
from raw_mqtt import V5, Kind, keep
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe

SETTINGS = "chirpstack true\nshards 1"
RULES = f"{SECTIONS}stream downlinks\nrule downlinks\nfrom +/+/+/+/command/down\nto downlinks\n"


class NetworkServer:
    """Has a downlink pending and uplinks in flight when the node is killed, and then resends."""

    def __init__(self, node, join, eui):
        self.join, self.eui = join, eui
        self.devices = [eui, *(new_eui() for _ in range(9))]
        self.uplinks = [event("up", each, f_cnt=n) for n in range(1, 21) for each in self.devices]
        client = join(node, V5, "chirpstack", **keep(V5))
        client.subscribe(COMMANDS, 1)
        emit(client, "join", eui)
        send_command(node, eui, "a", payload={"fPort": 1, "data": ""})
        self.downlink = take_downlink(client, eui)
        emit(client, "txack", eui, queue_item_id=self.downlink.id)
        for message in self.uplinks:
            client.publish_unanswered(*message)
        self.acknowledged = 50
        for _ in range(self.acknowledged):
            assert client.await_kind(Kind.PUBACK).code == 0

    def finish(self, node):
        client = self.join(node, V5, "chirpstack", **keep(V5))
        for message in self.uplinks[self.acknowledged :]:
            assert client.publish(*message, 1).code == 0
        emit(client, "ack", self.eui, queue_item_id=self.downlink.id, acknowledged=True)
        await_command(node, self.eui, "a", "succeeded")
        last = [emit(client, "up", each, f_cnt=21) for each in self.devices]
        for device, (topic, final) in zip(self.devices, last, strict=True):
            expected = [payload for each, payload in self.uplinks if each == topic] + [final]

            def stored(key=device):
                return [
                    each["payload"] for each in node.records("uplinks", f"from=earliest&key={key}")
                ]

            wait_until(lambda wanted=final: wanted in stored(), 30, "the last uplink")
            assert stored() == expected
        assert len(node.records("downlinks", f"from=earliest&key={self.eui}")) == 1


def test_a_crash(start_broker, join):
    broker = start_broker(SETTINGS, RULES)
    server = NetworkServer(broker, join, new_eui())
    broker.crash_and_restart()
    server.finish(broker)
    broker.terminate()
    naru(broker, "store", "check", "--data", broker.data)


@pytest.mark.parametrize("is_connected_there", [False, True])
def test_a_failover(join, servers, is_connected_there):
    with contextlib.closing(ReplicatedCluster(3, SETTINGS, RULES)) as cluster:
        servers.extend(cluster.nodes)
        await_settled(cluster.start().nodes)
        eui = new_eui()
        number = cluster.nodes[0].get("/v1/lanes")["lanes"][lane_of(eui)]["node"]
        leader, *others = sorted(cluster.nodes, key=lambda node: number_of(node) != number)
        server = NetworkServer(leader if is_connected_there else others[0], join, eui)
        wipe(leader)
        await_leaders(others)
        server.finish(others[1])
