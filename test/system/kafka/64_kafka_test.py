"""Sinks to Kafka: what PUBACK said arrives in a real Kafka, whatever happens to it or to narud."""
import json
import subprocess
import time

import pytest

import bounds
import kafka_server
from kafka_checks import IN_FLIGHT, await_drained, await_state, check, sections, send, sink, \
    unsigned_token
from narud_cluster import UnreplicatedCluster
from narud_server import ROOT, let_pass, naru_binary, wait_until


@pytest.mark.smoke
def test_a_message_arrives_with_its_key_and_headers(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("plain"))
    more = "header speed ${speed} km/h\nheader heading ${heading}"
    broker = start_broker("", sections(kafka, topic, more))
    trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
    join(broker, client_id="car1").publish("report/D-1", json.dumps({"speed": 30}), 1,
                                          properties={"user_property": ("traceparent", trace)})
    await_drained(broker)
    record, = kafka.records(topic)
    assert record["key"] == "D-1"
    assert json.loads(record["payload"]) == {"speed": 30}
    headers = record["headers"]
    assert (headers["topic"], headers["client_id"]) == ("report/D-1", "car1")
    assert (headers["speed"], headers["traceparent"]) == ("30 km/h", trace)
    assert "heading" not in headers
    stored = broker.records("reports")[0]
    assert record["ts"] == stored["received_at"]
    for name in "sequence", "epoch", "publish", "received_at":
        assert headers[name] == str(stored[name])


def test_kafkas_own_consumer_reads_it(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("console"))
    broker = start_broker("", sections(kafka, topic))
    send(join(broker), "a", range(20))
    await_drained(broker)
    assert kafka.console_records(topic, 20) == [("a", json.dumps({"n": n})) for n in range(20)]


def test_a_kafka_far_away_gets_and_gives_records(kafka, start_broker, join, unique):
    """300 ms there and back: once, exactly once, and from it."""
    once, exactly, back = (kafka.create_topic(unique(name), 1) for name in ("far", "exact", "back"))
    text = sections(kafka, once) + "sink kafka exact\nfrom reports\nexactly_once true\n" \
        f"brokers {kafka.address}\ntopic {exactly}\n" \
        f"source kafka back\nbrokers {kafka.address}\nfrom {back}\nto back/${{key}}\n"
    kafka.write(back, [("a", "hello")])
    kafka.wire.delay = 0.15
    try:
        broker = start_broker("", text.replace(kafka.address, kafka.wire.address))
        listener = join(broker, client_id="listener")
        listener.subscribe("back/a", 1)
        send(join(broker), "a", range(50))
        wait_until(lambda: not any(each["lag"] for each in broker.get("/v1/sinks")["sinks"]), 60,
                   "two empty sinks")
        assert listener.take(30).payload == b"hello"
        wait_until(lambda: broker.get("/v1/sinks")["sources"][0]["state"] == "receiving", 30,
                   "a source that knows it is well")
    finally:
        kafka.wire.heal()
    for topic, *options in (once,), (exactly, "-X", "isolation.level=read_committed"):
        assert check(kafka.records(topic, *options), {"a": range(50)}) == 0


@pytest.mark.smoke
def test_each_key_is_in_one_partition_and_in_order(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("order"))
    broker = start_broker("", sections(kafka, topic))
    acknowledged = {}
    for car in "abcdef":
        acknowledged[car] = range(300)
        send(join(broker), car, range(300))
    await_drained(broker)
    records = kafka.records(topic)
    assert check(records, acknowledged) == 0
    assert len({(record["key"], record["partition"]) for record in records}) == 6
    for car in "abcdef":
        sequences = [int(r["headers"]["sequence"]) for r in records if r["key"] == car]
        assert sequences == list(range(1, 301))


