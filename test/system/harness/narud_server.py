"""A real narud in a directory of its own, and the waiting that goes with it.

A Server can be ended in every way (SIGTERM, kill -9) and started again on the same data. Its
port is the one the system gave, read from the port file; its log stays for the report.
"""
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[3]
START_SECONDS = 40.0  # A sanitizer build on a busy machine; a plain one takes a blink.
STOP_SECONDS = 30.0
MIN_WAIT_SECONDS = float(os.environ.get("NARU_MIN_WAIT", "0"))
# The pause between polls once a wait has lasted a second. Parallel workers share the processors.
LATE_POLL_SECONDS = 0.05 if "PYTEST_XDIST_WORKER" in os.environ else 0.01

DEFAULT_SECTIONS = """
stream telemetry
retention 48h

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}
"""
# The built-in configuration has this rule too.
STATE_RULE = "rule last-state\nfrom vehicles/+/telemetry\nto $state\nkey ${topic[1]}\n"


def build_directory():
    return pathlib.Path(os.environ.get("NARU_BIN", ROOT / "build" / "release" / "bin"))


def narud_binary():
    return os.environ.get("NARUD", str(build_directory() / "narud"))


def naru_binary():
    return os.environ.get("NARU", str(pathlib.Path(narud_binary()).parent / "naru"))


def shard_of(client_id, shards):
    """Its lane is the low byte of its CRC-32C."""
    crc = 0xFFFFFFFF
    for byte in client_id.encode():
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return (~crc & 0xFF) % shards


def ids_of_shard(shard, count):
    """Client ids for that one of two shards."""
    names = (name for name in map(str, itertools.count()) if shard_of(name, 2) == shard)
    return list(itertools.islice(names, count))


def slow_acl(directory):
    """A setting that allows everything, and makes each delivery take long."""
    file = directory / "slow.acl"
    file.write_text("".join(f"topic read {n}/+/#\n" for n in range(50)) + "topic readwrite #\n")
    return f"acl_file {file}"


def cpu_seconds_of(pid):
    return time.clock_gettime(~pid << 3 | 2)  # The id that clock_getcpuclockid() returns on Linux.


def wait_until(condition, deadline=10.0, what="the condition"):
    """Polls until condition() is true and returns its value; the only waiting there is."""
    deadline = max(deadline, MIN_WAIT_SECONDS)
    began = time.monotonic()
    end = began + deadline
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"{what} did not come true within {deadline} s")
        time.sleep(0.01 if time.monotonic() < began + 1 else LATE_POLL_SECONDS)


def let_pass(seconds):
    """For time that is part of the protocol: an expiry, a keep-alive, a delay."""
    time.sleep(seconds)


def freeze(pid):
    """Sends SIGSTOP and waits for its effect. Until one thread has taken the signal, the others
    can still answer a request. A thread that waits for the disk stops as soon as it returns."""
    def is_stopped():
        states = set()
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):  # The thread has ended.
                states.add((task / "stat").read_text().rpartition(") ")[2][:1].upper())
        return "T" in states and not states & set("RS")

    os.kill(pid, signal.SIGSTOP)
    wait_until(is_stopped, STOP_SECONDS, "the stop of all threads")


class UnixConnection(http.client.HTTPConnection):
    def __init__(self, path, timeout):
        super().__init__("naru", timeout=timeout)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


