"""A replicated cluster survives the loss of any node and its disk, with no operator's action."""
import contextlib
import os
import shutil
import signal

import pytest

from cluster_actions import groups_on, lane_of, names_on, naru, number_of, restore
from command_devices import send_command
from narud_cluster import Cluster, UnreplicatedCluster, free_ports
from narud_server import DEFAULT_SECTIONS, let_pass, wait_until
from raw_mqtt import (
    V5,
    Closed,
    Kind,
    Will,
    ack_packet,
    keep,
    let_quiet,
    publish_packet,
    subscribe_packet,
    unsubscribe_packet,
)
from replicated_cluster import (
    ReplicatedCluster,
    lead_equal_shares,
    await_settled,
    await_leaders,
    await_upgradable,
    replication_of,
    wipe,
)

TELEMETRY = "vehicles/{}/telemetry"


@pytest.fixture
def cluster(found):
    made = found(ReplicatedCluster())
    await_settled(made.nodes)
    return made


@pytest.fixture
def nodes(cluster):
    return cluster.nodes


def publish(client, topic, numbers, qos=1, size=0):
    for number in numbers:
        assert client.publish(topic, str(number).encode().ljust(size), qos).code < 0x80


def take(client, count):
    return [int(client.take(30).payload) for _ in range(count)]


def sleep(join, node, client_id, topic, qos=1):
    """Leaves an offline session with this subscription."""
    client = join(node, V5, client_id, **keep(V5))
    client.subscribe(topic, qos)
    client.disconnect()


def wake(join, node, client_id):
    client = join(node, V5, client_id, **keep(V5))
    assert client.connack.session_present
    return client


def stream_numbers(node, key):
    return [int(each["payload"]) for each in node.records("telemetry") if each["key"] == key]


def test_a_new_cluster_keeps_every_lane_on_three_nodes(nodes):
    answer = nodes[0].get("/v1/nodes")
    assert answer["feature_level"] == 2
    assert [each["replicas"] for each in answer["nodes"]] == [256] * 3
    lanes = nodes[1].get("/v1/lanes")["lanes"]
    assert all(each["replicas"] == each["in_sync"] == [1, 2, 3] for each in lanes)


@pytest.mark.smoke
@pytest.mark.parametrize("qos", [1, 2])
def test_sessions_streams_and_commands_outlive_their_node(nodes, join, qos):
    lost, *others = nodes
    car, sleeper = names_on(lost, "car", 2)
    sleep(join, lost, car, "news", qos)
    sleep(join, lost, sleeper, f"vehicles/{sleeper}/commands/#")
    publisher = join(lost, V5)
    publish(publisher, "news", range(20), qos)
    publish(publisher, TELEMETRY.format(car), range(20), qos)
    publisher.publish("state", b"kept", 1, retain=True)
    command = {"id": "c1", "name": "unlock"}
    assert others[0].api("POST", f"/v1/devices/{sleeper}/commands", command)[0] == 201
    wipe(lost)
    await_leaders(others)
    publisher = join(others[0], V5)
    publish(publisher, "news", range(20, 30), qos)
    publish(publisher, TELEMETRY.format(car), range(20, 30), qos)
    reader = wake(join, others[1], car)
    assert take(reader, 30) == list(range(30))
    assert let_quiet(reader) == []
    assert stream_numbers(others[1], car) == list(range(30))
    assert b'"unlock"' in wake(join, others[0], sleeper).take().payload
    publisher.subscribe("state", 1)
    assert publisher.take().payload == b"kept"
    assert others[0].status()["health"] == "red"


def test_publishes_in_flight_are_stored_once_and_their_client_stays(nodes, join):
    frozen, here, there = nodes
    [car] = names_on(frozen, "car")
    sleep(join, here, car, "news")
    publisher = join(here, V5, names_on(here, "publisher")[0], **keep(V5))
    sent = []
    for number in range(200):
        if number == 100:
            frozen.send_signal(signal.SIGSTOP)
        sent.append(publisher.publish_unanswered("news", str(number).encode()))
    for packet_id in sent:
        answer = publisher.await_kind(Kind.PUBACK, 30)
        assert (answer.packet_id, answer.code) == (packet_id, 0)
    frozen.send_signal(signal.SIGCONT)
    await_settled(nodes)
    reader = wake(join, there, car)
    assert take(reader, 200) == list(range(200))
    assert let_quiet(reader) == []


