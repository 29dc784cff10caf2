"""An HTTP transfer is cut when it makes no progress, however long it takes otherwise."""

import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import select
import socket
import subprocess
import types
import urllib.parse

import pytest

from bounds import HANG_SECONDS
from certificates import Authority
from fast_clock import FastClock
from firmware_fleet import STATE_SECTIONS, UpdatingCar, add_file, roll_out, with_firmware
from http_api import await_record_set, client_of, with_api
from narud_server import let_pass, naru_binary, wait_until

IMAGE = hashlib.shake_128(b"image").digest(12 << 20)  # More than the socket buffers hold.
STEPS, STEP_SECONDS = 6, 25  # Together more than twice the broker's limit of 60 s.
STEP_BYTES = 32 << 10  # Opens the receive window, but frees little of the send buffer.


def skip(clock, seconds):
    clock.skip(seconds)
    let_pass(0.15)  # A timer notices the jump within 0.1 s.


def start_with_clock(start_broker, settings):
    node = start_broker(settings, STATE_SECTIONS)
    clock = FastClock([node])
    node.restart()
    return node, clock


def is_serving_file(node):
    for descriptor in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if descriptor.readlink().parent == (node.data / "firmware").resolve():
                return True
    return False


@pytest.fixture(params=["http", "https"])
def download(request, start_broker, join, tmp_path):
    """Yields a node, its clock, and a response of IMAGE whose body is unread."""
    ca, tls = Authority(tmp_path), ""
    if request.param == "https":
        certificate, key = ca.issue("downloads", "localhost", alternative="DNS:localhost")
        tls = f"certfile {certificate}\nkeyfile {key}"
    settings = with_firmware("", tls, f"{request.param}://localhost")
    node, clock = start_with_clock(start_broker, settings)
    add_file(node, "1.0", IMAGE)
    car = UpdatingCar(join(node))
    roll_out(node, "update", "1.0", devices=[car.name])
    car.accept()
    url = urllib.parse.urlsplit(car.ask("download")["url"])

    link = socket.socket()
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 10)
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)  # Loopback has 64 KiB.
    link.settimeout(HANG_SECONDS)
    link.connect(("127.0.0.1", url.port))
    with contextlib.closing(http.client.HTTPConnection(url.netloc)) as connection:
        connection.sock = (
            ca.context().wrap_socket(link, server_hostname="localhost") if tls else link
        )
        connection.request("GET", url.path)
        yield node, clock, connection.getresponse()


def test_a_slow_download_finishes(download):
    _, clock, response = download
    received = response.read(4 << 20)  # The broker's send buffer grows meanwhile.
    for _ in range(STEPS):
        received += response.read(STEP_BYTES)
        skip(clock, STEP_SECONDS)
    assert hashlib.sha256(received + response.read()).digest() == hashlib.sha256(IMAGE).digest()


def test_a_download_that_nobody_reads_is_cut(download):
    node, clock, response = download
    assert is_serving_file(node)

    def is_cut():
        skip(clock, STEP_SECONDS)
        return not is_serving_file(node)

    wait_until(is_cut, HANG_SECONDS, "the end of the download")
    with pytest.raises(http.client.IncompleteRead):
        response.read()


@pytest.fixture
def api_clock(start_broker):
    node, clock = start_with_clock(start_broker, with_api(with_firmware()))
    await_record_set(node)
    return client_of(node), clock


def begin_request(api, method, path, size):
    """Returns a connection on which the broker waits for the body."""
    connection = api.connection(HANG_SECONDS)
    api.send(connection, method, path, None, {"Content-Length": size, "Expect": "100-continue"})
    assert connection.sock.recv(100).startswith(b"HTTP/1.1 100 ")
    return contextlib.closing(connection)


UPLOADS = [("POST", "/v1/publish"), ("PUT", "/v1/firmware/gateway/1.0")]


@pytest.mark.parametrize(("method", "path"), UPLOADS)
def test_a_slow_upload_finishes(api_clock, method, path):
    api, clock = api_clock
    body = json.dumps({"topic": "slow", "payload": "at last"}).encode()
    with begin_request(api, method, path, len(body)) as connection:
        for step in range(STEPS):
            connection.send(body[step : step + 1])
            skip(clock, STEP_SECONDS)
        connection.send(body[STEPS:])
        assert api.receive(connection).status in (200, 201)


@pytest.mark.parametrize(("method", "path"), UPLOADS)
def test_an_upload_that_stalls_is_cut(api_clock, method, path):
    api, clock = api_clock
    with begin_request(api, method, path, 100) as connection:
        connection.send(b"{")

        def is_cut():
            skip(clock, STEP_SECONDS)
            return select.select([connection.sock], [], [], 0)[0]

        wait_until(is_cut, HANG_SECONDS, "the end of the upload")
        assert connection.sock.recv(1) == b""


@pytest.mark.parametrize("stalls", [False, True])
def test_naru_waits_for_a_response_as_long_as_it_arrives(tmp_path, stalls):
    program = types.SimpleNamespace(directory=tmp_path)
    clock, body = FastClock([program]), b'{"campaigns": []}'
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(HANG_SECONDS)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        with (
            subprocess.Popen(
                [*program.prefix, naru_binary(), "--url", url, "campaign", "list"],
                env={**os.environ, "NARU_TOKEN": "made-up"},
                stderr=subprocess.PIPE,
                text=True,
            ) as naru,
            listener.accept()[0] as link,
        ):
            link.recv(4096)
            link.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body))
            for step in range(STEPS):
                skip(clock, 4)  # The limit is 10 s.
                if not stalls:
                    link.sendall(body[step : step + 1])
            if not stalls:
                link.sendall(body[STEPS:])
            errors = naru.communicate(timeout=HANG_SECONDS)[1]
    assert (naru.returncode != 0, "Timeout was reached" in errors) == (stalls, stalls), errors
