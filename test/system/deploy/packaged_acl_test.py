"""The shipped configurations keep each device to itself, with the ACL of deploy/container."""

import re
import shlex
import subprocess

import pytest

from cluster_actions import naru
from command_devices import await_command, reply, send_command, take_commands
from narud_server import ROOT, naru_binary, wait_until

DEPLOY = ROOT / "deploy"
ACL = DEPLOY / "container/acl"
NOT_AUTHORIZED = 0x87
USERS = ("car1", "car2", "backend")
OWN_TOPICS = (
    "vehicles/{}/telemetry",
    "$state/{}/get",
    "$firmware/{}/request",
    "$gateway/{}/detach",
    "$aws/things/{}/shadow/get",
)


def access_lines(text):
    return re.findall(r"(?m)^#?((?:listener|clientid_from|password_file|acl_file) .*)", text)


def shipped_listeners():
    yield pytest.param(
        (DEPLOY / "container/naru.conf").read_text().split("listener 8080")[0], id="image"
    )
    for paragraph in (DEPLOY / "deb/naru.conf").read_text().split("\n\n"):
        if "#listener" in paragraph and "http_api" not in paragraph:
            yield pytest.param(paragraph, id=f"package-{access_lines(paragraph)[0].split()[1]}")


@pytest.fixture(scope="module")
def passwords(tmp_path_factory):
    file = tmp_path_factory.mktemp("etc") / "passwords"
    for user in USERS:
        subprocess.run([naru_binary(), "passwd", file, user], input=user, text=True, check=True)
    return file


@pytest.fixture
def start(start_broker, passwords):
    def started(text):
        text = "\n".join(access_lines(text)).replace("/etc/naru/acl", str(ACL))
        text = re.sub(r"listener \d+", "listener auto 127.0.0.1", text)
        return start_broker(text.replace("/etc/naru/passwords", str(passwords)))

    return started


@pytest.mark.parametrize("text", list(shipped_listeners()))
def test_a_user_acts_only_as_its_own_device(start, join, text):
    broker = start(text)
    car2 = take_commands(join(broker, client_id="car2", username="car2", password="car2"))
    car1 = join(broker, client_id="car2", username="car1", password="car1")
    assert car1.subscribe("vehicles/car2/#") == NOT_AUTHORIZED
    for topic in OWN_TOPICS:
        assert car1.publish(topic.format("car2"), "{}", 1).code == NOT_AUTHORIZED, topic
        assert car1.publish(topic.format("car1"), "{}", 1).code != NOT_AUTHORIZED, topic
    send_command(broker, "car2", "c1")
    reply(car2, car2.take(), "succeeded")
    await_command(broker, "car2", "c1", "succeeded")


def test_the_status_names_a_backend_until_it_has_its_entry(start, join):
    broker = start(next(shipped_listeners()).values[0])
    backend = join(broker, username="backend", password="backend")
    backend.subscribe("vehicles/+/telemetry", 1)
    car = join(broker, username="car1", password="car1")
    car.publish("vehicles/car1/telemetry", "denied", 1)
    [warning] = wait_until(lambda: broker.status()["warnings"])
    assert "'backend' (read 'vehicles/car1/telemetry')" in warning and "naru acl set" in warning

    step = re.search(r"naru (acl set .*)", ACL.read_text())[1]
    for page in "security.md", "containers.md", "kubernetes.md":
        assert step in (DEPLOY / "guide" / page).read_text()
    naru(broker, *shlex.split(step))
    assert broker.status()["warnings"] == []
    backend = join(broker, username="backend", password="backend")
    backend.subscribe("vehicles/+/telemetry", 1)
    car.publish("vehicles/car1/telemetry", "granted", 1)
    assert backend.take().payload == b"granted"


def test_the_guide_shows_the_packaged_rules():
    rules = "".join(re.findall(r"(?m)^pattern .*\n", ACL.read_text()))
    assert rules in (DEPLOY / "guide/security.md").read_text()


@pytest.mark.parametrize(
    "file",
    sorted(DEPLOY.glob("examples/*/*.conf")),
    ids=lambda file: f"{file.parent.name}-{file.stem}",
)
def test_an_example_listens_on_loopback_or_has_certificates_and_an_acl(file):
    text = file.read_text()
    if re.search(r"(?m)^listener \d+$", text):
        assert "\nrequire_certificate true\n" in text and "\nacl_file " in text
