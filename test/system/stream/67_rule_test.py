"""Rules: where, select, split, lookup and payloads, dead letters and their way back."""
import json
import re
import subprocess

import pytest

from narud_server import ROOT, naru_binary, narud_binary, wait_until
from raw_mqtt import V5

GUIDE = (ROOT / "deploy" / "guide" / "rules.md").read_text()

RULES = """
stream fast
stream samples
stream few
keys_max 1

rule fast
from car/+
where speed > 80 and topic[1] != 'test'
select *, received_at() as received_at, speed / 3.6 as speed
to fast
key ${vin}

rule samples
from batch
split samples
to samples
key ${vin}

rule few
from few/+
select n * 2 as n, client_id
to few
key ${topic[1]}
"""


CLUSTER_SECTIONS = RULES


@pytest.fixture
def rules_broker(start_broker):
    return start_broker("", RULES)


def payloads(records):
    return [json.loads(record["payload"]) for record in records]


def naru(broker, *arguments, code=0):
    done = subprocess.run([naru_binary(), "--socket", broker.api_socket, *map(str, arguments)],
                          text=True, check=False, timeout=120, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE)
    assert done.returncode == code, done
    return done.stdout


def refusal(broker, *arguments):
    done = subprocess.run([naru_binary(), "--socket", broker.api_socket, *arguments], text=True,
                          check=False, timeout=120, capture_output=True)
    assert done.returncode != 0, done
    return done.stderr


def restart_with(broker, sections):
    assert broker.terminate() == 0
    broker.sections = sections
    broker.start()


@pytest.mark.core
@pytest.mark.parametrize("qos", [0, 1, 2])
def test_where_and_select_decide_what_is_stored(rules_broker, join, version, qos):
    car = join(rules_broker, version, "car1")
    for speed in 72, 90, 108:
        car.publish("car/1", json.dumps({"vin": "K1", "speed": speed}), qos)
    car.publish("car/test", json.dumps({"vin": "K1", "speed": 200}), qos)
    car.publish("car/1", json.dumps({"vin": "K1"}), qos)
    wait_until(lambda: len(rules_broker.records("fast")) == 2, what="both records")
    rules_broker.crash_and_restart()
    records = rules_broker.records("fast")
    assert payloads(records) == [
        {"vin": "K1", "speed": speed, "received_at": record["received_at"]}
        for speed, record in zip((25, 30), records)]
    assert [(r["key"], r["sequence"]) for r in records] == [("K1", 1), ("K1", 2)]
    assert rules_broker.records("dead-letter") == []


def test_rules_know_the_user(start_broker, join):
    broker = start_broker("", "stream s\nrule r\nfrom t\nwhere username = 'alice'\n"
                          "select username, property('content_type') as kind\nto s\n")
    for user in "alice", "bob", None:
        for qos, clean in (0, True), (1, True), (2, True), (2, False):
            client = join(broker, client_id=f"{user}{qos}{clean}", clean=clean, username=user,
                          properties=() if clean else {"session_expiry_interval": 60})
            client.publish("t", b"{}", qos)
    wait_until(lambda: len(broker.records("s")) >= 4, what="the records")
    assert payloads(broker.records("s")) == [{"username": "alice", "kind": None}] * 4


def test_rules_know_when_a_message_expires(start_broker, join):
    broker = start_broker("", "stream s\nrule r\nfrom t\n"
                          "select property('message_expiry_interval') as seconds\nto s\n")
    client = join(broker, V5)
    for qos in 0, 1, 2:
        client.publish("t", b"{}", qos, properties={"message_expiry_interval": 3600})
        client.publish("t", b"{}", qos)
    wait_until(lambda: len(broker.records("s")) == 6, what="the records")
    seconds = [payload["seconds"] for payload in payloads(broker.records("s"))]
    assert seconds[1::2] == [None] * 3
    assert all(3590 < each <= 3600 for each in seconds[::2])


