"""`naru clients trace` and its routes, on one broker and in a cluster."""
import contextlib
import json
import re
import signal
import subprocess

import pytest

from cluster_actions import naru, number_of, run_naru
from device_ca import ask, set_template
from http_api import audit_records, client_of, with_api
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, V311, Kind, Will, frame, publish_packet

JWT = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJjYXIxIn0.c2lnbmF0dXJl"


class Trace:
    """A trace that is read through the API."""

    def __init__(self, node, client_id, query=""):
        status, self.page = node.api("POST", f"/v1/clients/{client_id}/traces?{query}")
        assert status == 200, self.page
        self.node, self.lines = node, []
        self.path = f"/v1/clients/{client_id}/traces/{self.page['id']}"

    def read(self):
        self.page = self.node.get(self.path)
        self.lines += self.page["lines"]
        return self.page

    def find(self, **fields):
        return [line for line in self.lines if fields.items() <= line.items()]

    def await_line(self, **fields):
        return wait_until(lambda: self.read() and self.find(**fields), 30, str(fields))[0]

    def types(self):
        return [line["type"] for line in self.lines]


class TraceCommand:
    """A running `naru clients trace`, whose trace has started."""

    def __init__(self, node, directory, *words):
        self.out, self.err = directory / "trace.out", directory / "trace.err"
        with self.out.open("w") as out, self.err.open("w") as err:
            self.process = subprocess.Popen(
                [naru_binary(), "--socket", node.api_socket, "clients", "trace", *words],
                stdout=out, stderr=err)
        wait_until(lambda: "tracing" in self.err.read_text(), 30)

    def await_text(self, text):
        wait_until(lambda: text in self.out.read_text() + self.err.read_text(), 30, text)

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(30)

    def close(self):
        self.process.kill()
        self.process.wait()


