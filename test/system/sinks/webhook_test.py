"""`sink http`, and with it what all sinks to services share: batches, retries and dead letters."""

import base64
import json
import subprocess
import threading
import time

import pytest

import bounds
from certificates import Authority
from http_api import run_naru
from kafka_checks import await_drained, await_state, send, sink
from narud_server import naru_binary, wait_until
from scripted_http import Response
from sink_destinations import STREAM, check_sink, dead_letters, sections


def numbers(requests):
    return [line["payload"]["n"] for request in requests for line in request.lines()]


def test_a_batch_has_json_lines_headers_and_a_key(scripted, start_broker, join):
    server = scripted()
    broker = start_broker(
        "",
        sections(
            "http",
            f"""
        url {server.url}/in?code=7
        username fleet
        password open sesame
        header X-Fleet: seoul
        batch_records 3
        batch_wait 30s""",
        ),
    )
    car = join(broker, client_id='car"1')
    for payload in '{"speed":\n30}', "text\r\nX-Evil: 1", b"\xff":
        car.publish("report/D-1", payload, 1)
    await_drained(broker, 20)  # A full batch does not wait.
    (request,) = server.requests
    assert (request.method, request.target) == ("POST", "/in?code=7")
    assert request.headers["Content-Type"] == "application/x-ndjson"
    assert request.headers["X-Fleet"] == "seoul" and "X-Evil" not in request.headers
    assert (
        request.headers["Authorization"]
        == "Basic " + base64.b64encode(b"fleet:open sesame").decode()
    )
    assert len(request.headers["Idempotency-Key"]) == 32
    lines = request.lines()
    assert [line.get("payload") for line in lines] == [{"speed": 30}, "text\r\nX-Evil: 1", None]
    assert lines[2]["payload_base64"] == "/w==" and len({line["id"] for line in lines}) == 3
    for name in "key", "sequence", "lane", "offset", "received_at", "client_id", "topic":
        assert [line[name] for line in lines] == [each[name] for each in broker.records("reports")]
    assert (sink(broker)["kind"], sink(broker)["target"]) == ("http", server.url)


def test_a_retry_has_the_same_key_and_obeys_retry_after(scripted, start_broker, join):
    times, responses = [], [Response(429, headers={"Retry-After": "2"}), Response(500), None]
    responses.append(Response(409, "still running"))

    def script(_):
        times.append(time.monotonic())
        return responses.pop(0) if responses else Response()

    server = scripted(script)
    broker = start_broker("", sections("http", f"url {server.url}"))
    car = join(broker)
    send(car, "a", range(1))
    wait_until(lambda: times)
    send(car, "a", range(1, 2))
    await_drained(broker)
    assert times[1] - times[0] >= 2
    keys = [request.headers["Idempotency-Key"] for request in server.requests]
    assert numbers(server.requests) == [0, 0, 0, 0, 0, 1] and len(set(keys[:5])) == 1
    assert keys[5] != keys[0]


@pytest.mark.parametrize("status", [400, 413, 422])
def test_a_rejected_record_alone_becomes_a_dead_letter(scripted, start_broker, join, status):
    accepted = []

    def script(request):
        if {13, 14, 77} & set(numbers([request])):
            return Response(status, "no\x1b[2J good")
        accepted.append(request)
        return Response()

    broker = start_broker("", sections("http", f"url {scripted(script).url}"))
    send(join(broker), "a", range(100))
    letters = dead_letters(broker, 3)
    await_drained(broker)
    assert [letter["payload"]["n"] for letter in letters] == [13, 14, 77]
    assert f"HTTP {status}" in str(letters[0]) and "no [2J good" in str(letters[0])
    assert numbers(accepted) == [n for n in range(100) if n not in (13, 14, 77)]


