"""A trial and the counters show what a rule makes of a message, and what it leaves out."""
import base64
import datetime
import gzip
import json

import pytest

from http_api import client_of, run_naru, with_api

BROKER_SETTINGS = with_api("max_api_request_rate 0")
BROKER_SECTIONS = """
rule batch
from t
compression auto
split samples
each_where speed >= 0
time at
time_zone Asia/Seoul
position y, x
to $state
"""
BATCH_RULE = dict(line.split(" ", 1) for line in BROKER_SECTIONS.splitlines()[2:])
BATCH = gzip.compress(json.dumps({"samples": [
    {"at": "2024-05-01 09:00:02", "speed": 0, "y": 0, "x": 0},
    {"at": "2024-05-01 09:00:03", "speed": -1, "y": 1, "x": 1},
    {"at": "2024-05-01 09:00:01", "speed": 30, "y": 37.5, "x": 127.25}]}).encode())


def millis(utc):
    return round(datetime.datetime.fromisoformat(utc + "+00:00").timestamp() * 1000)


@pytest.fixture
def attempt(broker):
    api = client_of(broker)
    return lambda rule, **sample: api.post(
        "/v1/rules/batch/test",
        {"rule": {"from": "t", "to": "$state", **rule}, "topic": "t", **sample})


def test_each_form_of_trial_shows_the_state_that_the_broker_makes(broker, attempt, join, tmp_path):
    verdict = attempt(BATCH_RULE, payload_hex=BATCH.hex(" ")).expect()
    assert [json.loads(each)["speed"] for each in verdict["records"]] == [30, 0]
    assert verdict["position"] == {"lat": 37.5, "lon": 127.25, "at": millis("2024-05-01 00:00:01")}
    wrapped = base64.encodebytes(BATCH).decode()
    assert attempt(BATCH_RULE, payload_base64=wrapped).expect() == verdict

    (tmp_path / "batch").write_bytes(BATCH)
    trial = "rule", "test", "-c", broker.config_file, "-t", "t"
    for form in (("-f", tmp_path / "batch"), ("--hex", "-m", BATCH.hex()),
                 ("--base64", "-m", wrapped)):
        assert json.loads(run_naru(broker, "--json", *trial, *form).stdout) == [verdict]
    assert run_naru(broker, *trial, *form).stdout.endswith("\tposition\t37.5, 127.25\n")
    assert "hexadecimal" in run_naru(broker, *trial, "--hex", "-m", "abc").stderr

    join(broker, client_id="tester").publish("t", BATCH, 1)
    assert broker.get("/v1/devices/tester/state")["reported"] == verdict["state"]
    assert [each["position"] for each in broker.get("/v1/devices")["devices"]] == [
        verdict["position"]]


def test_a_trial_says_what_is_left_out(attempt):
    for rule, payload, field, text in (
            ({}, "online", "skipped", "not a JSON object"), ({}, "", "skipped", "empty"),
            ({}, {}, "skipped", "no values"), ({"where": "a > 1"}, {"a": 1}, "skipped", "'where'"),
            (BATCH_RULE, {"samples": [{"speed": -1}]}, "skipped", "no element of 'samples'"),
            ({"select": "a * 2 as a, b"}, {"a": "x", "b": 1}, "odd_field", "not a number"),
            ({}, "{oops", "stream", "dead-letter")):
        assert text in attempt(rule, payload=payload).expect()[field]
    assert "only one" in attempt({}, payload="a", payload_hex="61").error(400)
    assert "hexadecimal" in attempt({}, payload_hex="6").error(400)
    assert "base64" in attempt({}, payload_base64="?").error(400)


def test_time_zones(attempt):
    for zone, local, utc in (
            ("-03:30", "2024-01-01 00:00:00.250", "2024-01-01 03:30:00.250"),
            ("Europe/Berlin", "2024-01-01 12:00:00", "2024-01-01 11:00:00"),
            ("Europe/Berlin", "2024-07-01 12:00:00", "2024-07-01 10:00:00"),
            ("Europe/Berlin", "2024-07-01T12:00:00Z", "2024-07-01 12:00:00"),
            # The first does not exist. The second occurs twice, and the later one is closer to now.
            ("Europe/Berlin", "2024-03-31 02:30:00", "2024-03-31 01:30:00"),
            ("Europe/Berlin", "2024-10-27 02:30:00", "2024-10-27 01:30:00")):
        tried = attempt({"time": "t", "time_zone": zone}, payload={"t": local, "lat": 1, "lon": 2})
        assert tried.expect()["position"]["at"] == millis(utc)
    for zone in "/UTC", "Asia/../UTC", "Asia//Seoul", "file:UTC", "localtime", "+25:00":
        assert "expected a name" in attempt({"time_zone": zone}).error(400)
    for zone in "Asia", "Asia/Atlantis":
        assert "unknown time zone" in attempt({"time_zone": zone}).error(400)


def test_what_rules_leave_out_is_counted(start_broker, join, tmp_path):
    (tmp_path / "cars.csv").write_text("vin,plate\nA7,12-34\n")
    broker = start_broker("", "rule plain\nfrom plain\ntime t\nto $state\n"
                          f"rule joined\nfrom joined\nlookup {tmp_path}/cars.csv\nto $state\n"
                          "select vin, lookup('plate') as plate, speed * 2 as twice\n")
    car = join(broker)
    for payload in '{"t": 1700000009, "a": 1}', '{"t": 1700000001, "a": 2}', "{}", "online":
        car.publish("plain", payload, 1)
    odd = '{"vin": "B8", "speed": "fast"}'
    car.publish("joined", odd, 1)

    rows = run_naru(broker, "rule", "list").stdout.splitlines()
    assert [row.split("\t")[8] for row in rows] == [
        "skipped=1 odd_fields=1", "lookup_misses=1 odd_fields=1"]
    assert "lookup_misses\t1\n" in run_naru(broker, "rule", "stat", "joined").stdout
    metrics = run_naru(broker, "metrics").stdout.splitlines()
    for reason in "too_old", "no_values", "not_object":
        assert f'naru_ignored_reports_total{{reason="{reason}"}} 1' in metrics
    for name, rule in ("skipped", "plain"), ("lookup_misses", "joined"), ("odd_fields", "joined"):
        assert f'naru_rule_{name}_total{{rule="{rule}"}} 1' in metrics
    trial = run_naru(broker, "rule", "test", "-c", broker.config_file, "-t", "joined", "-m", odd)
    assert "no row whose 'vin' is 'B8'" in trial.stdout
