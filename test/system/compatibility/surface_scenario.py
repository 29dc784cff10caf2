"""Uses every route and every `naru` command on real brokers, and notes the names in the output.

The scenario makes every list in a response non-empty, so that the fields of its elements appear.
It runs unchanged on the release, for recording, and on the current build, for comparing.
"""
import collections
import contextlib
import json
import re
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_actions import LATEST_FORMAT
from narud_cluster import free_ports
from narud_server import Server, UnixConnection, naru_binary, narud_binary, wait_until
from raw_mqtt import Client, Missing, Will
from release_files import unpack
from store_fixture import (
    PATIENCE_SECONDS,
    PROPERTIES,
    connect,
    connect_when_available,
    own_number,
    subscribe_offline,
)
from surface_commands import run
from surface_features import observe_features
from surface_fleet import observe_fleet, observe_replication
from surface_operations import observe_operations

JSON_TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number",
              float: "number"}
# Fields that are null or not depending on timing. They are recorded with the type "any".
VARYING_FIELDS = re.compile(r"(sinks|sources).*\.(last_error|lag|lag_s)$|^naru bench "
                            r"|campaign.*ended_at$|retire 200: failure$")

SECTIONS = """
stream telemetry

rule telemetry
from vehicles/+/telemetry
split samples
to telemetry
key ${{serial}}

sink file archive
from telemetry
directory archive

sink kafka export
from telemetry
brokers {closed}
topic telemetry

source kafka inbox
from inbox
to inbox/${{key}}
brokers {closed}

connection upstream
address {closed}
topic bridged/# out 1
remote_clientid edge
"""
RECORD = '{"serial":"A7","samples":[{"speed":1},{"speed":2}]}'
BENCHES = {
    "fan-in": "--publishers 1 --subscribers 1 -n 2",
    "fan-out": "--publishers 1 --subscribers 1 -n 2 --rate 100 --open-loop",
    "pairs": "--publishers 1 --subscribers 1 -n 2",
    "offline": "--publishers 1 --subscribers 1 -n 2",
    "mixed": "--publishers 1 --subscribers 4 -n 2 --filters 1",
    "retained": "--publishers 1 --subscribers 1 -n 2",
    "idle": "--subscribers 10 --hold 10ms",
    "connect": "--subscribers 10",
    "filters": "--publishers 1 --subscribers 1 --filters 2 --phase 50ms --rate 100",
    "storm": "--publishers 1 --subscribers 1 --rounds 1 --rate 100",
}


def flatten(value, path=""):
    """Yields (path, value) for all that a JSON value contains. "[]" stands for an element."""
    if path:
        yield path, value
    if isinstance(value, list):
        for element in value:
            yield from flatten(element, f"{path}[]")
    elif isinstance(value, dict):
        for name, member in value.items():
            if "{" not in name:  # Labelled series in `naru metrics`; metrics.txt lists them.
                yield from flatten(member, f"{path}.{name}" if path else name)


