"""Compares the reading routes and `naru` commands with the model. A new one needs a reader here.

A reader takes a Reading and the Model, and changes neither the model nor the broker.
"""

import collections
import json

from aws_fleet import iot_data
from cluster_actions import lane_of, number_of
from fleet_clients import PASSWORD
from fleet_model import ALERTS
from fleet_site import ALERT_STREAMS, FILE_RULES, FILE_STREAMS, SHARDS
from http_api import ApiClient

READERS = []
# The commands that need no reader, by their parent. They change something, make load, or need a
# subcommand.
NOT_READING = {
    "": "naru",
    "naru": "acl bench ca campaign cluster cmd config demo devices drain drill fleet import passwd "
    "pub retained rule store stream token user alert trip zone mapping context bans firmware "
    "apply backup",
    "naru acl": "delete set",
    "naru alert": "ack delete set",
    "naru backup": "list now restore",  # backup_section_test.py has the section that they need.
    "naru bans": "add remove",
    "naru bench": "connect fan-in fan-out filters idle mixed offline pairs retained storm",
    "naru ca": "import init issue remove revoke template token",
    "naru ca template": "delete set",
    "naru campaign": "cancel pause resume",
    "naru clients": "balance forget kick",
    "naru cluster": "backup create init join restart-lanes restore retire token upgrade",
    "naru cmd": "cancel send",
    "naru config": "reload",
    "naru context": "delete list set use",
    "naru devices": "erase import-tags",
    "naru drill": "sim",
    "naru firmware": "add delete rollback rollout",
    "naru lanes": "move",
    "naru mapping": "delete set",
    "naru nodes": "delete",
    "naru retained": "clear",
    "naru rule": "delete disable enable set",
    "naru sinks": "delete pause resume rewind set",
    "naru store": "acknowledge backup repair restore",
    "naru stream": "clear delete redrive set",
    "naru token": "create revoke",
    "naru trip": "delete end set",
    "naru user": "delete set",
    "naru zone": "delete set",
}
UNMODELLED_VALUES = ("serial", "measured_at", "lorawan")
METRES_PER_DEGREE = 111_195  # Of latitude.


def reader(function):
    READERS.append(function)
    return function


def table(entries, key, value):
    """Returns one field of the entries by another, which must be unique."""
    result = {entry[key]: entry[value] for entry in entries}
    assert len(result) == len(entries), f"a {key} is listed twice: {entries}"
    return result


def names(entries):
    return sorted(entry["name"] for entry in entries)


def modelled(reported):
    return {name: value for name, value in reported.items() if name not in UNMODELLED_VALUES}


def connections(read):
    return {link.client_id: bool(link.client) for link in read.fleet.links()}


@reader
def presence(read, model):
    expected = {**dict.fromkeys(model.devices, False), **connections(read)}
    assert table(read.pages("devices", "devices"), "id", "connected") == expected
    for order in ("last_seen", "queued"):
        assert table(read.get("devices?sort={}", order)["devices"], "id", "connected") == expected
    for name in model.devices:
        assert read.get("devices/{}", name)["connected"] == expected[name]
    assert read.column("devices list") == sorted(expected)
    assert read.json("devices show", read.sample("meter").name)["protocol"] == "lorawan"


@reader
def nothing_held_or_lost(read, _model):
    assert read.get("held-commands")["count"] == read.json("held")["count"] == 0
    assert read.json("held list")["count"] == 0
    assert read.get("open-trips")["trips"] == read.json("trip open") == []
    assert read.get("clients/{}/refusal", "never-refused")["refusal"] is None
    assert read.get("clients/{}/flapping", "never-connected")["flapping"] is None
    assert read.get("clients/{}/ban", "never-banned")["explain"] is None
    assert read.get("bans")["bans"] == read.json("bans list") == []
    assert read.get("lanes/lost")["empty"] == []


