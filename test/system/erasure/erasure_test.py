"""Erasing a device, or one of its time ranges: from readers at once, and then from the files."""
import json
import os
import time

import pytest

from cluster_actions import lane_of, naru, restore, run_naru
from file_search import files_with
from http_api import client_of, with_api
from kafka_checks import await_drained
from narud_server import DEFAULT_SECTIONS, STATE_RULE, let_pass, wait_until
from raw_mqtt import V5, Kind, Will, keep
from replicated_cluster import ReplicatedCluster, await_leaders, await_settled

CAR = "car1"
NEIGHBOR = next(f"car1{n}" for n in range(9999) if lane_of(f"car1{n}") == lane_of(CAR))
# These are so repetitive that no compressed file has them in plain.
SECRET, KEPT = "renter" * 20, "others" * 20
BROKER_SETTINGS = with_api("shards 2")
BROKER_SECTIONS = DEFAULT_SECTIONS + STATE_RULE + """time ts

stream orders

rule orders
from orders/+
to orders
key ${payload.order}

rule batches
from batches/+
to orders
key ${topic[1]}
split samples
pace 1m

alert low
when battery < 20 and note != ''

trip drive
begin speed > 0
"""


def now():
    """Returns a time that is apart from the messages before and after it."""
    let_pass(0.003)
    moment = int(time.time() * 1000)
    let_pass(0.003)
    return moment


def report(client, device, note, **more):
    client.publish(f"vehicles/{device}/telemetry", json.dumps({"note": note, **more}), 1)


def erase(node, device=CAR, query="?all=true"):
    status, answer = node.api("DELETE", f"/v1/devices/{device}{query}")
    assert status == 200, answer
    return answer


def everything(node):
    return [record for stream in node.get("/v1/streams")["streams"]
            for record in node.records(stream["name"])]


def of_key(node, key, stream="telemetry"):
    return [each for each in node.records(stream) if each["key"] == key]


def await_scrub(node, seconds=30):
    def is_clean():
        let_pass(0.5)
        return "store_scrubbed" in node.log(10**7) and not files_with(node, SECRET)
    wait_until(is_clean, seconds, "files without the erased bytes")
    assert files_with(node, KEPT)


def leave_traces(node, join):
    """Puts SECRET wherever a car's data can be, and returns the connected car."""
    will = Will(f"vehicles/{CAR}/telemetry", json.dumps({"note": SECRET}).encode(), 1, True)
    car, neighbor = join(node, client_id=CAR, will=will, **keep(V5)), join(node, client_id=NEIGHBOR)
    for n in range(10):
        report(car, CAR, f"{SECRET}{n}", battery=10, speed=9 - n, lat=37.5, lon=127)
        report(neighbor, NEIGHBOR, f"{KEPT}{n}", battery=10)
    report(car, CAR, SECRET * 60)  # For a blob file.
    report(neighbor, NEIGHBOR, f"{KEPT}!", battery=10)
    car.publish(f"orders/{CAR}", SECRET * 60, 1)  # A dead letter.
    neighbor.publish(f"orders/{NEIGHBOR}", KEPT * 60, 1)
    car.publish(f"batches/{CAR}", json.dumps({"samples": [SECRET] * 3}), 1)
    car.publish(f"status/{CAR}", SECRET * 60, 1, retain=True)
    car.publish("$delayed/3600/later", SECRET, 1)
    car.publish_unanswered(f"orders/{CAR}", SECRET, 2)
    car.await_kind(Kind.PUBREC)
    car.subscribe("inbox", 1)
    neighbor.publish("inbox", SECRET * 60, 1)
    for method, path, body in (("POST", "commands", {"name": "route", "payload": SECRET}),
                               ("PUT", "tags", {"tags": {"renter": SECRET}}),
                               ("PATCH", "state", {"desired": {"greeting": SECRET}})):
        status, answer = node.api(method, f"/v1/devices/{CAR}/{path}", body)
        assert status < 300, answer
    return car


def of_neighbor(node):
    records = [of_key(node, NEIGHBOR, name) for name in ("telemetry", "dead-letter", "alerts")]
    assert all(records)
    return records, node.get(f"/v1/devices/{NEIGHBOR}/state")


def assert_erased(node):
    assert [each for each in everything(node) if each["key"] == CAR or SECRET in str(each)] == []
    for path in f"devices/{CAR}", f"devices/{CAR}/state", f"clients/{CAR}":
        assert node.api("GET", f"/v1/{path}")[0] == 404, path
    assert node.get(f"/v1/devices/{CAR}/commands")["commands"] == []
    assert [each["device"] for each in node.get("/v1/open-alerts")["alerts"]] == [NEIGHBOR]
    assert node.get("/v1/retained")["retained"] == []


