"""Commands that an MQTT client sends by publishing, and what it learns about them."""

import json
import math
import subprocess

import pytest
from cluster_actions import names_on
from command_devices import await_command, reply, report, take_commands
from command_senders import (
    GRANTS,
    commands_of,
    follow_states,
    login,
    publish_command,
    take_state,
    with_tokens,
)
from http_api import audit_records
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5, V311, Kind, keep, let_quiet, publish_packet
from replicated_cluster import await_leaders

SECTIONS = f"{DEFAULT_SECTIONS}{GRANTS}\nstream audit\ncommand_grant here\nlocal true\nmatch car*\n"
UNFIT, QUOTA_EXCEEDED, BAD_PAYLOAD = 0x83, 0x97, 0x99


def lifetime_s_of(command):
    """It counts from the receipt of the publish, which precedes created_at by one hop."""
    return math.ceil((command["expires_at"] - command["created_at"]) / 1000)


@pytest.fixture
def centre(start_broker, tmp_path):
    return start_broker(with_tokens(tmp_path, "shards 3"), SECTIONS)


@pytest.fixture
def backend(centre, join):
    return join(centre, **login("backend"))


@pytest.mark.core
def test_mosquitto_rr_prints_the_final_result(centre, join):
    car = take_commands(join(centre, V311, "car1"))
    words = ["-t", "$commands/car1/send/unlock", "-e", "replies/me", "-m", '{"door": "left"}']
    line = ["mosquitto_rr", "-h", "127.0.0.1", "-p", str(centre.port), "-W", "30", *words]
    with subprocess.Popen(line, stdout=subprocess.PIPE) as asking:
        message = car.take(30)
        assert json.loads(message.payload)["payload"] == {"door": "left"}
        reply(car, message, "running")
        reply(car, message, "succeeded", "open")
        printed = json.loads(asking.stdout.read())
    assert printed.items() >= {"device": "car1", "state": "succeeded", "result": "open"}.items()


@pytest.mark.core
@pytest.mark.parametrize("qos", [0, 1, 2])
def test_a_sender_follows_the_states_of_its_command(centre, join, version, qos):
    sender = follow_states(join(centre, version, **login("backend"), **keep(version)))
    publish_command(sender, "car", "c", qos, payload=[1], group="doors", expires_s=90)
    assert take_state(sender, "queued")["id"] == "c"
    assert take_state(sender, "queued")["reason_code"] == "offline"
    car = take_commands(join(centre, V5, "car"))
    reply(car, car.take(), "failed", {"why": "jammed"})
    states = [json.loads(sender.take().payload) for _ in range(3)]
    assert [each["state"] for each in states] == ["sent", "delivered", "failed"]
    assert states[-1]["result"] == {"why": "jammed"}
    [command] = commands_of(centre, "car")
    assert (command["sender"], command["group"], command["payload"]) == (
        "mqtt:backend",
        "doors",
        [1],
    )
    assert lifetime_s_of(command) == 90
    wait_until(lambda: "mqtt:backend" in json.dumps(audit_records(centre)), what="the audit record")


@pytest.mark.parametrize(
    ("text", "payload"), [("", None), ("ON", "ON"), ("7", 7), ('"a"', "a"), ('a"b', 'a"b')]
)
def test_a_payload_is_json_or_text(centre, backend, text, payload):
    assert backend.publish("$commands/car/send/set", text, 1).code == 0
    assert commands_of(centre, "car")[0]["payload"] == payload


def test_piped_lines_become_commands_in_order(centre, join, tools):
    lines = "".join(f"{number}\n" for number in range(20))
    tools.pub(centre, V311, "-t", "$commands/car/send/step", "-q", "1", "-l", stdin=lines)
    car = take_commands(join(centre, V5, "car"))
    assert [json.loads(car.take().payload)["payload"] for _ in range(20)] == list(range(20))


def test_acknowledgements_keep_the_order_of_the_publishes(centre, backend):
    topics = ["vehicles/car/telemetry", "$commands/car/send/a", "$commands/car/other"] * 5
    ids = [backend.publish_unanswered(topic, b"{}") for topic in topics]
    assert [backend.expect(Kind.PUBACK).packet_id for _ in ids] == ids


def test_the_puback_means_stored_and_the_result_waits_for_its_sender(centre, join):
    sender = join(centre, V5, "app", **login("backend"), **keep(V5))
    sender.subscribe("replies/app", 1)
    asked = {"response_topic": "replies/app", "correlation_data": b"\0\1"}
    assert publish_command(sender, "car", "c", properties=asked).code == 0
    assert publish_command(sender, "car", "c").code == 0  # The Response Topic stays.
    centre.crash_and_restart()
    car = take_commands(join(centre, V5, "car"))
    reply(car, car.take(), "succeeded")
    centre.crash_and_restart()
    answer = join(centre, V5, "app", **login("backend"), **keep(V5)).take()
    assert answer.property("correlation_data") == b"\0\1"
    assert json.loads(answer.payload)["state"] == "succeeded"


def test_a_repeat_creates_nothing_and_gets_the_result(centre, join, backend):
    car = take_commands(join(centre, V5, "car"))
    publish_command(backend, "car", "c")
    reply(car, car.take(), "succeeded", 1)
    backend.subscribe("replies/again", 1)
    again = {"response_topic": "replies/again"}
    assert publish_command(backend, "car", "c", properties=again).code == 0
    assert take_state(backend, "succeeded")["result"] == 1
    assert publish_command(backend, "car", "c", name="lock").code == UNFIT
    assert len(commands_of(centre, "car")) == 1 and let_quiet(car) == []


