"""Setting tags, and selecting devices by tags and state."""
import json
import urllib.parse

import pytest

from command_devices import await_command, report, send_command, take_commands
from http_api import client_of, run_naru, with_api
from raw_mqtt import V5
from replicated_cluster import await_leaders, settled_cluster

BROKER_SETTINGS = with_api("shards 2")
BROKER_SECTIONS = "rule state\nfrom vehicles/+/telemetry\nto $state\nkey ${topic[1]}\n"


def set_tags(broker, device, method="PATCH", **tags):
    status, answer = broker.api(method, f"/v1/devices/{device}/tags", {"tags": tags})
    assert status == 200, answer
    return answer["tags"]


def tags_of(broker, device):
    return broker.get(f"/v1/devices/{device}/tags")["tags"]


def pages_of(broker, **query):
    after = ""
    while after is not None:
        page = broker.get("/v1/devices?" + urllib.parse.urlencode({**query, "after": after}, True))
        yield page["devices"]
        after = page["next"]


def ids_of(broker, **query):
    return [device["id"] for page in pages_of(broker, **query) for device in page]


def import_fleet(broker, count):
    """Tags the cars 0 to count - 1 from UTF-16, which takes more than 1 MiB for 20,000 cars."""
    rows = "".join(f"fleet{n:05}\td{n % 100}\tWVWZZZ1KZAW{n:06}\r\n" for n in range(count))
    sheet = ("device\tdepot\tvin\r\n" + rows).encode("utf-16")
    return client_of(broker, "commander").post("/v1/tags", sheet).expect()


def test_tags_make_a_device_known_and_survive_a_crash(start_broker):
    broker = start_broker()
    assert tags_of(broker, "new") == {}
    set_tags(broker, "new", depot="north", model="007", old="1")
    assert set_tags(broker, "new", DEPOT="서울", old=None) == {"depot": "서울", "model": "007"}
    broker.crash_and_restart()
    [device] = broker.get("/v1/devices")["devices"]
    assert (device["last_seen"], device["tags"]) == (None, {"depot": "서울", "model": "007"})
    assert set_tags(broker, "new", "PUT", team="a") == {"team": "a"}
    set_tags(broker, "new", "PUT")
    assert broker.api("GET", "/v1/devices/new")[0] == 404


@pytest.mark.parametrize(("body", "status", "message"), [
    ({}, 400, "must be an object"),
    ({"depot": "north"}, 400, "depot"),
    ({"tags": {"seats": 5}}, 400, "must be a string"),
    ({"tags": {"a=b": "c"}}, 400, "needs a key"),
    ({"tags": {"a": "x" * 257}}, 400, "256 bytes"),
    ({"tags": {"a": "1", "A": "2"}}, 400, "given twice"),
    ({"tags": {f"k{n}": "v" for n in range(32)}}, 413, "more than 32 tags"),
    ({"tags": {f"k{n}": "v" * 256 for n in range(8)}}, 413, "2 KiB")])
def test_a_bad_change_is_refused(broker, body, status, message):
    set_tags(broker, "kept", depot="north")
    code, answer = broker.api("PATCH", "/v1/devices/kept/tags", body)
    assert code == status and message in answer["error"]
    assert tags_of(broker, "kept") == {"depot": "north"}


def test_a_device_cannot_change_its_tags(broker, join):
    set_tags(broker, "own", depot="north")
    car, values = join(broker, V5, "own"), {"depot": "south", "tags": {"depot": "south"}}
    car.publish("vehicles/own/telemetry", json.dumps(values), 1)
    car.publish("$state/own/update", json.dumps({"tags": {"depot": "south"}}), 1)
    assert broker.get("/v1/devices/own/state")["reported"] == values
    assert ids_of(broker, prefix="own", where="tag('depot') = 'north'") == ["own"]
    car.publish("$state/own/update", '{"reported": null}', 1)
    assert broker.api("DELETE", "/v1/devices/own/state")[0] == 200
    assert tags_of(broker, "own") == {"depot": "north"}


def test_a_device_pattern_applies(broker):
    api, body = client_of(broker, "commander", devices="van-*"), {"tags": {"a": "b"}}
    api.put("/v1/devices/van-1/tags", body).expect(200)
    api.put("/v1/devices/bus-1/tags", body).expect(403)
    api.post("/v1/tags", b"device,a\nbus-1,b\n").expect(403)


def test_the_list_and_campaigns_select_the_same_devices(broker):
    for device, owner, firmware, battery in [
            ("s1", "O'Hare", "1.10", 10), ("s2", "O'Hare", "1.1", 90), ("s3", "x", "1.10", 15)]:
        set_tags(broker, device, owner=owner, firmware=firmware)
        report(broker, device, battery=battery)
    for tags, where, expected in [
            ({"owner": "O'Hare"}, None, ["s1", "s2"]),
            ({"owner": "O'Hare", "firmware": "1.10"}, None, ["s1"]),
            ({"owner": "O'Hare"}, "battery = 90 or battery = 15", ["s2"])]:
        pairs = [f"{key}={value}" for key, value in tags.items()]
        for sort in ("id", "last_seen", "queued"):
            assert ids_of(broker, tag=pairs, where=where or "", sort=sort, limit=1) == expected
        body = {"command": {"name": "lock"}, "tags": tags, "where": where}
        campaign = broker.api("POST", "/v1/campaigns", body)[1]
        results = broker.get(f"/v1/campaigns/{campaign['id']}/results")["results"]
        assert [each["device"] for each in results] == expected
    set_tags(broker, "s2", owner=None)
    assert ids_of(broker, prefix="s", tag="owner=") == ["s2"]


