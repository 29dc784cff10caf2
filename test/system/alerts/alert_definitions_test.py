"""Alerts, trips and zones in the file and the API, their streams, open alerts and trials."""
import contextlib
import json
import subprocess
import time

import pytest

from http_api import client_of, run_naru, with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE, narud_binary, wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe
from stepped_clock import SteppedClock

SECTIONS = f"{DEFAULT_SECTIONS}\n{STATE_RULE}\n"
SETTINGS = with_api("max_api_request_rate 0")
LOW = {"when": "battery < 20", "clear": "battery > 25"}
LOW_SECTION = "alert low\nwhen battery < 20\nclear battery > 25\n"
CARS = [f"car-{number:02}" for number in range(12)]


def square(west=127.0, name="yard"):
    ring = [[west, 37], [west + 0.1, 37], [west + 0.1, 37.1], [west, 37.1], [west, 37]]
    return {"type": "Feature", "properties": {"name": name},
            "geometry": {"type": "Polygon", "coordinates": [ring]}}


def report(client, car, **values):
    assert client.publish(f"vehicles/{car}/telemetry", json.dumps(values), 1).code < 0x80


def events(broker, stream="alerts"):
    payloads = [json.loads(record["payload"]) for record in broker.records(stream)]
    return [(each["device"], each["alert"], each["event"]) for each in payloads]


def open_alerts(api, query=""):
    found, after = [], ""
    while after is not None:
        page = api.get(f"/v1/open-alerts?limit=5&after={after}&{query}").expect()
        found += [(each["device"], each["alert"]) for each in page["alerts"]]
        after = page["next"]
    return found


def edit_sections(broker, old, new):
    broker.sections = broker.sections.replace(old, new)
    broker.config_file.write_text(broker.config_file.read_text().replace(old, new))


def naru(broker, *words):
    done = run_naru(broker, *words)
    assert done.returncode == 0, done
    return done.stdout


@pytest.mark.parametrize("text, line, cause", [
    ("alert a", 1, "when"),
    ("alert a/b\nwhen x", 1, "needs a name"),
    ("alert a\nwhen x\nclear x >", 3, "alert a: clear"),
    ("alert a\nwhen x\nfor 1h 30m", 3, "one word"),
    ("alert a\nwhen x\nalert a\nwhen y", 3, "already defined"),
    ("alert a\nwhen in_zone('nowhere')", 2, "nowhere"),
    ("trip t\nend x", 1, "begin"),
    ("zone z", 1, "file PATH"),
    ("zone z\nfile missing.geojson", 2, "missing.geojson"),
    ("zone z\nfile naru.conf", 2, "JSON"),
    ("when x", 1, "alert NAME"),
])
def test_check_names_the_line_and_the_cause(tmp_path, text, line, cause):
    (tmp_path / "naru.conf").write_text(text)
    done = subprocess.run([narud_binary(), "--check", "-c", "naru.conf"], cwd=tmp_path,
                          capture_output=True, text=True, timeout=60, check=False)
    errors = [each for each in (done.stdout + done.stderr).splitlines() if "error" in each]
    assert done.returncode != 0
    assert any(f"naru.conf:{line}:" in each and cause in each for each in errors), done


def test_bad_definitions_are_refused(start_broker):
    api = client_of(start_broker(SETTINGS, SECTIONS + LOW_SECTION))
    for path, body, status, cause in [
        ("alerts/a", {}, 400, "when"),
        ("alerts/a", {"when": "x <"}, 400, "when"),
        ("alerts/a", {"when": "x", "for": "1h 30m"}, 400, "one word"),
        ("alerts/a", {"when": "x", "wen": "x"}, 400, "wen"),
        ("alerts/a", {"when": "in_zone('nowhere')"}, 400, "nowhere"),
        ("alerts/a", {"when": "x" * 17000}, 413, "16 KiB"),
        ("alerts/low", LOW, 409, "configuration file"),
        ("trips/t", {"begin": "x", "end": "in_zone('nowhere')"}, 400, "nowhere"),
        ("zones/z", {"file": "depot.geojson"}, 400, "geojson"),
        ("zones/z", {"geojson": square(), "margin_m": -1}, 400, "margin_m"),
        ("zones/z", {"geojson": {"type": "Polygon"}}, 400, "coordinates"),
        ("zones/a%2Fb", {"geojson": square()}, 400, "name"),
        ("zones/z", {"geojson": [square(name="x" * 250)] * 4000}, 413, "150,000 points"),
    ]:
        assert cause in api.put(f"/v1/{path}", body).error(status), path
    assert api.get("/v1/alerts").expect()["alerts"] == [{"name": "low", "source": "file", **LOW}]
    assert api.get("/v1/zones").expect()["zones"] == []
    for number in range(16):
        api.put(f"/v1/trips/t{number}", {"begin": "x"}).expect(201)
    assert "16" in api.put("/v1/trips/a", {"begin": "x"}).error(507)
    api.put("/v1/trips/t0", {"begin": "y"}).expect(200)


