"""The pages on the migration, the relay, the car and authentication work in the usual orders.

After each page, what the earlier pages have set up must still work.
"""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess

import pytest
from guide_steps import COLUMN_WIDTHS, OPEN_COMMAND_STATES, check_output, step_blocks
from mobile_link import MobileLink
from mosquitto_server import Mosquitto
from narud_server import ROOT, naru_binary, narud_binary, wait_until
from ports import free_port
from raw_mqtt import V311, Client

# Stands in for the Pi's users and systemd. A service holds its lock for as long as it runs. The
# user naru is this user, without root's right to read every file.
SYSTEM = """
chgrp() { :; }; chown() { :; }; adduser() { :; }
sudo() {
  if [ "$1" != -u ]; then "$@"
  elif [ $UID != 0 ]; then "${@:3}"
  else setpriv --inh-caps -all --bounding-set -dac_override,-dac_read_search "${@:3}"; fi
}
launch() { (exec 9> $1.lock; flock 9; echo $BASHPID > $1.pid; exec "${@:2}" &>> $1.log) & }
systemctl() {
  local unit=${!#}
  if [ -e $unit.pid ]; then kill $(< $unit.pid); rm $unit.pid; flock $unit.lock true; fi
  case "$1 $unit" in
    *start\\ naru)
      narud --check -c etc/naru/naru.conf &> check.log || { cat check.log; return 1; }
      launch naru narud -c etc/naru/naru.conf
      until naru health &> /dev/null; do sleep 0.1; done ;;
    start\\ mosquitto)
      launch mosquitto /usr/sbin/mosquitto -c etc/mosquitto/mosquitto.conf
      until grep -s ' running$' var/log/mosquitto/mosquitto.log; do sleep 0.1; done ;;
    enable\\ naru-agent) launch $unit usr/bin/naru-agent run --config etc/naru-agent/agent.toml ;;
  esac
}
"""
PACKAGED = (ROOT / "deploy/deb/naru.conf").read_text()


def blocks(page, language):
    return re.findall(rf"(?s)```{language}\n(.*?)```", (ROOT / "deploy/guide" / page).read_text())


def kill_group(process):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


class Pi:
    """A directory that stands for the root of a Pi on which Naru is installed."""

    def __init__(self, root, cleanup):
        self.root, self.cleanup, self.port = root, cleanup, free_port()
        self.passwords = "/etc/naru/passwords"
        self.has_listener = False  # Set by the first page that opens port 1883.
        for folder in "etc/naru/conf.d", "var/lib/naru", "run/naru":
            (root / folder).mkdir(parents=True)
        self.append("/etc/naru/naru.conf", PACKAGED)

    def local(self, text):
        text = text.replace("/etc/naru/passwords", self.passwords)
        text = re.sub(r"(?<![\w.])/(etc|var|run)/", rf"{self.root}\g<0>", text)
        text = text.replace("listener 1883", f"listener {self.port} 127.0.0.1")
        text = text.replace("pi.local", f"127.0.0.1 -p {self.port}")
        return text.replace("pinctrl", f"{self.root}/pinctrl")

    def append(self, path, text):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("a") as out:
            out.write(self.local(text))

    def run(self, words):
        """Returns the output. What the program has started runs until the test ends."""
        folders = [str(pathlib.Path(f).resolve().parent) for f in (narud_binary(), naru_binary())]
        environment = {
            "PATH": os.pathsep.join([*folders, os.environ["PATH"]]),
            "NARU_BIN": folders[0],
            "NARU_SOCKET": "run/naru/naru.sock",
        }
        log = self.root / "output"
        with log.open("w") as out:
            files = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": out}
            process = subprocess.Popen(
                words, cwd=self.root, env=environment, start_new_session=True, **files
            )
        self.cleanup.callback(kill_group, process)
        assert process.wait(140) == 0, log.read_text()
        return log.read_text()

    def shell(self, script, flags="-ec"):
        return self.run(["bash", flags, SYSTEM + self.local(script)])

    def log_in(self, user, password, client_id=None):
        client = self.cleanup.enter_context(contextlib.closing(Client(self.port, V311)))
        client.connect(client_id or user, username=user, password=password)
        return client


@pytest.fixture
def pi(tmp_path_factory):
    with contextlib.ExitStack() as cleanup:
        yield Pi(tmp_path_factory.mktemp("pi"), cleanup)


