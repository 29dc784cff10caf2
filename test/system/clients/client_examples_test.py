"""The programs of deploy/examples/clients against a replicated cluster, over TLS.

NARU_PUBSUBCLIENT=DIRECTORY compiles the sketch with the source of PubSubClient in that directory,
in place of pub_sub_model.hpp.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import sys
import time

import pytest
from certificates import Authority
from fault_proxy import beside
from guide_steps import check_output
from http_api import create_token, run_naru, with_api
from mobile_link import MobileLink
from narud_server import DEFAULT_SECTIONS, ROOT, wait_until
from replicated_cluster import settled_cluster

HERE = pathlib.Path(__file__).parent
EXAMPLES = ROOT / "deploy/examples/clients"
README = (EXAMPLES / "README.md").read_text()
PAGE = (ROOT / "deploy/guide/writing-a-device.md").read_text()
WARNINGS = ["-Wall", "-Wextra", "-Werror"]
DEVICES = ["python", "c", "javascript", "esp32"]  # Each is also the name of its device.
BACKENDS = ["backend.py", "backend.mts"]
LEFT = {"door": "left"}
DEADLINE = 90
AN_HOUR_AHEAD = {
    "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1",
    "FAKETIME": "+1h",
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
}
SKETCH_MAIN = """
#include <csignal>
#include "Arduino.h"
#include "esp32/esp32.ino"
int main() {
  std::signal(SIGPIPE, SIG_IGN);
  for (setup();;) loop();
}
"""


def blocks(page, language):
    return re.findall(rf"(?s)```{language}\n(.*?)```", page)


class Balancer(MobileLink):
    """Gives each connection to the next node that accepts it, beginning with the first node."""

    def __init__(self, nodes):
        self.ports = [node.port for node in nodes]
        super().__init__(None)

    def _accept(self, _):
        while True:
            near = self.sockets[0].accept()[0]
            self.sockets.append(near)
            for _ in self.ports:
                port, self.ports = self.ports[0], [*self.ports[1:], self.ports[0]]
                with contextlib.suppress(OSError):
                    far = socket.create_connection(("127.0.0.1", port))
                    self.sockets.append(far)
                    beside(self._carry, near, far, self.uplink)
                    beside(self._carry, far, near, self.downlink)
                    break


class Program:
    """A process in a directory of its own. Its output and its log continue across restarts."""

    def __init__(self, directory, words, **variables):
        directory.mkdir()
        self.directory, self.words, self.process = directory, words, None
        self.environment = {**os.environ, "PYTHONPATH": str(ROOT / "build/clients"), **variables}

    def start(self, stdout=None, **variables):
        self.close()
        with (self.directory / "out").open("a") as out, (self.directory / "log").open("a") as log:
            self.process = subprocess.Popen(
                self.words, cwd=self.directory, env=self.environment | variables,
                stdin=subprocess.DEVNULL, stdout=stdout or out, stderr=log)
        return self

    def output(self):
        return (self.directory / "out").read_text().splitlines()

    def log(self):
        return (self.directory / "log").read_text()

    def await_log(self, text, count=1):
        wait_until(lambda: self.log().count(text) >= count, DEADLINE, f"the log line {text}")

    def result(self):
        return self.process.wait(DEADLINE), self.output()

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            print(f"{self.directory.name}:\n{self.log()}")


def compile_sketch(directory):
    """The port comes from the environment. The other settings are made as the README says."""
    secrets = next(text for text in blocks(README, "sh") if "secrets.h" in text)
    for shown, real in [("broker.example", "127.0.0.1"), ("car1", "esp32"),
                        ("8883", 'atoi(getenv("PORT"))')]:
        secrets = secrets.replace(shown, real)
    subprocess.run(["sh", "-ec", secrets], cwd=directory, check=True)
    for name in "Arduino Client IPAddress Preferences Stream WiFi WiFiClientSecure".split():
        (directory / f"{name}.h").write_text(f'#include "{HERE}/host_arduino.hpp"\n')
    (directory / "main.cpp").write_text(SKETCH_MAIN)
    if source := os.environ.get("NARU_PUBSUBCLIENT"):
        library = [f"-I{source}", f"{source}/PubSubClient.cpp", "-Wno-error=sign-compare"]
    else:
        library = []
        (directory / "PubSubClient.h").write_text(f'#include "{HERE}/pub_sub_model.hpp"\n')
    subprocess.run(["g++", *WARNINGS, "-I.", f"-I{ROOT}", "-I/usr/include/cjson", "main.cpp",
                    *library, "-lcjson", "-lssl", "-lcrypto", "-o", "sketch"],
                   cwd=directory, check=True)


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    """A directory with the programs, ready to run, and with all certificates."""
    directory = tmp_path_factory.mktemp("clients")
    shutil.copytree(EXAMPLES, directory, dirs_exist_ok=True)
    authority = Authority(directory)
    authority.issue("server", "server", alternative="IP:127.0.0.1")
    for name in [*DEVICES, "car1"]:
        authority.issue(name, name)
    security = (ROOT / "deploy/guide/security.md").read_text()
    (directory / "acl").write_text(blocks(security, "acl")[0])
    (directory / "node_modules").symlink_to(ROOT / "build/mqttjs/node_modules")
    compile_c = shlex.split(re.search(r"(?m)^(cc .*) &&", README)[1])
    subprocess.run([*compile_c, "-O2", *WARNINGS], cwd=directory, check=True)
    subprocess.run([ROOT / "build/dashboard/node_modules/.bin/esbuild", "backend.mts",
                    "--outfile=backend.mjs", "--log-level=warning"], cwd=directory, check=True)
    compile_sketch(directory)
    return directory


@pytest.fixture(scope="module")
def settings(built):
    """The listeners of tls.md and api-access.md."""
    listener = blocks((ROOT / "deploy/guide/tls.md").read_text(), "conf")[0]
    listener = listener.replace("8883", "auto 127.0.0.1").replace("/etc/naru", str(built))
    return with_api(listener, f"certfile {built}/server.crt\nkeyfile {built}/server.key\n")


@pytest.fixture(scope="module")
def file_nodes(settings):
    with settled_cluster(True, settings, DEFAULT_SECTIONS) as cluster:
        yield cluster.nodes


@pytest.fixture
def nodes(file_nodes, servers):
    servers.extend(file_nodes)
    return file_nodes


@pytest.fixture
def at_end():
    """at_end(thing) returns the thing, and closes it when the test ends."""
    with contextlib.ExitStack() as stack:
        yield lambda thing: stack.enter_context(contextlib.closing(thing))


@pytest.fixture
def make_device(built, tmp_path, at_end):
    """Returns a Program that is not started. Its `link` leads to the nodes."""
    def make(kind, nodes, name=None, host="127.0.0.1"):
        name, link = name or kind, at_end(Balancer(nodes))
        words = {
            "python": ["/usr/bin/python3", built / "device.py"],  # As old as a Pi's.
            "c": [built / "device"],
            "javascript": ["node", built / "device.mjs"],
            "esp32": [built / "sketch"],
        }[kind]
        port = str(link.port)
        device = at_end(Program(tmp_path / name, [*words, host, port, name], PORT=port))
        for file in "ca.crt", f"{name}.crt", f"{name}.key":
            shutil.copy(built / file, device.directory)
        device.name, device.link = name, link
        return device
    return make


@pytest.fixture
def start_backend(built, tmp_path, at_end, unique):
    def start(kind, nodes, *arguments):
        words = {"backend.py": [sys.executable, built / "backend.py"],
                 "backend.mts": ["node", built / "backend.mjs"]}[kind]
        urls = " ".join(f"https://127.0.0.1:{node.listeners[-1][1]}" for node in nodes)
        return at_end(Program(
            tmp_path / unique(kind), [*words, *arguments], NARU_URLS=urls,
            NARU_TOKEN=create_token(nodes[0], "commander"), NARU_API_CAFILE=str(built / "ca.crt"),
            NODE_EXTRA_CA_CERTS=str(built / "ca.crt"))).start()
    return start


def send(node, device, command_id, **fields):
    body = {"id": command_id, "name": "unlock", "payload": LEFT, "expires_s": 900, **fields}
    status, answer = node.api("POST", f"/v1/devices/{device.name}/commands", body)
    assert status == 201, answer


def state_of(node, device, command_id):
    """Returns None while the command's lane has no leader."""
    return node.api("GET", f"/v1/devices/{device.name}/commands/{command_id}")[1].get("state")


