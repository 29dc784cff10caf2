"""naru prints no control or direction character that a client or a backend chose."""
import contextlib
import json
import os
import pty
import subprocess
import urllib.parse

import pytest

from narud_server import naru_binary
from raw_mqtt import V5, Will, keep

CONTROLS = "\u009b\u202e\u2066\u061c"
NAME = f"한{CONTROLS}x"
ESCAPED = "한" + "".join(f"\\x{byte:02x}" for byte in CONTROLS.encode()) + "x"
PAYLOAD = f"{NAME}\x1b[2J".encode()
SECTIONS = "stream all\n\nrule all\nfrom t/#\nto all\n"


def on_terminal(command):
    """Returns what the command writes to stdout and stderr when both are a terminal."""
    reader, writer = pty.openpty()
    output = b""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=writer, stderr=writer):
        os.close(writer)
        with contextlib.suppress(OSError):  # Linux reports the end of the output as EIO.
            while piece := os.read(reader, 65536):
                output += piece
    os.close(reader)
    return output.replace(b"\r\n", b"\n")


def in_pipe(command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, timeout=30).stdout


def shows_name_safely(command):
    """Checks a terminal, a pipe and JSON."""
    texts = [on_terminal(command).decode(), in_pipe(command).decode(),
             in_pipe([command[0], "--json", *command[1:]]).decode()]
    return (not set("".join(texts)) & set(CONTROLS + "\x1b")
            and ESCAPED in texts[0] and ESCAPED in texts[1])


@pytest.fixture
def marked(start_broker, join):
    """A broker that has NAME wherever a client or a backend can put a string."""
    broker = start_broker("", SECTIONS)
    car = join(broker, V5, NAME, username=NAME, will=Will(f"will/{NAME}"), **keep(V5))
    car.subscribe(f"filter/{NAME}", 1)
    car.publish(f"t/{NAME}", PAYLOAD, 1, retain=True)
    status, _ = broker.api("POST", f"/v1/devices/{urllib.parse.quote(NAME)}/commands",
                           {"name": NAME, "id": NAME, "payload": {NAME: NAME}})
    assert status == 201
    return broker


def test_no_command_prints_control_characters(marked):
    naru = [naru_binary(), "--socket", marked.api_socket]
    commands = [["clients"], ["clients", "show", NAME], ["subscriptions"],
                ["retained", "list", "#"], ["stream", "tail", "all"], ["cmd", "list", NAME],
                ["cmd", "show", NAME, NAME], ["cmd", "send", "other", "x", "--id", NAME],
                ["clients", "show", NAME + "?"]]
    assert [each for each in commands if not shows_name_safely(naru + each)] == []
    assert json.loads(in_pipe([*naru, "--json", "clients"]))[0]["client_id"] == NAME
    assert marked.terminate() == 0
    assert shows_name_safely([naru_binary(), "store", "dump", "--data", str(marked.data)])


def test_sub_escapes_for_a_terminal_and_is_exact_in_a_pipe(marked, join):
    join(marked).publish("binary", b"\x9b\r\n\tend", 1, retain=True)
    sub = [naru_binary(), "sub", "-p", str(marked.port), "-v", "-C", "1", "-W", "20", "-t"]
    assert on_terminal([*sub, "t/#"]).decode() == f"t/{ESCAPED} {ESCAPED}\\x1b[2J\n"
    assert on_terminal([*sub, "binary"]) == b"binary \\x9b\\x0d\n\tend\n"
    assert in_pipe([*sub, "t/#"]) == f"t/{NAME} ".encode() + PAYLOAD + b"\n"
    line = in_pipe([*sub, "t/#", "--json"]).decode()
    assert not set(line) & set(CONTROLS)
    assert json.loads(line)["payload"] == PAYLOAD.decode()


def test_a_sent_command_has_a_tab_only_in_a_pipe(own_broker):
    naru = [naru_binary(), "--socket", own_broker.api_socket]
    send = [*naru, "cmd", "send", "car", "unlock", "--id", "c"]
    assert b"\nc  queued\n" in on_terminal(send)
    assert b"c\tqueued\n" in in_pipe(send)


def test_a_time_that_never_was_is_no_date(own_broker, join):
    join(own_broker, V5, "car")
    state = [naru_binary(), "--socket", own_broker.api_socket, "devices", "state", "car"]
    assert b"updated_at\t-\n" in in_pipe(state)
    assert json.loads(in_pipe([*state, "--json"]))["updated_at"] == 0
