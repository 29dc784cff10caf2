"""Collects the commands, options and environment variables of narud and naru."""
import contextlib
import os
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from certificates import Authority
from command_help import read_help
from http_api import create_token, run_naru, with_api
from narud_server import Server, naru_binary, wait_until
from store_fixture import PATIENCE_SECONDS

# The first column of an option in the help, such as "-t,--topic TEXT". The parser generates this
# column from the options that it accepts. Descriptions are not read.
OPTION_COLUMN = re.compile(r"^ {1,10}(-[\w-]+(?:, *-[\w-]+)*)( [A-Z]+(?![a-z]))?(\S*)",
                           re.MULTILINE)


def run(command, stdin="", **options):
    return subprocess.run([str(word) for word in command], input=stdin,
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False,
                          **options)


def collect_options(commands):
    """Returns "COMMAND", "COMMAND --flag", "COMMAND --option VALUE", "... --option =CHOICE"."""
    lines = set()
    with ThreadPoolExecutor(2) as pool:
        texts = list(pool.map(read_help, commands))
    for command, text in zip(commands, texts, strict=True):
        if text:
            lines.add(command)
        for names, value, checks in OPTION_COLUMN.findall(text):
            choices = re.search(r"\{(.*)\}", checks)
            for name in re.split(", *", names):
                lines.add(f"{command} {name} VALUE" if value else f"{command} {name}")
                lines.update(f"{command} {name} ={choice}"
                             for choice in (choices[1].split(",") if choices else ()))
    return lines


class ServerWithEnvironment(Server):
    def __init__(self):
        super().__init__("shards 1")
        self.variables = {}

    def _command(self):
        assignments = [f"{name}={value}" for name, value in self.variables.items()]
        return ["env", *assignments, *super()._command()]


def receive_notifications(notify, last):
    """Returns the sd_notify messages up to the first that contains `last`."""
    text = ""
    with contextlib.suppress(TimeoutError):
        while last not in text:
            text += notify.recv(4096).decode() + "\n"
    return text


def collect_environment():
    """Returns "PROGRAM VARIABLE" for each variable that has its effect."""
    with (contextlib.closing(ServerWithEnvironment()) as server,
          socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify):
        notify.bind(str(server.directory / "notify"))
        notify.settimeout(PATIENCE_SECONDS)
        server.log_file.touch()
        log = server.log_file.stat()
        server.variables = {"NOTIFY_SOCKET": notify.getsockname(), "WATCHDOG_USEC": 200_000,
                            "JOURNAL_STREAM": f"{log.st_dev}:{log.st_ino}"}
        server.start()
        wait_until(server.log, PATIENCE_SECONDS, "a log line")
        notifications = receive_notifications(notify, "WATCHDOG=1")
        notify.close()  # narud would block on a socket that nobody reads.
        status = run([naru_binary(), "--json", "status"], cwd=server.directory,
                     env={**os.environ, "NARU_SOCKET": server.api_socket})
        effects = {
            "narud NOTIFY_SOCKET": bool(notifications),
            "narud WATCHDOG_USEC": "WATCHDOG=1" in notifications,
            "narud JOURNAL_STREAM": bool(re.search(r"^<\d>", server.log(), re.MULTILINE)),
            "naru NARU_SOCKET": server.status()["node"]["id"] in status.stdout,
        }
    return {name for name, has_effect in effects.items() if has_effect} | collect_api_environment()


def collect_api_environment():
    """A remote call succeeds only if all three variables have their effect."""
    with contextlib.closing(Server()) as server:
        authority = Authority(server.directory / "tls")
        certificate, key = authority.issue("server", "server", alternative="IP:127.0.0.1")
        server.settings = with_api("shards 1", f"certfile {certificate}\nkeyfile {key}")
        variables = {"NARU_TOKEN": create_token(server.start()), "NARU_API_CAFILE": authority.crt,
                     "NARU_URL": f"https://127.0.0.1:{server.listeners[-1][1]}"}
        done = run_naru(server, "status", NARU_SOCKET=str(server.directory / "none"), **variables)
    return {f"naru {name}" for name in variables if done.returncode == 0}