def await_state(node, device, command_id, state):
    wait_until(lambda: state_of(node, device, command_id) == state, DEADLINE,
               f"the state {state} of {command_id} at {device.name}")


def complete(node, device, command_id, **fields):
    send(node, device, command_id, **fields)
    await_state(node, device, command_id, "succeeded")


def run_and_lose_reply(node, device, command_id):
    """Stalls the link of a connected device, so that the broker gets no PUBACK and no reply."""
    device.link.uplink.clear()
    send(node, device, command_id)
    device.await_log(f"{command_id}: {{")
    await_state(node, device, command_id, "sent")


def reset_link(device):
    device.link.cut()
    device.link.uplink.set()


def test_each_program_has_fewer_than_100_lines():
    programs = re.findall(r"(?m)^\| \[.*?\]\((.*?)\)", README)
    assert len(programs) == len([*DEVICES, *BACKENDS, "wake.py"])
    for name in programs:
        assert len((EXAMPLES / name).read_text().splitlines()) < 100, name


@pytest.mark.parametrize("kind", DEVICES)
def test_device_reports_and_runs_each_command_once(kind, nodes, make_device):
    node, began_ms = nodes[0], int(time.time()) * 1000
    device = make_device(kind, nodes).start()
    send(node, device, "unknown", name="fly")
    send(node, device, "no-door", payload=None)
    complete(node, device, "first")
    await_state(node, device, "unknown", "rejected")
    await_state(node, device, "no-door", "rejected")
    records = wait_until(lambda: node.records("telemetry", f"from=earliest&key={kind}"), DEADLINE)
    report = json.loads(records[-1]["payload"])
    assert report["speed"] == 48
    assert began_ms - 1000 <= report["measured_at"] <= time.time() * 1000

    run_and_lose_reply(node, device, "reconnect")
    reset_link(device)
    await_state(node, device, "reconnect", "succeeded")

    complete(node, device, "subscribed-again")
    run_and_lose_reply(node, device, "restart")
    device.close()
    reset_link(device)
    device.start()
    await_state(node, device, "restart", "succeeded")
    assert device.log().count("restart: {") >= 2
    assert len(device.output()) == 4


