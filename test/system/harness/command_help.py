"""Reads the commands of narud and naru from their help."""
import functools
import re
import subprocess

from narud_server import naru_binary, narud_binary


def read_help(command):
    """Returns the help of a command such as "naru clients list", or "" if it has none."""
    return _run_help(narud_binary() if command.split()[0] == "narud" else naru_binary(), command)


@functools.cache  # Each start of a program takes 50 ms, and several tests read every help.
def _run_help(binary, command):
    words = command.split()[1:]
    done = subprocess.run([binary, *words, "--help"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=60, check=False)
    # An unknown word can be taken for an argument; the help is then that of the parent command.
    is_own = re.search(rf"{' '.join(command.split())} \[", done.stdout)
    return done.stdout if done.returncode == 0 and is_own else ""


def find_commands(command="naru"):
    """Returns a command and all its subcommands."""
    listing = read_help(command).partition("\nOptions:\n")[2].partition("\n\n")[2]
    sections = re.findall(r"^[A-Z][\w ,]+:\n((?:  .*\n)+)", listing, re.MULTILINE)
    names = re.findall(r"^  ([a-z][\w-]*)(?:, \w+)* +[A-Z]", "".join(sections), re.MULTILINE)
    return [command, *(each for name in names for each in find_commands(f"{command} {name}"))]
