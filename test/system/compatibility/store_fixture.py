"""Writes the store fixtures of a release. stored_data_test.py verifies them.

Every item is written twice. The items named "table" are written before a restart, which moves
them to RocksDB's table files. The items named "log" are written after it and are only in the
write-ahead log when the broker is killed.

The test expects the same items in every recorded release. To cover a new kind of item, record it
in contents.json and verify it only for the releases whose contents.json has it.
"""
import contextlib
import io
import json
import socket
import tarfile

from cluster_actions import await_format
from narud_cluster import free_ports
from narud_server import Server, wait_until
from raw_mqtt import V5, V311, Client, Kind, Will, ack_packet, keep, publish_packet

PARTS = ("table", "log")
PATIENCE_SECONDS = 60  # Deadline of every wait; only a failing test reaches it.
NEVER = 0xFFFFFFFF  # As a Session Expiry Interval.
DAY = 86400
# The delay of a delayed publish and of a will. The writer must finish within this time, and the
# test waits for it.
SHORT_DELAY = 3
UNRELEASED_PACKET_ID = 77
LARGE_PAYLOAD = bytes(range(256)) * 20  # Values of 4 KiB or more go to RocksDB's blob files.
PROPERTIES = [
    ("payload_format_indicator", 1),
    ("content_type", "text/plain"),
    ("response_topic", "replies/1"),
    ("correlation_data", b"\x00\x01\xff"),
    ("user_property", ("unit", "km/h")),
    ("user_property", ("unit", "mph")),
]

# Expiry, delays and retention run on store time. With "downtime_counts never", store time resumes
# where the writer stopped, so the fixture does not depend on the date of the test.
SETTINGS = "downtime_counts never\nwrite_buffer 2M\nshards 2\n"
SECTIONS = """
stream telemetry
retention 48h

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}

rule needs-serial
from reports
to telemetry
key ${serial}

rule table-disabled
from table/disabled
to telemetry

rule log-disabled
from log/disabled
to telemetry
"""


def connect(server, client_id, version=V5, **options):
    """Returns a client with a persistent session that never expires."""
    client = Client(server.port, version)
    client.client_id = client_id
    client.connect(client_id, keep_alive=0, **keep(version, NEVER), **options)
    return client


def call(server, method, path, body=None):
    """Returns the JSON of an API request that must succeed."""
    status, answer = server.api(method, path, body)
    assert status < 300, f"{method} {path}: {status} {answer}"
    return answer


def before_undelivered_event(now, then):
    """A stored command for an offline device gets that event, and so one more version."""
    has_event = now.get("state") == "queued" and now.get("version") == then.get("version", 0) + 1
    return {**now, "version": then["version"]} if has_event else now


def subscribe_offline(server, client_id, topic_filter, options, version=V5, properties=()):
    """Creates a persistent session with one subscription, and disconnects its client."""
    client = connect(server, client_id, version)
    assert client.subscribe(topic_filter, options, properties) == options & 3
    client.disconnect()
    wait_until(lambda: server.is_disconnected(client_id), PATIENCE_SECONDS)