@reader
def states(read, model):
    for device in model.devices.values():
        state = read.get("devices/{}/state", device.name)
        assert modelled(state["reported"]) == device.reported
        assert state["desired"] == state["delta"] == device.desired
    latitudes = {name: device.reported["lat"] for name, device in model.devices.items()}
    assert table(read.get("positions")["positions"], "id", "lat") == latitudes
    assert read.get("unknown-names?where=lat%3E0")["warnings"] == []
    assert "latt" in read.get("unknown-names?where=latt%3E0")["warnings"][0]
    device = read.sample()
    assert modelled(read.json("devices state", device.name)["reported"]) == device.reported


@reader
def tags(read, model):
    for name, device in model.devices.items():
        assert read.get("devices/{}/tags", name)["tags"] == device.tags
    north = {name: d.tags for name, d in model.devices.items() if d.tags.get("depot") == "north"}
    assert table(read.pages("devices", "devices?tag=depot=north"), "id", "tags") == north
    assert table(read.pages("devices", "devices?find=ORTH"), "id", "tags") == north
    levels = {name: device.reported.get("battery", 100) for name, device in model.devices.items()}
    low = read.pages("devices", "devices?where=battery%3C20&signals=battery")
    assert table(low, "id", "signals") == {
        name: {"battery": level} for name, level in levels.items() if level < 20
    }
    assert read.json("devices tags", read.sample().name)["tags"] == read.sample().tags


@reader
def alert_definitions(read, model):
    for kind in ("alert", "trip", "zone", "mapping"):
        expected = sorted(model.definitions[f"{kind}s"])
        assert names(read.get(f"{kind}s")[f"{kind}s"]) == read.column(f"{kind} list") == expected
        assert read.json(f"{kind} show", expected[0])["name"] == expected[0]
    drawn = [each["properties"]["zone"] for each in read.get("zone-shapes")["features"]]
    assert sorted(drawn) == sorted(model.definitions["zones"])


@reader
def open_alerts(read, model):
    expected = sorted(
        (name, *alert) for name, each in model.devices.items() for alert in each.open_alerts.items()
    )
    listed = read.pages("alerts", "open-alerts")
    assert [(a["device"], a["alert"], bool(a["acknowledged_at"])) for a in listed] == expected
    assert read.column("alert open") == [entry[0] for entry in expected]


@reader
def alert_events(read, model):
    for name, device in model.devices.items():
        events = read.pages("events", "devices/{}/events", name)
        assert [(each["alert"], each["event"]) for each in events] == device.events, name
    car = max(model.of_kind("car"), key=lambda each: len(each.events))
    assert read.column("devices events", car.name, index=1) == sorted(a for a, _ in car.events)
    body = {"alert": ALERTS["low-battery"], "stream": "telemetry"}
    trial = read.site.call("POST", "/v1/alert-trials", body)
    assert trial["unknown_fields"] == []
    drained = {car.name for car in model.of_kind("car") if ("low-battery", "raised") in car.events}
    assert {each["device"] for each in trial["events"]} == drained
    options = ("--when", "battery < 20", "--stream", "telemetry")
    assert set(read.column("alert try", *options, index=1)) == drained


@reader
def trips(read, model):
    for name, device in model.devices.items():
        listed = read.pages("trips", "devices/{}/trips", name)
        assert len(listed) == len(device.trips), name
        for trip, route in zip(listed, device.trips, strict=True):
            assert trip["top_speed"] == max(each["speed"] for each in route)
            metres = (route[-1]["lat"] - route[0]["lat"]) * METRES_PER_DEGREE
            assert abs(trip["distance_m"] - metres) < 3, trip
            times = trip["started_at"], trip["ended_at"]
            line = read.get("devices/{}/track?from={}&to={}", name, *times)["geometry"]
            assert {lat for _, lat in line["coordinates"]} == {each["lat"] for each in route}
            distance = read.get("devices/{}/distance?from={}&to={}", name, *times)
            assert distance["status"] == "complete", distance
            assert abs(distance["distance_m"] - metres) < 3, distance
            assert distance["distance_min_m"] <= metres <= distance["distance_max_m"]
    car = max(model.of_kind("car"), key=lambda each: len(each.trips))
    assert len(read.column("devices trips", car.name)) == len(car.trips)
    assert "positions" in read.text("devices distance", car.name)
    assert ",37.5,127\n" in read.text("devices track", car.name, "--format", "csv")


