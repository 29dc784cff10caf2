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

from command_devices import report, take_commands
from http_api import ApiClient, create_token, run_naru, with_api
from narud_server import wait_until
from raw_mqtt import V5

SEND = ("cmd", "send", "car*", "reboot", "--match")


@pytest.fixture
def site(start_broker):
    node = start_broker(with_api(""))
    report(node, "car1", speed=50)
    return node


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

    def is_stopped() -> bool:
        tasks = Path(f"/proc/{site.process.pid}/task").glob("*/status")
        return all("(stopped)" in each.read_text() for each in tasks)

    site.send_signal(signal.SIGSTOP)
    try:
        wait_until(is_stopped, what="the stall")
        with post("abandoned"):
            time.sleep(1.2)
    finally:
        site.send_signal(signal.SIGCONT)
    with post("awaited") as link:
        if family == socket.AF_UNIX:  # Over TCP, the result would depend on the broker's speed.
            link.shutdown(socket.SHUT_WR)
        assert link.recv(4096).startswith(b"HTTP/1.1 201")
    commands = site.get("/v1/devices/car1/commands")["commands"]
    assert [each["name"] for each in commands] == ["awaited"]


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