def test_topics_follow_a_field_and_what_has_none_is_a_dead_letter(kafka, start_broker, join,
                                                                  unique):
    stem = unique("message")
    for kind in "log", "boot":
        kafka.create_topic(f"{stem}-{kind}")
    broker = start_broker("", sections(kafka, stem + "-${type}"))
    car = join(broker, client_id="car1")
    for payload in '{"type":"log"}', '{"type":"boot"}', '{"other":1}', '{"type":"log","b":1}':
        car.publish("report/D-1", payload, 1)
    await_drained(broker)
    assert [r["payload"] for r in kafka.records(f"{stem}-log")] == ['{"type":"log"}',
                                                                    '{"type":"log","b":1}']
    assert len(kafka.records(f"{stem}-boot")) == 1
    letter, = broker.records("dead-letter")
    assert (letter["payload"], letter["note"]) == ('{"other":1}', "refused")
    assert "main" in letter["note_text"] and "type" in letter["note_text"]
    assert sink(broker)["dead_letters"] == 1


@pytest.mark.measures
def test_a_kafka_that_hangs_delays_no_acknowledgement(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("hang"))
    broker = start_broker("", sections(kafka, topic))
    car = join(broker)
    send(car, "a", range(10))
    await_drained(broker)
    kafka.hang()
    begin, slowest, count = time.monotonic(), 0, 10
    memory = broker.memory_kib()
    while time.monotonic() < begin + 10:
        sent = time.monotonic()
        send(car, "a", range(count, count + 100))
        slowest = max(slowest, time.monotonic() - sent)
        count += 100
        let_pass(0.1)
    bounds.below(slowest, 2, "seconds for 100 acknowledgements")
    told = await_state(broker, "stalled")
    assert told["lag"] >= count - 10 - IN_FLIGHT
    assert "sink main" in " ".join(broker.status()["problems"])
    bounds.below(broker.memory_kib(), memory + 60_000, "resident KiB")
    kafka.go_on()
    await_drained(broker)
    assert sink(broker)["state"] == "delivering"
    assert broker.status()["health"] == "green"
    assert check(kafka.records(topic), {"a": range(count)}) == 0


@pytest.mark.parametrize("promise", ["", "exactly_once true"])
def test_an_idle_sink_says_that_kafka_is_gone(kafka, start_broker, join, unique, promise):
    topic = kafka.create_topic(unique("idle"))
    broker = start_broker("", sections(kafka, topic, promise))
    send(join(broker), "a", range(5))
    await_drained(broker)
    await_state(broker, "delivering")
    kafka.stop()
    assert await_state(broker, "stalled")["last_error"]
    assert "sink main" in " ".join(broker.status()["problems"])
    kafka.go_on()
    assert await_state(broker, "delivering")["last_error"] == ""
    send(join(broker), "a", range(5, 10))
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(10)}) == 0


def test_a_sink_may_wait_with_a_record_until_its_topic_takes_it(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("large"), 1, max_message_bytes=3000)
    broker = start_broker("", sections(kafka, topic, "refused_record stall\ncompression none"))
    car = join(broker)
    send(car, "a", range(3))
    car.publish("report/a", json.dumps({"n": 3, "filler": "x" * 5000}), 1)
    send(car, "a", range(4, 10))
    assert "too large" in await_state(broker, "stalled")["last_error"].lower()
    assert broker.records("dead-letter") == []
    assert check(kafka.records(topic), {"a": range(3)}) == 0
    kafka.change_topic(topic, max_message_bytes=100_000)
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(10)}) == 0


@pytest.mark.measures
def test_a_hanging_kafka_does_not_hold_up_the_end(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("end"))
    broker = start_broker("", sections(kafka, topic))
    car = join(broker)
    send(car, "a", range(5))
    await_drained(broker)
    kafka.hang()
    send(car, "a", range(5, 2000))
    begin = time.monotonic()
    assert broker.terminate() == 0
    bounds.below(time.monotonic() - begin, 5, "seconds to shut down")
    kafka.go_on()
    broker.start()
    await_drained(broker)
    check(kafka.records(topic), {"a": range(2000)}, IN_FLIGHT)


