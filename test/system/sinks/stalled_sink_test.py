"""When a sink is stalled, and what it says while the stream's retention goes on."""

import re
import signal
import threading

from cluster_actions import await_problem, naru
from http_api import run_naru
from kafka_checks import await_drained, sink
from narud_server import let_pass, wait_until
from scripted_http import Response
from sink_destinations import STREAM, sections
from stored_reports import send_reports

IN_FLIGHT = 10


def start_stalled(scripted, start_broker, retention):
    server = scripted(lambda _: Response(503))
    stream = STREAM.replace("stream reports", f"stream reports\n{retention}")
    lines = f"url {server.url}\nin_flight_records {IN_FLIGHT}"
    broker = start_broker("", sections("http", lines, stream))
    send_reports(broker, range(20), topic="report/{}")
    wait_until(lambda: server.requests)
    return server, broker


def stored(broker):
    streams = broker.get("/v1/streams")["streams"]
    return next(each["records"] for each in streams if each["name"] == "reports")


def test_a_stalled_sink_says_when_retention_reaches_it(scripted, start_broker):
    server, broker = start_stalled(scripted, start_broker, "retention 10h\nwait_for_sinks false")
    assert "reaches the sink's oldest record in about 9 h" in await_problem(broker, "stalled")
    assert 9 * 3600 < sink(broker)["retention_in_s"] < 10 * 3600
    server.script = lambda _: Response()
    await_drained(broker)
    assert "retention_in_s" not in sink(broker)


def test_naru_sinks_says_when_retention_reaches_a_paused_sink(scripted, start_broker):
    server = scripted(lambda _: Response())
    stream = STREAM.replace("stream reports", "stream reports\nretention 10h\nwait_for_sinks false")
    broker = start_broker("", sections("http", f"url {server.url}", stream))
    name = sink(broker)["name"]
    naru(broker, "sinks", "pause", name)
    assert run_naru(broker, "sinks").stderr == ""
    send_reports(broker, range(3), topic="report/{}")
    assert wait_until(lambda: run_naru(broker, "sinks").stderr) == (
        f"naru: sink {name} is paused; the retention of stream reports reaches the sink's oldest "
        "record in about 9 h\n")
    assert len(naru(broker, "sinks").splitlines()) == 1
    assert run_naru(broker, "sinks", "--json").stderr == ""


def test_a_loss_is_counted_at_once_and_only_once(scripted, start_broker):
    server, broker = start_stalled(scripted, start_broker, "retention_bytes 1M")
    total = 20
    for _ in range(3):  # Each round makes retention delete more.
        before = sink(broker)["lost"]
        total += len(send_reports(broker, range(total, total + 200), 10_000, topic="report/{}"))
        wait_until(lambda before=before: sink(broker)["lost"] > before, 30, "a counted loss")
    wait_until(lambda: stored(broker) <= 105, 30, "retention")
    wait_until(lambda: sink(broker)["lost"] >= total - stored(broker) - IN_FLIGHT, 30, "the count")
    assert "has reached the sink's oldest record" in await_problem(broker, "stalled")
    assert broker.log().count("sink_lost") == 1

    delivered = set()

    def accept(request):
        delivered.update(line["payload"]["n"] for line in request.lines())
        return Response()

    broker.restart()
    server.script = accept
    await_drained(broker)
    broker.restart()
    logged = re.findall(r"sink_lost .*?records=(\d+)", broker.log())
    assert sum(map(int, logged)) == total - len(delivered)
    assert sink(broker)["lost"] == 0


def test_a_frozen_broker_does_not_blame_the_target(scripted, start_broker):
    may_respond = threading.Event()
    server = scripted(lambda _: may_respond.wait(60) and Response())
    broker = start_broker("", sections("http", f"url {server.url}", STREAM))
    send_reports(broker, range(1), topic="report/{}")
    wait_until(lambda: server.requests)
    broker.send_signal(signal.SIGSTOP)
    let_pass(6)  # A sink is stalled after five seconds.
    broker.process.send_signal(signal.SIGCONT)
    wait_until(lambda: sink(broker)["last_error"] != "the target is hung")
    may_respond.set()
    await_drained(broker)
    assert "sink_stalled" not in broker.log()

    may_respond.clear()  # A target that really is silent is still noticed.
    send_reports(broker, range(1, 2), topic="report/{}")
    await_problem(broker, "the target is not responding")
    may_respond.set()