class PartWriter:
    """Writes every item once. The part's name starts each client id and topic."""

    def __init__(self, server, part):
        self.server = server
        self.part = part
        self.publisher = Client(server.port)
        self.publisher.connect(f"{part}-publisher")
        self.connected = [self.publisher]  # Clients that stay connected until the broker stops.

    def write(self):
        """Returns the part's entry in contents.json."""
        self.write_queues()
        self.write_unreleased_publish()
        self.write_retained()
        call(self.server, "POST", f"/v1/rules/{self.part}-disabled/disable")
        contents = {"packet_ids": self.write_in_flight(), "commands": self.write_commands(),
                    "cursor": self.write_stream()}
        self.write_timers()
        return contents

    def publish(self, topic, payload, qos=1, **options):
        assert self.publisher.publish(f"{self.part}/{topic}", payload, qos, **options).code < 0x80

    def subscribe_offline(self, name, topic, options, **more):
        subscribe_offline(self.server, f"{self.part}-{name}", f"{self.part}/{topic}", options,
                          **more)

    def write_queues(self):
        # QoS 2, No Local, Retain As Published, Retain Handling 2.
        self.subscribe_offline("queue", "queue/#", 0x2E,
                               properties={"subscription_identifier": 7})
        self.subscribe_offline("queue-v311", "queue/+", 1, version=V311)
        self.publish("queue/a", b"first", properties=[*PROPERTIES,
                                                      ("message_expiry_interval", 30 * DAY)])
        self.publish("queue/b", b"second", 2)
        self.publish("queue/a", LARGE_PAYLOAD)
        self.publish("both", self.part.encode(), 2)
        subscribe_offline(self.server, f"{self.part}-worker",
                          f"$share/workers/{self.part}/jobs", 2)
        for number, qos in enumerate((1, 2, 1), 1):
            self.publish("jobs", f"job {number}", qos)

    def write_in_flight(self):
        """Leaves one outbound message in each state. Returns the packet ids by payload."""
        client = connect(self.server, f"{self.part}-in-flight")
        self.connected.append(client)
        client.subscribe(f"{self.part}/in-flight", 2)
        packet_ids = {}
        for payload, qos in (("acknowledged", 1), ("awaits PUBCOMP", 2), ("awaits PUBACK", 1),
                             ("awaits PUBREC", 2)):
            self.publish("in-flight", payload, qos)
            message = client.expect(Kind.PUBLISH)
            packet_ids[payload] = message.packet_id
            if payload == "acknowledged":
                client.acknowledge(message)
            elif payload == "awaits PUBCOMP":
                client.send(ack_packet(Kind.PUBREC, message.packet_id))
                client.await_ack(Kind.PUBREL, message.packet_id)
        return packet_ids

    def write_unreleased_publish(self):
        self.subscribe_offline("receiver", "unreleased", 2)
        sender = connect(self.server, f"{self.part}-sender")
        self.connected.append(sender)
        sender.send(publish_packet(f"{self.part}/unreleased", b"once", 2, UNRELEASED_PACKET_ID))
        assert sender.await_ack(Kind.PUBREC, UNRELEASED_PACKET_ID).code == 0

    def write_retained(self):
        self.publish("retained/properties", b"replaced", retain=True)
        self.publish("retained/properties", b"current", retain=True,
                     properties=[*PROPERTIES, ("message_expiry_interval", 30 * DAY)])
        self.publish("retained/large", LARGE_PAYLOAD, 2, retain=True)
        self.publish("retained/cleared", b"cleared", retain=True)
        self.publish("retained/cleared", b"", retain=True)

    def write_commands(self):
        """Leaves commands in several states. Returns them as the API lists them."""
        path = f"/v1/devices/{self.part}-car/commands"

        def submit(command_id, **more):
            call(self.server, "POST", path, {"id": command_id, "name": "unlock",
                                             "payload": {"door": 1}, "expires_s": DAY, **more})

        def await_state(command_id, state):
            wait_until(lambda: self.server.get(f"{path}/{command_id}")["state"] == state,
                       PATIENCE_SECONDS, f"state {state}")

        device = connect(self.server, f"{self.part}-car")
        device.subscribe(f"vehicles/{self.part}-car/commands/+", 1)
        for state in ("delivered", "accepted", "running", "succeeded", "failed", "rejected"):
            submit(state)
            topic = device.take().topic
            if state != "delivered":
                device.publish(f"{topic}/reply", json.dumps({"state": state, "result": [1]}), 1)
            await_state(state, state)
        device.disconnect()
        wait_until(lambda: self.server.is_disconnected(device.client_id), PATIENCE_SECONDS)
        submit("cancelled")
        call(self.server, "DELETE", f"{path}/cancelled")
        submit("superseded", group="doors")
        submit("queued", group="doors")
        if self.part == "table":  # In the second part, this wait would use up SHORT_DELAY.
            submit("expired", expires_s=1)
            await_state("expired", "expired")
        commands = self.server.get(path)["commands"]
        assert all(command["id"] == command["state"] for command in commands), commands
        return commands

    def write_stream(self):
        """Commits a consumer's position between records. Returns the committed cursor."""
        def append(number):
            for key in ("car-1", "car-2"):
                payload = json.dumps({"part": self.part, "number": number})
                self.publisher.publish(f"vehicles/{key}/telemetry", payload, 1)

        append(1)
        cursor = self.server.get("/v1/streams/telemetry/records?from=earliest")["cursor"]
        call(self.server, "PUT", f"/v1/streams/telemetry/consumers/{self.part}-reader",
             {"cursor": cursor})
        append(2)
        self.publisher.publish("reports", b"\xff is not JSON", 1)  # Becomes a dead letter.
        return cursor

    def connect_with_will(self, name, delay):
        will = Will(f"{self.part}/will/{name}", b"last words", 1,
                    properties=[("will_delay_interval", delay), *PROPERTIES])
        return connect(self.server, f"{self.part}-{name}", will=will)

    def write_timers(self):
        self.subscribe_offline("sleeper", "delayed", 2)
        self.subscribe_offline("will-reader", "will/+", 1)
        self.connected.append(self.connect_with_will("connected", DAY))
        lost = self.connect_with_will("lost", SHORT_DELAY)
        lost.close()
        wait_until(lambda: self.server.is_disconnected(lost.client_id), PATIENCE_SECONDS)
        self.publisher.publish(f"$delayed/{SHORT_DELAY}/{self.part}/delayed", b"soon", 2,
                               properties=PROPERTIES)
        self.publisher.publish(f"$delayed/{40 * DAY}/{self.part}/delayed", b"late", 1)


def pack(directories, target):
    """Archives {prefix: directory} without owner names or timestamps. Never overwrites."""
    with tarfile.open(target, "x:xz") as archive:
        for prefix, directory in directories.items():
            for path in sorted(path for path in directory.rglob("*") if path.is_file()):
                content = path.read_bytes()
                assert str(directory.parent).encode() not in content, f"{path} has a local path"
                member = tarfile.TarInfo(prefix + str(path.relative_to(directory)))
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))


