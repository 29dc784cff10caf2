"""The windows and limits that clients get if neither they nor the operator have chosen any."""

import contextlib
import signal

import pytest
from mosquitto_server import Mosquitto
from narud_server import Server, freeze, wait_until
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from raw_mqtt import V5, V311, Kind, keep

BATCH = 1000


def publish_all(client, topic, count, payload=b"x"):
    for first in range(0, count, 500):
        ids = [client.publish_unanswered(topic, payload) for _ in range(min(500, count - first))]
        for packet_id in ids:
            client.await_ack(Kind.PUBACK, packet_id)


def in_flight(broker, client, expected):
    """Returns the expected number of messages, unacknowledged, and checks that no more are sent."""
    messages = [client.await_kind(Kind.PUBLISH) for _ in range(expected)]
    assert broker.session(client.client_id)["in_flight"] == expected
    client.ping()
    assert client.set_aside == []
    return messages


@pytest.mark.parametrize("clean", [True, False])
def test_an_mqtt_3_client_has_20_qos_2_messages_in_flight(broker, join, unique, clean):
    topic, reader, writer = unique(), join(broker, V311, clean=clean), join(broker)
    reader.subscribe(topic, 2)
    for number in range(30):
        writer.publish(topic, str(number), 2)
    first = in_flight(broker, reader, 20)
    for message in first:
        reader.acknowledge(message)
    received = first + [reader.take() for _ in range(10)]
    assert [int(each.payload) for each in received] == list(range(30))


@pytest.mark.parametrize("clean", ["true", "false"])
def test_a_stalled_mosquitto_bridge_gets_every_qos_2_message(start_broker, join, clean):
    centre = start_broker()
    bridge = (f"connection centre\naddress 127.0.0.1:{centre.port}\nremote_clientid site\n"
              f"cleansession {clean}\nnotifications false\ntopic down/# in 2")
    with contextlib.closing(Mosquitto(bridge)) as site:
        site.start()
        wait_until(lambda: (centre.session("site") or {}).get("subscriptions"), 30)
        reader, writer = join(site, V311), join(centre)
        reader.subscribe("down/#", 0)
        freeze(site.process.pid)
        try:
            for number in range(100):
                writer.publish("down/order", str(number), 2)
        finally:
            site.process.send_signal(signal.SIGCONT)
        assert [int(reader.take().payload) for _ in range(100)] == list(range(100))


@pytest.mark.parametrize("clean", [True, False])
def test_a_ping_waits_behind_what_a_slow_link_carries_in_one_keep_alive(
        broker, join, unique, clean):
    topic, reader = unique(), join(broker, V311, clean=clean, keep_alive=30)
    reader.subscribe(topic, 1)
    publish_all(join(broker), topic, 900, bytes(1024 - len(topic)))
    in_flight(broker, reader, 30 * 4)


def test_a_consumer_gets_a_whole_batch_before_it_acknowledges(broker, join, unique):
    topic, reader = unique(), join(broker, V311, **keep(V311))
    reader.subscribe(topic, 1)
    publish_all(join(broker), topic, BATCH, bytes(200))
    in_flight(broker, reader, BATCH)


@pytest.mark.parametrize("settings, window", [
    ("", 64),
    (f"max_inflight_messages {BATCH}", BATCH),
])
@pytest.mark.parametrize("clean", [True, False])
def test_the_window_of_a_shared_subscription(start_broker, join, settings, window, clean):
    broker = start_broker(settings)
    reader = join(broker, V311, clean=clean)
    reader.subscribe("$share/collectors/speed", 1)
    publish_all(join(broker), "speed", BATCH + 10)
    in_flight(broker, reader, window)


@pytest.mark.parametrize("line", ["message_size_limit 0", "max_packet_size 0"])
def test_paho_for_python_can_read_the_connack_without_a_size_limit(join, line):
    with contextlib.closing(Server(line)) as single_node:  # A cluster always has a limit.
        connack = join(single_node.start(), V5).connack
    properties, _ = Properties(PacketTypes.CONNACK).unpack(connack.raw[2:])
    assert properties.MaximumPacketSize > 2 << 20
