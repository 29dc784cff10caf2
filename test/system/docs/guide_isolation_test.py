"""On each listener in the guide, car-2 tries to act as car-1 with its own valid credential."""

import contextlib
import re
import shlex
import socket
import subprocess

import pytest

from access_service import AccessService
from cluster_actions import naru
from identity_provider import Signer, running_provider
from narud_server import ROOT, naru_binary, narud_binary
from proxy_headers import proxy_header
from raw_mqtt import WAIT, Client, keep
from raw_websocket import Websocket
from tokens import Keys

GUIDE = ROOT / "deploy" / "guide"
CARS = ("car-1", "car-2")
NOT_AUTHORIZED = 0x87
PROXY_HEADER = b"\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
ISSUER = "https://id.fleet.example"


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", (GUIDE / page).read_text(), re.M | re.S)


def examples():
    """Yields each configuration that other machines can reach, up to its first other section."""
    for page in sorted(GUIDE.glob("*.md")):
        for number, text in enumerate(blocks(page.name, "conf"), 1):
            if re.search(r"^listener \S+(?: (?!127\.0\.0\.1|/).*)?$", text, re.M):
                head = re.split(r"^(?:cluster|connection|sink|source) ", text, flags=re.M)[0]
                yield pytest.param(page.name, head, id=f"{page.name}-{number}")


class Site:
    """The files and services that the examples name, all on this machine."""

    def __init__(self, directory, ca, provider, service):
        self.etc, self.ca, self.provider, self.service = directory, ca, provider, service
        keys = Keys(directory)
        self.signer = Signer(keys.ec, "ES256")
        provider.publish(self.signer.public)
        self.certificates = {car: ca.authority.issue(car, car) for car in CARS}
        files = {
            "server.crt": ca.server[0],
            "server.key": ca.server[1],
            "ca.crt": ca.authority.crt,
            "device-ca": ca.home,
            "tokens.pem": keys.public(keys.ec),
        }
        for name, target in files.items():
            (directory / name).symlink_to(target)
        for car in CARS:
            command = [naru_binary(), "passwd", directory / "passwords", car]
            subprocess.run(command, input=car, text=True, check=True, capture_output=True)

    def localize(self, text):
        text = re.sub(r"(?m)^listener .*", "listener auto 127.0.0.1", text)
        text = re.sub(r"(?m)^trusted_proxy .*", "trusted_proxy 127.0.0.1", text)
        text = re.sub(r"(?m)^(jwt_jwks_url) .*", rf"\1 {self.provider.url}", text)
        text = re.sub(r"(?m)^(\w+_http_url) .*", rf"\1 {self.service.url}", text)
        # The harness allows anonymous clients unless the text has the option's name.
        return text.replace("/etc/naru", str(self.etc)) + "# allow_anonymous is not changed.\n"

    def dial(self, port, listener, certificate=None, name=""):
        stream = socket.create_connection(("127.0.0.1", port), timeout=WAIT)
        if "enable_proxy_protocol" in listener:
            stream.sendall(proxy_header(name=name.encode()) if "trusted_proxy" in listener
                           else PROXY_HEADER)
        if "certfile" in listener:
            context = self.ca.authority.context(certificate)
            stream = context.wrap_socket(stream, server_hostname="localhost")
        if origin := re.search(r"websockets_origin (.*)", listener):
            stream = Websocket(stream, Origin=origin[1])
        elif "protocol websockets" in listener:
            stream = Websocket(stream)
        self.ca.clients.append(Client(0, stream=stream))
        return self.ca.clients[-1]

    def log_in(self, broker, port, listener, car):
        """Connects with the car's credential, and asks for the client id car-1."""
        certificate = (
            self.ca.issue(broker, car) if "device-ca" in listener else self.certificates[car]
        )
        claims = {"iss": ISSUER, "aud": "mqtt", "naru_role": None}
        password = self.signer.token(car, **claims) if "jwt_" in listener else car
        client = self.dial(port, listener, certificate, car)
        client.connect("car-1", username=car, password=password, **keep(client.version))
        return client


