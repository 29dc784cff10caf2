"""Device presence on one node: the list, disconnect reasons, events and `clients explain`."""
import itertools
import json
import time
import urllib.parse

import pytest

from cluster_actions import lane_of, naru
from http_api import client_of, run_naru, with_api
from narud_server import let_pass, wait_until
from raw_mqtt import V5, V311, Kind, Will, frame, keep, let_quiet, reconnect

BROKER_SETTINGS = with_api("max_api_request_rate 0")
LAST_STATE = "rule last-state\nfrom vehicles/+/telemetry\nto $state\nkey ${topic[1]}\n"


@pytest.fixture
def api(broker):
    return client_of(broker, "viewer")


def now_millis():
    return time.time_ns() // 1_000_000


def path_of(device):
    return f"/v1/devices/{urllib.parse.quote(device, safe='')}"


def await_offline(broker, device):
    """Returns the device's presence."""
    wait_until(lambda: not broker.get(path_of(device))["connected"], 20, f"{device} offline")
    return broker.get(path_of(device))


def listed(api, limit=1000, **query):
    """Returns the ids on all pages."""
    ids, after = [], ""
    while after is not None:
        text = urllib.parse.urlencode({**query, "limit": limit, "after": after})
        page = api.get(f"/v1/devices?{text}").expect()
        after = page["next"]
        assert len(page["devices"]) == limit or after is None
        ids += [each["id"] for each in page["devices"]]
    return ids


def await_events(broker, device, count, stream="presence"):
    """Returns all of the device's events, once the stream has at least `count` of them."""
    def events():
        return [json.loads(each["payload"]) for each in broker.records(stream)
                if each["key"] == device]
    wait_until(lambda: len(events()) >= count, 20, f"{count} events of {device}")
    return events()


def reasons_of(events):
    return [each.get("reason", each["event"]) for each in events]


@pytest.mark.parametrize("max_devices", [0, 200_000])
def test_each_order_follows_changes_between_pages(start_broker, join, max_devices):
    broker = start_broker(with_api(f"max_api_request_rate 0\nmax_devices {max_devices}"))
    viewer = client_of(broker, "viewer")
    names = (f"car-{number:05}" for number in itertools.count())
    ids = list(itertools.islice((name for name in names if lane_of(name) == 7), 6))
    ranks = {"id": lambda each: 0, "queued": lambda each: -each["queued"],
             "last_seen": lambda each: -2**64 if each["connected"] else -each["last_seen"]}

    def is_in_order():
        devices = [broker.get(path_of(device)) for device in ids]
        return all(listed(viewer, 2, prefix="car-", sort=order)
                   == [each["id"] for each in sorted(devices, key=rank)]
                   for order, rank in ranks.items())

    assert not any(listed(viewer, prefix="car-", sort=order) for order in ranks)
    sender = join(broker)
    cars = {device: join(broker, V5, device, **keep(V5)) for device in ids}
    for device in reversed(ids):
        cars[device].subscribe(f"orders/{device}", 1)
        cars[device].disconnect()
        await_offline(broker, device)
        wait_until(is_in_order, 20, f"the order without {device}")
    sender.publish(f"orders/{ids[5]}", b"x", 1)
    assert is_in_order()
    car = join(broker, V5, ids[4], **keep(V5))
    assert is_in_order()
    car.disconnect()
    await_offline(broker, ids[4])
    wait_until(is_in_order, 20, "the order after a second disconnect")


