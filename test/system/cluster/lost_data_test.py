"""Acknowledged messages survive lane moves, restores, removed nodes and pauses, or are counted."""
import json
import os
import signal

import pytest

from cluster_actions import await_links, groups_on, lane_of, names_on, naru, number_of, restore
from narud_cluster import Cluster
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5, Kind, ack_packet, keep, let_quiet

pytestmark = pytest.mark.unreplicated


def publish(client, topic, numbers, qos=1):
    for number in numbers:
        assert client.publish(topic, str(number).encode(), qos).code < 0x80


def numbers_in(messages):
    return [int(message.payload) for message in messages]


def take(client, count):
    return numbers_in(client.take(30) for _ in range(count))


def offline_session(join, node, client_id, topic):
    client = join(node, V5, client_id, **keep(V5))
    client.subscribe(topic, 1)
    client.disconnect()


def kill(lost, others):
    number = number_of(lost)
    lost.kill9()
    await_links(others)
    return number


def pause(node):
    node.send_signal(signal.SIGSTOP)
    os.waitpid(node.process.pid, os.WUNTRACED)  # Until every thread has stopped.


def dropped(nodes, cause):
    return sum(node.status()["counters"].get(f"dropped_{cause}", 0) for node in nodes)


def test_a_lane_that_moves_away_and_back_keeps_its_queues(start_cluster, join):
    nodes = start_cluster("write_buffer 2M\nshards 1")
    home, other, _ = nodes
    moved, *rest = names_on(home, "car", 20)
    staying, bulk = [name for name in rest if lane_of(name) != lane_of(moved)][:2]
    offline_session(join, home, moved, "cars/#")
    offline_session(join, home, staying, "cars/both")
    offline_session(join, home, bulk, "bulk")
    publisher = join(home, V5, names_on(home, "publisher")[0])
    publish(publisher, "cars/one", range(10))
    publish(publisher, "cars/both", [10])
    naru(home, "lanes", "move", lane_of(moved), "--to", number_of(other))
    for _ in range(40):
        publisher.publish("bulk", b"x" * 100_000, 1)
    wait_until(lambda: home.get("/v1/store")["journal"]["first"] > 10, 30, "a flush")
    naru(home, "lanes", "move", lane_of(moved), "--to", number_of(home))
    home.restart()
    await_links(nodes)
    assert home.session(moved)["queued"] == 11
    assert take(join(home, V5, moved, **keep(V5)), 11) == list(range(11))


def test_a_restored_node_loses_no_new_message(start_cluster, join, tmp_path):
    nodes = start_cluster("shards 1")
    receiver, _, restored = nodes
    [car] = names_on(receiver, "car")
    [publisher] = names_on(restored, "publisher")
    offline_session(join, receiver, car, "news")
    naru(restored, "store", "backup", tmp_path / "backup")
    restored.restart()
    sent = 0
    for count in 10, 15, 15:  # The second restore from one backup must not repeat the first.
        if sent:
            restore(restored, tmp_path / "backup")
        await_links(nodes)
        assert receiver.terminate() == 0
        await_links(nodes[1:])
        publish(join(restored, V5, publisher), "news", range(sent, sent + count))
        sent += count
        receiver.start()
        wait_until(lambda: restored.status()["spooled_messages"] == 0, 30, "an empty spool")
        assert receiver.session(car)["queued"] == sent
    assert take(join(receiver, V5, car, **keep(V5)), sent) == list(range(sent))


def test_a_node_that_is_restored_right_after_a_crash_loop_rejoins(start_cluster, tmp_path):
    """Each start counts up the node's incarnation, which the backup does not know."""
    nodes = start_cluster("shards 1")
    naru(nodes[0], "store", "backup", tmp_path / "backup")
    for _ in range(10):
        nodes[0].crash_and_restart()
    for _ in range(2):
        await_links(nodes)
        restore(nodes[0], tmp_path / "backup")
    await_links(nodes)


