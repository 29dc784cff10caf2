"""The dashboard's files, and the routes that it needs: positions, history, topics, rule tests."""
import contextlib
import json
import subprocess
import time
import urllib.parse

import pytest

from cluster_actions import number_of
from command_devices import report
from http_api import ApiClient, client_of, with_api
from narud_server import ROOT, narud_binary, wait_until
from raw_mqtt import V5
from replicated_cluster import ReplicatedCluster, await_settled

BROKER_SETTINGS = with_api()
BUNDLE = ROOT / "broker" / "dashboard" / "bundle"


def all_positions(api):
    positions, after = [], ""
    while after is not None:
        page = api.get("/v1/positions" + (f"?after={after}" if after else "")).expect()
        positions += page["positions"]
        after = page["next"]
    return positions


def test_the_files_are_served_without_a_token(broker):
    anonymous = ApiClient(broker)
    for name in "app.js", "app.css", "icon.svg", "licenses.txt":
        assert anonymous.get(f"/{name}").body == (BUNDLE / name).read_bytes()
    page = anonymous.get("/")
    assert page.status == 200 and page.headers["Content-Type"] == "text/html; charset=utf-8"
    policy = page.headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy
    assert "unsafe" not in policy and "*" not in policy
    assert "connect-src 'self'; img-src 'self' data: https://tile.openstreetmap.org;" in policy
    cached = anonymous.get("/", {"If-None-Match": page.headers["ETag"]})
    assert (cached.status, cached.body) == (304, b"")
    assert anonymous.get("/app.js", {"If-None-Match": page.headers["ETag"]}).status == 200
    assert anonymous.post("/").status == 405
    for path in "/index.htm", "/../app.js", "/app.js/x", "/v1":
        assert anonymous.get(path).status in (400, 401), path


def test_the_dashboard_can_be_turned_off(start_broker):
    assert ApiClient(start_broker(with_api("dashboard false"))).get("/").status == 401


def test_only_the_origin_of_the_tiles_is_added_to_the_policy(start_broker):
    broker = start_broker(with_api("dashboard_tile_url https://{s}.tiles.example/{z}/{x}/{y}?a&b\n"
                                   'dashboard_tile_attribution <b>"maps"</b>'))
    page = ApiClient(broker).get("/")
    policy = page.headers["Content-Security-Policy"]
    assert "img-src 'self' data: https://*.tiles.example;" in policy
    assert b"&#60;b&#62;&#34;maps&#34;" in page.body and b"<b>" not in page.body


@pytest.mark.parametrize("url", [
    "tiles.example/{z}/{x}/{y}", "https://tiles.example/{z}/{x}", "https://a;b/{z}/{x}/{y}",
    "https://a 'unsafe-inline'/{z}/{x}/{y}", "https://a/{z}/{x}/{y}/{key}", "https:///{z}{x}{y}"])
def test_a_wrong_tile_url_is_an_error(tmp_path, url):
    (tmp_path / "naru.conf").write_text(f"dashboard_tile_url {url}\n")
    done = subprocess.run([narud_binary(), "--check", "-c", "naru.conf"], cwd=tmp_path, text=True,
                          capture_output=True, timeout=60, check=False)
    assert done.returncode == 2 and "must look like https://" in done.stderr


def test_identity_names_the_role_and_the_devices(broker):
    api = client_of(broker, "commander", "depot", devices="van-*")
    assert api.get("/v1/identity").expect() == {
        "caller": "token:depot", "role": "commander", "devices": "van-*"}
    assert broker.get("/v1/identity")["role"] == "admin"


@pytest.mark.parametrize("values, expected", [
    ({"lat": 37.5, "lon": -127}, (37.5, -127)),
    ({"GPS": {"Latitude": "1.5", "LNG": "2.5"}}, (1.5, 2.5)),
    ({"lat": 0, "lon": 0}, None),
    ({"lat": 91, "lon": 1}, None),
    ({"lat": "nan", "lon": 1}, None),
    ({"lat": 1, "other": {"lon": 1}}, None),
    ({"flat": 1, "lon": 1}, None),
])
def test_a_position_is_found_in_the_reported_state(broker, unique, values, expected):
    device = unique("car")
    report(broker, device, **values)
    position = broker.get(f"/v1/devices/{device}")["position"]
    assert (position and (position["lat"], position["lon"])) == expected
    listed = [each for each in all_positions(client_of(broker)) if each["id"] == device]
    assert listed == ([{**position, "id": device, "connected": False}] if expected else [])


