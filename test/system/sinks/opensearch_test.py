"""`sink opensearch` against a scripted server, and in the long run against OpenSearch."""

import datetime
import json
import re
import subprocess

import duckdb
import pytest

from kafka_checks import await_drained, await_state, send, sink
from narud_server import ROOT, naru_binary, wait_until
from scripted_http import Response
from sink_destinations import check_sink, dead_letters, sections
from sink_servers import KEY_ID, SECRET


def real_server(test):
    return pytest.mark.long(pytest.mark.xdist_group("opensearch")(test))


def test_each_item_of_a_bulk_response_is_judged(scripted, start_broker, join):
    failures = {
        1: [(429, "rejected_execution_exception"), (400, "index_closed_exception")],
        2: [(400, "mapper_parsing_exception")],
        3: [(409, "version_conflict_engine_exception")],
    }
    ids = {}

    def script(request):
        lines, items = request.lines(), []
        for action, document in zip(lines[::2], lines[1::2], strict=True):
            number = document["payload"]["n"]
            ids.setdefault(number, []).append(action["create"]["_id"])
            status, kind = failures[number].pop(0) if failures.get(number) else (201, None)
            items.append({"create": {"status": status, "error": {"type": kind, "reason": "why"}}})
        return Response(200, {"errors": True, "items": items})

    broker = start_broker(
        "", sections("opensearch", f"url {scripted(script).url}\nindex fleet\nindex_template false")
    )
    send(join(broker), "a", range(5))
    await_drained(broker)
    assert {number: len(each) for number, each in ids.items()} == {0: 1, 1: 3, 2: 1, 3: 1, 4: 1}
    assert len({each for some in ids.values() for each in some}) == 5
    (letter,) = dead_letters(broker, 1)
    assert letter["payload"] == {"n": 2} and "mapper_parsing_exception: why" in str(letter)


def test_a_200_of_another_server_delivers_nothing(scripted, start_broker, join):
    broker = start_broker("", sections("opensearch", f"url {scripted().url}\nindex fleet"))
    send(join(broker), "a", range(1))
    wait_until(lambda: "not that of the bulk API" in sink(broker)["last_error"])
    assert sink(broker)["lag"] == 1


def test_a_refused_template_stalls_the_sink(scripted, start_broker):
    server = scripted(lambda _: Response(403))
    broker = start_broker("", sections("opensearch", f"url {server.url}\nindex fleet"))
    assert "index template naru-fleet: HTTP 403" in await_state(broker, "stalled")["last_error"]


@real_server
def test_documents_are_searchable_and_devices_stay_in_their_indices(service, start_broker, join):
    server = service("opensearch")
    lines = f"url {server.url}\nindex cars-${{topic[1]}}\nindex_date %Y.%m"
    broker = start_broker("", sections("opensearch", f"{lines}\nrefused_record always_dead_letter"))
    assert check_sink(broker)[0] == 0
    car = join(broker)
    for payload in '{"speed":1}', '{"speed":\n1.5}', '{"speed":"fast"}', "[1]", b"\xff":
        car.publish("report/Log", payload, 1)
    await_drained(broker)
    car.publish("report/Log", '{"speed":{"a":1},"":2}', 1)
    car.publish('report/x","_id":"1', "{}", 1)
    letters = str(dead_letters(broker, 2))
    assert "is not a valid index name" in letters and "status 400" in letters
    hits = server.documents("cars-*")
    assert len(hits) == 5 and all(
        re.fullmatch(r"cars-log-\d{4}\.\d\d", hit["_index"]) for hit in hits
    )
    found = server.call(
        "POST",
        "/cars-*/_search",
        {
            "query": {"range": {"@timestamp": {"gte": "now-1h"}}},
            "aggs": {
                "top": {"max": {"field": "payload.speed"}},
                "keys": {"terms": {"field": "key"}},
            },
        },
    )
    assert found["aggregations"]["top"]["value"] == 1.5
    assert found["aggregations"]["keys"]["buckets"] == [{"key": "Log", "doc_count": 5}]


