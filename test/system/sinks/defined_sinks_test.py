"""Sinks that are defined through the API, within what the configuration file grants."""

import contextlib
import json
from urllib.parse import quote

import pytest

from certificates import Authority
from http_api import audit_records, client_of, run_naru, with_api
from kafka_checks import Devices, await_drained, await_state, check, sink
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled
from scripted_http import Response
from sink_destinations import STREAM, check_sink
from sink_servers import KEY_ID, SECRET

PATH, KEY, VALUE = "/v1/sinks/main", "${secret:key}", "s3cret-0123"


def grant(port, value=VALUE, more=""):
    return f"api_sink_secret key {value}\napi_sink_host 127.0.0.1:{port} secret=key {more}\n"


def definition(kind="http", **options):
    return {"kind": kind, "from": "reports", **options}


def define(broker, body):
    status, answer = broker.api("PUT", PATH, body)
    assert status in (200, 201), answer


def reload_with(broker, old, new):
    broker.settings = broker.settings.replace(old, new)
    broker.config_file.write_text(broker.config_file.read_text().replace(old, new))
    assert broker.api("POST", "/v1/config/reload")[0] == 200


def check_delivered(broker, target, devices):
    await_drained(broker)
    sent = [(key, n) for key, numbers in devices.acknowledged.items() for n in numbers]
    assert sorted(target.arrived()) == sorted(sent)


def test_a_sink_is_defined_changed_and_deleted(start_broker, destination, join):
    target, devices = destination("http"), Devices(join)
    broker = start_broker(grant(target.front.port), STREAM)
    for path in ("/first", "/second"):
        options = (f"url={target.front.url}{path}", f"header=Authorization Bearer {KEY}")
        done = run_naru(broker, "sinks", "set", "main", "--kind=http", "--from=reports", *options)
        assert done.stdout == "sink main is in force\n", done
        devices.send(broker, 2)
        check_delivered(broker, target, devices)
        assert target.front.requests[-1].target == path
    assert target.front.requests[-1].headers["Authorization"] == f"Bearer {VALUE}"
    reload_with(broker, f"key {VALUE}", "renamed 1234")
    broker.restart()
    devices.send(broker, 2)
    assert "api_sink_secret key" in await_state(broker, "stalled")["last_error"]
    reload_with(broker, "renamed 1234", "key rotated")
    check_delivered(broker, target, devices)
    assert target.front.requests[-1].headers["Authorization"] == "Bearer rotated"

    shown = json.loads(run_naru(broker, "--json", "sinks", "show", "main").stdout)
    assert run_naru(broker, "sinks", "delete", "main").returncode == 0
    assert broker.get("/v1/sinks")["sinks"] == []
    devices.send(broker, 2)
    define(broker, shown)
    check_delivered(broker, target, devices)


def test_no_secret_is_returned_logged_audited_or_stored(start_broker, scripted, join):
    echo = scripted(lambda request: Response(401, f"wrong: {request.headers['X-Key']}"))
    broker = start_broker(with_api(grant(echo.port) + "log_type all"), STREAM)
    api = client_of(broker)
    seen = [api.put(PATH, definition(url=echo.url, header=f"X-Key {VALUE}")).expect(400)]
    seen.append(api.put(PATH, definition(url=echo.url, header=f"X-Key {KEY}")).expect(201))
    Devices(join).send(broker, 1)
    wait_until(lambda: "wrong: (hidden)" in sink(broker)["last_error"], 60)
    seen += [api.get(path).expect() for path in (PATH, "/v1/sink-options", "/v1/status")]
    seen += [check_sink(broker), audit_records(broker), broker.log_file.read_text()]
    for how in ([], ["--json"]):
        seen.append(run_naru(broker, *how, "config", "dump", broker.config_file).stdout)
        assert "api_sink_secret" in seen[-1]
    assert KEY in str(audit_records(broker)) and VALUE not in str(seen)
    broker.terminate()
    files = [file for file in broker.data.rglob("*") if file.is_file()]
    assert [file for file in files if VALUE.encode() in file.read_bytes()] == []


def test_what_the_file_does_not_grant_is_refused(start_broker, scripted, tmp_path, monkeypatch):
    other = scripted()
    own = scripted(lambda request: Response(307, "", {"Location": other.url}))
    monkeypatch.setenv("http_proxy", other.url)
    monkeypatch.setenv("no_proxy", "")
    monkeypatch.setenv("NO_PROXY", "")
    secrets = "api_sink_secret spare 12345\napi_sink_secret words a b c"
    broker = start_broker(grant(own.port) + secrets, STREAM)
    hook = definition(url=own.url)
    bucket = definition("s3", endpoint=own.url, bucket="b")
    kafka = definition("kafka", brokers=f"127.0.0.1:{own.port}", topic="t")
    for body, status, reason in [
        (definition(url=other.url), 403, f"api_sink_host 127.0.0.1:{other.port}"),
        (definition(url=f"{own.url}@127.0.0.1:{other.port}"), 400, "user name"),
        (definition(url=f"{own.url}/?key=1"), 400, "without a query"),
        (definition("file", directory=str(tmp_path)), 400, "only in the configuration file"),
        (definition("smtp"), 400, "kind must be"),
        ({**hook, "from": "missing"}, 409, "needs the stream"),
        ({**hook, "cafile": str(tmp_path)}, 400, "only in the configuration file"),
        ({**hook, "username": "u", "password": "plain"}, 400, "${secret:NAME}"),
        ({**hook, "username": KEY}, 400, "cannot hold a secret"),
        ({**hook, "header": "X ${secret:spare}"}, 403, "secret=spare"),
        ({**hook, "header": "X ${secret:none}"}, 403, "api_sink_secret none"),
        ({**hook, "header": "Content-Type a\r\nHost: b"}, 400, "one line"),
        ({**hook, "header": "X ${secret:words}"}, 400, "one word"),
        (bucket, 403, "aws=node"),
        ({**bucket, "aws_metadata_url": other.url}, 400, "only in the configuration file"),
        ({**kafka, "brokers": f"127.0.0.1:{own.port},127.0.0.1:{other.port}"}, 403, "sink_host"),
        ({**kafka, "plugin.library.paths": str(tmp_path)}, 400, "unknown option"),
    ]:
        refusal = broker.api("PUT", PATH, body)
        assert refusal[0] == status and reason in refusal[1]["error"], (body, refusal)
    assert broker.get("/v1/sinks")["sinks"] == own.connections == []
    define(broker, hook)
    assert "redirects are not followed" in check_sink(broker)[1]
    assert other.connections == []
    assert start_broker("", STREAM).api("PUT", PATH, hook)[0] == 403