@pytest.fixture
def start_command(tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda node, *words: stack.enter_context(
            contextlib.closing(TraceCommand(node, tmp_path, *words)))


@pytest.fixture
def guarded(start_broker, tmp_path):
    (tmp_path / "passwords").touch(0o600)
    (tmp_path / "acl").write_text("user car1\ntopic readwrite cars/#\n")
    node = start_broker(f"shards 4\npassword_file {tmp_path}/passwords\nacl_file {tmp_path}/acl")
    assert node.api("PUT", "/v1/users/car1", {"password": "right-secret"})[0] in (200, 201)
    return node


def test_the_command_prints_packets_and_reasons(guarded, join, start_command):
    command = start_command(guarded, "car1")
    command.await_text("waiting for one")
    join(guarded, V311, "car1", username="car1", password="wrong-secret", expect_code=4)
    car = join(guarded, V5, "car1", username="car1", password="right-secret")
    car.subscribe("cars/1/in", 1)
    car.publish("cars/1/speed", b"eighty", qos=1)
    car.publish("trucks/1", b"eighty", qos=1)
    car.close()
    command.await_text("without DISCONNECT")
    assert command.interrupt() == 0
    text = command.out.read_text()
    expected = [
        'in  CONNECT client_id="car1" protocol="3.1.1"', '--  denied what="connect" why=',
        "--  refused", 'out CONNACK reason="0x04 (bad_user_name_or_password)"',
        "in  CONNECT", 'out CONNACK reason="0x00 (success)"',
        'in  SUBSCRIBE packet_id=1 count=1 filters=[{"filter":"cars/1/in","qos":1}]',
        'out SUBACK packet_id=1 reasons=["0x01 (granted_qos_1)"]',
        'in  PUBLISH packet_id=2 qos=1 topic="cars/1/speed" payload_bytes=6', "out PUBACK",
        "in  PUBLISH", '--  denied what="publish" topic="trucks/1" why=',
        'out PUBACK packet_id=3 reason="0x87 (not_authorized)"', "--  disconnected"]
    for line, start in zip(text.splitlines(), expected, strict=True):
        assert re.match(r"\S+Z 127\.0\.0\.1:\d+ " + re.escape(start), line), line
    assert "the password is wrong" in text and "secret" not in text and "eighty" not in text
    assert "after 14 lines, with 0 dropped" in command.err.read_text()


def test_each_shard_shows_a_connect_once(start_broker, join):
    node = start_broker("shards 4")
    trace = Trace(node, "car1")
    for _ in range(8):
        join(node, V5, "other").disconnect()
        join(node, V5, "car1").disconnect()
        wait_until(lambda: node.session("car1") is None)
    wait_until(lambda: trace.read() and len(trace.find(type="disconnected")) == 8)
    assert trace.types() == ["CONNECT", "CONNACK", "DISCONNECT", "disconnected"] * 8


def test_no_credential_is_shown(start_broker, join):
    node = start_broker()
    trace = Trace(node, "car1", "payload_bytes=4096")
    hidden = [("user_property", ("secret-name", "secret-value"))]
    join(node, V5, "car1", username=JWT).disconnect()
    join(node, V5, "car1", expect_code=0x8C, properties=[
        ("authentication_method", "OTHER"), ("authentication_data", b"secret-data")])
    car = join(node, V5, "car1", username="car1?token=secret-token", password="secret-password",
               will=Will("gone", b"secret-will"), properties=hidden)
    car.subscribe("site/#")
    alias = [("topic_alias", 1)]
    car.publish("site/$aws/certificates/create/json/accepted", b"secret-key", properties=alias)
    car.publish("", b"secret-key", properties=alias)
    car.publish("a", f'{{"token":"{JWT}"}}'.encode())
    car.publish("a", b"shown", properties=[*hidden, ("correlation_data", b"secret-id")])
    car.send(frame(Kind.AUTH, b"\x19\x12\x15\0\x01x\x16\0\x0bsecret-auth"))
    trace.await_line(type="DISCONNECT", direction="out")
    text = json.dumps(trace.lines)
    assert "secret" not in text and "eyJ" not in text and "payload_base64" not in text
    assert [line["payload"] for line in trace.lines if "payload" in line] == ["shown"]
    assert len(trace.find(payload_hidden=True)) == 5
    assert trace.find(user="car1?(hidden)") and trace.find(type="AUTH", authentication_method="x")


def test_provisioning_over_tls_shows_no_token_and_no_key(start_broker, ca):
    node = start_broker(ca.settings())
    set_template(node)
    token = node.api("POST", "/v1/ca/identities/car1/token", {"template": "car"})[1]["token"]
    trace = Trace(node, "car1", "payload_bytes=4096")
    car = ca.join(node, client_id="car1", username=token, password=token)
    assert "private_key" in ask(car)[1]
    trace.await_line(topic="$provision/certificate/accepted", payload_hidden=True)
    assert sorted(trace.types()) == ["CONNACK", "CONNECT", "PUBACK", "PUBLISH", "PUBLISH"]
    assert token not in json.dumps(trace.lines) and "KEY" not in json.dumps(trace.lines)


def test_payloads_are_cut_and_stay_text(start_broker, join, start_command):
    node = start_broker()
    car = join(node, V5, "car1")
    command = start_command(node, "car1", "--payload-bytes", "8")
    car.publish("a", b"\x1b[2J\nabcdefg", qos=1)
    command.await_text("PUBACK")
    lines = command.out.read_text().splitlines()
    assert "--  connected" in lines[0]
    assert lines[1].endswith(r'payload_bytes=12 payload="\u001b[2J\nabc"')
    assert "cut to 8 bytes" in command.err.read_text()


def test_dropped_messages_are_explained(start_broker, join):
    node = start_broker("max_queued_messages 1")
    trace, sender = Trace(node, "car1"), join(node)
    car = join(node, V5, "car1", clean=False,
               properties=[("session_expiry_interval", 600), ("maximum_packet_size", 200)])
    car.subscribe("in/#", 1)
    sender.publish("in/large", bytes(300), qos=1)
    assert "Maximum Packet Size" in trace.await_line(type="dropped", topic="in/large")["why"]
    car.disconnect()
    wait_until(lambda: node.is_disconnected("car1"))
    for _ in range(3):
        sender.publish("in/small", b"x", qos=1)
    trace.await_line(type="dropped", address=None, why="the client's queue is full")


def test_a_slow_reader_has_each_packet_once(start_broker, join):
    node = start_broker()
    car, sender = join(node, V5, "car1"), join(node)
    car.subscribe("big", 1)
    trace = Trace(node, "car1", "payload_bytes=2")
    for number in range(12):  # More than the socket takes.
        sender.publish("big", b"%02d" % number + bytes(600_000), qos=1)
    for _ in range(12):
        car.take()
    trace.await_line(payload="11")
    sent = [line.get("payload") for line in trace.find(direction="out")]
    assert sent == [f"{number:02}" for number in range(12)]


def test_lines_beyond_the_buffer_are_counted(start_broker, join):
    node = start_broker()
    car = join(node, V5, "car1")
    trace = Trace(node, "car1")
    car.send(publish_packet("a") * 3000)
    car.ping()
    assert trace.read()["dropped"] == 1003
    assert len(trace.lines) == 2001 and trace.lines[-1]["count"] == 1003
    car.ping()
    assert [line["type"] for line in trace.read()["lines"]] == ["PINGREQ", "PINGRESP"]


def test_a_trace_ends_in_time_and_is_audited(start_broker, join):
    node = start_broker(with_api())
    join(node, V5, "car1")
    lines = naru(node, "clients", "trace", "car1", "--duration", "1s", "--json").splitlines()
    assert [json.loads(line)["type"] for line in lines] == ["connected", "end"]
    [record] = [each for each in audit_records(node) if each["operation"] == "startTrace"]
    assert record["target"].startswith("/v1/clients/car1/traces?duration_s=1")
    assert "trace_started" in node.log()
    assert client_of(node, "operator").post("/v1/clients/car1/traces").status == 403
    trace = Trace(node, "car1")
    assert node.api("GET", trace.path.replace("car1", "car2"))[0] == 404
    assert node.api("DELETE", trace.path)[1]["remaining_ms"] == 0
    assert node.api("GET", trace.path)[0] == 404


def test_bad_limits_are_refused(broker):
    for query in "duration_s=0", "duration_s=3601", "duration_s=x", "payload_bytes=4097":
        status, body = broker.api("POST", f"/v1/clients/car1/traces?{query}")
        assert status == 400 and query.partition("=")[0] in body["error"]
    assert broker.api("POST", "/v1/clients/car1/traces", {"duration_s": 5})[0] == 400
    assert broker.api("POST", f"/v1/clients/{'x' * 1025}/traces")[0] == 400
    for words in ("--duration", "2h"), ("--payload-bytes", "5000"):
        assert run_naru(broker, "clients", "trace", "car1", *words).returncode == 2


def test_the_trace_of_a_killed_command_frees_its_place(start_broker, start_command):
    node = start_broker()
    command = start_command(node, "car1")
    others = [Trace(node, f"other{number}") for number in range(7)]
    refused = run_naru(node, "clients", "trace", "car2")
    assert refused.returncode == 1 and "8 traces are already running" in refused.stderr
    command.close()
    wait_until(lambda: all(each.read() for each in others)
               and node.api("POST", "/v1/clients/car2/traces")[0] == 200, 60)


def test_a_trace_follows_a_client_through_the_cluster(start_cluster, join, start_command):
    nodes = start_cluster("shards 2")
    numbers = [number_of(node) for node in nodes]
    first = join(nodes[1], V5, "car1")
    trace = Trace(nodes[0], "car1")
    first.publish("a", b"1", qos=1)
    trace.await_line(type="PUBACK", node=numbers[1])
    second = join(nodes[2], V5, "car1")
    trace.await_line(type="disconnected", reason="0x8E (session_taken_over)", node=numbers[1])
    assert trace.await_line(type="CONNACK", node=numbers[2])["node_name"]
    second.disconnect()

    command = start_command(nodes[0], "car1")
    nodes[2].send_signal(signal.SIGSTOP)
    assert trace.read()["missing"] == [numbers[2]]
    command.await_text(f"{trace.page['missing_names'][0]} did not answer")
    nodes[2].crash_and_restart()
    trace.await_line(type="started_late", node=numbers[2])
    command.await_text("started_late")
    wait_until(lambda: trace.read() and nodes[2].api("GET", "/v1/health/ready")[0] == 200, 60)
    join(nodes[2], V5, "car1").publish("again", b"2")
    trace.await_line(topic="again", node=numbers[2])
    command.await_text('topic="again"')
    assert command.interrupt() == 1
    assert "did not always answer" in command.err.read_text()