@real_server
def test_the_example_fills_kafka_a_lake_and_an_index(
    kafka, service, destination, start_broker, monkeypatch, tmp_path
):
    example = ROOT / "deploy" / "examples" / "socar"
    search, bucket = service("opensearch"), destination("s3")
    for topic in "message-boot", "message-log", "message-door", "kinematic":
        kafka.create_topic(topic)
    text = (example / "analytics.conf").read_text()
    for ours, theirs in (
        ("listener 1883 127.0.0.1", ""),
        ("allow_anonymous true", ""),
        ("127.0.0.1:9092", kafka.address),
        ("http://127.0.0.1:9200", search.url),
        ("http://127.0.0.1:9000", bucket.server.url),
        ("bucket fleet", f"bucket {bucket.name}"),
        ("rotate_after 1m", "rotate_after 1s"),
    ):
        assert ours in text
        text = text.replace(ours, theirs)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", KEY_ID)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    broker = start_broker("", text)
    subprocess.run(
        [
            naru_binary(),
            "fleet",
            "--profile",
            "sharing",
            "-n",
            "10",
            "--speed",
            "600",
            "--duration",
            "3s",
            "-p",
            str(broker.port),
        ],
        check=True,
        timeout=60,
        capture_output=True,
    )
    wait_until(lambda: not any(each["lag"] for each in broker.get("/v1/sinks")["sinks"]), 120)
    stored = {each["name"]: each["records"] for each in broker.get("/v1/streams")["streams"]}
    assert stored["dead-letter"] == 0 < stored["seconds"]
    assert len(kafka.records("kinematic")) == 60 * stored["seconds"]
    assert len(search.documents("reports-*")) == stored["reports"]

    readme = (example / "README.md").read_text()
    bucket.download(tmp_path)
    query = re.search(r'duckdb -c "([^"]*parquet[^"]*)"', readme)[1]
    rows = duckdb.connect().sql(query.replace("lake/", f"{tmp_path}/")).fetchall()
    assert sum(row[2] for row in rows) == 60 * stored["seconds"] and max(row[3] for row in rows) > 0
    path, body = re.search(r"curl .*:9200(\S+) .*?-d '(.*?)'", readme, re.DOTALL).groups()
    buckets = search.call("POST", path, json.loads(body))["aggregations"]["cars"]["buckets"]
    assert sum(each["doc_count"] for each in buckets) == len(kafka.records("message-door")) > 0


@pytest.mark.parametrize(
    "status, kind",
    [
        (400, "validation_exception"),
        (404, "index_not_found_exception"),
        (403, "cluster_block_exception"),
    ],
)
def test_an_index_that_a_device_has_named_cannot_stall_the_sink(
    scripted, start_broker, join, status, kind
):
    item = {"create": {"status": status, "error": {"type": kind, "reason": "index [fleet-0]"}}}
    items = iter([item])
    created = {"create": {"status": 201}}
    server = scripted(lambda _: Response(200, {"errors": True, "items": [next(items, created)]}))
    lines = f"url {server.url}\nindex fleet-${{n}}\nindex_template false\nbatch_records 1"
    broker = start_broker("", sections("opensearch", lines))
    send(join(broker), "a", range(2))
    assert kind in str(dead_letters(broker, 1))


FLEET = [f"car{number}" for number in range(12)]


def report(broker, join, keys, payload):
    client = join(broker)
    for key in keys:
        client.publish(f"report/{key}", json.dumps(payload), 1)
    await_drained(broker)


def count_matches(server, index, query):
    server.call("POST", f"/{index}/_refresh")
    return server.call("POST", f"/{index}/_count", {"query": {"query_string": {"query": query}}})[
        "count"
    ]


def test_members_that_would_harm_the_mapping_move_to_payload_text(scripted, start_broker, join):
    documents = []

    def script(request):
        if not request.target.startswith("/_bulk"):
            return Response(200 if "naru-fleet" in request.target else 403)
        batch = request.lines()[1::2]
        documents.extend(batch)
        return Response(200, {"errors": False, "items": [{}] * len(batch)})

    broker = start_broker("", sections("opensearch", f"url {scripted(script).url}\nindex fleet"))
    odd = {"speed": "n/a", "gear": "P", "wide": {f"f{n}": n for n in range(990)}}
    report(broker, join, ["odd"], odd)
    report(broker, join, ["car"], {"speed": 1})
    report(broker, join, ["odd"], {"speed": "n/a", "gear.x": 1, "wide": [1, {"f0": 2}]})
    first, second, third = documents
    assert json.loads(first["payload_text"]) == odd
    assert list(first["payload"]) == ["gear", "wide"] and len(first["payload"]["wide"]) < 500
    assert second["payload"] == {"speed": 1} and "payload_text" not in second
    assert third["payload"] == {"speed": "n/a", "wide": [{"f0": 2}]}


