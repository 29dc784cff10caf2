"""A device's history, track, events and trips, and stream reads between two times."""
import gzip
import json
import time
from xml.etree import ElementTree

import pytest

from cluster_actions import lane_of, names_on
from http_api import client_of, run_naru, with_api
from narud_server import STATE_RULE, wait_until
from replicated_cluster import await_leaders
from stepped_clock import SteppedClockServer

T0 = ((int(time.time()) // 86_400 - 7) * 86_400 + 9 * 3600) * 1000  # 09:00 UTC, a week ago.
DAY = time.strftime("%Y-%m-%d", time.gmtime(T0 // 1000))
BROKER_SETTINGS = with_api("shards 2")
BROKER_SECTIONS = """
stream telemetry
stream batches
stream logs

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}

rule last-state
from vehicles/+/telemetry
to $state
key ${topic[1]}

rule logs
from vehicles/+/log
to logs
key ${topic[1]}

rule batches
from vehicles/+/batch
to batches
key ${topic[1]}

rule batch-state
from vehicles/+/batch
compression auto
split samples
time t
position y, x
to $state
key ${topic[1]}

alert fast
when speed > 100
match driven*

trip drive
begin speed > 0
match driven*
"""


def report(client, car, topic="telemetry", **values):
    client.publish(f"vehicles/{car}/{topic}", json.dumps(values), 1)


def upload(client, car, samples):
    client.publish(f"vehicles/{car}/batch",
                   gzip.compress(json.dumps({"samples": samples}).encode()), 1)


def speeds(broker, car, query=""):
    return broker.get(f"/v1/devices/{car}/history?signals=speed&{query}")["signals"]["speed"]


def printed(broker, *words):
    done = run_naru(broker, *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_batches_and_late_uploads_land_at_their_times(broker, join):
    client = join(broker)
    report(client, "late", speed=3, timestamp=f"{DAY}T09:00:03Z")
    for _ in range(2):
        upload(client, "late", [{"t": T0 + n * 1000, "speed": n} for n in (2, 0, 1)])
    client.publish("vehicles/late/telemetry", "not JSON", 1)
    report(client, "late", "log", speed=99, ts=T0)
    expected = [[T0 + n * 1000, n] for n in range(4)]
    assert speeds(broker, "late") == expected
    assert speeds(broker, "late", "order=desc") == expected[::-1]
    assert speeds(broker, "late", f"from={DAY}T18:00:01+09:00&to={T0 + 2000}") == expected[1:3]
    assert speeds(broker, "late", "stream=logs") == [[T0, 99]]
    assert speeds(broker, "nobody") == []
    assert printed(broker, "devices", "history", "late", "--signals", "speed", "--to", T0) == (
        f"{DAY}T09:00:00.000Z\tspeed\t0\n")


def test_a_report_without_a_usable_time_has_that_of_its_receipt(broker, join):
    for speed, stated in enumerate([None, 1234, "soon", 10 * T0, "2007-01-01T00:00:00Z"]):
        report(join(broker), "untimed", speed=speed, ts=stated)
    records = broker.records("telemetry", "key=untimed")
    assert speeds(broker, "untimed") == [[each["received_at"], n] for n, each in enumerate(records)]


def test_thinning_keeps_peaks_and_a_response_fits_between_nodes(broker, join):
    client, peaks = join(broker), {500: 190, 1501: 170, 2222: 0}
    for first in range(0, 3000, 500):
        upload(client, "peaks", [{"t": T0 + n, "speed": peaks.get(n, 50 + n % 7),
                                  **dict.fromkeys("abcdefghij", f"{n:120}")}
                                 for n in range(first, first + 500)])
    points = speeds(broker, "peaks", "points=20")
    assert 15 <= len(points) <= 20
    assert all([T0 + n, speed] in points for n, speed in peaks.items())
    wide = client_of(broker).get("/v1/devices/peaks/history?points=10000")
    assert wide.expect()["thinned"] and len(wide.body) < 3_200_000


def test_the_track_in_each_format(broker, join):
    upload(join(broker), "a<&b", [{"t": T0 + 2000, "y": 51.5, "x": -0.00001},
                                  {"t": T0 + 1000, "y": 0, "x": 0},
                                  {"t": T0, "y": 51.5, "x": 0.001}])
    api, path = client_of(broker, "viewer"), "/v1/devices/a%3C%26b/track"
    feature = api.get(path).expect()
    assert feature["geometry"] == {"type": "LineString",
                                   "coordinates": [[0.001, 51.5], [-1e-5, 51.5]]}
    assert feature["properties"]["times"] == [T0, T0 + 2000]
    gpx = ElementTree.fromstring(api.get(path + "?format=gpx").body)
    assert gpx.findtext(".//{*}name") == "a<&b"
    assert [each.attrib for each in gpx.findall(".//{*}trkpt")] == [
        {"lat": "51.5", "lon": "0.001"}, {"lat": "51.5", "lon": "-0.00001"}]
    assert printed(broker, "devices", "track", "a<&b", "--format", "csv").split() == [
        "time,lat,lon", f"{DAY}T09:00:00.000Z,51.5,0.001",
        f"{DAY}T09:00:02.000Z,51.5,-0.00001"]


def drive_with_a_pause(client, car, count):
    """The last of `count` fixes follows a pause of an hour."""
    upload(client, car, [{"t": T0 + n * 1000 + (n == count - 1) * 3_600_000, "y": 37 + n / 1e4,
                          "x": 127} for n in range(count)])


def test_the_shape_of_a_track_file(start_broker, join):
    broker = start_broker(with_api(), BROKER_SECTIONS)
    drive_with_a_pause(join(broker), "car", 1001)
    api, path = client_of(broker, "viewer"), "/v1/devices/car/track?format="
    assert len(api.get(path + "csv").body.splitlines()) == 1 + 1001
    for given, is_on in ("", False), ("true", True), ("false", False):
        gpx = api.get(path + "gpx&points=2000" + (given and f"&segments={given}"))
        segments = ElementTree.fromstring(gpx.body).findall(".//{*}trkseg")
        assert [len(each) for each in segments] == ([1000, 1] if is_on else [1001])
        assert "Warning" not in gpx.headers
        csv = api.get(path + "csv&points=5" + (given and f"&flags={given}"))
        assert {line.count(b",") for line in csv.body.splitlines()} == {3 if is_on else 2}
        assert csv.headers["Warning"].startswith('299 naru "the result is thinned;')
        assert csv.headers["Content-Type"] == "text/csv"
    assert "true or false" in api.get(path + "gpx&segments=yes").error(400)
    assert printed(broker, "devices", "track", "car", "--format", "gpx", "--points", 2000,
                   "--segments").count("<trkseg>") == 2


def test_each_node_says_what_a_track_file_lacks(start_cluster, join):
    nodes = start_cluster("", BROKER_SECTIONS)
    client = join(nodes[0])
    client.publish("vehicles/car/telemetry", '{"lat":37.0004,"lon":127}', 1,
                   properties=[("user_property", ("naru-undated", "1"))])
    drive_with_a_pause(client, "car", 5)
    for node in nodes:
        for name in "csv", "gpx", "geojson":
            done = run_naru(node, "devices", "track", "car", "--format", name, "--points", 2)
            assert done.returncode == 0 and "lon,thinned" not in done.stdout, done
            assert done.stderr.count("is thinned") == done.stderr.count("may be older") == 1, done


def drive(client, car):
    upload(client, car, [{"t": T0 + n * 1000, "speed": speed, "y": 37 + n / 1e4, "x": 127}
                         for n, speed in enumerate([0, 50, 120, 0, 0, 130, 0])])


def test_events_and_trips_by_time_and_in_pages(broker, join):
    drive(join(broker), "driven")
    first = broker.get("/v1/devices/driven/events?limit=3")
    rest = broker.get(f"/v1/devices/driven/events?limit=3&after={first['next']}")
    events = first["events"] + rest["events"]
    assert [each["at"] - T0 for each in events] == [2000, 3000, 5000, 6000]
    assert rest["next"] is None
    [trip] = broker.get(f"/v1/devices/driven/trips?from={T0 + 1500}&to={T0 + 1600}")["trips"]
    assert trip["top_speed"] == 120
    assert printed(broker, "devices", "events", "driven", "--from", T0 + 6000).startswith(
        f"{DAY}T09:00:06.000Z\tfast\tcleared")
    assert len(printed(broker, "devices", "trips", "driven").splitlines()) == 2


def test_a_token_for_one_car_reads_only_that_car(broker, join):
    report(join(broker), "mine", speed=7, ts=T0)
    api = client_of(broker, "viewer", devices="mine")
    assert api.get("/v1/devices/mine/history").expect()["signals"]["speed"] == [[T0, 7]]
    for route in "history", "track", "events", "trips":
        api.get(f"/v1/devices/mine/{route}").expect()
        api.get(f"/v1/devices/other/{route}").expect(403)
    for stream in "audit", "dead-letter":
        assert "no rule" in api.get(f"/v1/devices/mine/history?stream={stream}").error(404)


@pytest.mark.parametrize("target", [
    "history?from=yesterday", "history?from=2&to=1", "history?points=1", "history?order=up",
    "history?signals=a,,b", "history?signals=" + "a," * 33, "track?format=kml", "track?to=",
    "track?exhaustive=1", "events?after=x", "trips?limit=0"])
def test_a_bad_parameter_is_named(broker, target):
    status, answer = broker.api("GET", f"/v1/devices/car/{target}")
    assert (status, answer["error"].split()[0]) == (400, target.split("?")[1].split("=")[0])


def check_end_time(node, client, cars):
    """The cursor of a read with `to` continues with exactly the later records."""
    start = node.get("/v1/streams/logs/records?from=latest")["cursor"]
    for car in cars:
        report(client, car, "log", n=1)
    end = max(each["received_at"] for each in node.records("logs", f"from={start}"))
    wait_until(lambda: time.time() * 1000 > end + 20)
    client.ping()  # A shard reads the clock once for each event loop iteration.
    for car in cars:
        report(client, car, "log", n=2)
    page = node.get(f"/v1/streams/logs/records?from={start}&to={end}")
    assert [each["sequence"] for each in page["records"]] == [1] * len(cars) and not page["more"]
    later = node.records("logs", f"from={page['cursor']}")
    assert [each["sequence"] for each in later] == [2] * len(cars)
    [line] = printed(node, "stream", "tail", "logs", "--key", cars[0], "--to", end).splitlines()
    assert line.split("\t")[1:3] == [cars[0], "1"]


def test_a_stream_read_ends_at_a_time(broker, join):
    check_end_time(broker, join(broker), ["one", "two"])
    refused = run_naru(broker, "stream", "tail", "logs", "--from", "-1h", "--to", "-2h")
    assert "from must not be after to" in refused.stderr


def test_a_redrive_hides_no_record_and_a_very_late_upload_is_found(join):
    sections = "stream s\nrule r\nfrom vehicles/#\nwhere %s > 0\nto s\nkey ${topic[1]}\n"
    broker = SteppedClockServer("", sections % "speed")
    try:
        client = join(broker.start())
        report(client, "car", speed="1")
        for minute in range(2, 22):
            broker.set_clock(minute * 60)
            for _ in range(6):
                report(client, "car", speed=minute)
        broker.set_clock(21 * 60 + 30)
        client.ping()  # The shard's next iteration has the new time.
        report(client, "car", speed=99, ts=T0)
        report(client, "car", speed=100)
        since = broker.records("s")[-1]["received_at"] - 10_000
        broker.sections = sections % "number(speed)"
        printed(broker.restart(), "stream", "redrive")
        broker.restart()  # The lane's stored mark is now on the redriven record.
        assert len(broker.records("s", f"from={since}")) == 2
        assert [speed for _, speed in speeds(broker, "car", f"from={since}")] == [100]
        assert speeds(broker, "car", f"to={T0}") == []
        assert speeds(broker, "car", f"to={T0}&exhaustive=true") == [[T0, 99]]
    finally:
        broker.close()


@pytest.mark.long
def test_each_node_answers_also_after_a_failover(start_cluster, join):
    nodes = start_cluster("", BROKER_SECTIONS)
    cars = [names_on(node, "driven")[0] for node in nodes]
    check_end_time(nodes[1], join(nodes[1]), cars)
    drive(join(nodes[1]), cars[0])

    def read(node):
        return [printed(node, "devices", command, cars[0])
                for command in ("history", "track", "events", "trips")]

    before = read(nodes[0])
    assert all(before) and read(nodes[1]) == before
    nodes[0].kill9()
    await_leaders(nodes[1:])
    assert read(nodes[1]) == read(nodes[2]) == before


def test_an_answer_says_that_its_range_was_cut(start_broker, join):
    broker = start_broker(BROKER_SETTINGS, BROKER_SECTIONS)
    client = join(broker)

    def warned(car, query=""):
        return ["warnings" in broker.get(f"/v1/devices/{car}/{route}?{query}")
                for route in ("history", "track", "events", "trips")]

    drive(client, "driven")
    assert not any(warned("driven"))
    for stream in "batches", "alerts", "trips":
        assert broker.api("DELETE", f"/v1/streams/{stream}/records")[0] == 200
    assert all(warned("driven"))
    neighbour = next(name for n in range(99_999)
                     if lane_of(name := f"driven{n}") == lane_of("driven"))
    drive(client, neighbour)
    report(client, "driven", lat=37, lon=127)
    broker.crash_and_restart()
    assert all(warned("driven")) and not any(warned(neighbour))
    assert not any(warned("driven", f"from={int(time.time() * 1000)}"))
    for name, mark in ("csv", "lon,expired\n"), ("gpx", "<desc>retention"), ("geojson", "warn"):
        done = run_naru(broker, "devices", "track", "driven", "--format", name, "--flags")
        assert mark in done.stdout and "retention" in done.stderr
        assert mark not in printed(broker, "devices", "track", neighbour, "--format", name,
                                   "--flags")


def test_an_export_says_that_it_has_undated_reports(broker, join):
    join(broker).publish("vehicles/boot/telemetry", '{"lat":37,"lon":127}', 1,
                         properties=[("user_property", ("naru-undated", "1"))])
    for name, mark in ("csv", "lon,undated\n"), ("gpx", "<desc>some reports may be older"):
        assert mark in printed(broker, "devices", "track", "boot", "--format", name, "--flags")


def test_a_history_says_that_no_stream_has_the_device(start_broker, join):
    broker = start_broker(with_api(""), STATE_RULE)
    report(join(broker), "car", speed=1, lat=48, lon=11)
    for route in "history", "track":
        [warning] = broker.get(f"/v1/devices/car/{route}")["warnings"]
        assert warning.startswith("no stream has records of this device")
        assert warning in run_naru(broker, "devices", route, "car").stderr
    assert warning in run_naru(broker, "devices", "track", "car", "--format", "csv").stderr
