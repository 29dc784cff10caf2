"""Writes fixtures of format version 3 with state changes, stream packs and compressed log blocks.

Run it as replicated_fixture.py is run.
"""

import contextlib
import json

from feature_fixture import write_archives
from format_3_fixture import STEM, publish_report
from store_fixture import connect

TELEMETRY_STEM = STEM.with_name("format_3_telemetry")
REPORTS = [{"serial": n, "trace": "x" * (5_000 if n % 10 == 9 else 100)} for n in range(120)]


def write_telemetry(node):
    with contextlib.closing(connect(node, "car")) as car:
        for report in REPORTS:
            publish_report(car, report)


def check_telemetry(node):
    assert [json.loads(each["payload"]) for each in node.records("telemetry")] == REPORTS
    state = node.get("/v1/devices/car/state")
    assert (state["reported"], state["version"]) == (REPORTS[-1], len(REPORTS))


if __name__ == "__main__":
    write_archives(TELEMETRY_STEM, 3, lambda node, _ca: write_telemetry(node))
