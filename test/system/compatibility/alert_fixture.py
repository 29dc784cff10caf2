"""Writes and uses an open alert and trip, tags, a last fix and an erasure."""

import contextlib

from cluster_actions import naru
from format_3_fixture import publish_report
from store_fixture import connect

DEPOT = {
    "type": "Polygon",
    "coordinates": [[[126, 36], [128, 36], [128, 38], [126, 38], [126, 36]]],
}
DEFINITIONS = {
    "zones/depot": {"geojson": DEPOT, "margin_m": 30},
    "alerts/stolen": {"when": "tag('status') = 'parked' and not in_zone('depot')"},
    "trips/drive": {"begin": "speed > 0"},
}
TAGS = {"depot": "성수", "status": "parked"}


def change(node, method, path, body=None):
    status, answer = node.api(method, f"/v1/{path}", body)
    assert status in (200, 201), answer


def write_alerts(node):
    """The car has left the depot and is in a tunnel, without a fix."""
    for path, body in DEFINITIONS.items():
        change(node, "PUT", path, body)
    for name in ("car", "erased"):
        change(node, "PUT", f"devices/{name}/tags", {"tags": TAGS})
        with contextlib.closing(connect(node, name)) as car:
            for speed, lat, lon in ((30, 37.999, 127), (70, 38.001, 127), (50, 0, 0)):
                publish_report(car, {"speed": speed, "lat": lat, "lon": lon})
    change(node, "POST", "devices/car/alerts/stolen/acknowledge")
    naru(node, "devices", "erase", "erased", "--all", "--yes")


def use_alerts(node, is_restored=False):
    for path, body in DEFINITIONS.items():
        assert body.items() <= node.get(f"/v1/{path}").items()
    assert node.api("GET", "/v1/devices/erased")[0] == 404
    keys = [each["key"] for each in node.records("telemetry")]
    assert (keys.count("car"), keys.count("erased")) == (3, 0)
    device = node.get("/v1/devices/car")
    assert (device["tags"], device["position"]["lat"]) == (TAGS, 38.001)
    (alert,) = node.get("/v1/open-alerts")["alerts"]
    assert alert["device"] == "car" and alert["acknowledged_at"]

    with contextlib.closing(connect(node, "car")) as car:
        publish_report(car, {"speed": 40, "lat": 38.002, "lon": 127})
        publish_report(car, {"speed": 0, "lat": 37.999, "lon": 127})
    events = node.get(f"/v1/devices/car/events?from={alert['acknowledged_at'] + 1}")["events"]
    assert [(each["event"], each.get("reason")) for each in events] == [("cleared", None)]
    trips = sorted(node.get("/v1/devices/car/trips")["trips"], key=lambda each: each["started_at"])
    # The trip of an archive has ended after 15 minutes of silence.
    is_archive = events[0]["at"] - alert["acknowledged_at"] > 900_000
    reason = "rolled_back" if is_restored else "silence"
    assert [(each["start"]["lat"], each["top_speed"], each["reason"]) for each in trips] == (
        [(37.999, 70, reason), (38.001, 40, "stopped")]
        if is_archive or is_restored
        else [(37.999, 70, "stopped")]
    )
    assert 660 < sum(each["distance_m"] for each in trips) < 670  # 0.006 degrees of latitude.
