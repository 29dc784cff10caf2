"""An erasure follows a rental's data into everything that was derived from it."""

import datetime
import json
import os
import re
import time

import duckdb
import pytest

from cluster_actions import naru
from command_devices import await_command, reply, report, send_command, take_commands
from kafka_checks import await_drained
from narud_server import DEFAULT_SECTIONS, ROOT, STATE_RULE, let_pass, wait_until
from raw_mqtt import Kind, let_quiet
from tracker_examples import CARS, EXAMPLES, MEASURED_AT, UNTIMED, messages

MARKER = "renter-marker"
DEPOT = {"type": "Polygon", "coordinates": [[[1, 1], [2, 1], [2, 2], [1, 2], [1, 1]]]}
IN_DEPOT = {"condition": "in_zone('depot')", "any_age": True}
TIMED_STATE = DEFAULT_SECTIONS + STATE_RULE + "time at\n\nstream commands\n"
CONFIGS = [
    *sorted(EXAMPLES.glob("*.conf")),
    *sorted((ROOT / "deploy" / "examples" / "socar").glob("*.conf")),
]
# The first rule makes a dead letter of each message, under the key of its sender.
ADDED_SECTIONS = """
stream orders

rule orders
from {topic}
to orders
key ${{payload.order}}

alert unused
when unused = 1

trip unused
begin unused = 1
"""


def now():
    """Returns a time that is apart from the messages before and after it."""
    let_pass(0.003)
    moment = int(time.time() * 1000)
    let_pass(0.003)
    return moment


