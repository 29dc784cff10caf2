"""The processes of the whole-fleet test: their configuration, their faults and their API."""

import contextlib
import threading

from certificates import openssl
from device_ca import DeviceCa
from http_api import await_record_set
from narud_server import Server, wait_until
from openapi_samples import Samples
from protobuf_types import message_types
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders
from scripted_http import Response, ScriptedServer

PATIENCE_SECONDS = 60  # Only a failing test waits this long.
SHARDS = 3
SETTINGS = """
shards {shards}
aws_iot true
chirpstack true
shared_subscription_strategy by_publisher
allow_anonymous false
password_file {directory}/empty
acl_file {directory}/empty
command_signing_key {directory}/commands.key
api_sink_secret hook 0123456789
api_sink_host 127.0.0.1:{hook_port} secret=hook
"""
FILE_RULES = {"telemetry", "last-state", "batches", "feeds", "uplinks"}
FILE_STREAMS = {"telemetry", "uplinks", "dead-letter", "presence", "commands", "audit"}
ALERT_STREAMS = {"alerts", "trips"}
SECTIONS = """
stream telemetry
stream uplinks

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}

rule last-state
from vehicles/+/telemetry
to $state
key ${topic[1]}
time measured_at

rule batches
from vehicles/+/batch
compression gzip
split samples
to $state
key ${topic[1]}
time measured_at

rule feeds
from vehicles/+/feed
split cars
each_key ${id}
each_select odometer
to $state

rule uplinks
from application/+/device/+/event/up
select fCnt as serial
to uplinks

sink file archive
from telemetry
directory archive
rotate_after 1s
"""
REPORT_SCHEMA = """
syntax = "proto3";
message Report { uint64 measured_at = 1; uint32 speed = 2; bool locked = 3; }
"""


class Webhook(ScriptedServer):
    """Each defined sink posts to the path of its name."""

    def __init__(self):
        self.accepted = []
        self.stalls = {}  # By sink: the event that ends its stall.
        super().__init__(self.respond)

    def respond(self, request):
        if stall := self.stalls.get(request.target[1:]):
            stall.wait()
            return Response(503)
        self.accepted.append(request)
        return Response()

    def stall(self, sink):
        """The sink's requests get no response until resume(), and then fail."""
        self.stalls.setdefault(sink, threading.Event())

    def resume(self):
        while self.stalls:
            self.stalls.popitem()[1].set()

    def close(self):
        self.resume()
        super().close()


class Site:
    """One node, or a replicated cluster. Each request goes to a random running node."""

    def __init__(self, count, directory, choices):
        self.choices = choices
        self.samples = Samples()
        self.ca = DeviceCa(directory)
        for name in ("empty", "commands.key"):
            (directory / name).touch(0o600)
        openssl("genpkey", "-algorithm", "ed25519", "-out", directory / "commands.key")
        self.hook = Webhook()
        self.pis = []
        (directory / "report.proto").write_text(REPORT_SCHEMA)
        self.report_type = message_types(directory / "report.proto")["Report"]
        lines = SETTINGS.format(shards=SHARDS, directory=directory, hook_port=self.hook.port)
        settings = self.ca.settings(lines)
        self.is_cluster = count > 1
        if self.is_cluster:
            self.nodes = ReplicatedCluster(count, settings, SECTIONS).nodes
        else:
            self.nodes = [Server(settings, SECTIONS)]

    def running(self):
        """Returns the running nodes. Fails if a node has ended by itself."""
        for node in self.nodes:
            node.check_alive()
        return [node for node in self.nodes if node.expected_to_run]

    def any_node(self):
        return self.choices.choice(self.running())

    def start(self):
        """Starts the nodes that are down."""
        for node in [node.launch() for node in self.nodes if node not in self.running()]:
            node.wait_for_ports()
        if self.is_cluster:
            await_settled(self.nodes)
        for node in self.nodes:
            await_record_set(node)

    def kill(self, nodes):
        """The nodes stay down until start(), unless none would be left."""
        for node in nodes:
            node.check_alive()
            node.kill9()
        if self.running():
            await_leaders(self.running())
        else:
            self.start()

    def stop(self):
        for node in self.running():
            assert node.terminate() == 0, node.log()

    def request(self, method, path, body=None):
        """Returns the status, the JSON, and whether the request had to be repeated.

        The API asks for a repeat with 503 when a leader changes, as it can on a busy machine.
        """
        responses = []

        def is_answered():
            responses.append(self.any_node().api(method, path, body))
            return not (self.is_cluster and responses[-1][0] in (429, 503))

        wait_until(is_answered, PATIENCE_SECONDS, f"an answer to {method} {path}")
        self.samples.add_response(method, path, *responses[-1])
        return *responses[-1], len(responses) > 1

    def call(self, method, path, body=None):
        """Returns the JSON of an idempotent request that must succeed."""
        status, answer, is_repeat = self.request(method, path, body)
        was_deleted = is_repeat and method == "DELETE" and status in (404, 409)
        assert status < 300 or was_deleted, f"{method} {path}: {status} {answer}"
        return answer

    def close(self):
        with contextlib.ExitStack() as stack:
            for each in (self.ca, self.hook, *self.nodes, *self.pis):
                stack.callback(each.close)
