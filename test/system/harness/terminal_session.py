"""Runs commands on a terminal, as a person at a shell does."""
import os
import pty
import re
import select
import subprocess

QUESTION = "Continue? [y/N]"


def on_terminal(command, directory, typed=""):
    """Runs a session on a new terminal, and answers each question with no. Returns the screen."""
    ours, theirs = pty.openpty()
    screen, answers = "", 0
    with subprocess.Popen(["setsid", "--ctty", "--wait", *command], cwd=directory, stdin=theirs,
                          stdout=theirs, stderr=theirs):
        os.close(theirs)
        with open(ours, "r+b", 0) as terminal:
            terminal.write(typed.encode())
            while not re.search(r"status=\d", screen):
                assert select.select([terminal], [], [], 60)[0], screen
                screen += terminal.read(65536).decode()
                if screen.count(QUESTION) > answers:
                    answers += 1
                    terminal.write(b"n\n")
    return screen


def type_line(line, directory, prefix=()):
    return on_terminal([*prefix, "bash", "--norc", "--noprofile", "+o", "history", "-i"],
                       directory, f"{line}; echo status=$?; exit\n")
