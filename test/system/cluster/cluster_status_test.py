"""`naru status` and `naru nodes` describe the whole cluster, and name its members."""

import contextlib
import json
import os
import pty
import re
import subprocess

import pytest

from cluster_actions import await_problem, naru, number_of, run_naru
from narud_cluster import UnreplicatedCluster
from narud_server import DEFAULT_SECTIONS, naru_binary, wait_until
from raw_mqtt import V5
from scripted_http import Response, ScriptedServer
from sleepers import Sleepers
from stored_reports import send_reports

USAGE = r"disk \d+ %, memory [\d.]+ [MG]iB, CPU \d+ %, connections {}, sync "


def on_terminal(node, *words):
    """Returns the output as one line, with single spaces."""
    reader, writer = pty.openpty()
    output = b""
    with subprocess.Popen([naru_binary(), "--socket", node.api_socket, *words],
                          stdin=subprocess.DEVNULL, stdout=writer, stderr=writer):
        os.close(writer)
        with contextlib.suppress(OSError):  # Linux reports the end of the output as EIO.
            while piece := os.read(reader, 65536):
                output += piece
    os.close(reader)
    return " ".join(output.decode().split())


@pytest.fixture
def start_named(found):
    def start(*names):
        cluster = UnreplicatedCluster(len(names))
        for node, name in zip(cluster.nodes, names, strict=True):
            node.sections += f"cluster_node_name {name}\n{DEFAULT_SECTIONS}"
        nodes = found(cluster).nodes
        wait_until(lambda: all("usage" in each for each in nodes[0].get("/v1/nodes")["nodes"]), 30,
                   "the report of each member")
        return nodes
    return start


def test_every_node_counts_the_whole_cluster(start_cluster, dial):
    nodes = start_cluster("", DEFAULT_SECTIONS)
    assert len(send_reports(nodes[0], range(90), cars=90)) == 90
    assert Sleepers(dial, nodes[0], [f"car{n}" for n in range(30)]).publish(nodes[0], b"kept") == 0
    for n in range(12):
        assert nodes[0].api("POST", f"/v1/devices/van{n}/commands", {"name": "lock"})[0] == 201
    for node in nodes:
        text = on_terminal(node, "status")
        assert "telemetry: 90 records, 90 keys" in text and "12 pending" in text
        assert "30 persistent sessions (30 offline)" in text and "30 queued" in text
        assert "partial" not in text
        assert json.loads(naru(node, "--json", "status"))["totals"]["sessions"] == 30
    assert sum(node.status()["sessions"] for node in nodes) == 30  # Still each node's share.


def test_a_missing_member_is_named_with_its_share(start_named):
    first, _, third = start_named("ash", "birch", "cedar")
    number, address = number_of(third), re.search(r"cluster_address (.*)", third.sections)[1]
    assert third.terminate() == 0
    problem = await_problem(first, "has left")
    assert problem.startswith(f"node {number} (cedar, {address})")
    assert problem.endswith("--forget cedar")
    assert first.get("/v1/totals")["missing"] == [number]
    assert re.search(r"partial the counts below lack 8\d of 256 lanes; no answer from cedar",
                     on_terminal(first, "status"))
    assert f"node {number} (cedar) was removed" in naru(first, "nodes", "--forget", "cedar")


