"""Validates real responses and events against the broker's OpenAPI document.

The check is stricter than the document: a field or enum value that it lacks is a fault too.
"""

import json
import os
import re
import subprocess
import sys

from narud_server import ROOT

PACKAGES = ROOT / "build" / "schemathesis"  # Only for subprocesses: see api/requirements.txt.
VALIDATOR = """
import json, sys, jsonschema_rs
schema, samples = json.load(sys.stdin)
for error in jsonschema_rs.Draft202012Validator(schema).iter_errors(samples):
    print(*(step for step in error.instance_path if isinstance(step, str)), error.message[:300])
"""


class Samples:
    """Collects JSON values, so that one process can validate all of them."""

    def __init__(self):
        self.responses, self.records = [], []

    def add_response(self, method, target, status, body):
        self.responses.append((method.lower(), target.partition("?")[0], status, json.dumps(body)))

    def add_records(self, records):
        """Only the payloads of built-in streams have a schema."""
        self.records += records

    def _with_schemas(self, document):
        routes = [
            (re.compile(re.sub(r"\{\w+\}", "[^/]+", pattern)), operations)
            for pattern, operations in document["paths"].items()
        ]
        for method, path, status, body in set(self.responses):
            responses = next(found for r, found in routes if r.fullmatch(path))[method]["responses"]
            content = (responses.get(str(status)) or responses[f"{status // 100}XX"])["content"]
            yield next(content[kind] for kind in content if kind.endswith("json"))["schema"], body
        for record in self.records:
            yield {"$ref": "#/components/schemas/Record"}, json.dumps(record)
            if schema := document["x-stream-payloads"].get(record["stream"]):
                yield schema, record["payload"]

    def faults(self, document):
        """Returns one line for each distinct fault."""
        closed = {
            name: {"additionalProperties": "properties" not in schema, **schema}
            for name, schema in document["components"]["schemas"].items()
        }
        later_value = json.dumps({"type": "string", "description": "A value of a later release"})
        closed = json.loads(json.dumps(closed).replace(later_value, "false"))
        lists, samples = {}, {}
        for schema, text in self._with_schemas(document):
            name = schema["$ref"].rpartition("/")[2]
            lists[name] = {"items": schema}
            samples.setdefault(name, []).append(json.loads(text))
        done = subprocess.run(
            [sys.executable, "-S", "-B", "-c", VALIDATOR],
            input=json.dumps([{"components": {"schemas": closed}, "properties": lists}, samples]),
            env={**os.environ, "PYTHONPATH": str(PACKAGES)},
            stdout=subprocess.PIPE,
            text=True,
            check=True,
        )
        return "\n".join(sorted(set(done.stdout.splitlines())))
