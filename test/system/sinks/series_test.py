"""`sink influxdb` and `sink opentsdb` against InfluxDB, which has both inputs."""

import itertools
import json
import re

import pytest

from kafka_checks import await_drained, send, sink
from narud_server import wait_until
from raw_mqtt import publish_packet
from scripted_http import Response
from sink_destinations import STREAM, check_sink, dead_letters, sections


def publish_all(client, payloads):
    for payload in payloads:
        client.publish("report/a", payload if isinstance(payload, str) else json.dumps(payload), 1)


def test_points_come_from_templates_and_text_stays_text(destination, start_broker, join):
    database = destination("influxdb")
    broker = start_broker(
        "",
        database.sections("""
        measurement ${type}
        tag car ${device_no}
        tag zone ${zone}
        fields speed, position, note, open, list, 1 as time
        time ${at}"""),
    )
    note = 'a" 1\nevil x=1\\'
    publish_all(
        join(broker),
        [
            {
                "type": "a b,c",
                "device_no": 'x=1,y="2 서울',
                "at": 1795338000,
                "speed": 1,
                "note": note,
                "position": {"lat": 37.5, "a b": None},
                "open": True,
                "list": [1, "2"],
            },
            {
                "type": "a b,c",
                "device_no": 7,
                "zone": "z",
                "at": "2026-11-22T09:00:01.5Z",
                "speed": 1.5,
            },
        ],
    )
    await_drained(broker)
    points = [
        {name: value for name, value in point.items() if value is not None}
        for point in database.points()
    ]
    assert points == [
        {
            "measurement": "a b,c",
            "time": 1795338000 * 10**9,
            "car": 'x=1,y="2 서울',
            "speed": 1,
            "position.lat": 37.5,
            "note": note.replace("\n", "\\n"),
            "open": True,
            "list": '[1, "2"]',
            "time_": 1,
        },
        {
            "measurement": "a b,c",
            "time": 1795338001500 * 10**6,
            "car": "7",
            "zone": "z",
            "speed": 1.5,
            "time_": 1,
        },
    ]


def test_what_line_protocol_cannot_hold_becomes_a_dead_letter(destination, start_broker, join):
    database = destination("influxdb")
    broker = start_broker(
        "",
        database.sections("""
        measurement ${type}
        tag car ${car}
        fields v
        time ${at}
        connections 1"""),
    )
    bad = [
        {"type": "m", "v": "a string in a float field"},
        {"type": "#m", "v": 1},
        {"type": "m", "car": "x\\", "v": 1},
        {"type": "m", "car": "x\nevil v=1", "v": 1},
        {"type": "m"},
        {"v": 1},
        {"type": "m", "v": 1, "at": "soon"},
        "no json",
        '{"type":"m","v":1e999}',
    ]
    publish_all(join(broker), [{"type": "m", "v": 1}, *bad, {"type": "m", "v": 2}])
    assert "field type conflict" in str(dead_letters(broker, len(bad)))
    await_drained(broker)
    assert sink(broker)["dead_letters"] == len(bad)
    assert sorted((point["measurement"], point["v"]) for point in database.points()) == [
        ("m", 1),
        ("m", 2),
    ]


FLEET = [f"car{number}" for number in range(12)]
COLUMN_LIMIT = "Update to schema would exceed number of columns"
SHARD_SECONDS = 7 * 86_400


def report(broker, join, keys, week=0, **fields):
    client = join(broker)
    for key in keys:
        payload = {"at": 1795338000 + week * SHARD_SECONDS, **fields}
        client.publish(f"report/{key}", json.dumps(payload), 1)
    await_drained(broker)


def values_of(database, field):
    return [point[field] for point in database.points(f'select "{field}" from reports')]


@pytest.mark.parametrize("usual, odd, restarts", [(1, "fast", False), ("P", 0, True)])
def test_one_device_does_not_set_the_type_in_a_new_shard(
    destination, start_broker, join, usual, odd, restarts
):
    database = destination("influxdb")
    broker = start_broker("", database.sections("time ${at}\nrefused_record always_dead_letter"))
    report(broker, join, FLEET, **{"a b": usual})
    if restarts:
        broker.kill9()
        broker.start()
    report(broker, join, ["odd"], 1, **{"a b": odd})
    report(broker, join, FLEET, 1, **{"a b": usual})
    assert values_of(database, "a b") == [usual] * 2 * len(FLEET)
    letters = broker.records("dead-letter")
    assert len(letters) + len(values_of(database, "a b__float")) == 1