def test_what_came_while_kafka_was_down_arrives_when_it_is_back(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("down"))
    broker = start_broker("", sections(kafka, topic))
    car = join(broker)
    send(car, "a", range(100))
    kafka.stop()
    send(car, "a", range(100, 2000))
    broker.crash_and_restart()
    await_state(broker, "stalled")
    send(join(broker), "a", range(2000, 2100))
    kafka.start()
    await_drained(broker)
    check(kafka.records(topic), {"a": range(2100)}, 100)


def test_a_missing_topic_stalls_the_sink_until_it_is_there(kafka, start_broker, join, unique):
    topic = unique("missing")
    broker = start_broker("", sections(kafka, topic))
    send(join(broker), "a", range(50))
    wait_until(lambda: "topic" in sink(broker)["last_error"], 30, "the reason")
    assert sink(broker)["state"] == "stalled"
    kafka.create_topic(topic)
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(50)}) == 0
    assert broker.records("dead-letter") == []


@pytest.mark.parametrize("exactly_once", ["false", "true"])
def test_the_missing_topic_of_one_device_stops_only_its_lane(
        kafka, start_broker, join, unique, exactly_once):
    stem = unique("device")
    kafka.create_topic(f"{stem}-b")
    broker = start_broker(
        "", sections(kafka, stem + "-${topic[1]}", f"exactly_once {exactly_once}"))
    send(join(broker), "a", range(50))
    wait_until(lambda: "topic" in sink(broker)["last_error"], 30, "the reason")
    send(join(broker), "b", range(2000))
    wait_until(lambda: sink(broker)["delivered"] == 2000, 60, "the other device's records")
    wait_until(lambda: sink(broker)["lag"] == 50, 30, "their commit")
    assert sink(broker)["state"] == "stalled"
    kafka.create_topic(f"{stem}-a")
    await_drained(broker)
    assert check(kafka.records(f"{stem}-a"), {"a": range(50)}) == 0
    assert check(kafka.records(f"{stem}-b"), {"b": range(2000)}) == 0


def test_a_missing_topic_can_make_dead_letters(kafka, start_broker, join, unique):
    broker = start_broker("", sections(kafka, unique("never"), "missing_topic dead_letter"))
    send(join(broker), "a", range(20))
    await_drained(broker)
    letters = broker.records("dead-letter")
    assert [json.loads(each["payload"])["n"] for each in letters] == list(range(20))
    assert {each["note"] for each in letters} == {"no_topic"}


def test_a_topic_that_cannot_be_holds_nobody_up(kafka, start_broker, join, unique):
    stem = unique("message")
    kafka.create_topic(f"{stem}-log")
    broker = start_broker("", sections(kafka, stem + "-${type}"))
    car = join(broker)
    for kind in "log", "no such topic", "\n", "x" * 250, "log":
        car.publish("report/D-1", json.dumps({"type": kind, "secret": 1}), 1)
    await_drained(broker)
    assert len(kafka.records(f"{stem}-log")) == 2
    letters = broker.records("dead-letter")
    assert [each["note"] for each in letters] == ["refused"] * 3
    assert "no such topic' is not a valid Kafka topic name" in letters[0]["note_text"]
    assert "secret" not in letters[0]["note_text"]


def test_dead_letters_of_a_sink_go_back_to_their_stream(kafka, start_broker, join, unique):
    topic = unique("late")
    broker = start_broker("", sections(kafka, topic, "missing_topic dead_letter"))
    send(join(broker), "a", range(20))
    await_drained(broker)
    kafka.create_topic(topic)

    def arrived():  # Kafka's client looks for topics every few seconds.
        status, done = broker.api("POST", "/v1/streams/dead-letter/redrive", {})
        assert (status, done["taken"]) == (200, 20)
        await_drained(broker)
        return kafka.records(topic)

    check(wait_until(arrived, 40, "the topic"), {"a": range(20)}, IN_FLIGHT)


