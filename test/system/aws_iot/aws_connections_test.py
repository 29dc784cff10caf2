"""ALPN, publishing over HTTPS, lifecycle events and Basic Ingest."""

import contextlib
import http.client
import json
import subprocess

import pytest

from aws_fleet import device_port, https
from bounds import HANG_SECONDS
from cluster_actions import naru
from narud_server import DEFAULT_SECTIONS, STATE_RULE, narud_binary
from raw_mqtt import V5, keep, let_quiet

BROKER_SECTIONS = f"""{DEFAULT_SECTIONS}
stream trips
stream others
rule trips
from trips/+
where km > 0
select km, topic[1] as car, username as thing
to trips
rule others
from trips/+
to others
{STATE_RULE}"""
STATISTICS = "?SDK=PythonV2&Version=1.31.0&Platform=Linux"
NOT_AUTHORIZED = 0x87


def test_mqtt_311_connects_with_alpn(broker, fleet, join, unique):
    from awscrt import io, mqtt

    name, reader = unique("car"), join(broker)
    reader.subscribe(f"alpn/{name}", 1)
    options = io.TlsContextOptions.create_client_with_mtls_from_path(*fleet.certificate(name))
    options.override_default_trust_store_from_path(None, fleet.authority.crt)
    options.alpn_list = ["x-amzn-mqtt-ca"]  # The SDK's builder sets it only for port 443.
    client = mqtt.Client(tls_ctx=io.ClientTlsContext(options))
    connection = mqtt.Connection(client, "localhost", device_port(broker), name)
    connection.connect().result(HANG_SECONDS)
    connection.publish(f"alpn/{name}", b"hello", mqtt.QoS.AT_LEAST_ONCE)[0].result(HANG_SECONDS)
    connection.disconnect().result(HANG_SECONDS)
    assert reader.take().payload == b"hello"


def test_the_sdk_statistics_are_no_part_of_the_user_name(start_broker, fleet, join, tmp_path):
    passwords = tmp_path / "passwords"
    subprocess.run(["mosquitto_passwd", "-b", "-c", passwords, "fleet", "secret"], check=True)
    broker = start_broker(fleet.settings(f"password_file {passwords}\nallow_anonymous false"))
    for number, statistics in enumerate((STATISTICS, "?SDK=Java&Version=2", "")):
        car = join(broker, V5, "car", username=f"fleet{statistics}", password="secret", **keep(V5))
        assert len(broker.get("/v1/subscriptions")["subscriptions"]) == number
        car.subscribe(f"topic/{number}", 1)
        car.disconnect()


def test_https_obeys_the_message_expiry(broker, fleet, join, thing):
    reader = join(broker)
    reader.subscribe(f"https/{thing.name}/a", 1)
    with https(fleet, broker, thing.name) as post:
        assert post(f"/topics/https/{thing.name}/a?messageExpiry=600") == 200
        assert 0 < reader.take().property("message_expiry_interval", 0) <= 600
        assert post(f"/topics/https/{thing.name}/a?messageExpiry=10m") == 400


def test_https_publishes_beside_the_mqtt_connection(broker, fleet, join, thing):
    reader = join(broker)
    reader.subscribe(f"https/{thing.name}/#", 1)
    with https(fleet, broker, thing.name) as post:
        for number, topic in enumerate((f"https/{thing.name}/a", f"https%2F{thing.name}%2Fa")):
            assert post(f"/topics/{topic}?qos={number}", b"\0%d" % number) == 200
            message = reader.take()
            assert (message.topic, message.payload) == (f"https/{thing.name}/a", b"\0%d" % number)
        assert post("/topics/$SYS/x?qos=1") == 403
        assert post(f"/topics/https/{thing.name}/b") == 200
    assert broker.session(thing.name)["connected"]


@pytest.mark.parametrize(
    ("target", "method", "status"),
    [
        ("/topics/a/%23", "POST", 400),
        ("/topics/a%zz", "POST", 400),
        ("/topics/a?qos=2", "POST", 400),
        ("/topics/a", "PUT", 405),
        ("/v1/status", "GET", 404),
    ],
)
def test_a_bad_https_request_gets_its_status(broker, fleet, target, method, status):
    with https(fleet, broker, "car") as call:
        assert call(target, method=method) == status


@pytest.mark.parametrize("kind", ["client", "user"])
def test_a_ban_meets_the_name_of_a_certificate_over_https(start_broker, fleet, kind):
    broker = start_broker(fleet.settings())
    naru(broker, "bans", "add", kind, "car")
    for name, status in ("car", 403), ("van", 200):
        with https(fleet, broker, name) as post:
            assert post("/topics/a") == status
    assert "is banned" in broker.get("/v1/clients/car/refusal")["refusal"]["cause"]


