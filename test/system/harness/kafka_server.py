"""A real Apache Kafka: one broker that is its own controller, on free ports of this machine.

test/run.sh brings its jars to build/kafka (test/kafka/pom.xml says which). What arrived is read
with kcat; only topics are made by a request of our own, since Kafka's own program takes seconds.
"""
import ctypes
import json
import os
import pathlib
import queue
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import time

from certificates import Authority
from narud_server import ROOT, STOP_SECONDS, freeze, wait_until
from ports import free_port

JARS = pathlib.Path(os.environ.get("NARU_KAFKA", ROOT / "build" / "kafka"))
START_SECONDS = 90.0  # Two programs in Java on a busy machine; alone it takes five.
JAVA = ["java", "-Xmx400m", "-Xms64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{JARS}/*"]
CLUSTER = "bmFydS10ZXN0cy1uYXJ1MA"

PROPERTIES = r"""
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
controller.listener.names=CONTROLLER
listeners={listeners},WIRED://{wired},CONTROLLER://127.0.0.1:{controller}
advertised.listeners={listeners},WIRED://{wire}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL,WIRED:PLAINTEXT,\
  CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
listener.name.secure.plain.sasl.jaas.config={modules}.plain.PlainLoginModule required \
  user_naru="secret";
listener.name.secure.scram-sha-256.sasl.jaas.config={modules}.scram.ScramLoginModule required;
listener.name.secure.scram-sha-512.sasl.jaas.config={modules}.scram.ScramLoginModule required;
listener.name.secure.oauthbearer.sasl.jaas.config={modules}.oauthbearer.OAuthBearerLoginModule \
  required unsecuredLoginStringClaim_sub="kafka";
ssl.keystore.type=PEM
ssl.keystore.location={keystore}
log.dirs={directory}/data
auto.create.topics.enable=false
num.partitions=3
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
num.network.threads=1
num.io.threads=2
log.cleaner.enable=false
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
controlled.shutdown.enable=false
"""


def is_there():
    return JARS.is_dir() and any(JARS.glob("kafka_2.13-*.jar"))


def rejects_our_scram():
    """Returns True if Kafka is version 4 and librdkafka is older than 2.6.1."""
    return has_scram_defect() and not any(JARS.glob("kafka_2.13-3.*.jar"))


def has_scram_defect():
    return ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < 0x02060100