@pytest.mark.parametrize("qos", [1, 2])
def test_a_subscriber_stays_connected_and_gets_nothing_twice(nodes, join, qos):
    lost, here, there = nodes
    car, leaving = names_on(lost, "car", 2)
    reader = join(here, V5, car, **keep(V5))
    reader.subscribe("news", qos)
    with_will = join(here, V5, leaving, will=Will("gone", qos=1))
    publisher = join(there, V5)
    publisher.subscribe("gone", 1)
    publish(publisher, "news", range(50), qos)
    assert take(reader, 45) == list(range(45))  # The others are in flight.
    wipe(lost)
    publish(publisher, "news", range(50, 100), qos)
    assert take(reader, 55) == list(range(45, 100))
    assert let_quiet(reader) == []
    with_will.publish("alive", b"", 1)
    assert let_quiet(publisher) == []
    with_will.close()
    assert publisher.take(30).payload == b"gone"


def test_requests_that_a_frozen_leader_leaves_unanswered_reach_the_next(nodes, join):
    frozen, here, there = nodes
    [car] = names_on(frozen, "car")
    reader = join(there, V5)
    reader.subscribe("up", 2)
    client = join(here, V5, car, **keep(V5))
    client.subscribe("old", 1)
    stored = client.publish_unanswered("up", b"1", 2)
    client.await_ack(Kind.PUBREC, stored)
    frozen.send_signal(signal.SIGSTOP)
    os.waitpid(frozen.process.pid, os.WUNTRACED)
    client.send(ack_packet(Kind.PUBREL, stored) + publish_packet("up", b"2", 2, 100, version=V5) +
                unsubscribe_packet(101, ["old"], V5) + subscribe_packet(102, [("new", 1)], V5))
    answers = {(answer.kind, answer.packet_id) for answer in (client.receive(30) for _ in range(4))}
    assert answers == {(Kind.PUBCOMP, stored), (Kind.PUBREC, 100), (Kind.UNSUBACK, 101),
                       (Kind.SUBACK, 102)}
    client.send(ack_packet(Kind.PUBREL, 100))
    assert client.await_ack(Kind.PUBCOMP, 100).code == 0
    assert take(reader, 2) == [1, 2]
    frozen.send_signal(signal.SIGCONT)
    await_settled(nodes)
    publisher = join(there, V5)
    publish(publisher, "old", [3])
    publish(publisher, "new", [4])
    assert take(client, 1) == [4]
    assert let_quiet(client) == let_quiet(reader) == []


def test_a_completed_pubrel_is_not_answered_again_after_a_handover(nodes, join):
    here, there, _ = nodes
    [car] = names_on(here, "car")
    client = join(here, V5, car, **keep(V5))
    for number in range(4):
        assert client.publish("unread", str(number), 2).code < 0x80
    naru(here, "lanes", "move", lane_of(car), "--to", number_of(there))
    client.subscribe("news", 1)
    assert let_quiet(client) == []


def test_a_pubrel_of_an_earlier_connection_stays_open_across_a_handover(nodes, join):
    first, second, here = nodes
    [car] = names_on(first, "car")
    sleep(join, here, car, "news", 2)
    publisher = join(here, V5)
    publish(publisher, "news", [1], 2)
    client = wake(join, here, car)
    open_id = client.receive(30).packet_id
    client.send(ack_packet(Kind.PUBREC, open_id))
    client.await_ack(Kind.PUBREL, open_id)
    client.close()
    client = wake(join, here, car)
    client.await_ack(Kind.PUBREL, open_id)
    publish(publisher, "news", [2])
    assert take(client, 1) == [2]
    naru(here, "lanes", "move", lane_of(car), "--to", number_of(second))
    client.subscribe("more", 1)
    client.close()
    wake(join, here, car).await_ack(Kind.PUBREL, open_id)


