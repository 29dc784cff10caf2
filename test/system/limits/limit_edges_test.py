"""Limits of limits.md at their edges, and the option and value that the log gives for a refusal.

fixed_limits_test.py and api_limits_test.py have further edges. The unit tests in
limit_edges_test.cpp have the edges that depend on the broker's buffers or on a pending commit.
"""
import http.client
import json
import re
import socket

import pytest

from bounds import HANG_SECONDS
from http_api import ApiClient, client_of, with_api
from narud_server import wait_until
from raw_mqtt import V5, V311, Kind, connect_packet, keep, publish_packet

BROKER_SETTINGS = with_api("max_keepalive 600\nmax_topic_alias 7")
KIB, MIB = 1 << 10, 1 << 20


def connect_until(code):
    def exceed(broker, dial):
        def is_rejected():
            client = dial(broker)
            client.send(connect_packet())
            return client.expect(Kind.CONNACK).code == code
        wait_until(is_rejected, what="a rejected connection")
    return exceed


def send_until_disconnected(packets, code):
    def exceed(broker, dial):
        client = dial(broker)
        client.connect("car")
        client.send(packets)
        client.expect_refusal(code)
    return exceed


def publish_large_payload(broker, dial):
    client = dial(broker)
    client.connect("car")
    assert client.publish("a", bytes(1_001), 1).code == 0x83


def subscribe_to(filters, codes):
    def exceed(broker, dial):
        client = dial(broker)
        client.connect("car")
        assert client.subscribe_many([(each, 0) for each in filters]) == codes
    return exceed


REFUSALS = {
    "max_connections 2": connect_until(0x97),
    "global_max_connections 2": connect_until(0x97),
    "max_connections_per_address 2": connect_until(0x97),
    "max_connection_rate 1": connect_until(0x9F),
    "max_connection_rate_per_address 1": connect_until(0x9F),
    "max_packet_size 2000": send_until_disconnected(publish_packet("a", bytes(2_000)), 0x95),
    "message_size_limit 1000": publish_large_payload,
    "max_qos 1": send_until_disconnected(publish_packet("a", b"", 2, 1), 0x9B),
    "max_client_subscriptions 2": subscribe_to(["a", "b", "c"], [0, 0, 0x97]),
    "max_filter_levels 3": subscribe_to(["a/b/c", "a/b/c/d"], [0, 0x8F]),
    "max_topic_alias 7":
        send_until_disconnected(publish_packet("a", properties={"topic_alias": 8}), 0x94),
    "max_client_publish_rate 3": send_until_disconnected(publish_packet("a") * 1_000, 0x96),
}


@pytest.mark.parametrize("setting", REFUSALS)
def test_the_log_names_the_option_and_its_value(start_broker, dial, setting):
    broker = start_broker(f"on_client_rate disconnect\nlistener auto 127.0.0.1\n{setting}")
    REFUSALS[setting](broker, dial)
    line = wait_until(lambda: re.search(r" denied .*", broker.log()), what="a denial in the log")[0]
    assert re.search(rf"\b{setting}\b", line), line


def test_the_size_of_a_connect(broker, dial):
    def connect_of(size):
        def padded(padding):
            pairs = [("k", "v" * 60_000)] * 4 + [("k", "v" * padding)]
            return connect_packet("large", properties=[("user_property", each) for each in pairs])
        return padded(size - len(padded(0)))

    for size, code in (256 * KIB, 0), (256 * KIB + 1, 0x95):
        client = dial(broker)
        client.send(connect_of(size))
        assert client.expect(Kind.CONNACK).code == code


def test_max_keepalive(broker, join):
    assert join(broker, V5, keep_alive=600).connack.property("server_keep_alive", 600) == 600
    assert join(broker, V5, keep_alive=601).connack.property("server_keep_alive") == 600


def test_max_topic_alias(broker, join):
    client = join(broker)
    assert client.publish("a", qos=1, properties={"topic_alias": 7}).code < 0x80
    client.publish("a", properties={"topic_alias": 8})
    client.expect_refusal(0x94)


@pytest.mark.parametrize("is_persistent", [False, True], ids=["clean", "persistent"])
def test_qos2_messages_that_await_pubrel(broker, join, version, is_persistent):
    """Each message also counts with a header, whose size varies. The unit test has the byte."""
    client = join(broker, version, **(keep(version) if is_persistent else {}))
    for _ in range(16):
        packet_id = client.publish_unanswered("a", bytes(MIB - 100), 2)
        assert client.await_ack(Kind.PUBREC, packet_id).code < 0x80
    packet_id = client.publish_unanswered("a", bytes(16 * 100), 2)
    if version == V311:
        client.expect_refusal()
    else:
        pubrec = client.await_ack(Kind.PUBREC, packet_id)
        assert pubrec.code == 0x97 and "16 MB" in pubrec.property("reason_string")


def status_of(api, request):
    """Sends the bytes, and returns the response's status and body."""
    with socket.create_connection(("127.0.0.1", api.port), HANG_SECONDS) as stream:
        stream.sendall(request)
        with http.client.HTTPResponse(stream) as response:
            response.begin()
            return response.status, response.read().decode()


def test_the_header_of_a_request(broker):
    api = client_of(broker)
    start = f"GET /v1/status HTTP/1.1\r\nHost: naru\r\nAuthorization: Bearer {api.token}\r\n"

    def status_with(field_bytes):
        return status_of(api, (start + "X: ".ljust(field_bytes - 4, "x") + "\r\n\r\n").encode())

    assert status_with(16 * KIB - len(start))[0] == 200
    status, body = status_with(16 * KIB - len(start) + 1)
    assert status == 431 and "16 KiB" in body


CAMPAIGN = {"devices": ["car"], "command": {"name": "lock"}}
SQUARE = {"type": "Polygon", "coordinates": [[[7, 37], [8, 37], [8, 38], [7, 38], [7, 37]]]}


@pytest.mark.parametrize("method, path, body, mib, status", [
    ("POST", "/v1/campaigns", json.dumps(CAMPAIGN), 3, 201),
    ("PUT", "/v1/zones/yard", json.dumps({"geojson": SQUARE}), 8, 201),
    ("POST", "/v1/tags", "device,depot\ncar,north", 8, 200)], ids=["campaign", "zone", "tags"])
def test_the_larger_bodies(broker, method, path, body, mib, status):
    api = client_of(broker)
    assert f"{mib} MiB" in api.request(method, path, body.encode().ljust(mib * MIB + 1)).error(413)
    api.request(method, path, body.encode().ljust(mib * MIB)).expect(status)


def test_the_body_of_a_single_sign_on_request(start_broker):
    with socket.socket() as provider:  # Refuses connections, so an accepted request gets 503.
        provider.bind(("127.0.0.1", 0))
        issuer = f"http://127.0.0.1:{provider.getsockname()[1]}"
        api = ApiClient(start_broker(with_api(f"oidc_issuer {issuer}\noidc_client_id naru")))
        api.post("/login/start", b"{}".ljust(32 * KIB)).expect(503)
        assert "32 KiB" in api.post("/login/start", b"{}".ljust(32 * KIB + 1)).error(413)
