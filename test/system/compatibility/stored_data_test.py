"""The current build opens the data directories and the backup of every recorded release.

store_fixture.py wrote the items that these tests expect. The tests of one archive share a broker,
and each uses its own clients and topics, so they can run in any order.
"""
import contextlib
import json
import subprocess

import pytest
from cluster_actions import LATEST_FORMAT, await_format
from narud_server import Server, naru_binary, wait_until
from raw_mqtt import V5, V311, Kind, ack_packet, publish_packet
from release_files import RELEASES, read_contents, unpack
from store_fixture import (
    DAY,
    LARGE_PAYLOAD,
    PARTS,
    PATIENCE_SECONDS,
    PROPERTIES,
    SECTIONS,
    SETTINGS,
    UNRELEASED_PACKET_ID,
    before_undelivered_event,
    call,
    connect,
    connect_when_available,
    make_cluster_nodes,
    own_number,
    start_cluster,
)

ARCHIVES = ("data", "backup")
each_part = pytest.mark.parametrize("part", PARTS)


def run_naru(*arguments):
    done = subprocess.run([naru_binary(), *map(str, arguments)], capture_output=True, text=True,
                          timeout=PATIENCE_SECONDS, check=False)
    assert done.returncode == 0, f"naru {arguments}: {done.stdout}{done.stderr}"


def fill_data_directory(release, archive, data):
    if archive == "data":
        unpack(release, "data", data)
    else:
        unpack(release, "backup", data.parent / "backup")
        run_naru("store", "restore", data.parent / "backup", "--data", data, "--no-hold-commands")


@pytest.fixture(scope="module", params=RELEASES)
def release(request):
    return request.param


@pytest.fixture(scope="module")
def contents(release):
    return read_contents(release)


@pytest.fixture(scope="module")
def opened_archives(release):
    """A broker for each archive. They start together, so that their delays overlap."""
    with contextlib.ExitStack() as stack:
        brokers = {}
        for archive in ARCHIVES:
            server = stack.enter_context(contextlib.closing(Server(SETTINGS, SECTIONS)))
            fill_data_directory(release, archive, server.data)
            brokers[archive] = server.start()
        yield brokers


@pytest.fixture(params=ARCHIVES)
def upgraded(request, opened_archives, servers):
    """The current build, running on one archive of a release."""
    servers.append(opened_archives[request.param])
    return servers[-1]


@pytest.fixture
def resume():
    """resume(server, client_id) connects to a session that must be present."""
    with contextlib.ExitStack() as stack:
        def resume_session(server, client_id, version=V5):
            client = stack.enter_context(contextlib.closing(connect(server, client_id, version)))
            assert client.connack.session_present, f"the session of {client_id} is lost"
            return client

        yield resume_session


@pytest.fixture
def publisher(upgraded, join):
    return join(upgraded, keep_alive=0)


def take_queue(client, publisher, topic):
    """Returns all queued messages. A new message on a stored subscription marks the end."""
    publisher.publish(topic, b"end", 1)
    return client.take_until(b"end", PATIENCE_SECONDS)


def summarize(messages):
    return [(message.topic, message.payload, message.qos) for message in messages]


def assert_properties(message, expiry=None):
    for name, _ in PROPERTIES:
        assert message.all_properties(name) == [value for key, value in PROPERTIES if key == name]
    if expiry:
        assert 0 < message.property("message_expiry_interval") <= expiry


def assert_same_fields(actual, recorded):
    """Compares two lists of JSON objects. The current build may add fields."""
    assert len(actual) == len(recorded)
    for now, then in zip(actual, recorded, strict=True):
        assert {name: now.get(name) for name in then} == then


def test_a_release_is_recorded():
    assert RELEASES


@pytest.mark.parametrize("archive", ARCHIVES)
def test_store_check_passes_before_and_after_the_first_start(release, archive, servers):
    with contextlib.closing(Server(SETTINGS, SECTIONS)) as server:
        servers.append(server)
        fill_data_directory(release, archive, server.data)
        run_naru("store", "check", "--data", server.data)
        assert server.start().terminate() == 0
        run_naru("store", "check", "--data", server.data)


def test_store_is_raised_to_the_newest_format(upgraded):
    assert upgraded.status()["format_version"] == LATEST_FORMAT
    assert upgraded.get("/v1/store")["format"] == LATEST_FORMAT


def test_node_keeps_its_id(upgraded, contents):
    assert upgraded.status()["node"]["id"] == contents["node_id"]