class Server:
    """settings: lines for the top of the configuration; sections: its streams and rules (None:
    the ones narud has by itself)."""

    def __init__(self, settings="", sections=None, binary=None):
        self.binary = binary or narud_binary()
        # Unix socket paths are short by law, so not below pytest's own long directory names.
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="naru-system-"))
        self.data = self.directory / "data"
        self.data.mkdir()
        self.api_socket = str(self.directory / "api.sock")
        self.port_file = self.directory / "ports"
        self.log_file = self.directory / "narud.log"
        self.last_log = ""  # Kept by close(), for the report of a failure.
        self.config_file = self.directory / "narud.conf"
        self.settings = settings
        self.sections = sections
        self.prefix = []  # Of the command line.
        self.process = None
        self.port = None
        self.listeners = []  # (address, port) in the order of the configuration.
        self.expected_to_run = False

    # ------------------------------------------------------------- life cycle

    def _environment_settings(self):
        lines = []
        if os.environ.get("NARU_FRONT_HOP"):
            lines.append("front_hop " + os.environ["NARU_FRONT_HOP"])
        if os.environ.get("NARU_SHARDS") and "shards " not in self.settings:
            lines.append("shards " + os.environ["NARU_SHARDS"])
        return lines

    def _command(self):
        command = [self.binary, "--data", str(self.data), "--port-file", str(self.port_file),
                   "--api-socket", self.api_socket]
        extra = self._environment_settings()
        if not (self.settings or self.sections is not None or extra):
            return command + ["--listen", "auto"]
        self.write_config()
        return command + ["-c", str(self.config_file)]

    def write_config(self):
        """Writes `settings` and `sections` to the file, for a start or a reload."""
        lines = self._environment_settings() + [self.settings]
        if "allow_anonymous" not in self.settings:
            lines.append("allow_anonymous true")
        if "listener " not in self.settings:
            lines.append("listener auto 127.0.0.1")
        lines.append(DEFAULT_SECTIONS if self.sections is None else self.sections)
        if not self.settings and self.sections is None:  # Only the environment asks for a file.
            lines[-1] = DEFAULT_SECTIONS.replace("48h", "30d\nfollow_disk true")  # As built in.
            lines.append(STATE_RULE)
        self.config_file.write_text("\n".join(lines) + "\n")

    def start(self):
        return self.launch().wait_for_ports()

    def launch(self):
        """Without waiting: a node of a cluster opens its ports only together with others."""
        assert not self.running(), "already running"
        self.port_file.unlink(missing_ok=True)
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(self.prefix + self._command(), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, cwd=self.directory,
                                            start_new_session=True)
        self.expected_to_run = True
        return self

    def wait_for_ports(self):
        wait_until(self._has_ports, START_SECONDS, "the port file")
        lines = [line.split("\t") for line in self.port_file.read_text().splitlines()]
        self.listeners = [(address, int(port)) for address, port in lines]
        self.port = self.listeners[0][1]
        return self

    def _has_ports(self):
        code = self.process.poll()
        assert code is None, f"narud ended with {code} at its start:\n{self.log()}"
        return self.port_file.exists()

    def connected_socket(self):
        """For who cannot be reached by its port; None: it can."""
        return None

    def running(self):
        return self.process is not None and self.process.poll() is None

    def send_signal(self, number):
        assert self.running(), f"narud is not running:\n{self.log()}"
        if number == signal.SIGSTOP:
            freeze(self.process.pid)
        else:
            self.process.send_signal(number)

    def kill9(self):
        self.expected_to_run = False
        self._kill_group()
        self.process.wait(STOP_SECONDS)

    def terminate(self):
        """SIGTERM; returns the exit code, which a clean end makes 0."""
        self.expected_to_run = False
        self.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait(STOP_SECONDS)
            raise AssertionError(f"narud ignored SIGTERM:\n{self.log()}") from None

    def restart(self):
        code = self.terminate()
        assert code == 0, f"narud ended with {code} on SIGTERM:\n{self.log()}"
        return self.start()

    def crash_and_restart(self):
        self.kill9()
        return self.start()

    def check_alive(self):
        if self.expected_to_run and not self.running():
            self.expected_to_run = False
            raise AssertionError(f"narud ended with {self.process.returncode}:\n{self.log()}")

    def close(self):
        """The end of a test: a crash, a broken invariant or an unclean end fails it."""
        try:
            self.check_alive()
            if self.running():
                self.process.send_signal(signal.SIGCONT)  # A failed test can leave it frozen.
                code = self.terminate()
                assert code == 0, f"narud ended with {code} on SIGTERM:\n{self.log()}"
            broken = re.findall(r".* error invariant_broken .*", self.log(sys.maxsize))
            assert not broken, broken
        finally:
            self._kill_group()
            self.last_log = self.log()
            shutil.rmtree(self.directory, ignore_errors=True)

    def _kill_group(self):
        """Nothing stays behind, whatever stood between this test and narud."""
        if self.process is not None:
            try:
                os.killpg(self.process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass

    def log(self, limit=20000):
        if not self.log_file.exists():
            return self.last_log
        return self.log_file.read_text(errors="replace")[-limit:]

    # ---------------------------------------------------------------- control

    def api(self, method, path, body=None, timeout=70):
        """One request to the control socket; returns (status, what the JSON says)."""
        connection = UnixConnection(self.api_socket, timeout)
        try:
            headers = {"Content-Type": "application/json"} if body is not None else {}
            data = body if body is None or isinstance(body, bytes) else json.dumps(body)
            connection.request(method, path, data, headers)
            response = connection.getresponse()
            content = response.read()
            return response.status, json.loads(content) if content else None
        finally:
            connection.close()

    def get(self, path):
        status, answer = self.api("GET", path)
        assert status == 200, f"GET {path}: {status} {answer}"
        return answer

    def status(self):
        return self.get("/v1/status")

    def counter(self, name):
        return self.status()["counters"][name]

    def session(self, client_id):
        """What the broker knows of a client, or None."""
        status, answer = self.api("GET", f"/v1/clients/{client_id}")
        assert status in (200, 404), f"{status} {answer}"
        return answer if status == 200 else None

    def is_disconnected(self, client_id):
        known = self.session(client_id)
        return known is None or not known["connected"]

    def records(self, stream, query="from=earliest&limit=1000"):
        """Every record from that position on, however many answers it takes."""
        page = self.get(f"/v1/streams/{stream}/records?{query}")
        records = page["records"]
        filters = [each for each in query.split("&") if not each.startswith(("from=", "limit="))]
        while page["more"]:
            rest = "&".join([*filters, "limit=1000", f"from={page['cursor']}"])
            page = self.get(f"/v1/streams/{stream}/records?{rest}")
            records += page["records"]
        return records

    # -------------------------------------------------------------- resources

    def memory_kib(self, figure="VmRSS"):
        """What is resident now; VmHWM: the most that ever was."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        lines = [line for line in status.splitlines() if line.startswith(figure + ":")]
        return int(lines[0].split()[1])

    def cpu_seconds(self):
        return cpu_seconds_of(self.process.pid)

    def open_files(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    def threads(self):
        return len(os.listdir(f"/proc/{self.process.pid}/task"))
