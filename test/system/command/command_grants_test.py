"""Only a command_grant lets an MQTT client send commands, and only to it do they belong."""

import contextlib
import json
import socket

import pytest
from access_service import AccessService
from cluster_actions import naru
from command_devices import await_command, reply, send_command, take_commands
from command_senders import (
    GRANTS,
    commands_of,
    follow_states,
    login,
    publish_command,
    take_state,
    with_tokens,
)
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from raw_mqtt import V5, V311, Client, Will, let_quiet
from raw_websocket import Websocket

SECTIONS = DEFAULT_SECTIONS + STATE_RULE + GRANTS
LOCAL = "command_grant here\nlocal true\n"
SEND = "$commands/car/send/unlock"
DENIED = 0x87


@pytest.fixture
def start_centre(start_broker, tmp_path):
    def start(settings="", acl=None):
        if acl is not None:
            (tmp_path / "acl").write_text(acl)
            settings = f"acl_file {tmp_path / 'acl'}\n{settings}"
        return start_broker(with_tokens(tmp_path, f"shards 3\n{settings}"), SECTIONS)

    return start


def reload(broker):
    broker.write_config()
    naru(broker, "config", "reload")


def test_without_any_grant_a_request_is_refused(own_broker, join, dial):
    client = join(own_broker)
    client.subscribe("$commands/#", 1)
    for topic in SEND, "$commands/car/send":
        assert client.publish(topic, b"{}", 1).code == DENIED
    wait_until(lambda: "has no command_grant" in own_broker.log())
    dial(own_broker).connect("app", DENIED, will=Will(SEND, b""))
    assert own_broker.api("POST", "/v1/publish", {"topic": SEND, "payload": "x"})[0] == 403
    ordinary = "$commands/car/state/backend"
    assert client.publish(ordinary, b"x", 1, retain=True).code == 0
    assert client.take().topic == ordinary
    assert commands_of(own_broker, "car") == []


def test_without_any_grant_a_bridge_forwards_its_requests(start_broker, join):
    remote = start_broker()
    reader = join(remote)
    reader.subscribe("relayed/#", 1)
    bridge = f"connection up\naddress 127.0.0.1:{remote.port}\n"
    topics = "topic car/# out 1 $commands/ relayed/\ntopic $commands/van/# in 1\n"
    pi = start_broker("", bridge + topics)
    client = join(pi)
    assert client.publish("$commands/van/send/unlock", b"", 1).code == DENIED
    wait_until(lambda: client.publish(SEND, b"", 1).code == 0)
    assert reader.take(30).topic == "relayed/car/send/unlock"


@pytest.mark.parametrize(
    "acl", [None, "pattern readwrite #\npattern readwrite $commands/#\n"], ids=["none", "open"]
)
def test_no_acl_or_token_is_a_grant(start_centre, join, acl):
    centre = start_centre(acl=acl)
    for options in {}, login("car2"), login("car2", acl={"write": ["$commands/#"]}):
        assert join(centre, **options).publish(SEND, b"", 1).code == DENIED
    narrowed = join(centre, **login("backend", acl={"write": ["a"]}))
    assert narrowed.publish(SEND, b"", 1).code == DENIED
    assert commands_of(centre, "car") == []


def test_the_access_service_is_no_grant(start_centre, join):
    with contextlib.closing(AccessService()) as service:
        centre = start_centre(f"acl_http_url {service.url}/acl")
        assert join(centre, **login("car2")).publish(SEND, b"", 1).code == DENIED


def test_an_unchecked_user_name_is_no_grant(start_broker, join):
    broker = start_broker("", SECTIONS)
    client = join(broker, username="backend", password="any")
    assert client.publish(SEND, b"", 1).code == DENIED
    assert client.subscribe("$commands/+/state/backend", 1) == DENIED


def test_a_granted_user_cannot_send_through_anything_else(start_centre, join, dial):
    everything = "pattern readwrite $commands/#\npattern readwrite #\n"
    centre = start_centre(acl=f"{everything}user hub\ntopic write $gateway/+/#\n")
    join(centre, V311, level=0x84, **login("backend")).publish(SEND, b"", 1)  # A bridge.
    dial(centre).connect("app", DENIED, will=Will(SEND, b""), **login("backend"))
    hub = join(centre, **login("hub"))
    assert hub.publish("$gateway/backend/attach", b"", 1).code == 0
    assert hub.publish(SEND, b"", 1).code == DENIED
    assert centre.api("POST", "/v1/publish", {"topic": SEND, "payload": "x"})[0] == 403
    assert commands_of(centre, "car") == []


def test_a_local_grant_ends_at_the_listeners_of_this_machine(start_broker, join):
    broker = start_broker("listener auto 0.0.0.0\nlistener auto 127.0.0.1", LOCAL)
    assert join(broker).publish(SEND, b"", 1).code == DENIED
    broker.port = broker.listeners[1][1]
    assert join(broker).publish(SEND, b"", 1).code == 0
    assert commands_of(broker, "car")[0]["sender"] == "mqtt:$local"


def test_the_topic_is_checked_after_the_mount_point(start_centre, join):
    centre = start_centre("listener auto 127.0.0.1\nmount_point flat/")
    assert join(centre, **login("backend")).publish(SEND, b"", 1).code < 0x80
    assert commands_of(centre, "car") == []


