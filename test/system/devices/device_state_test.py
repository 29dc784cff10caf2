"""Device state on one node: the merge rules, the MQTT topics, and rules with `to $state`."""
import concurrent.futures
import datetime
import itertools
import json
import time

import pytest

from cluster_actions import lane_of, naru, restore
from http_api import client_of, run_naru, with_api
from narud_server import wait_until
from raw_mqtt import V5, V311, Will, keep, let_quiet, reconnect

BROKER_SETTINGS = with_api("max_api_request_rate 0")
BROKER_SECTIONS = """
rule timed
from timed/+
to $state
key ${topic[1]}
time ts

rule packed
from packed/+
payload cbor
to $state
key ${topic[1]}

rule chosen
from chosen
where speed >= 0
select speed * 2 as doubled, gps.lat as lat
to $state
key ${vin}
"""


@pytest.fixture
def api(broker):
    return client_of(broker)


def path_of(device):
    return f"/v1/devices/{device}/state"


def nested(depth):
    return {"a": nested(depth - 1)} if depth else 1


def take_json(client):
    """Returns the next message's topic after $state/ID/, and its payload."""
    message = client.take()
    return message.topic.removeprefix(f"$state/{client.client_id}/"), json.loads(message.payload)


def ask(car, operation, request, qos=1):
    payload = request if isinstance(request, bytes) else json.dumps(request)
    car.publish(f"$state/{car.client_id}/{operation}", payload, qos)
    return take_json(car)


def test_updates_merge_as_in_aws_shadows(api, unique):
    device = unique("car")
    path = path_of(device)
    assert device in api.get(path).error(404)
    door = {"door": {"left": "shut", "right": "shut"}}
    steps = [  # The update; then reported, desired and delta.
        ({"reported": {**door, "tags": [1, 2]}}, {**door, "tags": [1, 2]}, {}, {}),
        ({"desired": {"door": {"left": "open", "right": "shut"}, "tags": [1, 2]}},
         {**door, "tags": [1, 2]}, {"door": {"left": "open", "right": "shut"}, "tags": [1, 2]},
         {"door": {"left": "open"}}),
        ({"reported": {"door": {"left": "open"}, "tags": [{"x": 1}]}, "desired": {"door": None}},
         {"door": {"left": "open", "right": "shut"}, "tags": [{"x": 1}]}, {"tags": [1, 2]},
         {"tags": [1, 2]}),
        ({"reported": {"door": {"left": None, "absent": None}, "tags": {"n": 1}}, "desired": None},
         {"door": {"right": "shut"}, "tags": {"n": 1}}, {}, {}),
        ({"reported": {"door": False, "tags": None}, "desired": {"door": {"a": 0}}},
         {"door": False}, {"door": {"a": 0}}, {"door": {"a": 0}}),
        ({"reported": {"door": {"a": 0}, "": {"": []}, 'ü."\n': ""}},
         {"door": {"a": 0}, "": {"": []}, 'ü."\n': ""}, {"door": {"a": 0}}, {}),
        ({"reported": None, "desired": {"door": None, **nested(8)}}, {}, nested(8), nested(8)),
    ]
    for version, (update, *sections) in enumerate(steps, 1):
        state = api.patch(path, update).expect()
        assert [state["reported"], state["desired"], state["delta"]] == sections, update
        assert (state["device"], state["version"]) == (device, version)
        assert api.get(path).expect() == state
    assert api.get(f"/v1/devices/{device}").expect()["last_seen"] is None
    assert api.delete(path).expect() == state
    assert api.get(path).status == api.delete(path).status == 404


def test_numbers_keep_their_digits_and_compare_by_value(api, unique):
    path = path_of(unique("car"))
    numbers = b'{"a":123456789012345678901234567890,"b":0.10,"c":[1E+2],"d":9007199254740993}'
    wanted = b'{"b":0.1,"c":[ 100 ],"d":9007199254740992}'
    api.patch(path, b'{"reported":%s,"desired":%s}' % (numbers, wanted)).expect()
    state = api.get(path)
    assert numbers in state.body
    assert state.json["delta"] == {"d": 9007199254740992}


