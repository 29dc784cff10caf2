"""The status and `clients explain` name the client ids that are shared or keep reconnecting."""
from cluster_actions import names_on, naru, run_naru
from narud_server import wait_until
from raw_mqtt import V5, V311


def flapping(node, client_id):
    return node.get(f"/v1/clients/{client_id}/flapping")["flapping"]


def await_warning(node, text):
    return wait_until(lambda: [each for each in node.status()["warnings"] if text in each], 60,
                      f"the warning '{text}'")[0]


def reconnect(join, node, client_id, times):
    for _ in range(times):
        join(node, V311, client_id).disconnect()
        wait_until(lambda: node.session(client_id) is None)


def test_devices_with_one_user_are_named(start_broker, join):
    node = start_broker("listener auto 127.0.0.1\nclientid_from username")
    for number in range(10):
        join(node, V5, f"plug{number % 2}", username="plugs")
    assert flapping(node, "plugs") is None
    join(node, V5, "plug0", username="plugs")
    found = flapping(node, "plugs")
    assert (found["connects"], found["takeovers"]) == (11, 10)
    assert found["address"].startswith("127.0.0.1")
    assert found["evicted_address"].startswith("127.0.0.1")
    warning = await_warning(node, "client 'plugs' was taken over 10 times")
    assert "clientid_from" in warning and node.status()["health"] == "green"
    assert found["explain"] in naru(node, "clients", "explain", "plugs")
    assert node.log().count("client_flapping") == 1


def test_only_the_client_that_keeps_reconnecting_is_named(start_broker, join):
    node = start_broker()
    for number in range(20):
        for _ in range(4):  # Each leaves its old connection open, as after a tunnel.
            join(node, V5, f"car{number}", clean=False)
    reconnect(join, node, "sensor", 19)
    assert flapping(node, "sensor") is None
    reconnect(join, node, "sensor", 1)
    warning = await_warning(node, "client 'sensor' has connected 20 times")
    assert node.status()["warnings"] == [warning]
    assert "reconnects all the time" in run_naru(node, "clients", "explain", "sensor").stdout
    assert node.api("DELETE", "/v1/devices/sensor?all=true")[0] == 200
    assert flapping(node, "sensor") is None
    wait_until(lambda: not node.status()["warnings"], 30, "the end of the warning")


def test_the_status_names_only_the_worst(start_broker, join):
    node = start_broker()
    for number in range(7):
        for _ in range(11 + number):
            join(node, V5, f"twin{number}")
    await_warning(node, "at least 2; see client_flapping")
    await_warning(node, "'twin6' was taken over 16 times")
    named = [each.split("'")[1] for each in node.status()["warnings"][:-1]]
    assert named == ["twin6", "twin5", "twin4", "twin3", "twin2"]
    wait_until(lambda: node.log().count("client_flapping") == 7, 30, "a line for each")


def test_takeovers_between_nodes_are_named_on_every_node(start_cluster, join):
    nodes = start_cluster()
    [twin] = names_on(nodes[0], "twin")
    for number in range(12):
        join(nodes[number % 2], V5, twin)
    found = flapping(nodes[2], twin)
    assert (found["connects"], found["takeovers"]) == (12, 11)
    assert "clientid_from" not in found["explain"]
    for node in nodes:
        await_warning(node, f"client '{twin}' was taken over")