class Observer:
    """Sends requests and runs commands. Collects what they return in `lists`, by list name."""

    def __init__(self, expected_sys_topics):
        self.expected_sys_topics = set(expected_sys_topics)
        self.lists = collections.defaultdict(set)

    def note_json(self, source, value):
        """Notes "SOURCE: PATH any" for each field, and "SOURCE: PATH TYPE" if it is not null."""
        for path, member in flatten(value):
            field = f"{source}: {path}"
            self.lists["json_fields"].add(f"{field} any")
            if member is not None and not VARYING_FIELDS.search(field):
                self.lists["json_fields"].add(f"{field} {JSON_TYPES[type(member)]}")

    def request(self, server, request, body=None):
        """Sends "METHOD /path?query". A path segment in braces is a parameter."""
        method, target = request.split()
        status, answer = server.api(method, re.sub("[{}]", "", target), body)
        route = f"{method} {re.sub(r'{.*?}', '*', target.partition('?')[0])}"
        self.lists["routes"].add(f"{route} {status}")
        self.note_json(f"{route} {status}", answer)
        return answer

    def naru(self, server, command, *arguments, case=None, stdin=""):
        """Runs `naru --json COMMAND ARGUMENTS`. `case` names the situation of a failure."""
        done = run([naru_binary(), "--socket", server.api_socket, "--json", *command.split(),
                    *arguments], stdin, cwd=server.directory)
        name = f"naru {command}" + (f" ({case})" if case else "")
        self.lists["exit_codes"].add(f"{name}: {done.returncode}")
        text = done.stdout.strip()
        while text.startswith(("{", "[")):  # A few commands print text even with --json.
            value, end = json.JSONDecoder().raw_decode(text)
            self.note_json(name, value)
            text = text[end:].lstrip()
        return done.returncode

    def narud(self, server, case, *arguments):
        done = run([narud_binary(), *arguments], cwd=server.directory)
        self.lists["exit_codes"].add(f"narud ({case}): {done.returncode}")

    def note_metrics(self, server):
        with contextlib.closing(UnixConnection(server.api_socket, PATIENCE_SECONDS)) as connection:
            connection.request("GET", "/v1/metrics")
            response = connection.getresponse()
            self.lists["routes"].add(f"GET /v1/metrics {response.status}")
            for line in response.read().decode().splitlines():
                if line.startswith("# TYPE "):
                    self.lists["metrics"].add(line.removeprefix("# TYPE "))
                elif line and not line.startswith("#"):
                    series = line.rpartition(" ")[0]
                    self.lists["metrics"].add(re.sub(r'\b(le|version)="[^"]*"', r"\1=*", series))

    def note_sys_topics(self, server):
        """Reads until the expected topics have arrived or, when recording, for 3 seconds."""
        seen, expected = self.lists["sys_topics"], self.expected_sys_topics
        with contextlib.closing(Client(server.port)) as client, contextlib.suppress(Missing):
            client.connect("sys-reader", keep_alive=0)
            client.subscribe("$SYS/#")
            deadline = time.monotonic() + (PATIENCE_SECONDS if expected else 3)
            while not (expected and seen >= expected):
                seen.add(client.take(deadline - time.monotonic()).topic)


def fill(server, stack):
    """Creates sessions, a retained message, records and dead letters."""
    subscribe_offline(server, "away", "$share/group/jobs", 1,
                      properties={"subscription_identifier": 1})
    will = Will("will", properties={"will_delay_interval": 600})
    client = stack.enter_context(contextlib.closing(
        connect(server, "car", will=will, username="user")))
    client.publish("state", b"on", 1, True, [*PROPERTIES, ("message_expiry_interval", 3600)])
    client.publish("binary", b"\xff", 1, True)
    for payload in (RECORD, b"\xff"):
        client.publish("vehicles/car/telemetry", payload, 1)
    client.subscribe("vehicles/car/commands/+", 1)
    return client


def observe_commands(observer, server, device):
    path = "/v1/devices/{car}/commands"
    body = {"id": "one", "name": "unlock", "payload": {}, "group": "doors", "expires_s": 3600}
    for each in (body, body, {**body, "name": "conflict"}, {}):
        observer.request(server, f"POST {path}", each)
    device.publish(device.take(PATIENCE_SECONDS).topic + "/reply",
                   '{"state":"succeeded","result":{}}', 1)
    observer.request(server, f"GET {path}/{{one}}")
    observer.request(server, f"GET {path}")
    observer.naru(server, "cmd show", "car", "one")
    observer.naru(server, "cmd list", "car")
    observer.naru(server, "cmd send --wait", "car", "unlock", "{}", "--id", "one", "--group",
                  "doors")
    for command_id in ("two", "three"):
        observer.naru(server, "cmd send", "away", "lock", "--id", command_id, "--expires", "1h")
    for _ in range(2):
        observer.request(server, "DELETE /v1/devices/{away}/commands/{two}")
    observer.naru(server, "cmd cancel", "away", "three")
    observer.naru(server, "cmd send --wait", "away", "lock", "--id", "three", case="cancelled")