def test_a_bad_selection_is_refused(broker):
    for query in ("tag=depot", "tag=a=1&tag=a=2", "where=speed+>", "where=in_zone('none')",
                  "signals=a,,b", "signals=" + ",".join("a" * 17)):
        assert broker.api("GET", f"/v1/devices?{query}")[0] == 400, query
    for fields in ({"tags": {}}, {"tags": {"a": ""}}, {"where": "in_zone('none')"},
                   {"tags": {"a": "b"}, "devices": ["c"]},
                   {"tags": {"a": "b"}, "where": "true) or (true"}):
        body = {"command": {"name": "lock"}, **fields}
        assert broker.api("POST", "/v1/campaigns", body)[0] == 400, fields


def test_the_list_has_the_chosen_signals(broker):
    report(broker, "gauges", speed=0, tyres={"front": 2.4}, other=1, **{"Cabin.Temp": 21})
    expected = {"speed": 0, "tyres": {"front": 2.4}, "tyres.front": 2.4, "Cabin.Temp": 21,
                "missing": None}
    [[device]] = pages_of(broker, prefix="gauges", signals=",".join(expected))
    assert (device["signals"], device["tags"]) == (expected, {})


def test_a_new_tag_releases_a_waiting_command(broker, join):
    take_commands(join(broker, V5, "waiter"))
    guard = {"condition": "tag('paid') = 'yes'", "max_age_s": 60, "wait": True}
    assert send_command(broker, "waiter", "c1", guard=guard)["state"] == "queued"
    set_tags(broker, "waiter", paid="yes")
    await_command(broker, "waiter", "c1", "sent")


def test_naru_sets_and_selects_tags(broker):
    def naru(*words):
        done = run_naru(broker, *words)
        assert done.returncode == 0, done.stderr
        return done.stdout
    assert naru("devices", "tags", "cli", "crew=a=b,c", "x=1") == "crew\ta=b,c\nx\t1\n"
    assert naru("devices", "tags", "cli", "x=") == "crew\ta=b,c\n"
    row = naru("devices", "list", "--tag", "crew=a=b,c", "--show-tags", "--signals", "speed")
    assert row.startswith("cli\t") and row.endswith('{"crew":"a=b,c"}\t{"speed":null}\n')
    assert naru("cmd", "send", "--tag", "crew=a=b,c", "*", "lock", "--dry-run") == "1\n"
    assert naru("devices", "tags", "cli", "--replace") == ""


def test_a_fleet_is_imported_and_searched(start_broker):
    broker = start_broker(BROKER_SETTINGS)
    assert import_fleet(broker, 20_000)["changed"] == 20_000
    assert ids_of(broker, tag="depot=d7") == [f"fleet{n:05}" for n in range(7, 20_000, 100)]


@pytest.mark.long
def test_a_page_tests_a_bounded_number_of_devices(start_broker):
    broker = start_broker(BROKER_SETTINGS)
    import_fleet(broker, 40_000)
    first, [last] = pages_of(broker, find="WVWZZZ1KZAW039999")
    assert (first, last["id"]) == ([], "fleet39999")
    [[only]] = pages_of(broker, tag="vin=WVWZZZ1KZAW039999")
    assert only["id"] == "fleet39999"


def test_a_search_by_tag_follows_each_change(own_broker):
    for device in "a", "b":
        set_tags(own_broker, device, depot="north")
    assert ids_of(own_broker, tag="depot=north", limit=1) == ["a", "b"]
    set_tags(own_broker, "a", depot="south")
    set_tags(own_broker, "c", depot="north")
    assert own_broker.api("DELETE", "/v1/devices/b?all=true")[0] == 200
    assert ids_of(own_broker, tag="depot=north") == ["c"]
    assert ids_of(own_broker, tag="depot=south") == ["a"]


def test_tags_and_command_limits_hold_on_each_node_and_after_a_failover():
    with settled_cluster(True, with_api("shards 1")) as cluster:
        nodes = cluster.nodes
        assert import_fleet(nodes[1], 120)["unknown"] == 120
        for number, node in enumerate(nodes):
            set_tags(node, "fleet00001", **{f"node{number}": "yes"})
            api = client_of(node, "commander", commands=["lock"])
            path = "/v1/devices/fleet00001/commands"
            api.post(path, {"name": "unlock"}).expect(403)
            api.delete(f"{path}/{api.post(path, {'name': 'lock'}).expect(201)['id']}").expect(200)
        nodes[0].kill9()
        await_leaders(nodes[1:])
        for node in nodes[1:]:
            assert ids_of(node, tag="depot=d1", limit=1) == ["fleet00001", "fleet00101"]
            assert len(ids_of(node, where="tag('vin') like 'WVW%'", limit=50)) == 120
            assert len(tags_of(node, "fleet00001")) == 5
