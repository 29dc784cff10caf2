"""The part of surface_scenario.py for alerts, trips, zones, tags, history, erasure, defined sinks,
held commands and replication."""

import contextlib
import json
import shutil

from alert_fixture import DEFINITIONS, DEPOT
from command_devices import send_command
from feature_fixture import stopped_nodes
from fleet_items import SINK, webhook, write_fleet
from format_3_fixture import WAITING_GUARD, publish_report
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled
from store_fixture import PATIENCE_SECONDS, connect, own_number
from surface_features import observe_all

CAR = "/v1/devices/{car}"


def observe_alerts(observer, node):
    (node.directory / "zone.json").write_text(json.dumps(DEPOT))
    for name, body in DEFINITIONS.items():
        collection = name.partition("/")[0]
        path = f"/v1/{collection}/{{new}}"
        observe_all(observer, node, (f"PUT {path}", body), (f"PUT {path}", body), f"GET {path}",
                    f"GET /v1/{collection}", f"DELETE {path}", f"GET {path}")
    observe_all(
        observer, node,
        "GET /v1/open-alerts", "alert open", "GET /v1/zone-shapes",
        f"POST {CAR}/alerts/{{stolen}}/acknowledge", ("alert ack", "car", "stolen"),
        ("POST /v1/alert-trials", {"alert": {"when": "speed > 60"}, "device": "car"}),
        ("alert try", "--when", "speed > 60", "--device", "car"),
        ("alert set", "new", "--when", "speed > 200", "--clear", "speed < 9", "--for", "1m"),
        ("trip set", "new", "--begin", "speed > 200"), ("zone set", "new", "--file", "zone.json"),
        *(step for kind in ("alert", "trip", "zone")
          for step in (f"{kind} list", (f"{kind} show", "new"), (f"{kind} delete", "new"))))


def observe_history(observer, node):
    with contextlib.closing(connect(node, "car")) as car:
        publish_report(car, {"speed": 0, "lat": 37.999, "lon": 127})  # Ends alert and trip.
    observe_all(
        observer, node,
        f"GET {CAR}/history?signals=speed", f"GET {CAR}/history?signals=speed&points=2",
        f"GET {CAR}/track", f"GET {CAR}/events", f"GET {CAR}/trips", f"GET {CAR}/distance",
        ("devices history", "car", "--signals", "speed"),
        *((f"devices {verb}", "car") for verb in ("track", "events", "trips", "distance")))
    for stream in ("alerts", "trips"):
        for record in node.records(stream):
            observer.note_json(f"stream {stream}", json.loads(record["payload"]))


def observe_open_trips(observer, node):
    with contextlib.closing(connect(node, "taxi")) as taxi:
        for end in "POST /v1/devices/{taxi}/trips/{drive}/end", ("trip end", "taxi", "drive"):
            for speed, lat in (0, 10), (30, 10.0001), (30, 10.0002):
                publish_report(taxi, {"speed": speed, "lat": lat, "lon": 127})
            observe_all(observer, node, "GET /v1/open-trips", "trip open", end)


def observe_senders(observer, node):
    sender = send_command(node, "taxi", "honk")["sender"]
    observe_all(
        observer, node,
        f"GET /v1/commands?sender={sender}", ("cmd list --sender", sender),
        f"DELETE /v1/commands?sender={sender}", ("cmd cancel --sender", sender),
        "GET /v1/unknown-names?where=stauts%3D1", "GET /v1/clients/{taxi}/refusal",
        "GET /v1/clients/{taxi}/flapping")


def observe_bans(observer, node):
    path = "/v1/bans/{user}/{new}"
    observe_all(
        observer, node,
        (f"PUT {path}", {"reason_text": "test", "expires_s": 600}), (f"PUT {path}", {}),
        "GET /v1/bans", "GET /v1/clients/{taxi}/ban", f"DELETE {path}",
        ("bans add", "user", "new"), "bans list", ("bans remove", "user", "new"))