@each_part
def test_sessions_have_their_subscriptions_and_queues(upgraded, resume, publisher, part):
    assert_same_fields(upgraded.session(f"{part}-queue")["subscriptions"], [
        {"filter": f"{part}/queue/#", "qos": 2, "no_local": True, "retain_as_published": True,
         "retain_handling": 2, "subscription_id": 7}])
    messages = take_queue(resume(upgraded, f"{part}-queue"), publisher, f"{part}/queue/v5/end")
    assert summarize(messages) == [(f"{part}/queue/a", b"first", 1),
                                   (f"{part}/queue/b", b"second", 2),
                                   (f"{part}/queue/a", LARGE_PAYLOAD, 1)]
    assert [message.property("subscription_identifier") for message in messages] == [7, 7, 7]
    assert_properties(messages[0], 30 * DAY)

    client = resume(upgraded, f"{part}-queue-v311", V311)
    assert summarize(take_queue(client, publisher, f"{part}/queue/end")) == [
        (f"{part}/queue/a", b"first", 1), (f"{part}/queue/b", b"second", 1),
        (f"{part}/queue/a", LARGE_PAYLOAD, 1)]


def test_queue_continues_from_the_tables_into_the_log(upgraded, resume, publisher):
    assert summarize(take_queue(resume(upgraded, "both"), publisher, "new/both")) == [
        ("table/both", b"table", 2), ("log/both", b"log", 2)]


@each_part
def test_in_flight_messages_are_resent_with_their_packet_ids(upgraded, contents, resume, publisher,
                                                             part):
    packet_ids = contents[part]["packet_ids"]
    client = resume(upgraded, f"{part}-in-flight")
    assert client.expect(Kind.PUBREL, PATIENCE_SECONDS).packet_id == packet_ids["awaits PUBCOMP"]
    client.send(ack_packet(Kind.PUBCOMP, packet_ids["awaits PUBCOMP"]))
    messages = take_queue(client, publisher, f"{part}/in-flight")
    assert [(each.payload, each.qos, each.dup, each.packet_id) for each in messages] == [
        (b"awaits PUBACK", 1, True, packet_ids["awaits PUBACK"]),
        (b"awaits PUBREC", 2, True, packet_ids["awaits PUBREC"])]


@each_part
def test_unreleased_qos2_publish_is_delivered_once(upgraded, resume, part):
    topic = f"{part}/unreleased"
    sender = resume(upgraded, f"{part}-sender")
    # The payload differs, so that a broker that has lost the first PUBLISH cannot pass.
    sender.send(publish_packet(topic, b"resent", 2, UNRELEASED_PACKET_ID, dup=True))
    assert sender.await_ack(Kind.PUBREC, UNRELEASED_PACKET_ID).code == 0
    sender.send(ack_packet(Kind.PUBREL, UNRELEASED_PACKET_ID))
    assert sender.await_ack(Kind.PUBCOMP, UNRELEASED_PACKET_ID).code == 0
    messages = take_queue(resume(upgraded, f"{part}-receiver"), sender, topic)
    assert summarize(messages) == [(topic, b"once", 2)]


@each_part
def test_shared_subscription_has_its_member_and_queue(upgraded, resume, publisher, part):
    topic = f"{part}/jobs"
    assert summarize(take_queue(resume(upgraded, f"{part}-worker"), publisher, topic)) == [
        (topic, b"job 1", 1), (topic, b"job 2", 2), (topic, b"job 3", 1)]


@each_part
def test_retained_messages_are_sent_and_can_be_replaced(upgraded, contents, join, publisher, part):
    prefix = f"{part}/retained/"
    assert_same_fields(upgraded.get(f"/v1/retained?filter={prefix}%23")["retained"], [
        # expires_at is derived from the current clock.
        {name: value for name, value in each.items() if name != "expires_at"}
        for each in contents["retained"] if each["topic"].startswith(prefix)])

    def read_retained(name):
        client = join(upgraded, keep_alive=0)
        client.subscribe(prefix + name, 2)
        message = client.take(PATIENCE_SECONDS)
        assert message.retain
        return message

    large, described = read_retained("large"), read_retained("properties")
    assert [(each.payload, each.qos) for each in (large, described)] == [(LARGE_PAYLOAD, 2),
                                                                         (b"current", 1)]
    assert_properties(described, 30 * DAY)
    publisher.publish(prefix + "large", b"new", 1, retain=True)
    assert read_retained("large").payload == b"new"


@each_part
def test_commands_keep_their_states_and_can_finish(upgraded, contents, resume, part):
    path = f"/v1/devices/{part}-car/commands"
    recorded = contents[part]["commands"]
    commands = map(before_undelivered_event, upgraded.get(path)["commands"], recorded, strict=True)
    assert_same_fields(list(commands), recorded)

    device = resume(upgraded, f"{part}-car")
    call(upgraded, "POST", path, {"id": "new", "name": "lock", "expires_s": DAY})
    queued = next(command for command in recorded if command["id"] == "queued")
    fields = ("id", "name", "payload", "expires_at")
    assert_same_fields([json.loads(device.take(PATIENCE_SECONDS).payload) for _ in range(2)],
                       [{name: queued[name] for name in fields}, {"id": "new"}])
    for command_id in ("queued", "running"):
        device.publish(f"vehicles/{part}-car/commands/{command_id}/reply",
                       '{"state":"succeeded"}', 1)
        assert upgraded.get(f"{path}/{command_id}")["state"] == "succeeded"


