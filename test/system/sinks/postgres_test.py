"""`sink postgres` against PostgreSQL."""

import json

import pytest

from kafka_checks import await_drained, await_state, send, sink
from narud_server import ids_of_shard, wait_until
from sink_destinations import STREAM, check_sink, dead_letters

ALWAYS_BURY = "refused_record always_dead_letter"
HOSTILE = "'); drop table reports; --\t\\N\\.\r\n\\.\n서울"


def test_a_created_table_has_typed_columns_and_text_stays_text(destination, start_broker, join):
    database = destination("postgres")
    database.run('create schema "Fleet"')
    broker = start_broker(
        "",
        database.sections("""table Fleet.my "reports"
        columns speed, at, name, door, open
        column_types speed double, at timestamp, door json, open boolean"""),
    )
    car = join(broker, client_id="o'brien\\")
    car.publish(
        "report/a",
        json.dumps(
            {
                "speed": 1.5,
                "at": 1795338000250,
                "name": HOSTILE,
                "door": {"a": HOSTILE},
                "open": True,
            }
        ),
        1,
    )
    for payload in '{"speed":"fast"}', HOSTILE, b"\xff":
        car.publish("report/a", payload, 1)
    await_drained(broker)
    rows = database.rows(
        'select *, extract(epoch from at) * 1000 as millis from "Fleet"."my '
        '""reports""" order by "offset"'
    )
    assert [
        rows[0][name]
        for name in ("speed", "millis", "name", "door", "open", "client_id", "payload")
    ] == [1.5, 1795338000250, HOSTILE, {"a": HOSTILE}, True, "o'brien\\", None]
    assert [(row["speed"], row["payload"], row["payload_base64"]) for row in rows[1:]] == [
        (None, {"speed": "fast"}, None),
        (None, HOSTILE, None),
        (None, None, "/w=="),
    ]
    assert database.server.password not in json.dumps(sink(broker)) + broker.log()


def test_rows_that_an_own_table_rejects_become_dead_letters(destination, start_broker, join):
    database = destination("postgres")
    database.run(
        "create table speeds (key text, n int check (n <> 13), note text, extra int default 7)"
    )
    stream = STREAM + "split samples\n"
    broker = start_broker("", database.sections("table speeds\ncolumns n, note", stream))
    car = join(broker)
    for samples in (
        [{"n": 1}, {"n": 2}],
        [{"n": 12}, {"n": 13}],
        [{"n": "x"}],
        [{"n": 3, "note": "\0"}],
        [{"n": 4}],
    ):
        car.publish("report/a", json.dumps({"samples": samples}), 1)
    letters = dead_letters(broker, 3)
    await_drained(broker)
    assert all("PostgreSQL error 2" in str(letter) for letter in letters)
    assert database.rows("select key, n, extra from speeds order by n") == [
        {"key": "a", "n": n, "extra": 7} for n in (1, 2, 4)
    ]


def test_a_rejected_row_is_stored_once_when_it_fits(destination, start_broker, join):
    database = destination("postgres")
    database.run(
        "create table reports (key text, payload jsonb constraint no_five check "
        "(payload->>'n' <> '5'))"
    )
    broker = start_broker("", database.sections("refused_record stall"))
    send(join(broker), "a", range(10))
    assert "no_five" in await_state(broker, "stalled")["last_error"]
    broker.crash_and_restart()
    database.run("alter table reports drop constraint no_five")
    await_drained(broker)
    assert sorted(database.arrived()) == [("a", n) for n in range(10)]


def test_a_dropped_column_stalls_the_sink_until_it_is_back(destination, start_broker, join):
    database = destination("postgres")
    broker = start_broker("", database.sections("columns n"))
    await_state(broker, "delivering")
    database.run("alter table reports drop column n")
    send(join(broker), "a", range(2))
    wait_until(lambda: 'has no column "n"' in sink(broker)["last_error"])
    database.run("alter table reports add column n int")
    await_drained(broker)
    assert database.rows("select n from reports order by n") == [{"n": 0}, {"n": 1}]


def test_the_test_names_what_is_wrong(destination, start_broker):
    database = destination("postgres")
    database.server.run("create table others (payload jsonb)", database.name)
    text = database.sections()
    assert check_sink(start_broker("", text))[0] == 0
    for ours, wrong, words in (
        (database.server.password, "wrong-pw", "password authentication failed"),
        ("table reports", "table others", "permission denied for table others"),
        ("table reports", "table nowhere.reports", "cannot create"),
    ):
        code, detail = check_sink(start_broker("", text.replace(ours, wrong)))
        assert code == 1 and words in detail and "wrong-pw" not in detail


