"""Starts the brokers that compare.py measures, each pinned to the first processor."""
import contextlib
import os
import pathlib
import resource
import shutil
import socket
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("NARU_BIN", ROOT / "build" / "release" / "bin"))
RELAY = BIN / "naru_relay"
sys.path.insert(0, str(ROOT / "test" / "system" / "harness"))
from certificates import Authority  # pylint: disable=wrong-import-position

CONNECT = bytes.fromhex("10110004 4d515454 04020000 00056669 727374".replace(" ", ""))
START_SECONDS = 60
SPARE_FILES = 1_200  # What a broker has open or reserves besides connections.
# Other brokers, and their programs. The last two are set to sync before they acknowledge.
OTHERS = {"mosquitto": "mosquitto", "nats": "nats-server", "rabbitmq": "rabbitmq-server"}


def program_of(other):
    return shutil.which(OTHERS[other], path=os.environ["PATH"] + ":/usr/sbin")


def raise_open_files(connections):
    """Children inherit the limit; ends with the remedy when it is too low."""
    need = connections + SPARE_FILES
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < need:
        with contextlib.suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (need, need))
            return
        sys.exit(f"{connections} connections need {need} open files, and the limit is {hard}: "
                 f"raise it, as root with 'ulimit -Hn {need}'")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def first_connack(port, process, began):
    """Seconds from `began` until a client got its CONNACK."""
    while time.monotonic() < began + START_SECONDS:
        if process.poll() is not None:
            sys.exit(f"a broker ended at once: {process.args}")
        try:
            with socket.create_connection(("127.0.0.1", port), 5) as client:
                client.sendall(CONNECT)
                if client.recv(4)[:1] == b"\x20":
                    return time.monotonic() - began
        except ConnectionError:
            continue
    sys.exit(f"nothing answers on {port}: {process.args}")


def wait_for_port(port, process):
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        if process.poll() is not None:
            sys.exit(f"a broker ended at once: {process.args}")
        try:
            socket.create_connection(("127.0.0.1", port), 1).close()
            return
        except OSError:
            time.sleep(0.005)
    sys.exit(f"nothing listens on {port}: {process.args}")


def resident_bytes(pid):
    for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) * 1024
    return 0


class Brokers:
    """Knows how each is started; `directory` has their files, and is on the disk that counts."""

    def __init__(self, directory, narud):
        self.directory = pathlib.Path(directory)
        self.data = self.directory / "data"
        self.narud = narud
        self.authority = None

    def certificate(self):
        """The broker's certificate and key, and the authority's certificate."""
        if self.authority is None:
            self.authority = Authority(self.directory / "ca")
            self.authority.issue("broker", "localhost", alternative="DNS:localhost")
        base = self.authority.directory / "broker"
        return f"{base}.crt", f"{base}.key", self.authority.crt

    def _file(self, name, lines):
        path = self.directory / name
        path.write_text("\n".join(lines) + "\n", encoding="ascii")
        return path

    def _listener(self, port, row):
        lines = [f"listener {port} 127.0.0.1"]
        if row.tls:
            crt, key, _ = self.certificate()
            lines += [f"certfile {crt}", f"keyfile {key}"]
        if row.client_certificates:
            lines += [f"cafile {self.certificate()[2]}", "require_certificate true"]
        return [*lines, "allow_anonymous true"]

    def _relay(self, port, row):
        return [RELAY, str(port), row.relay_mode]

    def _narud(self, port, row):
        lines = [*self._listener(port, row), "shards 1", *row.narud_lines]
        return [self.narud, "-c", self._file("narud.conf", lines), "--data", self.data]

    def _mosquitto(self, port, row):
        lines = [*self._listener(port, row), "set_tcp_nodelay true", "max_queued_messages 0",
                 "max_inflight_messages 0", "persistence false"]
        if os.geteuid() == 0:
            lines.append("user root")  # It gives up its rights before it reads the TLS key.
        return [program_of("mosquitto"), "-c", self._file("mosquitto.conf", lines)]

    def _nats(self, port, row):
        lines = ["server_name: bench", f"listen: 127.0.0.1:{free_port()}",
                 f'jetstream {{ store_dir: "{self.data}", sync_interval: always }}',
                 "mqtt {", f"listen: 127.0.0.1:{port}", "max_ack_pending: 30000"]
        if row.tls:
            crt, key, _ = self.certificate()
            lines.append(f'tls {{ cert_file: "{crt}", key_file: "{key}", timeout: 60 }}')
        return [program_of("nats"), "-c", self._file("nats.conf", [*lines, "}"])]

    def _rabbitmq(self, port, row):
        lines = ["listeners.tcp = none", "distribution.listener.interface = 127.0.0.1",
                 "log.console = true", "log.console.level = warning", "log.file = false",
                 "mqtt.durable_queue_type = quorum", "mqtt.prefetch = 1000",
                 "mqtt.tcp_listen_options.backlog = 4096", "mqtt.tcp_listen_options.nodelay = true",
                 f"mqtt.listeners.{'ssl' if row.tls else 'tcp'}.1 = 127.0.0.1:{port}"]
        tls = ""
        if row.tls:
            crt, key, _ = self.certificate()
            lines.append("mqtt.listeners.tcp = none")
            tls = f'{{certfile, "{crt}"}}, {{keyfile, "{key}"}}, {{session_tickets, stateless}}'
        advanced = f"[{{rabbit, [{{ssl_options, [{tls}]}}]}}]."
        settings = {"CONFIG_FILE": self._file("rabbitmq.conf", lines),
                    "ADVANCED_CONFIG_FILE": self._file("advanced.config", [advanced]),
                    "ENABLED_PLUGINS_FILE": self._file("plugins", ["[rabbitmq_mqtt]."]),
                    "MNESIA_BASE": self.data, "LOG_BASE": self.data,
                    "NODENAME": f"bench{port}@localhost", "DIST_PORT": free_port()}
        # As under systemd its script becomes the broker, and so the process that is measured.
        return ["env", "RUNNING_UNDER_SYSTEMD=true", "ERL_EPMD_ADDRESS=127.0.0.1",
                f"HOME={self.directory}",
                *(f"RABBITMQ_{name}={value}" for name, value in settings.items()),
                program_of("rabbitmq")]

    def can(self, broker, row):
        if broker == "relay":
            return bool(row.relay_mode)
        return broker == "narud" or bool(program_of(broker))

    @contextlib.contextmanager
    def running(self, broker, row):
        """Gives the port, the process, and when it was started."""
        port = free_port()
        shutil.rmtree(self.data, ignore_errors=True)
        command = ["taskset", "-c", "0", *getattr(self, f"_{broker}")(port, row)]
        with open(self.directory / f"{broker}.log", "w", encoding="utf-8") as log:
            began = time.monotonic()
            process = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            yield port, process, began
        finally:
            process.terminate()
            try:
                process.wait(60)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
