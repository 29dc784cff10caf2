"""The numbered steps of deploy/guide/quickstart.md work, and print what the page says."""

import contextlib
import os
import pathlib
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


def test_each_step_prints_what_the_page_says(tmp_path):
    ports = {port: str(free_port()) for port in ("1884", "8084")}
    page = re.sub("|".join(ports), lambda match: ports[match[0]], PAGE)
    (tmp_path / "naru.conf").write_text(re.search(r"```conf\n(.*?)```", page, re.DOTALL)[1])
    steps = re.findall(r"^## (\d)\..*?```sh\n(.*?)```", page, re.DOTALL | re.MULTILINE)
    script = "".join(f"exec &> step-{number}.log\n{lines}" for number, lines in steps)
    folders = [str(pathlib.Path(each).resolve().parent) for each in (naru_binary(), narud_binary())]
    with subprocess.Popen(
        ["bash", "-ec", script],
        cwd=tmp_path,
        env={"PATH": os.pathsep.join([*folders, os.environ["PATH"]])},
        stdin=subprocess.DEVNULL,
        start_new_session=True,
    ) as shell:
        try:
            assert shell.wait(120) == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            for log in sorted(tmp_path.glob("*.log")):
                print(f"--- {log.name}\n{log.read_text()[-2000:]}")
    for number, pattern in OUTPUT.items():
        assert re.search(pattern, (tmp_path / f"step-{number}.log").read_text(), re.DOTALL), number
