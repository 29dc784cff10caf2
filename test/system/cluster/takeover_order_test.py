"""What a stalled node still holds of a connection never follows the client's newer reports."""
import json
import signal

import pytest

from cluster_actions import names_on
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5, Kind, keep, publish_packet
from replicated_cluster import await_leaders, pin_leaders


@pytest.mark.parametrize("client_id", ["CAR", pytest.param("gateway", marks=pytest.mark.long)])
def test_a_stalled_node_stores_no_old_report_after_a_newer_one(start_cluster, join, client_id):
    stalled, other, leader = start_cluster("shards 1", DEFAULT_SECTIONS)
    (car,) = names_on(leader, "car")
    client_id, topic = client_id.replace("CAR", car), f"vehicles/{car}/telemetry"
    old = join(stalled, V5, client_id, **keep(V5))
    assert old.publish(topic, "1", 1).code == 0

    leader.send_signal(signal.SIGSTOP)
    before = stalled.counter("publishes_in")
    packet_id = old.publish_unanswered(topic, "2")
    wait_until(lambda: stalled.counter("publishes_in") > before, what="the publish")
    stalled.send_signal(signal.SIGSTOP)
    try:
        leader.crash_and_restart()  # It loses the publish, which only the stalled node has now.
        pin_leaders([other, leader])
        new = join(other, V5, client_id, **keep(V5))
        new.send(publish_packet(topic, "2", 1, packet_id, dup=True))
        assert new.await_ack(Kind.PUBACK, packet_id).code == 0
        assert new.publish(topic, "3", 1).code == 0
    finally:
        stalled.send_signal(signal.SIGCONT)
    await_leaders([stalled, other, leader])
    assert join(stalled).publish(topic, "4", 1).code == 0  # It follows what that node has resent.

    stored = [json.loads(each["payload"]) for each in other.records("telemetry")]
    assert stored == sorted(stored) and set(stored) == {1, 2, 3, 4}
