"""Conditional writes of definitions."""

import pytest

BODIES = {
    "alerts": {"when": "speed > 90"},
    "trips": {"begin": "speed > 0"},
    "streams": {},
    "rules": {"from": "cars/+", "to": "telemetry"},
    "zones": {"geojson": {"type": "Polygon", "coordinates": [[[0, 0], [1, 0], [1, 1], [0, 0]]]}},
}


@pytest.mark.parametrize("collection", BODIES)
def test_only_one_write_of_a_version_succeeds(broker, collection):
    path, body = f"/v1/{collection}/shared", BODIES[collection]
    assert [broker.api("PUT", f"{path}?if_version=0", body)[0] for _ in range(2)] == [201, 409]
    read = broker.get(f"{path}?with_version=true")
    target = f"{path}?if_version={read['version']}"
    assert [broker.api("PUT", target, read)[0] for _ in range(2)] == [200, 409]
    assert "version" not in broker.get(path)
    assert broker.api("PUT", f"{path}?if_version=", body)[0] == 400
    assert broker.api("DELETE", path)[0] == 200
    assert broker.api("PUT", target, body)[0] == 409