def test_a_grant_is_limited_to_its_devices_names_and_groups(start_centre, join):
    kiosk = join(start_centre(acl=""), **login("kiosk"))
    assert publish_command(kiosk, "car1", "a", group="doors").code == 0
    for device, fields in ("van", {}), ("car1", {"name": "lock"}), ("car1", {"group": "engine"}):
        assert publish_command(kiosk, device, "b", **fields).code == DENIED


def test_a_sender_sees_only_its_own_commands(start_centre, join):
    centre = start_centre()
    backend = follow_states(join(centre, **login("backend")))
    kiosk = join(centre, **login("kiosk"))
    for each in "$commands/+/state/backend", "$share/g/$commands/car/state/backend":
        assert kiosk.subscribe(each, 1) == DENIED
    assert kiosk.subscribe("$commands/#", 1) == 1
    assert kiosk.publish("$commands/car/state/backend", b"{}", 1).code >= 0x80
    assert take_state(kiosk, "refused")
    send_command(centre, "car", "c")
    assert publish_command(backend, "car", "c", payload=1).code == 0
    assert publish_command(kiosk, "car", "c", payload=2).code == 0
    car = take_commands(join(centre, V5, "car"))
    for _ in range(3):
        message = car.take()
        reply(car, message, "succeeded", json.loads(message.payload)["payload"])
    assert take_state(backend, "succeeded")["result"] == 1
    assert take_state(kiosk, "succeeded")["result"] == 2
    assert let_quiet(backend) == [] and let_quiet(kiosk) == []


def test_the_response_topic_must_be_one_that_the_sender_may_write(start_centre, join):
    centre = start_centre(acl="pattern readwrite replies/%u\npattern write vehicles/#\n")
    kiosk = join(centre, **login("kiosk"))
    reserved = "vehicles/car2/commands/x", "$state/car/update", "$SYS/a", "vehicles/car/telemetry"
    for topic in "replies/backend", *reserved:
        ack = publish_command(kiosk, "car", "c", properties={"response_topic": topic})
        assert ack.code == DENIED and "Response Topic" in ack.property("reason_string"), topic
    assert commands_of(centre, "car") == []
    kiosk.subscribe("replies/kiosk", 1)
    publish_command(kiosk, "van", "c", properties={"response_topic": "replies/kiosk"})
    assert "command_grant" in take_state(kiosk, "refused")["result"]["reason"]


@pytest.mark.parametrize("restarts", [False, True])
def test_removing_a_grant_cancels_its_open_commands(start_centre, join, restarts):
    centre = start_centre()
    kiosk = join(centre, **login("kiosk"))
    for device in "car1", "car2":
        publish_command(kiosk, device, "c")
    ids = {device: commands_of(centre, device)[0]["id"] for device in ("car1", "car2")}

    def change(old, new):
        centre.sections = centre.sections.replace(old, new)
        centre.restart() if restarts else reload(centre)

    change("match car*", "match car1")
    assert "grant" in await_command(centre, "car2", ids["car2"], "cancelled")["result"]["reason"]
    await_command(centre, "car1", ids["car1"], "queued")
    change(GRANTS.replace("match car*", "match car1"), "")
    assert let_quiet(take_commands(join(centre, V5, "car1"))) == []
    await_command(centre, "car1", ids["car1"], "cancelled")


def test_a_web_page_is_no_local_client(start_broker):
    listeners = "listener auto 127.0.0.1\nprotocol websockets\nlistener auto 127.0.0.1"
    broker = start_broker(listeners, LOCAL)
    stream = Websocket(socket.create_connection(("127.0.0.1", broker.port)))
    with contextlib.closing(Client(broker.port, stream=stream)) as page:
        page.connect("page")
        assert page.publish(SEND, b"", 1).code == DENIED


def test_a_message_from_before_the_first_grant_is_no_state(start_broker, join, tmp_path):
    broker = start_broker(with_tokens(tmp_path), DEFAULT_SECTIONS)
    topic = "$commands/car/state/backend"
    forger = join(broker, will=Will(topic, b"will", 1))
    forger.publish(topic, b"retained", 1, retain=True)
    broker.sections += GRANTS
    reload(broker)
    backend = follow_states(join(broker, **login("backend")))
    forger.close()
    wait_until(lambda: "the will is no longer authorized" in broker.log())
    assert let_quiet(backend) == []


def test_the_command_of_a_deleted_user_is_not_delivered(start_broker, join, tmp_path):
    (tmp_path / "passwords").touch()
    centre = start_broker(f"password_file {tmp_path / 'passwords'}", SECTIONS)
    assert centre.api("PUT", "/v1/users/kiosk", {"password": "secret"})[0] < 300
    assert join(centre, username="kiosk", password="secret").publish(SEND, b"", 1).code == 0
    centre.restart()
    assert centre.api("DELETE", "/v1/users/kiosk")[0] < 300
    car = take_commands(join(centre, V5, "car"))
    send_command(centre, "car", "later")
    assert car.take().topic.endswith("/later")
    assert centre.api("PUT", "/v1/users/kiosk", {"password": "secret"})[0] < 300
    assert json.loads(car.take(30).payload)["name"] == "unlock"
