"""What release 0.3.0 added to a store: one build writes it, and another must find and use it.

These are waiting guards, alerts, trips, zones, tags, erasures, tokens that are limited to commands,
rules with the options for trackers, and a defined sink that is paused and rewound.
"""

import contextlib
import json

from alert_fixture import use_alerts, write_alerts
from format_3_fixture import publish_report, use_guards, write_guards
from http_api import ApiClient, await_record_set, create_token
from narud_server import let_pass, wait_until
from scripted_http import ScriptedServer
from store_fixture import PATIENCE_SECONDS, call, connect

SINK = {"kind": "http", "from": "cells", "url": "${secret:hook}"}
RULE = {"from": "batches/+", "split": "cells", "each_where": "volts > 0", "to": "cells"}
BATCH = json.dumps({"cells": [{"volts": 3}, {"volts": 0}, {"volts": 4}]})


@contextlib.contextmanager
def webhook():
    """Yields the defined sink's target. Its `settings` let a node reach it."""
    with contextlib.closing(ScriptedServer()) as hook:
        host = hook.url.removeprefix("http://")
        hook.settings = f"api_sink_secret hook {hook.url}/\napi_sink_host {host} secret=hook\n"
        yield hook


def await_volts(hook, expected):
    """Also forgets the requests."""
    def arrived():
        lines = {line["id"]: line for request in hook.requests for line in request.lines()}
        return [line["payload"]["volts"] for line in lines.values()]

    wait_until(lambda: arrived() == expected, PATIENCE_SECONDS, "the sink's records")
    hook.requests.clear()


def await_sink(node, **fields):
    wait_until(lambda: any(fields.items() <= each.items()
                           for each in node.get("/v1/sinks")["sinks"]),
               PATIENCE_SECONDS, f"a sink with {fields}")


def publish_batch(node):
    with contextlib.closing(connect(node, "battery")) as battery:
        assert battery.publish("batches/battery", BATCH, 1).code < 0x80


def write_sink(node, hook):
    for path, body in (("streams/cells", {}), ("rules/cells", RULE), ("sinks/hook", SINK)):
        call(node, "PUT", f"/v1/{path}", body)
    publish_batch(node)
    await_volts(hook, [3, 4])
    await_sink(node, lag=0)
    call(node, "POST", "/v1/sinks/hook/pause")
    await_sink(node, state="paused")
    call(node, "POST", "/v1/sinks/hook/rewind?to=0")


def write_rentals(node):
    """The first of two rentals is erased."""
    with contextlib.closing(connect(node, "rented")) as car:
        publish_report(car, {"renter": 1})
        let_pass(0.01)  # The reports must differ in their time of receipt.
        publish_report(car, {"renter": 2})
    at = node.records("telemetry", "from=earliest&key=rented")[0]["received_at"]
    call(node, "DELETE", f"/v1/devices/rented?from={at}&to={at}")
    return at


def write_fleet(node, ca, hook):
    write_guards(node)
    write_alerts(node)
    write_sink(node, hook)
    notes = {"rented_at": write_rentals(node),
             "token": create_token(node, "commander", "renter", devices="rented",
                                   commands=["unlock"])}
    (ca.home / "fleet.json").write_text(json.dumps(notes))


def use_fleet(node, ca, hook, join, is_restored=False):
    notes = json.loads((ca.home / "fleet.json").read_text())
    await_record_set(node)
    use_guards(node, join)
    use_alerts(node, is_restored)

    records = node.records("telemetry", "from=earliest&key=rented")
    assert [json.loads(each["payload"]) for each in records] == [{"renter": 2}]
    at = notes["rented_at"]
    history = node.get(f"/v1/devices/rented/history?signals=renter&from={at}&to={at + 60_000}")
    assert [value for _, value in history["signals"]["renter"]] == [2]
    renter = ApiClient(node, notes["token"])
    renter.post("/v1/devices/rented/commands", {"name": "immobilise"}).expect(403)
    renter.post("/v1/devices/rented/commands", {"name": "unlock"}).expect(201)

    assert SINK.items() <= node.get("/v1/sinks/hook").items()
    await_sink(node, state="paused", lag=1)
    assert not hook.requests
    publish_batch(node)
    call(node, "POST", "/v1/sinks/hook/resume")
    await_volts(hook, [3, 4, 3, 4])