def test_a_device_leaves_all_readers_and_files_despite_a_crash(start_broker, join):
    node = start_broker(BROKER_SETTINGS, BROKER_SECTIONS)
    leave_traces(node, join)
    node.restart()  # Writes the tables.
    compressed = set(files_with(node, SECRET)) - set(files_with(node, SECRET, depth=0))
    assert {path.suffix for path in compressed} >= {".sst", ".blob"}
    assert {each["stream"] for each in everything(node) if each["key"] == CAR} >= {
        "telemetry", "orders", "dead-letter", "alerts", "trips"}
    car = join(node, client_id=CAR, will=Will(f"orders/{CAR}", SECRET.encode(), 1), **keep(V5))
    before, last = of_neighbor(node), of_key(node, CAR)[-1]

    answer = erase(node)
    assert answer.items() >= {"device": CAR, "known": True, "from": None, "to": None}.items()
    assert answer["erased"].items() >= {"commands": 1, "open_alerts": 1, "tags": 1}.items()
    assert car.expect_closed()[-1].code == 0x98
    assert_erased(node)
    node.crash_and_restart()
    assert_erased(node)
    await_scrub(node)
    node.crash_and_restart()
    assert_erased(node)
    assert of_neighbor(node) == before
    assert "eraseDevice" in str(node.records("audit"))

    report(join(node, client_id=CAR), CAR, "again")
    assert [each["sequence"] for each in of_key(node, CAR)] == [last["sequence"] + 1]
    assert node.terminate() == 0
    naru(node, "store", "check", "--data", node.data)
    node.start()


def test_a_range_spares_other_times_and_readers_lose_nothing(start_broker, join, tmp_path):
    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}\nrotate_after 1s\n"
    node = start_broker(BROKER_SETTINGS, BROKER_SECTIONS + sink + "compression none")
    naru(node, "sinks", "pause", "archive")
    cursor = node.get("/v1/streams/telemetry/records?from=latest")["cursor"]
    assert node.api("PUT", "/v1/streams/telemetry/consumers/etl", {"cursor": cursor})[0] == 200
    car = join(node, client_id=CAR, **keep(V5))
    report(car, CAR, KEPT, model="van")
    start = now()
    car.ping()  # A shard reads the clock once for each event loop iteration.
    report(car, CAR, SECRET, destination=SECRET, speed=50)
    report(car, CAR, SECRET + "!")
    report(car, NEIGHBOR, KEPT)
    end = now()
    car.ping()
    stopped_at = now()
    report(car, CAR, KEPT, speed=0, ts=stopped_at)
    now()  # The erasure also takes the values that arrived in the millisecond of an erased record.
    car.ping()
    report(car, CAR, SECRET, ts=end - 1)  # A late upload.
    for note, at in (SECRET, end - 1), (KEPT, end + 1):  # Dead letters, since they have no key.
        car.publish(f"orders/{CAR}", json.dumps({"note": note, "ts": at}), 1)
    assert files_with(node, SECRET) and of_key(node, CAR, "trips")

    erase(node, query=f"?from={start}&to={end}")
    car.ping()
    assert node.get(f"/v1/devices/{CAR}/state")["reported"] == {
        "model": "van", "note": KEPT, "speed": 0, "ts": stopped_at}
    assert of_key(node, CAR, "trips") == []
    assert [KEPT in each["payload"] for each in node.records("dead-letter")] == [True]
    notes = node.get(f"/v1/devices/{CAR}/history?signals=note")["signals"]["note"]
    assert [value for _, value in notes] == [KEPT, KEPT]
    page = node.get("/v1/streams/telemetry/records?consumer=etl")
    assert [each["offset"] for each in page["records"]] == [1, 4, 5] and "lost" not in page

    naru(node, "sinks", "resume", "archive")
    await_scrub(node)
    files = wait_until(lambda: list(tmp_path.rglob("[!.]*.ndjson")))
    assert [json.loads(line)["payload"]["note"] for path in files
            for line in path.read_text().splitlines()] == [KEPT] * 3
    await_drained(node)
    assert [(each["lag"], each["lost"]) for each in node.get("/v1/sinks")["sinks"]] == [(0, 0)]


def test_only_any_key_erases_what_a_gateway_has_sent_for_others(broker, join):
    gateway = join(broker, client_id="gateway")
    report(gateway, "trailer", "relayed")
    report(join(broker), "trailer", "direct")
    gateway.publish("status/trailer", "parked", 1, retain=True)
    limited = client_of(broker, devices="gateway")
    limited.delete("/v1/devices/gateway?all=true&any_key=true").error(403)
    limited.delete("/v1/devices/trailer?all=true").error(403)
    limited.delete("/v1/devices/gateway?all=true").expect()
    assert len(of_key(broker, "trailer")) == 2 and broker.get("/v1/retained")["retained"]
    erase(broker, "gateway", "?all=true&any_key=true")
    assert [each["sequence"] for each in of_key(broker, "trailer")] == [2]
    assert broker.get("/v1/retained")["retained"] == []