@pytest.mark.parametrize(("values", "expected"), [
    ({"speed": 0, "heading": 359.5}, {"speed": 0, "heading": 359.5}),
    ({"GPS": {"Speed": 12.5, "course": 90}}, {"speed": 12.5, "heading": 90}),
    ({"wind": {"speed": 4, "bearing": 10}, "gps": {"wind": {"speed": 4}}}, {}),
    ({"speed": -1, "heading": 511}, {}),
    ({"speed": "fast", "heading": [1]}, {}),
])
def test_a_listed_position_has_the_speed_and_the_heading(broker, unique, values, expected):
    device = unique("car")
    report(broker, device, lat=1, lon=2, **values)
    [listed] = [each for each in all_positions(client_of(broker)) if each["id"] == device]
    assert {name: listed[name] for name in ("speed", "heading") if name in listed} == expected


def test_a_listed_position_lacks_a_much_older_speed(start_broker, join):
    rule = "rule state\nfrom at/+\nto $state\nkey ${topic[1]}\ntime at\n"
    broker = start_broker(with_api(), rule)
    gateway, api, now = join(broker), client_of(broker), int(time.time() * 1000)
    for device, minutes in ("recent", 9), ("old", 11):
        gateway.publish(f"at/{device}", json.dumps({"speed": 5, "at": now - minutes * 60_000}), 1)
        gateway.publish(f"at/{device}", json.dumps({"lat": 1, "lon": 2, "at": now}), 1)
    wait_until(lambda: len(all_positions(api)) == 2, 30, "both positions")
    speeds = {each["id"]: each.get("speed") for each in all_positions(api)}
    assert speeds == {"recent": 5, "old": None}


def test_pages_of_positions_have_each_device_once(start_broker, join):
    broker = start_broker(with_api(), "rule state\nfrom at/+\nto $state\nkey ${topic[1]}\n")
    gateway = join(broker)
    for number in range(5000):
        gateway.publish(f"at/car{number}", b'{"lat": 1, "lon": 2}', int(number % 100 == 99))
    api = client_of(broker)
    wait_until(lambda: len(all_positions(api)) >= 5000, 30, "all positions")
    assert api.get("/v1/positions").expect()["next"] is not None
    assert sorted(each["id"] for each in all_positions(api)) == sorted(
        f"car{number}" for number in range(5000))
    assert "previous page" in api.get("/v1/positions?after=x").error(400)


def test_search_finds_a_part_of_the_id_in_any_case(broker):
    for device in "Van-North-7", "north", "south-7":
        report(broker, device, a=1)
    found = broker.get("/v1/devices?search=NORTH")["devices"]
    assert [each["id"] for each in found] == ["Van-North-7", "north"]
    assert broker.api("GET", "/v1/devices?search=" + "a" * 65)[0] == 400


@pytest.mark.threads
def test_topics_are_condensed_and_their_payloads_cut(broker, join):
    publisher, api = join(broker, V5), client_of(broker, "viewer", "watcher")
    seen = {}
    with api.events("/v1/topics?filter=seen/%23") as events:
        publisher.publish("unseen", b"x", 1)
        for number in range(50):
            publisher.publish("seen/often", str(number), 0)
        publisher.publish("seen/binary", b"\xff\0", 1, retain=True)
        publisher.publish("seen/long", "a" + "é" * 5000, 1)
        while "seen/long" not in seen:
            for each in events.next_json()["topics"]:
                each["count"] += seen.get(each["topic"], {}).get("count", 0)
                seen[each["topic"]] = each
        assert "token:watcher" in [each["user"] for each in broker.get("/v1/clients")["clients"]]
        assert not broker.get("/v1/devices?prefix=naru-")["devices"]
    assert set(seen) == {"seen/often", "seen/binary", "seen/long"}
    assert (seen["seen/often"]["count"], seen["seen/often"]["payload"]) == (50, "49")
    assert (seen["seen/binary"]["payload_base64"], seen["seen/binary"]["retain"]) == ("/wA=", True)
    long = seen["seen/long"]
    assert (long["payload"], long["payload_bytes"], long["truncated"]) == (
        "a" + "é" * 2047, 10_001, True)
    wait_until(lambda: not broker.get("/v1/subscriptions?filter=seen/%23")["subscriptions"], 30,
               "the end of the subscription")


def test_a_watch_counts_what_it_skips_and_ends_with_its_token(broker, join):
    publisher, api = join(broker), client_of(broker, "viewer", "brief")
    with api.events("/v1/topics?filter=many/%23") as events:
        publisher.publish("many/" + "x" * 2000, b"", 0)
        for number in range(2000):
            publisher.publish(f"many/{number}", b"", 0)
        shown = skipped = 0
        while shown + skipped < 2001:
            event = events.next_json()
            assert len(event["topics"]) <= 250
            shown, skipped = shown + len(event["topics"]), skipped + event["skipped"]
        assert skipped >= 1 and shown + skipped == 2001
        broker.api("DELETE", "/v1/tokens/brief")
        assert not [event for event in events if event.get("data")]


