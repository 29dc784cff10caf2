"""The limits of an http_api listener, and clients that are slow."""
import contextlib
import http.client
import json
import socket
import time

import pytest

from bounds import HANG_SECONDS
from http_api import ApiClient, Response, client_of, with_api
from narud_server import let_pass, wait_until
from tokens import SECRET, token

BROKER_SETTINGS = with_api("shards 1")  # HTTP and every MQTT client share one thread.
MIB = 1 << 20
COMMANDS = "/v1/devices/car1/commands"


@pytest.fixture
def send_raw():
    """send_raw(api, data) opens a connection, sends the bytes and returns the socket."""
    with contextlib.ExitStack() as sockets:
        def send(api, data=b""):
            stream = socket.create_connection(("127.0.0.1", api.port), HANG_SECONDS,
                                              (api.source, 0))
            sockets.enter_context(stream).sendall(data)
            return stream
        yield send


def header(api, line, *fields):
    fields = [f"{line} HTTP/1.1", "Host: naru", f"Authorization: Bearer {api.token}", *fields]
    return "\r\n".join([*fields, "", ""]).encode()


def response_on(stream):
    with http.client.HTTPResponse(stream) as response:
        response.begin()
        return Response(response.status, response.headers, response.read())


def exhaust(api, path, usual_status, rate):
    """Calls until the limit applies, which must not be before a second's worth of calls nor after
    more than the rate permits. Returns the refusal."""
    began = time.monotonic()
    for served in range(10_000):
        response = api.get(path)
        if response.status != usual_status:
            assert rate <= served <= rate * (1 + time.monotonic() - began)
            assert (response.status, response.headers["Retry-After"]) == (429, "1")
            return response
    raise AssertionError("no limit applies")


def test_size_limits_refuse_a_request_before_its_end(broker, send_raw):
    api = client_of(broker)
    message = json.dumps({"topic": "sized", "payload": "x", "retain": True}).encode()
    announced = send_raw(api, header(api, "POST /v1/publish", f"Content-Length: {MIB + 1}"))
    assert "1 MiB" in response_on(announced).error(413)
    assert announced.recv(1) == b""
    chunks = b"%x\r\n%s\r\n1\r\n \r\n" % (MIB, message.ljust(MIB))
    chunked = send_raw(api, header(api, "POST /v1/publish", "Transfer-Encoding: chunked") + chunks)
    assert "1 MiB" in response_on(chunked).error(413)
    assert "16 KiB" in api.get("/v1/status", {"X-Long": "x" * 17_000}).error(431)
    assert "16 KiB" in response_on(send_raw(api, b"GET /" + b"x" * 40_000)).error(431)
    assert broker.get("/v1/retained?filter=sized")["retained"] == []
    api.post("/v1/publish", message.ljust(MIB)).expect()


def test_a_client_that_sends_all_of_a_large_body_can_read_the_refusal(broker):
    body = b" " * (8 * MIB)
    assert client_of(broker).post("/v1/publish", body).status == 413
    assert ApiClient(broker).post("/v1/publish", body[:MIB]).status == 401


def test_a_refused_request_is_not_asked_for_its_body(broker, send_raw):
    viewer, commander = client_of(broker, "viewer"), client_of(broker, "commander")
    message = b'{"topic": "a", "payload": "b"}'
    request = "POST /v1/publish", f"Content-Length: {len(message)}", "Expect: 100-continue"
    refused = send_raw(viewer, header(viewer, *request))
    assert refused.recv(12, socket.MSG_WAITALL) == b"HTTP/1.1 403"
    accepted = send_raw(commander, header(commander, *request))
    assert accepted.recv(25, socket.MSG_WAITALL) == b"HTTP/1.1 100 Continue\r\n\r\n"
    accepted.sendall(message)
    response_on(accepted).expect()

    # The unread body of a refused request must not become the next request.
    inner = header(commander, "GET /v1/status")
    outer = header(viewer, "POST /v1/publish", f"Content-Length: {len(inner)}")
    with send_raw(viewer, outer + inner).makefile("rb") as responses:
        assert responses.read().count(b"HTTP/1.1 ") == 1


def test_malformed_requests_get_400(broker, send_raw):
    api = client_of(broker)
    for request in (b"\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00", header(api, "GET /v1/%zz"),
                    header(api, "GET v1/status"), header(api, "GET /v1/status", "No colon"),
                    header(api, "POST /v1/publish", "Content-Length: -1"),
                    header(api, "POST /v1/publish", "Content-Length: 1", "Content-Length: 2"),
                    header(api, "POST /v1/publish", "Transfer-Encoding: chunked") + b"zz\r\n"):
        assert response_on(send_raw(api, request)).error(400), request


@pytest.mark.core
@pytest.mark.threads  # The gate's ASan build has the assertions of Beast.
@pytest.mark.parametrize("chunks", [b"0\r\n\r\n", b"00\r\n\r\n", b"3\r\n0\r\n\r\n0\r\n\r\n"])
def test_a_chunked_body_may_arrive_byte_by_byte(broker, send_raw, chunks):
    api = client_of(broker)
    stream = send_raw(api, header(api, "GET /v1/status", "Transfer-Encoding: chunked"))
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for byte in chunks:
        let_pass(0.05)  # So that the broker reads each byte by itself.
        stream.sendall(bytes([byte]))
    assert response_on(stream).status == 200


