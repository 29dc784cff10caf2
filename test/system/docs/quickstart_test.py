"""The numbered steps of deploy/guide/quickstart.md work, and print what the page says."""

import concurrent.futures
import contextlib
import os
import pathlib
import pty
import re
import signal
import subprocess

from narud_server import ROOT, naru_binary, narud_binary
from ports import free_port

PAGE = (ROOT / "deploy" / "guide" / "quickstart.md").read_text()
REPORT = r'\{"speed": 48, "battery": 12\}'
OUTPUT = {
    "2": REPORT + r".*speed\W+48.*low-battery",
    "3": r"queued.*queued",
    "4": REPORT + r".*rental-1[^\n]*queued.*trunk-1[^\n]*queued",
    "5": r'"name":"unlock".*rental-1[^\n]*succeeded.*trunk-1[^\n]*rejected',
    "6": r"succeeded",
}
# The values that differ between runs, and their placeholders.
VARYING = {
    r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z": "TIME",
    r"\b\d{13}\b": "UNIX_MILLISECONDS",
    r"\bnaru_[\w-]{43}": "TOKEN",
}


def normalize(output):
    for pattern, placeholder in VARYING.items():
        output = re.sub(pattern, placeholder, output)
    return output.expandtabs()


def without_startup(output):
    """Drops the lines before `ready`: bash's notice of a killed job, and `naru health` waiting."""
    return re.sub(r"(?ms)\A.*?^(?=ready$)", "", output)


def shown_output(page, number):
    """Returns the `text` blocks of a step. A step without one must print nothing."""
    section = page.split(f"\n## {number}. ")[1].split("\n## ")[0]
    return "".join(re.findall(r"```text\n(.*?)```", section, re.DOTALL))


def save_steps(terminal, directory):
    """Reads the terminal until every process has closed it, and writes a log for each step."""
    output = b""
    with open(terminal, "rb", buffering=0) as reader, contextlib.suppress(OSError):
        while chunk := reader.read(4096):  # Linux reports the end with EIO.
            output += chunk
    for step in output.decode().replace("\r\n", "\n").split("--- step ")[1:]:
        number, _, text = step.partition("\n")
        (directory / f"step-{number}.log").write_text(text)


def test_each_step_prints_what_the_page_says(tmp_path):
    ports = {port: str(free_port()) for port in ("1884", "8084")}
    page = re.sub("|".join(ports), lambda match: ports[match[0]], PAGE)
    (tmp_path / "naru.conf").write_text(re.search(r"```conf\n(.*?)```", page, re.DOTALL)[1])
    steps = re.findall(r"^## (\d)\..*?```sh\n(.*?)```", page, re.DOTALL | re.MULTILINE)
    script = "".join(f"echo '--- step {number}'\n{lines}" for number, lines in steps)
    folders = [str(pathlib.Path(each).resolve().parent) for each in (naru_binary(), narud_binary())]
    # naru aligns its tables and prints their headers only on a terminal.
    terminal, shell_side = pty.openpty()
    with (
        concurrent.futures.ThreadPoolExecutor(1) as pool,
        subprocess.Popen(
            ["bash", "-ec", script],
            cwd=tmp_path,
            env={"PATH": os.pathsep.join([*folders, os.environ["PATH"]])},
            stdin=subprocess.DEVNULL,
            stdout=shell_side,
            stderr=shell_side,
            start_new_session=True,
        ) as shell,
    ):
        os.close(shell_side)
        saved = pool.submit(save_steps, terminal, tmp_path)
        try:
            assert shell.wait(120) == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            saved.result()
            for log in sorted(tmp_path.glob("*.log")):
                print(f"--- {log.name}\n{log.read_text()[-2000:]}")
    for number, pattern in OUTPUT.items():
        assert re.search(pattern, (tmp_path / f"step-{number}.log").read_text(), re.DOTALL), number
    for number, _ in steps:
        printed = without_startup((tmp_path / f"step-{number}.log").read_text())
        assert normalize(printed) == normalize(shown_output(PAGE, number)), f"step {number}"
