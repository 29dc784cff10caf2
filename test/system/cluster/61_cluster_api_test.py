"""The control interface of a cluster: any node answers for any client, device and consumer."""
import json
import subprocess

import pytest

from narud_cluster import NODES
from narud_server import DEFAULT_SECTIONS, naru_binary, wait_until
from raw_mqtt import V5, keep

pytestmark = pytest.mark.both_modes

CLUSTER_SECTIONS = DEFAULT_SECTIONS
DEVICES = 8  # That their lanes have different homes, and hardly ever one alone.


@pytest.fixture(params=range(NODES))
def asked(cluster, request):
    return cluster.nodes[request.param]


@pytest.fixture
def devices(cluster, join, unique):
    """By their names, each connected with one of the nodes."""
    joined = {}
    for number in range(DEVICES):
        name = unique("device")
        joined[name] = join(cluster.nodes[number % NODES], V5, name, **keep(V5))
        joined[name].subscribe(f"vehicles/{name}/commands/+", 1)
    return joined


def post(node, device, expect=201, **body):
    status, answer = node.api("POST", f"/v1/devices/{device}/commands",
                              {"name": "unlock", "expires_s": 60, **body})
    assert status == expect, f"{status} {answer}"
    return answer


def path_of(command):
    return f"/v1/devices/{command['device']}/commands/{command['id']}"


def await_end(node, command):
    while command["state"] in ("queued", "sent", "delivered"):
        command = node.get(f"{path_of(command)}?wait=20&version={command['version']}")
    return command


def test_a_command_is_sent_and_awaited_through_any_node(cluster, asked, devices):
    for name, device in devices.items():
        command = post(asked, name, payload={"door": name})
        message = device.take()
        assert json.loads(message.payload)["payload"] == {"door": name}
        device.publish(f"vehicles/{name}/commands/{command['id']}/reply",
                       '{"state":"succeeded","result":7}', 1)
        end = await_end(asked, command)
        assert (end["state"], end["result"]) == ("succeeded", 7)
        for node in cluster.nodes:
            assert node.get(path_of(command)) == end
            assert node.get(f"/v1/devices/{name}/commands")["commands"] == [end]


def test_a_repeated_command_is_the_same_on_every_node(cluster, unique):
    for name in [unique("sleeper") for _ in range(DEVICES)]:
        first = post(cluster.nodes[0], name, id="order-17")
        for node in cluster.nodes:
            assert post(node, name, 200, id="order-17")["created_at"] == first["created_at"]


def test_a_command_is_cancelled_through_any_node(cluster, asked, unique):
    for name in [unique("sleeper") for _ in range(DEVICES)]:
        command = post(cluster.nodes[0], name)
        status, cancelled = asked.api("DELETE", path_of(command))
        assert (status, cancelled["state"]) == (200, "cancelled")
        assert asked.api("DELETE", path_of(command))[0] == 409


def test_a_client_is_known_disconnected_and_ended_through_any_node(cluster, asked, devices):
    for name, device in devices.items():
        client = asked.get(f"/v1/clients/{name}")
        assert client["connected"] and client["session"]
        listed = asked.get(f"/v1/subscriptions?client={name}")["subscriptions"]
        assert [each["filter"] for each in listed] == [f"vehicles/{name}/commands/+"]
        status, _ = asked.api("DELETE", f"/v1/clients/{name}/connection?reason=as%20asked")
        assert status == 200
        assert device.expect_refusal(0x98).property("reason_string") == "as asked"
        wait_until(lambda: asked.is_disconnected(name), 10, "the end of the connection")
        assert asked.api("DELETE", f"/v1/clients/{name}/session")[0] == 200
        for node in cluster.nodes:
            assert node.session(name) is None


@pytest.mark.parametrize("page", [3, 1000])
def test_lists_of_clients_are_of_the_whole_cluster(asked, devices, page):
    for what in "clients", "subscriptions":
        listed, after = [], ""
        while after is not None:
            answer = asked.get(f"/v1/{what}?limit={page}&after={after}")
            assert len(answer[what]) <= page
            listed += [each["client_id"] for each in answer[what]]
            after = answer["next"]
        assert listed == sorted(set(listed))
        assert set(devices) <= set(listed)
    part = asked.get("/v1/clients?limit=1000&local=true")["clients"]
    assert not set(devices) <= {each["client_id"] for each in part}


