"""A request that changes something obeys or refuses whatever would narrow or redirect it."""
import re

import pytest

from command_devices import report
from http_api import client_of, with_api
from narud_server import DEFAULT_SECTIONS

BROKER_SETTINGS = with_api("max_api_request_rate 0\naws_iot true")
CLUSTER_SECTIONS = DEFAULT_SECTIONS
RECORDS = "/v1/streams/telemetry/records"
RULE = "/v1/rules/telemetry"
HARMLESS = {"wait", "payloads"}


@pytest.fixture
def api(broker):
    return client_of(broker)


def query_names(operation):
    return {each["name"] for each in operation.get("parameters", ()) if each["in"] == "query"}


def body_names(document, operation):
    if "application/json" not in operation.get("requestBody", {}).get("content", ()):
        return set()
    reference = operation["requestBody"]["content"]["application/json"]["schema"]["$ref"]
    return set(document["components"]["schemas"][reference.rpartition("/")[2]]["properties"])


def test_every_changing_route_refuses_the_names_that_it_would_ignore(api):
    document = api.get("/v1/openapi.json").expect()
    changes = [(method.upper(), pattern, operation)
               for pattern, operations in document["paths"].items()
               for method, operation in operations.items()
               if method != "get" and not pattern.endswith(("/test", "/alert-trials"))]
    assert len(changes) > 40
    for method, pattern, operation in changes:
        path = re.sub(r"\{\w+\}", "nobody", pattern)
        names = query_names(document["paths"][pattern].get("get", {}))
        names |= body_names(document, operation) | {"dry_run", "dryRun", "thingName", "node"}
        for name in names - query_names(operation) - HARMLESS:
            assert f"parameter '{name}'" in api.request(method, f"{path}?{name}=1").error(400), path
        if "requestBody" not in operation:
            assert "'dry_run'" in api.request(method, path, {"dry_run": True}).error(400), path


def test_no_spelling_of_a_filter_clears_the_stream(broker, api):
    for car in ("car-1", "car-2"):
        api.post("/v1/publish", {"topic": f"vehicles/{car}/telemetry", "payload": {}}).expect()
    for query in ("key=car-1", "key=", "KEY=car-1", "key[]=car-1", "until=1", "local",
                  "local=true&local=false", "x=#&key=car-1", "keys=car-1", "older_than=7d"):
        assert api.delete(f"{RECORDS}?{query}").status == 400, query
    for body in ({"key": "car-1"}, b"key=car-1"):
        assert "'key'" in api.request("DELETE", RECORDS, body).error(400)
    assert len(broker.records("telemetry")) == 2

    response = api.request("DELETE", f"{RECORDS}?trace=7&dry_run=false", {"comment": "tidy"})
    assert response.expect()["records"] == 2 and "'trace'" in response.headers["Warning"]


def test_no_spelling_of_a_named_shadow_deletes_the_classic_one(api):
    shadow = "/v1/devices/van/shadow"
    for query in ("", "?shadow=n"):
        api.post(shadow + query, {"state": {"desired": {"a": 1}}}).expect()
    for query in ("name=n", "shadowName=n", "shadow=", "shadow=n&shadow=m", "version=9"):
        assert "shadow" in api.delete(f"{shadow}?{query}").error(400)
    api.delete(f"{shadow}?shadow=n&shadow=n").expect()
    assert api.get(shadow).expect()["state"]["desired"] == {"a": 1}


def test_a_condition_in_the_wrong_place_is_refused(broker, api):
    report(broker, "bus", speed=1)
    for method, path, body, name in [
            ("POST", "campaigns?dry_run=true", {"command": {"name": "a"}, "match": "*"}, "dry_run"),
            ("DELETE", "devices/bus/state", {"version": 9}, "version"),
            ("PUT", "records/note/a", {"value": 1, "if_version": 9}, "if_version"),
            ("POST", "streams/dead-letter/redrive", {"key": "bus"}, "key")]:
        assert f"'{name}'" in api.request(method, f"/v1/{path}", body).error(400)
    assert broker.get("/v1/campaigns")["campaigns"] == []
    assert broker.get("/v1/devices/bus/state")["reported"] == {"speed": 1}
    api.put("/v1/records/note/a?if_version=0", {"value": 1}).expect()
    api.put("/v1/records/note/a", broker.get("/v1/records/note/a")).expect()


def is_enabled(node):
    rules = node.get("/v1/rules?local=true")["rules"]
    return next(rule["enabled"] for rule in rules if rule["name"] == "telemetry")


@pytest.mark.parametrize("changed_at", [2**64 - 1, 4_000_000_000_000])
@pytest.mark.parametrize("local", ["true", "false"])
def test_enable_follows_a_change_from_the_future(cluster, changed_at, local):
    first, second, _ = cluster.nodes
    assert first.api("POST", f"{RULE}/disable?changed_at={changed_at}&local={local}")[0] == 200
    assert not is_enabled(first)
    assert second.api("POST", f"{RULE}/enable")[1]["enabled"]
    assert all(map(is_enabled, cluster.nodes))


def test_an_outdated_switch_is_not_reported_as_done(own_broker):
    assert own_broker.api("POST", f"{RULE}/disable")[0] == 200
    assert own_broker.api("POST", f"{RULE}/enable?changed_at=5")[0] == 409
    assert not is_enabled(own_broker)