def test_texts_name_a_member_that_the_api_gives_as_a_number(start_named, dial):
    first, second, third = start_named("ash", "birch", "cedar")
    ash, birch, cedar = map(number_of, (first, second, third))
    lane = next(each["lane"] for each in first.get("/v1/lanes")["lanes"] if each["node"] == ash)
    car = dial(third, V5)
    car.connect("car")
    car.subscribe("door", 0)
    assert f"{birch} (birch) 8" in on_terminal(first, "lanes")
    assert f"door {cedar} (cedar)" in on_terminal(first, "routes")
    assert f"{cedar} (cedar) 1" in on_terminal(first, "routes", "--count")
    assert "cedar" not in naru(first, "lanes") + naru(first, "routes")  # Scripts read these.

    third.kill9()
    await_problem(first, "cedar")
    label = f"node {cedar} (cedar)"
    assert f"{label} did not answer" in run_naru(first, "clients", "list").stderr
    assert f"{label} is unreachable" in run_naru(first, "rule", "disable", "telemetry").stderr
    moved = run_naru(first, "lanes", "move", lane, "--to", birch)
    assert re.search(rf"node {ash} \(ash\): node {cedar} \(cedar, \S+\) cannot be reached",
                     moved.stderr)
    assert first.get("/v1/lanes/moves")["failure"] == f"node {cedar} cannot be reached"
    await_problem(first, "is dead")
    assert f"{label} was removed" in naru(first, "nodes", "delete", cedar)


def test_explain_names_the_member_that_has_not_answered_for_its_client():
    """A broker says this only between that member's failure and its detection."""
    sentences = ["The client is connected to node 3; only that node knows its subscriptions.",
                 "Its ACL patterns expand user to 'node 3'."]
    answer = {"explain": sentences, "node": 3, "subscriptions": None,
              "nodes": [{"number": 3, "address": "c:1", "name": "cedar"}]}
    with contextlib.closing(ScriptedServer(lambda _: Response(body=answer))) as api:
        words = [naru_binary(), "--url", api.url, "clients", "explain", "car"]
        lines = subprocess.check_output(words, text=True).splitlines()
        assert (lines[:2], lines[-1]) == (sentences, "Its node, 3 (cedar), did not answer.")
        as_json = json.loads(subprocess.check_output([*words, "--json"]))
        assert as_json["explanation"][:2] == sentences


def test_commands_take_a_name_or_an_address(start_named):
    first, second, third = start_named("ash", "birch", "cedar")
    address = re.search(r"cluster_address (.*)", second.sections)[1]
    for word in "birch", address:
        assert f"on node {number_of(second)} ({word})" in naru(first, "lanes", "move", 7, "--to",
                                                               word)
        naru(first, "routes", word)
    for line in "routes", "lanes move 7 --to", "nodes delete", "cluster retire":
        done = run_naru(first, *line.split(), "oak")
        assert done.returncode == 1 and "there is no node oak" in done.stderr
    third.expected_to_run = False
    assert "(cedar) was retired" in naru(first, "cluster", "retire", "cedar")
    assert third.process.wait(30) == 0
    assert " error " not in third.log() and "was retired" in third.log()


def test_a_name_of_two_members_is_refused(start_named):
    first, *_ = start_named("ash", "twin", "twin")
    done = run_naru(first, "cluster", "retire", "twin")
    assert done.returncode != 0 and "use a number" in done.stderr


def test_the_load_of_each_node_is_shown(start_named, dial):
    first, second, _ = start_named("ash", "birch", "cedar")
    for _ in range(2):
        dial(second).connect()
    wait_until(lambda: re.search("birch: " + USAGE.format(2), on_terminal(first, "status")), 30,
               "the connections of the other node")
    assert "clients 2 connected" in on_terminal(first, "status")
    table = on_terminal(first, "nodes").split("NODE DISK MEMORY CPU CONNECTIONS SYNC")[1]
    assert re.search(r"birch \d+ % [\d.]+ [MG]iB \d+ % 2 ", table) and "cedar" in table
    assert all(line.count("\t") == 4 for line in naru(first, "nodes").splitlines())


def test_a_single_node_shows_its_load_and_totals(start_broker):
    node = start_broker()
    wait_until(lambda: send_reports(node, [1]) and node.status()["usage"]["sync_us_p99"] > 0, 30,
               "a sync time")
    assert re.search("usage " + USAGE.format(r"\d") + r"[\d.]+ ms", on_terminal(node, "status"))
    assert node.get("/v1/totals")["streams"] == node.status()["streams"]
