"""LoRaWAN devices behind ChirpStack: presence, state, uplinks and downlinks."""

import datetime
import json

import pytest

from chirpstack import COMMANDS, SECTIONS, emit, event, new_eui, take_downlink
from cluster_actions import naru
from command_devices import await_command, send_command
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet, publish_packet

BROKER_SETTINGS = "chirpstack true"
BROKER_SECTIONS = f"{SECTIONS}stream all\nrule all\nfrom application/#\nto all\n"
VALVE = {"fPort": 10, "data": "AQI="}


@pytest.fixture
def server(broker, join):
    client = join(broker)
    assert client.subscribe(COMMANDS, 1) == 1
    yield client
    client.unsubscribe(COMMANDS)


@pytest.fixture
def eui(server):
    """A device that has joined."""
    name = new_eui()
    emit(server, "join", name)
    return name


def reported(broker, eui):
    return broker.get(f"/v1/devices/{eui}/state")["reported"]


def states_of(command):
    return [step["state"] for step in command["states"]]


def ago(**span):
    return datetime.datetime.now(datetime.UTC).replace(microsecond=0) - datetime.timedelta(**span)


def test_a_device_appears_with_its_last_seen_time_and_state(broker, server):
    eui, heard = new_eui(), ago(minutes=5)
    radio = {"f_port": 2, "f_cnt": 7, "data": b"\1\2", "rx_info": [{"rssi": -97, "snr": 5.5}]}
    emit(server, "up", eui, time=heard, object={"level": 0.5, "door": {"open": True}}, **radio)
    emit(server, "up", eui, time=ago(hours=1), f_cnt=6, object={"level": 0.25})
    [device] = broker.get(f"/v1/devices?prefix={eui}")["devices"]
    assert (device["protocol"], device["last_seen"]) == ("lorawan", heard.timestamp() * 1000)
    assert (device["connected"], device["disconnect_reason"]) == (False, None)
    state = reported(broker, eui)
    assert (state["level"], state["door"]) == (0.5, {"open": True})
    link = {"name": "Meter", "f_port": 2, "f_cnt": 7, "data": "AQI=", "rssi": -97, "snr": 5.5}
    assert state["lorawan"].items() >= link.items()

    emit(server, "status", eui, battery_level=75, margin=9)
    emit(server, "location", eui, location={"latitude": 37.5, "longitude": 127.25})
    server.publish(event("status", eui)[0], '{"batteryLevel": 75, "margin": 8}', 1)
    expected = {"battery_level": 75, "margin": 8, "name": "Meter"}
    assert reported(broker, eui)["lorawan"].items() >= expected.items()
    device = broker.get(f"/v1/devices/{eui}")
    assert (device["position"]["lat"], device["position"]["lon"]) == (37.5, 127.25)
    assert device["last_seen"] > heard.timestamp() * 1000
    assert eui in naru(broker, "devices", "list")


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_rules_and_subscribers_get_an_uplink_once(broker, server, join, eui, qos):
    reader = join(broker, **keep(V5))
    reader.subscribe(f"application/+/device/{eui}/event/up", 2)
    sender = join(broker, **keep(V5))
    uplinks = [event("up", eui, f_cnt=count) for count in range(5)]
    first_id = json.loads(uplinks[0][1])["deduplicationId"]
    rewritten = event("up", eui, deduplication_id=first_id, f_cnt=99)
    for message in [*uplinks[:3], *uplinks[:4], rewritten, uplinks[4]]:
        sender.publish(*message, qos)
    expected = [payload for _, payload in uplinks]
    assert [reader.take().payload.decode() for _ in uplinks] == expected

    def records():
        return broker.records("uplinks", f"from=earliest&key={eui}")

    wait_until(lambda: len(records()) >= 5, 30, "the records")
    assert [record["payload"] for record in records()] == expected
    assert let_quiet(reader) == []