def observe_reads(observer, server):
    observer.request(server, "POST /v1/rules/{telemetry}/disable")
    observer.request(server, "POST /v1/rules/{telemetry}/enable")
    cursor = observer.request(server, "GET /v1/streams/{telemetry}/records?from=earliest")["cursor"]
    for consumer in ("one", "two"):
        observer.request(server, f"PUT /v1/streams/{{telemetry}}/consumers/{{{consumer}}}",
                         {"cursor": cursor})
    wait_until(lambda: server.api("GET", "/v1/health/ready")[0] == 200, PATIENCE_SECONDS)
    for path in ("status", "health/live", "nodes", "lanes", "clients", "clients?limit=1",
                 "clients/{car}", "clients/{away}", "clients/{unknown}", "subscriptions",
                 "subscriptions?limit=1", "retained", "retained?limit=1", "store", "rules",
                 "streams", "streams/{telemetry}/lanes", "streams/{telemetry}/consumers",
                 "streams/{dead-letter}/records?from=earliest", "sinks"):
        observer.request(server, f"GET /v1/{path}")
    # A stalled shard makes the broker report "not ready" for a moment on a loaded machine.
    wait_until(lambda: observer.request(server, "GET /v1/health/ready")["ready"], PATIENCE_SECONDS)
    wait_until(lambda: observer.naru(server, "health") == 0, PATIENCE_SECONDS)
    for command in ("status", "health --live", "metrics", "clients", "clients list",
                    "subscriptions", "retained list", "store stat", "rule list", "stream list",
                    "sinks", "sources", "config reference"):
        observer.naru(server, command)
    for command, *arguments in (
            ("clients show", "car"), ("clients show", "away"), ("clients explain", "car"),
            ("rule stat", "telemetry"), ("stream consumers", "telemetry"),
            ("stream tail", "telemetry"), ("stream tail", "dead-letter"),
            ("sinks test", "archive")):
        observer.naru(server, command, *arguments)
    observer.note_metrics(server)
    observer.note_sys_topics(server)


def observe_mqtt_commands(observer, server):
    address = ("-h", "127.0.0.1", "-p", server.port)
    observer.naru(server, "pub", *address, "-t", "a", "-m", "b")
    observer.naru(server, "pub", *address, "-t", "$SYS/a", "-m", "b", case="rejected")
    observer.naru(server, "sub", *address, "-t", "state", "-t", "binary", "-C", 2)
    observer.naru(server, "fleet", *address, "-n", 1, "--rate", 20, "--duration", "200ms")
    for name, arguments in BENCHES.items():
        observer.naru(server, f"bench {name}", *address, "--pid", server.process.pid,
                      *arguments.split())


def observe_changes(observer, server, device):
    cursor = server.get("/v1/streams/telemetry/records?from=latest")["cursor"]
    device.publish("vehicles/car/telemetry", RECORD, 1)
    for request, body in (
            ("POST /v1/sinks/{archive}/pause", None), ("POST /v1/sinks/{archive}/resume", None),
            ("POST /v1/sinks/{archive}/test", None),
            ("POST /v1/config/reload", None), ("POST /v1/streams/{dead-letter}/redrive", {}),
            ("POST /v1/store/backup", {"directory": str(server.directory / "backup")}),
            ("DELETE /v1/streams/{telemetry}/consumers/{one}", None),
            ("DELETE /v1/streams/{telemetry}/records", None),
            (f"GET /v1/streams/{{telemetry}}/records?from={cursor}", None),  # Reports "lost".
            ("DELETE /v1/retained?filter=state", None),
            ("DELETE /v1/clients/{car}/connection", None),
            ("DELETE /v1/clients/{away}/session", None)):
        observer.request(server, request, body)
    with contextlib.closing(connect(server, "kicked")):
        observer.naru(server, "clients kick", "kicked")
    wait_until(lambda: server.is_disconnected("kicked"), PATIENCE_SECONDS)
    observer.naru(server, "stream redrive", case="still dead letters")
    observer.naru(server, "retained clear", "binary", case="without --yes")
    for command, *arguments in (
            ("clients forget", "kicked"), ("retained clear", "binary", "--yes"),
            ("sinks pause", "archive"), ("sinks resume", "archive"), ("config reload",),
            ("rule disable", "telemetry"), ("rule enable", "telemetry"),
            ("stream clear", "telemetry", "--yes"),
            ("stream consumers --forget", "two", "telemetry"), ("store backup", "backup2"),
            ("store restore", "backup", "--data", "restored")):
        observer.naru(server, command, *arguments)


