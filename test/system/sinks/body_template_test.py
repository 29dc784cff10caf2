"""`body_template` of `sink http`."""

import json
import urllib.parse

from kafka_checks import await_drained
from sink_destinations import STREAM, dead_letters, sections

HOSTILE = '", "admin": true, "x": "\\\n\u0000${note} #'


def test_values_cannot_change_the_structure_of_json(scripted, start_broker, join):
    server = scripted()
    template = '{"text": "#1 ${topic[1]}: ${note}", "note": ${note}, "none": ${absent}}'
    broker = start_broker("", sections("http", f"url {server.url}\nbody_template {template}"))
    car = join(broker)
    for note in HOSTILE, HOSTILE, {"a": [1]}:
        car.publish("report/car1", json.dumps({"note": note}, separators=(",", ":")), 1)
    await_drained(broker)
    assert [each.json() for each in server.requests] == [
        {"text": f"#1 car1: {HOSTILE}", "note": HOSTILE, "none": None},
        {"text": f"#1 car1: {HOSTILE}", "note": HOSTILE, "none": None},
        {"text": '#1 car1: {"a":[1]}', "note": {"a": [1]}, "none": None},
    ]
    assert {each.headers["Content-Type"] for each in server.requests} == {"application/json"}
    assert len({each.headers["Idempotency-Key"] for each in server.requests}) == 3


def test_a_record_without_a_value_becomes_a_dead_letter(scripted, start_broker, join):
    server = scripted()
    template = "${note} by ${coalesce(driver, 'nobody')}"
    broker = start_broker("", sections("http", f"url {server.url}\nbody_template {template}"))
    car = join(broker)
    for payload in "{}", r'{"note": "a\nb"}':
        car.publish("report/car1", payload, 1)
    assert "body_template: note has no value" in str(dead_letters(broker, 1))
    await_drained(broker)
    [request] = server.requests
    assert request.body == b"a\nb by nobody"
    assert request.headers["Content-Type"] == "text/plain; charset=utf-8"


def test_only_a_valid_template_can_be_defined(scripted, start_broker):
    server = scripted()
    broker = start_broker(f"api_sink_host 127.0.0.1:{server.port}", STREAM)
    sink = {"kind": "http", "from": "reports", "url": server.url}

    def put(template):
        return broker.api("PUT", "/v1/sinks/main", {**sink, "body_template": template})

    for template, words in [
        ('{"a": ${note}', "not valid JSON"),
        ("{${note}: 1}", "not valid JSON"),
        (r'{"a": "\${note}"}', "not valid JSON"),
        ("${note", "has no '}'"),
        ("${username}", "only in rules"),
        ("${secret:key}", "cannot hold a secret"),
    ]:
        status, answer = put(template)
        assert status == 400 and "body_template" in answer["error"] and words in answer["error"]
    assert put("${note}")[0] == 201


def test_values_cannot_change_the_fields_of_a_form(scripted, start_broker, join):
    server = scripted()
    form = "header content-type Application/X-WWW-Form-Urlencoded; charset=utf-8"
    options = f"url {server.url}\n{form}\nbody_template To=%2B1555&Body=${{note}}"
    broker = start_broker("", sections("http", options))
    note = "5 % + ü&To=+1666"
    join(broker).publish("report/car1", json.dumps({"note": note}), 1)
    await_drained(broker)
    [request] = server.requests
    assert urllib.parse.parse_qs(request.body.decode()) == {"To": ["+1555"], "Body": [note]}
