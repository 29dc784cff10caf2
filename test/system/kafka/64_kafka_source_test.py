"""Sources: what a backend writes into Kafka reaches cars, as messages or as commands."""
import collections
import json

import pytest

import bounds
import kafka_server
from kafka_checks import SOURCE, TO_CARS, source, unsigned_token
from narud_server import ids_of_shard, slow_acl, wait_until
from raw_mqtt import V5, Kind, keep


@pytest.fixture
def start_source(kafka, start_broker, unique):
    """A broker with a source, and the topic that it reads."""
    def start(more=TO_CARS, partitions=3, settings=""):
        topic = kafka.create_topic(unique("orders"), partitions)
        text = SOURCE.format(brokers=kafka.address, topic=topic, more=more)
        return start_broker(settings, text), topic
    return start


@pytest.mark.smoke
def test_a_record_becomes_a_message_for_its_car(kafka, start_source, join):
    broker, topic = start_source()
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("cars/D-1/inbox", 1)
    kafka.write(topic, [("D-1", "hello"), ("D-2", "not for you"), ("D-1", "again")])
    for expected in b"hello", b"again":
        message = car.take(30)
        assert (message.payload, message.qos, message.retain) == (expected, 1, False)
    wait_until(lambda: source(broker)["published"] == 3, 10, "three publishes")
    told = source(broker)
    assert (told["state"], told["from"], told["dead_letters"]) == ("receiving", topic, 0)


@pytest.mark.measures
def test_a_source_reads_no_faster_than_another_shard_delivers(kafka, start_source, join, tmp_path):
    broker, topic = start_source("to a", 1, f"shards 2\n{slow_acl(tmp_path)}")
    for name in ids_of_shard(1, 50):
        join(broker, V5, name).subscribe("a", 0)
    before = broker.memory_kib()
    kafka.write(topic, [("k", "x")] * 200_000)
    wait_until(lambda: source(broker)["published"] > 20_000, 60, "a tenth of them")
    bounds.below(broker.memory_kib("VmHWM") - before, 80 * 1024, "growth in KiB")


@pytest.mark.smoke
def test_a_record_becomes_a_command_and_its_car_answers(kafka, start_source, join):
    """The same record twice is one command."""
    broker, topic = start_source("commands true")
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("vehicles/car1/commands/+", 1)
    kafka.write(topic, [("car1", json.dumps({"name": "unlock", "id": number, "expires_s": 60}))
                        for number in ("one", "one", "two")])
    for number in "one", "two":
        message = car.expect(Kind.PUBLISH, 30)
        assert json.loads(message.payload)["name"] == "unlock"
        assert message.topic.endswith(f"/{number}")
        car.acknowledge(message)
    car.publish("vehicles/car1/commands/one/reply", '{"state":"succeeded"}', 1)
    wait_until(lambda: broker.get("/v1/devices/car1/commands/one")["state"] == "succeeded", 10,
               "the car's answer")
    assert len(broker.get("/v1/devices/car1/commands")["commands"]) == 2


def test_what_cannot_be_published_is_a_dead_letter_with_its_reason(kafka, start_source):
    broker, topic = start_source("to cars/${device}/inbox", 1)
    kafka.write(topic, [("a", "no json"), ("b", "{}"), ("c", '{"device":"x/#"}')])
    letters = wait_until(lambda: len(broker.records("dead-letter")) == 3
                         and broker.records("dead-letter"), 20, "three letters")
    reasons = {letter["key"]: letter["note_text"] for letter in letters}
    assert "JSON" in reasons["a"] and "device" in reasons["b"]
    assert "not a valid MQTT topic name" in reasons["c"]
    assert all("orders" in reason for reason in reasons.values())


