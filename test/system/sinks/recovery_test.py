"""An operator rewinds a sink, or redrives its dead letters. No other reader gets a repeat."""

import contextlib
import datetime
import json
import time

import pytest

from http_api import audit_records, run_naru
from kafka_checks import Devices, await_drained, await_state, sink
from kafka_destination import KAFKA_DESTINATIONS
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe
from scripted_http import Response
from sink_destinations import (DESTINATIONS, STREAM, check_sink, dead_letters, keys_and_numbers,
                               sections)

CARS = [f"car{number}" for number in range(12)]
SMOKE = {("file", "running"), ("s3", "killed"), ("postgres", "failover")}
ALWAYS_BURY = "refused_record always_dead_letter"
# These targets show no repeat, so they are emptied before the rewind.
EMPTY = {
    "influxdb": lambda target: target.points("drop series from /.*/"),
    "opentsdb": lambda target: target.server.query(
        "opentsdb", f'drop measurement "{target.name}.n"'),
    "opensearch": lambda target: target.server.call("DELETE", f"/{target.name}"),
}


class Directory:
    """Its files stay unfinished, and so hold the sink's position."""

    def __init__(self, path):
        self.path = path

    def sections(self, more=""):
        return sections("file", f"directory {self.path}\n{more}")

    def arrived(self, pattern="*.part"):
        texts = [file.read_text() for file in self.path.rglob(pattern)]
        return keys_and_numbers(json.loads(line) for text in texts for line in text.splitlines())


def of_all_cars(*numbers):
    return sorted((car, number) for car in CARS for number in numbers)


def time_after_records(broker):
    after = max(record["received_at"] for record in broker.records("reports")) + 1
    wait_until(lambda: time.time() * 1000 > after + 20)
    moment = datetime.datetime.fromtimestamp(after / 1000, datetime.UTC)
    return moment.isoformat(timespec="milliseconds")


def naru_sinks(broker, *words):
    done = run_naru(broker, "sinks", *words)
    assert done.returncode == 0, done
    return done


def rewind(broker, to, *words):
    return json.loads(naru_sinks(broker, "rewind", "main", "--to", to, "--json", *words).stdout)


def pause(broker):
    naru_sinks(broker, "pause", "main")
    await_state(broker, "paused")


@pytest.fixture
def start_nodes(start_broker, servers):
    with contextlib.ExitStack() as stack:

        def start(text, is_cluster):
            if not is_cluster:
                return [start_broker("", text)]
            cluster = stack.enter_context(contextlib.closing(ReplicatedCluster(sections=text)))
            servers.extend(cluster.nodes)
            await_settled(cluster.start().nodes)
            return cluster.nodes

        yield start


def cases():
    for kind in "file", *DESTINATIONS, *KAFKA_DESTINATIONS:
        for event in "running", "killed", "failover":
            marks = [pytest.mark.xdist_group(kind)] if kind == "opensearch" else []
            if (kind, event) not in SMOKE:
                marks.append(pytest.mark.long)
            yield pytest.param(kind, event, marks=marks)


@pytest.mark.parametrize("kind, event", cases())
def test_a_rewind_sends_the_range_once_more(kind, event, destination, start_nodes, join, tmp_path):
    target = Directory(tmp_path / "files") if kind == "file" else destination(kind)
    nodes = start_nodes(target.sections(), event == "failover")
    broker, devices = nodes[-1], Devices(join, CARS)
    devices.send(broker, 2)
    backup = time_after_records(broker)
    devices.send(broker, 2)
    await_drained(broker)
    if kind in EMPTY:
        EMPTY[kind](target)
    if event != "running":
        pause(broker)

    answer = rewind(broker, backup)
    assert (answer["records"], answer["truncated"]) == (2 * len(CARS), False)
    if event == "killed":
        broker.kill9()
        broker.start()
    elif event == "failover":
        wipe(nodes[0])
        await_leaders(nodes[1:])
    naru_sinks(broker, "resume", "main")
    await_drained(broker)
    if event == "killed":  # The rewind must not apply a second time.
        broker.kill9()
        broker.start()
    devices.send(broker, 1)
    await_drained(broker)
    kept = [] if kind in EMPTY else [0, 1, 2, 3]
    assert sorted(target.arrived()) == of_all_cars(*kept, 2, 3, 4)