@reader
def history(read, model):
    def check(name, answer):
        expected = {serial for key, serial in model.streams["telemetry"] if key == name}
        assert {serial for _, serial in answer["signals"]["serial"]} == expected

    for car in model.of_kind("car"):
        check(car.name, read.get("devices/{}/history?signals=serial", car.name))
    name = read.sample("car").name
    check(name, read.json("devices history", name, "--signals", "serial"))


@reader
def erased_devices(read, model):
    for name in model.erased_devices:
        for route in ("devices/{}", "devices/{}/state", "clients/{}"):
            read.get(route, name, status=404)
        for field in ("commands", "events", "trips"):
            assert read.get("devices/{}/" + field, name)[field] == []
        assert read.get("devices/{}/history", name)["signals"] == {}


@reader
def shadows(read, model):
    for device in model.devices.values():
        classic = read.get("devices/{}/shadow", device.name)["state"]
        assert modelled(classic["reported"]) == device.reported
        assert read.get("devices/{}/shadows", device.name)["results"] == sorted(device.shadows)
        for name, desired in device.shadows.items():
            shadow = read.get("devices/{}/shadow?shadow={}", device.name, name)
            assert shadow["state"]["desired"] == desired


@reader
def shadows_through_iot_data(read, model):
    token = read.fleet.secrets["reader"]
    with iot_data(read.node, (token["aws_access_key_id"], token["aws_secret_access_key"])) as aws:
        for thing in model.of_kind("thing"):
            try:
                listed = aws.list_named_shadows_for_thing(thingName=thing.name)["results"]
                shadow = json.load(aws.get_thing_shadow(thingName=thing.name)["payload"])
            except aws.exceptions.ClientError as error:
                raise AssertionError(error) from error
            assert listed == sorted(thing.shadows)
            assert modelled(shadow["state"]["reported"]) == thing.reported


@reader
def commands(read, model):
    events = [json.loads(record["payload"]) for record in read.node.records("commands")]
    for name, device in model.devices.items():
        expected = device.command_states()
        listed = read.pages("commands", "devices/{}/commands", name)
        assert table(listed, "id", "state") == expected
        assert {each["id"]: each["state"] for each in events if each["device"] == name} == expected
        for command in listed:
            if command["state"] in ("queued", "rejected", "cancelled"):
                assert {step["state"] for step in command["states"]} == {"queued", command["state"]}
    device = max(model.devices.values(), key=lambda each: len(each.commands))
    command_id, state = device.command_states().popitem()
    assert read.get("devices/{}/commands/{}", device.name, command_id)["state"] == state
    assert read.json("cmd show", device.name, command_id)["state"] == state
    assert read.column("cmd list", device.name) == sorted(device.commands)


@reader
def commands_by_sender(read, model):
    by_sender = collections.defaultdict(set)
    for name in model.devices:
        for command in read.pages("commands", "devices/{}/commands", name):
            by_sender[command["sender"]].add((name, command["id"], command["state"]))
    for sender, expected in by_sender.items():
        listed = read.get("commands?limit=1000&sender={}", sender)["commands"]
        assert {(each["device"], each["id"], each["state"]) for each in listed} == expected


@reader
def queued_reasons(read, model):
    for device in model.devices.values():
        for command_id in device.queued():
            assert read.get("devices/{}/commands/{}", device.name, command_id).get("queued_reason")


@reader
def firmware(read, model):
    """The fleet has no firmware, so the latitude stands for a version."""
    assert read.get("firmware") == {"enabled": False, "files": []}
    assert read.column("firmware list") == []
    listed = read.get("firmware-versions?field=lat")["versions"]
    assert len({float(each["version"]) for each in listed}) == len(listed), listed
    counted = [float(each["version"]) for each in listed for _ in range(each["devices"])]
    assert sorted(counted) == sorted(device.reported["lat"] for device in model.devices.values())
    assert read.json("firmware versions")["unknown"] >= len(model.devices)