@pytest.mark.parametrize("max_devices", [0, 200_000])
def test_the_order_by_queue_depth_follows_changes_between_listings(start_broker, join, max_devices):
    broker = start_broker(with_api(f"max_api_request_rate 0\nmax_devices {max_devices}"))
    viewer = client_of(broker, "viewer")
    names = (f"car-{number:05}" for number in itertools.count())
    ids = list(itertools.islice((name for name in names if lane_of(name) == 7), 6))
    clean, persistent, offline = ids[0::3], ids[1::3], ids[2::3]
    cars = {device: join(broker, V5, device, **({} if device in clean else keep(V5)))
            for device in ids}
    for device, car in cars.items():
        car.subscribe(f"orders/{device}", 1)
    for device in offline:
        cars[device].disconnect()
        await_offline(broker, device)
    sender, depths = join(broker), dict.fromkeys(ids, 0)

    def check_order():
        wait_until(lambda: depths == {each: broker.get(path_of(each))["queued"] for each in ids})
        expected = sorted(ids, key=lambda device: -depths[device])
        for query, wanted in [({}, ids), ({"connected": "true"}, clean + persistent),
                              ({"connected": "false"}, offline)]:
            for limit in 1, 2, 4:
                assert listed(viewer, limit, prefix="car-", sort="queued", **query) == [
                    device for device in expected if device in wanted], (query, limit)

    # No car acknowledges, so each message stays in its queue.
    for counts in (1, 2, 3, 0, 2, 0), (4, 0, 0, 6, 2, 1), (0, 6, 0, 0, 0, 8):
        for device, count in zip(ids, counts, strict=True):
            for _ in range(count):
                sender.publish(f"orders/{device}", b"x", 1)
            depths[device] += count
        check_order()
    for device in clean[1], persistent[0]:  # A new clean session has an empty queue.
        cars[device] = join(broker, V5, device)
        depths[device] = 0
        check_order()


def test_the_list_is_filtered_sorted_and_paged(api, broker, join):
    ids = [f"list-{number:02}" for number in range(24)]
    online, offline = ids[::2], ids[1::2]
    depths = {ids[5]: 3, ids[17]: 2, ids[9]: 1}
    join(broker, V5, "lisp")
    for device in online:
        join(broker, V311, device)
    for device in offline:
        car = join(broker, V5, device, **(keep(V5) if device in depths else {}))
        car.subscribe(f"orders/{device}", 1)
        car.disconnect()
        await_offline(broker, device)
    sender = join(broker)
    for device, depth in depths.items():
        for _ in range(depth):
            sender.publish(f"orders/{device}", b"x", 1)
    known = {each["id"]: each for each in api.get("/v1/devices?prefix=list-").expect()["devices"]}
    assert {device: each["queued"] for device, each in known.items() if each["queued"]} == depths
    newest_first = sorted(offline, key=lambda device: -known[device]["last_seen"])
    for query, expected in [
        ({}, ids), ({"sort": "id", "connected": "true"}, online), ({"connected": "false"}, offline),
        ({"sort": "last_seen"}, online + newest_first),
        ({"sort": "last_seen", "connected": "false"}, newest_first),
        ({"sort": "queued"}, [*depths, *(device for device in ids if device not in depths)]),
    ]:
        for limit in 1, 5, 12, 1000:
            assert listed(api, limit, prefix="list-", **query) == expected, (query, limit)
    after_id = api.get("/v1/devices?prefix=list-&after=list-21").expect()
    assert ([each["id"] for each in after_id["devices"]], after_id["next"]) == (ids[22:], None)
    assert api.get("/v1/devices?prefix=nobody").expect() == {"devices": [], "next": None}

    def command(*words):
        text = naru(broker, "--json", "devices", "list", "--prefix", "list-", *words)
        return [each["id"] for each in json.loads(text)]
    assert command() == ids
    assert command("--connected", "--limit", 3) == online[:3]
    assert command("--offline", "--sort", "last_seen") == newest_first
    cells = naru(broker, "devices", "list", "--prefix", ids[5]).split()
    assert cells[:2] + cells[3::3] == [ids[5], "no", "normal_disconnection", "3"]


@pytest.mark.parametrize("name", ["car", "a/b +#%?&ü"])
def test_a_device_is_shown_online_and_offline(api, broker, join, unique, version, name):
    device, watcher = unique(name), join(broker)
    watcher.subscribe("$events/presence/#", 1)
    before = now_millis()
    car = join(broker, version, device)
    online = api.get(path_of(device)).expect()
    assert before - 1000 <= online["connected_at"] <= online["last_seen"]
    assert online == {
        **online, "id": device, "connected": True, "disconnect_reason": None, "queued": 0,
        "address": f"127.0.0.1:{car.socket.getsockname()[1]}", "node": None, "identity": None,
        "protocol": "5.0" if version == V5 else "3.1.1"}
    car.disconnect()
    offline = await_offline(broker, device)
    assert offline == {**online, "connected": False, "last_seen": offline["last_seen"],
                       "disconnect_reason": "normal_disconnection", "traffic": offline["traffic"]}
    wait_until(lambda: listed(api, prefix=device) == [device])
    assert json.loads(naru(broker, "--json", "devices", "show", device)) == offline
    assert "normal_disconnection" in naru(broker, "devices", "show", device)
    messages = iter(watcher.take, None)
    event = next(each for each in messages if json.loads(each.payload)["device"] == device)
    assert event.topic == "$events/presence/" + device.replace("+", "%2B").replace("#", "%23")