@pytest.mark.parametrize("qos", [1, 2])
@pytest.mark.parametrize("moves", ["session", "group", "session and group"])
def test_a_worker_with_jobs_in_flight_stays_within_its_receive_maximum(nodes, join, qos, moves):
    lost, here, there = nodes
    [name] = names_on(lost if "session" in moves else there, "worker")
    [group] = groups_on(lost if "group" in moves else there, "jobs")
    worker = join(here, V5, name, **keep(V5, receive_maximum=3))
    worker.subscribe(group, qos)
    publish(join(there, V5), "jobs", range(10), qos)
    held = [worker.receive(30) for _ in range(3)]
    wipe(lost)
    await_leaders([here, there])
    worker.subscribe("other", 1)  # Its SUBACK follows whatever the next leader sends at once.
    worker.ping()
    assert worker.set_aside == []
    for job in held:
        worker.send(ack_packet(Kind.PUBACK if qos == 1 else Kind.PUBREC, job.packet_id))
    done = [int(job.payload) for job in held]
    while len(set(done)) < 10:
        packet = worker.receive(30)
        if packet.kind == Kind.PUBREL:
            worker.send(ack_packet(Kind.PUBCOMP, packet.packet_id))
        else:
            done.append(int(packet.payload))
            worker.send(ack_packet(Kind.PUBACK if qos == 1 else Kind.PUBREC, packet.packet_id))
    assert qos == 1 or len(done) == 10


def test_a_connect_waits_for_the_next_leader(nodes, join):
    lost, here, _ = nodes
    [car] = names_on(lost, "car")
    number = number_of(lost)
    sleep(join, here, car, "news")
    lost.kill9()
    wait_until(lambda: here.get(f"/v1/lanes?of={car}")["lanes"][0]["node"] != number, 30,
               "the loss")
    wake(join, here, car)


def test_one_bridge_runs_in_the_cluster_and_moves_with_its_queue(found, start_broker, join):
    remote = start_broker()
    section = (f"connection cloud\naddress 127.0.0.1:{remote.port}\nremote_clientid depot\n"
               "restart_timeout 1\ntopic up/# out 1\n")
    nodes = found(ReplicatedCluster(sections=section)).nodes
    await_settled(nodes)

    def running(among):
        return [node for node in among if node.status()["bridges"][0]["connected"]]

    [first] = wait_until(lambda: running(nodes), 30, "the bridge")
    others = [node for node in nodes if node is not first]
    sleep(join, remote, "app", "up/#")
    publish(join(others[0], V5), "up/a", range(5))
    assert take(reader := wake(join, remote, "app"), 5) == list(range(5))
    wait_until(lambda: sum(node.status()["bridges"][0]["queued"] for node in nodes) == 0, 30,
               "an empty queue")
    assert [node.status()["bridges"][0]["state"] for node in others] == [
        "running on another node"] * 2
    wipe(first)
    await_leaders(others)
    publish(join(others[0], V5), "up/a", range(5, 10))
    arrived = []
    while 9 not in arrived:
        arrived += take(reader, 1)
    assert [number for number in arrived if number >= 5] == list(range(5, 10))
    [last] = wait_until(lambda: running(others), 30, "the bridge")
    assert not any("session_taken_over" in node.log(10**7) for node in others)
    next(node for node in others if node is not last).kill9()
    wait_until(lambda: last.status()["bridges"][0]["state"] == "waiting for the cluster", 30,
               "the end of the lock")


def test_a_qos_2_publish_is_released_once_by_the_next_leader(nodes, join):
    lost, *others = nodes
    [sender] = names_on(lost, "sender")
    [car] = names_on(others[0], "car")
    sleep(join, others[0], car, "news", 2)
    client = join(lost, V5, sender, **keep(V5))
    client.await_ack(Kind.PUBREC, client.publish_unanswered("news", b"7", 2))
    lost.kill9()
    await_leaders(others)
    client = wake(join, others[1], sender)
    client.send(publish_packet("news", b"7", 2, 1, dup=True))
    client.await_ack(Kind.PUBREC, 1)
    client.send(ack_packet(Kind.PUBREL, 1))
    assert client.await_ack(Kind.PUBCOMP, 1).code == 0
    reader = wake(join, others[0], car)
    assert take(reader, 1) == [7]
    assert let_quiet(reader) == []


