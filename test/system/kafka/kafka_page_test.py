"""The first example of deploy/guide/kafka.md works, also with each template of its table."""

import os
import pathlib
import re

import pytest
from guide_steps import check_output, run_steps
from narud_server import ROOT, naru_binary, narud_binary
from ports import free_port

PAGE = (ROOT / "deploy" / "guide" / "kafka.md").read_text()
TEMPLATES = re.findall(r"^\| `(\S*\$\{\S+)` \|.*\| `(\S+)` \|$", PAGE, re.MULTILINE)


def first_block(language):
    return re.search(rf"(?s)```{language}\n(.*?)```", PAGE)[1]


@pytest.mark.parametrize(("template", "topic"), [("telemetry", "telemetry"), *TEMPLATES])
def test_the_report_reaches_the_kafka_topic(kafka, tmp_path, template, topic):
    port = free_port()
    prefix = f"page-{port}-"  # All tests share one Kafka.
    kafka.create_topic(prefix + topic)

    def adapt(text):
        text = text.replace("127.0.0.1:9092", kafka.address)
        text = text.replace("topic telemetry", f"topic {prefix}{template}")
        text = text.replace("-t telemetry", f"-t {prefix}{topic}")
        return text.replace("naru pub", f"naru pub -p {port}")

    listener = f"allow_anonymous true\nlistener {port} 127.0.0.1\n"
    (tmp_path / "kafka.conf").write_text(listener + adapt(first_block("conf")))
    folders = [str(pathlib.Path(each).resolve().parent) for each in (naru_binary(), narud_binary())]
    environment = {
        "PATH": os.pathsep.join([*folders, os.environ["PATH"]]),
        "NARU_SOCKET": "var/naru.sock",
    }
    printed = run_steps({"example": adapt(first_block("sh"))}, tmp_path, environment, 120)
    check_output(printed["example"], first_block("text"), {r"(?m)^%.*\n": ""})  # kcat's notices.
