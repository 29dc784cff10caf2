"""The alert rules and the Grafana dashboard, with promtool and a real Prometheus."""
import contextlib
import json
import re

import yaml

from containers import tool
from dashboard_browser import driving_fleet
from http_api import create_token, with_api
from narud_server import DEFAULT_SECTIONS, ROOT, wait_until
from prometheus_server import Prometheus, scrape_job

FOLDER = ROOT / "deploy" / "monitoring"
RULES = yaml.safe_load((FOLDER / "alerts.yml").read_text())["groups"][0]["rules"]
BUCKET = 'naru_commit_wait_seconds_bucket{le="%s"}'

# For each alert: series with one value a minute, when it must fire and when it must not.
CASES = {
    "NaruDown": {"up": ("0x30", "1x28 0 0")},
    "NaruProblem": {"naru_problems": ("1x30", "0x25 1x4")},
    "NaruLanesWithoutLeader": {'naru_replicated_lanes{state="leaderless"}': ("3x30", "0x29 85")},
    "NaruReplicasMissing": {'naru_replicated_lanes{state="degraded"}': ("9x30", "0x20 256x9")},
    "NaruElectionsRepeat": {"naru_elections_total": ("0+9x30", "0x26 85x3")},
    "NaruLeadersUnstable": {"naru_leader_changes_total": ("0+9x30", "0x26 85x3")},
    "NaruReplicaLag": {"naru_replica_lag_entries": ("5000x30", "3x29 5000")},
    "NaruRefillsRepeat": {"naru_replica_refills_total": ("0+9x30", "0x26 256x3")},
    "NaruClockOffset": {"naru_clock_offset_milliseconds": ("60000x30", "20x30")},
    "NaruBackupOverdue": {"naru_backup_overdue": ("1x30", "0x25 1x4")},
    "NaruDecisionsNotBackedUp": {"naru_backup_decisions_lag_seconds": ("90x30", "0x25 90x4")},
    "NaruCertificateExpires": {
        "naru_certificate_expiry_timestamp_seconds": ("1123200x30", "1296000x30")},
    "NaruDiskFilling": {"naru_disk_used_percent": ("75x30", "60x30")},
    "NaruDiskFullSoon": {"naru_disk_full_in_seconds": ("7200x30", "600000x30")},
    "NaruDiskFull": {'naru_disk_room{work="streams"}': ("0x30", "1x30"),
                     'naru_disk_room{work="sessions"}': ("1x30", "1x30")},
    "NaruMemoryLimit": {"naru_memory_high": ("1x30", "0x30")},
    "NaruBackpressure": {"naru_shards_paused": ("1x30", "0x27 1 0 1")},
    "NaruSlowCommits": {BUCKET % "0.25": ("0+10x30", "0+100x30"),
                        BUCKET % "2": ("0+100x30", "0+100x30"),
                        BUCKET % "+Inf": ("0+100x30", "0+100x30")},
    "NaruMessagesDropped": {'naru_dropped_total{cause="queue_full"}': ("0x27 1x2", "5x30"),
                            'naru_dropped_total{cause="expired"}': ("0x30", "0+9x30")},
    "NaruDeadLetters": {'naru_rule_dead_letters_total{rule="r"}': ("0+1x30", "7x30")},
    "NaruSinkDeadLetters": {'naru_sink_dead_letters_total{sink="s"}': ("0x27 4x2", "4x30")},
    "NaruSinkBehind": {'naru_sink_lag_seconds{sink="s"}': ("0+60x30", "60x30")},
    "NaruSinkLostRecords": {'naru_sink_lost_total{sink="s"}': ("0x27 4x2", "4x30")},
    "NaruSourceLostRecords": {'naru_source_lost_total{source="s"}': ("0x27 4x2", "4x30")},
    "NaruSinkPaused": {'naru_sink_paused{sink="s"}': ("1x30", "0x25 1x4")},
    "NaruMetricsStale": {'node_textfile_mtime_seconds{file="/a/naru.prom"}': ("60x30", "0+60x30")},
    "NaruSourceStalled": {'naru_source_stalled{source="s"}': ("1x30", "0x28 1 1")},
    "NaruBridgeDown": {'naru_bridge_connected{bridge="b",instance="1"}': ("0x30", "0x30"),
                       'naru_bridge_connected{bridge="b",instance="2"}': ("0x30", "1x30")},
}
LOSSES = {alert: next(iter(inputs)) for alert, inputs in CASES.items()
          if re.search("Lost|Dropped|DeadLetters", alert)}