@pytest.mark.core
def test_one_of_several_conditional_updates_wins(api, unique):
    path = path_of(unique("car"))
    assert "version 0" in api.patch(path, {"desired": {"by": 0}, "version": 1}).error(409)
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        for version in range(3):
            updates = [{"desired": {"by": each}, "version": version} for each in range(6)]
            answers = list(pool.map(api.patch, [path] * 6, updates))
            assert sorted(each.status for each in answers) == [200] + [409] * 5
            [winner] = (each.json for each in answers if each.status == 200)
            assert api.get(path).expect() == winner and winner["version"] == version + 1
        list(pool.map(api.patch, [path] * 12, ({"reported": {f"k{n}": n}} for n in range(12))))
    state = api.get(path).expect()
    assert (state["version"], len(state["reported"])) == (15, 12)


def test_bad_updates_change_nothing(api, broker, join):
    car = join(broker)
    car.subscribe(f"$state/{car.client_id}/update/+", 1)
    path, good = path_of(car.client_id), {"reported": {"new": 1}}
    before = api.patch(path, {"reported": {"large": "x" * 20_000}}).expect()
    for body, status, words in [
        *((bad, 400, "JSON") for bad in (b"", b'{"desired":', b"[]", b'{"desired":{}}x',
                                                b'{"desired":{"a":"\xff"}}',
                                                b'{"desired":{"a":01}}')),
        ({}, 400, "reported or desired"),
        ({"state": good}, 400, "fields of an update"),
        ({**good, "desired": [1]}, 400, "desired must be an object"),
        ({**good, "desired": {"a": [1, [None]]}}, 400, "null"),
        ({**good, "desired": nested(9)}, 400, "8 levels"),
        ({**good, "desired": {"a": [nested(7)]}}, 400, "8 levels"),
        ({**good, "desired": {"a\0": 1}}, 400, "U+0000"),
        *(({**good, "version": bad}, 400, "version must be") for bad in (-1, 1.5, "1", 2**64)),
        *(({**good, "version": stale}, 409, "version 1") for stale in (0, 2)),
        *(({**good, "client_token": bad}, 400, "client_token") for bad in (7, "t" * 65)),
        ({**good, "desired": {"a": "x" * 33_000}}, 413, "32 KiB"),
        ({**good, "desired": {"a": "x" * 13_000}}, 413, "32 KiB"),
    ]:
        assert words in api.patch(path, body).error(status), str(body)[:100]
        topic, error = ask(car, "update", body)
        assert (topic, error["code"]) == ("update/rejected", status) and words in error["error"]
    assert "device id" in api.patch(path_of("a%2Fb"), good).error(400)
    assert client_of(broker, "viewer").patch(path, good).status == 403
    stranger = client_of(broker, "operator", devices="other-*")
    assert stranger.patch(path, good).status == stranger.delete(path).status == 403
    assert api.get(path).expect() == before


@pytest.mark.core
@pytest.mark.parametrize("qos", [0, 1, 2])
def test_a_device_reads_and_updates_its_state(api, broker, join, version, qos):
    car = join(broker, version, **(keep(version) if qos else {}))
    path = path_of(car.client_id)
    car.subscribe(f"$state/{car.client_id}/+/+", qos)
    topic, error = ask(car, "get", {"client_token": "a"}, qos)
    assert (topic, error["code"], error["client_token"]) == ("get/rejected", 404, "a")
    assert api.get(path).expect()["version"] == 0
    update = {"reported": {"locked": True}, "version": 0, "client_token": 'b"ü'}
    answer = ask(car, "update", update, qos)
    state = api.get(path).expect()
    assert (state["version"], state["reported"]) == (1, {"locked": True})
    assert answer == ("update/accepted", {**state, "client_token": 'b"ü'})
    topic, error = ask(car, "update", update, qos)
    assert (topic, error["code"], error["client_token"]) == ("update/rejected", 409, 'b"ü')
    assert ask(car, "get", b"", qos) == ("get/accepted", state)
    # Requests that do not wait for each other are answered in their order.
    for number in range(10):
        car.publish(f"$state/{car.client_id}/update", json.dumps({"reported": {"n": number}}), qos)
        car.publish(f"$state/{car.client_id}/get", b"", qos)
    answers = [take_json(car) for _ in range(20)]
    assert [(topic, each["version"], each["reported"]["n"]) for topic, each in answers] == [
        (f"{operation}/accepted", number + 2, number)
        for number in range(10) for operation in ("update", "get")]
    assert let_quiet(car) == []