@pytest.mark.parametrize("kind", ["postgres", pytest.param("s3", marks=pytest.mark.long)])
def test_a_crash_during_the_resend_repeats_nothing(kind, destination, start_broker, join):
    target = destination(kind)
    broker = start_broker("", target.sections())
    Devices(join, CARS).send(broker, 2)
    await_drained(broker)
    with target.hanging():
        rewind(broker, "earliest")
        target.await_hung_request()
        broker.kill9()
    broker.start()
    await_drained(broker)
    assert sorted(target.arrived()) == of_all_cars(0, 1, 0, 1)


def test_a_table_is_whole_again_although_the_sink_ran_on(destination, start_broker, join):
    target, devices = destination("postgres"), Devices(join, CARS)
    broker = start_broker("", target.sections())
    devices.send(broker, 1)
    await_drained(broker)
    backup = time_after_records(broker)
    target.run("create table a as table reports; create table b as table naru_offsets")
    devices.send(broker, 1)
    await_drained(broker)
    target.run("truncate reports, naru_offsets;"
               "insert into reports table a; insert into naru_offsets table b")
    devices.send(broker, 1)
    await_drained(broker)
    assert sorted(target.arrived()) == of_all_cars(0, 2)

    pause(broker)
    target.run(f"DELETE FROM reports WHERE received_at >= '{backup}'")
    rewind(broker, backup)
    naru_sinks(broker, "resume", "main")
    await_drained(broker)
    assert sorted(target.arrived()) == of_all_cars(0, 1, 2)


def test_a_rewind_skips_the_rows_that_a_unique_key_finds(destination, start_broker, join):
    target, devices = destination("postgres"), Devices(join, CARS)
    broker = start_broker("", target.sections(f"batch_records 5\n{ALWAYS_BURY}"))
    devices.send(broker, 3)
    await_drained(broker)
    target.run("create unique index on reports (key, (payload->>'n'))")
    for _ in range(2):
        target.run("delete from reports where payload->>'n' = '1'")
        rewind(broker, "earliest")
        wait_until(lambda: sorted(target.arrived()) == of_all_cars(0, 1, 2), 60, "the missing rows")
        await_drained(broker)
    assert not broker.records("dead-letter")

    join(broker).publish(f"report/{CARS[0]}", '{"n": 0}', 1)  # A new record is not skipped.
    assert "23505" in str(dead_letters(broker, 1))


def test_a_rewind_counts_warns_and_never_skips(start_broker, join, tmp_path):
    target, devices = Directory(tmp_path / "files"), Devices(join, CARS)
    broker = start_broker("", target.sections("rotate_after 1s\n\nstream audit"))
    devices.send(broker, 1)
    await_drained(broker)
    assert not rewind(broker, "-1h", "--dry-run")["truncated"]
    broker.api("DELETE", "/v1/streams/reports/records")
    devices.send(broker, 1)
    await_drained(broker)
    pause(broker)
    done = naru_sinks(broker, "rewind", "main", "--to", "earliest", "--dry-run")
    assert "no longer reaches back" in done.stderr
    assert sink(broker)["lag"] == 0

    assert rewind(broker, "earliest")["records"] == len(CARS)
    assert rewind(broker, time_after_records(broker))["records"] == 0
    assert sink(broker)["lag"] == len(CARS)
    naru_sinks(broker, "resume", "main")
    wait_until(lambda: sorted(target.arrived("*.ndjson")) == of_all_cars(0, 1, 1), 30, "the files")
    assert "/v1/sinks/main/rewind?to=0" in [each["target"] for each in audit_records(broker)]
    assert broker.get("/v1/streams/reports/consumers")["consumers"] == []

    now = int(time.time())
    for query in ("", "to=x", f"to={now}", f"to={now + 60}000", "to=0&dry_run=yes",
                  "to=0&local=true", "to=0&key=car1"):
        assert broker.api("POST", f"/v1/sinks/main/rewind?{query}")[0] == 400, query
    assert broker.api("POST", "/v1/sinks/other/rewind?to=0")[0] == 404


