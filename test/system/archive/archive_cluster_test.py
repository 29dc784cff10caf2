"""From the archive to a replicated cluster that outlives its first machine, as the guide says."""

import contextlib
import json
import os
import pathlib
import subprocess
import urllib.parse

import pytest
from command_devices import await_command, reply
from firmware_fleet import UpdatingCar, fetch, image_of
from narud_network import Network
from narud_server import START_SECONDS, Server, wait_until
from raw_mqtt import Client
from replicated_cluster import await_settled, pin_leaders

INSTALL = """
set -eu
cd /naru-test
tar -xf naru-*.tar.gz --strip-components=1
./install.sh
"""
# The listeners of firmware.md. The test takes the place of the proxy that terminates TLS.
CONFIGURE = """
echo secret | naru passwd /etc/naru/passwords car1
chgrp naru /etc/naru/passwords
chmod 640 /etc/naru/passwords
cat > /etc/naru/conf.d/site.conf << END
firmware_url https://broker.example:8443

listener 1883
clientid_from username
password_file /etc/naru/passwords
acl_file /etc/naru/acl

listener 8443
protocol http_firmware
END
"""
# Stands in for systemd: it runs the unit's command with the unit's user and umask.
START = """
unit() { sed -n "s/^$1=//p" /usr/local/lib/systemd/system/naru.service; }
cd /
umask $(unit UMask)
exec setpriv --reuid $(unit User) --regid $(unit Group) --init-groups $(unit ExecStart)
"""
DESCRIPTION = json.dumps(
    {
        "streams": {"speeding": {"retention": "7d"}},
        "rules": {
            "speeding": {"from": "vehicles/+/telemetry", "where": "speed > 130", "to": "speeding"}
        },
    }
)


class ArchiveMachine(Server):
    """A copy of this machine that installs the archive. Its disk is deleted when narud ends."""

    def __init__(self, network, number, in_overlay, archive):
        super().__init__()
        self.host = network.address(number)
        self.script = self.directory / "boot.sh"
        self.prefix = ["ip", "netns", "exec", network.machines[number - 1], "unshare", "--mount"]
        self.boot = in_overlay(self.data, "/", self.script, archive)

    def _command(self):
        return self.boot

    def install(self, configure=""):
        self.script.write_text(INSTALL + configure + START)
        self.launch()
        self.root = pathlib.Path(f"/proc/{self.process.pid}/root")
        self.api_socket = str(self.root / "run/naru/naru.sock")

    def has_started(self):
        self.check_alive()
        return "notice started" in self.log()

    def naru(self, *words, stdin=""):
        """Runs the installed naru on the machine as root, and returns its output."""
        enter = ["nsenter", f"--target={self.process.pid}", "--mount", "--net", "--root", "--wd"]
        done = subprocess.run(
            [*enter, "naru", *words],
            env={"PATH": "/usr/local/bin:/usr/bin:/bin"},
            input=stdin,
            capture_output=True,
            text=True,
            timeout=150,
            check=False,
        )
        assert done.returncode == 0, done
        return done.stdout


@pytest.fixture
def stack():
    with contextlib.ExitStack() as exits:
        yield exits


@pytest.fixture
def network(stack):
    """Three machines. The test's own connections come from their switch."""
    made = stack.enter_context(contextlib.closing(Network(3)))
    with open("/proc/thread-self/ns/net") as own, open(f"/run/netns/{made.switch}") as switch:
        os.setns(switch, os.CLONE_NEWNET)
        yield made
        os.setns(own, os.CLONE_NEWNET)


@pytest.fixture
def machines(in_overlay, archive, network, stack, servers):
    for number in 1, 2, 3:
        machine = ArchiveMachine(network, number, in_overlay, archive)
        servers.append(stack.enter_context(contextlib.closing(machine)))
        machine.install(CONFIGURE if number == 1 else "")
    wait_until(lambda: all(each.has_started() for each in servers), START_SECONDS, "the starts")
    return servers


def connect_car(stack, machine):
    client = stack.enter_context(contextlib.closing(Client(1883, host=machine.host)))
    client.client_id = "car1"
    client.connect("car1", username="car1", password="secret")
    return UpdatingCar(client)


def await_speeds(machine, stream, expected):
    def speeds():
        return [json.loads(record["payload"])["speed"] for record in machine.records(stream)]

    wait_until(lambda: speeds() == expected, 30, f"the speeds {expected} in {stream}")


@pytest.mark.native
def test_a_cluster_from_the_archive_outlives_its_first_machine(machines, stack):
    first, second, third = machines
    connect_car(stack, first).report(speed=50)

    token = first.naru("cluster", "create")
    second.naru("cluster", "join", stdin=token)
    third.naru("cluster", "join", stdin=token)
    await_settled(machines)
    assert {len(each["replicas"]) for each in third.get("/v1/lanes")["lanes"]} == {3}
    for machine in machines:
        assert (machine.root / "etc/naru/cluster.key").stat().st_mode & 0o777 == 0o640

    applied = first.naru("apply", "-f", "-", stdin=DESCRIPTION)
    assert applied.splitlines() == ["stream/speeding created", "rule/speeding created"]
    image = image_of("1.4.2")
    (first.root / "naru-test/image").write_bytes(image)
    first.naru("firmware", "add", "/naru-test/image", "--name", "gateway", "--version", "1.4.2")
    connect_car(stack, first).report(speed=140)

    first.kill9()  # This also deletes its disk, with /etc/naru and /var/lib/naru.
    pin_leaders([second, third])

    assert third.naru("diff", "-f", "-", stdin=DESCRIPTION) == ""
    car = connect_car(stack, second)
    car.report(speed=150)
    await_speeds(third, "telemetry", [50, 140, 150])
    await_speeds(third, "speeding", [140, 150])

    third.naru("cmd", "send", "car1", "unlock", "--id", "open")
    command = car.client.take(30)
    assert json.loads(command.payload)["name"] == "unlock"
    reply(car.client, command, "succeeded")
    await_command(third, "car1", "open", "succeeded")

    third.naru("firmware", "rollout", "gateway", "1.4.2", "--id", "gw-142", "--match", "car1")
    car.accept()
    path = urllib.parse.urlsplit(car.ask("download")["url"]).path
    for machine in second, third:
        status, _, content = fetch(f"http://{machine.host}:8443{path}")
        assert (status, content) == (200, image)