def test_a_zone_in_use_stays(start_broker, tmp_path):
    broker = start_broker(SETTINGS, SECTIONS)
    api = client_of(broker)
    (tmp_path / "depot").write_text(json.dumps(square(), indent=2), encoding="utf-16")
    naru(broker, "zone", "set", "depot", "--file", tmp_path / "depot", "--margin", "30")
    naru(broker, "trip", "set", "out", "--begin", "not in_zone('depot/yard')", "--for", "5m")
    assert naru(broker, "zone", "list") == "depot\tapi\t1\t30\n"
    assert "trip out" in api.delete("/v1/zones/depot").error(409)
    assert "trip out" in api.put("/v1/zones/depot", {"geojson": square(name="lot")}).error(409)
    api.put("/v1/zones/depot", {"geojson": {}}).expect(400)
    api.put("/v1/zones/depot", api.get("/v1/zones/depot").expect()).expect(200)
    for box, count in ("126,36,128,38", 1), ("486,36,488,38", 1), ("0,0,1,1", 0), ("", 1):
        assert len(api.get(f"/v1/zone-shapes?bbox={box}").expect()["features"]) == count
    for box in "1,2,3", "1,2,3,4,5", "nan,0,1,1", "37,126,38,128":
        assert "bbox" in api.get(f"/v1/zone-shapes?bbox={box}").error(400)
    naru(broker, "trip", "delete", "out")
    naru(broker, "zone", "delete", "depot")
    assert api.get("/v1/zone-shapes").expect()["features"] == []


def test_a_zone_alert_follows_the_live_position(start_broker, join):
    broker = start_broker(SETTINGS, f"{SECTIONS}time ts\n")
    api, client = client_of(broker), join(broker)
    api.put("/v1/zones/depot", {"geojson": square()}).expect(201)
    api.put("/v1/alerts/away", {"when": "not in_zone('depot')"}).expect(201)
    now, inside, outside = int(time.time()), {"lat": 37.05, "lon": 127.05}, {"lat": 35, "lon": 129}
    report(client, "car", ts=now - 3600, **inside)
    for age_s in 9, 8, 7:
        report(client, "car", ts=now - age_s, location=outside)
    report(client, "car", ts=now, location=outside, **inside)
    assert events(broker) == [("car", "away", "raised"), ("car", "away", "cleared")]


def test_reload_reads_zones_again_and_a_lost_zone_clears_nothing(start_broker, join, tmp_path):
    file = tmp_path / "depot"
    file.write_text(json.dumps(square()))
    zone = f"zone depot\nfile {file}\n"
    broker = start_broker(SETTINGS, SECTIONS + zone)
    api, client = client_of(broker), join(broker)
    api.put("/v1/alerts/away", {"when": "not in_zone('depot')"}).expect(201)
    report(client, "car", lat=37.05, lon=127.05)
    assert events(broker) == []
    file.write_text(json.dumps(square(128)))
    edit_sections(broker, zone, zone + LOW_SECTION)
    naru(broker, "config", "reload")
    report(client, "car", lat=37.05, lon=127.06, battery=5)
    assert open_alerts(api) == [("car", "away"), ("car", "low")]
    assert "alert low\twhen\tbattery < 20" in naru(broker, "config", "dump", broker.config_file)

    edit_sections(broker, zone, "")
    refused = run_naru(broker, "config", "reload")
    assert refused.returncode != 0 and "alert away" in refused.stdout + refused.stderr
    broker.crash_and_restart()
    report(join(broker), "car", lat=37.05, lon=127.07)
    assert "depot" in api.get("/v1/alerts").expect()["alerts"][1]["problem"]
    assert sorted(events(broker)) == [("car", "away", "raised"), ("car", "low", "raised")]