def test_a_placeholder_does_not_set_the_type_of_a_new_field(destination, start_broker, join):
    database = destination("influxdb")
    broker = start_broker("", database.sections("time ${at}"))
    report(broker, join, ["odd"], speed="N/A", gear="P", zip="01234")
    report(broker, join, FLEET, speed=1, gear="n/a")
    assert values_of(database, "speed") == [1] * len(FLEET)
    assert values_of(database, "speed__string") == ["N/A"]
    assert sorted(values_of(database, "gear")) == ["P"] + ["n/a"] * len(FLEET)
    assert values_of(database, "zip") == ["01234"]


@pytest.mark.parametrize("may_read", [True, False])
def test_a_shard_with_an_odd_type_loses_no_point(destination, start_broker, join, may_read):
    database = destination("influxdb")
    database.front.script = lambda request: (
        database.serve(request) if may_read or request.method == "POST" else Response(403)
    )
    broker = start_broker("", database.sections("time ${at}"))
    report(broker, join, ["odd"], speed="fast")
    report(broker, join, FLEET[:1], speed=1)
    report(broker, join, FLEET[1:], speed=1)
    report(broker, join, ["odd"], 1, speed="again")
    report(broker, join, FLEET, 1, speed=2)
    assert values_of(database, "speed__string") == ["again"]
    wait_until(lambda: re.search("sink_field_outvoted.*speed__float", broker.log()))
    assert values_of(database, "speed__float") == [1] * len(FLEET)
    assert values_of(database, "speed") == [2] * len(FLEET)
    assert sink(broker)["dead_letters"] == 0


def influxdb_3(destination):
    """InfluxDB 1 parses and stores the lines, behind the ping of version 3."""
    database = destination("influxdb")
    ping = Response(200, {"version": "3.4.0"})
    database.front.script = lambda request: (
        ping if request.target == "/ping" else database.serve(request)
    )
    return database


@pytest.mark.parametrize("version, writes", [(1, 2), (3, 1)])
def test_outvoted_fields_cost_no_request_each_and_survive_a_restart(
    destination, start_broker, join, version, writes
):
    database = influxdb_3(destination) if version == 3 else destination("influxdb")
    broker = start_broker("", database.sections("time ${at}"))
    usual = dict.fromkeys("abcdef", "P")
    report(broker, join, ["odd"], **dict.fromkeys(usual, True))
    report(broker, join, FLEET, **usual)
    database.front.requests.clear()
    report(broker, join, ["next"], **usual)
    assert sum(map(database.is_write, database.front.requests)) == writes
    broker.kill9()
    broker.start()
    report(broker, join, ["last"], **usual)
    assert values_of(database, "f__string") == ["P"] * (len(FLEET) + 2)


def test_one_device_does_not_use_up_the_columns_of_influxdb_3(destination, start_broker, join):
    database = influxdb_3(destination)
    broker = start_broker("", database.sections())
    report(broker, join, ["odd"], **{f"f{n}": n for n in range(600)}, **{"a b": 'x"y'})
    (point,) = database.points()
    folded = ",".join(f"f{n}={n}" for n in range(374, 600))
    assert (point["f373"], point["naru_overflow"]) == (373, folded + r',a\ b="x\"y"')
    wait_until(lambda: re.search("sink_share_exceeded.*f374", broker.log()))
    broker.kill9()
    broker.start()
    report(broker, join, ["odd"], **{f"g{n}": n for n in range(600)})
    report(broker, join, FLEET, speed=1)
    assert values_of(database, "speed") == [1] * len(FLEET)
    assert len(database.points("show field keys")) < 400


@pytest.mark.parametrize("version", [1, 3])
def test_a_gateway_keeps_its_many_fields(destination, start_broker, join, version):
    database = influxdb_3(destination) if version == 3 else destination("influxdb")
    fields = {f"f{n}": n for n in range(480)}
    if version == 3:
        line = "reports " + ",".join(f"{name}=0" for name in fields)
        database.server.request("POST", f"/write?db={database.name}", line.encode())
    report(start_broker("", database.sections()), join, ["gateway"], **fields)
    assert 479 in values_of(database, "f479") and not values_of(database, "naru_overflow")