def test_an_older_record_of_another_lane_does_not_prove_a_rewind_complete(start_nodes, join,
                                                                          destination) -> None:
    limited = STREAM.replace("stream reports", "stream reports\nretention_bytes 300k")
    broker = start_nodes(destination("http").sections("", limited), True)[0]
    client = join(broker)
    for number in range(30):
        client.publish(f"report/quiet{number}", '{"n": 0}', 1)
    to = time_after_records(broker)
    assert rewind(broker, to, "--dry-run").get("complete", True)
    for number in range(60):
        client.publish("report/busy", json.dumps({"n": number, "pad": "x" * 10_000}), 1)
    wait_until(lambda: len(broker.records("reports")) < 60, 30, "retention")
    done = naru_sinks(broker, "rewind", "main", "--to", to, "--dry-run", "--json")
    answer = json.loads(done.stdout)
    assert answer["truncated"] and not answer["complete"]
    assert "records may be missing" in done.stderr


def test_a_sink_that_never_delivered_counts_its_loss_across_changes(scripted, start_broker,
                                                                    join) -> None:
    refused = []
    broken = scripted(lambda request: refused.append(request) or Response(503))
    working = scripted(lambda request: Response(204))
    broker = start_broker("", sections("http", f"url {broken.url}"))
    Devices(join, CARS[:1]).send(broker, 5)
    wait_until(lambda: refused)
    broker.api("DELETE", "/v1/streams/reports/records")
    config = broker.config_file.read_text()
    for path in ("first", "second"):
        broker.config_file.write_text(config.replace(broken.url, f"{working.url}/{path}"))
        assert broker.api("POST", "/v1/config/reload")[0] == 200
        wait_until(lambda: sink(broker)["lost"] == 5, 10, "the loss")


def test_a_webhook_gets_a_new_idempotency_key(scripted, start_broker, join):
    keys = []
    hook = scripted(
        lambda request: keys.append(request.headers["idempotency-key"]) or Response(204))
    broker = start_broker("", sections("http", f"url {hook.url}"))
    Devices(join, "a").send(broker, 1)
    for _ in range(2):
        await_drained(broker)
        rewind(broker, "earliest")
    await_drained(broker)
    assert len(set(keys)) == 3


def await_all_drained(broker):
    wait_until(lambda: not any(each["lag"] for each in broker.get("/v1/sinks")["sinks"]))


def redrive(broker):
    status, done = broker.api("POST", "/v1/streams/dead-letter/redrive", {})
    assert status == 200, done
    await_all_drained(broker)
    return done["taken"], done["dead_letters"]


@pytest.mark.parametrize("split, is_cluster", [
    ("", False), ("split k", False), pytest.param("split k", True, marks=pytest.mark.long)])
def test_a_redrive_reaches_only_its_sink(split, is_cluster, destination, start_nodes, join):
    main, other = destination("http"), destination("http")
    text = main.sections(f"{ALWAYS_BURY}\n\nsink http main2\nfrom reports\n{other.lines()}",
                         f"{STREAM}{split}\n")
    broker = start_nodes(text, is_cluster)[-1]
    with main.scripted(lambda request: Response(422)):
        join(broker).publish("report/a", '{"n": 7, "k": [1, 2]}', 1)
        dead_letters(broker, 1)
        assert redrive(broker) == (1, 0)
        dead_letters(broker, 2)
    assert redrive(broker) == (1, 0)
    expected = [("a", 7)] * (2 if split else 1)
    assert main.arrived() == other.arrived() == expected
    assert len(broker.records("reports")) == len(expected)

    for name in "main", "main2":
        for query in "&dry_run=true", "":
            _, answer = broker.api("POST", f"/v1/sinks/{name}/rewind?to=0{query}")
            assert (answer["records"], answer["exact"]) == (1, True)
    await_all_drained(broker)
    assert main.arrived() == other.arrived() == 2 * expected


def reject_parts(target, *parts: int) -> contextlib.AbstractContextManager:
    def answer(request) -> Response:
        is_bad = any(line["part"] in parts for line in request.lines())
        return Response(422) if is_bad else target.serve(request)
    return target.scripted(answer)


def split_sections(target) -> str:
    return target.sections(ALWAYS_BURY, f"{STREAM}split n\n")