@reader
def campaigns(read, model):
    sizes = {name: len(devices) for name, devices in model.campaigns.items()}
    assert table(read.get("campaigns")["campaigns"], "id", "devices") == sizes
    for name in sizes:
        results, campaign = model.campaign_results(name), read.get("campaigns/{}", name)
        listed = read.pages("results", "campaigns/{}/results", name)
        assert table(listed, "device", "state") == results
        assert collections.Counter(campaign["totals"]) == collections.Counter(results.values())
        assert campaign["state"] == ("running" if "queued" in results.values() else "completed")
    assert read.column("campaign list") == sorted(sizes)
    for name in list(sizes)[-1:]:
        assert read.json("campaign show", name)["devices"] == sizes[name]
        assert read.column("campaign results", name) == sorted(model.campaigns[name])


@reader
def clients(read, model):
    expected = connections(read)
    assert table(read.pages("clients", "clients"), "client_id", "connected") == expected
    for name, is_connected in expected.items():
        assert read.get("clients/{}", name)["connected"] == is_connected
    filters = table(read.pages("subscriptions", "subscriptions"), "client_id", "filter")
    assert filters == {link.client_id: link.filter for link in read.fleet.links()}
    for command in ("clients", "clients list", "subscriptions", "subscriptions list"):
        assert read.column(command) == sorted(expected)
    name = read.sample("car", "thing").name
    assert read.json("clients show", name)["connected"] == expected[name]
    explanation = read.text("clients explain", name)
    assert ("is connected" if expected[name] else "is offline") in explanation


@reader
def traces(read, _model):
    name = read.sample("car", "thing").name
    is_connected = connections(read)[name]
    trace = read.api.post(f"/v1/clients/{name}/traces?duration_s=1").expect()["id"]
    lines = read.get("clients/{}/traces/{}", name, trace)["lines"]
    read.api.delete(f"/v1/clients/{name}/traces/{trace}")
    assert any(line["type"] == "connected" for line in lines) == is_connected
    assert ("--  connected" in read.text("clients trace", name, "--duration", "1")) == is_connected


@reader
def definitions(read, model):
    defined = model.definitions
    for route in ("users", "acl", "ca/templates"):
        assert names(read.pages(route.removeprefix("ca/"), route)) == sorted(defined[route])
    assert names(read.pages("records", "records/{}", "depots")) == sorted(defined["records/depots"])
    for name in defined["users"]:
        assert read.get("users/{}", name)["name"] == name
    for collection in ("acl", "streams", "rules", "sinks", "alerts", "trips", "zones", "mappings"):
        for name, body in defined[collection].items():
            assert body.items() <= read.get(collection + "/{}", name).items()
    for name, body in defined["records/depots"].items():
        assert read.get("records/{}/{}", "depots", name)["value"] == body["value"]
    assert read.column("user list") == sorted(defined["users"])
    assert read.column("acl list") == sorted(defined["acl"])
    assert read.column("ca template list") == sorted(defined["ca/templates"])


@reader
def description(read, model):
    exported = read.json("export")
    for kind in ("users", "acl", "streams", "rules", "sinks", "alerts", "zones", "mappings"):
        assert exported[kind].keys() >= model.definitions[kind].keys()
    file = read.node.directory / "description.json"
    file.write_text(read.text("export"))
    assert read.text("diff", "-f", file, "--prune") == ""


@reader
def rules(read, model):
    expected = sorted({*FILE_RULES, *model.definitions["rules"]})
    assert names(read.get("rules")["rules"]) == read.column("rule list") == expected
    topic = "vehicles/sample/telemetry"
    for name, rule in model.copy_rules().items():
        assert read.json("rule show", name)["to"] == read.json("rule stat", name)["to"] == name
        sample = {"rule": rule, "topic": topic, "payload": {}}
        assert read.api.post(f"/v1/rules/{name}/test", sample).expect()["stream"] == name
    assert "sample" in read.text("rule test", "-c", read.node.config_file, "-t", topic, "-m", "{}")