def test_streams_keep_their_records_and_consumer_positions(upgraded, contents, publisher, request):
    def in_order(records):
        return sorted(records, key=lambda record: (record["key"], record["sequence"]))

    def unread(query):
        return [(record["key"], record["sequence"])
                for record in in_order(upgraded.records("telemetry", query))]

    for name, recorded in contents["streams"].items():
        assert_same_fields(in_order(upgraded.records(name)), in_order(recorded))
    assert len(contents["streams"]["telemetry"]) == 8
    publisher.publish("vehicles/car-1/telemetry", b"{}", 1)
    newest = max(sequence for key, sequence in unread("from=earliest") if key == "car-1")
    is_restored = request.node.callspec.id.endswith("backup")  # A restore skips sequences.
    assert newest > 5 if is_restored else newest == 5
    for part, first_unread in (("table", 2), ("log", 4)):
        expected = [*(("car-1", n) for n in range(first_unread, 5)), ("car-1", newest),
                    *(("car-2", n) for n in range(first_unread, 5))]
        assert unread(f"consumer={part}-reader") == expected
        assert unread(f"from={contents[part]['cursor']}") == expected


@each_part
def test_disabled_rule_stays_disabled(upgraded, publisher, part):
    publisher.publish(f"{part}/disabled", b"{}", 1)
    rules = {rule["name"]: rule for rule in upgraded.get("/v1/rules")["rules"]}
    assert rules["telemetry"]["enabled"]
    assert_same_fields([rules[f"{part}-disabled"]],
                       [{"enabled": False, "taken": 0, "passed_over": 1}])


def test_cluster_keeps_its_lanes_and_forwards_its_spool(release, contents, servers):
    recorded = contents["cluster"]
    first, second = nodes = make_cluster_nodes("127.0.0.1")
    servers.extend(nodes)
    with contextlib.closing(first), contextlib.closing(second):
        unpack(release, "cluster", first.directory / "archive")
        for index, node in enumerate(nodes):
            (first.directory / "archive" / str(index)).replace(node.data)
            run_naru("store", "check", "--data", node.data)
        start_cluster(nodes)
        await_format(nodes)
        assert [own_number(node) for node in nodes] == recorded["numbers"]
        for node in nodes:
            assert node.get("/v1/nodes")["feature_level"] >= recorded["feature_level"]
            assert [lane["node"] for lane in node.get("/v1/lanes")["lanes"]] == recorded["lanes"]
            assert_same_fields(node.get("/v1/retained")["retained"],
                               [{"topic": "cluster/retained"}])
        wait_until(lambda: first.get("/v1/drain")["spooled"] == 0, PATIENCE_SECONDS,
                   "an empty spool")
        with contextlib.closing(connect_when_available(first, recorded["client_id"])) as client:
            assert client.connack.session_present
            assert [message.payload for message in take_queue(client, client, "spool")] == [
                b"queued", b"spooled 1", b"spooled 2"]


# The tests that wait for a delay come last: most of it has passed by then.


@each_part
def test_delayed_wills_are_published_once(upgraded, resume, publisher, part):
    client = resume(upgraded, f"{part}-will-reader")
    wills = [client.take(PATIENCE_SECONDS)]
    # This client was connected when the release stopped. Ending its session ends its long delay.
    call(upgraded, "DELETE", f"/v1/clients/{part}-connected/session")
    wills.append(client.take(PATIENCE_SECONDS))
    assert summarize(wills) == [(f"{part}/will/lost", b"last words", 1),
                                (f"{part}/will/connected", b"last words", 1)]
    for will in wills:
        assert_properties(will)
    assert take_queue(client, publisher, f"{part}/will/end") == []


def test_delayed_messages_are_published_when_due(upgraded, resume, publisher):
    for part in PARTS:
        client = resume(upgraded, f"{part}-sleeper")
        message = client.take(PATIENCE_SECONDS)
        assert summarize([message]) == [(f"{part}/delayed", b"soon", 2)]
        assert_properties(message)
        assert take_queue(client, publisher, f"{part}/delayed") == []
    wait_until(lambda: upgraded.status()["delayed_messages"] == len(PARTS), PATIENCE_SECONDS,
               "one message of each part that is still delayed")