def telemetry(node, join, unique, count=DEVICES):
    """The keys of as many vehicles as have sent something, in this order."""
    names = [unique("car") for _ in range(count)]
    for name in names:
        join(node, V5, name).publish(f"vehicles/{name}/telemetry", name, 1)
    return names


def test_what_clean_clients_want_is_told_by_every_node(cluster, asked, join, unique):
    clients = [join(cluster.nodes[number % NODES], V5, unique("clean"))
               for number in range(DEVICES)]
    topic = unique("wanted")
    for number, client in enumerate(clients):
        name = client.client_id
        client.subscribe(topic, 1)
        told = asked.get(f"/v1/clients/{name}")
        assert [each["filter"] for each in told["subscriptions"]] == [topic]
        assert told["node"] == cluster.number_of(cluster.nodes[number % NODES])
        only, = asked.get(f"/v1/subscriptions?client={name}")["subscriptions"]
        assert (only["client_id"], only["filter"]) == (name, topic)
    listed = asked.get(f"/v1/subscriptions?topic={topic}")["subscriptions"]
    assert [each["client_id"] for each in listed] == sorted(each.client_id for each in clients)
    paged, after = [], ""
    while after is not None:
        answer = asked.get(f"/v1/subscriptions?topic={topic}&limit=2&after={after}")
        paged += answer["subscriptions"]
        after = answer["next"]
    assert paged == listed


@pytest.mark.parametrize("page", [3, 1000])
def test_a_stream_is_read_whole_through_any_node(asked, join, unique, page):
    start = asked.get("/v1/streams/telemetry/records?from=latest&limit=1")["cursor"]
    names = telemetry(asked, join, unique)
    keys, cursor, more = [], start, True
    while more:
        answer = asked.get(f"/v1/streams/telemetry/records?from={cursor}&limit={page}")
        assert len(answer["records"]) <= page
        keys += [record["key"] for record in answer["records"]]
        cursor, more = answer["cursor"], answer["more"]
    assert sorted(keys) == sorted(names)
    telemetry(asked, join, unique, 1)
    waited = asked.get(f"/v1/streams/telemetry/records?from={cursor}&wait=20")
    assert len(waited["records"]) == 1


def test_totals_of_a_stream_are_of_the_whole_cluster(cluster, join, unique):
    telemetry(cluster.nodes[0], join, unique)
    whole = [node.get("/v1/streams")["streams"][0]["records"] for node in cluster.nodes]
    parts = [node.get("/v1/streams?local=true")["streams"][0]["records"] for node in cluster.nodes]
    assert whole == [sum(parts)] * NODES
    assert max(parts) < sum(parts)


def test_a_consumer_goes_on_where_it_was_on_every_node(cluster, asked, join, unique):
    telemetry(asked, join, unique)
    for name in [unique("reader") for _ in range(DEVICES)]:
        page = asked.get(f"/v1/streams/telemetry/records?limit=10000&consumer={name}")
        assert len(page["records"]) >= DEVICES
        path = f"/v1/streams/telemetry/consumers/{name}"
        status, told = asked.api("PUT", path, {"cursor": page["cursor"]})
        assert (status, told["lag"]) == (200, 0)
        for node in cluster.nodes:
            assert node.get(f"/v1/streams/telemetry/records?consumer={name}") == \
                {"records": [], "cursor": page["cursor"], "more": False}
            assert told in node.get("/v1/streams/telemetry/consumers")["consumers"]


def test_every_node_knows_where_a_client_is_kept(cluster, asked, devices):
    lanes = asked.get("/v1/lanes")["lanes"]
    assert [each["lane"] for each in lanes] == list(range(256))
    assert {each["node"] for each in lanes} == {cluster.number_of(node) for node in cluster.nodes}
    for name in devices:
        (one,) = asked.get(f"/v1/lanes?of={name}")["lanes"]
        assert one in lanes
        keeper = next(node for node in cluster.nodes if cluster.number_of(node) == one["node"])
        kept = keeper.get("/v1/clients?limit=1000&local=true")["clients"]
        assert name in [client["client_id"] for client in kept]
        told = subprocess.run([naru_binary(), "--socket", asked.api_socket, "lanes", name],
                              capture_output=True, text=True, check=True).stdout
        assert told == f"{one['node']}\t1\t{one['lane']}\n"