@pytest.mark.parametrize("heirs_restart", [False, True])
def test_consumers_and_sinks_get_all_new_records_after_forget(start_cluster, join, tmp_path,
                                                              heirs_restart):
    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}\nrotate_after 1s\n"
    *others, lost = start_cluster("", DEFAULT_SECTIONS + sink)
    node, [key] = others[0], names_on(lost, "car")
    [consumer] = names_on(node, "reader")
    topic, path = f"vehicles/{key}/telemetry", "/v1/streams/telemetry"

    def archived():
        files = [file for file in tmp_path.rglob("*.ndjson") if not file.name.startswith(".")]
        return [json.loads(line) for file in files for line in file.read_text().splitlines()]

    publish(join(node, V5), topic, range(10))
    old = node.get(f"{path}/records")
    assert node.api("PUT", f"{path}/consumers/{consumer}", {"cursor": old["cursor"]})[0] == 200
    wait_until(lambda: len(archived()) == 10, 30, "the first file")
    naru(node, "nodes", "--forget", kill(lost, others))
    for heir in others if heirs_restart else []:
        wait_until(lambda heir=heir: len(heir.get("/v1/nodes")["nodes"]) == 2, 30, "the removal")
        heir.crash_and_restart()
    await_links(others)
    publish(join(node, V5), topic, range(10, 25))

    [listed] = node.get(f"{path}/consumers")["consumers"]
    assert (listed["lag"], listed["lost"]) == (15, 0)
    new = node.get(f"{path}/records?consumer={consumer}")
    assert [int(record["payload"]) for record in new["records"]] == list(range(10, 25))
    assert "lost" not in new
    assert new["records"][0]["sequence"] > old["records"][-1]["sequence"]
    assert node.get("/v1/streams")["streams"][0]["records"] == 15
    wait_until(lambda: len(archived()) == 25, 30, "the second file")
    assert len({(line["lane"], line["offset"]) for line in archived()}) == 25
    assert node.get("/v1/sinks")["sinks"][0]["lost"] == 0


def test_forget_delivers_the_spooled_jobs_of_shared_subscriptions(start_cluster, join):
    *others, lost = start_cluster("shards 2")
    groups = groups_on(lost, "jobs", 6)
    workers = [join(others[n % 2], V5) for n in range(len(groups))]
    for worker, group in zip(workers, groups, strict=True):
        worker.subscribe(group, 1)
    number = kill(lost, others)
    publisher = join(others[0], V5)
    publish(publisher, "jobs", range(3))
    assert others[0].api("DELETE", f"/v1/nodes/{number}")[0] == 200
    publish(publisher, "jobs", [3])
    for worker in workers:
        assert numbers_in(worker.take_until(b"3", 30)) == [0, 1, 2]
    assert dropped(others, "node_removed") == 0


def test_forget_counts_the_messages_for_lost_sessions(start_cluster, join):
    *others, lost = start_cluster()
    node = others[0]
    offline_session(join, node, names_on(lost, "car")[0], "news")
    exact = join(node, V5, names_on(node, "publisher")[0], **keep(V5))
    number = kill(lost, others)
    publish(join(node, V5), "news", range(4))  # These wait in the spool.
    packet_id = exact.publish_unanswered("news", b"4", 2)  # This waits in its publisher's session.
    exact.await_ack(Kind.PUBREC, packet_id)
    watcher = join(node, V5)
    watcher.subscribe("news", 0)
    exact.send(ack_packet(Kind.PUBREL, packet_id))
    assert watcher.take(30).payload == b"4"
    naru(node, "nodes", "--forget", number)
    exact.await_kind(Kind.PUBCOMP, 30)
    wait_until(lambda: dropped(others, "node_removed") == 5, 30, "five counted drops")


def test_a_subscriber_that_missed_messages_is_disconnected(start_cluster, join):
    nodes = start_cluster("shards 2")
    *others, paused = nodes
    missing, best_effort, unconcerned = (join(paused, V5) for _ in range(3))
    missing.subscribe("news", 1)
    best_effort.subscribe("news", 0)
    unconcerned.subscribe("other", 1)
    elsewhere = join(others[1], V5)
    elsewhere.subscribe("news", 1)
    publisher = join(others[0], V5)
    publish(publisher, "news", [0])
    assert take(missing, 1) == [0]
    pause(paused)
    try:
        wait_until(lambda: Cluster.sees(others[0], 1), 30, "the loss of the link")
        publish(publisher, "news", range(1, 14))
    finally:
        paused.send_signal(signal.SIGCONT)
    await_links(nodes)
    missing.expect_refusal(0x89)
    assert dropped([paused], "node_unreachable") == 13
    publish(publisher, "news", [14])
    assert take(elsewhere, 15) == list(range(15))
    assert numbers_in(let_quiet(best_effort)) == [0, 14]
    assert not let_quiet(unconcerned)


def test_an_unconfirmed_message_disconnects_its_subscriber(start_cluster, join):
    """The publisher's node gives the link up, and cannot know whether the message arrived."""
    nodes = start_cluster()
    subscriber = join(nodes[2], V5)
    subscriber.subscribe("news", 1)
    publisher = join(nodes[0], V5)
    pause(nodes[2])
    try:
        publisher.publish_unanswered("news", b"1", 1)
        publisher.await_kind(Kind.PUBACK, 30)
        wait_until(lambda: Cluster.sees(nodes[0], 1), 30, "the loss of the link")
    finally:
        nodes[2].send_signal(signal.SIGCONT)
    subscriber.expect_refusal(0x89, wait=30)
