"""narud as a service: what it tells systemd, and when it tells nothing any more."""
import configparser
import itertools
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import threading

import pytest

import bounds
from ports import free_port
from raw_mqtt import V311
from narud_server import ROOT, let_pass, naru_binary, narud_binary, wait_until
from stopped_thread import Stopped

UNIT = ROOT / "deploy" / "systemd" / "naru.service"


class Systemd:
    """The end of $NOTIFY_SOCKET that reads. before: what is asked at each datagram's arrival."""

    def __init__(self, address, before=lambda: None):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address)
        self.told = []  # (lines of one datagram as a dictionary, what `before` said)
        self.before = before
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        while True:
            text = self.socket.recv(4096).decode()
            if text == "end":
                return
            lines = dict(line.split("=", 1) for line in text.splitlines())
            self.told.append((lines, self.before()))

    def close(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(b"end", self.socket.getsockname())
        self.reader.join()
        self.socket.close()

    def count(self, key):
        return sum(key in lines for lines, _ in self.told)

    def keys(self):
        """READY, RELOADING and STOPPING in the order in which they were told."""
        return [key for lines, _ in self.told for key in lines
                if key in ("READY", "RELOADING", "STOPPING")]

    def last(self, key):
        return [lines[key] for lines, _ in self.told if key in lines][-1]


@pytest.fixture(params=["path", "abstract"])
def systemd(request, tmp_path, monkeypatch):
    path = str(tmp_path / "notify")
    if request.param == "abstract":
        path = f"@naru-test-{os.getpid()}"
    monkeypatch.setenv("NOTIFY_SOCKET", path)
    listener = Systemd(path.replace("@", "\0", 1) if path[0] == "@" else path)
    yield listener
    listener.close()


def is_open(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@pytest.mark.measures
def test_ready_comes_when_it_listens_and_stopping_before_the_end(systemd, start_broker):
    port = free_port()
    systemd.before = lambda: is_open(port)
    broker = start_broker(f"listener {port} 127.0.0.1\nallow_anonymous true")
    wait_until(lambda: "READY" in systemd.keys(), what="READY")
    until_ready = itertools.takewhile(lambda told: "READY" not in told[0], systemd.told)
    assert {"STATUS": "reading the store"} in [lines for lines, _ in until_ready]
    if bounds.enforced():  # The reader thread must probe the port before the store is open.
        assert ({"STATUS": "reading the store"}, False) in systemd.told
    ready = [open_then for lines, open_then in systemd.told if "READY" in lines]
    assert ready == [True]
    assert f"listening on 127.0.0.1:{port}" in systemd.last("STATUS")
    assert broker.terminate() == 0
    wait_until(lambda: systemd.keys() == ["READY", "STOPPING"], what="STOPPING")
    assert systemd.count("WATCHDOG") == 0  # Nobody has asked for it.


@pytest.mark.parametrize("how", ["SIGHUP", "naru"])
def test_a_reload_is_told_with_its_time(systemd, start_broker, how):
    broker = start_broker("listener auto 127.0.0.1\nallow_anonymous true")
    wait_until(lambda: systemd.keys() == ["READY"], what="READY")
    if how == "SIGHUP":
        broker.send_signal(signal.SIGHUP)
    else:
        subprocess.run([naru_binary(), "--socket", broker.api_socket, "config", "reload"],
                       check=True, timeout=30, stdout=subprocess.DEVNULL)
    wait_until(lambda: systemd.keys() == ["READY", "RELOADING", "READY"], what="the reload")
    begun = [lines for lines, _ in systemd.told if "RELOADING" in lines][0]
    assert int(begun["MONOTONIC_USEC"]) > 0


def test_a_start_that_fails_is_never_ready(systemd, own_broker):
    """The data directory has a narud already."""
    wait_until(lambda: systemd.keys() == ["READY"], what="READY of the first")
    done = subprocess.run([narud_binary(), "--data", str(own_broker.data), "--listen", "auto"],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    assert done.returncode == 1, done
    wait_until(lambda: systemd.last("STATUS").startswith("cannot start: "), what="the reason")
    assert systemd.keys() == ["READY"]


# ------------------------------------------------------------------- watchdog


@pytest.fixture
def watched(systemd, start_broker, monkeypatch):
    monkeypatch.setenv("WATCHDOG_USEC", "800000")
    monkeypatch.delenv("WATCHDOG_PID", raising=False)
    return start_broker("listener auto 127.0.0.1\nallow_anonymous true\nshards 2", sections="")


def falls_silent(systemd):
    """Whether there comes a time of several intervals without a sign of life."""
    before = systemd.count("WATCHDOG")
    let_pass(1.2)
    return systemd.count("WATCHDOG") == before


def expect_signs_of_life(systemd):
    before = systemd.count("WATCHDOG")
    wait_until(lambda: systemd.count("WATCHDOG") >= before + 3, what="three signs of life")


def expect_status(systemd, text):
    wait_until(lambda: text in systemd.last("STATUS"), what=f"the status '{text}'")


@pytest.mark.parametrize("systemd", ["path"], indirect=True)
@pytest.mark.parametrize("thread", ["naru-shard-0", "naru-shard-1"])
def test_a_shard_that_hangs_ends_the_signs_of_life(systemd, watched, thread):
    expect_signs_of_life(systemd)
    with Stopped(watched.process, thread):
        wait_until(lambda: falls_silent(systemd), what="silence")
        expect_status(systemd, "is not responding")
        assert "no_progress" in watched.log()
    expect_signs_of_life(systemd)
    expect_status(systemd, "listening on")
    assert systemd.last("STATUS").startswith("listening on")


@pytest.mark.parametrize("systemd", ["path"], indirect=True)
def test_a_commit_that_hangs_ends_the_signs_of_life(systemd, watched, join):
    keeper = join(watched, V311, clean=False)
    keeper.subscribe("a", 1)
    with Stopped(watched.process, "naru-commit"):
        keeper.publish_unanswered("a", b"x")
        wait_until(lambda: falls_silent(systemd), what="silence")
        expect_status(systemd, "waited for the disk")
    expect_signs_of_life(systemd)


@pytest.mark.parametrize("systemd", ["path"], indirect=True)
def test_a_process_that_hangs_gives_no_sign_of_life(systemd, watched):
    expect_signs_of_life(systemd)
    watched.send_signal(signal.SIGSTOP)
    wait_until(lambda: falls_silent(systemd), what="silence")
    watched.send_signal(signal.SIGCONT)
    expect_signs_of_life(systemd)


@pytest.mark.parametrize("systemd", ["path"], indirect=True)
def test_a_watchdog_of_another_process_is_not_ours(systemd, start_broker, monkeypatch):
    monkeypatch.setenv("WATCHDOG_USEC", "400000")
    monkeypatch.setenv("WATCHDOG_PID", "1")
    start_broker()
    wait_until(lambda: systemd.keys() == ["READY"], what="READY")
    assert falls_silent(systemd)
    assert systemd.count("WATCHDOG") == 0


# ------------------------------------------------------------------------ log

DATED = re.compile(r"^\d{4}-\d\d-\d\dT", re.MULTILINE)


def journal_of(monkeypatch, server):
    """The log file stands for the journal: systemd names it by device and inode."""
    server.log_file.touch()
    facts = server.log_file.stat()
    monkeypatch.setenv("JOURNAL_STREAM", f"{facts.st_dev}:{facts.st_ino}")


def test_the_journal_gets_priorities_and_no_dates(own_broker, monkeypatch):
    assert own_broker.terminate() == 0
    assert DATED.search(own_broker.log())
    journal_of(monkeypatch, own_broker)
    before = len(own_broker.log())
    own_broker.start()
    assert own_broker.terminate() == 0
    journal = own_broker.log()[before:]
    assert not DATED.search(journal)
    assert all(re.match(r"<[3-7]>[a-z_]+( |$)", line) for line in journal.splitlines()), journal
    assert "<5>started version=" in journal


def test_a_stderr_that_is_no_journal_any_more_is_dated(own_broker, monkeypatch):
    assert own_broker.terminate() == 0
    monkeypatch.setenv("JOURNAL_STREAM", "1:1")
    before = len(own_broker.log())
    own_broker.start()
    assert all(DATED.match(line) for line in own_broker.log()[before:].splitlines())


def test_a_file_beside_the_journal_is_dated(start_broker, monkeypatch, tmp_path):
    log = tmp_path / "naru.log"
    broker = start_broker(f"listener auto 127.0.0.1\nallow_anonymous true\nlog_dest stderr\n"
                          f"log_dest file {log}", sections="")
    assert broker.terminate() == 0
    journal_of(monkeypatch, broker)
    before = len(broker.log())
    broker.start()
    assert broker.terminate() == 0
    assert "<5>started" in broker.log()[before:]
    lines = log.read_text().splitlines()
    assert lines and all(DATED.match(line) and "<" not in line[:40] for line in lines)


def start_into_the_journal(tmp_path, *arguments, is_journal=True):
    """The lines of a start that fails."""
    journal = tmp_path / "journal"
    with journal.open("w") as out:
        facts = os.fstat(out.fileno())
        stream = f"{facts.st_dev}:{facts.st_ino}" if is_journal else "1:1"
        done = subprocess.run([narud_binary(), *arguments], stdin=subprocess.DEVNULL, stdout=out,
                              stderr=out, timeout=60, check=False,
                              env={**os.environ, "JOURNAL_STREAM": stream})
    assert done.returncode in (1, 2), done
    return journal.read_text().splitlines()


def test_why_a_start_failed_has_its_priority_in_the_journal(tmp_path):
    file = tmp_path / "naru.conf"

    def said(text, *arguments, is_journal=True):
        file.write_text(text)
        return start_into_the_journal(tmp_path, "-c", str(file), "--data", str(tmp_path / "data"),
                                      *arguments, is_journal=is_journal)

    wrong = "listener auto 127.0.0.1\nautosave_interval 5\nnonsense 1\npassword_file /no\n"
    plain = said(wrong, is_journal=False)
    assert [line.split(": ")[1] for line in plain] == ["notice", "error", "error"]
    assert all(line.startswith(f"{file}:") for line in plain)
    assert said(wrong) == [f"<{n}>{line}" for n, line in zip((5, 3, 3), plain)]
    closed = [f"listener auto 127.0.0.1\nallow_anonymous true\n{line}\n"
              for line in (f"log_dest file {tmp_path}", f"pid_file {tmp_path}")]
    for text in closed:
        assert said(text)[-1].startswith(f"<3>narud: {file}:3: error: ")
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        last = said(f"listener {taken.getsockname()[1]} 127.0.0.1\nallow_anonymous true\n")[-1]
    assert last.startswith("<3>narud: ") and "in use" in last
    lines = start_into_the_journal(tmp_path, "--nonsense")
    assert lines and all(line.startswith("<3>") for line in lines), lines


# ----------------------------------------------------------------------- unit

def test_systemd_finds_no_fault_with_the_unit(tmp_path):
    text = UNIT.read_text()
    for name, real in ("/usr/bin/narud", narud_binary()), ("/usr/bin/naru", naru_binary()):
        text = re.sub(f"=({name}) ", f"={os.path.realpath(real)} ", text)
    unit = tmp_path / "naru.service"
    unit.write_text(re.sub("^Documentation=.*\n", "", text, flags=re.MULTILINE))
    done = subprocess.run(["systemd-analyze", "verify", str(unit)], text=True, timeout=60,
                          check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    said = [line for line in done.stdout.splitlines() if "naru" in line]
    assert (done.returncode, said) == (0, []), done.stdout


def test_the_unit_keeps_restarting_and_shows_the_boot_id():
    unit = configparser.ConfigParser(strict=False)
    unit.read(UNIT)
    assert unit["Unit"]["StartLimitIntervalSec"] == "0"
    assert unit["Service"].get("ProcSubset", "all") == "all"


# Gives the calls from number 424 on this error, as a systemd from before Linux 5.1 does.
OLD_FILTER = """
import ctypes, errno, os, struct, sys
LOAD_NUMBER, AT_LEAST, RETURN, ERRNO, ALLOW = 0x20, 0x35, 0x06, 0x50000, 0x7FFF0000
program = [(LOAD_NUMBER, 0, 0, 0), (AT_LEAST, 0, 1, 424),
           (RETURN, 0, 0, ERRNO | getattr(errno, sys.argv[1])), (RETURN, 0, 0, ALLOW)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in program))
libc, word = ctypes.CDLL(None), ctypes.c_ulong
assert libc.prctl(38, word(1), word(0), word(0), word(0)) == 0  # PR_SET_NO_NEW_PRIVS
assert libc.prctl(22, word(2), struct.pack("HP", len(program), ctypes.addressof(code))) == 0
os.execv(sys.argv[2], sys.argv[2:])
"""


def test_the_broker_serves_under_the_filter_of_an_old_systemd(own_broker, join):
    [error] = re.findall(r"^SystemCallErrorNumber=(\w+)", UNIT.read_text(), re.MULTILINE)
    own_broker.prefix = [sys.executable, "-c", OLD_FILTER, error]
    own_broker.restart()
    join(own_broker).publish("vehicles/car1/telemetry", "{}", 1)
    assert len(own_broker.records("telemetry")) == 1


def test_the_unit_exposes_little(tmp_path):
    done = subprocess.run(["systemd-analyze", "security", "--offline=true", "--threshold=25",
                           "--no-pager", str(UNIT)], text=True, timeout=60, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 0, done.stdout
