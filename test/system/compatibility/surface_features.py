"""The part of surface_scenario.py for devices, campaigns, credentials, definitions."""

import contextlib
import json

from command_devices import reply
from feature_fixture import stopped_nodes
from feature_items import GUARD, write_features
from http_api import ApiClient, create_token
from narud_server import wait_until
from store_fixture import PATIENCE_SECONDS, connect


def observe_all(observer, node, *steps):
    """A step is a request and its body, or a command and its arguments. Both can stand alone."""
    for step in steps:
        first, *rest = (step,) if isinstance(step, str) else step
        (observer.request if first[0].isupper() else observer.naru)(node, first, *rest)


def observe_devices(observer, node):
    device = "/v1/devices/{moving}"
    guarded = {"id": "aged", "name": "stop", "guard": {**GUARD, "max_age_s": 10}}
    observe_all(
        observer, node,
        "GET /v1/devices", "GET /v1/devices?limit=1", "devices list",
        "GET /v1/devices/{unknown}", "GET /v1/positions",
        *(f"GET {device}{part}" for part in ("", "/state", "/shadow", "/shadows")),
        (f"POST {device}/commands", guarded), f"GET {device}/commands?limit=1",
        (f"PATCH {device}/state", {"desired": {"locked": True}}),
        (f"PATCH {device}/state", {"desired": {"locked": True}, "version": 1}),
        (f"POST {device}/shadow", {"state": {"desired": {"locked": True}}}),
        f"DELETE {device}/shadow?shadow=doors", f"GET {device}/shadow?shadow=doors",
        ("devices show", "moving"), ("devices state", "moving"),
        f"DELETE {device}/state", "GET /v1/clients/{moving}?topic=a",
        ("POST /v1/publish", {"topic": "a", "payload": "b"}))


def observe_campaigns(observer, node):
    body = {"id": "later", "command": {"name": "lock", "expires_s": 3600}, "match": "mov*",
            "where": "speed > 0", "rate": 10, "abort": {"failed_percent": 10, "min_results": 20}}
    with contextlib.closing(connect(node, "parked")) as car:
        for _ in range(2):
            reply(car, car.take(PATIENCE_SECONDS), "succeeded", {})
    observe_all(
        observer, node,
        *(("POST /v1/campaigns", {**body, **more})
          for more in ({"dry_run": True}, {}, {}, {"rate": 1})),
        "GET /v1/campaigns", "GET /v1/campaigns/{recall}", "GET /v1/campaigns/{recall}/results",
        "campaign list", ("campaign show", "recall"), ("campaign results", "recall"),
        ("cmd send --match", "mov*", "lock"), ("cmd send --match --dry-run", "mov*", "lock"),
        "DELETE /v1/campaigns/{later}", ("campaign cancel", "recall"))


def observe_definitions(observer, node):
    rule = {"from": "a/+", "to": "alerts"}
    for collection, body in {
            "users": {"password": "p"}, "acl": {"user": "u", "access": "read", "topic": "a"},
            "streams": {"retention": "1d"}, "rules": rule,
            "records/{depots}": {"value": 1}}.items():
        path = f"/v1/{collection}/{{new}}"
        observe_all(observer, node, (f"PUT {path}", body), (f"PUT {path}", body), f"GET {path}",
                    f"GET /v1/{collection}", f"DELETE {path}", f"GET {path}")
    observer.naru(node, "user set", "new", stdin="secret\n")
    observe_all(
        observer, node,
        ("PUT /v1/records/{depots}/{north}?if_version=0", {"value": 1}),
        ("POST /v1/rules/{new}/test", {"rule": rule, "topic": "a/b", "payload": {}}),
        ("acl set", "new", "--access", "read", "--topic", "a"), ("stream set", "new"),
        ("rule set", "new", "--from", "a", "--to", "new"), ("rule show", "new"),
        "user list", "acl list",
        *((f"{kind} delete", "new") for kind in ("user", "acl", "rule", "stream")))


def observe_credentials(observer, node, ca):
    identity = "/v1/ca/identities/{new}"
    issued = observer.request(node, f"POST {identity}/certificates", {"template": "car"})
    token = {"name": "new", "role": "viewer", "devices": "mov*", "expires_s": 3600, "aws": True}
    observe_all(
        observer, node,
        ("POST /v1/tokens", token), ("POST /v1/tokens", token), "GET /v1/tokens", "token list",
        "DELETE /v1/tokens/{new}", ("token create", "new", "--role", "viewer", "--aws"),
        ("token revoke", "new"), "GET /v1/identity",
        "GET /v1/ca/certificates", "ca list", (f"POST {identity}/token", {}),
        f"DELETE {identity}/certificates/{{{issued['id']}}}", f"DELETE {identity}/certificates",
        f"DELETE {identity}", ("PUT /v1/ca/templates/{new}", {"acl": ["read a"]}),
        "GET /v1/ca/templates", "DELETE /v1/ca/templates/{new}", "DELETE /v1/ca/templates/{car}",
        ("ca init", "second-ca"), ("ca import", "foreign", ca.server[0]),
        *((f"ca {verb}", "new") for verb in ("issue", "token", "revoke", "remove")),
        ("ca template set", "new", "--acl", "read a"), "ca template list",
        ("ca template delete", "new"))


def observe_monitoring(observer, node):
    api = ApiClient(node, create_token(node))
    # The fields of this document are OpenAPI's.
    observer.lists["routes"].add(f"GET /v1/openapi.json {api.get('/v1/openapi.json').status}")
    with api.events("/v1/topics?filter=watched") as events:
        observer.lists["routes"].add("GET /v1/topics 200")
        api.post("/v1/publish", {"topic": "watched", "payload": "on"}).expect()
        observer.note_json("GET /v1/topics 200", events.next_json())
    for stream in ("presence", "commands", "audit"):
        for record in node.records(stream):
            fields = json.loads(record["payload"])
            if "body" in fields:  # A copy of the request.
                fields["body"] = None
            observer.note_json(f"stream {stream}", fields)
    wait_until(lambda: observer.request(node, "GET /v1/history")["samples"], PATIENCE_SECONDS)


def observe_features(observer):
    with stopped_nodes("node", "127.0.0.1") as ([node], ca):
        write_features(node.start(), ca)
        observe_campaigns(observer, node)
        observe_devices(observer, node)
        observe_definitions(observer, node)
        observe_credentials(observer, node, ca)
        observe_monitoring(observer, node)