@pytest.mark.parametrize("sections, definitions, stream", [
    ("stream alerts\nretention 1h\n", {}, "alerts"),
    ("stream alerts\nrule mine\nfrom mine\nto alerts\n", {}, "naru-alerts"),
    ("stream alerts\n", {"rules/mine": {"from": "mine", "to": "alerts"}}, "naru-alerts"),
    ("stream naru-alerts\n", {}, "naru-alerts"),
])
def test_a_users_stream_keeps_its_name(start_broker, join, sections, definitions, stream):
    broker = start_broker("", SECTIONS + LOW_SECTION + sections)
    for path, body in definitions.items():
        assert broker.api("PUT", f"/v1/{path}", body)[0] == 201
    report(join(broker), "car", battery=5)
    assert broker.get("/v1/alerts")["stream"] == stream
    filled = {each["name"] for each in broker.get("/v1/streams")["streams"] if each["records"]}
    assert filled == {"telemetry", stream}


def test_a_definition_cannot_displace_the_stream_of_existing_alerts(start_broker):
    broker = start_broker(SETTINGS, SECTIONS)
    api = client_of(broker)
    api.put("/v1/alerts/low", LOW).expect(201)
    assert "is built in" in api.put("/v1/streams/alerts", {"retention": "365d"}).error(409)
    api.delete("/v1/alerts/low").expect()
    api.put("/v1/streams/alerts", {"retention": "365d"}).expect(201)
    api.put("/v1/alerts/low", LOW).expect(201)
    assert broker.get("/v1/alerts")["stream"] == "naru-alerts"


def test_a_sink_can_precede_the_first_alert_and_keeps_its_stream(start_broker, join, tmp_path):
    sink = f"sink file out\nfrom alerts\ndirectory {tmp_path}/out\n"
    broker = start_broker(SETTINGS, SECTIONS + sink)
    api = client_of(broker)
    api.put("/v1/alerts/low", LOW).expect(201)
    assert "sink out" in api.put("/v1/streams/alerts", {}).error(409)
    report(join(broker), "car", battery=5)
    broker.restart()
    wait_until(lambda: any(b"raised" in each.read_bytes()
                           for each in (tmp_path / "out").rglob("*") if each.is_file()))


@pytest.mark.unsanitized
def test_events_expire_without_an_alert_but_a_users_records_stay(start_broker, join):
    own = "stream trips\nrule mine\nfrom vehicles/#\nto trips\n"
    broker = start_broker("", SECTIONS + LOW_SECTION + own)
    client = join(broker)
    for battery in 5, 50:
        report(client, "car", battery=battery)
    assert len(events(broker)) == 2
    edit_sections(broker, LOW_SECTION + own, "")
    SteppedClock(broker).set(31 * 86400, has_ntp=True)
    broker.restart()

    def filled():
        return {each["name"] for each in broker.get("/v1/streams")["streams"] if each["records"]}

    wait_until(lambda: "alerts" not in filled(), 90, "the expiry of the events")
    assert len(broker.records("trips")) == 2


def test_open_alerts_are_paged_filtered_and_acknowledged(start_broker, join):
    broker = start_broker(SETTINGS, SECTIONS + LOW_SECTION)
    api, client = client_of(broker), join(broker)
    naru(broker, "alert", "set", "hot", "--when", "celsius > 60")
    for car in CARS:
        report(client, car, battery=5, celsius=70)
    assert open_alerts(api) == [(car, alert) for car in CARS for alert in ("hot", "low")]
    assert open_alerts(api, "device=car-03&alert=low") == [("car-03", "low")]
    desk = client_of(broker, "commander", "desk", devices="car-1*")
    assert open_alerts(desk, "alert=low") == [("car-10", "low"), ("car-11", "low")]
    assert open_alerts(desk, "device=car-03") == []
    desk.get("/v1/open-alerts?pattern=*").expect(403)
    desk.post("/v1/devices/car-03/alerts/low/acknowledge").expect(403)
    desk.post("/v1/devices/car-10/alerts/cold/acknowledge").expect(404)
    taken = desk.post("/v1/devices/car-10/alerts/low/acknowledge").expect()
    assert (taken["acknowledged_by"], taken["values"]) == ("token:desk", {"battery": 5})
    assert "uid:" in naru(broker, "alert", "ack", "car-10", "hot")
    broker.crash_and_restart()
    assert json.loads(naru(broker, "--json", "alert", "open", "--device", "car-10"))[1] == taken
    assert len(events(broker)) == 2 * len(CARS)
    naru(broker, "alert", "delete", "hot")
    wait_until(lambda: open_alerts(api, "alert=hot") == [])