def test_https_needs_a_certificate(broker, fleet):
    context = fleet.authority.context()
    connection = http.client.HTTPSConnection("localhost", device_port(broker), context=context)
    with contextlib.closing(connection), pytest.raises(OSError):
        connection.request("POST", "/topics/a", b"{}")
        connection.getresponse()


def test_lifecycle_events(broker, join, unique):
    name, observer = unique("car"), join(broker)
    observer.subscribe(f"$aws/events/+/+/{name}", 1)

    def take(topic):
        message = observer.take()
        event = json.loads(message.payload)
        assert message.topic == f"$aws/events/{topic}/{name}"
        assert (event["clientId"], event["eventType"]) == (name, topic.partition("/")[2])
        return event

    car = join(broker, V5, name)
    connected = take("presence/connected")
    assert connected["ipAddress"] == "127.0.0.1"
    car.subscribe("a/+", 1)
    assert take("subscriptions/subscribed")["topics"] == ["a/+"]
    car.unsubscribe("a/+")
    assert take("subscriptions/unsubscribed")["topics"] == ["a/+"]
    car.disconnect()
    ended = take("presence/disconnected")
    assert ended["clientInitiatedDisconnect"] is True
    for field in ("versionNumber", "sessionIdentifier"):
        assert ended[field] == connected[field]

    join(broker, V5, name)
    assert take("presence/connected")["versionNumber"] > connected["versionNumber"]
    car = join(broker, V5, name)
    assert take("presence/disconnected")["disconnectReason"] == "DUPLICATE_CLIENTID"
    take("presence/connected")
    car.close()
    assert take("presence/disconnected")["disconnectReason"] == "CONNECTION_LOST"


def test_basic_ingest_reaches_one_rule_and_no_subscriber(broker, fleet, join):
    observer = join(broker)
    assert observer.subscribe("$aws/rules/#", 1) == NOT_AUTHORIZED
    observer.subscribe("trips/#", 1)
    car = join(broker)
    car.publish("$aws/rules/trips/trips/a", '{"km":0}', 1)
    car.publish("$aws/rules/trips/trips/a", '{"km":3}', 1, retain=True)
    with https(fleet, broker, "van") as post:
        assert post("/topics/$aws/rules/trips/trips/b?qos=1", b'{"km":4}') == 200
    rows = sorted((json.loads(each["payload"]) for each in broker.records("trips")), key=str)
    assert rows == [{"km": 3, "car": "a", "thing": None}, {"km": 4, "car": "b", "thing": "van"}]
    assert broker.records("others") == [] and broker.get("/v1/retained")["retained"] == []
    assert let_quiet(observer) == []


@pytest.mark.parametrize(("rule", "reason"), [("missing", "no rule"), ("last-state", "state")])
def test_basic_ingest_that_no_rule_may_take_is_a_dead_letter(broker, join, rule, reason):
    car = join(broker)
    car.publish(f"$aws/rules/{rule}/vehicles/other/telemetry", '{"km":5}', 1)
    [letter] = [each for each in broker.records("dead-letter") if each["key"] == car.client_id]
    assert letter["payload"] == '{"km":5}' and reason in json.dumps(letter)
    assert broker.api("GET", "/v1/devices/other/state")[0] == 404


def test_check_names_a_listener_where_clients_choose_their_thing(tmp_path):
    config = tmp_path / "naru.conf"
    for lines, is_named in (("", True), ("clientid_from username\n", False)):
        config.write_text(f"aws_iot true\nallow_anonymous true\nlistener auto 127.0.0.1\n{lines}")
        command = [narud_binary(), "--check", "-c", config, "--data", tmp_path]
        done = subprocess.run(command, capture_output=True, text=True, check=True)
        assert ("choose their id" in done.stdout + done.stderr) == is_named


def test_an_erasure_finds_what_its_device_has_published_over_https(start_broker, fleet, join):
    broker = start_broker(fleet.settings(), "stream log\nrule log\nfrom log/+\nto log\n"
                          "stream orders\nrule orders\nfrom order\nkey ${id}\nto orders\n")
    for name in "car", "van":
        with https(fleet, broker, name) as post:
            assert post(f"/topics/log/{name}?retain=true") == 200
            for order in b'{"id": 7}', b"{}":
                assert post("/topics/order", order) == 200

    def counts():
        return [len(broker.records(each)) for each in ("log", "dead-letter", "orders")]

    assert counts() == [2, 2, 2]
    erased = broker.api("DELETE", "/v1/devices/car?all=true")[1]["erased"]
    assert counts() == [1, 1, 2] and (erased["records"], erased["retained_messages"]) == (2, 1)
    assert broker.api("DELETE", "/v1/devices/car?all=true&any_key=true")[0] == 200
    assert counts() == [1, 1, 1]
    [record] = broker.records("log")
    assert record["key"] == "van"
    join(broker, V5, record["client_id"], expect_code=0x85)
