"""On a terminal, naru asks a person at an interactive shell, and does not ask a script."""
import os
import shlex

import pytest

from http_api import create_token, with_api
from narud_server import naru_binary
from terminal_session import QUESTION, on_terminal, type_line

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file and runs sudo")


def write_script(path, line):
    path.write_text(f"#!/bin/sh\n{line}\necho status=$?\n")
    path.chmod(0o755)


def naru_line(broker, words):
    return f"{shlex.join([naru_binary(), '--socket', broker.api_socket])} {words}"


def is_asked(broker, run, *arguments):
    """`run` deletes the state of car1, unless it is asked."""
    assert broker.api("PATCH", "/v1/devices/car1/state", {"desired": {"locked": True}})[0] == 200
    screen = run(*arguments)
    asks = QUESTION in screen
    assert f"status={int(asks)}" in screen and ("was deleted" in screen) != asks, screen
    return asks


def test_a_person_and_a_script(start_broker, tmp_path):
    broker = start_broker()
    line = naru_line(broker, "devices state car1 --delete")
    write_script(tmp_path / "job", line)
    assert is_asked(broker, type_line, line, tmp_path)
    assert not is_asked(broker, type_line, "./job", tmp_path)
    # As `ssh -t host job` and tmux start it.
    assert not is_asked(broker, on_terminal, ["./job"], tmp_path)

    # A command that needs --yes never proceeds without it.
    line = naru_line(broker, "stream clear dead-letter")
    write_script(tmp_path / "job", line)
    for typed, asks in (line, True), ("./job", False):
        screen = type_line(typed, tmp_path)
        assert "status=1" in screen and (QUESTION in screen) == asks, screen
        assert ("without --yes" in screen) != asks, screen


@needs_root
@pytest.mark.parametrize("option", ["use_pty", "!use_pty"])
def test_under_sudo(option, start_broker, tmp_path):
    broker = start_broker()
    (tmp_path / "sudoers").write_text(f"Defaults {option}, !fqdn\nroot ALL=(ALL:ALL) ALL\n")
    (tmp_path / "sudoers").chmod(0o440)
    inside = ["unshare", "-m", "sh", "-c", 'mount --bind sudoers /etc/sudoers && exec "$@"', "sh"]
    line = naru_line(broker, "devices state car1 --delete")
    write_script(tmp_path / "job", line)
    write_script(tmp_path / "job-with-sudo", f"sudo {line}")
    write_script(tmp_path / "job-with-su", f"su -c {shlex.quote(line)}")
    for typed, asks in [(f"sudo {line}", True), ("sudo ./job", False),
                        ("./job-with-sudo", False), ("./job-with-su", False)]:
        assert is_asked(broker, type_line, typed, tmp_path, inside) == asks, typed


def test_with_a_token_that_cannot_read_the_status(start_broker, tmp_path):
    broker = start_broker(with_api())
    token = create_token(broker, "operator", devices="car1")
    line = (f"{naru_binary()} --url http://127.0.0.1:{broker.listeners[-1][1]} --token {token} "
            "devices state car1 --delete")
    write_script(tmp_path / "job", line)
    assert is_asked(broker, type_line, line, tmp_path)
    assert not is_asked(broker, type_line, "./job", tmp_path)
