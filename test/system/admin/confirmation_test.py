"""A naru command that gives up records asks on a terminal, and tells a script what went."""
import contextlib
import os
import pty
import socket
import subprocess

import pytest

from command_devices import report
from http_api import run_naru
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, keep

QUESTION = "Continue? [y/N]"
END_OF_INPUT = "\x04"


def on_terminal(broker, answer, *words):
    """Returns the exit status and the screen. The terminal keeps the answer until it is read."""
    ours, theirs = pty.openpty()
    os.write(ours, answer.encode())
    screen = b""
    # A shell gives each typed command its own process group.
    with subprocess.Popen([naru_binary(), "--socket", broker.api_socket, *words], process_group=0,
                          stdin=theirs, stdout=theirs, stderr=theirs) as tool:
        os.close(theirs)
        with contextlib.suppress(OSError):  # Linux reports the end of the output as EIO.
            while piece := os.read(ours, 65536):
                screen += piece
    os.close(ours)
    return tool.returncode, screen.decode()


def change(broker, method, path, body=None):
    status, answer = broker.api(method, f"/v1/{path}", body)
    assert status < 300, answer


def listed(broker, collection, name):
    entries = broker.get(f"/v1/{collection}")[collection]
    return next((each for each in entries if each["name"] == name), None)


@pytest.fixture
def closed_target():
    """An address that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{bound.getsockname()[1]}"


@pytest.fixture
def site(start_broker, join, closed_target):
    """Has two records in each of two streams, a queue, a retained message and a state."""
    broker = start_broker(f"api_sink_host {closed_target}")
    sleeper = join(broker, V5, "sleeper", **keep(V5))
    sleeper.subscribe("log/#", 1)
    sleeper.disconnect()
    for stream in "archive", "spare":
        change(broker, "PUT", f"streams/{stream}", {"retention": "90d", "keys_max": 5000})
        change(broker, "PUT", f"rules/{stream}", {"from": "log/#", "to": stream})
    start = broker.get("/v1/streams/archive/records?from=earliest")["cursor"]
    change(broker, "PUT", "streams/archive/consumers/report", {"cursor": start})
    change(broker, "PUT", "sinks/out",
           {"kind": "http", "from": "archive", "url": f"http://{closed_target}/"})
    writer = join(broker, V5, "writer")
    for _ in range(2):
        writer.publish("log/a", "{}", 1, retain=True)
    change(broker, "DELETE", "rules/spare")
    report(broker, "car1", status="rented")
    change(broker, "PATCH", "devices/car1/state", {"desired": {"locked": True}})
    change(broker, "PATCH", "devices/car1/tags", {"tags": {"plate": "A"}})
    wait_until(lambda: listed(broker, "sinks", "out")["lag"] == 2, 30, "the sink's backlog")
    return broker


# The command, a part of its question, a part of its report, and what it changes.
LOSSES = [
    ("stream set archive --unset retention", "retention from 90d to 2d",
     "has changed retention from 90d to 2d",
     lambda site: listed(site, "streams", "archive")["retention_s"]),
    ("stream delete spare", "deleted with 2 records", "was deleted with 2 records",
     lambda site: listed(site, "streams", "spare")),
    ("stream consumers archive --forget report", "2 records unread", "has lost its position",
     lambda site: "report" in str(site.get("/v1/streams/archive/consumers"))),
    ("sinks delete out", "2 records undelivered", "has left 2 records undelivered",
     lambda site: site.api("GET", "/v1/sinks/out")[0]),
    ("clients forget sleeper", "2 queued messages", "has ended, with 2 queued",
     lambda site: site.api("GET", "/v1/clients/sleeper")[0]),
    ("devices tags car1 --replace", "would be removed: plate=A", "removed: plate=A",
     lambda site: site.get("/v1/devices/car1/tags")),
    ("devices state car1 --desired null", "the desired state of 'car1'", "was deleted",
     lambda site: site.get("/v1/devices/car1/state")["desired"]),
    ("devices state car1 --delete", "state of 'car1'", "was deleted",
     lambda site: site.api("GET", "/v1/devices/car1/state")),
]
NEED_YES = [
    ("stream clear archive", "all 2 records", "2 records cleared",
     lambda site: listed(site, "streams", "archive")["records"]),
    ("retained clear log/#", "these 1 would be cleared", "1 retained message cleared",
     lambda site: site.get("/v1/retained")["retained"]),
]


def test_a_terminal_is_asked_first(site):
    for line, question, outcome, observe in LOSSES + NEED_YES:
        before = observe(site)
        for refusal in "n\n", "\n", END_OF_INPUT:
            status, screen = on_terminal(site, refusal, *line.split())
            assert status == 1 and question in screen and QUESTION in screen, screen
        assert observe(site) == before, line
        status, screen = on_terminal(site, "y\n", *line.split())
        assert status == 0 and outcome in screen, screen
        assert observe(site) != before, line
    for line in "held --cancel", "held --release", "user delete ann", "nodes --forget 2":
        status, screen = on_terminal(site, "n\n", *line.split())
        assert status == 1 and QUESTION in screen and "nothing was done" in screen, screen


def test_a_script_proceeds_and_is_told_what_went(site):
    for line, _, outcome, observe in LOSSES:
        before = observe(site)
        done = run_naru(site, *line.split())
        assert done.returncode == 0 and outcome in done.stdout + done.stderr, done
        assert observe(site) != before, line
    for line, _, _, observe in NEED_YES:
        before = observe(site)
        done = run_naru(site, *line.split())
        assert done.returncode == 1 and "nothing was done without --yes" in done.stderr, done
        assert observe(site) == before, line


def test_only_a_loss_or_a_slip_is_asked_about(site):
    for line, asks in [
            ("stream set new --retention 1h", False),
            ("stream set archive --wait-for-sinks false", True),
            ("stream set archive --follow-disk false", False),
            ("stream set archive --retention 1y --keys-max 5000", False),
            ("stream set archive --retention 1y", False),
            ("stream set archive --retention 1d --keys-max 5000", True),
            ("stream set archive --retention 1y --keys-max 5000 --retention-bytes 1G", True),
            ("sinks set out --kind http --from spare url=unused", True),
            ("stream delete spare --yes", False),
            ("cmd send car* lock --where status='rented' --start +1h --timeout 1s", False),
            ("cmd send car* lock --where coalesce(stauts,'')!='rented'", True)]:
        _, screen = on_terminal(site, "n\n", *line.split())
        assert (QUESTION in screen) == asks, screen
    assert "has the field 'stauts'" in screen and "would go to 1 device: 'car1'" in screen
    assert len(site.get("/v1/campaigns")["campaigns"]) == 1
    assert on_terminal(site, "", "cmd", "send", "car*", "lock", "--match", "--dry-run") == (
        0, "1 device: 'car1'\r\n")


def test_a_start_in_the_past_is_questioned(start_broker):
    broker = start_broker()
    change(broker, "PATCH", "devices/car/state", {"reported": {"speed": 50}})
    words = "cmd", "send", "car*", "reboot", "--match", "--start=-10m"
    status, screen = on_terminal(broker, "n\n", *words)
    assert status == 1 and "in the past" in screen, screen
    assert broker.get("/v1/campaigns")["campaigns"] == []
