"""`naru demo` starts nothing twice, and leaves nothing behind when it fails."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import urllib.request

import pytest

from narud_server import ROOT, naru_binary, wait_until


def is_running(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return "\nState:\tZ" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    return False


def pids_in(data):
    return [int(path.read_text()) for path in sorted(data.glob("*.pid"))]  # The fleet's is first.


def stop(pid):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    wait_until(lambda: not is_running(pid), 30)


@pytest.fixture
def data():
    with tempfile.TemporaryDirectory(prefix="naru-demo-") as directory:  # Short, for the socket.
        yield pathlib.Path(directory)
        for pid in filter(is_running, pids_in(pathlib.Path(directory))):
            stop(pid)


def demo(*arguments, status=0):
    done = subprocess.run([naru_binary(), "demo", "--vehicles", "3", *arguments], text=True,
                          capture_output=True, check=False)
    assert done.returncode == status, done
    return done.stdout + done.stderr


def test_later_runs_use_what_is_running_and_replace_what_is_not(data):
    output = demo(data)
    fleet, broker = pids_in(data)
    assert f"kill {fleet} {broker}\n" in output
    url, token = re.search(r"(http://\S+)/#/login\?token=(\S+)", output).groups()
    request = urllib.request.Request(f"{url}/v1/devices/car-0003",
                                     headers={"Authorization": f"Bearer {token}"})
    with urllib.request.urlopen(request) as answer:
        assert b'"connected":true' in answer.read()
    [line] = re.findall(r"mosquitto_rr .*", output)
    answered = subprocess.run(f"{line} -W 30", shell=True, capture_output=True, check=True)
    assert b'"state":"succeeded"' in answered.stdout

    assert "already connected" in demo(data, "--once")
    assert pids_in(data) == [fleet, broker] and is_running(fleet) and is_running(broker)

    os.kill(fleet, signal.SIGSTOP)  # Otherwise its cars may return in time, and be used.
    stop(broker)
    assert "stopping the fleet of an earlier run" in demo(data, "--once")
    assert not any(map(is_running, [fleet, *pids_in(data)]))


def test_a_taken_port_is_replaced(data):
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        with contextlib.suppress(OSError):  # Another program has it already.
            other.bind(("127.0.0.1", 1883))
            other.listen()
        assert "port 1883 is taken" in demo(data, "--once")


def test_a_failure_stops_the_broker_and_shows_the_reason(data):
    (data / "empty").mkdir()
    assert "no .csv file" in demo(data, "--recordings", data / "empty", status=1)
    assert len(pids_in(data)) == 2 and not any(map(is_running, pids_in(data)))


def test_a_signal_stops_what_was_started(data):
    with subprocess.Popen([naru_binary(), "demo", data], stdout=subprocess.DEVNULL) as run:
        wait_until(lambda: (data / "fleet.log").exists() and (data / "fleet.log").read_text(), 60)
        run.terminate()
        assert run.wait(60) == 1
    assert len(pids_in(data)) == 2 and not any(map(is_running, pids_in(data)))


def test_a_directory_that_cannot_be_made_is_named(data):
    (data / "file").touch()
    assert "name a writable directory" in demo(data / "file" / "var", status=1)


def test_the_script_names_other_ways_on_a_system_that_is_not_debian(data):
    for program in "bash", "dirname", "mkdir":
        (data / program).symlink_to(shutil.which(program))
    done = subprocess.run([ROOT / "deploy/run.sh", data], env={"PATH": str(data)}, text=True,
                          capture_output=True, check=False)
    assert done.returncode == 1 and "bin/naru demo" in done.stderr
