"""Runs the blocks of the guide's pages on Let's Encrypt, backends, notifications, home automation,
disk space and production. Other products are replaced by stand-ins on loopback."""

import concurrent.futures
import contextlib
import math
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys

import pytest
import yaml

from certificates import Authority
from narud_server import DEFAULT_SECTIONS, ROOT, STATE_RULE, naru_binary, narud_binary, wait_until
from raw_mqtt import V5, V311, WAIT, Client
from scripted_http import Response, ScriptedServer

GUIDE = ROOT / "deploy" / "guide"
DEADLINE = 60
NOT_AUTHORIZED = 0x87
PACKAGE_SECTIONS = DEFAULT_SECTIONS + STATE_RULE

# sudo and certbot are shell functions. certbot only runs the hook, as after an issuance.
SHELL_FUNCTIONS = """
sudo() { if [ "$1" = -u ]; then shift 2; fi; "$@"; }
certbot() { while [ "$1" != --deploy-hook ]; do shift; done; RENEWED_LINEAGE=$PWD/live "$2"; }
"""
SYSTEMCTL = """#!/bin/sh
case $* in
  "is-active --quiet naru") test -S "$NARU_SOCKET" ;;
  "reload naru") naru config reload ;;
  *) exit 1 ;;
esac
"""


def block(page, language, word=""):
    found = re.findall(rf"^```{language}\n(.*?)^```", (GUIDE / page).read_text(), re.M | re.S)
    return next(text for text in found if word in text)


def assert_page_says(page, text):
    assert f"`{text}`" in (GUIDE / page).read_text()