def test_a_doubtful_request_erases_nothing(broker, join):
    report(join(broker), CAR, KEPT)
    path, late = f"/v1/devices/{CAR}", now()
    for query in ("", "form=0", f"start=0&end={late}", "from=0", f"to={late}", "from=&to=",
                  f"from=0&to={late // 1000}", f"from={late // 1000}&to={late}", "from=x&to=y",
                  "from=2026-01-01&to=2026-01-02",
                  f"from={late + 1}&to={late}", "dry_run=true", "force=true", "any_key=maybe"):
        assert broker.api("DELETE", f"{path}?{query}")[0] == 400, query
    assert broker.api("DELETE", path, {"range": [0, late]})[0] == 400
    assert broker.api("DELETE", path + "/")[0] in (400, 404)
    client_of(broker, "operator").delete(path).error(403)
    for words, status in ((["--yes"], 2), (["--all"], 1), (["--from=-1h", "--yes"], 2),
                          (["--from", "", "--to", "", "--yes"], 2),
                          (["--from=-1h", "--to=-0s"], 1),
                          (["--from=2026-01-01", "--to=2026-01-02", "--yes"], 2),
                          (["--from=-2h", "--to=-1h", "--yes"], 0)):
        assert run_naru(broker, "devices", "erase", CAR, *words).returncode == status, words
    assert "not known" in run_naru(broker, "devices", "erase", "car", "--all", "--yes").stderr
    assert len(of_key(broker, CAR)) == 1
    naru(broker, "devices", "erase", CAR, "--all", "--yes")
    assert of_key(broker, CAR) == []


@pytest.mark.long
def test_the_bytes_leave_every_replica_also_one_that_was_down(start_cluster, join):
    nodes = start_cluster("", BROKER_SECTIONS)
    leave_traces(nodes[0], join)
    before = of_neighbor(nodes[0])
    wait_until(lambda: all(files_with(node, SECRET) for node in nodes))
    nodes[2].kill9()
    await_leaders(nodes[:2])
    report(join(nodes[1]), CAR, SECRET)  # The logs keep this for the absent node.
    erase(nodes[1])
    assert_erased(nodes[0])
    for node in nodes[:2]:
        await_scrub(node)
    nodes[2].start()
    await_settled(nodes)
    await_scrub(nodes[2], 60)
    assert_erased(nodes[2])
    assert of_neighbor(nodes[2]) == before


@pytest.mark.long
@pytest.mark.unreplicated
def test_an_erasure_moves_with_its_lane(start_cluster, join):
    nodes = start_cluster("", BROKER_SECTIONS)
    leave_traces(nodes[0], join)
    before = of_neighbor(nodes[0])
    home = nodes[0].get(f"/v1/lanes?of={CAR}")["lanes"][0]["node"]
    erase(nodes[1])
    naru(nodes[0], "lanes", "move", lane_of(CAR), "--to", home % 3 + 1)
    assert_erased(nodes[2])
    wait_until(lambda: let_pass(1) or not any(files_with(node, SECRET) for node in nodes), 90)
    assert of_neighbor(nodes[2]) == before


@pytest.mark.long
def test_a_backup_from_before_the_scrub_has_the_erasure(start_broker, join, tmp_path):
    node = start_broker(BROKER_SETTINGS, BROKER_SECTIONS)
    leave_traces(node, join)
    node.restart()
    erase(node)
    naru(node, "store", "backup", tmp_path / "copy")
    assert_erased(restore(node, tmp_path / "copy"))
    await_scrub(node)


@pytest.mark.long
def test_the_bytes_leave_the_logs_of_a_witness(found, join):
    nodes = found(ReplicatedCluster(own_lines=["", "", "cluster_witness true"])).nodes
    await_settled(nodes)
    report(join(nodes[0]), CAR, SECRET)
    wait_until(lambda: files_with(nodes[2], SECRET))
    erase(nodes[0])
    wait_until(lambda: let_pass(3) or not files_with(nodes[2], SECRET), 90)


@pytest.mark.long
@pytest.mark.both_modes
def test_scrubs_beside_writes_keep_all_other_records(start_cluster, join):
    nodes = start_cluster("write_buffer 2097152", DEFAULT_SECTIONS + STATE_RULE)
    client, kept = join(nodes[0]), []
    for round_number in range(8):
        for _ in range(100):
            for device in [CAR, NEIGHBOR] * 5:
                note = os.urandom(3000 if len(kept) % 20 == 0 else 400).hex()
                client.publish_unanswered(f"vehicles/{device}/telemetry", json.dumps({"n": note}))
                if device == NEIGHBOR:
                    kept.append(note)
            assert {client.expect(Kind.PUBACK).code for _ in range(10)} <= {0, 0x10}
        query = f"?from=0&to={now()}" if round_number % 2 else "?all=true"
        erase(nodes[round_number % 3], query=query)
        let_pass(round_number % 3)
    for node in nodes:
        wait_until(lambda node=node: "store_scrubbed" in node.log(10**7), 60)
        assert "store_not_scrubbed" not in node.log(10**7)
    for node in nodes:
        node.crash_and_restart()
    await_settled(nodes)
    records = nodes[1].records("telemetry")
    assert [json.loads(each["payload"])["n"] for each in records] == kept
    assert nodes[1].get(f"/v1/devices/{NEIGHBOR}/state")["reported"] == {"n": kept[-1]}
