"""Firmware in a replicated cluster without a bucket, whose nodes keep the files themselves."""

import concurrent.futures
import contextlib
import hashlib
import random
import signal
import urllib.parse

import pytest

import bounds
from cluster_actions import await_format, await_problem, naru
from firmware_fleet import STATE_SECTIONS, UpdatingCar, add_file, fetch, roll_out, with_firmware
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_leaders, await_settled, pin_leaders, wipe

IMAGE = random.Random(1).randbytes((3 << 20) + 17)  # Several pieces, and a short last one.


@pytest.fixture
def start_nodes(found):
    """start_nodes(*settings) starts a node for each of the settings, and returns the nodes."""

    def start(*settings, own_lines=()):
        cluster = ReplicatedCluster(len(settings), sections=STATE_SECTIONS, own_lines=own_lines)
        for node, own in zip(cluster.nodes, settings, strict=True):
            node.settings = own
        await_settled(found(cluster).nodes)
        return cluster.nodes

    return start


@pytest.fixture
def nodes(start_nodes):
    return start_nodes(with_firmware(), with_firmware(), with_firmware())


def files_on(node):
    return sorted((node.data / "firmware").glob("*.firmware"))


def has_image(node, image=IMAGE):
    with contextlib.suppress(FileNotFoundError):
        return [each.read_bytes() for each in files_on(node)] == [image]
    return False


def await_copies(nodes, image=IMAGE):
    wait_until(lambda: all(has_image(node, image) for node in nodes), 60, "a copy on each node")


def put_image(node):
    return node.api("PUT", "/v1/firmware/gateway/1.0", b"small")


def path_for(join, node):
    """Rolls version 1.0 out to a new car, and returns the path of the car's download."""
    car = UpdatingCar(join(node))
    roll_out(node, f"to-{car.name}", "1.0", devices=[car.name])
    car.accept()
    return urllib.parse.urlsplit(car.ask("download")["url"]).path


def download(node, path, **headers):
    status, _, body = fetch(f"http://127.0.0.1:{node.listeners[1][1]}{path}", **headers)
    return status, body


def test_a_file_outlives_the_node_that_took_its_upload(nodes, join):
    first, *others = nodes
    add_file(first, "1.0", IMAGE)
    wipe(first)
    assert any(map(has_image, others))
    pin_leaders(others)
    path = path_for(join, others[0])
    assert [download(node, path) for node in others] == [(200, IMAGE)] * 2

    first.start()
    await_settled(nodes)
    await_copies(nodes)
    assert download(first, path_for(join, first)) == (200, IMAGE)


def test_a_node_that_lacks_a_file_serves_it_from_another(nodes, join):
    add_file(nodes[0], "1.0", IMAGE)
    path = path_for(join, nodes[0])
    assert [download(node, path) for node in nodes] == [(200, IMAGE)] * 3
    await_copies(nodes)

    lacking = nodes[2]
    [file] = files_on(lacking)
    obstacle = file.rename(f"{file}.part")  # The node cannot begin a copy while this exists.
    assert "File exists" in await_problem(nodes[0], "cannot copy firmware gateway 1.0")
    assert download(lacking, path) == (200, IMAGE)
    assert download(lacking, path, Range="bytes=70000-") == (206, IMAGE[70000:])
    assert files_on(lacking) == []
    obstacle.unlink()
    await_copies(nodes)
    await_settled(nodes)


def test_a_returning_node_follows_what_was_added_and_deleted(nodes):
    *running, late = nodes
    add_file(running[0], "0.9", b"old")
    await_copies(nodes, b"old")
    foreign = late.data / "firmware" / "gateway_0.9_notes.firmware"
    foreign.write_bytes(b"the operator's")
    assert late.terminate() == 0
    await_leaders(running)
    naru(running[0], "firmware", "delete", "gateway", "0.9", "--yes")
    add_file(running[1], "1.0", IMAGE)
    await_copies(running)
    late.start()
    wait_until(lambda: not list(foreign.parent.glob("gateway_0.9_????????????.*")), 60)
    foreign.unlink()
    await_copies(nodes)


def test_deletions_and_repeated_uploads_take_no_acknowledged_file(nodes):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for turn in range(5):
            assert len(list(pool.map(lambda node: add_file(node, "1.0", IMAGE), nodes))) == 3
            await_copies(nodes)
            assert nodes[turn % 3].api("DELETE", "/v1/firmware/gateway/1.0")[0] == 200
    add_file(nodes[0], "1.0", IMAGE)
    await_copies(nodes)
    before = [files_on(node) for node in nodes]
    add_file(nodes[1], "1.0", IMAGE)
    assert [files_on(node) for node in nodes] == before
    assert put_image(nodes[2])[0] == 409
    naru(nodes[2], "firmware", "delete", "gateway", "1.0", "--yes")
    wait_until(lambda: not any(map(files_on, nodes)), 30, "the deletion on all nodes")