# The first scrape already has the loss. After a short restart, the counter can look unchanged.
EARLY_LOSSES = [(alert, inputs) for alert, series in LOSSES.items() for inputs in (
    {series: ("_x25 4x5", "_x25 0x5")},
    {series: ("4x30", "4x30"), "naru_uptime_seconds": ("0+60x25 0+60x4", "0+60x30")})]


def with_job(series):
    name, _, labels = series.partition("{")
    return f'{name}{{job="naru",{labels or "}"}'


def test_each_alert_fires_only_when_it_should(tmp_path):
    assert set(CASES) == {rule["alert"] for rule in RULES}
    tests = [{"name": f"{alert} {expected}", "interval": "1m",
              "input_series": [{"series": with_job(series), "values": values[1 - expected]}
                               for series, values in inputs.items()],
              "promql_expr_test": [{
                  "expr": f'count(ALERTS{{alertname="{alert}",alertstate="firing"}}) or vector(0)',
                  "eval_time": "30m", "exp_samples": [{"labels": "{}", "value": expected}]}]}
             for alert, inputs in [*CASES.items(), *EARLY_LOSSES] for expected in (1, 0)]
    (tmp_path / "tests.yml").write_text(
        yaml.safe_dump({"rule_files": [str(FOLDER / "alerts.yml")], "tests": tests}))
    tool("promtool", "check", "rules", FOLDER / "alerts.yml")
    assert "SUCCESS" in tool("promtool", "test", "rules", tmp_path / "tests.yml").stdout


def test_the_alerts_name_only_metrics_and_labels_that_exist():
    reference = (ROOT / "deploy" / "guide" / "metrics.md").read_text()
    for rule in RULES:
        grouped = re.findall(r"(?:by|without) \(([^)]*)\)", rule["expr"])
        labels = {*re.findall(r"(\w+)[=!][~\"]", rule["expr"]), *", ".join(grouped).split(", ")}
        # A metric that is joined by the scrape's labels needs none of the rule's other labels.
        for joined, metric in re.findall(r"(on \(job, instance\) )?(naru_\w+)", rule["expr"]):
            [row] = re.findall(rf"^\| `{metric.removesuffix('_bucket')}` .*", reference, re.M)
            needed = set() if joined else labels - {"job", ""}
            assert all(f"`{label}`" in row for label in needed), rule["alert"]


def test_every_query_of_the_grafana_dashboard_has_a_result(start_broker, tmp_path):
    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}/archive\n"
    broker = start_broker(with_api(), DEFAULT_SECTIONS + sink)
    dashboard = json.loads((FOLDER / "grafana.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    variables = [re.fullmatch(r"label_values\((.*), (\w+)\)", each["query"]).groups()
                 for each in dashboard["templating"]["list"] if each["type"] == "query"]
    assert len(queries) >= len(dashboard["panels"]) > 10 and len(variables) == 2
    jobs = [scrape_job("naru", [broker], create_token(broker, "viewer"))]
    with contextlib.closing(Prometheus(tmp_path, jobs)) as prometheus, driving_fleet(broker, 5):
        def results(query):
            for name, value in ("$job", "naru"), ("$instance", ".*"), ("$__rate_interval", "1m"):
                query = query.replace(name, value)
            return [each for each in prometheus.query(query) if each["value"][1] != "NaN"]

        for query in queries:
            wait_until(lambda query=query: results(query), 60, query)
        for query, label in variables:
            assert label in results(query)[0]["metric"]