@reader
def credentials(read, model):
    assert table(read.pages("tokens", "tokens"), "name", "role") == model.tokens
    for name, secret in read.fleet.secrets.items():
        response = ApiClient(read.node, secret["token"]).get(read.path("identity"))
        identity = response.expect(200 if name in model.tokens else 401)
        assert identity.get("role") == model.tokens.get(name)
    expected = dict(collections.ChainMap(*model.certificates.values()))
    assert table(read.pages("certificates", "ca/certificates"), "id", "state") == expected
    assert read.column("token list") == sorted(model.tokens)
    owners = [name for name, certificates in model.certificates.items() for _ in certificates]
    assert read.column("ca list") == sorted(owners)


def check_records(model, records, expected):
    """Each key has its records in order, and once unless the device has sent one again."""
    stored = []
    for record in records:
        entry = (record["key"], json.loads(record["payload"])["serial"])
        if entry[1] not in model.resent or entry not in stored:
            stored.append(entry)
    assert sorted(stored, key=lambda entry: entry[0]) == sorted(expected)


@reader
def streams(read, model):
    counts = table(read.get("streams")["streams"], "name", "records")
    assert set(counts) == {*FILE_STREAMS, *ALERT_STREAMS, *model.definitions["streams"]}
    for name in counts:
        records = read.node.records(name)
        read.site.samples.add_records(records)
        assert not model.erased_devices & {record["key"] for record in records}
        erased = counts[name] - len(records)  # The count includes them.
        assert erased == 0 or (erased > 0 and model.erased_records and name != "uplinks")
        if name in model.streams:
            check_records(model, records, model.streams[name])
    telemetry = model.streams["telemetry"]
    path = read.path("streams/{}/lanes", "telemetry")
    lanes = [lane for node in read.site.running() for lane in node.get(path)["lanes"]]
    assert sum(lane["end"] - lane["first"] for lane in lanes) == counts["telemetry"]
    totals = table(read.get("totals")["streams"], "name", "records")
    assert totals["telemetry"] == counts["telemetry"]
    for name, position in model.consumers.items():
        unread = read.get("streams/{}/records?consumer={}&limit=1000", "telemetry", name)
        check_records(model, unread["records"], telemetry[position:])
    consumers = names(read.get("streams/{}/consumers", "telemetry")["consumers"])
    assert consumers == read.column("stream consumers", "telemetry") == sorted(model.consumers)
    assert read.column("stream list") == sorted(counts)
    lines = read.text("stream tail", "telemetry", "--json").splitlines()
    check_records(model, map(json.loads, lines), telemetry)


@reader
def sink(read, model):
    files = [file for node in read.site.nodes for file in node.directory.glob("archive/*/*/[!.]*")]
    records = [json.loads(line) for file in files for line in file.read_text().splitlines()]
    written = {(record["key"], record["payload"]["serial"]) for record in records}
    assert written - model.erased_records == set(model.streams["telemetry"])
    assert read.site.is_cluster or len(records) == len(written)  # A new leader can repeat lines.
    expected = sorted(["archive", *model.definitions["sinks"]])
    assert table(read.get("sinks")["sinks"], "name", "lag") == dict.fromkeys(expected, 0)
    assert read.column("sinks") == read.column("sinks list") == expected
    assert read.json("sinks test", "archive")["ok"]
    assert read.column("sources") == read.column("sources list") == []


@reader
def defined_sinks(read, model):
    hook = read.site.hook
    assert table(read.get("sink-options")["hosts"], "host", "secrets") == {
        f"127.0.0.1:{hook.port}": ["hook"]
    }
    for name, body in model.definitions["sinks"].items():
        assert read.json("sinks show", name) == {"name": name, **body}
        requests = hook.accepted[model.rewinds.get(name, 0) :]
        records = [line for each in requests if each.target == f"/{name}" for line in each.lines()]
        posted = {(record["key"], record["payload"]["serial"]) for record in records}
        assert posted - model.erased_records == set(model.streams["telemetry"])