def test_a_damaged_file_is_not_copied_and_a_lost_one_can_be_added_again(nodes, join):
    add_file(nodes[0], "1.0", IMAGE)
    await_copies(nodes)
    path = path_for(join, nodes[0])
    [damaged], [truncated], [deleted] = map(files_on, nodes)
    damaged.write_bytes(bytes(len(IMAGE)))
    truncated.write_bytes(IMAGE[:100])
    deleted.unlink()
    assert damaged.name in await_problem(nodes[2], "does not have the catalogue's SHA-256")
    await_problem(nodes[0], "only this node has firmware gateway 1.0")
    assert files_on(nodes[2]) == []
    wait_until(lambda: "firmware_not_copied" in nodes[2].log())

    damaged.unlink()
    await_problem(nodes[0], "no reachable node has firmware gateway 1.0")
    assert download(nodes[1], path)[0] == 503
    add_file(nodes[2], "1.0", IMAGE)
    await_copies(nodes)
    await_settled(nodes)


def test_an_upload_is_refused_until_a_second_node_stores_it(start_nodes):
    first, second, _ = nodes = start_nodes(with_firmware(), "", "")
    status, answer = put_image(first)
    assert status == 503
    assert "only this node has the file" in answer["error"]
    assert "same firmware_ options" in answer["error"]
    await_problem(second, "only this node has firmware gateway 1.0")

    second.settings = with_firmware()
    second.restart()
    await_copies([first, second], b"small")
    await_settled(nodes)
    assert put_image(first)[0] == 200


def test_a_witness_keeps_no_file_and_is_not_a_second_copy(start_nodes):
    settings = [with_firmware() for _ in range(3)]
    first, second, witness = start_nodes(*settings, own_lines=["", "", "cluster_witness true"])
    status, answer = put_image(witness)
    assert (status, "is a witness" in answer["error"]) == (409, True)
    add_file(first, "2.0", IMAGE)
    assert has_image(first)
    assert has_image(second)

    second.send_signal(signal.SIGSTOP)
    await_leaders([first])
    await_problem(first, "only this node has firmware gateway 2.0")
    status, answer = put_image(first)
    assert (status, "must be stored on two nodes" in answer["error"]) == (503, True)
    assert [each["version"] for each in first.get("/v1/firmware")["files"]] == ["2.0"]
    assert files_on(witness) == []


def test_a_single_node_brings_its_files_into_a_cluster(servers, join):
    with contextlib.closing(ReplicatedCluster(1, with_firmware(), STATE_SECTIONS)) as cluster:
        servers.append(first := cluster.nodes[0])
        clustered, first.sections = first.sections, STATE_SECTIONS
        add_file(first.start(), "1.0", IMAGE)
        first.sections = clustered
        await_leaders(await_format([first.restart()]))
        add_file(first, "2.0", b"one data node is enough")
        naru(first, "firmware", "delete", "gateway", "2.0", "--yes")
        for _ in range(2):
            servers.append(node := cluster.newcomer())
            node.settings = with_firmware()
            node.start()
        await_settled(cluster.nodes)
        await_copies(cluster.nodes)
        last = cluster.nodes[-1]
        assert download(last, path_for(join, last)) == (200, IMAGE)


def test_an_upload_needs_the_format_version(start_nodes):
    nodes = start_nodes(*(with_firmware("max_format_version 5") for _ in range(3)))
    status, answer = put_image(nodes[0])
    assert (status, "needs format version 6" in answer["error"]) == (409, True)
    assert nodes[0].get("/v1/firmware")["files"] == []


@pytest.mark.measures
@pytest.mark.unsanitized
def test_a_large_file_takes_little_memory_and_stops_no_publish(nodes, join, tmp_path):
    image = tmp_path / "image"
    with image.open("wb") as file:
        file.truncate(256 << 20)
    before = [node.memory_kib("VmHWM") for node in nodes]
    cars = [UpdatingCar(join(node)) for node in nodes]
    add = ("firmware", "add", image, "--name", "gateway", "--version", "1.0")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        adding = pool.submit(naru, nodes[0], *add)

        def reports_until_copied():
            for car in cars:
                assert car.client.publish(f"vehicles/{car.name}/telemetry", b"{}", 1).code == 0
            return adding.done() and (adding.exception() or all(map(files_on, nodes)))

        wait_until(reports_until_copied, 120, "the copies")
    for node, earlier in zip(nodes, before, strict=True):
        with files_on(node)[0].open("rb") as copy:
            assert hashlib.file_digest(copy, "sha256").hexdigest() in adding.result()
        bounds.below(node.memory_kib("VmHWM") - earlier, 48 << 10, "the growth of memory in KiB")
