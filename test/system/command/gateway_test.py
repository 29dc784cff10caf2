"""Clients that act for another device, or ask for their commands again."""

import contextlib
import json
import time

import pytest
from access_service import AccessService
from cluster_actions import naru, names_on
from command_devices import await_command, reply, report, send_command, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from raw_mqtt import V5, V311, Kind, Will, keep, let_quiet
from replicated_cluster import await_leaders

SECTIONS = DEFAULT_SECTIONS + STATE_RULE + "\nstream presence\n"
OPEN = "pattern readwrite #\npattern readwrite $state/#\n"
STOPPED = {"condition": "speed = 0", "max_age_s": 600}
NOT_AUTHORIZED = 0x87
SERVER_BUSY = 0x89


@pytest.fixture
def acl(tmp_path):
    (tmp_path / "acl").write_text(f"{OPEN}user hub\ntopic write $gateway/+/#\n")
    return tmp_path / "acl"


@pytest.fixture
def centre(start_broker, acl):
    return start_broker(f"acl_file {acl}\nshards 3", SECTIONS)


def attach(hub, device="lock"):
    assert hub.publish(f"$gateway/{device}/attach", b"", 1).code == 0
    return hub


def await_gateway(node, gateway, device="lock"):
    def is_shown():
        shown = node.api("GET", f"/v1/devices/{device}")[1]
        return (shown.get("connected"), shown.get("gateway")) == (bool(gateway), gateway)

    wait_until(is_shown, 30, f"the gateway {gateway}")


def next_id(client):
    return json.loads(client.take().payload)["id"]


@pytest.mark.parametrize("version", [V311, V5])
@pytest.mark.parametrize("qos", [1, 2])
def test_a_gateway_gets_and_answers_commands(centre, join, version, qos):
    send_command(centre, "lock", "early")
    hub = attach(join(centre, version, "hub1", username="hub", **keep(version)))
    send_command(centre, "lock", "late")
    assert [next_id(hub), next_id(hub)] == ["early", "late"]
    assert "hub1" in await_command(centre, "lock", "late", "sent")["queued_reason"]
    hub.publish("$gateway/lock/delivered", b"early", 1)
    await_command(centre, "lock", "early", "delivered")
    assert next_id(attach(hub)) == "late"
    hub.publish("vehicles/lock/commands/late/reply", b'{"state": "succeeded"}', qos)
    assert centre.get("/v1/devices/lock/commands/late")["state"] == "succeeded"
    assert [each["id"] for each in centre.get("/v1/devices?connected=true")["devices"]] == [
        "hub1",
        "lock",
    ]


def test_only_an_explicit_permission_makes_a_gateway(centre, own_broker, join, acl):
    topics = ["$gateway/lock/attach", "$gateway/lock/delivered", "$commands/lock/get"]
    topics += ["vehicles/lock/commands/c/reply", "$state/lock/update"]
    for client in join(centre, username="lock"), join(own_broker, username="hub"):
        assert {client.publish(topic, b"c", 1).code for topic in topics} == {NOT_AUTHORIZED}
    hub = attach(join(centre, V5, "hub1", username="hub"))
    acl.write_text(OPEN)
    naru(centre, "config", "reload")
    assert hub.take().topic == "$gateway/lock/detached"
    await_gateway(centre, None)


def test_delivered_needs_the_permission_to_read_commands(centre, join, acl):
    acl.write_text("pattern readwrite vehicles/%u/#\n")
    naru(centre, "config", "reload")
    send_command(centre, "lock", "c")
    other = join(centre, V5, "lock", username="other")
    assert other.publish("$gateway/lock/delivered", b"c", 1).code == NOT_AUTHORIZED
    assert centre.get("/v1/devices/lock/commands/c")["state"] == "queued"


def test_the_acl_service_must_allow_a_gateways_commands(start_broker, join, acl):
    with contextlib.closing(AccessService()) as service:
        node = start_broker(f"acl_file {acl}\nacl_http_url {service.url}/acl", SECTIONS)
        service.allow = lambda question: 200 if "/lock/" in question["topic"] else 403
        hub = attach(join(node, V5, "hub1", username="hub"))
        assert hub.publish("$gateway/van/attach", b"", 1).code == NOT_AUTHORIZED
        service.allow = lambda question: 403
        naru(node, "config", "reload")
        assert hub.take().topic == "$gateway/lock/detached"
        service.allow = lambda question: 500
        hub.publish_unanswered("$gateway/bus/attach", b"")
        assert hub.expect(Kind.DISCONNECT).code == SERVER_BUSY


