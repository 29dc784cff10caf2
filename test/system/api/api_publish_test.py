"""POST /v1/publish, and retained messages with their payloads."""
import base64

import pytest

from http_api import client_of, with_api
from raw_mqtt import V5, keep, let_quiet, reconnect

BROKER_SETTINGS = with_api("message_size_limit 600000")
BINARY = bytes(range(256))


@pytest.fixture
def api(broker):
    return client_of(broker, "commander")


def publish(api, topic, payload, **fields):
    """Returns whether a subscription or rule matched."""
    if isinstance(payload, bytes):
        fields["payload_base64"] = base64.b64encode(payload).decode()
    else:
        fields["payload"] = payload
    return api.post("/v1/publish", {"topic": topic, **fields}).expect()["matched"]


@pytest.mark.core
def test_a_subscriber_gets_the_payload_with_its_qos_and_in_order(api, broker, join, unique,
                                                                 version):
    topic, subscriber = unique(), join(broker, version)
    assert publish(api, topic, "nobody listens") is False
    subscriber.subscribe(topic, 2)
    for payload, fields, received in [
        ("grün", {}, ("grün".encode(), 1)), (BINARY, {"qos": 2}, (BINARY, 2)),
        ("", {"qos": 0}, (b"", 0)), ({"a": [1, "b"]}, {}, (b'{"a":[1,"b"]}', 1)),
        (False, {}, (b"false", 1)), ('"quoted"', {}, (b'"quoted"', 1)),
    ]:
        assert publish(api, topic, payload, **fields) is True
        message = subscriber.take()
        assert (message.topic, message.retain) == (topic, False)
        assert (message.payload, message.qos) == received
    for qos in 0, 1, 2:
        for number in range(10):
            publish(api, topic, number, qos=qos)
        assert [int(subscriber.take().payload) for _ in range(10)] == list(range(10))
    assert let_quiet(subscriber) == []


@pytest.mark.core
def test_an_answered_publish_survives_kill9(start_broker, join, dial):
    broker = start_broker(with_api())
    api, car = client_of(broker, "commander"), join(broker, V5, "car1", **keep(V5))
    car.subscribe("orders", 2)
    car.disconnect()
    publish(api, "vehicles/car1/telemetry", {"speed": 48})
    publish(api, "state", "locked", retain=True)
    publish(api, "orders", "first", qos=1, expires_s=600)
    publish(api, "orders", BINARY, qos=2)
    broker.crash_and_restart()
    publish(api, "orders", "after the restart")
    car = reconnect(broker, dial, V5, "car1")
    first, *others = let_quiet(car)
    # A crash can set store time back by up to a second.
    assert 0 < first.property("message_expiry_interval") <= 601
    assert [(each.payload, each.qos) for each in (first, *others)] == [
        (b"first", 1), (BINARY, 2), (b"after the restart", 1)]
    car.subscribe("state", 1)
    assert car.take().payload == b"locked"
    assert [(each["key"], each["payload"]) for each in broker.records("telemetry")] == [
        ("car1", '{"speed":48}')]


def test_retained_messages_are_read_with_their_payloads(api, broker, join):
    publish(api, "kept/binary", BINARY, retain=True)
    publish(api, "kept/deleted", "x", retain=True)
    publish(api, "kept/deleted", "", retain=True)
    car = join(broker)
    car.publish("kept/text", "grün".encode(), 1, retain=True)
    viewer, path = client_of(broker, "viewer"), "/v1/retained?filter=kept/%23"
    binary, text = viewer.get(f"{path}&payloads=true").expect()["retained"]
    assert base64.b64decode(binary.pop("payload_base64")) == BINARY
    assert (text.pop("payload"), text["client_id"]) == ("grün", car.client_id)
    assert viewer.get(path).expect()["retained"] == [binary, text]
    assert "payloads" in viewer.get(f"{path}&payloads=perhaps").error(400)
    car.subscribe("kept/binary", 1)
    message = car.take()
    assert (message.payload, message.retain) == (BINARY, True)


def test_large_retained_payloads_make_shorter_pages(api):
    topics = [f"large/{number}" for number in range(5)]
    for topic in topics:
        publish(api, topic, topic * 60_000, retain=True)
    pages, after = [], ""
    while after is not None:
        page = api.get(f"/v1/retained?filter=large/%2B&payloads=true&after={after}").expect()
        pages.append([(each["topic"], each["payload"]) for each in page["retained"]])
        after = page["next"]
    assert len(pages) > 1
    assert sum(pages, []) == [(topic, topic * 60_000) for topic in topics]


def test_bad_input_publishes_nothing(api, broker, join):
    publish(api, "target", "unchanged", retain=True)
    subscriber = join(broker)
    subscriber.subscribe("#", 0x21)  # QoS 1, without retained messages.
    good = {"topic": "target", "payload": "x", "retain": True}
    cases = [(body, 400, "JSON object") for body in (b"", b'{"topic":', b'{"topic":"\xff"}', [])]
    for change, status, words in [
        *(({"topic": bad}, 400, "topic must be")
          for bad in (None, "", "a/+", "#", "a\0b", "t" * 65_536, 7)),
        *(({"qos": bad}, 400, "qos must be") for bad in (3, -1, "1", 1.5, True)),
        ({"retain": 1}, 400, "retain must be"),
        ({"expires_s": 0}, 400, "expires_s must be"),
        ({"retained": True}, 400, "unknown field 'retained'"),
        ({"payload": None}, 400, "either payload or payload_base64"),
        ({"payload_base64": "eA=="}, 400, "either payload or payload_base64"),
        ({"payload": None, "payload_base64": "e!=="}, 400, "not valid base64"),
        ({"payload": "x" * 600_001}, 413, "message_size_limit"),
        ({"topic": "$delayed/1/target"}, 400, "delayed"),
        ({"topic": "$SYS/broker/version"}, 403, "reserved"),
        ({"topic": "vehicles/car1/commands/c1"}, 403, "reserved"),
        ({"topic": "vehicles/car1/commands/c1/reply"}, 403, "reserved"),
    ]:
        cases.append(({**good, **change}, status, words))
    for body, status, words in cases:
        assert words in api.post("/v1/publish", body).error(status), str(body)[:200]
    assert let_quiet(subscriber) == []
    [stored] = api.get("/v1/retained?filter=target&payloads=true").expect()["retained"]
    assert stored["payload"] == "unchanged"