def observe_traces(observer, node):
    path = "/v1/clients/{taxi}/traces"
    with contextlib.closing(connect(node, "taxi")):
        trace = observer.request(node, f"POST {path}")["id"]
        observe_all(observer, node,
                    *(f"{method} {path}/{{{trace}}}" for method in ("GET", "DELETE", "GET")),
                    ("clients trace", "taxi", "--duration", "1"))


def observe_tags_and_erasure(observer, node):
    (node.directory / "tags.csv").write_text("device,depot\ncar,north\n")
    observer.request(node, "POST /v1/tags", b"device,depot\ncar,south\n")
    observe_all(
        observer, node,
        *((f"{method} {CAR}/tags", {"tags": {"status": "free"}}) for method in ("PUT", "PATCH")),
        f"GET {CAR}/tags", ("devices tags", "car", "status=free"),
        ("devices import-tags", "tags.csv"), f"GET {CAR}",
        "GET /v1/devices?tag=status=free&where=speed%3D0&signals=speed",
        (f"POST {CAR}/commands", {"name": "stop", "guard": WAITING_GUARD}),
        "GET /v1/devices/{waiting}/commands/{stop}", "GET /v1/tokens",
        f"DELETE {CAR}?from=2020-01-01T00:00Z&to=2020-01-02T00:00Z",
        "DELETE /v1/devices/{rented}?all=true",
        ("devices erase", "unfit", "--all", "--yes"))
    observer.naru(node, "devices erase", "car", "--all", case="without --yes")


def observe_sinks(observer, node):
    path = "/v1/sinks/{new}"
    observe_all(
        observer, node,
        "GET /v1/sink-options", (f"PUT {path}", SINK), (f"PUT {path}", SINK), f"GET {path}",
        f"DELETE {path}", f"GET {path}",
        ("sinks set", "new", "--kind", "http", "--from", "cells", f"url={SINK['url']}"),
        ("sinks show", "new"), ("sinks delete", "new"),
        "POST /v1/sinks/{hook}/rewind?to=0", ("sinks rewind", "hook", "--to", "earliest"))


def observe_held_commands(observer, node):
    observer.naru(node, "store backup", "backup")
    for decision in ("release", "cancel"):
        assert node.terminate() == 0
        shutil.rmtree(node.data)
        observer.naru(node, "store restore --hold-commands", "backup", "--data", node.data)
        node.start()
        wait_until(lambda: node.get("/v1/held-commands")["commands"], PATIENCE_SECONDS)
        observe_all(observer, node, "GET /v1/held-commands", "held",
                    f"POST /v1/held-commands/{decision}", f"held --{decision}")


def observe_fleet(observer):
    with webhook() as hook, stopped_nodes("node", "127.0.0.1", hook.settings) as ([node], ca):
        write_fleet(node.start(), ca, hook)
        observe_alerts(observer, node)
        observe_history(observer, node)
        observe_tags_and_erasure(observer, node)
        observe_sinks(observer, node)
        observe_held_commands(observer, node)
        observe_open_trips(observer, node)
        observe_senders(observer, node)
        observe_traces(observer, node)
        observe_bans(observer, node)


def observe_repair(observer, nodes):
    first, _, last = nodes
    number = own_number(last)
    last.expected_to_run = False
    observe_all(
        observer, first,
        "GET /v1/lanes/lost", "POST /v1/lanes/lost/restart", "cluster restart-lanes",
        ("POST /v1/cluster/backup", {"directory": str(first.directory / "backup")}),
        ("cluster backup", "backup2"), ("cluster restore", "backup", "--data", "restored"),
        f"POST /v1/nodes/{{{number}}}/retire")
    observer.naru(first, "cluster retire", number)


def observe_replication(observer):
    zones = [f"cluster_zone {zone}" for zone in "abc"]
    with contextlib.closing(ReplicatedCluster(3, "shards 1", "", zones)) as cluster:
        await_settled(cluster.start().nodes)
        observe_all(observer, cluster.nodes[0], "GET /v1/nodes", "GET /v1/lanes", "nodes", "lanes",
                    "POST /v1/cluster/upgrade", "cluster upgrade", "POST /v1/balance",
                    "clients balance")
        observer.note_metrics(cluster.nodes[0])
        observe_repair(observer, cluster.nodes)