def test_neither_a_will_nor_the_api_dates_history_back(centre, join):
    topic, claim = "vehicles/car/telemetry", ("naru-time", "5")
    body = {"topic": topic, "payload": {"speed": 1}, "qos": 1, "user_properties": [dict([claim])]}
    assert centre.api("POST", "/v1/publish", body)[0] == 200
    join(centre, will=Will(topic, b'{"speed": 2}', 1, False, [("user_property", claim)])).close()
    wait_until(lambda: len(centre.records("telemetry")) == 2)
    assert "naru-time" not in str(centre.records("telemetry"))
    points = centre.get("/v1/devices/car/history?signals=speed")["signals"]["speed"]
    assert points and all(time.time() - at / 1000 < 900 for at, _ in points)


def test_a_device_moves_and_its_presence_follows(centre, join):
    first = attach(join(centre, V5, "hub1", username="hub"))
    await_gateway(centre, "hub1")
    second = attach(join(centre, V5, "hub2", username="hub"))
    assert first.take().topic == "$gateway/lock/detached"
    itself = join(centre, V5, "lock")
    send_command(centre, "lock", "c")
    assert not let_quiet(first) and not let_quiet(second)
    itself.disconnect()
    assert next_id(second) == "c"
    second.close()

    def events():
        records = [each for each in centre.records("presence") if each["key"] == "lock"]
        return [json.loads(each["payload"]).get("gateway") for each in records]

    wait_until(lambda: events() == ["hub1"] * 2 + ["hub2"] * 2 + [None] * 2 + ["hub2"] * 2)


def test_an_old_session_does_not_repeat_what_a_gateway_has_delivered(centre, join):
    take_commands(join(centre, V5, "lock", **keep(V5))).disconnect()
    hub = attach(join(centre, username="hub"))
    send_command(centre, "lock", "c")
    hub.publish("$gateway/lock/delivered", next_id(hub), 1)
    await_command(centre, "lock", "c", "delivered")
    assert not let_quiet(join(centre, V5, "lock", **keep(V5)))


def test_state_guards_and_erasure_apply_to_the_device(centre, join):
    hub = join(centre, V5, "hub1", username="hub")
    hub.subscribe("$state/lock/delta", 1)
    attach(hub).publish("$state/lock/update", b'{"reported": {"speed": 9}}', 1)
    send_command(centre, "lock", "now", guard=STOPPED)
    await_command(centre, "lock", "now", "rejected")
    send_command(centre, "lock", "waits", guard={**STOPPED, "wait": True})
    centre.api("PATCH", "/v1/devices/lock/state", {"desired": {"open": True}})
    assert json.loads(hub.take().payload)["delta"] == {"open": True}
    hub.publish("vehicles/lock/telemetry", b'{"speed": 0}', 1)
    assert next_id(hub) == "waits"
    naru(centre, "devices", "erase", "lock", "--all", "--yes")
    assert hub.take().topic == "$gateway/lock/detached"
    assert centre.api("GET", "/v1/devices/lock")[0] == 404


@pytest.mark.parametrize(("user", "hours"), [("hub", 1), ("other", 0)])
def test_only_a_gateway_dates_history_back(centre, join, user, hours):
    claims = [("user_property", each) for each in (("naru-age", "3.6e6"), ("naru-time", "5"))]
    join(centre, username=user).publish("vehicles/car/telemetry", b'{"speed": 0}', 1, False, claims)
    [[at, _]] = centre.get("/v1/devices/car/history?signals=speed")["signals"]["speed"]
    assert round((time.time() - at / 1000) / 3600) == hours
    assert str(at) in str(centre.get("/v1/devices/car/state")["metadata"])
    take_commands(join(centre, V5, "car"))
    send_command(centre, "car", "c", guard={**STOPPED, "max_age_s": 7200})
    await_command(centre, "car", "c", "rejected")


@pytest.mark.parametrize(("user", "speeds"), [("hub", [1, 2]), ("other", [1, 1, 2])])
def test_only_a_gateway_keeps_a_repeat_from_the_rules(centre, join, user, speeds):
    hello = [("user_property", each) for each in (("naru-bridge", "0" * 16), ("naru-commands", ""))]
    bridge = join(centre, V5, "pi", username=user, properties=hello)
    repeat = [("user_property", ("naru-repeat", "1"))]
    for _ in range(2):  # The first is no repeat for this broker.
        bridge.publish("vehicles/car/telemetry", b'{"speed": 1}', 1, True, repeat)
    bridge.publish("vehicles/car/telemetry", b'{"speed": 2}', 1)
    assert [json.loads(each["payload"])["speed"] for each in centre.records("telemetry")] == speeds