def test_a_device_cannot_change_another_or_forge_responses(api, broker, join, version):
    victim, forger = join(broker), join(broker, version)
    before = api.patch(path_of(victim.client_id), {"reported": {"locked": True}}).expect()
    victim.subscribe("$state/#", 1)
    update = b'{"reported": {"locked": false}}'
    responses = ("delta", "get/accepted", "get/rejected", "update/accepted", "update/rejected")
    topics = [f"$state/{victim.client_id}/{each}" for each in ("get", "update", *responses)]
    for topic in topics + [f"$state/{forger.client_id}/{each}" for each in responses]:
        assert forger.publish(topic, update, 1).code == (0x87 if version == V5 else 0)
        assert api.post("/v1/publish", {"topic": topic, "payload": "{}"}).status == 403
    assert join(broker).publish(f"$delayed/1/{topics[1]}", update, 1).code == 0x87
    join(broker, version, will=Will(topics[1], update, 1),
         expect_code=0x87 if version == V5 else 5)
    assert let_quiet(victim) == []
    assert api.get(path_of(victim.client_id)).expect() == before


def test_a_will_updates_the_state(broker, join, unique, version):
    device, backend = unique("car"), join(broker)
    backend.subscribe(f"$state/{device}/update/accepted", 1)
    will = Will(f"$state/{device}/update", b'{"reported": {"online": false}}', 1)
    car = join(broker, version, device, will=will)
    car.publish(will.topic, b'{"reported": {"online": true}}', 1)
    car.close()
    assert [take_json(backend)[1]["reported"]["online"] for _ in range(2)] == [True, False]


@pytest.mark.core
@pytest.mark.parametrize("is_persistent", [False, True], ids=["clean", "persistent"])
def test_the_delta_is_sent_on_change_and_on_return(api, broker, join, version, is_persistent):
    options = keep(version) if is_persistent else {}
    car = join(broker, version, **options)
    device = car.client_id
    path, topic = path_of(device), f"$state/{device}/delta"
    car.subscribe(topic, 1)
    api.patch(path, {"desired": {"locked": True}}).expect()
    assert take_json(car) == ("delta", {"version": 1, "delta": {"locked": True}})
    api.patch(path, {"reported": {"speed": 0}}).expect()  # The delta stays the same.
    api.patch(path, {"desired": {"heat": 20}}).expect()
    assert take_json(car) == ("delta", {"version": 3, "delta": {"locked": True, "heat": 20}})
    assert ask(car, "update", {"reported": {"locked": True}}) == (
        "delta", {"version": 4, "delta": {"heat": 20}})
    car.disconnect()
    wait_until(lambda: broker.is_disconnected(device))
    for heat in 21, 22:
        api.patch(path, {"desired": {"heat": heat}}).expect()

    def come_back():
        client = join(broker, version, device, **options)
        if not is_persistent:
            client.subscribe(topic, 1)
        return client
    car = come_back()
    assert take_json(car) == ("delta", {"version": 6, "delta": {"heat": 22}})
    car.publish(f"timed/{device}", b'{"heat": 22}', 1)
    assert let_quiet(car) == []
    car.disconnect()
    assert let_quiet(come_back()) == []


