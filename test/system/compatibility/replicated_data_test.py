"""Store format 2 opens, and a released node's data becomes replicated without loss."""
import contextlib
import re

import pytest
from cluster_actions import await_format, naru
from narud_server import wait_until
from release_files import FORMATS_DIRECTORY, RELEASES, extract, read_contents, unpack
from replicated_cluster import await_settled, await_leaders, await_upgradable, wipe
from replicated_fixture import make_nodes, start_all
from store_fixture import LARGE_PAYLOAD, PATIENCE_SECONDS, connect

# Each car has two messages and two records. The third node was down when the second ones came, and
# must get them from the logs of the others.
ARCHIVE = FORMATS_DIRECTORY / "store_format_2.tar.xz"
CARS = [f"car-{number}" for number in range(8)]


@pytest.fixture
def own(servers):
    with contextlib.ExitStack() as stack:
        def close_later(nodes):
            servers.extend(nodes)
            return [stack.enter_context(contextlib.closing(node)) for node in nodes]
        yield close_later


def has_api(node):
    with contextlib.suppress(OSError):
        return node.api("GET", "/v1/nodes")[0] == 200
    return False


def take_payloads(node, client_id, count):
    with contextlib.closing(connect(node, client_id)) as client:
        assert client.connack.session_present
        return [client.take(PATIENCE_SECONDS).payload for _ in range(count)]


def test_a_replicated_cluster_opens_with_its_logs(own, tmp_path):
    nodes = own(make_nodes("127.0.0.1"))
    extract(ARCHIVE, tmp_path)
    for index, node in enumerate(nodes):
        (tmp_path / str(index)).replace(node.data)
        naru(node, "store", "check", "--data", node.data)
    start_all(nodes)
    await_settled(await_format(nodes))
    for car in CARS:
        assert take_payloads(nodes[2], car, 2) == [b"first", b"second"]
    records = nodes[2].records("telemetry")
    assert sorted((each["key"], each["sequence"], each["payload"]) for each in records) == [
        (car, *record) for car in CARS for record in enumerate(("first", "second"), 1)]
    assert nodes[2].get("/v1/devices/car-0/commands/c1")["name"] == "unlock"


@pytest.mark.parametrize("release", RELEASES)
def test_a_released_node_grows_into_a_replicated_cluster(own, release):
    first, *others = nodes = own(make_nodes("127.0.0.1", seeded=3))
    contents = read_contents(release)
    unpack(release, "data", first.data)
    first.sections = re.sub("cluster_seeds .*\n", "", first.sections)
    first.launch()
    wait_until(lambda: has_api(first), PATIENCE_SECONDS, "the API")
    naru(first, "cluster", "init")
    first.wait_for_ports()
    start_all(others)
    await_upgradable(nodes)
    naru(first, "cluster", "upgrade")
    await_settled(nodes)
    wipe(first)
    await_leaders(others)
    survivor = others[0].wait_for_ports()
    for part in "table", "log":
        assert take_payloads(survivor, f"{part}-queue", 3) == [b"first", b"second", LARGE_PAYLOAD]
        jobs = take_payloads(survivor, f"{part}-worker", 3)
        assert sorted(jobs) == [b"job 1", b"job 2", b"job 3"]
        commands = survivor.get(f"/v1/devices/{part}-car/commands")["commands"]
        assert [each["state"] for each in commands] == [
            each["state"] for each in contents[part]["commands"]]
    for name, recorded in contents["streams"].items():
        assert len(survivor.records(name)) == len(recorded)
    assert [each["topic"] for each in survivor.get("/v1/retained")["retained"]] == [
        each["topic"] for each in contents["retained"]]
