"""Commands to devices that speak their own topics."""

import json

import pytest
from cluster_actions import names_on, naru, run_naru
from command_devices import await_command, send_command, take_commands
from command_senders import commands_of, login, with_tokens
from narud_server import wait_until
from raw_mqtt import V5, V311, Kind, Will, keep, let_quiet
from replicated_cluster import await_leaders

SECTIONS = """
mapping power
match plug*
command power
topic cmnd/${device}/POWER
result stat/${device}/RESULT
succeeded_when result.POWER = command.payload
failed_when result.Command = 'Unknown'

mapping say
match plug*
command say
topic cmnd/${device}/${command.payload.to}
payload {"text": "<${command.payload.text}>", "again": ${command.payload.text}}

mapping lamps
match lamp*
via hub
topic hub/${device}/set
result hub/${device}
succeeded_when result.state = command.payload.state

command_grant kiosk
username kiosk
command identify
"""


@pytest.fixture
def centre(start_broker, tmp_path):
    return start_broker(with_tokens(tmp_path, "shards 3"), SECTIONS)


def connect_plug(join, broker, name="plug", version=V311, qos=0, **options):
    plug = join(broker, version, name, **options)
    plug.subscribe(f"cmnd/{name}/#", qos)
    return plug


def switch(broker, command_id, to="ON", device="plug", **fields):
    send_command(broker, device, command_id, name="power", payload=to, **fields)


def answer(client, device="plug", **result):
    client.publish(f"stat/{device}/RESULT", json.dumps(result), 1)


def shown(broker, command_id, device="plug"):
    return broker.get(f"/v1/devices/{device}/commands/{command_id}")


def await_reason(broker, command_id, words, device="plug"):
    wait_until(lambda: words in shown(broker, command_id, device)["queued_reason"], 30, words)


@pytest.mark.core
@pytest.mark.parametrize("is_persistent", [False, True])
@pytest.mark.parametrize("qos", [0, 1])
def test_a_command_is_written_once_and_ends_by_its_result(centre, join, is_persistent, qos):
    reader = join(centre)
    reader.subscribe_many([("cmnd/#", 1), ("stat/#", 1)])
    switch(centre, "on")
    switch(centre, "off", "OFF")
    plug = connect_plug(join, centre, qos=qos, **(keep(V311) if is_persistent else {}))
    message = plug.take(30)
    assert (message.topic, message.payload, message.qos) == ("cmnd/plug/POWER", b"ON", 0)
    plug.publish("stat/plug/RESULT", '{"POWER": "ON"}', qos)
    command = await_command(centre, "plug", "on", "succeeded")
    assert command["result"] == {"POWER": "ON"}
    assert plug.take(30).payload == b"OFF"
    answer(plug, Command="Unknown")
    await_command(centre, "plug", "off", "failed")
    assert [each.topic for each in let_quiet(reader)] == ["stat/plug/RESULT"] * 2
    assert let_quiet(connect_plug(join, centre, **keep(V311))) == []


def test_only_the_device_gives_the_result_and_only_after_the_command(centre, join):
    plug = connect_plug(join, centre, will=Will("stat/plug/RESULT", b'{"POWER": "ON"}', 1))
    plug.publish("stat/plug/RESULT", '{"POWER": "ON"}', 1, retain=True)
    switch(centre, "c")
    plug.take(30)
    answer(join(centre, V5, "plug2"), POWER="ON")
    centre.api("POST", "/v1/publish", {"topic": "stat/plug/RESULT", "payload": {"POWER": "ON"}})
    answer(plug, POWER="OFF")
    answer(plug, Dimmer=3)
    reader = join(centre)
    reader.subscribe("stat/#", 0x21)  # Without the retained message.
    plug.close()
    reader.take()
    assert shown(centre, "c")["state"] == "sent"
    assert centre.api("DELETE", "/v1/devices/plug/commands/c")[0] == 409


def test_without_a_result_a_command_expires(centre, join):
    plug = connect_plug(join, centre)
    send_command(centre, "plug", "c", name="say", payload={"to": "a", "text": ""}, expires_s=3)
    plug.take(30)
    states = await_command(centre, "plug", "c", "expired")["states"]
    assert [each["state"] for each in states] == ["queued", "sent", "expired"]