def test_a_device_is_listed_once_connected_and_once_its_row_is_committed(api, broker, join):
    car = join(broker, V5, "brief")
    assert listed(api, prefix="brief") == ["brief"]
    car.disconnect()
    await_events(broker, "brief", 2)
    assert listed(api, prefix="brief", connected="false") == ["brief"]


def test_a_takeover_publishes_the_will_and_both_events(broker, join, unique, version):
    device, watcher = unique("car"), join(broker)
    watcher.subscribe(f"wills/{device}", 1)
    for _ in range(2):
        join(broker, version, device, will=Will(f"wills/{device}", b"gone"))
    assert watcher.take().payload == b"gone"
    assert reasons_of(await_events(broker, device, 3)) == ["connected", "session_taken_over",
                                                           "connected"]


def test_bad_requests_get_a_clear_error(api, broker, dial):
    assert "no device 'nobody'" in api.get("/v1/devices/nobody").error(404)
    for query in ("limit=0", "limit=1001", "limit=-1", "limit=ten", "sort=size", "connected=maybe"):
        assert query.split("=")[0] in api.get(f"/v1/devices?{query}").error(400), query
    unknown = run_naru(broker, "devices", "show", "nobody")
    assert unknown.returncode == 1 and "naru devices list" in unknown.stderr
    assert run_naru(broker, "devices", "list", "--connected", "--offline").returncode == 2
    assert run_naru(broker, "devices", "list", "--sort", "size").returncode == 2
    # A client whose id the broker assigns never comes back, so it is not a device.
    assigned = dial(broker).connect("").property("assigned_client_identifier")
    assert api.get(path_of(assigned)).status == 404


@pytest.mark.core
@pytest.mark.parametrize("is_persistent", [False, True], ids=["clean", "persistent"])
def test_events_have_the_true_reason_and_one_order(api, broker, join, dial, unique, version,
                                                   is_persistent):
    device = unique("car")
    topic, options = f"$events/presence/{device}", keep(version) if is_persistent else {}
    live, absent = join(broker), join(broker, **keep(V5))
    for subscriber in live, absent:
        subscriber.subscribe(topic, 1)
    absent.disconnect()

    def connect():
        return join(broker, version, device, **options)

    def kick(car):
        assert broker.api("DELETE", f"/v1/clients/{device}/connection")[0] == 200
        car.expect_closed()

    expected = []
    with api.events("/v1/streams/presence/records?from=latest") as stream:
        assert next(stream)["event"] == "start"
        for end, reason in [
            (lambda car: car.disconnect(), "normal_disconnection"),
            (lambda car: car.close(), "connection_lost"),
            (kick, "administrative_action"),
            (lambda car: car.send(frame(Kind.PINGREQ, flags=1)), "malformed_packet"),
        ]:
            end(connect())
            assert await_offline(broker, device)["disconnect_reason"] == reason
            expected += ["connected", reason]
        cars = [connect() for _ in range(10)]
        cars[-1].disconnect()
        expected += ["connected", "session_taken_over"] * 9 + ["connected", "normal_disconnection"]
        events = await_events(broker, device, len(expected))
        assert reasons_of(events) == expected
        records = (each for each in iter(stream.next_json, None) if each.get("key") == device)
        assert [json.loads(next(records)["payload"]) for _ in events] == events
    for subscriber in live, reconnect(broker, dial, V5, absent.client_id):
        assert [json.loads(subscriber.take().payload) for _ in events] == events
        assert let_quiet(subscriber) == []
    assert [each["address"] for each in events[::2]] == [each["address"] for each in events[1::2]]