def start_mosquitto(pi):
    """Starts Debian's configuration, with one user for all plugs and a retained message."""
    debian = ROOT / "test/system/interop/mosquitto_configs/debian_default.conf"
    pi.append("/etc/mosquitto/mosquitto.conf", debian.read_text())
    home = "user root\nlistener 1883\npassword_file /etc/mosquitto/passwd\n"
    pi.append("/etc/mosquitto/conf.d/home.conf", home)
    pi.shell("""mkdir -p /var/lib/mosquitto /var/log/mosquitto /run/mosquitto
        mosquitto_passwd -c -b /etc/mosquitto/passwd plugs secret
        systemctl start mosquitto""")
    pi.log_in("plugs", "secret").publish("stat/plug1/POWER", "ON", 1, retain=True)


# Each of the next four functions follows a page, and returns a check of what the page promises.


def migration(pi, _start_broker):
    start_mosquitto(pi)
    pi.shell("".join(blocks("from-mosquitto.md", "sh")[:2]))
    pi.passwords, pi.has_listener = "/etc/mosquitto/passwd", True

    def check():
        plugs = [pi.log_in("plugs", "secret", name) for name in ("plug1", "plug2")]
        for plug in plugs:
            plug.subscribe("stat/#", 1)
            assert plug.take().payload == b"ON"
        plugs[0].publish("vehicles/plug1/telemetry", '{"watts": 4711}', 1)
        assert "4711" in pi.shell("naru devices state plug1")
        assert "4711" in pi.shell("naru stream tail telemetry")
        assert "\nprofile pi" in pi.shell("narud --dump -c /etc/naru/naru.conf")

    return check


def relay(pi, _start_broker):
    package = subprocess.check_output([ROOT / "deploy/agent/build.sh", pi.root], text=True)
    subprocess.run(["dpkg-deb", "-x", package.strip(), pi.root], check=True)
    settings = f'brokers = ["127.0.0.1:{pi.port}"]\nstore = "db"\nsocket = "in"\n'
    pi.append("/etc/naru-agent/agent.toml", settings + 'commands = "etc/naru-agent/commands"\n')
    pins = pi.root / "pins"
    pi.append("/pinctrl", f'#!/bin/sh\necho "$@" > {pins}\n')
    (pi.root / "pinctrl").chmod(0o755)
    page = (ROOT / "deploy/guide/pi-relay.md").read_text()
    # Each check sends a reading. naru prints a notice if the agent has not connected yet.
    varying = {r"version \d+": "version COUNT", r"(?m)^naru: .*\n": ""}
    varying = COLUMN_WIDTHS | OPEN_COMMAND_STATES | varying

    def follow(*steps):
        for step in steps:
            printed = pi.shell(step_blocks(page, step, "sh"))
            check_output(printed, pi.local(step_blocks(page, step, "text")), varying)

    if not pi.has_listener:
        follow(4)
    follow(5, 6)
    pi.has_listener = True

    def check():
        viewer = pi.log_in("viewer", "secret3")
        viewer.subscribe("vehicles/+/telemetry", 1)
        pins.write_text("")
        follow(7, 8)
        assert pins.read_text() == "set 17 op dh\n"
        assert viewer.take().topic == "vehicles/sensor1/telemetry"

    return check


def authentication(pi, _start_broker):
    pi.append("/etc/naru/acl", blocks("security.md", "acl")[0])
    if not pi.has_listener:
        pi.append("/etc/naru/conf.d/mqtt.conf", blocks("security.md", "conf")[0])
    pi.shell(blocks("security.md", "sh")[0] + "systemctl restart naru")
    pi.has_listener = True

    def check():
        backend = pi.log_in("backend", "secret")
        backend.subscribe("vehicles/car1/#", 1)
        pi.log_in("car1", "secret").publish("vehicles/car1/telemetry", "{}", 1)
        assert backend.take().payload == b"{}"

    return check


def car_lines(port):
    """Returns the page's configuration for a centre on that port, without TLS."""
    address = f"address 127.0.0.1:{port}\nrestart_timeout 1"
    return re.sub(r"address .*\nbridge_cafile .*", address, blocks("pi-in-a-car.md", "conf")[0])