def test_a_command_follows_the_acknowledgements(broker, server, eui):
    command = send_command(broker, eui, "a", payload=VALVE)
    downlink = take_downlink(server, eui)
    assert (downlink.f_port, downlink.data, downlink.confirmed) == (10, b"\1\2", True)
    assert downlink.expires_at.ToMilliseconds() == command["expires_at"]
    emit(server, "txack", eui, queue_item_id="another-item")
    await_command(broker, eui, "a", "queued")
    emit(server, "txack", eui, queue_item_id=downlink.id)
    await_command(broker, eui, "a", "sent")
    emit(server, "ack", eui, queue_item_id=downlink.id, acknowledged=True)
    done = await_command(broker, eui, "a", "succeeded")
    assert states_of(done) == ["queued", "sent", "delivered", "succeeded"]
    assert let_quiet(server) == []


def test_a_downlink_that_does_not_arrive_fails(broker, server, eui):
    ids = []
    for name in "ab":
        send_command(broker, eui, name, payload=VALVE)
        ids.append(take_downlink(server, eui).id)
    emit(server, "ack", eui, queue_item_id=ids[0], acknowledged=False)
    too_large = {"code": "DOWNLINK_PAYLOAD_SIZE", "description": "It exceeds the size"}
    emit(server, "log", eui, context={"queue_item_id": ids[1]}, **too_large)
    for name, reason in zip("ab", ("did not acknowledge", "exceeds the size"), strict=True):
        failed = await_command(broker, eui, name, "failed")
        assert states_of(failed) == ["queued", "failed"] and reason in failed["result"]["reason"]


def test_an_unconfirmed_downlink_ends_when_it_is_transmitted(broker, server, eui):
    send_command(broker, eui, "a", payload={"fPort": 1, "object": {"on": 1}, "confirmed": False})
    downlink = take_downlink(server, eui)
    assert (downlink.object["on"], downlink.confirmed) == (1, False)
    emit(server, "txack", eui, queue_item_id=downlink.id)
    done = await_command(broker, eui, "a", "succeeded")
    assert states_of(done) == ["queued", "sent", "succeeded"]


def test_a_downlink_that_has_left_cannot_be_taken_back(broker, server, eui):
    for name in "ab":
        send_command(broker, eui, name, payload=VALVE, group="valve")
        take_downlink(server, eui)
    status, answer = broker.api("DELETE", f"/v1/devices/{eui}/commands/a")
    assert status == 409 and "ChirpStack's queue" in answer["error"]
    await_command(broker, eui, "a", "queued")


def test_a_burst_can_be_resent(broker, server, eui):
    uplinks = [event("up", eui, f_cnt=count) for count in range(60)]
    for _ in range(2):
        server.send(b"".join(publish_packet(*message) for message in uplinks))
    _, last = emit(server, "up", eui)

    def payloads():
        return [each["payload"] for each in broker.records("uplinks", f"from=earliest&key={eui}")]

    wait_until(lambda: last in payloads(), 30, "the last uplink")
    assert payloads() == [payload for _, payload in uplinks] + [last]


def test_a_late_acknowledgement_counts(broker, server, eui):
    send_command(broker, eui, "a", payload=VALVE, expires_s=5)
    downlink = take_downlink(server, eui)
    await_command(broker, eui, "a", "expired")
    emit(server, "up", eui)
    emit(server, "ack", eui, queue_item_id=downlink.id, acknowledged=True)
    await_command(broker, eui, "a", "succeeded")


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({}, "data or object"),
        ({"payload": {**VALVE, "object": {}}}, "data or object"),
        ({"payload": {**VALVE, "fPort": 0}}, "fPort"),
        ({"payload": {**VALVE, "fPort": 1.5}}, "fPort"),
        ({"payload": {**VALVE, "data": "not base64"}}, "base64"),
        ({"payload": {**VALVE, "confirmed": "yes"}}, "confirmed"),
        ({"payload": VALVE, "guard": {"condition": "level > 1"}}, "guard"),
    ],
)
def test_a_command_that_cannot_be_a_downlink_is_rejected(broker, server, eui, fields, reason):
    send_command(broker, eui, "a", **fields)
    assert reason in await_command(broker, eui, "a", "rejected")["result"]["reason"]
    assert let_quiet(server) == []


