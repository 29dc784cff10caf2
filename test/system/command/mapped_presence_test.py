"""The presence of devices behind the program that a mapping's `via` names."""

import json

import pytest
from cluster_actions import names_on, naru, run_naru
from command_devices import send_command
from command_senders import login, with_tokens
from narud_server import wait_until
from raw_mqtt import V5, let_quiet
from replicated_cluster import await_leaders

SECTIONS = """
mapping lamps
match lamp*
command set
via hub
topic hub/${device}/set
result hub/${device}
succeeded_when true
availability hub/${device}/availability
"""


@pytest.fixture
def centre(start_broker, tmp_path):
    return start_broker(with_tokens(tmp_path, "shards 3"), SECTIONS)


def connect_hub(join, broker):
    return join(broker, V5, "hub", **login("hub"))


def connected(broker):
    status, answer = broker.api("GET", "/v1/devices?connected=true&find=lamp")
    return {each["id"] for each in answer["devices"]} if status == 200 else None


def await_connected(broker, *devices):
    wait_until(lambda: connected(broker) == set(devices), 60, f"the presence of {devices}")


def test_a_device_is_connected_from_its_report_until_its_program_leaves(centre, join):
    reader = join(centre)
    reader.subscribe("$events/presence/lamp1", 1)
    hub = connect_hub(join, centre)
    for _ in range(3):
        hub.publish("hub/lamp1", '{"state": "ON"}', 0)
    await_connected(centre, "lamp1")
    assert centre.get("/v1/devices/lamp1")["gateway"] == "hub"
    hub.close()
    await_connected(centre)
    events = [json.loads(reader.take(30).payload) for _ in range(2)]
    assert [each["event"] for each in events] == ["connected", "disconnected"]
    assert (events[1]["gateway"], events[1]["reason"]) == ("hub", "connection_lost")


@pytest.mark.parametrize("form", ["%s", '{"state":"%s"}'])
def test_availability_outranks_a_cached_report(centre, join, form):
    hub = connect_hub(join, centre)
    hub.publish("hub/lamp1/availability", form % "online", 1)
    await_connected(centre, "lamp1")
    hub.publish("hub/lamp1/availability", form % "offline", 1)
    for name in "lamp1", "lamp2":
        hub.publish(f"hub/{name}", "{}", 1)
    hub.publish("hub/lamp3/availability", form % "unknown", 1)
    await_connected(centre, "lamp2")
    hub.publish("hub/lamp1/availability", form % "online", 1)
    hub.publish("hub/lamp2", "", 1, retain=True)
    await_connected(centre, "lamp1")


def test_the_program_need_not_repeat_its_reports_after_a_crash(centre, join):
    hub = connect_hub(join, centre)
    hub.publish("hub/lamp1/availability", "online", 1)
    hub.publish("hub/lamp2/availability", "offline", 1)
    centre.crash_and_restart()
    await_connected(centre)
    connect_hub(join, centre)
    await_connected(centre, "lamp1")


def test_only_the_named_user_makes_a_device_connected(centre, join):
    hub = connect_hub(join, centre)
    hub.publish("hub/lamp1", "{}", 1)
    await_connected(centre, "lamp1")
    hub.disconnect()
    impostor = join(centre, V5, "hub", **login("car"))
    impostor.publish("hub/lamp2/availability", "online", 1)
    await_connected(centre)
    impostor.disconnect()
    connect_hub(join, centre)
    await_connected(centre, "lamp1")


def test_the_program_gets_no_command_that_no_mapping_covers(centre, join):
    send_command(centre, "lamp1", "before", name="reboot")
    hub = connect_hub(join, centre)
    hub.publish("hub/lamp1", "{}", 1)
    await_connected(centre, "lamp1")
    send_command(centre, "lamp1", "after", name="reboot")
    assert let_quiet(hub) == []
    commands = centre.get("/v1/devices/lamp1/commands")["commands"]
    assert [each["state"] for each in commands] == ["queued", "queued"]


def test_presence_follows_the_changes_of_the_mapping(start_broker, join, tmp_path):
    broker = start_broker(with_tokens(tmp_path))
    hub = connect_hub(join, broker)
    words = ["mapping", "set", "m", "--match", "lamp*", "--topic", "t", "--availability",
             "hub/${device}/availability"]
    refused = run_naru(broker, *words)
    assert refused.returncode != 0 and "it needs via" in refused.stderr
    naru(broker, *words, "--via", "hub")

    def is_connected_after_a_report():
        hub.publish("hub/lamp1/availability", "online", 1)
        return connected(broker)

    wait_until(is_connected_after_a_report, 30, "the presence")
    hub.publish("hub/lamp1/availability", "offline", 1)
    await_connected(broker)
    naru(broker, "mapping", "set", "m", "--unset", "availability", "--result", "hub/${device}",
         "--succeeded-when", "true")
    wait_until(lambda: hub.publish("hub/lamp1", "{}", 1) and connected(broker), 30, "a report")
    naru(broker, "mapping", "delete", "m")
    await_connected(broker)


@pytest.mark.slow
def test_presence_outlasts_the_loss_of_the_leader(start_cluster, join, tmp_path):
    first, *others = start_cluster(with_tokens(tmp_path), SECTIONS)
    lamps = [names_on(node, "lamp")[0] for node in (first, *others)]
    hub = connect_hub(join, others[0])
    for name in lamps:
        hub.publish(f"hub/{name}", "{}", 1)
    await_connected(others[1], *lamps)
    first.kill9()
    await_leaders(others)
    connect_hub(join, others[1])

    def addresses():
        return {others[0].get(f"/v1/devices/{name}")["address"] for name in ("hub", *lamps)}

    wait_until(lambda: connected(others[0]) == set(lamps) and len(addresses()) == 1,
               60, "the new connection")
