"""The documentation's examples work, each page is listed, and api.md has every endpoint.

Examples are fenced blocks: `sh` for shell commands, `conf` for a complete configuration of narud.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess

import pytest

from narud_server import ROOT, naru_binary, narud_binary
from raw_mqtt import V311

GUIDE = ROOT / "deploy" / "guide"
EXAMPLES = ROOT / "deploy" / "examples"
GENERATED = {"command-line.md", "configuration.md", "metrics.md"}
USER_PAGES = [ROOT / "README.md", *sorted(EXAMPLES.rglob("*.md")),
              *(page for page in sorted(GUIDE.glob("*.md")) if page.name not in GENERATED)]
LANGUAGES = {"acl", "conf", "csv", "diagram", "ini", "json", "mermaid", "proto", "python", "sh",
             "sql", "text", "yaml"}
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SCRIPT = re.compile(r"(deploy|test)/\S+\.sh\b")


def name_of(page):
    return str(page.relative_to(ROOT))


def blocks(page, language):
    return [text for kind, text in FENCE.findall(page.read_text()) if kind == language]


def block_with(page, language, word):
    return next(text for text in blocks(GUIDE / page, language) if word in text)


def prose(page):
    return FENCE.sub("", page.read_text())


def shell(script, directory):
    """Runs script with naru and narud on the PATH, and returns its output. Any failure fails."""
    programs = os.pathsep.join(str(pathlib.Path(binary).resolve().parent)
                               for binary in (naru_binary(), narud_binary()))
    environment = {**os.environ, "PATH": programs + os.pathsep + os.environ["PATH"]}
    environment.pop("NARU_SOCKET", None)
    with subprocess.Popen(["bash", "-e", "-o", "pipefail", "-c", script], cwd=directory,
                          env=environment, text=True, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          start_new_session=True) as process:
        try:
            output = process.communicate(timeout=120)[0]
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    assert process.returncode == 0, f"{script}\n{output}"
    return output


def link_socket(broker, directory):
    """Puts the broker's control socket where naru looks first."""
    (directory / "var").mkdir()
    (directory / "var" / "naru.sock").symlink_to(broker.api_socket)


# Shell examples