def observe_failures(observer, server, closed_port):
    observer.naru(server, "clients show", "unknown", case="unknown client")
    observer.naru(server, "status", "--no-such-option", case="bad arguments")
    observer.naru(server, "pub", "-h", "127.0.0.1", "-p", closed_port, "-t", "a", "-m", "b",
                  case="unreachable")
    observer.naru(server, "store check", "--data", server.data, case="store in use")
    observer.narud(server, "store in use", "-c", server.config_file, "--data", server.data,
                   "--api-socket", server.directory / "second.sock")
    observer.narud(server, "bad arguments", "--check", "--no-such-option")
    observer.narud(server, "--check", "-c", server.config_file, "--check")
    with server.config_file.open("a") as file:
        file.write("no_such_key 1\n")
    observer.request(server, "POST /v1/config/reload")
    observer.naru(server, "config reload", case="bad configuration")
    observer.naru(server, "config check", server.config_file, case="bad configuration")
    observer.narud(server, "bad configuration", "-c", server.config_file, "--data", server.data)
    observer.lists["exit_codes"].add(f"narud (SIGTERM): {server.terminate()}")
    observer.naru(server, "status", case="unreachable")
    observer.naru(server, "health", case="unreachable")


def mosquitto_database():
    """Returns a mosquitto.db with one retained message, which expired in 1970."""
    message = struct.pack("<QQ", 1, 1) + struct.pack(">IHHHHHBB", 1, 0, 0, 0, 1, 0, 0, 1) + b"tp"
    chunks = ((2, message), (4, struct.pack("<Q", 1)))
    return b"\0\xb5\0mosquitto db" + struct.pack(">II", 0, 6) + b"".join(
        struct.pack(">II", kind, len(chunk)) + chunk for kind, chunk in chunks)


def observe_file_commands(observer, server, releases):
    observer.naru(server, "config check", server.config_file)
    observer.naru(server, "config dump", server.config_file)
    test = ("-c", server.config_file, "-t", "vehicles/car/telemetry", "-m")
    observer.naru(server, "rule test", *test, RECORD)
    observer.naru(server, "rule test", *test, "{}", case="dead letter")
    for release in releases:
        unpack(release, "data", server.directory / release)
        observer.naru(server, "store check", "--data", release)
        observer.naru(server, "store dump", "--data", release, "--limit", 0)
    (server.directory / "mosquitto.db").write_bytes(mosquitto_database())
    observer.naru(server, "import", "mosquitto.db", "--data", "imported")
    (server.directory / "passwords").write_text("user:$7$101$c2FsdA==$aGFzaA==\n")
    observer.naru(server, "passwd", "passwords", "user", "--delete")
    observer.naru(server, "drill sim", "--seed", 1, "--nodes", 3, "--minutes", 1)


def observe_single_node(observer, releases):
    with contextlib.ExitStack() as stack:
        closed = stack.enter_context(socket.socket())  # Bound, but not listening.
        closed.bind(("127.0.0.1", 0))
        closed_port = closed.getsockname()[1]
        # "user" and "profile" fill the lists of notices and of values from the profile.
        server = Server("shards 1\nuser naru\nprofile pi\ncommit_interval 0ms\nmemory_limit 0",
                        SECTIONS.format(closed=f"127.0.0.1:{closed_port}"))
        stack.enter_context(contextlib.closing(server)).start()
        device = fill(server, stack)
        observe_commands(observer, server, device)
        observe_reads(observer, server)
        observe_mqtt_commands(observer, server)
        observe_changes(observer, server, device)
        observe_file_commands(observer, server, releases)
        observe_failures(observer, server, closed_port)