@pytest.mark.slow
def test_a_lost_result_delays_the_next_command_and_is_not_replaced_by_its_result(centre, join):
    plug = connect_plug(join, centre)
    switch(centre, "a", "OFF")
    switch(centre, "b")
    assert [plug.take(30).payload for _ in "ab"] == [b"OFF", b"ON"]
    answer(plug, POWER="ON")
    await_command(centre, "plug", "b", "succeeded")
    assert "no result" in await_command(centre, "plug", "a", "expired")["result"]["reason"]
    switch(centre, "c", "OFF")
    plug.take(30)
    answer(plug, POWER="OFF")
    await_command(centre, "plug", "c", "succeeded")


@pytest.mark.parametrize("late", [{"POWER": "ON"}, {"Command": "Unknown"}], ids=["ok", "failed"])
def test_a_late_result_does_not_decide_the_next_command(centre, join, late):
    plug = connect_plug(join, centre)
    switch(centre, "a", expires_s=2)
    plug.take(30)
    await_command(centre, "plug", "a", "expired")
    switch(centre, "b")
    plug.take(30)
    answer(plug, **late)
    assert [shown(centre, name)["state"] for name in "ab"] == ["expired", "sent"]
    answer(plug, POWER="ON")
    await_command(centre, "plug", "b", "succeeded")


def test_a_new_connection_has_no_late_results(centre, join):
    plug = connect_plug(join, centre)
    switch(centre, "a", expires_s=2)
    plug.take(30)
    await_command(centre, "plug", "a", "expired")
    plug = connect_plug(join, centre)
    switch(centre, "b")
    plug.take(30)
    answer(plug, POWER="ON")
    await_command(centre, "plug", "b", "succeeded")


def test_the_reason_for_an_unmapped_name_lists_the_mapped_ones(centre, join):
    reason = "No mapping of this device has the command 'of'. Its commands are: power, say."
    _, command = centre.api("POST", "/v1/devices/plug/commands", {"id": "c", "name": "of"})
    assert command["queued_reason"] == f"{reason} The device is offline."
    plug = connect_plug(join, centre)
    assert shown(centre, "c")["queued_reason"] == reason
    assert take_commands(plug).take(30).topic.endswith("/commands/c")


def test_a_value_is_one_topic_level_and_stays_text_in_a_payload(centre, join):
    plug = join(centre, V5, "plug")
    plug.subscribe("#", 0)
    for number, level in enumerate(["a/b", "+", "#", "$SYS", None, {"a": 1}, "a\0"]):
        send_command(centre, "plug", f"c{number}", name="say", payload={"to": level, "text": ""})
        reason = await_command(centre, "plug", f"c{number}", "rejected")["result"]["reason"]
        assert "command.payload.to" in reason
    text = '", "admin": true, "a": "/+#${device}\\'
    send_command(centre, "plug", "c", name="say", payload={"to": "Text", "text": text})
    assert json.loads(plug.take(30).payload) == {"text": f"<{text}>", "again": text}


def test_the_reason_names_what_is_missing(start_broker, join, tmp_path):
    (tmp_path / "acl").write_text("pattern readwrite #\npattern deny cmnd/+/POWER\n")
    broker = start_broker(f"acl_file {tmp_path / 'acl'}", SECTIONS)
    plug = join(broker, V311, "plug")
    switch(broker, "c")
    await_reason(broker, "c", "has not subscribed to cmnd/plug/POWER")
    plug.subscribe("cmnd/plug/#", 0)
    await_reason(broker, "c", "may not read cmnd/plug/POWER")
    assert broker.api("DELETE", "/v1/devices/plug/commands/c")[1]["state"] == "cancelled"


def test_only_the_named_user_serves_the_devices_behind_it(centre, join):
    send_command(centre, "lamp1", "c", name="set", payload={"state": "ON"})
    impostor = join(centre, V5, "hub", **login("car"))
    impostor.subscribe("hub/#", 0)
    await_reason(centre, "c", "not authenticated", "lamp1")
    impostor.disconnect()
    hub = join(centre, V5, "hub", **login("hub"))
    hub.subscribe("hub/+/set", 0)
    assert json.loads(hub.take(30).payload) == {"state": "ON"}
    hub.disconnect()
    for name in "lamp1", "hub":
        impostor = join(centre, V5, name, **login("car"))
        impostor.publish("hub/lamp1", '{"state": "ON"}', 1)
        impostor.disconnect()
    assert shown(centre, "c", "lamp1")["state"] == "sent"
    join(centre, V5, "hub", **login("hub")).publish("hub/lamp1", '{"state": "ON"}', 1)
    assert shown(centre, "c", "lamp1")["state"] == "succeeded"


