"""Each reading route is complete, or says what it lacks, while lanes move or have no leader."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import signal
import subprocess
import time

import pytest

from cluster_actions import lane_of, names_on, naru, number_of, run_naru
from http_api import client_of, with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE, UnixConnection, naru_binary, wait_until
from raw_mqtt import V311
from replicated_cluster import await_leaders, replication_of

RECORDS = "/v1/streams/telemetry/records"
# These read no lane: they describe the node that is asked, or its own copy of shared data.
OF_ONE_NODE = re.compile(
    r"/v1/(status|health/.*|metrics|identity|openapi.json|nodes|lanes.*|drain|routes|topics|store"
    r"|retained|alerts|trips|zones|zone-shapes|sink-options|ca/certificates|streams/.*/lanes"
    r"|clients/.*/refusal|clients/.*/traces/.*|config/message-expiry)"
)
# Their counters belong to nodes, so only their shape is compared.
COUNTERS = ("/v1/history", "/v1/rules")


def digest(path, body):
    """Returns what must not change: the length of each list, and the counts."""
    if path in COUNTERS:
        return sorted(body)
    lengths = {name: len(value) for name, value in body.items() if isinstance(value, list | dict)}
    counts = [
        (each.get("records"), each.get("lag"))
        for name in ("streams", "consumers")
        for each in body.get(name, ())
        if name == "consumers" or each["name"] == "telemetry"
    ]
    return lengths, counts, body.get("totals")


class Fleet:
    """Has data in the lanes of each node. The routes of one device read a car of `second`."""

    def __init__(self, nodes, join):
        self.nodes = self.first, self.second, self.third = nodes
        self.join = join
        self.cars = [car for node in (self.second, *nodes[::2]) for car in names_on(node, "car", 8)]
        self.viewer = client_of(self.first, "viewer")
        self.fill()
        self.expected = {}
        for path in self.paths():
            status, body = self.first.api("GET", path)
            assert status in (200, 404, 409) and "missing" not in body, (path, body)
            self.expected[path] = status, digest(path, body)

    def fill(self):
        first = self.first
        naru(first, "alert", "set", "theft", "--when", "tamper = true")
        for car in self.cars:
            client = self.join(first, V311, car, clean=False)
            client.subscribe("news", 1)
            self.report(client, car)
            client.disconnect()
            cursor = first.get(f"{RECORDS}?limit=1")["cursor"]
            path = f"/v1/streams/telemetry/consumers/{car}"
            assert first.api("PUT", path, {"cursor": cursor})[0] == 200
        naru(first, "devices", "tags", self.cars[0], "plate=1")
        campaign = {"id": "c", "devices": self.cars, "command": {"name": "lock", "expires_s": 3600}}
        assert first.api("POST", "/v1/campaigns", campaign)[0] == 201
        for path, name in ("open-alerts", "alerts"), (f"commands?{self.sender()}", "commands"):
            wait_until(lambda p=path, n=name: len(first.get(f"/v1/{p}")[n]) == 24, 60, path)
        wait_until(lambda: first.get("/v1/campaigns/c")["totals"]["queued"] == 24, 60)

    @staticmethod
    def sender():
        return f"sender=uid:{os.getuid()}"

    @staticmethod
    def report(client, car):
        payload = json.dumps({"tamper": True, "lat": 37.5, "lon": 127}).encode()
        client.publish(f"vehicles/{car}/telemetry", payload, 1)

    def paths(self):
        yield f"{RECORDS}?key={self.cars[0]}"
        for route, methods in self.first.get("/v1/openapi.json")["paths"].items():
            if "get" not in methods or OF_ONE_NODE.fullmatch(route):
                continue
            path = re.sub("{device}|{client_id}", self.cars[0], route)
            path = path.replace("{id}", "c" if "campaigns" in route else "campaign-c")
            path = re.sub("{.*?}", "theft", path.replace("{stream}", "telemetry"))
            queries = {
                "/v1/commands": self.sender(),
                "/v1/unknown-names": "where=lat%3E0",
                # Without an end, the car's silence would become a gap during the test.
                "/v1/devices/{device}/distance": f"to={time.time_ns() // 1_000_000}",
            }
            yield f"{path}?{queries[route]}" if route in queries else path

    def is_complete(self, path, status, body):
        """Fails if the answer lacks something and does not say so."""
        if status == 503 or (body.get("missing") and body["missing_lanes"]):
            return False
        if "not checked" in str(body.get("warnings")):
            return False
        assert (status, digest(path, body)) == self.expected[path], (path, body)
        return True

    def read_all(self, *nodes):
        def read(asked):
            node, path = asked
            return self.is_complete(path, *node.api("GET", path))

        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            return list(pool.map(read, itertools.product(nodes, self.expected)))


@pytest.fixture
def fleet(start_cluster, join):
    return Fleet(start_cluster(with_api(), DEFAULT_SECTIONS + STATE_RULE), join)


def test_no_answer_is_silently_short_during_a_drain(fleet):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        draining = pool.submit(naru, fleet.second, "drain")
        while not draining.done():
            fleet.read_all(fleet.first, fleet.second)
        draining.result()
    wait_until(lambda: all(fleet.read_all(*fleet.nodes)), 60, "complete answers")


def test_connected_devices_stay_connected_during_a_drain(start_cluster, join):
    first, drained, _ = start_cluster()
    for car in names_on(drained, "car", 100):
        join(first, V311, car, clean=False, keep_alive=0)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        draining = pool.submit(naru, drained, "drain")
        while not draining.done():
            status, body = first.api("GET", "/v1/devices")
            if status == 200 and "missing" not in body:
                assert [each["connected"] for each in body["devices"]] == [True] * 100
        draining.result()


def test_a_node_that_has_stalled_serves_nothing_old(fleet):
    first, stalled, car = fleet.first, fleet.second, fleet.cars[0]
    number = number_of(stalled)
    stalled.send_signal(signal.SIGSTOP)
    try:
        fleet.read_all(first)
        wait_until(lambda: first.get("/v1/lanes")["lanes"][lane_of(car)]["node"] != number, 60)
        wait_until(lambda: all(fleet.read_all(first, fleet.third)), 60, "the failover")
        fleet.report(fleet.join(first, V311, car, clean=False), car)
        cursor = first.get(RECORDS)["cursor"]
        for path in *fleet.expected, f"{RECORDS}?from={cursor}":
            status, body = first.api("GET", path)
            fleet.expected[path] = status, digest(path, body)
        # These requests wait in the socket, and meet the node's old leaderships.
        waiting = {path: UnixConnection(stalled.api_socket, 70) for path in fleet.expected}
        for path, link in waiting.items():
            link.request("GET", path)
    finally:
        stalled.send_signal(signal.SIGCONT)
    for path, link in waiting.items():
        with contextlib.closing(link), link.getresponse() as response:
            status, body = response.status, json.load(response)
        fleet.is_complete(path, status, body)
        if "from=" in path and status == 200:
            assert (body["records"], body["cursor"]) == ([], cursor)


def test_without_a_majority_nothing_looks_empty(fleet):
    first, *lost = fleet.nodes
    with fleet.viewer.events(f"{RECORDS}?from=latest") as events:
        for node in lost:
            node.kill9()
        next(each for each in events if each.get("event") == "incomplete")
    wait_until(lambda: replication_of(first)["leaderless"] == 256, 60, "the outage")
    assert not any(fleet.read_all(first))
    for words in "alert open", "devices list", "clients", "stream list", "held", "sinks":
        assert "is missing from this answer" in run_naru(first, *words.split()).stderr, words
    for words in "retained list #", "alert list":
        assert "may be out of date" in run_naru(first, *words.split()).stderr, words
    for words in "devices", "alerts":
        assert run_naru(first, words, "--require-complete").returncode == 1, words
    assert "an unknown number of" in run_naru(first, "stream", "clear", "telemetry").stderr
    export = run_naru(first, "stream", "tail", "telemetry", "--json")
    assert export.returncode == 1 and "incomplete" in export.stderr
    for line in "warning majority_lost", "warning member .*state=dead":
        wait_until(lambda line=line: re.search(line, first.log(10**7)), 60, line)
    lost[0].start()
    await_leaders([first, lost[0]])
    wait_until(lambda: all(fleet.read_all(first)), 60, "complete answers")
    failure = first.get("/v1/drain")["failure"]
    assert failure == "256 lanes would lose their majority without this node"


def test_a_waiting_command_outlasts_the_loss_of_its_leader(start_cluster):
    first, lost, _ = start_cluster()
    [car] = names_on(lost, "car")
    words = ["--socket", first.api_socket, "cmd", "send", car, "lock", "--id", "a", "--wait"]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    with subprocess.Popen([naru_binary(), *words], **pipes) as waiting:
        try:
            assert any("queued" in line for line in waiting.stdout)
            lost.kill9()
            path = f"/v1/devices/{car}/commands/a"
            wait_until(lambda: first.api("DELETE", path)[0] != 503, 60, "the next leader")
            assert "cancelled" in waiting.stdout.read()
        finally:
            waiting.kill()
