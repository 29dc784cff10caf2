"""The part of surface_scenario.py for mappings, firmware, rollouts and totals."""

import contextlib

from command_devices import report
from feature_fixture import stopped_nodes
from operation_items import MAPPING, UNITS, Services, write_operations
from surface_features import observe_all


def observe_mappings(observer, node):
    path, body = "/v1/mappings/{new}", {**MAPPING, "match": "new*"}
    observe_all(
        observer, node,
        (f"PUT {path}", body), (f"PUT {path}", body), f"GET {path}", "GET /v1/mappings",
        f"DELETE {path}", f"GET {path}",
        ("mapping set", "new", "--match", "new*", "--topic", "new/${device}"), "mapping list",
        ("mapping show", "new"), ("mapping delete", "new"),
        "GET /v1/devices/{plug}/commands", "GET /v1/devices/{courier}/commands",
        "GET /v1/devices/{lamp}", "GET /v1/sinks/{chat}")


def observe_firmware(observer, node):
    path = "/v1/firmware/{gateway}/{1.0}"
    (node.directory / "image").write_bytes(b"firmware 3.0")
    body = {"id": "next", "firmware": {"name": "gateway", "version": "3.0"}, "devices": UNITS,
            "stages": [1, "100%"]}
    observe_all(
        observer, node,
        *((f"PUT {path}", content) for content in (b"a", b"a", b"b")), f"DELETE {path}",
        ("firmware add", "image", "--name", "gateway", "--version", "3.0"),
        "GET /v1/firmware", "firmware list", "GET /v1/firmware-versions", "firmware versions",
        "GET /v1/campaigns", "GET /v1/campaigns/{update}", "GET /v1/campaigns/{update}/results",
        ("campaign show", "update"), ("campaign results", "update"),
        "POST /v1/campaigns/{update}/resume", "POST /v1/campaigns/{update}/pause",
        ("campaign resume", "update"), ("campaign pause", "update"))
    # A rollout gets a warning if no device reports its version.
    report(node, UNITS[0], firmware=None)
    observe_all(
        observer, node,
        ("firmware rollback", "update", "3.0", "--id", "back"), ("campaign cancel", "back"),
        ("POST /v1/campaigns", {**body, "dry_run": True}), ("POST /v1/campaigns", body),
        "DELETE /v1/campaigns/{next}",
        ("firmware rollout", "gateway", "3.0", "--match", "unit*", "--stages", "1,100%"),
        (f"PUT {path}", b"a"), ("firmware delete", "gateway", "1.0"))


def observe_operations(observer):
    expiry = "default_message_expiry late/# 1h\n"
    with (contextlib.closing(Services()) as services,
          stopped_nodes("node", "127.0.0.1", expiry, services.configure) as ([node], ca)):
        write_operations(node.start(), ca)
        observe_mappings(observer, node)
        observe_firmware(observer, node)
        observe_all(observer, node, "GET /v1/totals", "GET /v1/config/message-expiry")