def test_a_will_and_a_shared_subscription_move_to_the_next_leader(nodes, join):
    lost, *others = nodes
    [group] = groups_on(lost, "jobs")
    [worker] = names_on(others[0], "worker")
    sleep(join, others[0], worker, group)
    publish(join(others[1], V5), "jobs", range(5))
    watcher = join(others[1], V5)
    watcher.subscribe("gone", 1)
    join(lost, V5, names_on(lost, "car")[0], will=Will("gone", qos=1))
    wipe(lost)
    await_leaders(others)
    publish(join(others[1], V5), "jobs", range(5, 10))
    assert sorted(take(wake(join, others[0], worker), 10)) == list(range(10))
    assert watcher.take(60).payload == b"gone"


@pytest.mark.long
def test_every_disk_is_lost_in_turn_under_load(nodes, start_travellers):
    travellers = start_travellers(nodes)
    for node in nodes:
        travellers.go_on()
        wipe(node)
        travellers.go_on()
        node.start()
        await_settled(nodes)
    travellers.finish(is_replicated=True)
    assert sorted(number_of(node) for node in nodes) == [4, 5, 6]


def test_a_cluster_is_healthy_only_after_the_lanes_of_a_restarted_node_are_back(nodes):
    assert lead_equal_shares(nodes)
    returning, *others = nodes
    returning.kill9()
    await_leaders(others)
    returning.start()
    wait_until(lambda: all(node.status()["cluster"]["state"] == "healthy" for node in nodes), 120,
               "a healthy cluster")
    assert lead_equal_shares(nodes)


def test_all_nodes_are_killed_at_once(nodes, join, start_travellers):
    travellers = start_travellers(nodes)
    travellers.go_on()
    for node in nodes:
        node.kill9()
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_for_ports()
    travellers.go_on(seconds=60)
    travellers.finish(is_replicated=True)


@pytest.mark.unsanitized  # The sanitizer's own memory would reach memory_limit.
def test_a_node_that_lags_beyond_the_log_gets_a_snapshot(found, join):
    nodes = found(ReplicatedCluster(settings="memory_limit 256M")).nodes  # A log of 32 MB.
    await_settled(nodes)
    late, first, second = nodes
    [car] = names_on(first, "car")
    sleep(join, first, car, "news")
    late.kill9()
    await_leaders([first, second])
    publish(join(first, V5), "news", range(50), size=1_000_000)
    late.start()
    await_settled(nodes)
    wipe(first)
    await_leaders([late, second])
    naru(late, "lanes", "move", lane_of(car), "--to", number_of(late))
    assert take(wake(join, late, car), 50) == list(range(50))


def damage(node):
    node.kill9()
    (node.data / "store" / "CURRENT").write_text("garbage\n")


def test_a_damaged_store_is_set_aside_and_refilled(nodes, join):
    damaged, lost, other = nodes
    [car] = names_on(damaged, "car")
    sleep(join, other, car, "news")
    publish(join(other, V5), "news", range(10))
    damage(damaged)
    damaged.start()
    [aside] = damaged.data.glob("store.corrupt-*")
    await_settled(nodes)
    assert any(aside.name in warning for warning in damaged.status()["warnings"])
    shutil.rmtree(aside)
    assert damaged.status()["warnings"] == []
    wipe(lost)
    await_leaders([damaged, other])
    assert take(wake(join, damaged, car), 10) == list(range(10))


def test_two_damaged_nodes_do_not_found_an_empty_cluster(nodes):
    survivor, *damaged = nodes
    survivor.kill9()
    for node in damaged:
        damage(node)
        node.launch()

    def is_waiting(node):
        with contextlib.suppress(OSError):
            return len(node.get("/v1/nodes")["nodes"]) == 1
        return False

    wait_until(lambda: all(map(is_waiting, damaged)), 30, "the meeting of the two")
    let_pass(3)  # A founding takes a fraction of that.
    for node in damaged:
        status, answer = node.api("GET", "/v1/status")
        assert status == 503 and "has lost its store" in answer["error"]