@pytest.mark.parametrize("exactly_once, arrived", [("false", 2), ("true", 0)])
def test_a_redrive_repeats_no_part(exactly_once, arrived, kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("parts"))
    text = sections(kafka, "${k}", f"exactly_once {exactly_once}")
    broker = start_broker("", text.replace("to reports", "split k\nto reports"))
    join(broker).publish("report/a", json.dumps({"k": [topic, "no topic", topic]}), 1)
    await_drained(broker)
    assert broker.api("POST", "/v1/streams/dead-letter/redrive", {})[1]["taken"] == 1
    await_drained(broker)
    assert len(kafka.records(topic)) == arrived
    letters = broker.records("dead-letter")
    assert ["only parts 2:" in each["note_text"] for each in letters] == [arrived != 0] * 2


def test_parts_of_an_envelope_arrive_each_by_itself(kafka, start_broker, join, unique):
    """Also where all of them together are more than the topic takes at a time."""
    topic = kafka.create_topic(unique("parts"), 1, max_message_bytes=3000)
    text = sections(kafka, topic, "compression none").replace("to reports", "split k\nto reports")
    broker = start_broker("", text)
    car = join(broker)
    for number in range(3):
        car.publish("report/a", json.dumps({"n": number, "k": ["x" * 40] * 60}), 1)
    await_drained(broker)
    seen = []  # As the guide has it: what is not higher than the last came twice.
    for record in kafka.records(topic):
        headers = record["headers"]
        place = int(headers["sequence"]), int(headers["part"])
        assert headers["parts"] == "60"
        seen += [place] if not seen or place > seen[-1] else []
    assert seen == [(sequence, part) for sequence in (1, 2, 3) for part in range(1, 61)]
    assert broker.records("dead-letter") == []


@pytest.mark.parametrize("topic_takes", [1_000_000, 3000])
def test_a_record_too_large_is_a_dead_letter_and_the_rest_arrives(kafka, start_broker, join, unique,
                                                                  topic_takes):
    """Either we know it before (max_record_size), or the topic says so of a whole batch."""
    topic = kafka.create_topic(unique("large"), 1, max_message_bytes=topic_takes)
    ours = 3000 if topic_takes > 3000 else 1_000_000
    broker = start_broker("", sections(kafka, topic, f"max_record_size {ours}\ncompression none"))
    car = join(broker)
    for number in range(60):
        filler = "x" * (5000 if number in (20, 40) else 10)
        car.publish_unanswered("report/a", json.dumps({"n": number, "filler": filler}), 1)
    for _ in range(60):
        car.receive()
    await_drained(broker)
    fit = [number for number in range(60) if number not in (20, 40)]
    check(kafka.records(topic), {"a": fit}, IN_FLIGHT)
    letters = broker.records("dead-letter")
    assert [json.loads(each["payload"])["n"] for each in letters] == [20, 40]
    assert {each["note"] for each in letters} == {"refused"}


def test_an_orderly_restart_repeats_nothing(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("restart"))
    broker = start_broker("", sections(kafka, topic))
    for turn in range(5):
        send(join(broker), "a", range(turn * 3000, turn * 3000 + 3000))
        broker.restart()
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(15000)}) == 0


def test_a_paused_sink_stays_so_over_a_restart_and_goes_on(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("pause"))
    broker = start_broker("", sections(kafka, topic))
    assert broker.api("POST", "/v1/sinks/nobody/pause")[0] == 404
    assert broker.api("POST", "/v1/sinks/main/pause")[0] == 200
    await_state(broker, "paused")
    send(join(broker), "a", range(20))
    broker.restart()
    assert (sink(broker)["state"], sink(broker)["lag"]) == ("paused", 20)
    assert kafka.records(topic) == []
    assert broker.api("POST", "/v1/sinks/main/resume")[0] == 200
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(20)}) == 0


