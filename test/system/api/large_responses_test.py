"""A large list ends its page early if it has a cursor, and is streamed if it has none."""
import contextlib
import json
import socket
import urllib.parse

import pytest

from cluster_actions import names_on
from command_devices import UNLOCK, report, send_command
from http_api import ApiClient, create_token, run_naru, with_api
from narud_server import wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled


@pytest.fixture(scope="module")
def file_nodes():
    with contextlib.closing(ReplicatedCluster(3, with_api("shards 2"))) as cluster:
        await_settled(cluster.start().nodes)
        yield cluster.nodes


@pytest.fixture
def nodes(file_nodes, servers):
    servers.extend(file_nodes)
    return file_nodes


def read_pages(node, path, name):
    """Returns the entries of all pages. They are fewer than `limit`, but need several pages."""
    pages = [node.get(f"{path}&limit=1000")]
    while after := pages[-1].get("next"):
        pages.append(node.get(f"{path}&limit=1000&after={urllib.parse.quote(after)}"))
    assert len(pages) > 1 and not any("missing" in page for page in pages)
    return [entry for page in pages for entry in page[name]]


def test_every_node_streams_a_long_command_history(nodes):
    ids = [f"map{number}" for number in range(8)]
    for each in ids:
        send_command(nodes[0], "van", each, payload="x" * 520_000)
    expected = {"commands": read_pages(nodes[0], "/v1/devices/van/commands?since=0", "commands")}
    assert [command["id"] for command in expected["commands"]] == ids
    token = create_token(nodes[0], "viewer", devices="van")
    for node in nodes:
        response = ApiClient(node, token).get("/v1/devices/van/commands")
        assert response.expect() == expected
        assert response.headers["Transfer-Encoding"] == "chunked"
    listed = run_naru(nodes[0], "cmd", "list", "van").stdout
    assert [line.split("\t")[0] for line in listed.splitlines()] == ids
    with socket.socket(socket.AF_UNIX) as proxy, proxy.makefile("rb") as received:
        proxy.connect(str(nodes[0].api_socket))
        proxy.sendall(b"GET /v1/devices/van/commands HTTP/1.0\r\n\r\n")
        assert json.loads(received.read().partition(b"\r\n\r\n")[2]) == expected


@pytest.mark.flood
def test_every_node_streams_a_long_list_of_consumers(nodes):
    path = "/v1/streams/telemetry"
    position = {"cursor": nodes[0].get(f"{path}/records?from=latest")["cursor"]}
    names = [f"{number:0256}" for number in range(2800)]
    for name in names:
        assert nodes[0].api("PUT", f"{path}/consumers/{name}", position)[0] == 200
    token = create_token(nodes[0], "viewer")
    for node in nodes:
        response = ApiClient(node, token).get(f"{path}/consumers")
        assert [each["name"] for each in response.expect()["consumers"]] == names
        assert response.headers["Transfer-Encoding"] == "chunked"


def test_pages_of_clients_subscriptions_and_routes_end_early(nodes, join):
    ids = sorted(names_on(nodes[1], "wide", 5) + names_on(nodes[2], "wide", 1))
    filters = [f"{name}/{number:04000}" for name in ids for number in range(100)]
    for name in ids:
        own = [(each, 1) for each in filters if each.startswith(f"{name}/")]
        join(nodes[1], V5, name, **keep(V5)).subscribe_many(own)
    clients = read_pages(nodes[0], "/v1/clients?connected=true", "clients")
    assert [each["client_id"] for each in clients] == ids
    subscriptions = read_pages(nodes[0], "/v1/subscriptions?local=false", "subscriptions")
    assert sorted(each["filter"] for each in subscriptions) == sorted(filters)
    routes = read_pages(nodes[0], "/v1/routes?topic=", "routes")
    assert {each["filter"] for each in routes} == set(filters)


def test_a_page_of_devices_with_large_states_ends_early(nodes):
    ids = sorted(names_on(nodes[1], "truck", 150) + names_on(nodes[2], "truck", 10))
    for name in ids:
        report(nodes[1], name, log="x" * 32_000)
    for order in ("id", "last_seen"):
        devices = read_pages(nodes[0], f"/v1/devices?prefix=truck&sort={order}", "devices")
        assert [each["id"] for each in devices] == ids


def test_a_page_of_records_from_all_nodes_can_be_forwarded(nodes, join):
    cars = [car for node in nodes for car in names_on(node, "camera", 3)]
    sender = join(nodes[0])
    for car in cars:
        sender.publish(f"vehicles/{car}/telemetry", json.dumps("x" * 500_000), 1)
    path = f"/v1/streams/telemetry/records?consumer={names_on(nodes[1], 'reader', 1)[0]}"
    first = nodes[0].get(path)
    second = nodes[0].get(f"{path}&from={first['cursor']}")
    assert (first["more"], second["more"]) == (True, False)
    assert sorted(each["key"] for each in first["records"] + second["records"]) == sorted(cars)


def test_a_page_of_long_retained_topics_ends_early(broker, join):
    topics = [f"long/{number:04000}" for number in range(300)]
    sender = join(broker)
    for topic in topics:
        sender.publish(topic, b"1", 1, retain=True)
    entries = read_pages(broker, "/v1/retained?filter=long/%23", "retained")
    assert [each["topic"] for each in entries] == topics


def test_memory_limit_refuses_what_the_api_would_keep_in_memory(own_broker):
    stream = "/v1/streams/telemetry"
    position = {"cursor": own_broker.get(f"{stream}/records")["cursor"]}
    assert own_broker.api("PUT", f"{stream}/consumers/old", position)[0] == 200
    own_broker.settings += "\nmemory_limit 1M\n"
    own_broker.restart()
    wait_until(lambda: any("memory_limit" in each for each in own_broker.status()["problems"]))
    for request in [("PUT", f"{stream}/consumers/new", position),
                    ("PUT", "/v1/records/note/a", {"value": 1}),
                    ("POST", "/v1/campaigns", {"command": UNLOCK, "devices": ["car"]})]:
        status, answer = own_broker.api(*request)
        assert status == 507 and "memory_limit" in answer["error"]
    assert own_broker.api("PUT", f"{stream}/consumers/old", position)[0] == 200