@pytest.mark.parametrize("is_cluster", [False, pytest.param(True, marks=pytest.mark.long)])
def test_each_part_keeps_one_id(is_cluster: bool, destination, start_nodes, join) -> None:
    target = destination("http")
    broker = start_nodes(split_sections(target), is_cluster)[-1]
    with reject_parts(target, 2, 4, 5):
        join(broker).publish("report/a", '{"n": [1, 2, 3, 4, 5, 6]}', 1)
        (letter,) = dead_letters(broker, 1)
    with reject_parts(target, 4):
        assert redrive(broker) == (1, 0)
        dead_letters(broker, 2)
    assert redrive(broker) == (1, 0)
    assert [(each["payload"]["n"], each["part"], each["parts"]) for each in target.records] == [
        (n, n, 6) for n in (1, 3, 6, 2, 5, 4)]
    assert letter["note_text"].startswith("sink main, reports, n: only parts 2,4-5: ")

    rewind(broker, "earliest")
    wait_until(lambda: len(target.records) >= 12, 30, "the rewound parts")
    await_drained(broker)
    assert target.records[6:] == target.records[:6]


def test_a_table_in_place_of_a_webhook_gets_all_parts(destination, start_broker, join) -> None:
    hook, table = destination("http"), destination("postgres")
    broker = start_broker("", split_sections(hook))
    with reject_parts(hook, 1):
        join(broker).publish("report/a", '{"n": [1, 2]}', 1)
        await_drained(broker)
    broker.terminate()
    broker.sections = table.sections()
    broker.start()
    assert redrive(broker) == (1, 0)
    assert sorted(table.arrived()) == [("a", 1), ("a", 2)]


def test_a_rewind_sends_a_redriven_record_once(destination, start_broker, join):
    target, devices = destination("http"), Devices(join, "a")
    broker = start_broker("", target.sections(ALWAYS_BURY))
    with target.scripted(lambda request: Response(422)):
        devices.send(broker, 1)
        await_drained(broker)
    after_original = time_after_records(broker)
    for number in 1, 2:  # The copy is more than one step of the search away.
        join(broker).publish("report/a", json.dumps({"n": number, "pad": "x" * 600_000}), 1)
    before_redrive = time_after_records(broker)
    assert redrive(broker) == (1, 0)
    for to in "earliest", after_original:
        pause(broker)
        assert rewind(broker, to)["records"] == 3
        broker.crash_and_restart()
        naru_sinks(broker, "resume", "main")
        await_drained(broker)
    assert target.arrived() == 3 * [("a", 1), ("a", 2), ("a", 0)]
    assert rewind(broker, before_redrive)["records"] == 1
    wait_until(lambda: target.arrived()[9:] == [("a", 0)], 30, "the redriven record")


@pytest.mark.parametrize("is_cluster", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_stalled_sink_fails_its_test(is_cluster, destination, start_nodes, join):
    target = destination("postgres")
    # With one key, only one node of the cluster stalls.
    nodes = start_nodes(target.sections("refused_record stall" if is_cluster else ""), is_cluster)
    broker, devices = nodes[0], Devices(join, "a" if is_cluster else CARS)
    devices.send(broker, 1)
    await_drained(broker)
    pause(broker)
    target.run("alter table reports add constraint closed check (false) not valid")
    devices.send(broker, 1)
    naru_sinks(broker, "resume", "main")

    def names_the_cause(node):
        code, detail = check_sink(node)
        return code == 1 and "is stalled" in detail and '"closed"' in detail
    await_state(broker, "stalled")
    wait_until(lambda: all(map(names_the_cause, nodes)), 30, "the cause")
    target.run("alter table reports drop constraint closed")
    await_drained(broker)
    wait_until(lambda: check_sink(broker)[0] == 0, 30, "a test that passes")


def test_the_dead_letter_of_a_removed_sink_waits_for_it(destination, start_broker, join):
    target = destination("http")
    broker = start_broker("", target.sections(ALWAYS_BURY))
    with target.scripted(lambda request: Response(422)):
        Devices(join, "a").send(broker, 1)
        await_drained(broker)
    for broker.sections, outcome in (STREAM, (0, 1)), (target.sections(), (1, 0)):
        broker.kill9()
        broker.start()
        assert redrive(broker) == outcome
    assert target.arrived() == [("a", 0)]