@pytest.mark.core
def test_late_telemetry_never_overwrites_newer_values(api, broker, join):
    car, gateway = join(broker), join(broker)
    path, base = path_of(car.client_id), int(time.time()) - 1000

    def send(sender, **values):
        sender.publish(f"timed/{car.client_id}", json.dumps(values), 1)
        reported = api.get(path).expect()["reported"]
        return {name: value for name, value in reported.items() if name != "ts"}

    def iso(seconds):
        return datetime.datetime.fromtimestamp(seconds, datetime.UTC).isoformat()

    assert send(car, ts=base, gps={"lat": 1}) == {"gps": {"lat": 1}}
    assert api.get(path).expect()["metadata"]["reported"]["gps"] == {"lat": base * 1000}
    for sender in car, gateway:
        for late in base - 1, base * 1000 - 1, iso(base - 1):
            for value in {"lat": 0}, 0:
                assert send(sender, ts=late, gps=value) == {"gps": {"lat": 1}}
    assert api.get(path).expect()["version"] == 1
    assert send(car, ts=base - 5, gps={"lat": 0, "lon": 2}) == {"gps": {"lat": 1, "lon": 2}}
    assert send(gateway, ts=base - 1, gps=None) == {"gps": {"lat": 1}}
    assert send(car, ts=base - 2, gps={"lon": 2}) == {"gps": {"lat": 1}}
    assert send(gateway, ts=iso(base + 10), gps=None, speed=1) == {"speed": 1}
    assert send(car, ts=base + 5, gps={"lat": 3}) == {"speed": 1}
    assert send(gateway, ts=base + 12, fault=None) == {"speed": 1}
    assert send(car, ts=base + 11, fault="P1", gear="P") == {"speed": 1, "gear": "P"}
    assert send(car, ts=base + 13, gear=None) == {"speed": 1}
    # A wrong clock in the future must not keep later values out.
    assert send(car, ts=base + 10**8, speed=2) == {"speed": 2}
    assert send(car, speed=3) == {"speed": 3}
    api.patch(path, {"reported": {"speed": 4}}).expect()
    # Values that were dated by their arrival give way only to the device's newest time.
    assert send(car, ts=base + 20, speed=5) == {"speed": 5}
    api.patch(path, {"reported": {"speed": 4}}).expect()
    assert send(car, ts=base + 19, speed=6) == {"speed": 4}


def test_rules_convert_payloads_and_make_dead_letters(api, broker, join):
    car = join(broker)
    device = car.client_id
    car.publish(f"packed/{device}", b"\xa2\x61a\x01\x61b\xa1\x61c\xf5", 1)  # {a: 1, b: {c: true}}
    for speed in 21, -1:
        car.publish("chosen", json.dumps({"vin": device, "speed": speed, "gps": {"lat": 5}}), 1)
    before = api.get(path_of(device)).expect()
    assert before["reported"] == {"a": 1, "b": {"c": True}, "doubled": 42, "lat": 5}
    for skipped in b"", b"text", b"\x00\xff", b"[1]", b"7", b"{}":
        assert car.publish(f"timed/{device}", skipped, 1).code == 0
    dead = [("timed", b'{"a": 2', "not_json"), ("timed", b'{"a": 2, "ts": "noon"}', "wrong_type"),
            ("timed", json.dumps(nested(9)), "wrong_type"),
            ("timed", json.dumps({"a": "x" * 33_000}), "wrong_type"),
            ("packed", b"\xa2\x61", "not_json"), ("packed", b"\x01", "wrong_type")]
    for rule, payload, _ in dead:
        assert car.publish(f"{rule}/{device}", payload, 1).code == 0
    letters = [each for each in broker.records("dead-letter") if each["key"] == device]
    assert [(each["rule"], each["note"]) for each in letters] == [(r, note) for r, _, note in dead]
    assert api.get(path_of(device)).expect() == before


def test_broken_json_has_one_note_whatever_the_rule_reads(own_broker, join):
    topic, car = "vehicles/car/telemetry", join(own_broker)
    for payload, note in ('{"speed":0,', "not_json"), (json.dumps(nested(9)), "wrong_type"):
        assert car.publish(topic, payload, 1).code == 0
        assert own_broker.records("dead-letter")[-1]["note"] == note
        trial = {"rule": {"from": "#", "to": "$state"}, "topic": topic, "payload": payload}
        assert own_broker.api("POST", "/v1/rules/new/test", trial)[1]["dead_letter"] == note


