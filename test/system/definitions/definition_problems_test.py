"""Stored definitions that a node cannot load, and the cost of changing a definition."""
import json
import shutil

from cluster_actions import metric
from narud_server import wait_until

RULE = {"from": "logs/+", "select": "parse_time(at) as t", "time_zone": "US/Pacific", "to": "logs"}
REPORT = json.dumps({"at": "2026-07-01 12:00:00"})
SQUARE = {"type": "Polygon", "coordinates": [[[0, 0], [1, 0], [1, 1], [0, 1], [0, 0]]]}


def put(broker, path, body):
    status, answer = broker.api("PUT", f"/v1/{path}", body)
    assert status in (200, 201), answer


def test_a_rule_without_its_time_zone_makes_dead_letters(start_broker, join, tmp_path, monkeypatch):
    installed, removed = tmp_path / "US", tmp_path / "removed"
    installed.mkdir()
    shutil.copyfile("/usr/share/zoneinfo/America/Los_Angeles", installed / "Pacific")
    monkeypatch.setenv("TZDIR", str(tmp_path))
    broker = start_broker("", "stream logs\n")
    put(broker, "rules/logs", RULE)
    assert join(broker).publish("logs/car", REPORT, 1).code < 0x80

    remedies = [lambda: broker.api("POST", "/v1/config/reload"),
                lambda: put(broker, "rules/logs", RULE)]
    for stored, remedy in enumerate(remedies, 1):
        installed.rename(removed)
        broker.restart()
        assert join(broker).publish("logs/car", REPORT, 1).code < 0x80
        assert len(broker.records("logs")) == stored
        assert "US/Pacific" in broker.records("dead-letter")[-1]["note_text"]
        [problem] = broker.status()["problems"]
        assert "rule logs" in problem and "naru config reload" in problem
        assert broker.get("/v1/rules")["rules"][0]["problem"] == problem
        assert broker.get("/v1/rules/logs")["problem"] == problem

        removed.rename(installed)
        remedy()
        assert broker.status()["health"] == "green"
        assert broker.api("POST", "/v1/streams/dead-letter/redrive")[1]["taken"] == 1
        payloads = [each["payload"] for each in broker.records("logs")]
        assert payloads == payloads[:1] * (stored + 1)


def test_an_alert_beyond_the_limit_stays_listed_and_open(start_broker, join):
    state_rule = "rule state\nfrom cars/+\nkey ${topic[1]}\nto $state\n"
    broker = start_broker("", state_rule)

    def events():
        return [json.loads(each["payload"])["event"] for each in broker.records("alerts")]

    put(broker, "alerts/low", {"when": "battery < 20"})
    join(broker).publish("cars/car", '{"battery": 5}', 1)
    wait_until(lambda: events() == ["raised"])
    broker.sections += "".join(f"alert a{n}\nwhen speed > {n}\n" for n in range(256))
    broker.restart()
    join(broker).publish("cars/car", '{"battery": 4}', 1)
    assert "more than 256" in broker.get("/v1/alerts")["alerts"][-1]["problem"]
    assert broker.status()["health"] == "red"

    broker.sections = state_rule
    broker.restart()
    join(broker).publish("cars/car", '{"battery": 50}', 1)
    wait_until(lambda: events() == ["raised", "cleared"])
    assert "definition_changed" not in broker.records("alerts")[-1]["payload"]


def test_a_zone_writes_as_much_with_many_zones_as_with_few(start_broker):
    broker = start_broker()

    def bytes_to_define(numbers):
        before = metric(broker, "naru_commit_bytes_total")
        for number in numbers:
            put(broker, f"zones/z{number}", {"geojson": SQUARE})
        return metric(broker, "naru_commit_bytes_total") - before

    first, _, last = (bytes_to_define(range(start, start + 40)) for start in (100, 140, 180))
    assert last < 1.5 * first
    assert broker.api("DELETE", "/v1/zones/z100")[0] == 200
    broker.crash_and_restart()
    assert [each["name"] for each in broker.get("/v1/zones")["zones"]] == [
        f"z{number}" for number in range(101, 220)]
