"""The three nodes of deploy/examples/socar work with the commands of its README."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest
from narud_server import ROOT, naru_binary, narud_binary, wait_until
from ports import free_port

PORTS = ("8891", "8892", "8893", "7891", "7892", "7893")
PATIENCE_SECONDS = 90


class Example:
    """A copy of the example with free ports and Kafka topics of its own."""

    def __init__(self, directory, kafka):
        self.directory = pathlib.Path(directory)
        self.changes = {port: str(free_port()) for port in PORTS}
        self.changes["127.0.0.1:9092"] = kafka.address
        self.changes["message-"] = "socar-"
        self.changes["topic kinematic"] = "topic socar-kinematic"
        for name in ("README.md", "car.py", "cluster.conf", "three-nodes.sh"):
            copy = shutil.copy(ROOT / "deploy/examples/socar" / name, self.directory / name)
            copy.write_text(self.adapt(copy.read_text()))
        for name, binary in (("naru", naru_binary()), ("narud", narud_binary())):
            (self.directory / name).symlink_to(os.path.abspath(binary))
        environment = {**os.environ, "PATH": f"{directory}:{os.environ['PATH']}"}
        self.options = {"cwd": directory, "env": environment, "text": True}

    def adapt(self, text):
        return re.sub("|".join(self.changes), lambda match: self.changes[match[0]], text)

    def steps(self):
        section = (self.directory / "README.md").read_text().split("## Three")[1].split("\n## ")[0]
        return "".join(re.findall(r"```sh\n(.*?)```", section, re.DOTALL))

    def run(self, script, status=0):
        """`timeout` also ends the programs that the script has started."""
        command = ["timeout", str(PATIENCE_SECONDS), "bash", "-ec", script]
        done = subprocess.run(command, capture_output=True, check=False, **self.options)
        assert done.returncode == status, done
        return done.stdout


@pytest.fixture
def example(kafka):
    for topic in ("socar-log", "socar-kinematic"):
        kafka.create_topic(topic)
    with tempfile.TemporaryDirectory() as directory:  # A short path, for the Unix sockets.
        made = Example(directory, kafka)
        with subprocess.Popen("./three-nodes.sh", stdout=subprocess.PIPE, **made.options) as nodes:
            try:
                assert nodes.stdout.readline().startswith("ready")
                yield made
            finally:
                nodes.terminate()


@pytest.mark.smoke
def test_telemetry_reaches_kafka_and_a_command_waits_until_its_car_stops(example, kafka):
    output = example.run(example.steps())
    assert re.search("speed 90\nspeed 40\n(speed 0\n)+immobilise at speed 0\n", output), output
    assert "succeeded" in output

    def speeds(topic):
        pairs = ((r["key"], json.loads(r["payload"])["speed"]) for r in kafka.records(topic))
        return list(dict.fromkeys(pairs))

    expected = [("car-0001", speed) for speed in (90, 40, 0)]
    wait_until(lambda: speeds("socar-log") == speeds("socar-kinematic") == expected, 60, "Kafka")

    # Neither a client without a certificate nor another car can report this car's speed.
    naru = "naru --socket var/3/naru.sock"
    example.run(f"{naru} ca issue car-0002 --template car --out var")
    report = json.dumps({"type": "log", "device_no": "car-0001", "speed": 7})
    publish = example.adapt(f"naru pub -h 127.0.0.1 -p 8893 --cafile var/server.crt -m '{report}'")
    example.run(f"! {publish} -i car-0001 -t report/car-0001")
    publish += " --cert var/car-0002.crt --key var/car-0002.key"
    example.run(f"{publish} -t report/car-0001", status=1)
    example.run(f"{publish} -t report/car-0002")
    for car, speed in (("car-0001", 0), ("car-0002", 7)):
        state = json.loads(example.run(f"{naru} --json devices state {car}"))
        assert state["reported"]["speed"] == speed