def test_max_devices_bounds_the_documents(start_broker, join):
    broker = start_broker(with_api("max_devices 256\nmax_api_request_rate 0"), BROKER_SECTIONS)
    api, update = client_of(broker), {"reported": {"a": 1}}
    names = (f"car{number}" for number in itertools.count())
    devices = list(itertools.islice((name for name in names if lane_of(name) == 7), 30))
    statuses = [api.patch(path_of(device), update).status for device in devices]
    assert statuses == sorted(statuses) and set(statuses) == {200, 507}
    join(broker).publish(f"timed/{devices[-1]}", b'{"a": 1}', 1)
    assert [each["note"] for each in broker.records("dead-letter")] == ["too_many_keys"]
    api.patch(path_of(devices[0]), update).expect()
    api.delete(path_of(devices[0])).expect()
    api.patch(path_of(devices[-1]), update).expect()


def test_the_state_command(broker, unique):
    device = unique("car")

    def state(*words):
        return json.loads(naru(broker, "--json", "devices", "state", device, *words))

    def fails(code, words, *arguments):
        done = run_naru(broker, "devices", "state", device, *arguments)
        assert done.returncode == code and words in done.stderr, done

    fails(1, "naru devices list")
    first = state("--desired", '{"locked":true}', "--reported", '{"speed":3}', "--if-version", 0)
    assert (first["delta"], first["reported"]) == ({"locked": True}, {"speed": 3})
    fails(1, "version 1", "--desired", '{"locked":false}', "--if-version", 7)
    fails(2, "must be JSON", "--desired", "{locked")
    fails(2, "--delete", "--desired", "{}", "--delete")
    assert state() == first
    assert "locked" in naru(broker, "devices", "state", device)
    assert state("--desired", "null")["desired"] == {}
    digits = "123456789012345678901234567890"
    assert state("--reported", f'{{"serial":{digits}}}')["reported"]["serial"] == int(digits)
    state("--delete")
    fails(1, "no device")


@pytest.mark.core
def test_default_telemetry_and_updates_survive_kill9_and_a_restore(start_broker, join, dial,
                                                                   monkeypatch, tmp_path):
    for name in "NARU_SHARDS", "NARU_FRONT_HOP":  # Each would add a configuration file.
        monkeypatch.delenv(name, raising=False)
    broker = start_broker()
    car = join(broker, V311, "car", **keep(V311))
    car.subscribe("$state/car/delta", 1)
    for payload in b'{"speed": 48, "gps": {"lat": 1}}', b"not JSON", b'{"gps": {"lon": 2}}':
        car.publish("vehicles/car/telemetry", payload, 1)
    car.publish("$state/car/update", b'{"reported": {"locked": false}}', 2)
    broker.crash_and_restart()
    assert broker.get(path_of("car"))["reported"] == {
        "speed": 48, "gps": {"lat": 1, "lon": 2}, "locked": False}
    assert (len(broker.records("telemetry")), broker.records("dead-letter")) == (3, [])
    _, state = broker.api("PATCH", path_of("car"), {"desired": {"locked": True}, "version": 3})
    assert broker.api("PATCH", path_of("sold"), {"desired": {"a": 1}})[0] == 200
    assert broker.api("DELETE", path_of("sold"))[0] == 200
    broker.crash_and_restart()
    assert broker.get(path_of("car")) == state
    assert broker.api("GET", path_of("sold"))[0] == 404

    naru(broker, "store", "backup", tmp_path / "backup")
    assert broker.api("DELETE", path_of("car"))[0] == 200
    restore(broker, tmp_path / "backup")
    assert broker.get(path_of("car")) == state
    assert take_json(reconnect(broker, dial, V311, "car")) == (
        "delta", {"version": 4, "delta": {"locked": True}})
    assert "$devices" not in naru(broker, "stream", "list")
    assert broker.terminate() == 0
    for command in "check", "dump":
        assert naru(broker, "store", command, "--data", broker.data)