def test_a_host_with_a_cafile_gets_a_secret_url_only_over_tls(start_broker, scripted, tmp_path):
    authority = Authority(tmp_path)
    hook = scripted(certificate=authority.issue("hook", "hook", alternative="IP:127.0.0.1"))
    broker = start_broker(grant(hook.port, f"{hook.url}/?key=1", f"cafile={authority.crt}"), STREAM)
    assert broker.api("PUT", PATH, definition(url=hook.url.replace("https", "http")))[0] == 400
    define(broker, definition(url=KEY))
    assert check_sink(broker)[0] == 0 and hook.requests[-1].target == "/?key=1"


def test_conflicts_and_the_limit(start_broker, destination):
    target = destination("http")
    broker = start_broker(grant(target.front.port), target.sections())
    body = {**definition(url=target.front.url), "from": "alerts"}
    assert broker.api("PUT", "/v1/streams/alerts", {})[0] == 201
    assert (broker.api("PUT", PATH, body)[0], broker.api("DELETE", PATH)[0]) == (409, 404)
    assert [broker.api("PUT", f"{PATH}{n}", body)[0] for n in range(33)] == [201] * 32 + [507]
    assert broker.api("DELETE", "/v1/streams/alerts")[0] == 409


def test_a_node_that_does_not_permit_the_sink_keeps_its_position(destination, servers, join):
    target, devices = destination("http"), Devices(join, [f"car{n}" for n in range(24)])
    settings = "shards 1\n" + grant(target.front.port)
    with contextlib.closing(ReplicatedCluster(3, settings, STREAM)) as cluster:
        servers.extend(cluster.nodes)
        first, second, odd = cluster.start().nodes
        await_settled(cluster.nodes)
        define(second, definition(url=target.front.url))
        devices.send(first, 2)
        check_delivered(first, target, devices)
        reload_with(odd, "api_sink_host", "#api_sink_host")
        devices.send(first, 2)
        assert "api_sink_host" in await_state(first, "stalled")["last_error"]
        assert odd.get("/v1/sinks?local=true")["sinks"][0]["lag"] > 0
        assert odd.status()["health"] == "red" and check_sink(odd)[0] == 1
        reload_with(odd, "#api_sink_host", "api_sink_host")
        check_delivered(first, target, devices)


def test_postgres_ignores_the_environment(start_broker, destination, scripted, join, monkeypatch):
    target, other, devices = destination("postgres"), scripted(), Devices(join)
    port, password = target.server.port, target.server.password
    with monkeypatch.context() as environment:
        environment.setenv("PGPASSWORD", password)
        environment.setenv("PGHOSTADDR", "not an address")
        broker = start_broker(grant(port), STREAM)
    url = f"postgresql://{target.name}@127.0.0.1:{port}/{target.name}"
    body = definition("postgres", url=url, table="reports")
    assert "password is required" in broker.api("PUT", PATH, body)[1]["error"]
    define(broker, {**body, "password": KEY, "url": url + quote(f"' port='{other.port}")})
    assert "password authentication failed" in check_sink(broker)[1]
    assert other.connections == []
    define(broker, {**body, "password": KEY})
    devices.send(broker, 2)
    reload_with(broker, VALUE, password)
    check_delivered(broker, target, devices)


@pytest.mark.long
@pytest.mark.parametrize("kind", ["s3", "influxdb", "opentsdb", "kinesis", "firehose", "sqs"])
def test_other_kinds_deliver(kind, start_broker, destination, join, monkeypatch):
    target, devices = destination(kind), Devices(join)
    options = dict(line.split(" ", 1) for line in target.lines().splitlines())
    if kind == "s3":
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", options.pop("aws_access_key_id"))
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", options.pop("aws_secret_access_key"))
    elif options.get("aws_access_key_id") == KEY_ID:
        options["aws_secret_access_key"] = KEY
    broker = start_broker(grant(target.front.port, SECRET, "aws=node" * (kind == "s3")), STREAM)
    define(broker, definition(kind, **options))
    devices.send(broker, 2)
    check_delivered(broker, target, devices)


@pytest.mark.long
def test_a_broker_that_kafka_advertises_needs_a_grant(kafka, start_broker, unique, join):
    """The listener behind the wire advertises the wire's address."""
    port, topic, devices = kafka.wire.target[1], kafka.create_topic(unique("api")), Devices(join)
    broker = start_broker(grant(port) + f"#api_sink_host {kafka.wire.address}", STREAM)
    define(broker, definition("kafka", brokers=f"127.0.0.1:{port}", topic=topic))
    devices.send(broker, 2)
    wait_until(lambda: "Permission denied" in sink(broker)["last_error"], 60)
    assert sink(broker)["delivered"] == 0
    reload_with(broker, "#api_sink_host", "api_sink_host")
    await_drained(broker)
    check(kafka.records(topic), devices.acknowledged)