def test_a_claimed_repeat_satisfies_no_guard(centre, join):
    car = take_commands(join(centre, V5, "car"))
    repeat = [("user_property", ("naru-repeat", "1"))]
    car.publish("vehicles/car/telemetry", b'{"speed": 0}', 1, False, repeat)
    send_command(centre, "car", "c", guard=STOPPED)
    await_command(centre, "car", "c", "rejected")


@pytest.mark.heavy
def test_an_attachment_outlives_its_leader_but_not_its_node(start_cluster, join, acl):
    front, leader, other = nodes = start_cluster(f"acl_file {acl}", SECTIONS)
    [device] = names_on(leader, "lock")
    hub = attach(join(front, V5, "hub1", username="hub", keep_alive=0), device)
    await_gateway(other, "hub1", device)
    leader.kill9()
    await_leaders([front, other])
    send_command(other, device, "c")
    assert next_id(hub) == "c"
    leader.start()
    await_leaders(nodes)
    await_gateway(leader, "hub1", device)
    front.kill9()
    await_gateway(other, None, device)


@pytest.mark.parametrize("session", [{}, keep(V5)], ids=["clean", "persistent"])
@pytest.mark.parametrize("asks", [True, False], ids=["request", "option"])
def test_a_device_gets_its_open_commands_again(start_broker, join, session, asks):
    node = start_broker("" if asks else "command_resend true", SECTIONS)
    report(node, "car", speed=0)
    car = take_commands(join(node, V5, "car", **session))
    for name, more in {"guarded": {"guard": STOPPED}, "cancelled": {}, "open": {}}.items():
        send_command(node, "car", name, **more)
        car.take()
        await_command(node, "car", name, "delivered")
    node.api("DELETE", "/v1/devices/car/commands/cancelled")
    report(node, "car", speed=50)
    car = take_commands(join(node, V5, "car", **session))
    if asks:
        assert not let_quiet(car)
        car.publish("$commands/car/get", b"", 1)
    assert next_id(car) == "open"
    assert not let_quiet(car)
    assert node.get("/v1/devices/car/commands/guarded")["state"] == "delivered"


def test_the_devices_user_replies_under_another_client_id(start_broker, join, tmp_path):
    (tmp_path / "passwords").touch(0o600)
    node = start_broker(f"password_file {tmp_path}/passwords")
    wait_until(lambda: node.api("PUT", "/v1/users/car", {"password": "secret"})[0] < 300)
    car = take_commands(join(node, V5, "car"))
    send_command(node, "car", "c")
    script, message = join(node, username="car", password="secret"), car.take()
    reply(script, message, "ok")
    wait_until(lambda: "a reply needs a state" in naru(node, "cmd", "show", "car", "c"))
    reply(script, message, "succeeded")
    assert "queued_reason" not in await_command(node, "car", "c", "succeeded")


@pytest.mark.parametrize("sent_at", ["-5000", "-5e3", "-99999999999999", "never", "9999999"])
def test_a_clients_clock_makes_no_value_fresher(centre, join, sent_at):
    car = take_commands(join(centre, V5, "car"))
    car.publish("$gateway/car/clock", b"", 1, False, [("user_property", ("$t", "0"))])
    claims = [("$t", sent_at), ("naru-time", "9e12"), ("naru-before", "9e12")]
    claims += [("naru-age", "0")] if sent_at.isdigit() else []
    properties = [("user_property", each) for each in claims]
    car.publish("vehicles/car/telemetry", b'{"speed": 0}', 1, False, properties)
    state = centre.get("/v1/devices/car/state")
    assert state["metadata"]["reported"]["speed"] <= state["updated_at"] + 1000
    send_command(centre, "car", "c", guard=STOPPED)
    await_command(centre, "car", "c", "rejected")


def test_a_drop_notice_is_stored_before_its_acknowledgement(centre, join):
    report(centre, "car", speed=0)
    notice = [("user_property", ("naru-dropped", "1"))]
    assert join(centre).publish("vehicles/car/telemetry", b"", 1, False, notice).code == 0x83
    centre.crash_and_restart()
    take_commands(join(centre, V5, "car"))
    send_command(centre, "car", "c", guard=STOPPED)
    await_command(centre, "car", "c", "rejected")