@pytest.mark.core
def test_an_envelope_is_read_as_its_parts(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    for first in range(0, 30, 3):
        samples = [{"n": first}, {"n": first + 1}, {"n": first + 2, "vin": "own"}]
        car.publish("batch", json.dumps({"vin": "K1", "samples": samples}), 1)
    seen, cursor, more = [], "earliest", True
    while more:
        page = rules_broker.get(f"/v1/streams/samples/records?from={cursor}&limit=4")
        assert len(page["records"]) in (3, 6)
        seen += page["records"]
        cursor, more = page["cursor"], page["more"]
    assert [p["n"] for p in payloads(seen)] == list(range(30))
    assert payloads(seen)[:3] == [{"vin": "K1", "n": 0}, {"vin": "K1", "n": 1},
                                  {"vin": "own", "n": 2}]
    assert [(r["sequence"], r["part"], r["parts"]) for r in seen[3:6]] == [(2, n, 3)
                                                                           for n in (1, 2, 3)]
    # What is stored stands for the same under another configuration.
    restart_with(rules_broker, "stream samples\n")
    assert rules_broker.records("samples") == seen


def test_what_does_not_fit_is_a_dead_letter_as_it_came(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    car.publish("car/1", b'{"vin": "K1", "speed": "fast"}', 1)
    car.publish("car/1", b"\x00\xff", 1)
    car.publish("batch", b'{"vin": "K1", "samples": 5}', 1)
    letters = rules_broker.records("dead-letter")
    assert [(r["rule"], r["note"], r["topic"]) for r in letters] == [
        ("fast", "wrong_type", "car/1"), ("fast", "not_json", "car/1"),
        ("samples", "not_split", "batch")]
    assert letters[0]["payload"] == '{"vin": "K1", "speed": "fast"}'
    assert "speed is text, not a number" in letters[0]["note_text"]
    rows = [line.split("\t") for line in naru(rules_broker, "rule", "list").splitlines()]
    assert [(row[0], row[3:6]) for row in rows] == [
        ("fast", ["2", "0", "2"]), ("samples", ["1", "0", "1"]), ("few", ["0", "0", "0"])]


def test_dead_letters_go_back_through_the_rules_of_today(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    for number in range(250):
        car.publish("batch", json.dumps({"vin": number, "values": [number]}), 1)
    car.publish("batch", b"no json", 1)
    car.publish("car/1", b'{"vin": "K1", "speed": "fast"}', 1)
    for key in range(300):
        car.publish(f"few/{key}", b'{"n": 1}', 1)
    few = len(rules_broker.records("few"))
    assert 0 < few < 300
    # The same rules want the same, and there is no more room for keys.
    assert naru(rules_broker, "stream", "redrive", code=1) == f"{300 - few}\t252\t0\n"
    assert len(rules_broker.records("few")) == few
    restart_with(rules_broker, RULES.replace("split samples", "split values")
                 .replace("speed > 80", "nothing = 5").replace("keys_max 1", ""))
    told = json.loads(naru(rules_broker, "--json", "stream", "redrive", code=1))
    assert told == {"taken": 250 + 300 - few, "dead_letters": 1, "left_out": 1}
    assert sorted(p["values"] for p in payloads(rules_broker.records("samples"))) == \
        list(range(250))
    # What had been made once is not made again.
    assert payloads(rules_broker.records("few")) == [{"n": 2, "client_id": "car1"}] * 300
    told = json.loads(naru(rules_broker, "--json", "stream", "redrive", code=1))
    assert told == {"taken": 0, "dead_letters": 1, "left_out": 0}


def test_records_under_too_many_keys_keep_their_key(rules_broker, join):
    """Also where what is stored does not have it any more."""
    rules = RULES + "rule bare\nfrom bare\nselect n\nto few\nkey ${vin}\n"
    restart_with(rules_broker, rules)
    car = join(rules_broker, client_id="car1")
    for number in range(600):
        car.publish("bare", json.dumps({"vin": f"K{number}", "n": number}), 1)
    assert len(rules_broker.records("few")) < 600
    restart_with(rules_broker, rules.replace("keys_max 1", ""))
    naru(rules_broker, "stream", "redrive")
    assert {r["key"]: json.loads(r["payload"]) for r in rules_broker.records("few")} == \
        {f"K{number}": {"n": number} for number in range(600)}


def test_keys_without_records_make_room(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    for key in range(600):
        car.publish(f"few/{key}", b'{"n": 1}', 1)
    few = len(rules_broker.records("few"))
    assert 0 < few < 600
    assert f"all {few} records" in refusal(rules_broker, "stream", "clear", "few")
    assert len(rules_broker.records("few")) == few
    told = naru(rules_broker, "stream", "clear", "few", "--yes")
    assert told == f"stream few: {few} records cleared\n"
    assert rules_broker.records("few") == []
    rules_broker.crash_and_restart()
    car = join(rules_broker, client_id="car1")
    for key in range(600, 1200):
        car.publish(f"few/{key}", b'{"n": 1}', 1)
    records = rules_broker.records("few")
    assert len(records) >= few * 0.9  # As many lanes have a key, about.
    assert {r["sequence"] for r in records} <= {1, 2}


def test_a_stream_without_a_section_is_told_and_can_be_cleared(rules_broker, join):
    join(rules_broker, client_id="car1").publish("car/1", b'{"vin": "K1", "speed": 90}', 1)
    restart_with(rules_broker, "stream other\n")
    assert "stream_left stream=fast records=1" in rules_broker.log()
    listed = naru(rules_broker, "stream", "list").splitlines()
    assert [line.split("\t")[4] for line in listed if line.startswith("fast")] == \
        ["none: not configured"]
    naru(rules_broker, "stream", "clear", "fast", "--yes")
    assert "fast" not in naru(rules_broker, "stream", "list")


def test_a_consumer_that_nobody_uses_is_forgotten(rules_broker, join):
    join(rules_broker, client_id="car1").publish("car/1", b'{"vin": "K1", "speed": 90}', 1)
    for consumer in "dashbaord", "dashboard":
        naru(rules_broker, "stream", "tail", "fast", "--consumer", consumer)
    naru(rules_broker, "stream", "consumers", "fast", "--forget", "dashbaord")
    rules_broker.crash_and_restart()
    left = naru(rules_broker, "stream", "consumers", "fast").splitlines()
    assert [line.split("\t")[:2] for line in left] == [["dashboard", "0"]]
    assert "no consumer" in refusal(rules_broker, "stream", "consumers", "fast", "--forget", "x")


def test_a_redrive_that_is_interrupted_loses_nothing(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    for number in range(500):
        car.publish("batch", json.dumps({"vin": "K1", "values": [number]}), 1)
    restart_with(rules_broker, RULES.replace("split samples", "split values"))
    _, first = rules_broker.api("POST", "/v1/streams/dead-letter/redrive", {})
    assert first["more"]
    process = subprocess.Popen([naru_binary(), "--socket", rules_broker.api_socket, "stream",
                                "redrive"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    rules_broker.crash_and_restart()
    process.kill()
    process.wait()
    naru(rules_broker, "stream", "redrive")
    values = [p["values"] for p in payloads(rules_broker.records("samples"))]
    assert set(values) == set(range(500))
    assert len(values) <= 700  # One step at most is stored again for each interruption.


def test_envelopes_and_dead_letters_of_a_cluster(cluster, join):
    nodes = cluster.nodes
    for number in range(30):
        car = join(nodes[number % 3], client_id=f"car{number}")
        car.publish("batch", json.dumps({"vin": f"K{number}", "samples": [1, 2, 3]}), 1)
        car.publish("batch", b"{}", 1)
    seen, cursor, more = [], "earliest", True
    while more:
        page = nodes[1].get(f"/v1/streams/samples/records?from={cursor}&limit=7")
        seen += [(r["key"], r["part"]) for r in page["records"]]
        cursor, more = page["cursor"], page["more"]
    assert sorted(seen) == sorted((f"K{n}", part) for n in range(30) for part in (1, 2, 3))
    told = json.loads(naru(nodes[2], "--json", "stream", "redrive", code=1))
    assert told == {"taken": 0, "dead_letters": 30, "left_out": 0}
    assert len(nodes[0].records("dead-letter")) == 60
    counts = [row.split("\t")[3:6] for row in naru(nodes[0], "rule", "list").splitlines()]
    assert counts[1] == ["90", "30", "60"]


def test_dead_letters_of_many_clients_have_a_key_left(start_broker, join):
    broker = start_broker("", RULES + "\nstream dead-letter\nkeys_max 1\n")
    for number in range(600):
        client = join(broker, client_id=f"client{number}")
        client.publish("car/1", b"x", 1)
        client.close()
    letters = broker.records("dead-letter")
    assert len(letters) == 600
    assert "" in {letter["key"] for letter in letters}


def test_a_table_is_read_again_and_a_bad_one_is_not(start_broker, join, tmp_path):
    table = tmp_path / "cars.csv"

    def write(text):
        aside = tmp_path / "aside"
        aside.write_text(text)
        aside.rename(table)

    write("client_id,vehicle\ncar1,12-3456\n")
    broker = start_broker("", f"stream s\nrule r\nfrom r\nlookup {table}\n"
                          "select lookup('vehicle') as vehicle\nto s\n")
    car = join(broker, client_id="car1")

    def vehicle():
        car.publish("r", b"", 1)
        return payloads(broker.records("s"))[-1]["vehicle"]

    assert vehicle() == "12-3456"
    write("client_id,vehicle\ncar1,new\n")
    wait_until(lambda: vehicle() == "new", what="the new table")
    write("client_id,vehicle\ncar1\n")
    wait_until(lambda: "lookup_refused" in broker.log(), what="the refusal")
    write("client_id,car\ncar1,other\n")
    wait_until(lambda: "no column vehicle" in broker.log(), what="the second refusal")
    assert vehicle() == "new"


def test_a_wrong_rule_is_refused_with_line_and_column(tmp_path):
    file = tmp_path / "naru.conf"
    table = tmp_path / "cars.csv"
    table.write_text("id,name\nA\n")
    file.write_text("listener 1883\nstream s\nrule r\nfrom a\nto s\nwhere speed > > 3\n"
                    f"rule q\nfrom a\nto s\nlookup {table}\n")
    done = subprocess.run([narud_binary(), "--check", "-c", file], text=True, timeout=60,
                          check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 2
    assert f"{file}:6: error: where, column 15: expected a value, not >" in done.stdout
    assert f"{file}:10: error: " in done.stdout and "line 2 has 1 columns" in done.stdout


# ------------------------------------------------------------------- the guide


def fenced(kind):
    return re.findall(rf"^```{kind}\n(.*?)^```", GUIDE, re.M | re.S)


def test_the_guide_does_what_it_says(start_broker, join, tmp_path):
    envelope, told = fenced("json")[:2]
    (tmp_path / "vehicles.csv").write_text(fenced("csv")[0])
    rules = fenced("conf")[0].replace("/etc/naru", str(tmp_path))
    broker = start_broker("", rules)
    join(broker, client_id="car1").publish("report", envelope.encode(), 1)
    records = broker.records("kinematic")
    expected = [json.loads(line) for line in told.splitlines()]
    for part, record in zip(expected, records):
        part["received_at"] = record["received_at"]
    assert payloads(records) == expected
    assert {record["key"] for record in records} == {"A7"}
    (tmp_path / "envelope.json").write_text(envelope)
    trial = naru(broker, "--json", "rule", "test", "-c", broker.config_file, "-t", "report", "-f",
                 tmp_path / "envelope.json")
    assert len(json.loads(trial)[0]["records"]) == 2


def test_the_guide_has_every_function():
    """As the rows of broker/rules/functions.cpp have them."""
    text = (ROOT / "broker" / "rules" / "functions.cpp").read_text()
    rows = re.findall(r'^  \{"\w+", "([^"]+)", "([^"]+)"', text, re.M)
    assert len(rows) > 20
    page = (ROOT / "deploy" / "guide" / "expressions.md").read_text()
    for usage, meaning in rows:
        assert f"| `{usage}` | {meaning} |" in page