def launch_node(stack, port, seed_port=None, settings=""):
    """Starts a node that joins its seed or, without a seed, waits to found a cluster."""
    node = stack.enter_context(contextlib.closing(Server(f"shards 1\n{settings}", "")))
    key = node.directory / "cluster.key"
    key.write_text(f"{seed_port or port:064x}\n")
    key.chmod(0o600)
    node.sections = f"cluster test\ncluster_address 127.0.0.1:{port}\ncluster_key_file {key}\n"
    node.sections += "cluster_replicas 1\n"  # The scenario turns replication on later.
    if seed_port:
        node.sections += f"cluster_seeds 127.0.0.1:{seed_port}\n"

    def answers():
        node.check_alive()
        with contextlib.suppress(OSError):
            return node.api("GET", "/v1/nodes")
        return None

    node.launch()
    wait_until(answers, PATIENCE_SECONDS, "the control socket")
    return node


def observe_lanes(observer, first, second):
    def await_lanes(count):
        wait_until(lambda: second.get("/v1/drain")["lanes"] == count
                   and first.get("/v1/lanes/moves")["step"] == "resting", PATIENCE_SECONDS,
                   "the end of the lane move")

    lane = first.get("/v1/lanes?of=remote")["lanes"][0]["lane"]
    observer.request(first, "POST /v1/lanes/moves", {"lanes": [lane], "to": own_number(second)})
    await_lanes(1)
    observer.naru(first, "lanes move", lane % 255 + 1, "--to", own_number(second))
    await_lanes(2)
    with contextlib.closing(connect_when_available(second, "remote")) as client:
        client.subscribe("a/#", 1)
        wait_until(lambda: first.get("/v1/routes")["routes"], PATIENCE_SECONDS, "a route")
        for path in ("nodes", "routes", "lanes/moves", "drain", "clients/{remote}"):
            observer.request(first, f"GET /v1/{path}")
        for command in ("nodes", "routes", "routes --count", "lanes"):
            observer.naru(first, command)
    observer.naru(first, "lanes", "remote", case="one client")
    observer.naru(first, "config dump", first.config_file)


def observe_cluster(observer):
    with contextlib.ExitStack() as stack:
        ports = free_ports(4)
        first = launch_node(stack, ports[0])
        alone = launch_node(stack, ports[1], settings=f"max_format_version {LATEST_FORMAT - 1}")
        observer.request(first, "GET /v1/health/ready")
        observer.naru(first, "health", case="not ready")
        observer.request(first, "POST /v1/cluster")
        observer.naru(alone, "cluster init")
        # Without a limit, format_held_by names a member only for a moment after the start.
        alone.wait_for_ports()
        wait_until(lambda: alone.get("/v1/nodes")["format_held_by"], PATIENCE_SECONDS, "the holder")
        observer.request(alone, "GET /v1/nodes")
        first.wait_for_ports()
        second, third = (launch_node(stack, port, ports[0]) for port in ports[2:])
        numbers = [own_number(node.wait_for_ports()) for node in (second, third)]

        def await_links(node, count):
            wait_until(lambda: sum(each["linked"] for each in node.get("/v1/nodes")["nodes"])
                       == count, PATIENCE_SECONDS, f"{count} links")

        for node in (first, second, third):
            await_links(node, 2)
        observe_lanes(observer, first, second)
        observer.naru(third, "drain")
        observer.naru(third, "drain --undo")
        observer.request(third, "POST /v1/drain")
        observer.request(third, "DELETE /v1/drain")
        second.kill9()
        third.kill9()
        await_links(first, 0)
        for path in ("status", "nodes", "clients", "subscriptions", "streams", "rules", "sinks"):
            observer.request(first, f"GET /v1/{path}")
        for command in ("status", "nodes"):
            observer.naru(first, command)
        observer.request(first, f"DELETE /v1/nodes/{{{numbers[0]}}}?force=true")
        observer.naru(first, "nodes --forget", numbers[1], "--force")


def run_scenario(releases, expected_sys_topics=()):
    """Returns the lines of routes, json_fields, metrics, sys_topics and exit_codes by name."""
    observer = Observer(expected_sys_topics)
    with ThreadPoolExecutor(1) as pool:  # The cluster's half mostly waits.
        cluster = pool.submit(observe_cluster, observer)
        observe_single_node(observer, releases)
        observe_features(observer)
        observe_fleet(observer)
        observe_operations(observer)
        cluster.result()
    observe_replication(observer)
    return observer.lists