class Machine:
    """A directory that stands in for /etc/naru, /usr/local/sbin and the working directory."""

    def __init__(self, directory, start_broker, cleanup):
        self.directory, self.start_broker, self.cleanup = directory, start_broker, cleanup
        folders = [pathlib.Path(each).resolve().parent for each in (naru_binary(), narud_binary())]
        self.environment = {
            "PATH": os.pathsep.join(map(str, [directory, *folders, os.environ["PATH"]])),
            "NARU_SOCKET": str(directory / "no-broker.sock"),
        }
        self.authority = Authority(directory / "authority")

    def localize(self, text):
        text = re.sub("/etc/naru|/usr/local/sbin", str(self.directory), text)
        text = re.sub(r"(-g|chgrp) naru", rf"\1 {os.getgid()}", text)
        text = re.sub(r"(?m)^listener .*", "listener auto 127.0.0.1", text)
        return text.replace("broker.example", "localhost")

    def start(self, settings="", sections=None):
        # The harness allows anonymous clients unless the text has the option's name.
        if "password_file" in settings:
            settings += "# allow_anonymous is not changed.\n"
        broker = self.start_broker(self.localize(settings), sections)
        self.environment["NARU_SOCKET"] = broker.api_socket
        return broker

    def run(self, *command):
        done = subprocess.run(
            command,
            cwd=self.directory,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=DEADLINE,
            check=False,
        )
        assert done.returncode == 0, done
        return done.stdout

    def shell(self, script):
        return self.run("bash", "-ec", SHELL_FUNCTIONS + self.localize(script))

    def python(self, program):
        """Starts the program, which is killed at the end of the test."""
        process = subprocess.Popen(
            [sys.executable, "-c", program],
            cwd=self.directory,
            env=self.environment,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.cleanup.enter_context(process)
        self.cleanup.callback(process.kill)
        return process

    def serve(self, script=lambda _: Response()):
        return self.cleanup.enter_context(contextlib.closing(ScriptedServer(script)))

    def issue(self, certificate, key):
        """Writes a new server certificate and its key, and returns the certificate's text."""
        issued = self.authority.issue("server", "localhost", alternative="DNS:localhost")
        for source, name in zip(issued, (certificate, key), strict=True):
            (self.directory / name).parent.mkdir(exist_ok=True)
            pathlib.Path(source).rename(self.directory / name)
        return (self.directory / certificate).read_text()

    def add_users(self):
        self.shell(block("security.md", "sh", "naru passwd"))
        (self.directory / "acl").write_text(block("security.md", "acl"))

    def dial_tls(self, port):
        plain = socket.create_connection(("127.0.0.1", port), timeout=WAIT)
        stream = self.authority.context().wrap_socket(plain, server_hostname="localhost")
        return self.cleanup.enter_context(stream)


@pytest.fixture
def machine(tmp_path, start_broker):
    with contextlib.ExitStack() as cleanup:
        yield Machine(tmp_path, start_broker, cleanup)


@pytest.fixture
def api_broker(machine):
    """The broker and the token of api-access.md, and the variables and module of backend.md."""
    machine.add_users()
    machine.issue("server.crt", "server.key")
    (machine.directory / "ca.crt").symlink_to(machine.authority.crt)
    broker = machine.start(block("api-access.md", "conf"), PACKAGE_SECTIONS)
    machine.shell(block("api-access.md", "sh", "token create backend"))
    export = block("backend.md", "sh").replace("8443", str(broker.listeners[1][1]))
    for line in machine.shell(export + "env | grep ^NARU_").splitlines():
        machine.environment.update([line.split("=", 1)])
    (machine.directory / "naru_api.py").write_text(block("backend.md", "python", "def call"))
    return broker


@pytest.fixture
def car(api_broker, join):
    return join(api_broker, V5, "car1", username="car1", password="secret")


def has_caught_up(broker, stream):
    return [each["lag"] for each in broker.get(f"/v1/streams/{stream}/consumers")["consumers"]] == [
        0
    ]


def test_deploy_hook_installs_and_renews_the_certificate(machine):
    (machine.directory / "systemctl").write_text(SYSTEMCTL)
    (machine.directory / "systemctl").chmod(0o755)
    certbot = block("tls.md", "sh", "certbot certonly")
    machine.add_users()
    machine.issue("live/fullchain.pem", "live/privkey.pem")
    machine.shell(block("tls.md", "sh", "RENEWED_LINEAGE") + certbot)
    assert (machine.directory / "server.key").stat().st_mode & 0o777 == 0o640

    api_listener = "listener " + block("api-access.md", "conf").split("listener ")[2]
    broker = machine.start(block("tls.md", "conf", "password_file") + api_listener)
    machine.environment["SSL_CERT_FILE"] = machine.authority.crt
    machine.shell(block("tls.md", "sh", "--tls").replace("8883", str(broker.port)))
    connected = Client(0, stream=machine.dial_tls(broker.port))
    connected.connect("car1", username="car1", password="secret")

    renewed = machine.issue("live/fullchain.pem", "live/privkey.pem")
    machine.shell(certbot)
    for _, port in broker.listeners:
        assert machine.dial_tls(port).getpeercert(True) == ssl.PEM_cert_to_DER_cert(renewed)
    assert connected.publish("vehicles/car1/telemetry", "{}", 1).code < 0x80


def test_backend_reads_state_and_sends_one_command(machine, api_broker, car):
    car.publish("vehicles/car1/telemetry", '{"speed": 48}', 1)
    car.subscribe("vehicles/car1/commands/+", 1)
    program = block("backend.md", "python", "unlock")
    backend = machine.python(program)
    car.publish(car.take(DEADLINE).topic + "/reply", '{"state": "succeeded"}', 1)
    assert backend.communicate(timeout=DEADLINE)[0] == "48\nsucceeded\n"
    assert machine.run(sys.executable, "-c", program) == "48\nsucceeded\n"
    assert len(api_broker.get("/v1/devices/car1/commands")["commands"]) == 1


def test_backend_consumer_continues_after_a_restart(machine, api_broker, car):
    assert_page_says("backend.md", "car1 1 48")
    for sequence in (1, 2):
        car.publish("vehicles/car1/telemetry", '{"speed": 48}', 1)
        consumer = machine.python(block("backend.md", "python", "billing"))
        wait_until(lambda: has_caught_up(api_broker, "telemetry"), DEADLINE, "the position")
        consumer.kill()
        assert consumer.communicate(timeout=DEADLINE)[0] == f"car1 {sequence} 48\n"


def test_backend_repeats_a_request_after_503_but_not_after_403(machine):
    statuses = [503, 403, 200]
    server = machine.serve(lambda _: Response(statuses.pop(0), {"error": "scripted"}))
    machine.environment.update(NARU_URL=server.url, NARU_TOKEN="token")
    program = block("backend.md", "python", "def call") + 'call("GET", "/v1/status")'
    assert machine.python(program).wait(DEADLINE) == 1
    assert statuses == [200]


def text_for_ntfy(request):
    assert request.target == "/YOUR-TOPIC"
    return request.body.decode()


def text_for_slack(request):
    [section] = request.json()["blocks"]
    assert (section["type"], section["text"]["type"]) == ("section", "plain_text")
    assert "car1" not in request.json()["text"]
    return section["text"]["text"]


def text_for_teams(request):
    [card] = request.json()["attachments"]
    assert card["contentType"] == "application/vnd.microsoft.card.adaptive"
    assert request.target.endswith("?sig=SIGNATURE")
    return card["content"]["body"][0]["inlines"][0]["text"]


NOTIFIED = {"phone": text_for_ntfy, "slack": text_for_slack, "teams": text_for_teams}


@pytest.mark.parametrize("sink", NOTIFIED)
def test_sink_posts_each_event_in_the_form_of_its_service(machine, sink):
    service = machine.serve()
    sections = block("notifications.md", "conf", f"sink http {sink}")
    sections, replaced = re.subn(r"(?m)^url https://[^/]+", f"url {service.url}", sections)
    assert replaced == 1
    broker = machine.start("", PACKAGE_SECTIONS + sections)
    publish = block("notifications.md", "sh")
    machine.shell((publish + publish.replace("12", "30")).replace("pub", f"pub -p {broker.port}"))

    def notifications():
        """Each event once, because a sink may repeat a request."""
        return list(dict.fromkeys(map(NOTIFIED[sink], service.requests)))

    wait_until(lambda: len(notifications()) == 2, DEADLINE, "two notifications")
    assert notifications() == ["car1: low-battery raised", "car1: low-battery cleared"]
    for text in notifications():
        assert_page_says("notifications.md", text)


def test_home_automation_users_reach_their_topics(machine, join):
    page = "home-automation.md"
    users = block(page, "sh", "naru passwd")
    machine.shell(users)
    (machine.directory / "acl").write_text(block(page, "acl"))
    included = machine.directory / "conf.d"
    included.mkdir()
    machine.shell(block(page, "sh", "cp ").replace("/usr/share/doc/naru", str(ROOT / "deploy")))
    broker = machine.start(block(page, "conf"), f"include_dir {included}")
    passwords = {user: word for word, user in re.findall(r"echo (\w+) .* (\w+)\n", users)}
    settings = yaml.safe_load(block(page, "yaml"))["mqtt"]
    assert passwords[settings["user"]] == settings["password"]
    assert f"MqttUser plug1; MqttPassword {passwords['plug1']};" in (GUIDE / page).read_text()

    def log_in(user, version=V311):
        return join(broker, version, username=user, password=passwords[user])

    plug, zigbee = log_in("plug1"), log_in("zigbee2mqtt")
    readers = [log_in("homeassistant"), log_in("nodered")]
    for reader in readers:
        reader.subscribe("#", 1)
    for client, topic, payload in [
        (plug, "tasmota/discovery/A4CF12000001/config", "{}"),
        (plug, "tele/plug1/SENSOR", '{"ENERGY": {"Power": 42}}'),
        (plug, "stat/plug1/POWER", "OFF"),
        (zigbee, "homeassistant/sensor/0x01/temperature/config", "{}"),
        (zigbee, "zigbee2mqtt/bridge/state", '{"state": "online"}'),
        (zigbee, "zigbee2mqtt/kitchen", '{"temperature": 21.5}'),
    ]:
        client.publish(topic, payload, 1)
        assert [reader.take().topic for reader in readers] == [topic, topic]
    states = machine.shell(block(page, "sh", "devices state"))
    assert re.search(r"ENERGY\.Power\W+42.*temperature\W+21\.5", states, re.S), states

    plug.subscribe("cmnd/plug1/#")

    def answer_as_plug():
        assert plug.take(DEADLINE).payload == b"ON"
        plug.publish("stat/plug1/RESULT", '{"POWER": "ON"}')

    with concurrent.futures.ThreadPoolExecutor() as pool:
        sending = pool.submit(machine.shell, block(page, "sh", "cmd send"))
        answer_as_plug()
        assert "succeeded" in sending.result()
    node_red, send, states = readers[1], "$commands/plug1/send/on", "$commands/+/state/nodered"
    assert_page_says(page, send)
    assert_page_says(page, states)
    node_red.subscribe(states, 1)
    node_red.publish(send, "", 1)
    answer_as_plug()
    wait_until(lambda: b'"succeeded"' in node_red.take(DEADLINE).payload, DEADLINE, "the result")
    assert log_in("plug1", V5).publish("cmnd/plug2/POWER", "ON", 1).code == NOT_AUTHORIZED


def test_disk_example_adds_up():
    page = (GUIDE / "performance.md").read_text().replace(",", "")
    rows = re.findall(r"\| ([\d. ()×÷−]+) \| (\d+) GB \|", page)  # noqa: RUF001
    numbers = [[float(each) for each in re.findall(r"[\d.]+", row[0])] for row in rows]
    disk, stored, limit, headroom = (int(row[1]) for row in rows)
    devices, size, retention, interval, share = numbers[0]
    assert disk == round(devices * size * retention / interval * share / 1e9)
    assert [stored, limit] == [round(math.prod(each)) for each in numbers[1:3]]
    assert (numbers[1][0], numbers[2][0], numbers[3]) == (disk, disk, [limit, stored])
    assert headroom == limit - stored
    assert numbers[1][1] == max(map(float, re.findall(r" to (0\.\d+) \|\n", page)))


def test_production_checks_pass(machine):
    broker = machine.start("", PACKAGE_SECTIONS)
    (machine.directory / "naru.conf").symlink_to(broker.config_file)
    # A busy machine can make the broker unready for a moment.
    script = " && ".join(block("production.md", "sh").splitlines()) + " || true"
    wait_until(lambda: "green" in machine.shell(script), DEADLINE, "a green status")