def test_a_node_from_a_backup_catches_up(nodes, join, tmp_path):
    restored, lost, other = nodes
    [car] = names_on(restored, "car")
    sleep(join, other, car, "news")
    publisher = join(other, V5)
    publish(publisher, "news", range(10))
    naru(restored, "store", "backup", tmp_path / "backup")
    publish(publisher, "news", range(10, 20))
    restore(restored, tmp_path / "backup")
    await_settled(nodes)
    wipe(lost)
    await_leaders([restored, other])
    assert take(wake(join, restored, car), 20) == list(range(20))


def test_a_node_joins_while_another_is_down_and_takes_its_share(cluster, join):
    down, *others = cluster.nodes
    cars = [f"car{number}" for number in range(40)]
    for car in cars:
        sleep(join, others[0], car, "news")
    publish(join(others[0], V5), "news", range(3))
    down.kill9()
    newcomer = cluster.newcomer().start()
    down.start()
    await_settled(cluster.nodes)
    assert lead_equal_shares(cluster.nodes)
    assert [each["replicas"] for each in newcomer.get("/v1/nodes")["nodes"]] == [192] * 4
    assert "safe to stop" in naru(down, "drain")
    assert down.api("GET", "/v1/health/ready")[0] == 503
    number = number_of(down)
    assert down.terminate() == 0
    rest = [*others, newcomer]
    wait_until(lambda: all(Cluster.sees(node, 2) for node in rest), 30, "the node's departure")
    naru(newcomer, "nodes", "--forget", number)
    await_settled(rest)
    assert lead_equal_shares(rest)
    for car in cars:
        assert take(wake(join, newcomer, car), 3) == [0, 1, 2]


def test_replicas_lie_in_different_zones_and_an_absent_node_is_replaced(found):
    zones = ["a", "a", "b", "c"]
    lines = [f"cluster_zone {zone}\ncluster_replace_after 5s" for zone in zones]
    nodes = found(ReplicatedCluster(4, own_lines=lines)).nodes
    await_settled(nodes)
    zone_of = {number_of(node): zone for node, zone in zip(nodes, zones, strict=True)}

    def is_spread(without=None):
        return all(sorted(zone_of[number] for number in lane["in_sync"]) == ["a", "b", "c"] and
                   without not in lane["replicas"] for lane in nodes[2].get("/v1/lanes")["lanes"])

    wait_until(is_spread, 60, "one replica in each zone")
    absent = number_of(nodes[0])
    nodes[0].kill9()
    wait_until(lambda: is_spread(absent), 120, "the replacement")
    assert replication_of(nodes[2])["complete"] == 256


def test_a_node_without_a_majority_lets_its_clients_go(nodes, join):
    alone, *others = nodes
    client = join(alone, V5)
    for node in others:
        node.send_signal(signal.SIGSTOP)
        os.waitpid(node.process.pid, os.WUNTRACED)
    client.publish_unanswered(TELEMETRY.format("car"), b"1")
    assert client.receive(30).kind == Kind.DISCONNECT
    status, health = alone.api("GET", "/v1/health/ready")
    assert status == 503 and "majority" in health["reasons"][0]
    assert alone.api("POST", "/v1/devices/car/commands", {"name": "unlock"})[0] == 503
    for node in others:
        node.send_signal(signal.SIGCONT)
    await_leaders(nodes)
    publish(join(alone, V5), TELEMETRY.format("car"), [2])


