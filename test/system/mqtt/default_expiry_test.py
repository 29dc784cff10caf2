"""default_message_expiry: queued and retained messages that state no expiry get one."""

import os

import pytest
from cluster_actions import await_problem, naru, names_on, run_naru
from command_devices import send_command, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, let_pass, wait_until
from raw_mqtt import V5, V311, Kind, Will, keep, let_quiet
from replicated_cluster import await_leaders
from stored_reports import store_bytes

INTERVAL = "message_expiry_interval"
ROUTE = "/v1/config/message-expiry"
BROKER_SETTINGS = """shards 2
default_message_expiry brief/kept/# never
default_message_expiry brief/# 1s
default_message_expiry vehicles/# 1s
default_message_expiry quiet/# never
default_message_expiry # 1h
"""
BROKER_SECTIONS = f"""{DEFAULT_SECTIONS}{STATE_RULE}
stream intervals

rule intervals
from vehicles/+/telemetry
to intervals
key ${{topic[1]}}
select coalesce(property('{INTERVAL}'), 'none') as interval
"""


def leave(node, join, client_id, topic_filter, qos=1):
    """Makes an offline session with this subscription."""
    client = join(node, V5, client_id, **keep(V5))
    client.subscribe(topic_filter, qos)
    client.disconnect()
    wait_until(lambda: node.is_disconnected(client_id))


def await_queued(node, client_id, count):
    def has_count():
        status, client = node.api("GET", f"/v1/clients/{client_id}")
        return status == 200 and client["queued"] == count

    wait_until(has_count, 40, f"{count} queued messages")


def retained_topics(node):
    return [each["topic"] for each in node.get("/v1/retained")["retained"]]


def reload_with(node, settings):
    node.settings = settings
    node.write_config()
    return run_naru(node, "config", "reload")


def test_every_source_gets_the_interval_and_its_own_wins(broker, join):
    reader = join(broker)
    reader.subscribe("long/#", 2)
    for version in (V311, V5):
        for qos in (0, 1, 2):
            join(broker, version).publish("long/client", b"x", qos)
    join(broker, V311, **keep(V311)).publish("long/released", b"x", 2)
    join(broker, V311, will=Will("long/will", qos=1)).close()
    join(broker, V311).publish("$delayed/1/long/delayed", b"x", 1)
    assert broker.api("POST", "/v1/publish", {"topic": "long/api", "payload": "x"})[0] < 300
    for message in [reader.take() for _ in range(10)]:
        assert 3000 < message.property(INTERVAL) <= 3600, message
    join(broker).publish("long/own", b"x", 1, properties={INTERVAL: 90_000})
    assert reader.take().property(INTERVAL) > 3600


@pytest.mark.parametrize("topic", ["brief/kept/a", "$own/a"])
def test_an_exempt_topic_gets_none(broker, join, topic):
    reader = join(broker)
    reader.subscribe(topic, 1)
    join(broker).publish(topic, b"x", 1)
    assert reader.take().property(INTERVAL) is None


@pytest.mark.parametrize("prefix", ["", "$share/group/"], ids=["session", "shared"])
def test_a_queue_loses_them_while_its_client_is_offline(broker, join, unique, prefix):
    name, dropped = unique("sleeper"), broker.counter("dropped_expired")
    leave(broker, join, name, f"{prefix}brief/+/{name}", 2)
    sender = join(broker, V311)
    for qos in (1, 2, 1):
        sender.publish(f"brief/a/{name}", b"stale", qos)
    sender.publish(f"brief/kept/{name}", b"kept", 1)
    wait_until(lambda: broker.counter("dropped_expired") == dropped + 3, 40)
    assert [each.payload for each in let_quiet(join(broker, V5, name, **keep(V5)))] == [b"kept"]


def test_an_unacknowledged_message_does_not_keep_the_queue(broker, join):
    client = join(broker, V311, "vanished", **keep(V311))
    client.subscribe("brief/vanished", 1)
    join(broker).publish("brief/vanished", b"sent", 1)
    client.await_kind(Kind.PUBLISH)
    client.close()
    join(broker).publish("brief/vanished", b"queued", 1)
    await_queued(broker, "vanished", 0)


