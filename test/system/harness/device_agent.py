"""The packaged naru-agent, in a directory of its own."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess

from narud_server import ROOT, wait_until

PROGRAMS = {
    "note": 'read -r line; echo "$line" >> runs; sleep 0.02; echo "$line"',
    "hang": "echo hang >> runs; exec sleep 5",
    "tidy": "trap 'echo off >> runs; exit 0' TERM; sleep 30",
    "flood": "yes | head -c 1000000; exit 3",
    "pulse": "(sleep 0.5; echo off; echo off >> runs) &",
    "wait": "until [ -e go ]; do sleep 0.05; done",
}


class Agent:
    def __init__(self, program, directory):
        self.program, self.directory = program, directory
        self.prefix, self.process = [], None
        (directory / "runs").touch()
        (directory / "commands").mkdir()
        for name, text in PROGRAMS.items():
            (directory / "commands" / name).write_text(f"#!/bin/sh\n{text}\n")
            (directory / "commands" / name).chmod(0o755)

    def start(self, port, **settings):
        self.kill()
        own = {"device": "car", "commands": "commands", "store": "db", "socket": "in"}
        settings = {**own, "brokers": [f"localhost:{port}"], **settings}
        lines = [f"{key} = {json.dumps(value)}\n" for key, value in settings.items()]
        (self.directory / "conf").write_text("".join(lines))
        with (self.directory / "log").open("w") as log:
            words = [*self.prefix, self.program, "run", "--config", "conf"]
            self.process = subprocess.Popen(words, cwd=self.directory, stderr=log)
        wait_until(self.log, 30, "the agent's first line")

    def log(self):
        return (self.directory / "log").read_text()

    def runs(self):
        return (self.directory / "runs").read_text().split()

    def send(self, text):
        words = [self.program, "send", "--socket", self.directory / "in"]
        return subprocess.run(words, input=text, capture_output=True, text=True, check=False)

    def take(self, reading):
        """Returns as soon as the agent has stored the reading."""
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(str(self.directory / "in"))
            link.sendall(reading.encode() + b"\n")
            assert link.recv(100) == b"ok\n"

    def kill(self):
        """The agent's programs go on, because each has a session of its own."""
        if self.process:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()

    def close(self):
        """Also ends those programs, which would write into the directory while it is deleted."""
        self.kill()
        wait_until(lambda: not kill_processes_in(self.directory), 30, "the end of the programs")


def kill_processes_in(directory):
    """Returns the number of processes that had this working directory."""
    count = 0
    for link in pathlib.Path("/proc").glob("[0-9]*/cwd"):
        with contextlib.suppress(OSError):
            if link.readlink() == directory.resolve():
                os.kill(int(link.parent.name), signal.SIGKILL)
                count += 1
    return count


def unpack_agent(directory):
    """Builds the package, unpacks it into the directory, and returns the program's path."""
    package = subprocess.check_output([ROOT / "deploy/agent/build.sh", directory], text=True)
    subprocess.run(["dpkg-deb", "-x", package.strip(), directory], check=True)
    return directory / "usr/bin/naru-agent"