@pytest.mark.parametrize("kind", DEVICES)
def test_interrupted_command_fails_and_does_not_run_again(kind, nodes, make_device):
    device = make_device(kind, nodes)
    reader, writer = os.pipe2(os.O_NONBLOCK)
    with open(reader, "rb"), open(writer, "wb", buffering=0) as full_pipe:
        while full_pipe.write(bytes(4096)):
            pass
        os.set_blocking(writer, True)  # The command prints a line, so it never ends.
        device.start(full_pipe)
        send(nodes[0], device, "interrupted")
        device.await_log("interrupted: running")
        device.start()
    await_state(nodes[0], device, "interrupted", "failed")
    assert device.output() == []


@pytest.mark.parametrize("kind", DEVICES)
def test_expired_command_does_not_run(kind, nodes, make_device):
    """By the device's clock, the first command has spent an hour in the link."""
    device = make_device(kind, nodes).start(**AN_HOUR_AHEAD)
    send(nodes[0], device, "late")
    device.await_log("late: expired")
    complete(nodes[0], device, "in-time", expires_s=7200)
    assert len(device.output()) == 1
    assert nodes[0].api("DELETE", f"/v1/devices/{kind}/commands/late")[0] == 200


@pytest.mark.parametrize("kind", DEVICES[:3])  # The sketch's TLS is that of host_arduino.hpp.
@pytest.mark.parametrize("fault", ["ca", "name"])
def test_device_refuses_a_wrong_server_certificate(kind, fault, nodes, make_device, tmp_path):
    device = make_device(kind, nodes, host="localhost" if fault == "name" else "127.0.0.1")
    if fault == "ca":
        shutil.copy(Authority(tmp_path / "other", "Other").crt, device.directory)
    device.start().await_log("connect: ")
    assert re.search("certificate|TLS", device.log())