def car(pi, start_broker):
    pi.append("/centre.acl", blocks("pi-in-a-car.md", "acl")[0])
    centre = start_broker(f"acl_file {pi.root}/centre.acl")
    link = pi.cleanup.enter_context(contextlib.closing(MobileLink(centre.port)))
    pi.append("/etc/naru/conf.d/car.conf", car_lines(link.port))
    pi.shell("echo secret | naru passwd /etc/naru/passwords car1-door; systemctl restart naru")

    def arrived():
        records = centre.records("telemetry", "from=earliest&key=car1-door")
        return {json.loads(each["payload"])["n"] for each in records}

    def is_bridged():
        return json.loads(pi.shell("naru --json status || true"))["bridges"][0]["connected"]

    def check():
        door = pi.log_in("car1-door", "secret")
        wait_until(is_bridged, 60, "the bridge")
        link.uplink.clear()  # The Pi has not noticed this outage yet.
        door.publish("vehicles/car1-door/telemetry", '{"n": 1}', qos=0)
        door.ping()
        link.cut()
        wait_until(lambda: not is_bridged(), 60, "the outage")
        door.publish("vehicles/car1-door/telemetry", '{"n": 2}', qos=0)
        door.ping()
        link.uplink.set()
        wait_until(lambda: arrived() == {1, 2}, 60, "the QoS 0 reports")
        door.subscribe("vehicles/car1-door/commands/+", 1)
        pi.shell(f"naru --socket {centre.api_socket} cmd send car1-door unlock")
        assert json.loads(door.take(60).payload)["name"] == "unlock"

    return check


@pytest.mark.unsanitized
@pytest.mark.parametrize(
    "pages",
    [
        (relay, authentication, car),
        (authentication, relay),
        (migration, relay, authentication, car),
    ],
    ids=lambda pages: "-".join(page.__name__ for page in pages),
)
def test_the_pages_work_one_after_another(pi, start_broker, pages):
    checks = []
    for page in pages:
        checks.append(page(pi, start_broker))
        for check in checks:
            check()


@pytest.mark.unsanitized
def test_mosquitto_keeps_running_until_naru_can_read_its_files(pi):
    start_mosquitto(pi)
    steps, passwords = blocks("from-mosquitto.md", "sh")[0], pi.root / "etc/mosquitto/passwd"
    passwords.chmod(0)  # As mode 600 is for another user than the owner.
    assert "Permission denied" in pi.shell(steps + "true", "-c")
    pi.log_in("plugs", "secret").ping()
    assert (pi.root / "etc/naru/naru.conf").read_text() == pi.local(PACKAGED)
    passwords.chmod(0o640)
    pi.shell(steps)
    assert not (pi.root / "mosquitto.pid").exists()
    pi.log_in("plugs", "secret").ping()


@pytest.mark.unsanitized
@pytest.mark.parametrize("command", ["narud --check -c", "naru config check"])
def test_a_file_in_conf_d_that_is_not_read_gets_a_warning(pi, command):
    check = f"{command} /etc/naru/naru.conf"
    pi.append("/etc/naru/conf.d/pi.conf", "profile pi\n")
    assert "warning" not in pi.shell(check)
    output = pi.shell(f"sed -i /^include_dir/d /etc/naru/naru.conf; {check}")
    assert re.search(r"pi\.conf\b.*not read; add 'include_dir \S+/etc/naru/conf\.d'", output)


@pytest.mark.unsanitized
def test_the_advice_on_client_ids_names_the_effect_on_a_shared_user(pi):
    start_mosquitto(pi)
    output = pi.shell("narud --check -c /etc/mosquitto/mosquitto.conf")
    assert re.search("own user first.*'clientid_from username'.*disconnect each other", output)


def test_the_log_names_the_remedy_for_the_commands_of_mosquitto(start_broker, join):
    topic = "vehicles/car1-door/commands/c1"
    with contextlib.closing(Mosquitto()) as centre:
        join(centre.start()).publish(topic, "unlock", 1, retain=True)
        pi = start_broker("", car_lines(centre.port))
        wait_until(lambda: "set 'commands false'" in pi.log(), 60, "the remedy")
        pi.settings = "commands false"
        door = join(pi.restart())
        door.subscribe(topic, 1)
        join(centre).publish(topic, "lock", 1)
        door.take_until(b"lock", 60)


@pytest.mark.unsanitized
def test_a_pi_in_a_car(pi):
    ports = [str(free_port()) for _ in range(7)]
    output = pi.run([ROOT / "deploy/examples/car/run.sh", *ports])
    assert re.search(r"succeeded.*gateway\s+car1\n", output, re.DOTALL)