def test_a_resent_qos_2_publish_needs_an_id(centre, backend):
    follow_states(backend).send(publish_packet("$commands/car/send/unlock", b"", 2, 1, dup=True))
    assert backend.await_kind(Kind.PUBREC).code == UNFIT and commands_of(centre, "car") == []
    assert "may exist" in take_state(backend, "unknown")["result"]["reason"]


@pytest.mark.parametrize(
    ("properties", "fields", "lifetime_s"),
    [
        ({"message_expiry_interval": 20}, {"expires_s": 600}, 20),
        ({"message_expiry_interval": 900}, {"expires_s": 600}, 600),
        ({"message_expiry_interval": 900}, {}, 900),
        ({"user_property": ("naru-age", "100000")}, {"expires_s": 600}, 500),
        ({"user_property": ("naru-age", "600000")}, {"expires_s": 600}, None),
    ],
)
def test_a_command_keeps_the_rest_of_its_lifetime(centre, backend, properties, fields, lifetime_s):
    code = publish_command(backend, "car", "c", properties=properties, **fields).code
    lifetimes = [lifetime_s_of(each) for each in commands_of(centre, "car")]
    assert (code, lifetimes) == ((0, [lifetime_s]) if lifetime_s else (UNFIT, []))


SHORT = "$commands/car/send/a"
REFUSALS = {
    "retained": (SHORT, b"", True, UNFIT, "retained"),
    "delayed": ("$delayed/1/$commands/car/send/a", b"", False, UNFIT, "delayed"),
    "broken JSON": (SHORT, b'{"door": left}', False, BAD_PAYLOAD, "JSON"),
    "misplaced guard": (SHORT, b'{"guard": {"condition": "a"}}', False, BAD_PAYLOAD, "guard"),
    "binary": (SHORT, b"\xff", False, BAD_PAYLOAD, "UTF-8"),
    "no name": ("$commands/car/send", b"{}", False, BAD_PAYLOAD, "name"),
    "too large": (SHORT, b"1" * (2**20 + 1), False, UNFIT, "1 MiB"),
    "misspelt": ("$commands/car/sent/a", b"", False, 0x90, "$commands/DEVICE/send"),
}


def test_a_refusal_reaches_the_sender_with_its_reason(centre, join, version):
    sender = follow_states(join(centre, version, **login("backend")))
    for name, (topic, payload, retain, code, words) in REFUSALS.items():
        ack = sender.publish(topic, payload, 1, retain)
        assert words in take_state(sender, "refused")["result"]["reason"], name
        if version == V5:
            assert ack.code == code and words in ack.property("reason_string"), name
    assert commands_of(centre, "car") == []


def test_a_guard_works_and_discloses_no_value(centre, join):
    kiosk = follow_states(join(centre, **login("kiosk")), "kiosk")
    take_commands(join(centre, V5, "car"))
    report(centre, "car", speed=87)
    for guard in {"condition": "speed = 0", "any_age": True}, {"condition": "tag('a') = 'b'"}:
        assert publish_command(kiosk, "car", "c", guard=guard).code == 0x87
    publish_command(kiosk, "car", "c", guard={"condition": "speed = 0"})
    assert "87" not in json.dumps(take_state(kiosk, "rejected")["result"])
    assert "87" in commands_of(centre, "car")[0]["result"]["reason"]
    assert commands_of(centre, "car")[0]["guard"]["max_age_s"] == 60


def test_a_grant_with_command_names_has_the_limits_of_such_a_token(centre, join, backend):
    kiosk = join(centre, **login("kiosk"))
    codes = [publish_command(kiosk, "car", f"c{number}").code for number in range(33)]
    assert codes == [0] * 32 + [UNFIT]
    assert {publish_command(backend, "car", f"c{number}").code for number in range(99)} == {0}


def test_a_sender_has_the_rate_of_an_api_token(start_broker, join, tmp_path):
    broker = start_broker(with_tokens(tmp_path, "max_api_request_rate 1"), SECTIONS)
    sender = follow_states(join(broker, **login("backend")))
    codes = [publish_command(sender, f"car{number}", "c").code for number in range(200)]
    assert codes[0] == 0 and QUOTA_EXCEEDED in codes
    assert take_state(sender, "unknown")["id"] == "c"  # An earlier publish may have had this id.


def test_an_id_prevents_a_second_command_after_a_failover(start_cluster, join, tmp_path):
    first, *others = start_cluster(with_tokens(tmp_path), SECTIONS)
    [device] = names_on(first, "car")
    assert publish_command(join(first, **login("backend")), device, "c").code == 0
    first.kill9()
    await_leaders(others)
    sender = join(others[0], **login("backend"))
    sender.subscribe("replies/app", 1)
    asked = {"response_topic": "replies/app"}
    assert publish_command(sender, device, "c", properties=asked).code == 0
    car = take_commands(join(others[1], V5, device))
    reply(car, car.take(30), "succeeded")
    assert take_state(sender, "succeeded")["id"] == "c"
    [command] = commands_of(others[0], device)
    await_command(others[1], device, command["id"], "succeeded")
    assert let_quiet(car) == []


def test_a_persistent_session_gets_the_results_from_every_leader(start_cluster, join, tmp_path):
    nodes = start_cluster(with_tokens(tmp_path), SECTIONS)
    cars = [take_commands(join(node, V5, names_on(node, "car")[0])) for node in nodes]
    for node in nodes:
        [name] = names_on(node, "app")
        sender = join(node, V5, name, **login("backend"), **keep(V5))
        sender.subscribe(f"replies/{name}", 1)
        for car in cars:
            asked = {"response_topic": f"replies/{name}"}
            publish_command(sender, car.client_id, name, properties=asked)
            reply(car, car.take(30), "succeeded")
            assert json.loads(sender.take().payload)["device"] == car.client_id