@pytest.mark.unreplicated
def test_a_node_says_what_the_others_want(cluster, asked, join, unique):
    """Of clean sessions the node they are connected to, of lasting ones the lane that has them."""
    topic, name = unique("wanted"), unique("keeper")
    others = [node for node in cluster.nodes if node is not asked]
    for node in cluster.nodes:
        join(node, V5).subscribe(f"{topic}/+", 1)
    join(others[0], V5, name, **keep(V5)).subscribe(f"{topic}/#", 1)
    (home,) = asked.get(f"/v1/lanes?of={name}")["lanes"]
    answer = asked.get(f"/v1/routes?topic={topic}/x")
    expected = [{"filter": f"{topic}/+", "node": cluster.number_of(node), "by_clients": True,
                 "lanes": []} for node in others]
    if home["node"] != cluster.number_of(asked):
        expected.append({"filter": f"{topic}/#", "node": home["node"], "by_clients": False,
                         "lanes": [home["lane"]]})
    assert sorted(answer["routes"], key=str) == sorted(expected, key=str)
    assert {each["node"] for each in answer["nodes"]} == {cluster.number_of(n) for n in others}
    number = cluster.number_of(others[1])
    told = subprocess.run([naru_binary(), "--socket", asked.api_socket, "routes", str(number),
                           "--topic", f"{topic}/x"], capture_output=True, text=True, check=True)
    assert f"{topic}/+\t{number}\tyes\t[]\n" in told.stdout


@pytest.mark.unreplicated
def test_what_a_dead_node_keeps_is_refused_by_name(cluster, unique):
    alive, dead = cluster.nodes[0], cluster.nodes[2]
    number = cluster.number_of(dead)
    names = [unique("car") for _ in range(40)]
    dead.kill9()
    away = []
    for name in names:
        status, answer = alive.api("POST", f"/v1/devices/{name}/commands", {"name": "unlock"})
        assert status in (201, 503), answer
        if status == 503:
            assert f"node {number} (" in answer["error"]
            away.append(name)
    assert 0 < len(away) < len(names)
    assert alive.get("/v1/clients")["missing"] == [number]
    dead.launch().wait_for_ports()
    wait_until(cluster.is_whole, 20, "the return")
    for name in away:
        post(alive, name)


@pytest.mark.unreplicated
def test_a_reader_gets_the_part_of_a_dead_node_later(cluster, join, unique):
    alive, dead = cluster.nodes[0], cluster.nodes[2]
    names = telemetry(alive, join, unique, 20)
    dead.kill9()
    page = alive.get("/v1/streams/telemetry/records?limit=10000")
    dead.launch().wait_for_ports()
    wait_until(cluster.is_whole, 20, "the return")
    rest = alive.get(f"/v1/streams/telemetry/records?limit=10000&from={page['cursor']}")
    early, late = ([record["key"] for record in each["records"] if record["key"] in names]
                   for each in (page, rest))
    assert early and late
    assert sorted(early + late) == sorted(names)


@pytest.mark.unreplicated
@pytest.mark.heavy  # Under TSan a page costs 30 CPU seconds, and a starved node is declared dead.
def test_a_long_record_hides_none_behind_it(asked, join, unique):
    start = asked.get("/v1/streams/telemetry/records?from=latest&limit=1")["cursor"]
    names, payload = [unique("car") for _ in range(6)], '"' * 1_900_000
    for name in names:
        join(asked, V5, name).publish(f"vehicles/{name}/telemetry", payload, 1)
        join(asked, V5, name).publish(f"vehicles/{name}/telemetry", "short", 1)
    seen, cursor, more = [], start, True
    while more:
        page = asked.get(f"/v1/streams/telemetry/records?from={cursor}")
        seen += [(record["key"], "payload" in record) for record in page["records"]]
        cursor, more = page["cursor"], page["more"]
    assert sorted(seen) == sorted((name, is_short) for name in names for is_short in (0, 1))