@pytest.mark.slow
def test_a_silent_device_was_last_seen_before_its_silence(broker, join, unique):
    car = join(broker, V5, unique("car"), keep_alive=1)
    car.expect_refusal(0x8D)
    assert await_offline(broker, car.client_id)["disconnect_reason"] == "keep_alive_timeout"
    connected, ended = await_events(broker, car.client_id, 2)
    assert connected["at"] - 1000 <= ended["last_seen"] <= ended["at"] - 1000


def test_clients_cannot_forge_events(broker, join, version):
    watcher, everything = join(broker), join(broker)
    watcher.subscribe("$events/presence/victim", 1)
    everything.subscribe("#", 1)
    for qos in 0, 1, 2:
        forger = join(broker, version)
        answer = forger.publish("$events/presence/victim", b"{}", qos, retain=True)
        assert qos == 0 or version == V311 or answer.code == 0x87
        forger.ping()
    forged = {"topic": "$events/presence/victim", "payload": "{}"}
    assert "reserved" in client_of(broker).post("/v1/publish", forged).error(403)
    assert let_quiet(everything) == []
    assert let_quiet(watcher) == []
    assert broker.get("/v1/retained?filter=$events/%23")["retained"] == []


@pytest.mark.core
def test_a_stop_and_a_crash_end_connections_at_their_own_time(start_broker, join, dial):
    broker = start_broker(with_api())
    watcher = join(broker, V5, "watcher", **keep(V5))
    watcher.subscribe_many([("$events/presence/clean", 1), ("$events/presence/persistent", 1)])
    watcher.disconnect()
    early = await_offline(broker, "watcher")
    expected = []
    for end, reason in (broker.terminate, "server_shutting_down"), (broker.kill9, "node_down"):
        join(broker, V311, "clean")
        car = join(broker, V5, "persistent", **keep(V5))
        for device in "clean", "persistent":
            await_events(broker, device, len(expected) + 1)
        # A commit stores the time at most once a second. After a crash only that time is known.
        let_pass(1.2 if reason == "node_down" else 0.1)
        car.publish("vehicles/persistent/telemetry", b"{}", 1)
        end()
        ended_at = now_millis()
        broker.start()
        expected += ["connected", reason]
        for device in "clean", "persistent":
            shown = broker.get(path_of(device))
            assert (shown["connected"], shown["disconnect_reason"]) == (False, reason)
            assert shown["connected_at"] < shown["last_seen"] <= ended_at
            events = await_events(broker, device, len(expected))
            assert reasons_of(events) == expected
            assert events[-1]["last_seen"] == shown["last_seen"]
    wait_until(lambda: broker.get(path_of("watcher")) == {**early, "queued": 8})
    received = let_quiet(reconnect(broker, dial, V5, "watcher"))
    for device in "clean", "persistent":
        own = [json.loads(each.payload) for each in received if each.topic.endswith(device)]
        assert reasons_of(own) == expected


def test_offline_devices_without_a_session_are_forgotten(start_broker, join):
    broker = start_broker(with_api("max_devices 256\nmax_api_request_rate 0"))
    api = client_of(broker, "viewer")
    names = (f"car{number}" for number in itertools.count())
    online, persistent, *others = itertools.islice((n for n in names if lane_of(n) == 7), 22)
    join(broker, V5, online)
    join(broker, V5, persistent, **keep(V5)).disconnect()
    for device in others:
        join(broker, V5, device).disconnect()
        await_offline(broker, device)
        await_events(broker, device, 2)
    remembered = set(listed(api))
    assert {online, persistent, others[-1]} <= remembered
    assert others[0] not in remembered and len(remembered) < 10

    broker.settings = with_api("device_retention 1s")
    assert broker.api("PATCH", "/v1/devices/parked/state", {"reported": {"a": 1}})[0] == 200
    join(broker, V5, "parked").disconnect()
    last_seen = await_offline(broker, "parked")["last_seen"]
    wait_until(lambda: now_millis() > last_seen + 1100)
    broker.restart()  # Each lane is checked at the start.
    wait_until(lambda: set(listed(api)) - {online} == {persistent, "parked"})
    assert "forgotten" in api.get(path_of(others[-1])).error(404)
    assert broker.get("/v1/devices/parked/state")["reported"] == {"a": 1}