@pytest.mark.parametrize("text", ["$share/g/jobs", "a/#/b", "a\0"])
def test_a_watch_needs_a_plain_filter(broker, text):
    response = client_of(broker).get(f"/v1/topics?filter={urllib.parse.quote(text)}",
                                     {"Accept": "text/event-stream"})
    assert "filter must be" in response.error(400)


def test_a_rule_is_tried_without_being_stored(broker):
    api = client_of(broker, "operator")
    rule = {"from": "a/+", "to": "fast", "key": "${topic[1]}", "where": "speed > 100"}

    def attempt(topic, payload, **changes):
        return api.post("/v1/rules/new/test",
                        {"rule": {**rule, **changes}, "topic": topic, "payload": payload})

    taken = attempt("a/car1", {"speed": 120}, select="speed * 2 as twice").expect()
    assert (taken["taken"], taken["key"], taken["records"]) == (True, "car1", ['{"twice":240}'])
    assert not attempt("a/car1", {"speed": 1}).expect()["taken"]
    assert not attempt("b", {}).expect()["matched"]
    assert attempt("a/car1", "{oops").expect()["dead_letter"] == "not_json"
    assert "where" in attempt("a/car1", {}, where="speed >").error(400)
    assert "lookup" in attempt("a/car1", {}, lookup="/etc/passwd").error(400)
    assert "wildcards" in attempt("a/+", {}).error(400)
    assert "32 KiB" in attempt("a/1", {}, where="x" * 40_000).error(413)
    assert "512 KiB" in attempt("a/1", "x" * 600_000).error(413)
    assert "new" not in [each["name"] for each in broker.get("/v1/rules")["rules"]]


@pytest.mark.slow
def test_any_node_answers_for_the_cluster(servers, join):
    zones = [f"cluster_zone z{number}" for number in range(3)]
    with contextlib.closing(ReplicatedCluster(3, with_api(), own_lines=zones)) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        api = client_of(nodes[0])
        cars = [join(nodes[number % 3], V5, f"car&{number}") for number in range(12)]
        with api.events("/v1/topics") as events:
            cars[1].publish("far", b"away", 1)
            assert events.next_json()["topics"][0]["payload"] == "away"
        for number, car in enumerate(cars):
            report(nodes[0], car.client_id, lat=number + 1, lon=1)
            car.publish(f"vehicles/{car.client_id}/telemetry", str(number), 1)
        assert sorted((each["lat"], each["connected"]) for each in all_positions(api)) == [
            (number + 1, True) for number in range(12)]
        for number, car in enumerate(cars):
            query = "/v1/streams/telemetry/records?key=" + urllib.parse.quote(car.client_id)
            page = api.get(query).expect()
            assert [each["payload"] for each in page["records"]] == [str(number)]
            assert not page["more"]
            assert not api.get(f"{query}&from={page['cursor']}").expect()["records"]

        def samples(query=""):
            return api.get(f"/v1/history{query}").expect()["samples"]

        wait_until(lambda: sum(each["received"] for each in samples()) == 13, 30, "the messages")
        wait_until(lambda: samples()[-1]["connections"] == 12, 30, "the connections")
        assert samples("?local=true")[-1]["connections"] == 4
        last = samples()[-1]["at"]
        assert all(each["at"] > last for each in samples(f"?since={last}"))

        other = number_of(nodes[2])
        members = api.get("/v1/nodes").expect()["nodes"]
        assert {each["zone"] for each in members} == {"z0", "z1", "z2"}
        api.post(f"/v1/drain?node={other}").expect(202)
        wait_until(lambda: api.get(f"/v1/drain?node={other}").expect()["safe"], 60, "the drain")
        assert nodes[2].get("/v1/drain")["draining"] and not nodes[0].get("/v1/drain")["draining"]
        api.delete(f"/v1/drain?node={other}").expect(202)
        wait_until(lambda: not nodes[2].get("/v1/drain")["draining"], 30, "the end of the drain")
        assert api.post("/v1/drain?node=99").status == 404


def test_only_sixteen_clients_watch_topics_at_a_time(start_broker):
    api = client_of(start_broker(with_api()), "viewer")
    with contextlib.ExitStack() as watches:
        for _ in range(16):
            watches.enter_context(api.events("/v1/topics"))
        assert "close one" in api.get("/v1/topics", {"Accept": "text/event-stream"}).error(503)
