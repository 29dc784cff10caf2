"""Erasing a whole device needs all=true."""

from cluster_actions import naru, names_on


def add_device(node, name):
    assert node.api("PUT", f"/v1/devices/{name}/tags", {"tags": {"depot": "north"}})[0] == 200


def has_device(node, name):
    return node.api("GET", f"/v1/devices/{name}")[0] == 200


def test_nothing_is_erased_without_all(start_broker):
    node, path = start_broker(), "/v1/devices/car"
    add_device(node, "car")
    for query in ("all=false", "all=", "all=yes", "all=false&all=true", "all=true&from=0",
                  "all=true&from=0&to=2020-01-01T00:00Z", "all=true&colour=red"):
        status, answer = node.api("DELETE", f"{path}?{query}")
        assert status == 400 and has_device(node, "car"), (query, answer)
    assert node.api("DELETE", f"{path}?all=false&from=0&to=2020-01-01T00:00%2B09:00")[0] == 200
    for query in ("", "?any_key=false"):
        status, answer = node.api("DELETE", path + query)
        assert status == 400 and "all=true" in answer["error"] and has_device(node, "car")
    assert node.api("DELETE", f"{path}?all=true")[0] == 200 and not has_device(node, "car")


def test_any_node_checks_and_forwards_it(cluster):
    asked, owner = cluster.nodes[:2]
    (car,) = names_on(owner, "car")
    add_device(asked, car)
    assert asked.api("DELETE", f"/v1/devices/{car}")[0] == 400 and has_device(asked, car)
    naru(asked, "devices", "erase", car, "--all", "--any-key", "--yes")
    assert not has_device(asked, car)