def test_a_lane_without_a_majority_holds_up_only_its_own_messages(found, join):
    nodes = found(ReplicatedCluster(5)).nodes
    await_settled(nodes)
    here, *_, first, second = nodes
    down = {number_of(first), number_of(second)}
    lanes = here.get("/v1/lanes")["lanes"]
    names = [f"car{number}" for number in range(500)]
    stuck = next(name for name in names if down <= set(lanes[lane_of(name)]["replicas"]))
    sender, reader, *_ = (name for name in names
                          if not down <= set(lanes[lane_of(name)]["replicas"]))
    sleep(join, here, stuck, "stuck", 2)
    sleep(join, here, reader, "news", 2)
    first.kill9()
    second.kill9()

    def has_failed_over():
        now = here.get("/v1/lanes")["lanes"]
        return all(now[lane_of(name)]["node"] not in (None, 0, *down) for name in (sender, reader))

    wait_until(lambda: has_failed_over() and here.api("GET", "/v1/health/ready")[0] == 200, 60,
               "the failover")
    client = join(here, V5, sender, **keep(V5))
    waiting = client.publish_unanswered("stuck", b"1", 2)
    client.await_ack(Kind.PUBREC, waiting)
    client.send(ack_packet(Kind.PUBREL, waiting))
    publish(client, "news", range(3), 2)
    assert take(wake(join, here, reader), 3) == [0, 1, 2]
    first.start()
    assert client.await_kind(Kind.PUBCOMP, 60).packet_id == waiting

    def connect_during_handover():
        """The lane may be moving to the restarted node, which closes an unanswered CONNECT."""
        with contextlib.suppress(Closed):
            return wake(join, here, stuck)

    assert take(wait_until(connect_during_handover, 60, "a CONNACK"), 1) == [1]


def test_the_last_node_goes_on_only_by_force(nodes, join):
    survivor, *lost = nodes
    [car] = names_on(survivor, "car")
    sleep(join, survivor, car, "news")
    publish(join(survivor, V5), "news", range(5))
    [van] = names_on(survivor, "van")
    send_command(survivor, van, "c1")
    numbers = [number_of(node) for node in lost]
    for node in lost:
        wipe(node)
    wait_until(lambda: not replication_of(survivor)["has_majority"], 30, "the loss")
    status, answer = survivor.api("DELETE", f"/v1/nodes/{numbers[0]}")
    assert status == 409 and "--force" in answer["error"]
    for restarts, number in enumerate(numbers, 2):
        assert "by force" in naru(survivor, "nodes", "--forget", number, "--force")
        wait_until(lambda n=restarts: survivor.log(10**7).count(" started") == n, 30, "a restart")
    await_leaders([survivor.wait_for_ports()])
    assert take(wake(join, survivor, car), 5) == list(range(5))
    assert "a forced removal" in naru(survivor, "cmd", "show", van, "c1")


def restart_alone(survivor, lost):
    """Wipes the lost nodes, starts the survivor, and removes them by force."""
    numbers = [number_of(node) for node in lost]
    for node in lost:
        wipe(node)
    survivor.launch()
    wait_until(lambda: replication_of(survivor), 30, "the start")
    for restarts, number in enumerate(numbers, 3):
        assert "by force" in naru(survivor, "nodes", "--forget", number, "--force")
        wait_until(lambda n=restarts: survivor.log(10**7).count(" started") == n, 30, "a restart")
    await_leaders([survivor.wait_for_ports()])


def test_a_cursor_skips_nothing_after_a_forced_removal(nodes, join):
    survivor, *lost = nodes
    [car] = names_on(survivor, "parked")
    send_command(survivor, car, "undone")
    topic = TELEMETRY.format("car")
    publish(join(survivor, V5), topic, range(3))
    survivor.terminate()
    await_leaders(lost)
    publish(join(lost[0], V5), topic, range(3, 10))  # Only the lost nodes get these.
    naru(lost[0], "cmd", "cancel", car, "undone")
    page = lost[0].get("/v1/streams/telemetry/records?from=earliest")
    assert len(page["records"]) == 10
    restart_alone(survivor, lost)
    publish(join(survivor, V5), topic, range(10, 12))
    assert len(survivor.records("telemetry", f"from={page['cursor']}")) == 2

    survivor.crash_and_restart()
    await_leaders([survivor])
    publish(join(survivor, V5), topic, [12])
    *_, before, after = survivor.records("telemetry")
    assert after["offset"] == before["offset"] + 1  # One loss makes one gap.
    assert [each["id"] for each in survivor.get("/v1/held-commands")["commands"]] == ["undone"]