def test_a_lane_has_one_mark_whatever_shard_or_run_received_a_record(
    destination, start_broker, join
):
    database = destination("postgres")
    broker = start_broker("shards 2", database.sections())
    for _ in range(2):
        for shard in 0, 1:
            send(join(broker, client_id=ids_of_shard(shard, 1)[0]), "a", range(1))
        await_drained(broker)
        broker.restart()
    assert len(database.arrived()) == 4 and len(database.rows("select * from naru_offsets")) == 1


def test_row_level_security_applies_to_each_row(destination, start_broker, join):
    database = destination("postgres")
    database.run("""
        create table reports (key text, received_at timestamptz, n int, note text, payload jsonb);
        alter table reports enable row level security, force row level security;
        create policy own on reports for insert with check (key = 'a')""")
    broker = start_broker("", database.sections("columns n, note", STREAM + "split samples\n"))
    assert check_sink(broker)[0] == 0
    many = [{"n": n, "note": HOSTILE if n % 2 else None} for n in range(2_500)]  # Two statements.
    for key, samples in ("b", [{"n": 1}]), ("a", [{"note": "x\0"}]), ("a", many):
        join(broker).publish(f"report/{key}", json.dumps({"samples": samples}), 1)
    letters = str(dead_letters(broker, 2))
    assert "row-level security" in letters and "zero byte" in letters
    await_drained(broker)
    assert database.rows("select n, note from reports order by n") == many
    database.run(f"revoke insert on reports from {database.name}")
    assert "permission denied" in check_sink(broker)[1]


def test_json_from_firmware_is_repaired_without_columns(destination, start_broker, join):
    database = destination("postgres")
    broker = start_broker("", database.sections())
    car = join(broker)
    for payload in '{"n":1}\0', '\ufeff{"n":2}', '{"n":nan}', "nan", "1\0":
        car.publish("report/a", payload, 1)
    await_drained(broker)
    rows = database.rows('select * from reports order by "offset"')
    stored = [row["payload"] or row["payload_base64"] for row in rows]
    assert stored == [{"n": 1}, {"n": 2}, {"n": None}, "nan", "MQA="]


def test_an_own_table_gets_times_in_the_rules_zone(destination, start_broker, join) -> None:
    database = destination("postgres")
    database.run("create table reports (n int, ts timestamptz, day date)")
    rules = STREAM + "time_zone +01:00\n"
    broker = start_broker("", database.sections(f"columns n, ts, day\n{ALWAYS_BURY}", rules))
    car = join(broker)
    times = ["2026-11-05 09:00", "05.11.2026 09:00", 1793865600, "2026-11-05 09:00:00.000250",
             "05/11/2026 09:00"]
    for n, time in enumerate(times):
        car.publish("report/a", json.dumps({"n": float(n), "ts": time, "day": "05.11.2026"}), 1)
    await_drained(broker)
    rows = database.rows("select extract(epoch from ts) as at, day from reports order by n")
    assert [row["at"] for row in rows] == [1793865600] * 3 + [1793865600.00025]
    assert {row["day"] for row in rows} == {"2026-11-05"}
    assert "ts is not a valid time" in str(dead_letters(broker, 1))


def deliver(broker, join, *payloads: object) -> None:
    car = join(broker)
    for payload in payloads:
        car.publish("report/a", json.dumps(payload), 1)
    await_drained(broker)


@pytest.mark.parametrize("kind, stored", [("", [1, 2, 3, 4]), ("deferrable", [1, 2, 4])])
def test_a_repeated_sample_costs_no_other(kind, stored, destination, start_broker, join) -> None:
    database = destination("postgres")
    database.run(f"create table reports (n int unique {kind})")
    broker = start_broker("", database.sections("columns n", STREAM + "split samples\n"))
    deliver(broker, join, *({"samples": [{"n": n} for n in b]} for b in ([1, 2], [2, 3], [4])))
    assert [row["n"] for row in database.rows("select n from reports order by n")] == stored
    assert "23505" in str(dead_letters(broker, 1))


def test_altered_columns_count_at_once(destination, start_broker, join) -> None:
    database = destination("postgres")
    database.run("create table reports (day text, n int)")
    broker = start_broker("", database.sections("columns day, n\ncolumn_types n int64"))
    deliver(broker, join, {"n": 1})
    database.run("alter table reports alter day type date using null")
    deliver(broker, join, {"n": 2, "day": "05.11.2026"})
    database.run("alter table reports add payload jsonb")
    deliver(broker, join, {"n": "x"})
    assert database.rows("select day, payload from reports order by n")[1:] == [
        {"day": "2026-11-05", "payload": None}, {"day": None, "payload": {"n": "x"}}]


def test_an_integer_may_have_an_exponent(destination, start_broker, join) -> None:
    database = destination("postgres")
    database.run("create table reports (n int)")
    deliver(start_broker("", database.sections("columns n")), join, {"n": "1e-1"}, {"n": "1e+05"})
    assert database.rows("select n from reports") == [{"n": 100_000}]