def test_streams_state_and_commands_keep_their_life(broker, join):
    take_commands(join(broker, V5, "car", **keep(V5))).disconnect()
    send_command(broker, "car", "unlock", expires_s=7200)
    leave(broker, join, "backend", "vehicles/+/telemetry")
    join(broker, V311).publish("vehicles/car/telemetry", b'{"speed": 7}', 1, retain=True)
    await_queued(broker, "backend", 0)
    assert retained_topics(broker) == []
    assert [each["payload"] for each in broker.records("telemetry")] == ['{"speed": 7}']
    assert "none" in broker.records("intervals")[0]["payload"]
    assert broker.get("/v1/devices/car/state")["reported"] == {"speed": 7}
    assert join(broker, V5, "car", **keep(V5)).take().property(INTERVAL) > 3600


def test_the_route_names_the_line_that_decides(broker):
    assert len(broker.get(ROUTE)["defaults"]) == 5
    for topic, lines in (
        ("brief/a", [{"filter": "brief/#", "expires_s": 1}]),
        ("brief/kept/a", [{"filter": "brief/kept/#", "expires_s": None}]),
        ("vehicles/car/commands/c/reply", []),
        ("$own", []),
    ):
        assert broker.get(f"{ROUTE}?topic={topic}") == {"defaults": lines}
    for topic in ("", "a/%23"):
        assert broker.api("GET", f"{ROUTE}?topic={topic}")[0] == 400


def test_a_reload_applies_to_later_messages_only(start_broker, join):
    node = start_broker("shards 1")
    sender = join(node, V311)
    sender.publish("earlier", b"x", 1, retain=True)
    for lines, fault in (("# 1s\ndefault_message_expiry a never", "never apply"), ("# 5", "1s")):
        refused = reload_with(node, f"shards 1\ndefault_message_expiry {lines}")
        assert refused.returncode == 1 and fault in refused.stderr
    assert reload_with(node, "shards 1\ndefault_message_expiry # 1s").returncode == 0
    sender.publish("later", b"x", 1, retain=True)
    assert reload_with(node, "shards 1").returncode == 0
    sender.publish("last", b"x", 1, retain=True)
    let_pass(1)
    wait_until(lambda: retained_topics(node) == ["earlier", "last"])
    assert node.get(ROUTE) == {"defaults": []}


def test_the_disk_is_freed_after_a_crash(start_broker, join):
    def stored_mib():
        return (store_bytes(node, "*.sst") + store_bytes(node, "*.blob")) / 2**20

    node = start_broker("write_buffer 2M\ndefault_message_expiry # 10s")
    leave(node, join, "forgotten", "bulk")
    sender = join(node, V311)
    for _ in range(2000):
        sender.publish("bulk", os.urandom(10_000), 1)
    wait_until(lambda: stored_mib() > 8, what="the stored messages")
    node.crash_and_restart()
    await_queued(node, "forgotten", 0)
    wait_until(lambda: stored_mib() < 4, 150, "the freed space")
    node.crash_and_restart()
    await_queued(node, "forgotten", 0)


@pytest.mark.both_modes
def test_a_cluster_expires_them_on_every_node(start_cluster, is_replicated, join):
    nodes = start_cluster("default_message_expiry # 5s")
    names = [names_on(node, "sleeper")[0] for node in nodes]
    for name in names:
        leave(nodes[0], join, name, "news/+")
    for number, node in enumerate(nodes):
        join(node, V311).publish(f"news/{number}", b"stale", 1, retain=True)
    join(nodes[0]).publish("news/own", b"kept", 1, properties={INTERVAL: 3600})
    if is_replicated:
        nodes.pop().kill9()
        await_leaders(nodes)
    for name in names:
        await_queued(nodes[0], name, 1)
    wait_until(lambda: not any(retained_topics(node) for node in nodes))
    for name in names:
        assert join(nodes[1], V5, name, **keep(V5)).take().payload == b"kept"


def test_members_compare_their_lines(start_cluster):
    nodes = start_cluster()
    nodes[0].settings = "default_message_expiry # 1h\n" + nodes[0].settings
    nodes[0].write_config()
    naru(nodes[0], "config", "reload")
    await_problem(nodes[1], "default_message_expiry")