def test_one_device_does_not_use_up_the_tables_of_influxdb_3(destination, start_broker, join):
    database = influxdb_3(destination)
    tables = [{"name": f"old{n}", "values": [["v", "float"]]} for n in range(1980)]
    serve = database.front.script
    database.front.script = lambda request: (
        Response(200, {"results": [{"series": tables}]})
        if request.target.startswith("/query")
        else serve(request)
    )
    broker = start_broker("", database.sections("measurement ${type}\nfields v\ntime ${at}"))
    publish_all(join(broker), [{"type": f"t ={n}", "v": n, "at": 1795338000} for n in range(30)])
    await_drained(broker)
    report(broker, join, FLEET, type="reports", v=1)
    assert values_of(database, "v") == [1] * len(FLEET)
    assert {
        point["naru_measurement"]: point["naru_overflow"]
        for point in database.points("select * from naru_overflow")
    } == {f"t ={n}": f"v={n}" for n in range(2, 30)}


@pytest.mark.parametrize("options", ["", "org o"])
def test_influxdb_3_names_its_bad_lines_without_halving(scripted, start_broker, join, options):
    """The responses are those of influxdb3_server/src/http.rs."""
    stored = []

    def script(request):
        lines = request.body.decode().splitlines()
        bad = [
            {"line_number": number, "error_message": COLUMN_LIMIT}
            for number, line in enumerate(lines, 1)
            if "key=odd" in line
        ]
        if not bad:
            stored.extend(lines)
            return Response(204)
        if request.target.startswith("/api/v3/write_lp?db=d&precision=nanosecond"):
            return Response(422, {"error": "partial write of line protocol occurred", "data": bad})
        if request.target.startswith("/api/v2/"):
            return Response(400, {"code": "invalid", "message": "write buffer error: parsing"})
        return Response(400, {"error": "parsing failed for write_lp endpoint", "data": bad[0]})

    server = scripted(script)
    keys = ["odd1", *FLEET, "odd2", "last"]
    batch = f"connections 1\nbatch_wait 60s\nbatch_records {len(keys)}"
    broker = start_broker(
        "", sections("influxdb", f"url {server.url}\ndatabase d\n{batch}\n{options}")
    )
    report(broker, join, keys)
    assert len(stored) == len(keys) - 2 and COLUMN_LIMIT in str(dead_letters(broker, 2))
    assert sum(request.method == "POST" for request in server.requests) == 3


def test_records_of_one_millisecond_do_not_overwrite_each_other(destination, start_broker, join):
    database = destination("influxdb")
    broker = start_broker("", database.sections("", STREAM + "split samples\n"))
    car = join(broker)
    numbers = itertools.count()
    packets = [
        publish_packet(
            "report/a", json.dumps({"samples": [{"n": next(numbers)} for _ in range(size)]})
        )
        for size in [3, 2, 1, 1, 60, 59, 30] * 10
    ]
    car.send(b"".join(packets))
    count = next(numbers)
    wait_until(lambda: sink(broker)["delivered"] == count, 60)
    assert sorted(database.arrived()) == [("a", n) for n in range(count)]


def test_a_missing_database_is_named(service, start_broker):
    broker = start_broker("", sections("influxdb", f"url {service('influxdb').url}\ndatabase none"))
    code, detail = check_sink(broker)
    assert code == 1 and "database not found" in detail


def test_influxdb_2_gets_its_own_path_and_token(scripted, start_broker, join):
    server = scripted(lambda _: Response(204))
    broker = start_broker(
        "", sections("influxdb", f"url {server.url}/\ndatabase a&b\norg my org\ntoken t0ken==")
    )
    send(join(broker), "a", range(1))
    await_drained(broker)
    assert server.requests[-1].target == "/api/v2/write?bucket=a%26b&org=my%20org"
    assert server.requests[-1].headers["Authorization"] == "Token t0ken=="


def test_opentsdb_gets_a_data_point_for_each_number(destination, start_broker, join):
    metric = destination("opentsdb")
    broker = start_broker("", metric.sections('tag car ${car}\nfields speed, "on", text, at'))
    publish_all(
        join(broker),
        [
            {"n": 1, "car": 'a:"b', "speed": 1.5, "on": True, "text": "x", "at": {"l t": 3}},
            {"n": 2, "car": "a", "text": "x"},
            {"n": 3, "speed": 1},
        ],
    )
    letters = dead_letters(broker, 2)
    await_drained(broker)
    assert "no number" in str(letters[0]) and "at least one tag" in str(letters[1])
    assert metric.front.requests[0].target == "/api/put?details&sync"
    assert [tuple(point.values()) for point in metric.points()] == [
        (f"{metric.name}.{name}", 1800000001 * 10**9, "a_3A_22b", value)
        for name, value in (("at.l_20t", 3), ("on", 1), ("speed", 1.5))
    ]