def test_json_nests_at_most_64_levels(broker):
    api = client_of(broker)
    for path, start, status in [(COMMANDS, b'{"name":"deep","payload":', 201),
                                ("/v1/publish", b'{"topic":"deep","payload":', 200)]:
        def nested(levels, start=start):
            return start + b"[" * (levels - 1) + b"]" * (levels - 1) + b"}"
        for levels in 65, 400_000:
            assert "64 levels" in api.post(path, nested(levels)).error(400)
        api.post(path, nested(64)).expect(status)
    assert len(api.get(f"{COMMANDS}?name=deep").expect()["commands"]) == 1


def test_max_connections_drops_anonymous_connections_first(start_broker, send_raw, join):
    broker = start_broker(with_api("", "max_connections 2\n"))
    api = client_of(broker)
    idle = [send_raw(api) for _ in range(2)]
    holders = []
    for displaced in idle:
        holders.append(send_raw(api, header(api, "GET /v1/status")))
        response_on(holders[-1]).expect()
        assert displaced.recv(1) == b""
    for request in b"", header(api, "GET /v1/status"):
        assert "max_connections" in response_on(send_raw(api, request)).error(503)
    join(broker).ping()
    assert broker.status()["health"] == "green"
    holders[0].close()
    wait_until(lambda: api.get("/v1/status").status == 200)
    holders[1].sendall(header(api, "GET /v1/status"))
    response_on(holders[1]).expect()


def test_the_request_rate_is_limited_for_each_token_and_anonymous_address(start_broker):
    broker = start_broker(with_api("max_api_request_rate 3"))
    api = client_of(broker)
    assert "max_api_request_rate" in exhaust(api, "/v1/rules", 200, 3).error(429)
    exhaust(ApiClient(broker, source=api.source), "/v1/health/live", 200, 3)
    exhaust(ApiClient(broker), "/v1/rules", 401, 3)
    other = client_of(broker)
    other.source = api.source
    other.get("/v1/rules").expect()
    assert all(broker.api("GET", "/v1/rules")[0] == 200 for _ in range(20))

    statuses = []
    wait_until(lambda: statuses.append(api.post(COMMANDS, {"name": "unlock"}).status)
               or {201, 429} <= set(statuses))
    assert len(broker.get(COMMANDS)["commands"]) == statuses.count(201)


def test_failed_logins_are_limited_without_locking_out_known_credentials(start_broker, tmp_path):
    (tmp_path / "secret").write_bytes(SECRET)
    broker = start_broker(with_api(f"jwt_secret_file {tmp_path}/secret"))
    wrong = ApiClient(broker, "naru_wrong")
    neighbours = [ApiClient(broker, credential, source=wrong.source) for credential in
                  (client_of(broker).token, token("alice", naru_role="viewer"))]
    neighbours[1].get("/v1/rules").expect()
    assert "failed logins" in exhaust(wrong, "/v1/rules", 401, 10).error(429)
    for neighbour in neighbours:
        neighbour.get("/v1/rules").expect()
    assert ApiClient(broker, "naru_wrong").get("/v1/rules").status == 401
    wait_until(lambda: wrong.get("/v1/rules").status == 401)
    wait_until(lambda: f"api_denied address={wrong.source}:" in broker.log())
    assert broker.log().count(f"api_denied address={wrong.source}:") < 10


def test_slow_clients_stop_neither_mqtt_nor_other_calls(broker, send_raw, join):
    api = client_of(broker)
    api.post("/v1/publish", {"topic": "big", "payload": "x" * 200_000, "retain": True}).expect()
    body = b'{"topic": "slow", "payload": "at last"}'
    request = header(api, "POST /v1/publish", f"Content-Length: {len(body)}") + body
    for _ in range(20):
        send_raw(api)
        send_raw(api, request[:30])
    unfinished = [send_raw(api, request[:-1]) for _ in range(20)]
    # 20 MB of responses, which no socket buffer holds.
    unread = send_raw(api, header(api, "GET /v1/retained?filter=big&payloads=true") * 100)
    assert unread.recv(1, socket.MSG_PEEK) == b"H"

    subscriber, publisher = join(broker), join(broker)
    subscriber.subscribe("slow", 1)
    for number in range(100):
        publisher.publish("slow", b"%d" % number, 1)
        assert subscriber.take().payload == b"%d" % number
    api.get("/v1/status").expect()
    unfinished[0].sendall(request[-1:])
    response_on(unfinished[0]).expect()
    assert subscriber.take().payload == b"at last"


@pytest.mark.slow
def test_a_header_that_does_not_end_loses_its_connection(start_broker, send_raw):
    api = ApiClient(start_broker(with_api()))
    began = time.monotonic()
    for stream in [send_raw(api), send_raw(api, b"GET /v1/health/live HTTP/1.1\r\n")]:
        assert stream.recv(1) == b""
    assert time.monotonic() - began >= 9