def test_a_trial_gives_the_events_of_the_live_alert(start_broker, join):
    broker = start_broker(SETTINGS, f"{SECTIONS}select soc * 10 as battery\n{LOW_SECTION}")
    api, client = client_of(broker), join(broker)
    for soc in 5, 1, 1, 2, 3, 1:
        for car in CARS[:3]:
            report(client, car, soc=soc)
    api.put("/v1/devices/car-01/tags", {"tags": {"model": "van"}}).expect()

    def trial(**fields):
        return api.post("/v1/alert-trials", {"alert": {"name": "low", **LOW}, **fields})

    result = trial().expect()
    live = [json.loads(each["payload"]) for each in broker.records("alerts")]
    assert sorted(result.pop("events"), key=str) == sorted(live, key=str)
    assert result == {"stream": "telemetry", "records": 18, "samples": 18, "raised": 6,
                      "cleared": 3, "truncated": False, "unknown_fields": []}
    misspelt = {"when": "battery < 20 or battery[0] = 1", "clear": "batery > 25"}
    assert trial(alert=misspelt).expect()["unknown_fields"] == ["batery", "battery[0]"]
    assert "no sample has the field soc" in run_naru(broker, "alert", "try", "--when", "soc").stderr
    assert trial(device="car-01").expect()["raised"] == 2
    assert trial(to="2020-01-01T00:00:00Z").expect()["records"] == 0
    assert "audit" in trial(stream="audit").error(404)
    assert "nowhere" in trial(alert={"when": "in_zone('nowhere')"}).error(400)
    rows = naru(broker, "alert", "try", "--when", "tag('model') = 'van'", "--from", "-1h")
    assert [row.split("\t")[1:3] for row in rows.splitlines()] == [["car-01", "raised"]]


@pytest.mark.long
def test_a_trial_is_bounded(start_broker, join):
    broker = start_broker(SETTINGS, f"{SECTIONS}split samples\n")
    client = join(broker)
    for _ in range(2100):
        report(client, "car", samples=[{"battery": 5}, {"battery": 50}] * 50)
    result = client_of(broker).post("/v1/alert-trials", {"alert": LOW}).expect()
    assert result["truncated"] and result["samples"] <= 201_000
    assert len(result["events"]) == 1000 < result["raised"]


@pytest.mark.long
@pytest.mark.heavy  # Three nodes each load five zones of 5,000 polygons.
def test_every_node_answers_for_the_cluster(servers, join):
    with contextlib.closing(ReplicatedCluster(3, f"shards 1\n{SETTINGS}")) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        api = client_of(nodes[0])
        state = {"from": "vehicles/+/telemetry", "to": "$state", "key": "${topic[1]}"}
        api.put("/v1/rules/state", state).expect(201)
        lots = [square(number / 100, f"lot-{number}") for number in range(5000)]
        large = {"geojson": {"type": "FeatureCollection", "features": lots}}
        for number in range(5):
            api.put(f"/v1/zones/z{number}", large).expect(201)
        assert "4 MiB" in api.put("/v1/zones/z5", large).error(507)

        *others, absent = nodes
        expected = []
        for name, fault in ("first", absent.kill9), ("second", lambda: wipe(absent)):
            fault()
            await_leaders(others)
            api.put(f"/v1/alerts/{name}", {"when": f"{name} = 1"}).expect(201)
            client = join(nodes[0])
            for car in CARS:
                report(client, car, **{name: 1})
                expected.append((car, name, "raised"))
            absent.start()
            await_settled(nodes)
        assert len(absent.get("/v1/zones")["zones"]) == 5
        for node in nodes:
            desk = client_of(node, "commander", devices="car-0*")
            assert open_alerts(desk, "alert=first") == [(car, "first") for car in CARS[:10]]
            result = client_of(node).post("/v1/alert-trials", {"alert": {"when": "first = 1"}})
            assert sorted(each["device"] for each in result.expect()["events"]) == CARS
        for car in CARS:
            taken = api.post(f"/v1/devices/{car}/alerts/first/acknowledge").expect()
            assert taken["acknowledged_by"].startswith("token:")
        assert sorted(events(absent)) == sorted(expected)

        edit_sections(absent, DEFAULT_SECTIONS, DEFAULT_SECTIONS + LOW_SECTION)
        naru(absent, "config", "reload")
        wait_until(lambda: "alert low" in json.dumps(nodes[0].status()["problems"]), 30)