class ScriptedCluster:
    """Answers a GET from `pages`, and stores the documents that `rejects` lets pass."""

    def __init__(self, pages, rejects=lambda payload: False):
        self.pages, self.rejects, self.stored = pages, rejects, []

    def __call__(self, request):
        if not request.target.startswith("/_bulk"):
            return Response(200, self.pages.get(request.target.partition("?")[0], {}))
        lines, items = request.lines(), []
        for action, document in zip(lines[::2], lines[1::2], strict=True):
            is_rejected = self.rejects(document["payload"])
            items.append({"create": {"status": 400 if is_rejected else 201}})
            if not is_rejected:
                self.stored.append((action["create"]["_index"], document["payload"]))
        return Response(200, {"errors": True, "items": items})


def test_a_type_from_another_node_rejects_no_document(scripted, start_broker, join):
    def rejects(payload):
        fields = {"payload": {"properties": {"speed": {"type": "boolean"}}}}
        cluster.pages["/fleet"] = {"fleet": {"mappings": {"properties": fields}}}
        return "speed" in payload

    cluster = ScriptedCluster({}, rejects)
    broker = start_broker("", sections("opensearch", f"url {scripted(cluster).url}\nindex fleet"))
    report(broker, join, FLEET, {"speed": 1})
    assert cluster.stored == [("fleet", {"speed__float": 1})] * len(FLEET)
    wait_until(lambda: re.search("sink_field_outvoted.*speed__float", broker.log()))


def test_a_rejected_document_does_not_disturb_its_batch(scripted, start_broker, join):
    cluster = ScriptedCluster({}, lambda payload: not payload)
    lines = f"url {scripted(cluster).url}\nindex fleet\nbatch_wait 60s\nbatch_records 3"
    broker = start_broker("", sections("opensearch", lines))
    car = join(broker)
    for payload in {}, {"speed": 1}, {"speed": "n/a"}:
        car.publish("report/a", json.dumps(payload), 1)
    dead_letters(broker, 1)
    assert cluster.stored == [("fleet", {"speed": 1}), ("fleet", {"speed": "n/a"})]


def test_only_new_indices_beyond_a_keys_share_overflow(scripted, start_broker, join):
    year = datetime.datetime.now(datetime.UTC).year
    pages = {
        "/_cluster/health": {"number_of_data_nodes": 2, "active_shards": 1960},
        "/_resolve/index/fleet-%2A": {
            "indices": [{"name": f"fleet-8-{year - 1}"}],
            "aliases": [{"name": f"fleet-9-{year}"}],
        },
    }
    cluster = ScriptedCluster(pages)
    lines = f"url {scripted(cluster).url}\nindex fleet-${{n}}\nindex_date %Y"
    broker = start_broker("", sections("opensearch", lines))
    send(join(broker), "odd", range(10))
    await_drained(broker)
    report(broker, join, ["car"], {"n": 10})
    names = [0, 1, *["naru_overflow"] * 6, 8, 9, 10]
    assert cluster.stored == [(f"fleet-{name}-{year}", {"n": n}) for n, name in enumerate(names)]


@real_server
def test_one_device_does_not_use_up_the_shards(service, start_broker, join, request):
    server = service("opensearch")

    def limit_shards(count):
        settings = {"transient": {"cluster.max_shards_per_node": count}}
        server.call("PUT", "/_cluster/settings", settings)

    request.addfinalizer(lambda: limit_shards(None))
    limit_shards(len(server.call("GET", "/_cat/shards?format=json")) + 32)
    broker = start_broker("", sections("opensearch", f"url {server.url}\nindex many-${{n}}"))
    assert "use up the shards" not in check_sink(broker)[1]
    for numbers in range(30), range(30, 60):
        send(join(broker), "odd", numbers)
        await_drained(broker, 120)
        broker.kill9()
        broker.start()
    report(broker, join, FLEET, {"n": 100})
    assert len(server.documents("many-100")) == len(FLEET)
    assert len({hit["_id"] for hit in server.documents("many-*")}) == 60 + len(FLEET)


@real_server
def test_the_fleets_values_are_searchable_after_an_odd_first_value(destination, start_broker, join):
    index = destination("opensearch")
    broker = start_broker("", index.sections())
    odd = {"a": "error", "b": True, "c": {"x": 1}, "d": "2026-11-22", "e": 0, "f": 0, "g.h": "x"}
    usual = {"a": 20, "b": 20, "c": 20, "d": 20, "e": "P", "f": {"x": 20}, "g": {"h": [20]}}
    report(broker, join, ["odd"], odd)
    report(broker, join, FLEET[:1], usual)
    report(broker, join, FLEET[1:-1], usual)
    broker.kill9()
    broker.start()
    report(broker, join, FLEET[-1:], usual)
    numbers = ["a__float", "b__float", "c__float", "d__float", "f__object.x", "g.h__float"]
    for query in ["e__string:P", *(f"{name}:[3 TO 100]" for name in numbers)]:
        assert count_matches(index.server, index.name, f"payload.{query}") == len(FLEET), query
    assert count_matches(index.server, index.name, "payload.a:error") == 1


