"""The dashboard's types are those of the broker's OpenAPI document."""

import json
import os
import subprocess

from narud_server import ROOT

SCHEMAS = ROOT / "broker/dashboard/web/api/schemas.ts"


def test_the_committed_types_are_current(start_broker):
    """To write them again, run this test with NARU_WRITE_TYPES=1."""
    document = json.dumps(start_broker().get("/v1/openapi.json"))
    text = subprocess.check_output([ROOT / "tools/dashboard", "types"], input=document, text=True)
    if os.environ.get("NARU_WRITE_TYPES"):
        SCHEMAS.write_text(text)
    assert "Campaign: {" in text
    assert text == SCHEMAS.read_text()
