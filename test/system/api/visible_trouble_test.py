"""Status, the log and naru show what does not work, and events reach a reader behind a proxy."""

import contextlib
import socket
import subprocess

from cluster_actions import await_problem, metric, naru, run_naru
from http_api import client_of, with_api
from narud_server import DEFAULT_SECTIONS, UnixConnection, wait_until
from raw_mqtt import V5


def test_a_rule_that_rejects_everything_is_red_until_it_works(start_broker, join):
    broker = start_broker("", DEFAULT_SECTIONS.replace("${topic[1]}", "${vin}"))
    client = join(broker, V5)
    for _ in range(20):
        client.publish("vehicles/a/telemetry", b'{"VIN": 1}', 1)
    assert "dead letters" in await_problem(broker, "rule telemetry")
    wait_until(lambda: "warning rule_rejecting" in broker.log(), 30, "the log")
    assert broker.get("/v1/health/ready")["ready"]
    for _ in range(20):
        client.publish("vehicles/a/telemetry", b'{"vin": 1}', 1)
    wait_until(lambda: broker.status()["health"] == "green", 60, "the recovery")


def test_dead_letters_that_fail_again_turn_no_rule_red(start_broker, join):
    sections = DEFAULT_SECTIONS.replace("${topic[1]}", "${vin}")
    sections += "rule other\nfrom other\nto telemetry\nkey ${id}\n"
    broker = start_broker("shards 2", sections)
    client = join(broker, V5)
    for _ in range(20):
        client.publish("vehicles/a/telemetry", b'{"VIN": 1}', 1)
    broker.restart()
    run_naru(broker, "stream", "redrive")
    assert sum(each["dead_letters"] for each in broker.get("/v1/rules")["rules"]) == 20
    client = join(broker, V5)
    for _ in range(20):
        client.publish("other", b"{}", 1)
    await_problem(broker, "rule other")  # So the rules have been checked since the redrive.
    assert "rule telemetry" not in str(broker.status()["problems"])


def test_a_pause_and_a_loss_are_warnings_on_each_node(start_cluster, join, tmp_path):
    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}\n"
    nodes = first, *_ = start_cluster("", DEFAULT_SECTIONS + sink)

    def await_warning(text):
        def has_only_it(status):
            found = [text in each for each in status["warnings"]]
            return status["health"] == "green" and found == [True]

        wait_until(lambda: all(has_only_it(node.status()) for node in nodes), 60, text)
        assert text in run_naru(first, "status").stdout

    naru(first, "sinks", "pause", "archive")
    await_warning("sink archive is paused")
    assert metric(first, 'naru_sink_paused{sink="archive"}') == 1
    join(first, V5).publish("vehicles/a/telemetry", b"1", 1)
    naru(first, "stream", "clear", "telemetry", "--yes")
    naru(first, "sinks", "resume", "archive")
    await_warning("sink archive has lost 1 records")


def test_a_misspelt_device_gets_a_warning(own_broker, join):
    join(own_broker, V5, "car1").publish("vehicles/car1/telemetry", b'{"speed": 1}', 1)
    for command in "cmd list", "devices tags", "devices trips", "devices history":
        unknown, known = (run_naru(own_broker, *command.split(), car) for car in ("cra1", "car1"))
        assert "check its spelling" in unknown.stderr and unknown.returncode == 0, command
        assert known.stderr == "", command


def test_events_pass_a_plain_nginx(start_broker, join, tmp_path):
    broker = start_broker(with_api(), DEFAULT_SECTIONS)
    api, proxy = client_of(broker, "viewer"), broker.directory / "nginx"
    kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
    (tmp_path / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {tmp_path}/pid; events {{}} http {{ access_log off;"
        + "".join(f"{kind}_temp_path {tmp_path};" for kind in kinds)
        + f"server {{ listen unix:{proxy}; location / {{ proxy_pass {api.url}; }} }} }}"
    )

    def is_listening():
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(str(proxy)) == 0

    with contextlib.ExitStack() as stack:
        command = ["/usr/sbin/nginx", "-e", "stderr", "-c", tmp_path / "nginx.conf"]
        stack.callback(stack.enter_context(subprocess.Popen(command)).kill)
        wait_until(is_listening, 30, "nginx")
        link = stack.enter_context(contextlib.closing(UnixConnection(str(proxy), 30)))
        headers = {"Accept": "text/event-stream"}
        api.send(link, "GET", "/v1/streams/telemetry/records", headers=headers)
        join(broker, V5).publish("vehicles/a/telemetry", b"moving", 1)
        assert any(b"moving" in line for line in link.getresponse())
