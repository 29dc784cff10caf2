"""Under a low limit of open files, connections leave descriptors for the store and the operator."""

import contextlib
import json
import os
import resource
import socket

import pytest
from http_api import with_api
from narud_server import wait_until
from raw_mqtt import Closed
from stored_reports import stored_numbers

LIMIT = 320
LISTENERS = ("mqtt", "websockets", "http_api")
SETTINGS = with_api(
    "shards 2\nwrite_buffer 2M\nconnect_timeout 10m\nlistener auto 127.0.0.1\n"
    "listener auto 127.0.0.1\nprotocol websockets"
)


@pytest.fixture
def limited(start_broker):
    node = start_broker(SETTINGS)
    node.prefix = ["prlimit", f"--nofile={LIMIT}"]
    return node.restart()


@contextlib.contextmanager
def crowd(node, kind):
    """Opens as many connections to that kind of listener as the broker can have descriptors."""
    with contextlib.ExitStack() as sockets:
        for _ in range(LIMIT):
            link = sockets.enter_context(socket.socket(
                socket.AF_UNIX if kind == "control" else socket.AF_INET))
            link.connect(node.api_socket if kind == "control"
                         else node.listeners[LISTENERS.index(kind)])
        yield


def fill_write_buffers(car):
    """Fills the write buffer three times, so the store must open logs and tables."""
    for number in range(120):
        payload = json.dumps({"n": number, "noise": os.urandom(25_000).hex()})
        assert car.publish("vehicles/car/telemetry", payload, 1).code == 0


@pytest.mark.parametrize("kind", LISTENERS)
def test_the_surplus_is_rejected_and_the_store_goes_on(limited, join, kind):
    car = join(limited)
    with crowd(limited, kind):
        wait_until(lambda: "open_files_limit_reached" in limited.log(), 30, "the log event")
        assert f"limit of {LIMIT} open files" in str(limited.status()["problems"])
        fill_write_buffers(car)
    assert stored_numbers(limited) == list(range(120))
    wait_until(lambda: limited.open_files() < LIMIT // 2, 30, "the end of the connections")
    join(limited).ping()


def test_the_control_socket_leaves_descriptors_too(limited, join):
    car = join(limited)
    with crowd(limited, "mqtt"), crowd(limited, "control"):
        fill_write_buffers(car)
    assert stored_numbers(limited) == list(range(120))


def test_clients_are_answered_until_the_limit_is_raised(start_broker, join):
    node = start_broker(SETTINGS)
    _, hard = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (LIMIT, hard))
    with pytest.raises((Closed, ConnectionError)):
        for _ in range(LIMIT):
            join(node)

    def is_api_rejecting():  # A file of the store can have freed a descriptor meanwhile.
        link = links.enter_context(socket.create_connection(node.listeners[-1], 1))
        with contextlib.suppress(TimeoutError):
            return b" 503 " in link.recv(1000)

    with contextlib.ExitStack() as links:
        wait_until(is_api_rejecting, 60, "a 503 of the API")
    assert "open files" in str(node.status()["problems"])
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (hard, hard))
    join(node).ping()
    assert "open files" not in str(node.status()["problems"])
