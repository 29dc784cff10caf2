"""Runs the steps of a tutorial, and compares what they print with the page's `text` blocks.

In a `text` block, a line `...` stands for any number of lines, and `...` within a line for any
characters of that line. A step without a `text` block must print nothing.
"""

import concurrent.futures
import contextlib
import os
import pty
import re
import signal
import subprocess

# Patterns for what differs between runs, and their replacements. They apply in this order, to the
# page and to the real output. A test adds those of its own page.
VARYING = {
    r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z": "TIME",
    r"\b\d{13}\b": "UNIX_MILLISECONDS",
    r"\bnaru_[\w-]{43}": "TOKEN",
}
# For tables whose widths depend on varying values, or that are not printed on a terminal.
COLUMN_WIDTHS = {r" +": " "}
# `naru cmd send --wait` repeats these states after a retry, and a fast reply can skip one.
OPEN_COMMAND_STATES = {r"(?m)^TIME +(queued|sent|delivered|accepted|running)\n": ""}


def read_terminal(terminal):
    """Returns all output, once every process has closed the terminal."""
    output = b""
    with open(terminal, "rb", buffering=0) as reader, contextlib.suppress(OSError):
        while chunk := reader.read(4096):  # Linux reports the end with EIO.
            output += chunk
    return output.decode().replace("\r\n", "\n")


def run_steps(steps, directory, environment, seconds):
    """Runs {name: script} in one shell, ends all that it started, and returns {name: output}."""
    script = "".join(f"echo '--- step {name}'\n{lines}\n" for name, lines in steps.items())
    # naru aligns its tables and prints their headers only on a terminal.
    terminal, shell_side = pty.openpty()
    with (
        concurrent.futures.ThreadPoolExecutor(1) as pool,
        subprocess.Popen(
            ["bash", "-ec", script],
            cwd=directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=shell_side,
            stderr=shell_side,
            start_new_session=True,
        ) as shell,
    ):
        os.close(shell_side)
        output = pool.submit(read_terminal, terminal)
        try:
            assert shell.wait(seconds) == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            print(output.result())
    return dict(zip(steps, re.split(r"--- step .*\n", output.result())[1:], strict=True))


def step_blocks(page, number, language):
    """Returns the joined blocks of a step, which is a numbered heading or list item."""
    section = re.search(rf"(?ms)^(?:## )?{number}\. (.*?)(?=^## |^\d+\. |\Z)", page)[1]
    return "".join(re.findall(rf"(?s)```{language}\n(.*?)```", section))


def normalize(output, varying):
    output = output.expandtabs()
    for pattern, replacement in (VARYING | varying).items():
        output = re.sub(pattern, replacement, output)
    return output


def check_output(printed, shown, varying):
    """Asserts that the page shows what was printed, apart from VARYING and `varying`."""
    printed, shown = normalize(printed, varying), normalize(shown, varying)
    pattern = "".join(
        r"(?:.*\n)*" if line == "...\n" else ".*".join(map(re.escape, line.split("...")))
        for line in shown.splitlines(keepends=True)
    )
    assert re.fullmatch(pattern, printed), f"the page shows:\n{shown}\nbut it printed:\n{printed}"
