"""Other people's tools against the API: Prometheus, openapi-spec-validator and Schemathesis."""
import contextlib
import os
import subprocess
import sys

import pytest

from http_api import ApiClient, create_token, with_api
from narud_server import DEFAULT_SECTIONS, ROOT, wait_until
from prometheus_server import Prometheus, scrape_job
from raw_mqtt import V5, keep
from tokens import SECRET, token

PACKAGES = ROOT / "build" / "schemathesis"  # Of requirements.txt in this folder.
# These write to a directory that the request names, or take the node out of service.
EXCLUDED = ("createBackup", "startDrain", "createCluster", "upgradeCluster")
EXCLUDED += ("watchTopics",)  # Its response does not end.
CHECKS = ("not_a_server_error", "status_code_conformance", "content_type_conformance",
          "response_schema_conformance")
# A long poll would only wait. Most requests name objects that exist, to get past 404.
SCHEMATHESIS_CONFIG = """
[parameters]
"query.wait" = 0
"path.client_id" = "car1"
"path.stream" = "telemetry"
"path.rule" = "telemetry"
"path.sink" = "archive"
"path.kind" = "user"
"""


def run_module(directory, *words):
    """-S keeps the system's packages, such as its older pytest, out of the process."""
    assert PACKAGES.is_dir(), f"{PACKAGES} is missing: test/run.sh installs it"
    done = subprocess.run([sys.executable, "-S", "-m", *map(str, words)], cwd=directory,
                          env={"PYTHONPATH": str(PACKAGES), "PATH": os.environ["PATH"],
                               "HOME": str(directory), "PYTHONUTF8": "1", "PYTHONHASHSEED": "0"},
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.mark.slow
def test_prometheus_scrapes_the_metrics_with_a_bearer_token(start_broker, join, tmp_path):
    broker = start_broker(with_api())
    for _ in range(3):
        join(broker).ping()
    jobs = [scrape_job("anonymous", [broker]),
            scrape_job("naru", [broker], create_token(broker, "viewer"))]

    def values(query):
        return {each["metric"]["job"]: each["value"][1] for each in prometheus.query(query)}

    def errors():
        targets = prometheus.ask("targets")["activeTargets"]
        return {each["labels"]["job"]: each["lastError"] for each in targets}

    with contextlib.closing(Prometheus(tmp_path, jobs)) as prometheus:
        wait_until(lambda: values("up") == {"naru": "1", "anonymous": "0"}, 90, "both scrapes")
        wait_until(lambda: values("naru_connections") == {"naru": "3"}, 30, "the gauge")
        wait_until(lambda: "401" in errors()["anonymous"], 30, "the reason of the failure")


@pytest.mark.slow
@pytest.mark.timeout(600)  # Schemathesis shares the processors with the other workers.
def test_the_api_conforms_to_its_valid_openapi_document(start_broker, join, tmp_path):
    (tmp_path / "secret").write_bytes(SECRET)
    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}/archive\n"
    broker = start_broker(with_api(f"jwt_secret_file {tmp_path}/secret\nmax_api_request_rate 0"),
                          DEFAULT_SECTIONS + sink)
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("news", 1)
    car.publish("vehicles/car1/telemetry", b'{"speed": 48}', 1, retain=True)
    api = ApiClient(broker, token("tester", naru_role="admin"))  # No request can revoke a JWT.
    document = api.get("/v1/openapi.json")
    assert document.expect()["openapi"].startswith("3.1.")
    (tmp_path / "openapi.json").write_bytes(document.body)
    assert "OK" in run_module(tmp_path, "openapi_spec_validator", "openapi.json")

    (tmp_path / "schemathesis.toml").write_text(SCHEMATHESIS_CONFIG)
    output = run_module(
        tmp_path, "schemathesis.cli", "--config-file", "schemathesis.toml", "run", "openapi.json",
        "--url", api.url, "--header", f"Authorization: Bearer {api.token}",
        "--seed", 1, "--max-examples", 5, "--phases", "fuzzing", "--checks", ",".join(CHECKS),
        "--generation-database", "none", "--generation-with-security-parameters", "false",
        "--suppress-health-check", "all", "--no-shrink", "--no-color", "--max-redirects", 0,
        "--request-timeout", 60, *(f"--exclude-operation-id={name}" for name in EXCLUDED))
    operations = [each["operationId"] for path in document.json["paths"].values()
                  for each in path.values()]
    assert set(EXCLUDED) <= set(operations)
    assert f"Tested: {len(operations) - len(EXCLUDED)}\n" in output, output