def test_commands_wait_for_the_device_and_for_chirpstack(broker, join):
    eui, server = new_eui(), join(broker)
    for port in range(1, 41):
        send_command(broker, eui, f"c{port:02}", payload={**VALVE, "fPort": port})
    emit(server, "up", eui)
    server.subscribe(COMMANDS, 1)
    downlinks = [take_downlink(server, eui) for _ in range(32)]
    assert let_quiet(server) == []
    for downlink in downlinks[:8]:
        emit(server, "ack", eui, queue_item_id=downlink.id, acknowledged=True)
        downlinks.append(take_downlink(server, eui))
    assert [downlink.f_port for downlink in downlinks] == list(range(1, 41))
    server.unsubscribe(COMMANDS)


def test_a_campaign_reaches_lorawan_devices(broker, server, eui):
    campaign = {"command": {"name": "open", "payload": VALVE}, "match": f"{eui}*"}
    status, created = broker.api("POST", "/v1/campaigns", campaign)
    assert status == 201, created
    emit(server, "ack", eui, queue_item_id=take_downlink(server, eui).id, acknowledged=True)
    await_command(broker, eui, created["command_id"], "succeeded")


@pytest.mark.parametrize(
    "payload",
    [b"", b"\x0a\x24protobuf", b"[]", b'{"time":7,"object":[],"rxInfo":{},"deduplicationId":{}}'],
)
def test_an_event_that_cannot_be_read_is_passed_on(broker, server, join, payload):
    eui, reader = new_eui(), join(broker)
    topic, _ = event("up", eui)
    reader.subscribe(topic, 1)
    assert server.publish(topic, payload, 1).code == 0
    assert reader.take().payload == payload
    assert broker.get(f"/v1/devices/{eui}")["protocol"] == "lorawan"


def test_values_that_do_not_fit_the_state_still_reach_the_rules(broker, server, eui):
    for name in "ab":
        emit(server, "up", eui, f_cnt=ord(name), object={name: "x" * 20_000})
    state = reported(broker, eui)
    assert (sorted(state), state["lorawan"]["f_cnt"]) == (["a", "lorawan"], ord("b"))
    query = f"from=earliest&key={eui}"
    wait_until(lambda: len(broker.records("uplinks", query)) == 2, 30, "the records")


def test_a_failed_join_adds_no_device(broker, server):
    eui = new_eui()
    emit(server, "log", eui, code="OTAA", description="Invalid MIC")
    assert broker.api("GET", f"/v1/devices/{eui}")[0] == 404


def test_the_topics_are_ordinary_without_the_option(own_broker, join):
    eui, client = new_eui(), join(own_broker)
    client.subscribe("application/#", 1)
    client.publish(*emit(client, "up", eui), 1)
    assert client.take().payload == client.take().payload
    assert own_broker.api("GET", f"/v1/devices/{eui}")[0] == 404


def test_a_guard_waits_for_an_uplink_that_was_decoded(broker, server, eui):
    emit(server, "up", eui, data=b"a", object={"level": 0})
    emit(server, "up", eui, data=b"b")  # The codec has failed.
    guard = {"condition": "level = 0", "max_age_s": 600, "wait": True}
    command = send_command(broker, eui, "a", payload=VALVE, guard=guard)
    assert "level is not known" in command["queued_reason"]
    assert let_quiet(server) == []
    emit(server, "up", eui, data=b"a", object={"level": 0})
    assert take_downlink(server, eui).f_port == VALVE["fPort"]