def test_an_operator_can_declare_the_records_of_all_keys_bad(scripted, start_broker, join):
    server = scripted(lambda _: Response(422, "no speed"))
    broker = start_broker("", sections("http", f"url {server.url}"))
    car = join(broker)
    for key in range(20):
        send(car, key, range(2))
    remedy = "refused_record always_dead_letter"
    assert remedy in await_state(broker, "stalled")["last_error"]
    text = broker.config_file.read_text()
    broker.config_file.write_text(text.replace(server.url, f"{server.url}\n{remedy}"))
    assert broker.api("POST", "/v1/config/reload")[1] == {"problems": []}
    await_drained(broker)
    assert len(broker.records("dead-letter")) == 40


def test_with_stall_no_record_passes_a_rejected_one(scripted, start_broker, join):
    accepted, rejected = [], {5}

    def script(request):
        if rejected & set(numbers([request])):
            return Response(400, "not yet")
        accepted.append(request)
        return Response()

    broker = start_broker("", sections("http", f"url {scripted(script).url}\nrefused_record stall"))
    send(join(broker), "a", range(10))
    assert "not yet" in await_state(broker, "stalled")["last_error"]
    assert numbers(accepted) == list(range(5))
    rejected.clear()
    await_drained(broker)
    assert numbers(accepted) == list(range(10)) and sink(broker)["dead_letters"] == 0


@pytest.mark.parametrize(
    "status, words",
    [
        (301, "redirects are not followed"),
        (404, "not found"),
        (400, "plain HTTP request"),
        (401, "credentials missing or wrong"),
    ],
)
def test_a_wrong_setup_loses_nothing_and_is_named(scripted, start_broker, join, status, words):
    elsewhere = scripted()
    server = scripted(
        lambda _: Response(
            status, "The plain HTTP request was sent to HTTPS port", {"Location": elsewhere.url}
        )
    )
    broker = start_broker("", sections("http", f"url {server.url}"))
    send(join(broker), "a", range(3))
    wait_until(lambda: words in sink(broker)["last_error"])
    code, detail = check_sink(broker)
    assert code == 1 and words in detail
    server.script = lambda _: Response()
    await_drained(broker)
    assert check_sink(broker)[0] == 0
    assert (sink(broker)["delivered"], sink(broker)["dead_letters"]) == (3, 0)
    assert not elsewhere.requests


def test_secrets_appear_nowhere(scripted, start_broker, join):
    server = scripted(lambda request: Response(403, f"{request.target} {request.headers}"))
    broker = start_broker(
        "log_type all",
        sections(
            "http",
            f"""
        url {server.url}/hooks/SECRET-PATH?code=SECRET-CODE
        header Authorization Bearer SECRET-TOKEN
        header X-Api-Key SECRET-KEY""",
        ),
    )
    send(join(broker), "a", range(1))
    assert "(hidden)" in await_state(broker, "stalled")["last_error"]
    shown = [
        broker.log(),
        json.dumps(broker.status()),
        json.dumps(sink(broker)),
        check_sink(broker)[1],
    ]
    for flags in [], ["--json"]:
        shown.append(
            subprocess.run(
                [naru_binary(), *flags, "config", "dump", broker.config_file],
                check=True,
                capture_output=True,
                text=True,
            ).stdout
        )
    assert "SECRET" not in "".join(shown)


def test_tls_verifies_the_server_and_presents_a_certificate(scripted, start_broker, join, tmp_path):
    authority = Authority(tmp_path / "ca")
    server = scripted(
        certificate=authority.issue("server", "server", alternative="IP:127.0.0.1"),
        client_ca=authority.crt,
    )
    broker = start_broker("", sections("http", f"url {server.url}"))
    send(join(broker), "a", range(2))
    code, detail = check_sink(broker)
    assert code == 1 and "certificate" in detail and not server.requests
    certificate, key = authority.issue("naru", "naru")
    broker.sections += f"cafile {authority.crt}\ncertfile {certificate}\nkeyfile {key}\n"
    await_drained(broker.restart())
    assert numbers(server.requests) == [0, 1]


def test_the_cas_of_ssl_cert_file_are_trusted(scripted, start_broker, join, tmp_path):
    authority = Authority(tmp_path / "ca")
    server = scripted(certificate=authority.issue("server", "server", alternative="IP:127.0.0.1"))
    broker = start_broker("", sections("http", f"url {server.url}"))
    send(join(broker), "a", range(2))
    assert "certificate" in check_sink(broker)[1]
    broker.prefix = ["env", f"SSL_CERT_FILE={authority.crt}"]
    await_drained(broker.restart())
    assert numbers(server.requests) == [0, 1]