def test_a_command_that_is_none_is_a_dead_letter_and_an_old_one_too(kafka, start_source):
    broker, topic = start_source("commands true", 1)
    kafka.write(topic, [("a", "unlock"), ("b", '{"name":"x","speed":1}')])
    letters = wait_until(lambda: len(broker.records("dead-letter")) == 2
                         and broker.records("dead-letter"), 20, "two letters")
    assert "JSON object" in letters[0]["note_text"] or "JSON object" in letters[1]["note_text"]
    assert any("unknown command field 'speed'" in each["note_text"] for each in letters)


def take_all(client, seen, expected):
    """What arrives, by topic, the first time each; acknowledged."""
    while sum(len(of) for of in seen.values()) < expected:
        message = client.take(30)
        seen[message.topic].setdefault(int(message.payload))


def test_nothing_is_lost_when_narud_and_kafka_end_again_and_again(kafka, start_source, join, dial):
    """The backend writes on; a car with a lasting session gets all, in the order of its key."""
    broker, topic = start_source()
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("cars/+/inbox", 1)
    car.disconnect()
    turns, each = 8, 200
    for turn in range(turns):
        numbers = range(turn * each, turn * each + each)
        before = source(broker)["published"]
        kafka.write(topic, [(f"D-{number % 4}", number) for number in numbers])
        wait_until(lambda b=before: source(broker)["published"] > b, 60, "a publish")
        if turn == turns // 2:
            kafka.stop()
            kafka.start()
        broker.crash_and_restart()
    car = dial(broker, V5)
    car.connect("car1", **keep(V5))
    seen = collections.defaultdict(dict)
    take_all(car, seen, turns * each)
    for key in range(4):
        assert list(seen[f"cars/D-{key}/inbox"]) == list(range(key, turns * each, 4))


def test_an_orderly_restart_publishes_nothing_twice(kafka, start_source, join, dial):
    broker, topic = start_source()
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("cars/+/inbox", 1)
    car.disconnect()
    for turn in range(3):
        kafka.write(topic, [("D-1", number) for number in range(turn * 100, turn * 100 + 100)])
        wait_until(lambda: source(broker)["published"] == 100, 30, "the publishes of this run")
        broker.restart()
    car = dial(broker, V5)
    car.connect("car1", **keep(V5))
    assert [int(car.take().payload) for _ in range(300)] == list(range(300))
    wait_until(lambda: broker.session("car1")["queued"] == 0, 30, "the last PUBACKs")


def test_a_source_shows_a_token(kafka, start_broker, join, unique, tmp_path):
    topic, token = kafka.create_topic(unique("token")), tmp_path / "token"
    token.write_text(unsigned_token(60))
    more = f"{TO_CARS}\ntls true\ncafile {kafka.authority.crt}\nsasl_mechanism oauthbearer\n" \
           f"sasl_token_file {token}"
    broker = start_broker("", SOURCE.format(brokers=kafka.secure_address, topic=topic, more=more))
    car = join(broker, V5)
    car.subscribe("cars/a/inbox", 1)
    kafka.write(topic, [("a", "x")])
    assert car.take(30).payload == b"x"


def test_a_source_says_that_its_topic_or_its_kafka_is_not_there(kafka, start_broker, unique):
    topic = unique("missing")
    broker = start_broker("", SOURCE.format(brokers=kafka.address, topic=topic, more=TO_CARS))
    wait_until(lambda: source(broker)["state"] == "stalled", 30, "a stall")
    assert "topic" in source(broker)["last_error"]
    assert "source orders" in " ".join(broker.status()["problems"])
    kafka.create_topic(topic)
    kafka.write(topic, [("a", "x")])
    wait_until(lambda: source(broker)["published"] == 1, 40, "the publish")
    assert source(broker)["state"] == "receiving"
    nobody = SOURCE.format(brokers=f"127.0.0.1:{kafka_server.free_port()}", topic=topic,
                           more=TO_CARS)
    lonely = start_broker("", nobody)
    wait_until(lambda: source(lonely)["state"] == "stalled", 30, "a stall")
