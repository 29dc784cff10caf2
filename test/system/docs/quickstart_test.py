"""The numbered steps of deploy/guide/quickstart.md work, and print what the page says."""

import os
import pathlib
import re

from guide_steps import check_output, run_steps, step_blocks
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
    "7": r'"name":"unlock","state":"succeeded"',
}


def without_startup(output):
    """Drops the lines before `ready`: bash's notice of a killed job, and `naru health` waiting."""
    return re.sub(r"(?ms)\A.*?^(?=ready$)", "", output)


def test_each_step_prints_what_the_page_says(tmp_path):
    ports = {port: str(free_port()) for port in ("1884", "8084")}
    page = re.sub("|".join(ports), lambda match: ports[match[0]], PAGE)
    (tmp_path / "naru.conf").write_text(re.search(r"```conf\n(.*?)```", page, re.DOTALL)[1])
    numbers = re.findall(r"^## (\d)\.", page, re.MULTILINE)
    steps = {number: step_blocks(page, number, "sh") for number in numbers}
    folders = [str(pathlib.Path(each).resolve().parent) for each in (naru_binary(), narud_binary())]
    environment = {"PATH": os.pathsep.join([*folders, os.environ["PATH"]])}
    try:
        printed = run_steps(steps, tmp_path, environment, 120)
    finally:
        for log in sorted(tmp_path.glob("*.log")):
            print(f"--- {log.name}\n{log.read_text()[-2000:]}")
    for number, pattern in OUTPUT.items():
        assert re.search(pattern, printed[number], re.DOTALL), number
    for number in steps:
        check_output(without_startup(printed[number]), step_blocks(PAGE, number, "text"), {})