def test_a_success_does_not_end_the_waits_after_429(scripted, start_broker, join):
    times, statuses = [], [429, 429, 200, 429]

    def script(_):
        times.append(time.monotonic())
        return Response(statuses.pop(0) if statuses else 200)

    server = scripted(script)
    broker = start_broker("", sections("http", f"url {server.url}\nbatch_records 1"))
    send(join(broker), "a", range(2))
    await_drained(broker)
    assert numbers(server.requests) == [0, 0, 0, 1, 1]
    assert times[1] - times[0] >= 1 and times[2] - times[1] >= 2 and times[4] - times[3] >= 1.8


def test_start_at_latest_skips_only_what_is_older_than_the_sink(scripted, start_broker, join):
    server = scripted(lambda _: Response(503))
    broker = start_broker("", STREAM)
    send(join(broker), "a", range(3))
    broker.sections = sections("http", f"url {server.url}\nstart_at latest")
    car = join(broker.restart())
    send(car, "a", range(3, 5))
    send(car, "b", range(5, 6))  # Its lane was empty when the sink started.
    wait_until(lambda: server.requests)
    working = scripted()
    broker.sections = broker.sections.replace(server.url, working.url)
    await_drained(broker.restart())
    assert sorted(numbers(working.requests)) == [3, 4, 5]


@pytest.mark.parametrize(("version", "status"), [(5, 409), (6, 201)])
def test_a_definition_needs_format_6_for_start_at(scripted, start_broker, version, status):
    server = scripted()
    settings = f"max_format_version {version}\napi_sink_host 127.0.0.1:{server.port}"
    broker = start_broker(settings, STREAM)
    definition = {"kind": "http", "from": "reports", "url": server.url, "start_at": "latest"}
    assert broker.api("PUT", "/v1/sinks/main", definition)[0] == status


@pytest.mark.measures
def test_a_hung_service_holds_up_neither_a_reload_nor_a_stop(scripted, start_broker, join):
    released = threading.Event()
    hung, healthy = scripted(lambda _: released.wait() and None), scripted()
    broker = start_broker("", sections("http", f"url {hung.url}"))
    try:
        send(join(broker), "a", range(3))
        wait_until(lambda: hung.requests)
        text = broker.config_file.read_text()
        broker.config_file.write_text(text.replace(hung.url, healthy.url))
        assert broker.api("POST", "/v1/config/reload")[1] == {"problems": []}
        await_drained(broker)
        assert numbers(healthy.requests) == [0, 1, 2]

        healthy.script = hung.script
        testing = subprocess.Popen(
            [naru_binary(), "--socket", broker.api_socket, "sinks", "test", "main"]
        )
        wait_until(lambda: not healthy.requests[-1].body)
        assert broker.api("POST", "/v1/sinks/main/test")[0] == 409
        begun = time.monotonic()
        assert broker.terminate() == 0 and testing.wait() != 0
        bounds.below(time.monotonic() - begun, 3, "seconds to stop")
        assert "whose target hangs" not in broker.log()
    finally:
        released.set()


def test_the_test_of_an_unknown_sink_or_a_file_sink(start_broker, tmp_path):
    broker = start_broker("", sections("file", f"directory {tmp_path}/out"))
    assert run_naru(broker, "sinks", "test", "main").stdout.startswith("sink main: ok: directory")
    unknown = run_naru(broker, "sinks", "test", "other")
    assert unknown.returncode == 1 and "there is no sink 'other'" in unknown.stderr


def test_an_unusual_status_does_not_blame_the_record(scripted, start_broker, join) -> None:
    statuses = iter([424, 499])
    server = scripted(lambda _: Response(next(statuses, 200)))
    broker = start_broker("", sections("http", f"url {server.url}"))
    join(broker).publish("report/a", "{}", 1)
    await_drained(broker)
    assert not list(statuses) and not broker.records("dead-letter")