def test_opentsdb_tells_its_own_faults_from_a_points(scripted, start_broker, join):
    errors = ["Storage exception: down", "Write timedout", "Please throttle", "Timeout exception"]
    stored = []

    def script(request):
        values = [point["value"] for point in request.json()]
        if not errors and 2 not in values:
            stored.extend(values)
            return Response(200, {"success": len(values), "failed": 0, "errors": []})
        error = errors.pop() if errors else "Unknown metric"
        body = {"success": len(values) - 1, "failed": 1, "errors": [{"error": error}]}
        status = 200 if error.startswith("Storage") else 400  # As in PutDataPointRpc.java.
        return Response(status, json.dumps(body, separators=(",", ":")))

    broker = start_broker("", sections("opentsdb", f"url {scripted(script).url}"))
    send(join(broker), "a", range(4))
    await_drained(broker)
    assert stored == [0, 1, 3]
    assert [letter["payload"] for letter in dead_letters(broker, 1)] == [{"n": 2}]


def test_opentsdb_keeps_the_records_of_one_millisecond(scripted, start_broker, join):
    server = scripted()
    stream = STREAM + "split samples\n"
    broker = start_broker("", sections("opentsdb", f"url {server.url}", stream))
    publish_all(join(broker), [{"samples": [{"n": n} for n in range(50)]}] * 2)
    await_drained(broker)
    times = [point["timestamp"] for request in server.requests for point in request.json()]
    assert len(times) == 100 and times == sorted(set(times))


def test_opentsdb_gets_a_wide_record_in_small_requests(scripted, start_broker, join):
    server = scripted()
    broker = start_broker("", sections("opentsdb", f"url {server.url}"))
    publish_all(join(broker), [{f"field{n}": n for n in range(200)}])
    await_drained(broker)
    assert [point["value"] for each in server.requests for point in each.json()] == list(range(200))
    assert 3900 < max(len(each.body) for each in server.requests) <= 4000


def test_times_keep_their_nanoseconds(destination, start_broker, join) -> None:
    database = destination("influxdb")
    broker = start_broker("", database.sections("fields v\ntime ${at}"))
    start = 1795338000 * 10**9
    times = {0: "22.11.2026 09:00", 1: start + 1, 2: "20261122T100000,000000002+0100",
             3000: start // 1000 + 3, 250_000: "2026-11-22T09:00:00.00025Z",
             500_000: 1795338000.0005, 750_000: "1795338000000.75"}
    publish_all(join(broker), [{"at": at, "v": 1} for at in times.values()])
    await_drained(broker)
    assert [point["time"] - start for point in database.points()] == list(times)


@pytest.mark.parametrize("kind", ["influxdb", "opentsdb"])
def test_only_keys_that_would_overwrite_each_other_get_a_tag(kind: str, destination, start_broker,
                                                             join) -> None:
    target = destination(kind)
    time = "time ${1800000000 + n}" if kind == "influxdb" else ""
    broker = start_broker("", target.sections("tag site ${site}\nfields v as value\n" + time))
    # Key c corrects its value, and key d repeats it.
    for key, site, value in [("a", "x", 1), ("b", "x", 2), ("c", "y", 3), ("c", "y", 4),
                             ("d", "y", 4)]:
        report(broker, join, [key], n=0, site=site, v=value)
    assert sorted((each["value"], each.get("naru_key") or "") for each in target.points()) == [
        (1, ""), (2, "b"), (4, "")]
    wait_until(lambda: "sink_series_shared" in broker.log())


def test_a_stated_time_is_read_or_rejected(destination, start_broker, join) -> None:
    database = destination("influxdb")
    broker = start_broker("", database.sections("fields v\ntime ${at}"))
    times = [20261122090000, {"seconds": 1795338000}, None]
    publish_all(join(broker), [{"at": at, "v": n} for n, at in enumerate(times)])
    await_drained(broker)
    stored = {point["v"]: point["time"] for point in database.points()}
    assert stored.keys() == {0, 2} and stored[0] == 1795338000 * 10**9
    assert "time is not" in str(dead_letters(broker, 1))


def test_keys_without_the_tags_field_stay_apart(destination, start_broker, join) -> None:
    database = destination("influxdb")
    broker = start_broker("", database.sections("tag car ${car}\ntime ${at}"))
    for n in range(3):
        report(broker, join, [f"car{n}"], v=n)
    assert sorted(values_of(database, "v")) == [0, 1, 2]


def test_a_field_does_not_take_a_reserved_name(destination, start_broker, join) -> None:
    database = destination("influxdb")
    report(start_broker("", database.sections()), join, ["a"], _name="van")
    assert values_of(database, "_name_") == ["van"]