def test_guide_shows_the_program_and_what_it_prints(nodes, make_device):
    source = re.sub(r"(?m)^ +", "", (EXAMPLES / "device.py").read_text())
    excerpts = blocks(PAGE, "python")
    assert excerpts and all(text in source for text in excerpts)
    device = make_device("python", nodes, "car1").start()
    wait_until(lambda: nodes[0].records("telemetry", "from=earliest&key=car1"), DEADLINE)
    done = run_naru(nodes[0], *shlex.split(blocks(PAGE, "sh")[1])[2:])
    sender_shows, device_shows = blocks(PAGE, "text")
    check_output(done.stdout, sender_shows, {" +": " "})
    assert set(device.log().splitlines() + device.output()) == set(device_shows.splitlines())


@pytest.mark.parametrize("kind", BACKENDS)
def test_backend_sends_once_and_continues_to_follow(kind, nodes, make_device, start_backend):
    device = make_device("c", nodes).start()
    follower = start_backend(kind, nodes, "follow", kind)
    for _ in range(2):
        sender = start_backend(kind, nodes, "send", "c", kind, "unlock", json.dumps(LEFT))
        assert sender.result() == (0, ['succeeded "open"'])
    conflict = start_backend(kind, nodes, "send", "c", kind, "lock", "null")
    assert conflict.result() == (1, [])
    assert "409" in conflict.log() and "next node" not in conflict.log()
    assert len(device.output()) == 1

    def has_stored_its_position():
        consumers = nodes[0].get("/v1/streams/commands/consumers")["consumers"]
        return any((each["name"], each["lag"]) == (kind, 0) for each in consumers)

    wait_until(lambda: f"c {kind} succeeded" in follower.output(), DEADLINE, "the event")
    wait_until(has_stored_its_position, DEADLINE, "the position")
    seen = len(follower.start().output())
    refused = start_backend(kind, nodes, "send", "c", f"{kind}-2", "fly", "null")
    assert refused.result() == (1, ['rejected "unknown command or door"'])
    wait_until(lambda: f"c {kind}-2 rejected" in follower.output(), DEADLINE, "the next event")
    assert f"c {kind} succeeded" not in follower.output()[seen:]


def test_all_programs_outlive_their_node(settings, start_cluster, make_device, start_backend):
    nodes = start_cluster(settings, DEFAULT_SECTIONS)
    lost = nodes[0]  # Every program begins with this node.
    devices = [make_device(kind, nodes).start() for kind in DEVICES]
    followers = [start_backend(kind, nodes, "follow", kind) for kind in BACKENDS]
    for device in devices:
        complete(lost, device, "before")
        device.link.uplink.clear()
    senders = [start_backend(kind, nodes, "send", device.name, "during", "unlock", json.dumps(LEFT))
               for kind, device in zip(BACKENDS * 2, devices, strict=True)]
    for device in devices:
        device.await_log("during: {")

    lost.kill9()
    for device in devices:
        reset_link(device)
    for sender, device in zip(senders, devices, strict=True):
        status, [line] = sender.result()
        assert (status, line.split()[0]) == (0, "succeeded")
        assert "trying the next node" in sender.log()
        assert len(device.output()) == 2
    events = {f"{kind} {each} succeeded" for kind in DEVICES for each in ("before", "during")}
    wait_until(lambda: all(events <= set(each.output()) for each in followers), DEADLINE, "events")
