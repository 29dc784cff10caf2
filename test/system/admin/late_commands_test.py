"""A stall or a lost answer sends no command at the wrong moment."""

import contextlib
import json
import re
import signal
import socket
import threading
import time
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from certificates import Authority
from cluster_actions import names_on
from command_devices import report, send_command, take_commands
from http_api import ApiClient, client_of, create_token, run_naru, with_api
from narud_server import wait_until
from raw_mqtt import V5

SEND = ("cmd", "send", "car*", "reboot", "--match")
SHORT_LIVED = {"name": "unlock", "expires_s": 1}


@pytest.fixture
def site(start_broker):
    node = start_broker(with_api(""))
    report(node, "car1", speed=50)
    return node


@contextlib.contextmanager
def stalled(node):
    def is_stopped() -> bool:
        tasks = Path(f"/proc/{node.process.pid}/task").glob("*/status")
        return all("(stopped)" in each.read_text() for each in tasks)

    node.send_signal(signal.SIGSTOP)
    try:
        wait_until(is_stopped, what="the stall")
        yield
    finally:
        node.send_signal(signal.SIGCONT)


def test_a_campaign_whose_answer_is_lost_can_be_repeated(site):
    def lose_answer() -> None:
        with proxy.accept()[0] as caller, caller.makefile("rb") as request:
            header = b"".join(iter(request.readline, b"\r\n"))
            body = request.read(int(re.search(rb"Content-Length: (\d+)", header)[1]))
            site.api("POST", "/v1/campaigns", json.loads(body))

    with socket.create_server(("127.0.0.1", 0)) as proxy:
        threading.Thread(target=lose_answer, daemon=True).start()
        lost = run_naru(site, "--url", f"http://127.0.0.1:{proxy.getsockname()[1]}", *SEND)
    assert len(site.get("/v1/campaigns")["campaigns"]) == 1
    advice = re.search(r"--id \w+", lost.stderr)
    assert advice, lost
    assert run_naru(site, *SEND, *advice[0].split()).returncode == 0
    assert len(site.get("/v1/campaigns")["campaigns"]) == 1


@pytest.mark.parametrize("family", [socket.AF_UNIX, socket.AF_INET], ids=["unix", "tcp"])
def test_a_command_that_was_abandoned_in_a_stall_is_not_stored(site, family):
    token, url = create_token(site, "commander"), urlsplit(ApiClient(site).url)

    @contextlib.contextmanager
    def post(name: str):
        body = json.dumps({"name": name})
        with socket.socket(family) as link:
            link.connect(site.api_socket if family == socket.AF_UNIX else (url.hostname, url.port))
            link.sendall(
                "POST /v1/devices/car1/commands HTTP/1.1\r\nHost: localhost\r\n"
                f"Authorization: Bearer {token}\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body}".encode()
            )
            yield link

    with stalled(site), post("abandoned"):
        time.sleep(1.2)
    with post("awaited") as link:
        if family == socket.AF_UNIX:  # Over TCP, the result would depend on the broker's speed.
            link.shutdown(socket.SHUT_WR)
        assert link.recv(4096).startswith(b"HTTP/1.1 201")
    commands = site.get("/v1/devices/car1/commands")["commands"]
    assert [each["name"] for each in commands] == ["awaited"]


def test_a_stall_does_not_extend_the_expiry(site, join):
    car = take_commands(join(site, V5, "car1"))
    api = client_of(site)
    with contextlib.closing(api.connection()) as link:
        with stalled(site):
            api.send(link, "POST", "/v1/devices/car1/commands", SHORT_LIVED)
            time.sleep(2.2)
        api.receive(link).expect(201)
    send_command(site, "car1", "next")
    assert json.loads(car.take().payload)["id"] == "next"


def test_a_stall_before_the_tls_handshake_counts(start_broker, tmp_path):
    authority = Authority(tmp_path)
    certificate, key = authority.issue("server", "broker", alternative="IP:127.0.0.1")
    node = start_broker(with_api("", f"certfile {certificate}\nkeyfile {key}\n"))
    api = ApiClient(node, create_token(node))
    with contextlib.closing(api.connection()) as link:
        with stalled(node):
            link.connect()
            link.sock = authority.context().wrap_socket(
                link.sock, server_hostname="127.0.0.1", do_handshake_on_connect=False
            )
            link.sock.settimeout(1.5)
            with pytest.raises(TimeoutError):
                link.sock.do_handshake()
        link.sock.settimeout(link.timeout)
        api.send(link, "POST", "/v1/devices/car1/commands", SHORT_LIVED)
        command = api.receive(link).expect(201)
    assert has_no_lifetime(command)


def has_no_lifetime(command: dict) -> bool:
    return round((command["expires_at"] - command["created_at"]) / 1000) <= 0


def test_a_forwarded_command_keeps_its_time_of_arrival(start_cluster):
    asked, leader, _ = start_cluster(with_api(""))
    api, body = client_of(asked), json.dumps(SHORT_LIVED).encode()
    path = f"/v1/devices/{names_on(leader, 'car')[0]}/commands"
    # A late body delays the request without the failover that a stall would cause.
    with contextlib.closing(api.connection()) as link:
        api.send(link, "POST", path, None, {"Content-Length": len(body), "Expect": "100-continue"})
        assert b"100 Continue" in link.sock.recv(4096)
        time.sleep(2)
        link.send(body)
        assert has_no_lifetime(api.receive(link).expect(201))


def test_the_progress_line_uses_the_states_of_the_results(site, join):
    take_commands(join(site, V5, "car1"))
    assert "0 failed, 1 rejected" in run_naru(site, *SEND, "--guard", "speed = 0", "--wait").stdout


def test_the_same_date_twice_reads_that_day_of_a_stream(site):
    message = {"topic": "vehicles/car1/telemetry", "payload": '{"speed":1}', "qos": 1}
    site.api("POST", "/v1/publish", message)
    [record] = wait_until(lambda: site.records("telemetry"), what="the record")
    day = time.strftime("%Y-%m-%d", time.gmtime(record["received_at"] // 1000))
    done = run_naru(site, "stream", "tail", "telemetry", "--from", day, "--to", day)
    assert "speed" in done.stdout
