"""The load balancers of deploy/examples before a cluster, unchanged but for addresses and paths."""

import contextlib
import re
import resource
import shutil
import subprocess

from certificates import Authority
from narud_server import ROOT
from ports import free_port
from replicated_cluster import settled_cluster

BALANCERS = {"haproxy": "haproxy.cfg", "nginx": "nginx.conf"}
SERVICE_FILES_MAX = 1024  # The soft limit of open files with which systemd starts a service.


def node_lines(example, host):
    """Returns the lines that the example's first comment asks for on each node."""
    lines = re.findall(r"(?m)^#(?: On each node, in naru.conf:)? {3,}(.*)", example)
    return "".join(f"{line} {host}\n" if "listener" in line else f"{line}\n" for line in lines)


@contextlib.contextmanager
def balanced_cluster(name, is_replicated, servers, directory):
    """Yields three nodes and the port of the balancer with that name."""
    program = shutil.which(name, path="/usr/sbin:/usr/bin")
    assert program, f"{name} is not installed; see test/packages.txt"
    port, files_max = free_port(), resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    Authority(directory).issue("server", "localhost")
    text = (ROOT / "deploy/examples" / BALANCERS[name]).read_text()
    for pattern in r"(bind|listen) :?1883", *(rf"10\.0\.0\.{n}:1884" for n in (1, 2, 3)):
        assert len(re.findall(pattern, text)) == 1, f"{pattern} in the example of {name}"
    changes = {
        r"\b1884\b": str(free_port()),
        r"\b8080\b": str(free_port()),
        r"\b10\.0\.0\.": "127.0.0.",
        "/etc/naru": str(directory),
        r"(bind|listen) :?1883": rf"\1 127.0.0.1:{port}",
        r"(worker_rlimit_nofile) (\d+)": lambda line: f"{line[1]} {min(int(line[2]), files_max)}",
    }
    for pattern, replacement in changes.items():
        text = re.sub(pattern, replacement, text)

    def add_listeners(nodes):
        servers.extend(nodes)
        for number, node in enumerate(nodes, 1):
            node.sections += node_lines(text, f"127.0.0.{number}")

    file = directory / "balancer.conf"
    if name == "haproxy":
        file.write_text(text)
        arguments = ["-db", "-f", file]
    else:
        file.write_text(f"pid {directory}/pid;\nerror_log {directory}/log;\n{text}")
        arguments = ["-c", file, "-g", "daemon off;"]
    command = ["prlimit", f"--nofile={SERVICE_FILES_MAX}:", program, *arguments]
    with (
        settled_cluster(is_replicated, prepare=add_listeners) as cluster,
        subprocess.Popen(command, cwd=directory) as process,
    ):
        try:
            yield cluster, port
        finally:
            process.terminate()
