"""The steps of pi-relay.md and pi-in-a-car.md work."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

import pytest
from narud_server import ROOT, naru_binary, narud_binary
from ports import free_port

# Stands in for the Pi's users and systemd.
SYSTEM = """
chgrp() { :; }; adduser() { :; }
systemctl() {
  if [ "$1" = restart ]; then
    narud -c etc/naru/naru.conf &
    until naru health; do sleep 0.1; done
  else
    usr/bin/naru-agent run --config etc/naru-agent/agent.toml &
  fi
}
"""


def run_script(words, directory):
    """Returns the output, after it has ended all that the script has started."""
    folders = [str(pathlib.Path(each).resolve().parent) for each in (narud_binary(), naru_binary())]
    environment = {
        "PATH": os.pathsep.join([*folders, str(directory), os.environ["PATH"]]),
        "NARU_BIN": folders[0],
        "NARU_SOCKET": "naru.sock",
    }
    log = directory / "output"
    with log.open("w") as out:
        options = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": out, "env": environment}
        with subprocess.Popen(words, cwd=directory, start_new_session=True, **options) as shell:
            try:
                assert shell.wait(140) == 0, log.read_text()
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)
    return log.read_text()


@pytest.mark.unsanitized
def test_from_an_empty_card_to_a_switched_relay(tmp_path_factory):
    pi, port = tmp_path_factory.mktemp("pi"), free_port()

    def local(text):
        text = text.replace("/etc/", f"{pi}/etc/").replace("1883", f"{port} 127.0.0.1")
        text = text.replace("/var/lib/naru", f"{pi}/data").replace("/run/naru", str(pi))
        return text.replace("pi.local", f"127.0.0.1 -p {port}").replace("pinctrl", f"{pi}/pinctrl")

    package = subprocess.check_output([ROOT / "deploy/agent/build.sh", pi], text=True)
    subprocess.run(["dpkg-deb", "-x", package.strip(), pi], check=True)
    (pi / "etc/naru/conf.d").mkdir(parents=True)
    (pi / "etc/naru/naru.conf").write_text(local((ROOT / "deploy/deb/naru.conf").read_text()))
    with (pi / "etc/naru-agent/agent.toml").open("a") as settings:
        settings.write(f'brokers = ["127.0.0.1:{port}"]\nstore = "db"\nsocket = "in"\n')
        settings.write('commands = "etc/naru-agent/commands"\n')
    (pi / "pinctrl").write_text(f'#!/bin/sh\necho "$@" >> {pi}/pins\n')
    (pi / "pinctrl").chmod(0o755)
    page = (ROOT / "deploy/guide/pi-relay.md").read_text()
    _build, _install, *steps = re.findall(r"```sh\n(.*?)```", page, re.DOTALL)
    assert "21.5" in run_script(["bash", "-ec", SYSTEM + local("".join(steps))], pi)
    assert (pi / "pins").read_text() == "set 17 op dh\n"


@pytest.mark.unsanitized
def test_a_pi_in_a_car(tmp_path):
    ports = [str(free_port()) for _ in range(7)]
    output = run_script([ROOT / "deploy/examples/car/run.sh", *ports], tmp_path)
    assert re.search(r"succeeded.*gateway\s+car1\n", output, re.DOTALL)