def iso(millis):
    moment = datetime.datetime.fromtimestamp(millis // 1000, datetime.UTC)
    return f"{moment:%Y-%m-%dT%H:%M:%S}.{millis % 1000:03}Z"


def call(node, method, path, body=None):
    status, answer = node.api(method, f"/v1/{path}", body)
    assert status < 300, answer
    return answer


def erase(node, device, start, end):
    return call(node, "DELETE", f"devices/{device}?from={start}&to={end}")


def left_names(answer):
    return {each["kind"]: each["names"] for each in answer["left"] if each["count"]}


def watch_door(node):
    """An open door raises an alert and begins a trip, which both quote the last position."""
    call(node, "PUT", "zones/depot", {"geojson": DEPOT})
    call(node, "PUT", "alerts/door", {"when": "door = 'open' and not in_zone('depot')"})
    call(node, "PUT", "trips/door", {"begin": "door = 'open'"})


def sections_of(config, topic, lake):
    """Returns the example's streams, rules and file sinks, and a file sink for each stream."""
    blocks = re.split(r"(?m)^(?=(?:stream|rule|sink) )", config.read_text())[1:]
    text = "".join(each for each in blocks if not re.match("sink (?!file)", each))
    text = re.sub(r"(?m)^(lookup|proto_file) ", rf"\g<0>{EXAMPLES}/", text)
    text = re.sub(r"(?m)^directory .*/", f"directory {lake}/example-", text)
    text += ADDED_SECTIONS.format(topic=topic)
    built_in = ["alerts", "trips", "commands", "audit", "dead-letter"]
    for stream in re.findall(r"(?m)^stream (\S+)", text) + built_in:
        text += f"\nsink file all-{stream}\nfrom {stream}\ndirectory {lake}/{stream}\n"
    text = re.sub(r"(?m)^rotate_after .*\n", "", text)
    return re.sub(r"(?m)^directory ", "rotate_after 1s\ndirectory ", text)


def read_every_route(node, device, command):
    """Returns the answer of each GET route, by its path."""
    streams = [each["name"] for each in node.get("/v1/streams")["streams"]]
    queries = {"retained": "payloads=true", "records": "from=earliest&limit=1000"}
    answers = {}
    for route, operations in node.get("/v1/openapi.json")["paths"].items():
        if "get" not in operations or route in ("/v1/topics", "/v1/metrics", "/v1/openapi.json"):
            continue
        path = re.sub("{device}|{client_id}", device, route).replace("{id}", command)
        query = queries.get(route.rpartition("/")[2])
        if route == "/v1/commands":
            query = f"sender=uid:{os.getuid()}"
        if route.endswith(("{device}/history", "/track", "/events", "{device}/trips", "/distance")):
            query = f"from={MEASURED_AT - 3_600_000}"
        for each in {path.replace("{stream}", stream) for stream in streams}:
            target = re.sub("{.*?}", "door", each)
            status, answer = node.api("GET", f"{target}?{query}" if query else target)
            assert status in (200, 404, 409), (target, answer)
            answers[target] = json.dumps(answer)
    return answers


def read_sinks(node, lake):
    """Resumes the sinks, and returns the text of each file that they write."""
    for sink in node.get("/v1/sinks")["sinks"]:
        call(node, "POST", f"sinks/{sink['name']}/resume")
    await_drained(node)
    wait_until(lambda: not list(lake.rglob("*.part")), 30, "finished files")
    readers = {".parquet": "read_parquet", ".csv": "read_csv", ".ndjson": "read_json_objects"}
    texts = {}
    for file in lake.rglob("[!.]*.*"):
        [reader] = [readers[suffix] for suffix in file.suffixes if suffix in readers]
        texts[str(file)] = str(duckdb.sql(f"from {reader}('{file}')").fetchall())
    return texts


@pytest.mark.parametrize("config", CONFIGS, ids=lambda path: f"{path.parent.name}-{path.stem}")
def test_no_route_topic_or_sink_has_a_marker_of_an_erased_rental(
    start_broker, join, tmp_path, config
):
    name = config.stem if config.parent == EXAMPLES else "socar"
    car, sent, lake = CARS[name], messages(name), tmp_path / "lake"
    node = start_broker("shards 2", sections_of(config, sent[0][0].split("/")[0] + "/#", lake))
    for sink in node.get("/v1/sinks")["sinks"]:
        call(node, "POST", f"sinks/{sink['name']}/pause")
    watch_door(node)
    device = take_commands(join(node, client_id=car.id))
    # The rules of cluster.conf take the client id as the key.
    sender = device if config.stem == "cluster" else join(node, client_id="gateway")

    def upload():
        for topic, payload in sent:
            sender.publish(topic, payload, 1, retain=True)

    upload()
    send_command(node, car.id, "route", payload={"to": MARKER})
    reply(device, device.take(), "succeeded", {"arrived": MARKER})
    call(node, "PATCH", f"devices/{car.id}/state", {"desired": {"greeting": MARKER}})
    report(node, car.id, greeting=MARKER)
    call(node, "POST", "publish", {"topic": f"screens/{car.id}", "payload": MARKER})
    device.publish(f"status/{car.id}", MARKER, 1, retain=True)
    end = now()

    sender.ping()  # A shard reads the clock once for each event loop iteration.
    if name not in UNTIMED:
        upload()
    for door in ("open", "closed", "open"):
        report(node, car.id, door=door)
    send_command(node, car.id, "return", guard=IN_DEPOT)
    await_command(node, car.id, "return", "rejected")
    # The Socar car has moved less than the drift, so its trip starts at its first fix.
    degrees = f"{abs(car.lat)}|{abs(car.lon)}" + ("|37.5443" if name == "socar" else "")
    markers = re.compile(rf"{MARKER}|(?<!\d)({degrees})".replace(".", r"\."))

    def find_markers(texts):
        return {place for place, text in texts.items() if markers.search(text)}

    places = [f"devices/{car.id}/{each}" for each in ("state", "track", "events", "trips")]
    places += [f"streams/{each}/records" for each in ("alerts", "trips", "commands", "audit")]
    places += [f"devices/{car.id}/commands/return", "open-alerts", "retained", "positions"]
    assert find_markers(read_every_route(node, car.id, "return")) >= {f"/v1/{p}" for p in places}
    assert node.records("dead-letter")

    device.subscribe("#", 1)
    let_quiet(device)
    answer = erase(node, car.id, MEASURED_AT - 7_200_000, end)
    assert let_quiet(device) == []
    assert left_names(answer) == {}
    assert [kind for kind, count in answer["erased"].items() if not count] == ["tags"]
    assert find_markers(read_every_route(node, car.id, "return")) == set()
    assert node.records("dead-letter") == node.get("/v1/retained")["retained"] == []
    files = read_sinks(node, lake)
    assert "return" in str(files) and find_markers(files) == set()
    reader = join(node)
    reader.subscribe("#", 1)
    assert let_quiet(reader) == []
    assert await_command(node, car.id, "return", "rejected")["result"] == {
        "reason": "guard: the values were erased"
    }
    assert node.get(f"/v1/devices/{car.id}/state")["reported"] == {"door": "open"}


def play_two_rentals(node, join):
    """Returns the range of the first. Each rental's position is quoted after it has ended."""
    watch_door(node)
    gateway, start, ends = join(node, client_id="gateway"), now(), []
    take_commands(join(node, client_id="car"))
    for number, lat in enumerate((37.7771, 38.8881)):
        gateway.ping()
        report(node, "car", door="closed")
        position = {"at": now(), "lat": lat, "lon": 127}
        gateway.publish("vehicles/car/telemetry", json.dumps(position), 1)
        gateway.publish("vehicles/car/telemetry", f'{{"lat": {lat}', 1)  # A dead letter.
        gateway.publish("vehicles/car/telemetry", json.dumps({**position, "at": now()}), 1)
        ends.append(now())
        gateway.ping()
        report(node, "car", door="open")
        send_command(node, "car", f"return-{number}", guard=IN_DEPOT)
        await_command(node, "car", f"return-{number}", "rejected")
    return start, ends[0]


def check_first_rental_is_erased(node):
    for stream in ("alerts", "commands", "dead-letter"):
        text = str(node.records(stream))
        assert "37.7771" not in text and "38.8881" in text, stream
    for route in ("devices/car/commands", "open-alerts"):
        text = str(node.get(f"/v1/{route}"))
        assert "37.7771" not in text and "38.8881" in text, route


def test_the_times_survive_a_crash_and_spare_the_next_rental(start_broker, join):
    node = start_broker("shards 2", TIMED_STATE)
    times = play_two_rentals(node, join)
    node.crash_and_restart()
    erase(node, "car", *times)
    node.crash_and_restart()
    check_first_rental_is_erased(node)
    assert node.terminate() == 0
    naru(node, "store", "check", "--data", node.data)
    assert "measurement_times" in naru(node, "store", "dump", "--data", node.data, "--limit", 0)
    node.start()


@pytest.mark.long
def test_each_leader_searches_its_lanes(start_cluster, join):
    nodes = start_cluster("", TIMED_STATE)
    times = play_two_rentals(nodes[0], join)
    start = now()
    for number in range(9):
        join(nodes[1], client_id=f"gateway-{number}").publish("vehicles/van/telemetry", "{", 1)
    assert erase(nodes[2], "van", start, now())["erased"]["records"] == 18
    erase(nodes[1], "car", *times)
    check_first_rental_is_erased(nodes[2])


def test_late_reports_without_a_state_rule_are_erased_or_named(start_broker, join):
    node = start_broker("", DEFAULT_SECTIONS)
    car, at = join(node), now() - 60_000
    kept = [{"samples": [{"ts": at + 2_000}]}, {"bookings": [{"time": at}], "pos": [at]}]
    for payload in ({"samples": [{"ts": at, "note": MARKER}]}, *kept):
        car.publish("vehicles/car/telemetry", json.dumps(payload), 1)
    answer = erase(node, "car", at - 1_000, at + 1_000)
    assert [json.loads(each["payload"]) for each in node.records("telemetry")] == kept
    assert answer["erased"]["records"] == 1
    assert left_names(answer) == {"undated_records": ["telemetry"]}


def test_what_arrives_after_the_range_goes_with_it_everywhere(start_broker, join):
    """The state rule has no time, so the state dates the late report at its arrival."""
    node = start_broker("", DEFAULT_SECTIONS + STATE_RULE + "\nstream commands\n")
    car, start = take_commands(join(node, client_id="car")), now()
    send_command(node, "car", "locate")
    command, end = car.take(), now()
    car.ping()
    reply(car, command, "succeeded", MARKER)
    car.publish("vehicles/car/telemetry", json.dumps({"ts": end - 1, "note": MARKER}), 1)
    car.publish("vehicles/car/telemetry", json.dumps({"ts": now(), "fuel": 50}), 1)
    erase(node, "car", start, end)
    assert node.get("/v1/devices/car/state")["reported"].keys() == {"ts", "fuel"}
    assert MARKER not in str(node.records("commands") + node.records("telemetry"))


def test_the_rules_decide_whose_a_published_message_is(start_broker, join):
    rules = "rule doors\nfrom fleet/+/#\nto telemetry\nkey ${topic[1]}\n"
    rules += "rule orders\nfrom orders/+\nto telemetry\nkey ${payload.order}\n"
    node = start_broker("", DEFAULT_SECTIONS + rules + "\nstream audit\n")
    join(node, client_id="2").publish("orders/car", "{}", 1, retain=True)
    call(node, "POST", "publish", {"topic": "fleet/car/door/2", "payload": MARKER, "qos": 1})
    answer = call(node, "DELETE", "devices/2?all=true")
    assert left_names(answer) == {"retained_messages": ["orders/car"]}
    assert MARKER in str(node.records("audit"))


def test_a_range_changes_no_delta_and_names_what_stays(start_broker, join):
    node = start_broker("", TIMED_STATE + "rule log\nfrom config/+\nto telemetry\nkey ${topic[1]}")
    call(node, "PATCH", "devices/car/state", {"desired": {"locked": False}})
    start = now()
    report(node, "car", locked=False, speed=0)
    call(node, "PATCH", "devices/car/state", {"desired": {"limit": 90}})
    call(node, "PUT", "devices/car/tags", {"tags": {"renter": MARKER}})
    call(node, "POST", "publish", {"topic": "config/car", "payload": "x", "qos": 1, "retain": True})
    send_command(node, "car", "open")
    words = ("devices", "erase", "car", "--from", iso(start), "--to", iso(now()), "--yes")
    printed = naru(node, *words)
    for line in (
        "state_values: 1\n",
        "state_values: 2 (desired.limit, reported.locked)",
        "retained_messages: 1 (config/car)",
        "commands: 1 (open)",
        "tags: 1 (renter)",
    ):
        assert line in printed
    state = node.get("/v1/devices/car/state")
    assert (state["reported"], state["delta"]) == ({"locked": False}, {"limit": 90})


def test_an_erased_car_leaves_its_alerts_and_campaigns_and_hears_nothing(start_broker, join):
    node = start_broker("aws_iot true", TIMED_STATE + "\nalert low\nwhen battery < 20\n")
    car, pager = join(node, client_id="car"), join(node)
    report(node, "car", battery=5)
    call(node, "POST", "campaigns", {"id": "c", "command": {"name": "lock"}, "devices": ["car"]})
    wait_until(lambda: node.get("/v1/campaigns/c")["totals"]["queued"])
    car.subscribe("$aws/things/car/jobs/notify", 1)
    let_quiet(car)
    pager.subscribe("$events/alerts/#", 1)

    call(node, "DELETE", "devices/car?all=true")
    assert [each.kind for each in car.expect_closed()] == [Kind.DISCONNECT]
    event = json.loads(pager.take().payload)
    assert (event["device"], event["event"], event["reason"]) == ("car", "cleared", "device_erased")
    assert [json.loads(each["payload"]) for each in node.records("alerts")] == [event]
    wait_until(lambda: node.get("/v1/campaigns/c")["state"] == "completed")
    totals = node.get("/v1/campaigns/c")["totals"]
    assert {state: count for state, count in totals.items() if count} == {"cancelled": 1}
    assert node.get("/v1/campaigns/c/results")["results"][0]["state"] == "erased"