def check_timers_pending(server):
    pending = server.status()["delayed_messages"] == 2 * len(PARTS)
    assert pending and server.counter("wills") == 0, "a delay ran out; retry on an idle machine"


def write_single_node(target):
    """Writes data.tar.xz and backup.tar.xz. Returns their entries in contents.json."""
    with contextlib.closing(Server(SETTINGS, SECTIONS)) as server:
        subscribe_offline(server.start(), "both", "+/both", 2)
        table_writer = PartWriter(server, "table")
        contents = {"table": table_writer.write()}
        log_writer = PartWriter(server.restart(), "log")
        contents["log"] = log_writer.write()
        contents["streams"] = {name: server.records(name) for name in ("telemetry", "dead-letter")}
        contents["retained"] = server.get("/v1/retained")["retained"]
        contents["node_id"] = server.status()["node"]["id"]
        check_timers_pending(server)
        server.kill9()
        log = b"".join(path.read_bytes() for path in server.data.glob("store/*.log"))
        assert b"log/queue/b" in log and b"table/queue/b" not in log
        pack({"": server.data}, target / "data.tar.xz")

        # A backup flushes the write-ahead log, so it is taken after the directory is archived.
        backup = server.directory / "backup"
        call(server.start(), "POST", "/v1/store/backup", {"directory": str(backup)})
        check_timers_pending(server)
        pack({"": backup}, target / "backup.tar.xz")
    return contents


def make_cluster_nodes(host):
    """Returns the two nodes of the cluster fixture, not started, on free ports of that host."""
    addresses = [f"{host}:{port}" for port in free_ports(2)]
    nodes = [Server(SETTINGS, "") for _ in addresses]
    for node, address in zip(nodes, addresses, strict=True):
        key = node.directory / "cluster.key"
        key.write_text("0123456789abcdef" * 4 + "\n")
        key.chmod(0o600)
        node.sections = (f"cluster fixture\ncluster_address {address}\n"
                         f"cluster_members {' '.join(addresses)}\ncluster_key_file {key}\n"
                         "cluster_replicas 1\n")
    return nodes


def start_cluster(nodes):
    """Starts the nodes and waits until each serves its lanes and is linked to all others."""
    def is_linked(node):
        members = node.get("/v1/nodes")["nodes"]
        return len(members) == len(nodes) and all(
            member["serving"] and (member["linked"] or member["state"] == "self")
            for member in members)

    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_for_ports()
    wait_until(lambda: all(map(is_linked, nodes)), PATIENCE_SECONDS, "links between all nodes")


def connect_when_available(server, client_id):
    """Like connect(), but retries while a node that has just started rejects the client."""
    def attempt():
        client = Client(server.port)
        client.client_id = client_id
        with contextlib.suppress(AssertionError):
            client.connect(client_id, keep_alive=0, **keep(V5, NEVER))
            return client
        client.close()
        assert client.connack and client.connack.code in (0x88, 0x89), client.connack
        return None

    return wait_until(attempt, PATIENCE_SECONDS, f"a connection of {client_id}")


def own_number(node):
    return next(member["number"] for member in node.get("/v1/nodes")["nodes"]
                if member["state"] == "self")


def client_id_on(node):
    """Returns a client id whose lane this node leads."""
    number = own_number(node)
    names = (f"client-{n}" for n in range(1000))
    return next(name for name in names
                if node.get(f"/v1/lanes?of={name}")["lanes"][0]["node"] == number)


def write_cluster(target, version):
    """Writes cluster.tar.xz, in which the first node has spooled messages for the second."""
    # The nodes store each other's addresses and try them again in the test. No other test
    # listens on this loopback address.
    first, second = nodes = make_cluster_nodes("127.78.82.1")
    with contextlib.closing(first), contextlib.closing(second):
        start_cluster(nodes)
        await_format(nodes, version)
        client_id = client_id_on(second)
        subscriber = connect_when_available(second, client_id)
        subscriber.subscribe("spool", 1)
        subscriber.disconnect()
        publisher = connect_when_available(first, client_id_on(first))
        publisher.publish("spool", b"queued", 1)
        publisher.publish("cluster/retained", b"on both nodes", 1, retain=True)
        contents = {"client_id": client_id, "numbers": [own_number(node) for node in nodes],
                    "lanes": [lane["node"] for lane in first.get("/v1/lanes")["lanes"]],
                    "feature_level": first.get("/v1/nodes")["feature_level"]}
        assert second.terminate() == 0
        for payload in (b"spooled 1", b"spooled 2"):
            publisher.publish_unanswered("spool", payload)
            assert publisher.await_kind(Kind.PUBACK, PATIENCE_SECONDS).code == 0
        assert first.get("/v1/drain")["spooled"] == 2
        first.kill9()
        pack({"0/": first.data, "1/": second.data}, target / "cluster.tar.xz")
    return contents


def write_fixtures(target, version):
    """Writes the three archives and contents.json into a directory."""
    assert socket.gethostname() == "fixture", "RocksDB stores the host name; see record_release.py"
    contents = {**write_single_node(target), "cluster": write_cluster(target, version)}
    (target / "contents.json").write_text(json.dumps(contents, indent=1, sort_keys=True) + "\n")
