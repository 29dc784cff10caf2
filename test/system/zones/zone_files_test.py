"""Zones from the files that cities and sharing schemes publish."""

import json
import math

import pytest

from cluster_actions import run_naru
from narud_server import STATE_RULE, wait_until


def collection(ring, **properties):
    geometry = {"type": "Polygon", "coordinates": [[*ring, ring[0]]]}
    feature = {"type": "Feature", "properties": properties, "geometry": geometry}
    return {"type": "FeatureCollection", "features": [feature]}


SQUARE = [[127, 37], [127.01, 37], [127.01, 37.01], [127, 37.01]]
GEOGRAPHY = {"name": "Park", "geography_json": collection(SQUARE)}
TWISTED = [*SQUARE[:2], [127.01, 37.010005], [127.010005, 37.01], SQUARE[3]]


def define_park(node, join, file, content):
    """Returns what naru warns of."""
    file.write_text(json.dumps(content))
    done = run_naru(node, "zone", "set", "city", "--file", file)
    assert done.returncode == 0, done
    client = join(node)
    for car, lon in ("inside", 127.005), ("outside", 127.5):
        client.publish(f"vehicles/{car}/telemetry", json.dumps({"lat": 37.005, "lon": lon}), 1)
    found = node.get("/v1/devices?where=in_zone('city/Park')")["devices"]
    assert [each["id"] for each in found] == ["inside"]
    return done.stderr


@pytest.mark.parametrize(
    "content",
    [
        {"data": {"geofencing_zones": collection(SQUARE, name="Park")}},
        {
            "data": {
                "geofencing_zones": collection(SQUARE, name=[{"text": "Park", "language": "en"}])
            }
        },
        {"geography": GEOGRAPHY},
        {"geographies": [GEOGRAPHY]},
    ],
    ids=["gbfs-2", "gbfs-3", "mds-one", "mds-list"],
)
def test_gbfs_and_mds_are_read(start_broker, join, tmp_path, content):
    assert define_park(start_broker("", STATE_RULE), join, tmp_path / "zones.json", content) == ""


def test_a_sliver_is_repaired_and_a_bow_tie_is_refused(start_broker, join, tmp_path):
    node = start_broker("", STATE_RULE)
    assert "sliver" in define_park(
        node, join, tmp_path / "z.json", collection(TWISTED, name="Park")
    )
    bow_tie = collection([SQUARE[corner] for corner in (0, 2, 1, 3)])
    assert node.api("PUT", "/v1/zones/bad", {"geojson": bow_tie})[0] == 400


def test_a_file_of_megabytes_reaches_every_node(start_cluster, join, tmp_path):
    nodes = start_cluster("", STATE_RULE)
    angles = [2 * math.pi * step / 60_000 for step in range(60_000)]
    ring = [[127 + math.cos(each) / 4, 37 + math.sin(each) / 4] for each in angles]
    define_park(nodes[1], join, tmp_path / "city.json", collection(ring, name="Park"))
    for node in nodes:
        wait_until(lambda node=node: node.api("GET", "/v1/zones/city")[0] == 200, what="the zone")
        (feature,) = node.get("/v1/zones/city")["geojson"]["features"]
        assert feature["geometry"]["coordinates"][0][777] == pytest.approx(ring[777], abs=1e-6)
