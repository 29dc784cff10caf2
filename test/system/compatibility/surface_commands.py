"""Collects the commands, options and environment variables of narud and naru."""
import contextlib
import os
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from narud_server import Server, naru_binary, narud_binary, wait_until
from store_fixture import PATIENCE_SECONDS

# The first column of an option in the help, such as "-t,--topic TEXT". The parser generates this
# column from the options that it accepts. Descriptions are not read.
OPTION_COLUMN = re.compile(r"^ {1,10}(-[\w-]+(?:, *-[\w-]+)*)( [A-Z]+(?![a-z]))?(\S*)",
                           re.MULTILINE)


def run(command, **options):
    return subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False,
                          **options)


def read_help(command):
    """Returns the help of a command such as "naru clients list", or "" if it has none."""
    program, *words = command.split()
    binary = narud_binary() if program == "narud" else naru_binary()
    done = run([binary, *words, "--help"])
    # An unknown word can be taken for an argument; the help is then that of the parent command.
    is_own = re.search(rf"{' '.join(command.split())} \[", done.stdout)
    return done.stdout if done.returncode == 0 and is_own else ""


def find_commands(command="naru"):
    """Returns a command and all its subcommands. Only recording needs this."""
    _, _, listing = read_help(command).partition("\nSubcommands:\n")
    names = re.findall(r"^  ([a-z][\w-]*)  ", listing.split("\n\n")[0], re.MULTILINE)
    return [command, *(each for name in names for each in find_commands(f"{command} {name}"))]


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
    return {name for name, has_effect in effects.items() if has_effect}