def test_every_node_of_a_cluster_delivers_its_part(kafka, servers, join, unique):
    topic = kafka.create_topic(unique("cluster"))
    cluster = UnreplicatedCluster(3, sections=sections(kafka, topic))
    servers.extend(cluster.nodes)
    try:
        cluster.start()
        acknowledged = {}
        for turn, node in enumerate(cluster.nodes):
            for number in range(8):
                acknowledged[f"{turn}-{number}"] = range(50)
                send(join(node), f"{turn}-{number}", range(50))
        for node in cluster.nodes:
            await_drained(node)
        told = sink(cluster.nodes[1])
        assert told["delivered"] == 24 * 50
        assert sum(node.get("/v1/sinks?local=true")["sinks"][0]["delivered"] != 0
                   for node in cluster.nodes) == 3
        assert check(kafka.records(topic), acknowledged) == 0
        cluster.nodes[0].api("POST", "/v1/sinks/main/pause")
        for node in cluster.nodes:
            wait_until(lambda: node.get("/v1/sinks?local=true")["sinks"][0]["state"] == "paused",
                       10, "a pause everywhere")
    finally:
        cluster.close()


def test_the_example_of_a_fleet_works_as_it_is(kafka, start_broker):
    """A fleet of naru's drives; Kafka has each report and each second once, under its car."""
    kinds = "boot", "log", "door"
    for topic in *(f"message-{kind}" for kind in kinds), "kinematic":
        kafka.create_topic(topic)
    text = (ROOT / "deploy" / "examples" / "socar" / "narud.conf").read_text()
    for ours, theirs in (("listener 1883 127.0.0.1", ""), ("allow_anonymous true", ""),
                         ("127.0.0.1:9092", kafka.address)):
        assert ours in text
        text = text.replace(ours, theirs)
    broker = start_broker("", text)
    subprocess.run([naru_binary(), "fleet", "--profile", "sharing", "-n", "10", "--speed", "600",
                    "--duration", "3s", "-p", str(broker.port)], check=True, timeout=60,
                   capture_output=True)
    wait_until(lambda: not any(each["lag"] for each in broker.get("/v1/sinks")["sinks"]), 60)
    stored = {each["name"]: each["records"] for each in broker.get("/v1/streams")["streams"]}
    assert stored["dead-letter"] == 0 < stored["seconds"]
    reports = {kind: kafka.records(f"message-{kind}") for kind in kinds}
    assert sum(map(len, reports.values())) == stored["reports"]
    for kind, records in reports.items():
        assert {json.loads(record["payload"])["type"] for record in records} == {kind}
    seconds = kafka.records("kinematic")
    assert len(seconds) == 60 * stored["seconds"]
    for record in seconds:
        second = json.loads(record["payload"])
        assert second["device_no"] == record["key"] and "speed" in second


@pytest.mark.parametrize("mechanism", ["plain", "scram-sha-256", "scram-sha-512"])
def test_a_sink_shows_its_password_over_tls(kafka, start_broker, join, unique, mechanism):
    topic = kafka.create_topic(unique("secure"))
    more = f"tls true\ncafile {kafka.authority.crt}\nsasl_mechanism {mechanism}\n" \
           "sasl_username naru\nsasl_password "
    text = sections(kafka, topic, more).replace(kafka.address, kafka.secure_address)
    broker = start_broker("", text.replace("sasl_password ", "sasl_password wrong"))
    send(join(broker), "a", range(5))
    assert "uthentication" in await_state(broker, "stalled")["last_error"]
    broker.sections = text.replace("sasl_password ", "sasl_password secret")
    broker.restart()
    if mechanism != "plain" and kafka_server.rejects_our_scram():
        assert "librdkafka 2.6.1 or later" in await_state(broker, "stalled")["last_error"]
        return
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(5)}) == 0


@pytest.mark.parametrize("mode", ["", "exactly_once true\n"])
def test_a_sink_shows_a_token_that_somebody_keeps_fresh(kafka, start_broker, join, unique,
                                                        tmp_path, mode):
    topic = kafka.create_topic(unique("token"))
    token = tmp_path / "token"
    more = f"{mode}tls true\ncafile {kafka.authority.crt}\nsasl_mechanism oauthbearer\n" \
           f"sasl_token_file {token}"
    broker = start_broker("", sections(kafka, topic, more).replace(kafka.address,
                                                                   kafka.secure_address))
    send(join(broker), "a", range(5))
    wait_until(lambda: f"the token in {token}" in sink(broker)["last_error"], 30, "the reason")
    token.write_text(unsigned_token(60) + "\n")
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(5)}) == 0
