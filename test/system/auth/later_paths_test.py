"""Permissions hold after a message's first hop: in groups, wills, delays, redrives and bridges."""

import contextlib
import json

import pytest

from http_api import run_naru
from narud_server import Server, wait_until
from raw_mqtt import V5, Kind, Will, keep, let_quiet
from replicated_cluster import ReplicatedCluster, await_settled

ACL = "topic write by/guest/#\npattern readwrite +/%u/#\nuser backend\ntopic readwrite #\n"
SECTIONS = "stream by\nrule by\nfrom by/#\nselect username\nkey ${topic[2]}\nto by\n"


@pytest.fixture(scope="module", params=["node", "cluster"])
def nodes(request, tmp_path_factory):
    etc = tmp_path_factory.mktemp("etc")
    (etc / "users").touch()
    (etc / "acl").write_text(ACL)
    settings = f"shards 3\npassword_file {etc}/users\nacl_file {etc}/acl\n"
    is_cluster = request.param == "cluster"
    made = ReplicatedCluster(3, settings, SECTIONS) if is_cluster else Server(settings, SECTIONS)
    with contextlib.closing(made):
        made.start()
        three = made.nodes if is_cluster else [made] * 3
        if is_cluster:
            await_settled(three)
        for user in ("backend", "car-1", "car-2"):
            assert three[0].api("PUT", f"/v1/users/{user}", {"password": user})[0] < 300
        yield three


def login(user):
    return {"username": user, "password": user}


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_members_that_may_not_read_cost_the_group_nothing(nodes, join, unique, qos):
    root = unique("fleet")
    cars = [join(node, **login("car-2"), **session) for node in nodes for session in ({}, keep(V5))]
    backend = join(nodes[0], **login("backend"))
    for member in (*cars[:3], backend, *cars[3:]):
        assert member.subscribe(f"$share/g/{root}/+", 2 | 8) == 2  # Retain As Published.
    sender = join(nodes[1], **login("car-1"))
    for number in range(21):
        sender.publish(f"{root}/car-1", str(number), qos, retain=True)
    received = [backend.take() for _ in range(21)]
    assert sorted(int(each.payload) for each in received) == list(range(21))
    assert all(each.retain for each in received)
    assert let_quiet(backend) == []


@pytest.mark.parametrize("qos", [0, 1])
def test_a_message_that_no_member_may_read_makes_one_round(nodes, join, unique, qos):
    def count(name):
        return sum(node.counter(name) for node in set(nodes))

    root = unique("fleet")
    for node in nodes:
        join(node, **login("car-2")).subscribe(f"$share/g/{root}/+", 1)
    dropped, denied = count("dropped_unfit"), count("denied_deliveries")
    join(nodes[0], **login("car-1")).publish(f"{root}/car-1", "x", qos)
    wait_until(lambda: count("dropped_unfit") == dropped + 1, 90)
    assert count("denied_deliveries") == denied + 3


def test_a_member_cannot_hold_messages_behind_its_full_window(nodes, join, unique):
    sender = join(nodes[0], **login("car-1"))
    backends = []
    for qos in (1, 2):
        root = unique("fleet")
        car = join(nodes[1], **login("car-2"), **keep(V5, receive_maximum=1))
        car.subscribe(f"{root}/car-2/own", 1)
        car.publish(f"{root}/car-2/own", "never acknowledged", 1)
        car.await_kind(Kind.PUBLISH)
        backends.append(join(nodes[2], **login("backend")))
        for member in (car, backends[-1]):
            member.subscribe(f"$share/g/{root}/+", qos)
        for number in range(4):
            sender.publish(f"{root}/car-1", str(number), qos)
    for backend in backends:
        assert sorted(int(backend.take(60).payload) for _ in range(4)) == [0, 1, 2, 3]
        assert let_quiet(backend) == []


def test_rules_see_a_late_message_under_the_user_that_sent_it(nodes, join):
    node = nodes[0]
    car = join(node, V5, "desk", will=Will("by/car-2/will", b"{}", 1), **login("car-2"))
    for qos in (0, 1):
        car.publish(f"$delayed/2/by/car-2/{qos}", "{}", qos)
    car.close()
    wait_until(lambda: node.is_disconnected("desk"))
    join(node, V5, "desk", **login("backend"))
    join(node, V5, "shared", will=Will("by/guest/taken", b"{}", 1))
    join(node, V5, "shared", **login("backend"))
    wait_until(lambda: len(node.records("by")) == 4, 60)
    users = {
        each["key"]: json.loads(each["payload"]).get("username") for each in node.records("by")
    }
    assert users == {"will": "car-2", "0": "car-2", "1": "car-2", "taken": None}


def test_a_redrive_does_not_let_basic_ingest_change_state(start_broker, join):
    broker = start_broker("aws_iot true")

    def define(rule, to, key="${topic[1]}"):
        body = {"from": "cars/+", "to": to, "key": key}
        assert broker.api("PUT", f"/v1/rules/{rule}", body)[0] < 300

    define("refusing", "$state")
    define("changed", "telemetry", "${missing}")
    car = join(broker, V5, "car-2")
    for rule in ("refusing", "changed", "unknown", "harmless"):
        car.publish(f"$aws/rules/{rule}/cars/car-1", json.dumps({rule: 0}), 1)
    define("unknown", "telemetry", "${missing}")
    assert run_naru(broker, "stream", "redrive").stdout.split() == ["0", "4", "0"]
    define("changed", "$state")
    define("unknown", "$state")
    define("harmless", "telemetry")
    assert run_naru(broker, "stream", "redrive").stdout.split() == ["1", "3", "0"]
    assert broker.api("GET", "/v1/devices/car-1/state")[0] == 404
    assert [each["payload"] for each in broker.records("telemetry")] == ['{"harmless": 0}']


def test_a_bridge_does_not_uncover_a_reserved_topic(start_broker, join):
    remote = start_broker("aws_iot true")
    car = join(remote, V5, "car-2")
    shadow, update = "$aws/things/car-1/shadow/update", '{"state": {"reported": {"speed": 0}}}'
    assert car.publish(shadow, update, 1).code == 0x87
    car.publish("site/ready", "ready", 1, retain=True)
    bridge = f'connection site\naddress 127.0.0.1:{remote.port}\ntopic # in 1 "" site/\n'
    local = start_broker("aws_iot true", bridge)
    observer = join(local)
    observer.subscribe("ready", 1)
    observer.take_until(b"ready")
    for topic in (shadow, f"$delayed/0/{shadow}"):
        car.publish(f"site/{topic}", update, 1)
    car.publish("site/ready", "end", 1)
    observer.take_until(b"end")
    owner = join(local, V5, "car-1")
    owner.subscribe("$aws/things/car-1/shadow/get/+", 1)
    owner.publish("$aws/things/car-1/shadow/get", "", 1)
    assert owner.take().topic.endswith("/rejected")