def text(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


class Wire:
    """Carries bytes between clients and one address. While it is cut, both sides wait for one
    another as if the packets between them were lost. delay: how long bytes take, in seconds.
    relay: None, or an object whose on_request() and on_response() may change each message."""

    def __init__(self, target, listener=None):
        host, port = target.split(":")
        self.target = host, int(port)
        self.delay = 0
        self.relay = None
        self.whole = threading.Event()
        self.whole.set()
        self.listener = listener or socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            try:
                client = self.listener.accept()[0]
            except OSError:
                return
            try:
                server = socket.create_connection(self.target)
            except OSError:  # Kafka is not there.
                client.close()
                continue
            for direction in (client, server, "on_request"), (server, client, "on_response"):
                threading.Thread(target=self._carry, args=direction, daemon=True).start()

    def _carry(self, one, other, hook):
        under_way = queue.SimpleQueue()
        threading.Thread(target=self._deliver, args=(one, other, under_way), daemon=True).start()
        try:
            stream = one.makefile("rb")
            while len(size := stream.read(4)) == 4:
                message = stream.read(int.from_bytes(size, "big"))
                if relay := self.relay:
                    message = getattr(relay, hook)(message)
                under_way.put((time.monotonic() + self.delay, size + message))
        except OSError:
            pass
        under_way.put((0, b""))

    def _deliver(self, one, other, under_way):
        try:
            while True:
                due, data = under_way.get()
                if not data:
                    break
                self.whole.wait()
                time.sleep(max(0, due - time.monotonic()))
                other.sendall(data)
        except OSError:
            pass
        for end in one, other:
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def cut(self):
        self.whole.clear()

    def heal(self):
        self.whole.set()
        self.delay = 0
        self.relay = None

    def close(self):
        self.heal()
        self.listener.close()


class Kafka:
    """secure_address: for TLS, certified by `authority`, and the user naru with password secret,
    or an unsigned token. wire.address: the same as `address`, over a wire that can be cut."""

    def __init__(self, certificates):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="naru-kafka-"))
        self.port, self.controller = free_port(), free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.secure_address = f"127.0.0.1:{free_port()}"
        wired = f"127.0.0.1:{free_port()}"
        self.wire = Wire(wired)
        self.authority = Authority(certificates)
        crt, key = self.authority.issue("kafka", "localhost", alternative="IP:127.0.0.1")
        keystore = self.directory / "kafka.pem"
        keystore.write_text(pathlib.Path(key).read_text() + pathlib.Path(crt).read_text())
        self.config = self.directory / "server.properties"
        self.config.write_text(PROPERTIES.format(
            listeners=f"PLAINTEXT://{self.address},SECURE://{self.secure_address}",
            wired=wired, wire=self.wire.address, controller=self.controller,
            modules="org.apache.kafka.common.security",
            directory=self.directory, keystore=keystore))
        self.log_file = self.directory / "kafka.log"
        self.process = None
        subprocess.run(JAVA + ["kafka.tools.StorageTool", "format", "-t", CLUSTER, "-c",
                               str(self.config)] +
                       [part for sha in ("256", "512")
                        for part in ("-S", f"SCRAM-SHA-{sha}=[name=naru,password=secret]")],
                       check=True, capture_output=True)

    # ------------------------------------------------------------- life cycle

    def launch(self):
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(JAVA + ["kafka.Kafka", str(self.config)],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            cwd=self.directory, start_new_session=True)
        return self

    def wait(self):
        wait_until(self._serves, START_SECONDS, "Kafka's answer")
        return self

    def start(self):
        return self.launch().wait()

    def _serves(self):
        assert self.process.poll() is None, f"Kafka ended:\n{self.log_file.read_text()[-5000:]}"
        try:
            return self._request(3, 4, struct.pack(">ib", 0, 0))  # Metadata of no topic.
        except OSError:
            return False

    def stop(self):
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(signal.SIGCONT)
            self.process.kill()  # What it has acknowledged is on its disk.
            self.process.wait(STOP_SECONDS)

    def hang(self):
        freeze(self.process.pid)

    def go_on(self):
        self.wire.heal()
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGCONT)
        else:
            self.start()

    def close(self):
        self.stop()
        self.wire.close()
        shutil.rmtree(self.directory, ignore_errors=True)

    # ------------------------------------------------------------------ topics

    def _request(self, key, version, body):
        """The answer behind its correlation id."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=20) as connection:
            request = struct.pack(">hhi", key, version, 1) + text("tests") + body
            connection.sendall(struct.pack(">i", len(request)) + request)
            stream = connection.makefile("rb")
            head = stream.read(4)
            if len(head) < 4:
                return b""
            return stream.read(struct.unpack(">i", head)[0])[4:]

    def create_topic(self, name, partitions=3, **config):
        """config: max_message_bytes=1000 and the like."""
        details = struct.pack(">ihii", partitions, 1, 0, len(config))
        for key, value in config.items():
            details += text(key.replace("_", ".")) + text(str(value))
        self._change_one_topic(19, 2, name, details, trailer=b"\0")
        return name

    def _change_one_topic(self, key, version, name, details, error_at=0, trailer=b""):
        """Sends a request about one topic. Its error code is `error_at` bytes after the name."""
        body = struct.pack(">i", 1) + text(name) + details + struct.pack(">i", 20000) + trailer
        answer = self._request(key, version, body)
        code, = struct.unpack_from(">h", answer, 8 + len(text(name)) + error_at)
        assert code == 0, f"topic {name}: Kafka's error {code}"

    def delete_topic(self, name):
        self._change_one_topic(20, 1, name, b"")

    def recreate_topic(self, name: str) -> None:
        """Kafka answers each request before its broker has applied the change."""
        self.delete_topic(name)
        wait_until(lambda: not self.log_segment(name).exists(), 60, "the deletion")
        self.create_topic(name, 1)
        wait_until(self.log_segment(name).exists, 60, "the new partition")

    def grow_topic(self, name, partitions):
        self._change_one_topic(37, 0, name, struct.pack(">ii", partitions, -1), trailer=b"\0")

    def delete_records(self, topic, before):
        """Deletes the records of partition 0 below this offset, as retention does."""
        self._change_one_topic(21, 0, topic, struct.pack(">iiq", 1, 0, before), error_at=16)

    def commit_offset(self, group: str, topic: str, offset: int) -> bool:
        """Resets partition 0 as an operator does. Returns False if Kafka refuses for now."""
        body = (text(group) + struct.pack(">i", -1) + text("") + struct.pack(">qi", -1, 1) +
                text(topic) + struct.pack(">iiq", 1, 0, offset) + text(""))
        self._request(10, 1, text(group) + b"\0")  # FindCoordinator creates __consumer_offsets.
        return self._request(8, 2, body).endswith(b"\0\0")

    def log_segment(self, topic: str) -> pathlib.Path:
        return self.directory / "data" / f"{topic}-0" / f"{0:020}.log"

    def change_topic(self, name, **config):
        text = ",".join(f"{key.replace('_', '.')}={value}" for key, value in config.items())
        subprocess.run(JAVA + ["kafka.admin.ConfigCommand", "--bootstrap-server", self.address,
                               "--alter", "--topic", name, "--add-config", text],
                       check=True, capture_output=True, timeout=60)

    # ------------------------------------------------------------------ records

    def write(self, topic, records, *options):
        """records: (key, value), each a line of text."""
        lines = "".join(f"{key}\t{value}\n" for key, value in records)
        subprocess.run(["kcat", "-P", "-b", self.address, "-t", topic, "-K", "\t", *options],
                       input=lines.encode(), capture_output=True, check=True, timeout=60)

    def console_records(self, topic, count):
        """The same many records as Kafka's own consumer prints them: keys and payloads."""
        done = subprocess.run(
            JAVA + ["org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server",
                    self.address, "--topic", topic, "--from-beginning", "--max-messages",
                    str(count), "--timeout-ms", "30000", "--property", "print.key=true"],
            capture_output=True, text=True, check=True, timeout=60)
        # Kafka 4 also prints that --property is deprecated. Kafka 3 has no other option.
        return [tuple(line.split("\t", 1)) for line in done.stdout.splitlines() if "\t" in line]

    def records(self, topic, *options):
        """All that the topic holds, each partition in its order, as kcat sees it."""
        done = subprocess.run(["kcat", "-C", "-b", self.address, "-t", topic, "-e", "-q", "-J",
                               "-o", "beginning", *options], capture_output=True, check=True,
                              timeout=120)
        records = [json.loads(line) for line in done.stdout.splitlines()]
        for record in records:
            names, values = record["headers"][::2], record["headers"][1::2]
            record["headers"] = dict(zip(names, values))
        return records