def test_readme_scripts_exist_and_accept_their_flags():
    """They install and build, so other stages of the gate run them."""
    lines = [line for text in blocks(ROOT / "README.md", "sh") for line in text.splitlines()]
    commands = [shlex.split(line, comments=True) for line in lines if SCRIPT.match(line)]
    assert commands
    for script, *arguments in commands:
        usage = subprocess.run([ROOT / script, "--help"], text=True, timeout=120, check=False,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
        assert script in usage
        for flag in arguments:
            assert not flag.startswith("-") or flag in usage, f"{script} {flag}"


@pytest.mark.parametrize("path", [[], ["missing.csv"]])
def test_demo_refuses_missing_recordings_before_it_builds(path, tmp_path):
    done = subprocess.run([ROOT / "deploy" / "run.sh", "--recordings", *path], cwd=tmp_path,
                          text=True, capture_output=True, timeout=120, check=False)
    assert (done.returncode, done.stdout) == (1, "")
    assert "--recordings needs" in done.stderr


def test_readme_commands_work(own_broker, tmp_path):
    """Against the state that deploy/run.sh leaves: a default broker and a fleet."""
    script = blocks(ROOT / "README.md", "sh")[1]  # The others build and install.
    link_socket(own_broker, tmp_path)
    fleet = subprocess.Popen([naru_binary(), "fleet", "--vehicles", "1", "-p",
                              str(own_broker.port)], stdout=subprocess.DEVNULL)
    try:
        output = shell(script.replace("1883", str(own_broker.port)), tmp_path)
    finally:
        fleet.kill()
        fleet.wait()
    assert '{"speed": 48}' in output
    assert "succeeded" in output
    assert "green" in output


def test_command_walkthrough_works(own_broker, tmp_path):
    link_socket(own_broker, tmp_path)
    script = "".join(blocks(GUIDE / "commands.md", "sh"))
    script = script.replace("-W 2", "-W 2 || [ $? = 27 ]")  # The status after that timeout.
    script = "naru cmd send car1 a --id first\nnaru cmd send car1 b --id second\n" + script
    output = shell(re.sub(r"mosquitto_[ps]ub", rf"\g<0> -p {own_broker.port}", script), tmp_path)
    assert re.findall(r"commands/(\w+) \{", output) == ["first", "second", "c1"]
    assert own_broker.get("/v1/devices/car1/commands/c1")["state"] == "succeeded"


def test_mapping_walkthrough_works(start_broker, join, tmp_path):
    broker = start_broker(block_with("mappings.md", "conf", "mapping plugs"))
    link_socket(broker, tmp_path)
    script = "".join(blocks(GUIDE / "mappings.md", "sh"))
    output = shell(re.sub(r"mosquitto_[ps]ub", rf"\g<0> -p {broker.port}", script), tmp_path)
    assert "cmnd/plug1/POWER ON" in output
    assert broker.get("/v1/devices/plug1/commands/c1")["state"] == "succeeded"
    lamp = join(broker, V311, "lamp1")
    lamp.subscribe("cmnd/lamp1/#")
    message = lamp.take()
    assert (message.topic, message.payload) == ("cmnd/lamp1/Dimmer", b"40")


def test_mqtt_command_walkthrough_works(start_broker, join, tmp_path):
    page = "mqtt-commands.md"
    shell("for user in backend car1; do echo secret | naru passwd passwords $user; done", tmp_path)
    (tmp_path / "acl").write_text(block_with(page, "acl", "replies")
                                  + "pattern readwrite vehicles/%u/#\n")
    settings = block_with(page, "conf", "command_grant").replace("/etc/naru", str(tmp_path))
    broker = start_broker(settings.replace("1883", "auto 127.0.0.1"))
    car = join(broker, V311, "car1", username="car1", password="secret")
    car.subscribe("vehicles/car1/commands/+", 1)

    def run(script):
        return shell(re.sub(r"mosquitto_\w+", rf"\g<0> -p {broker.port}", script), tmp_path)

    request = block_with(page, "sh", "mosquitto_rr")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        printed = pool.submit(run, request)
        car.publish(car.take(60).topic + "/reply", '{"state": "succeeded", "result": "open"}', 1)
        result = json.loads(printed.result())
    shown = json.loads(block_with(page, "json", "succeeded"))
    assert result == shown | {varying: result[varying] for varying in ("id", "at", "version")}
    assert run(request.replace("unlock", "honk")) == block_with(page, "json", "refused")
    run(block_with(page, "sh", "rental-42") * 2)
    commands = broker.get("/v1/devices/car1/commands")["commands"]
    assert [each.get("chosen_id") for each in commands if each["name"] == "lock"] == ["rental-42"]


def test_binary_frame_example_gives_its_state(tmp_path):
    (tmp_path / "frames.conf").write_text(block_with("trackers.md", "conf", "payload raw"))
    output = shell(block_with("trackers.md", "sh", "frame.bin"), tmp_path)
    assert block_with("trackers.md", "json", '"locked":true').strip() in output


def test_tls_walkthrough_works(etc, start_broker):
    listener = block_with("tls.md", "conf", "require_certificate")
    broker = start_broker(listener.replace("8883", "auto 127.0.0.1").replace("/etc/naru", str(etc)))
    publish = block_with("tls.md", "sh", "naru pub")
    shell(publish.replace("8883", str(broker.port)), etc)
    assert broker.counter("publishes_in") == 1


def test_device_ca_walkthrough_works(etc, start_broker, tmp_path):
    listener = block_with("provisioning.md", "conf", "device_ca")
    broker = start_broker(listener.replace("8883", "auto 127.0.0.1").replace("/etc/naru", str(etc)))
    link_socket(broker, tmp_path)
    (tmp_path / "ca.crt").symlink_to(etc / "ca.crt")
    script = block_with("provisioning.md", "sh", "naru pub")
    assert "valid" in shell(script.replace("8883", str(broker.port)), tmp_path)
    assert len(broker.records("telemetry")) == 1


# Configuration examples


@pytest.fixture(scope="module")
def etc(tmp_path_factory):
    """Stands in for /etc/naru. Its files are made as the guide says."""
    directory = tmp_path_factory.mktemp("etc")
    script = block_with("tls.md", "sh", "openssl req")
    script += "".join(blocks(GUIDE / "security.md", "sh"))
    script += block_with("cluster.md", "sh", "openssl rand").splitlines()[0]
    script += "\n" + block_with("backup.md", "sh", "openssl rand").splitlines()[0]
    script += "\n" + block_with("provisioning.md", "sh", "ca init").splitlines()[0]
    shell("umask 077\n" + script.replace("/etc/naru", str(directory)), directory)
    (directory / "acl").write_text(blocks(GUIDE / "security.md", "acl")[0]
                                   + blocks(GUIDE / "authorization.md", "acl")[0])
    (directory / "vehicles.csv").write_text(blocks(GUIDE / "rules.md", "csv")[0])
    (directory / "car.proto").write_text(blocks(GUIDE / "payloads.md", "proto")[0])
    (directory / "depot.geojson").write_text(blocks(GUIDE / "zones.md", "json")[0])
    third_party = {"AmazonRootCA1.pem": "ca.crt", "kafka-ca.crt": "ca.crt",
                   "thing.crt": "car1.crt", "thing.key": "car1.key"}
    for name, substitute in third_party.items():
        (directory / name).symlink_to(substitute)
    return directory


def configurations():
    for page in USER_PAGES:
        for number, text in enumerate(blocks(page, "conf"), 1):
            yield pytest.param(text, id=f"{page.name}-{number}")
    for file in sorted(EXAMPLES.glob("*/*.conf")):
        yield pytest.param(file.read_text(), id=f"{file.parent.name}-{file.name}")


@pytest.mark.parametrize("text", configurations())
def test_configuration_passes_check(text, etc, tmp_path):
    text = re.sub(r"/(var/lib|run)/naru", str(tmp_path), text.replace("/etc/naru", str(etc)))
    (tmp_path / "example.conf").write_text(text)
    for file in EXAMPLES.glob("trackers/fleetwise.*"):  # Its configuration has relative paths.
        (tmp_path / file.name).symlink_to(file)
    shell(f"{shlex.quote(os.path.abspath(narud_binary()))} --check -c example.conf", tmp_path)


@pytest.mark.parametrize("page", USER_PAGES, ids=name_of)
def test_every_example_names_its_language(page):
    """An indented or unlabelled configuration would escape the check above."""
    assert {kind for kind, _ in FENCE.findall(page.read_text())} <= LANGUAGES
    assert not re.findall(r"^ {4}.*|^ *```.*", prose(page), re.MULTILINE)


# References. tools/check_markdown.py checks that links resolve.


def test_table_of_contents_has_every_guide_page():
    listed = set(re.findall(r"\]\(([\w-]+\.md)", prose(GUIDE / "README.md")))
    assert listed == {page.name for page in GUIDE.glob("*.md")} - {"README.md"}


def test_api_page_has_exactly_the_endpoints():
    source = (ROOT / "broker" / "api" / "route_table.cpp").read_text()
    served = {(method, re.sub(r"\{\w+\}", "*", path))
              for method, path in re.findall(r'\{"([A-Z]+)", +"(v1/[^"]+)"', source)
              if not path.startswith("v1/internal/")}
    headings = "\n".join(re.findall(r"^### .*", prose(GUIDE / "api.md"), re.MULTILINE))
    documented = {(method, re.sub(r"[A-Z]+", "*", path))
                  for method, path in re.findall(r"([A-Z]+) /(v1/[\w/.-]+)", headings)}
    assert served
    assert documented == served