@reader
def messages(read, model):
    listed = read.pages("retained", "retained?payloads=true")
    assert table(listed, "topic", "payload") == model.retained
    assert read.column("retained list", "#") == sorted(model.retained)
    login = ("-h", "127.0.0.1", "-p", read.node.port, "-u", "backend", "-P", PASSWORD)
    wanted = ("-t", "notices/#", "-C", len(listed), "-W", 30)
    assert read.column("sub", *login, *wanted) == sorted(model.retained.values())
    with read.api.events(read.path("topics?filter=probe")) as events:
        read.site.call("POST", "/v1/publish", {"topic": "probe", "payload": "seen"})
        assert table(events.next_json()["topics"], "topic", "payload") == {"probe": "seen"}


@reader
def node_status(read, model):
    for status in (read.get("status"), read.json("status")):
        assert (status["health"], status["node"]["shards"]) == ("green", SHARDS), status["problems"]
        assert status["retained"] == len(model.retained)
    assert read.get("health/live")["live"] and read.get("health/ready")["ready"]
    assert read.json("health")["ready"]
    here = sum(link.node is read.node for link in read.fleet.links())
    for metrics in (read.api.get(read.path("metrics")).body.decode(), read.text("metrics")):
        assert f"\nnaru_connections {here}\n" in metrics
    times = [sample["at"] for sample in read.get("history")["samples"]]
    assert times == sorted(set(times))
    for store in (read.get("store"), read.json("store stat")):
        assert store["directory"].startswith(str(read.node.data))
    assert "no backups are scheduled" in read.get("backups", status=409)["error"]


@reader
def cluster(read, model):
    is_cluster = read.site.is_cluster
    members = table(read.get("nodes")["nodes"], "number", "lanes")
    assert len(members) == (len(read.site.nodes) if is_cluster else 0)
    for command in ("nodes", "nodes list"):
        assert table(read.json(command)["nodes"], "number", "lanes") == members
    leaders = table(read.get("lanes")["lanes"], "lane", "node")
    assert collections.Counter(leaders.values()) == (members or {0: 256})
    name = read.sample().name
    assert table(read.json("lanes list"), "lane", "node") == leaders
    assert read.json("lanes", name)[0]["lane"] == lane_of(name)
    routes = sorted(route["filter"] for route in read.pages("routes", "routes"))
    assert read.column("routes") == read.column("routes list") == routes
    own = number_of(read.node) if is_cluster else 0
    for device in model.of_kind("car", "thing"):
        if leaders[lane_of(device.name)] != own:
            assert read.fleet.clients[device.name].link.filter in routes
    if is_cluster:
        assert read.get("lanes/moves")["step"] == "resting"
        assert read.get("drain")["lanes"] == members[own]
        assert read.get("cluster/join-token")["id"]
    else:
        for route in ("lanes/moves", "drain", "cluster/join-token"):
            assert "cluster" in read.get(route, status=409)["error"]


@reader
def references(read, _model):
    assert read.get("config/message-expiry") == {"defaults": []}
    assert "/v1/devices" in read.get("openapi.json")["paths"]
    read.text("config check", read.node.config_file)
    assert "last-state" in read.text("config dump", read.node.config_file)
    assert "aws_iot" in read.text("config reference")
    assert "campaign" in read.text("completion", "bash")
    assert "--guard" in read.text("help", "cmd", "send")


def stopped_store(read, model):
    """Runs once for each node, after it has stopped."""
    read.text("store check", "--data", read.node.data)
    rows = read.text("store dump", "--data", read.node.data, "--limit", 0)
    for device in model.devices.values():
        assert [name for name in device.commands if name not in rows] == []
    device = read.sample("car")
    selection = ("--client", device.name, "--limit", 0, "--json")
    own = read.text("store dump", "--data", read.node.data, *selection)
    by_kind = {row["kind"]: row for row in map(json.loads, own.splitlines())}
    assert "presence" in by_kind and "sink" not in by_kind
    assert modelled(json.loads(by_kind["state"]["reported"])) == device.reported
    assert by_kind.get("tags", {}).get("tags", {}) == device.tags
    stored_alerts = by_kind.get("alerts", {}).get("open", [])
    assert [each["alert"] for each in stored_alerts] == sorted(device.open_alerts)
    assert "\tapi_record\t" in rows
