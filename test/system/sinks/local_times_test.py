"""Every reader of a stream takes a time without a zone for the same moment."""

import csv
import json

import pytest

from kafka_checks import await_drained
from sink_destinations import STREAM, dead_letters, sections

NOON = 1_768_478_400_000  # 2026-01-15T12:00Z
STATE = "\nrule {}\nfrom report/+\nto $state\nkey ${{topic[1]}}\ntime ts\ntime_zone {}\n"
TWO_ZONES = (STATE.format("west", "-05:00") + "where region = 'west'\n"
             + STATE.format("east", "+09:00") + "where region = 'east'\n")
RULES = {
    "state": STREAM + STATE.format("east", "+09:00"),
    "stream": STREAM + "time_zone +09:00\n",
    "where": STREAM + TWO_ZONES,
    "select": STREAM + "select ts, n, region\n" + TWO_ZONES,
    "same_zone": STREAM + "select ts, n\n" + TWO_ZONES.replace("-05:00", "+09:00"),
}
SPELLINGS = ["2026-01-15 21:00:00", "20260115210001", "2026-01-15T12:00:02Z", NOON + 3000,
             str(NOON // 1000 + 4)]
TIMES = [NOON + 1000 * n for n in range(len(SPELLINGS))]


def report(client) -> None:
    for n, time in enumerate(SPELLINGS):
        client.publish("report/a", json.dumps({"ts": time, "n": n, "region": "east"}), 1)


@pytest.mark.parametrize("rules", RULES)
def test_points_have_the_times_of_the_history(rules: str, destination, start_broker, join) -> None:
    database = destination("influxdb")
    broker = start_broker("", database.sections("fields n\ntime ${ts}", RULES[rules]))
    report(join(broker))
    await_drained(broker)
    history = broker.get("/v1/devices/a/history?stream=reports&signals=n")["signals"]["n"]
    assert [at for at, _ in history] == TIMES
    assert [point["time"] // 10**6 for point in database.points()] == TIMES


@pytest.mark.parametrize("west", ["= 'west'", "!= 'east'"])
def test_a_time_is_unreadable_if_select_hides_its_zone(west: str, destination, start_broker,
                                                       join) -> None:
    database = destination("influxdb")
    rules = STREAM + "select ts, n\n" + TWO_ZONES.replace("= 'west'", west)
    broker = start_broker("", database.sections("fields n\ntime ${ts}", rules))
    report(join(broker))
    await_drained(broker)
    assert [point["time"] // 10**6 for point in database.points()] == TIMES[2:]
    assert [letter["payload"]["n"] for letter in dead_letters(broker, 2)] == [0, 1]


def test_a_timestamp_column_has_the_zone(destination, start_broker, join) -> None:
    database = destination("postgres")
    lines = "table reports\ncolumns ts\ncolumn_types ts timestamp"
    broker = start_broker("", database.sections(lines, RULES["state"]))
    report(join(broker))
    await_drained(broker)
    rows = database.rows("select extract(epoch from ts) * 1000 as at from reports order by 1")
    assert [row["at"] for row in rows] == TIMES


def test_an_expression_of_a_sink_has_the_zone(start_broker, join, tmp_path) -> None:
    lines = f"directory {tmp_path}/files\nformat csv\ncolumns hour(ts) as utc"
    broker = start_broker("", sections("file", lines, RULES["state"]))
    report(join(broker))
    await_drained(broker)
    texts = [file.read_text() for file in (tmp_path / "files").rglob("*.csv*")]
    assert {row["utc"] for text in texts for row in csv.DictReader(text.splitlines())} == {"12"}


def test_an_erasure_finds_local_times(start_broker, join) -> None:
    broker = start_broker("", RULES["stream"])
    report(join(broker))
    assert broker.api("DELETE", f"/v1/devices/a?from={NOON}&to={NOON + 2500}")[0] == 200
    assert [json.loads(each["payload"])["n"] for each in broker.records("reports")] == [3, 4]
