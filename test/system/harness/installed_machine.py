"""A narud as the package installs it, below a directory and on a loopback address of its own."""

import os
import subprocess

from narud_server import ROOT, Server, naru_binary
from ports import free_port


class Machine(Server):
    """`etc` stands for /etc/naru. No init system restarts its narud."""

    def __init__(self, number):
        super().__init__()
        self.host = f"127.0.0.{number}"
        self.address = f"{self.host}:{free_port()}"
        self.etc = self.directory / "etc"
        (self.etc / "conf.d").mkdir(parents=True)
        self.config_file = self.etc / "naru.conf"
        packaged = (ROOT / "deploy/deb/naru.conf").read_text()
        self.config_file.write_text(
            packaged.replace("/var/lib/naru", str(self.data))
            .replace("/run/naru/naru.sock", self.api_socket)
            .replace("/etc/naru", str(self.etc))
            + f"port_file {self.port_file}\nshards 1\nlistener auto {self.host}\n"
        )
        self.configure("allow_anonymous true\n")

    def _command(self):
        return [self.binary, "-c", str(self.config_file)]

    def configure(self, text):
        (self.etc / "conf.d/site.conf").write_text(text)

    def files(self):
        """Returns the mode and content of everything in `etc`."""
        return {
            path: (path.stat().st_mode, path.is_file() and path.read_bytes())
            for path in self.etc.rglob("*")
        }

    def begin(self, command, *words):
        """Starts `naru cluster COMMAND`. Later words override the options that it adds."""
        options = {"--config": self.config_file}
        if command != "token":
            options["--address"] = self.address
        added = [each for pair in options.items() if pair[0] not in words for each in pair]
        return subprocess.Popen(
            [naru_binary(), "cluster", command, *map(str, [*added, *words])],
            env={"PATH": os.environ["PATH"], "XDG_CONFIG_HOME": "/nonexistent"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            umask=0o077,
        )

    def run(self, command, *words, stdin="", code=0):
        with self.begin(command, *words) as process:
            try:
                out, errors = process.communicate(stdin, timeout=150)
            finally:
                process.kill()
        assert process.returncode == code, f"{out}{errors}\n{self.log()}"
        self.wait_for_ports()
        return subprocess.CompletedProcess(process.args, code, out, errors)

    def create(self):
        """Returns the token."""
        return self.run("create", "fleet").stdout.strip()

    def member_names(self):
        return sorted(each.get("name", "") for each in self.get("/v1/nodes")["nodes"])