def test_max_devices_0_turns_presence_and_state_off(start_broker, join):
    broker = start_broker(with_api("max_devices 0"), LAST_STATE)
    watcher = join(broker)
    watcher.subscribe("$events/presence/#", 1)
    car = join(broker, V5, "car")
    car.publish("vehicles/car/telemetry", '{"speed": 1}', 1)
    car.disconnect()
    wait_until(lambda: broker.api("GET", path_of("car"))[0] == 404)
    assert broker.records("dead-letter") == []
    assert let_quiet(watcher) == []
    assert broker.records("presence") == []
    refused = client_of(broker).patch("/v1/devices/car/state", {"desired": {"a": 1}})
    assert "max_devices" in refused.error(507)

    broker.config_file.write_text(broker.config_file.read_text().replace("max_devices 0", ""))
    assert broker.api("POST", "/v1/config/reload") == (200, {"problems": []})
    join(broker, V5, "car").disconnect()
    assert reasons_of(await_events(broker, "car", 2)) == ["connected", "normal_disconnection"]


def test_the_identity_is_the_authenticated_user(start_broker, join, tmp_path):
    passwords = tmp_path / "passwords"
    passwords.touch(0o600)
    broker = start_broker(with_api(f"password_file {passwords}"))
    assert broker.api("PUT", "/v1/users/alice", {"password": "open sesame"})[0] == 201
    join(broker, V5, "car", username="alice", password="open sesame")
    assert "alice" in broker.get(path_of("car"))["identity"]
    join(broker, V5, "car", username="alice", password="wrong", expect_code=0x86)
    assert broker.get(path_of("car"))["connected"]
    [event] = await_events(broker, "car", 1)
    assert event["identity"] == broker.get(path_of("car"))["identity"]


def test_a_rule_keeps_its_own_stream_named_presence(start_broker, join):
    broker = start_broker(with_api(), "stream presence\nrule mine\nfrom status/+\nto presence\n")
    join(broker, V5, "car").publish("status/car", b"online", 1)
    assert reasons_of(await_events(broker, "car", 1, "naru-presence")) == ["connected"]
    assert [each["payload"] for each in broker.records("presence")] == ["online"]


def test_explain_says_why_a_client_would_not_receive_a_publish(start_broker, join, tmp_path):
    acl = tmp_path / "acl"
    acl.write_text("topic readwrite open/#\ntopic readwrite quiet/#\ntopic write secret/#\n")
    broker = start_broker(f"acl_file {acl}\nmax_queued_messages 2")

    def check(client, topic, receives, words):
        done = run_naru(broker, "--json", "clients", "explain", client, "--topic", topic)
        answer = json.loads(done.stdout)
        assert done.returncode == (0 if answer["known"] else 1)
        assert answer["receives"] is receives, answer
        assert words in " ".join(answer["explanation"]), answer

    sender, car = join(broker), join(broker, V5, "car", **keep(V5))
    car.subscribe("open/zero", 0)
    car.subscribe_many([("open/+/one", 1), ("+/plans", 1), ("$share/g/open/s", 1)])
    check("car", "open/a/one", True, "'open/+/one' matches, with QoS 1")
    check("car", "open/zero", True, "QoS 0")
    check("car", "open/s", True, "another member")
    check("car", "open/other", False, "None of its 4 subscriptions")
    check("car", "$SYS/plans", False, "begins with '$'")
    check("car", "secret/plans", False, "ACL")
    check("nobody", "open/zero", False, "would not receive")
    sender.publish("secret/plans", b"x", 1)
    assert let_quiet(car) == []
    car.disconnect()
    await_offline(broker, "car")
    check("car", "open/zero", False, "nothing is queued")
    check("car", "open/a/one", True, "offline")
    for _ in range(2):
        sender.publish("open/a/one", b"x", 1)
    check("car", "open/a/one", False, "max_queued_messages")
    text = naru(broker, "clients", "explain", "car", "-t", "open/other")
    assert text.startswith("The client would not receive a publish to open/other.\n")
    assert run_naru(broker, "clients", "explain", "car", "-t", "open/#").returncode == 2
    assert broker.api("GET", "/v1/clients/car?topic=open/%23")[0] == 400