@real_server
def test_one_device_neither_sets_a_type_nor_uses_up_the_fields(destination, start_broker, join):
    index = destination("opensearch")
    broker = start_broker("", index.sections())
    report(broker, join, ["odd"], {"speed": "n/a", "zip": "01234", "door": {"a": 1}, "on": True})
    report(broker, join, ["odd"], {f"f{n}": n for n in range(970)})
    for prefix in "gh":
        report(broker, join, ["odd"], {f"{prefix}{n}": n for n in range(1100)})
        broker.kill9()
        broker.start()
    usual = {"speed": 20, "gear": "P", "door": 1, "on": 2}
    report(broker, join, FLEET[:1], usual)
    report(broker, join, FLEET[1:], usual)
    for query, count in {
        "*": 4 + len(FLEET),
        "payload.speed:[3 TO 100] AND payload.gear:P": len(FLEET),
        "payload.zip:01234": 1,
        "payload.f969:969": 1,
        "payload_text:h1099": 1,
    }.items():
        assert count_matches(index.server, index.name, query) == count, query


@real_server
def test_a_new_index_gets_the_types_of_the_previous_one(destination, start_broker, join):
    index = destination("opensearch")
    broker = start_broker("", index.sections("index_date %Y.%m"))
    assert "overrides" not in check_sink(broker)[1]
    earlier = datetime.datetime.now(datetime.UTC).replace(day=1) - datetime.timedelta(days=1)
    usual = {"speed": 20, "gear": "P", "at": "2026-11-22T09:00:00Z", "local": "2026-11-22 09:00"}
    index.server.call("POST", f"/{index.name}-{earlier:%Y.%m}/_doc", {"payload": usual})
    report(broker, join, ["odd"], {"speed": "fast", "gear": 0, "at": "soon", "local": {"a": 1}})
    report(broker, join, ["car"], usual)
    old, new = index.server.call("GET", f"/{index.name}-*/_mapping").values()
    assert old == new
    assert count_matches(index.server, f"{index.name}-*", "payload_text:fast") == 1


@real_server
def test_a_blocked_or_forbidden_index_delays_no_other(service, start_broker, join):
    server = service("opensearch")
    settings = {"transient": {"action.auto_create_index": "-split-missing,+*"}}
    server.call("PUT", "/_cluster/settings", settings)
    server.call("PUT", "/split-blocked", {"settings": {"index.blocks.write": True}})
    server.call("PUT", "/_index_template/other", {"index_patterns": ["split-*"], "priority": 100})
    lines = f"url {server.url}\nindex split-${{type}}\nconnections 1"
    broker = start_broker("", sections("opensearch", lines))
    assert "a higher priority overrides it" in check_sink(broker)[1]
    for kind in "missing", "blocked":
        report(broker, join, ["odd"], {"type": kind})
    report(broker, join, FLEET, {"type": "good"})
    letters = str(dead_letters(broker, 2))
    assert "status 404: index_not_found" in letters and "status 403: cluster_block" in letters
    assert len(server.documents("split-good")) == len(FLEET)


def test_json_from_firmware_is_searchable(scripted, start_broker, join) -> None:
    cluster = ScriptedCluster({})
    broker = start_broker("", sections("opensearch", f"url {scripted(cluster).url}\nindex fleet"))
    car = join(broker)
    for payload in '{"v":nan,"n":1}', ' {"n":2}\0':
        car.publish("report/a", payload, 1)
    wait_until(lambda: len(cluster.stored) == 2)
    assert [payload for _, payload in cluster.stored] == [{"v": None, "n": 1}, {"n": 2}]


@pytest.mark.parametrize("index", ["fleet", "fleet-000001"])
def test_the_test_reports_an_alias(index: str, scripted, start_broker) -> None:
    server = scripted(ScriptedCluster({"/fleet": {index: {"mappings": {}}}}))
    broker = start_broker("", sections("opensearch", f"url {server.url}\nindex fleet"))
    code, detail = check_sink(broker)
    assert code == 0 and ("is an alias" in detail) == (index != "fleet")