def test_a_cluster_of_drained_nodes_is_not_green(nodes):
    for node in nodes:
        assert node.api("POST", "/v1/drain")[0] == 202
    wait_until(lambda: "drain --undo" in str(nodes[0].status()["problems"]), 30, "the problem")


@pytest.mark.parametrize("returns_first", [False, True])
def test_a_returning_node_knows_that_a_rule_was_enabled(nodes, join, returns_first):
    returning, *others = nodes
    naru(returning, "rule", "disable", "telemetry")
    returning.terminate()
    await_leaders(others)
    naru(others[0], "rule", "enable", "telemetry")
    if returns_first:
        for node in others:
            node.terminate()
    returning.start()
    if returns_first:
        let_pass(7)  # Longer than a start waits for the definitions of its peers.
        for node in others:
            node.launch()

    def report():
        # It rejects clients without a majority.
        with contextlib.suppress(Closed, ConnectionRefusedError, AssertionError):
            publish(join(returning, V5), TELEMETRY.format("car"), [1])
            return True

    wait_until(report, 60, "a PUBACK")
    await_leaders([node.wait_for_ports() for node in nodes])
    assert others[0].records("telemetry")


@pytest.mark.long
def test_the_last_node_waits_for_no_peer_to_confirm_a_disabled_rule(nodes, join):
    survivor, *lost = nodes
    naru(survivor, "rule", "disable", "telemetry")
    survivor.terminate()
    restart_alone(survivor, lost)
    publish(join(survivor, V5), TELEMETRY.format("car"), [1])
    assert survivor.records("telemetry") == []


@pytest.mark.long
def test_two_nodes_and_a_witness_survive_the_loss_of_any_one(found, join):
    nodes = found(ReplicatedCluster(own_lines=["", "", "cluster_witness true"])).nodes
    first, second, witness = nodes
    await_settled(nodes)
    assert lead_equal_shares([first, second])
    assert "witness" in witness.api("GET", "/v1/health/ready")[1]["reasons"][0]
    [car] = names_on(first, "car")
    sleep(join, first, car, "news")
    sent = 0
    for lost, entry in (witness, first), (second, first), (first, second):
        wipe(lost)
        await_leaders([node for node in (first, second) if node is not lost])
        publish(join(entry, V5), "news", range(sent, sent + 5))
        sent += 5
        lost.start()
        await_settled(nodes)
    assert lead_equal_shares([first, second])
    assert take(wake(join, first, car), sent) == list(range(sent))
    assert witness.get("/v1/store")["journal"]["last"] is None


def test_an_upgrade_under_load_turns_replication_on(found, join, start_travellers):
    cluster = UnreplicatedCluster(3, sections=DEFAULT_SECTIONS)
    for node, port in zip(cluster.nodes, free_ports(3), strict=True):
        node.settings = f"listener {port} 127.0.0.1"  # Clients find it again after its restart.
    nodes = found(cluster).nodes
    [car] = names_on(nodes[0], "car")
    sleep(join, nodes[0], car, "news")
    publish(join(nodes[1], V5), "news", range(10))
    publish(join(nodes[1], V5), TELEMETRY.format(car), range(10))
    nodes[2].kill9()
    wait_until(lambda: Cluster.sees(nodes[0], 1), 30, "the loss")
    status, answer = nodes[0].api("POST", "/v1/cluster/upgrade")
    assert status == 409 and "unreachable" in answer["error"]
    nodes[2].start()
    travellers = start_travellers(nodes)
    travellers.go_on()
    await_upgradable(nodes)
    assert "the cluster is replicated" in naru(nodes[1], "cluster", "upgrade")
    await_settled(nodes)
    travellers.go_on()
    wipe(nodes[0])
    travellers.go_on()
    travellers.finish()
    await_leaders(nodes[1:])
    assert take(wake(join, nodes[1], car), 10) == list(range(10))
    assert stream_numbers(nodes[2], car) == list(range(10))