@pytest.fixture(scope="module")
def site(tmp_path_factory, ca):
    with running_provider() as provider, contextlib.closing(AccessService()) as service:
        yield Site(tmp_path_factory.mktemp("etc"), ca, provider, service)


def acl_of(page, text):
    if page == "definitions.md":
        return ""
    if "mount_point" in text:
        return re.search(r"`(pattern .*?)`", (GUIDE / page).read_text())[1]
    return "".join(blocks(page, "acl") + blocks("security.md", "acl"))


def try_impersonation(site, broker, port, listener):
    path = f"/v1/devices/car-1/commands/c{port}"
    topic = f"vehicles/car-1/commands/c{port}"
    command = {"name": "unlock", "id": f"c{port}"}
    assert broker.api("POST", "/v1/devices/car-1/commands", command)[0] == 201
    other = site.log_in(broker, port, listener, "car-2")
    other.subscribe("#", 1)
    for foreign in (
        f"{topic}/reply",
        "vehicles/car-1/telemetry",
        "$state/car-1/update",
        "$aws/things/car-1/shadow/update",
        "application/a/device/70b3d57ed0000001/event/up",
    ):
        assert other.publish(foreign, '{"state": "succeeded"}', 1).code == NOT_AUTHORIZED, foreign
    assert broker.get(path)["state"] == "queued"

    car = site.log_in(broker, port, listener, "car-1")
    assert car.publish("vehicles/car-1/telemetry", "{}", 1).code < 0x80
    if "mount_point" not in listener:  # Commands are outside it.
        car.subscribe(topic, 1)
        assert car.take().topic == topic
    other.publish("vehicles/car-2/end", "end", 1)
    assert other.take_until(b"end") == []
    other.disconnect()
    car.disconnect()


@pytest.mark.parametrize(("page", "text"), examples())
def test_one_car_cannot_act_as_another(site, start_broker, page, text):
    (site.etc / "acl").write_text(acl_of(page, text))
    broker = start_broker(site.localize(text))
    for line in re.findall(r"^naru (acl set .*)", "".join(blocks(page, "sh")), re.M):
        naru(broker, *shlex.split(line))
    listeners = re.split(r"(?m)^listener ", text)[1:]
    for listener, (_, port) in zip(listeners, broker.listeners, strict=True):
        if "protocol http_" in listener:
            continue
        try_impersonation(site, broker, port, listener)
        if "jwt_audience naru" in text:
            staff = site.signer.token("car-1", iss=ISSUER, naru_role=None)
            site.dial(port, listener).connect("car-1", 0x86, username="car-1", password=staff)
    assert "notice: listener" not in broker.log()


@pytest.mark.parametrize(
    ("lines", "remedy"),
    [
        (
            "password_file /etc/naru/passwords\nacl_file /etc/naru/acl",
            "set 'clientid_from username'",
        ),
        ("password_file /etc/naru/passwords\nclientid_from username", "set acl_file"),
        ("jwt_key_file /etc/naru/tokens.pem\nlistener 8080\nprotocol http_api", "set per_listener"),
    ],
)
def test_check_and_start_name_the_remedy(site, start_broker, lines, remedy):
    (site.etc / "acl").write_text("")
    broker = start_broker(site.localize(f"listener 1883\n{lines}\n"))
    assert remedy in broker.log() and remedy in check(broker.config_file)


@pytest.mark.parametrize(("address", "is_named"), [("", True), ("127.0.0.1", False)])
def test_check_names_an_anonymous_listener_on_the_network(tmp_path, address, is_named):
    (tmp_path / "a.conf").write_text(f"allow_anonymous true\nlistener auto {address}\n")
    assert ("can act as any device" in check(tmp_path / "a.conf")) == is_named


def check(file):
    command = [narud_binary(), "--check", "-c", file]
    return subprocess.run(
        command, cwd=file.parent, capture_output=True, text=True, check=True
    ).stderr