def test_a_campaign_reaches_mapped_devices(centre, join):
    plugs = [connect_plug(join, centre, f"plug{number}") for number in range(4)]
    names = [plug.client_id for plug in plugs]
    body = {"id": "all", "command": {"name": "power", "payload": "ON"}, "devices": names}
    assert centre.api("POST", "/v1/campaigns", body)[0] == 201
    for plug in plugs:
        assert plug.take(30).payload == b"ON"
        answer(plug, plug.client_id, POWER="ON")
    wait_until(lambda: centre.get("/v1/campaigns/all")["totals"]["succeeded"] == 4, 30)
    assert centre.get("/v1/devices/plug0")["mapped_commands"] == ["power", "say"]


def test_a_mapping_of_the_api_takes_waiting_commands_and_survives_a_crash(own_broker, join):
    plug = connect_plug(join, own_broker)
    switch(own_broker, "a")
    naru(own_broker, "mapping", "set", "p", "--match", "plug*", "--topic", "cmnd/${device}/P")
    assert plug.take(30).topic == "cmnd/plug/P"
    own_broker.crash_and_restart()
    assert "cmnd/${device}/P" in naru(own_broker, "mapping", "show", "p")
    plug = connect_plug(join, own_broker)
    switch(own_broker, "b", "OFF")
    assert plug.take(30).payload == b"OFF"
    naru(own_broker, "mapping", "delete", "p")
    assert own_broker.get("/v1/mappings") == {"mappings": []}


@pytest.mark.parametrize(
    "topic", ["$state/${device}/update", "vehicles/${device}/commands/x", "a/+", "a/${secret}"]
)
def test_a_mapping_to_a_reserved_topic_is_refused(own_broker, topic):
    done = run_naru(own_broker, "mapping", "set", "p", "--match", "plug*", "--topic", topic)
    assert done.returncode != 0 and "topic" in done.stderr


def test_values_cannot_form_a_reserved_topic(own_broker):
    topic = "${command.name}/car/${command.payload}/x"
    naru(own_broker, "mapping", "set", "p", "--match", "plug*", "--via", "hub", "--topic", topic)
    send_command(own_broker, "plug", "c", name="vehicles", payload="commands")
    assert "reserved" in await_command(own_broker, "plug", "c", "rejected")["result"]["reason"]


def test_a_new_leader_does_not_repeat_a_command_and_takes_its_result(start_cluster, join):
    first, *others = start_cluster("", SECTIONS)
    [name] = names_on(first, "plug")
    plug = connect_plug(join, others[0], name)
    switch(others[1], "c", device=name)
    plug.take(30)
    first.kill9()
    await_leaders(others)
    plug = connect_plug(join, others[1], name)
    answer(plug, name, POWER="ON")
    await_command(others[0], name, "c", "succeeded")
    assert let_quiet(plug) == []


def test_a_mapping_that_drops_the_name_takes_no_command_of_a_limited_sender(centre, join):
    kiosk = join(centre, **login("kiosk"))
    assert kiosk.publish("$commands/lamp1/send/identify", '{"state": "UNLOCK"}', 1).code == 0
    [command] = commands_of(centre, "lamp1")
    assert "name" in await_command(centre, "lamp1", command["id"], "rejected")["result"]["reason"]


def test_a_command_stays_on_the_way_that_it_has_taken(own_broker, join):
    plug = take_commands(connect_plug(join, own_broker))
    switch(own_broker, "native")
    plug.expect(Kind.PUBLISH)  # Without a PUBACK.
    await_command(own_broker, "plug", "native", "sent")
    body = {"match": "plug*", "topic": "cmnd/${device}/P", "result": "stat/${device}/RESULT"}
    assert own_broker.api("PUT", "/v1/mappings/p", {**body, "succeeded_when": "true"})[0] < 300
    answer(plug)
    assert shown(own_broker, "native")["state"] == "sent"
    switch(own_broker, "mapped")
    assert plug.take(30).topic == "cmnd/plug/P"
    naru(own_broker, "mapping", "delete", "p")
    plug = take_commands(connect_plug(join, own_broker.restart()))
    switch(own_broker, "last")
    assert [plug.take().topic.rpartition("/")[2] for _ in range(2)] == ["native", "last"]
    assert own_broker.api("DELETE", "/v1/devices/plug/commands/mapped")[0] == 409


def test_a_command_that_is_too_large_for_its_device_is_not_sent(centre, join):
    connect_plug(join, centre, version=V5, properties={"maximum_packet_size": 200})
    switch(centre, "c", "x" * 300)
    await_reason(centre, "c", "Maximum Packet Size")
    assert shown(centre, "c")["state"] == "queued"
