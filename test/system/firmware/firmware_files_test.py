"""The catalogue of firmware files, and the addresses from which devices download them."""

import contextlib
import hashlib
import json
import resource
import socket
import urllib.parse

import pytest

from certificates import Authority
from cluster_actions import naru
from command_devices import send_command
from firmware_fleet import (
    STATE_SECTIONS,
    UpdatingCar,
    add_file,
    fetch,
    image_of,
    roll_out,
    with_firmware,
)
from http_api import client_of, run_naru, with_api
from narud_server import UnixConnection, wait_until
from raw_mqtt import V5


@pytest.fixture
def node(start_broker):
    return start_broker(with_api(with_firmware()), STATE_SECTIONS)


def address_for(node, car, version="1.0"):
    roll_out(node, f"to-{car.name}", version, devices=[car.name])
    car.accept()
    return car.ask("download")["url"]


def stored_files(node):
    return sorted(each.name for each in (node.data / "firmware").iterdir())


def test_a_version_never_changes(node, tmp_path):
    path = tmp_path / "image"
    path.write_bytes(b"first")
    add = ("firmware", "add", path, "--name", "gateway", "--version", "1.0+b7")
    file = json.loads(naru(node, *add, "--json"))
    assert (file["size"], file["sha256"]) == (5, hashlib.sha256(b"first").hexdigest())
    assert json.loads(naru(node, *add, "--json")) == file
    node.crash_and_restart()
    assert naru(node, "firmware", "list").split("\t")[:3] == ["gateway", "1.0+b7", "5"]
    assert len(stored_files(node)) == 1

    path.write_bytes(b"other")
    assert "a version never changes" in run_naru(node, *add).stderr
    naru(node, "firmware", "delete", "gateway", "1.0+b7", "--yes")
    assert "a version never changes" in run_naru(node, *add).stderr
    assert (node.get("/v1/firmware")["files"], stored_files(node)) == ([], [])


def test_only_an_admin_adds_a_file(node):
    client_of(node, "operator").put("/v1/firmware/gateway/1", b"x").expect(403)
    admin = client_of(node, "admin")
    admin.put("/v1/firmware/gateway/1", b"x").expect(201)
    for name in ("..", "a%2Fb", "-x", "x" * 65):
        assert "letters, digits" in admin.put(f"/v1/firmware/{name}/1", b"x").error(400)
    assert "empty" in admin.put("/v1/firmware/gateway/2", b"").error(400)


@pytest.mark.parametrize(
    ("header", "status"),
    [("Content-Length: 4294967297", b"413"), ("Transfer-Encoding: chunked", b"411")],
)
def test_an_upload_beyond_the_limits_is_refused_before_its_body(node, header, status):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(node.api_socket)
        connection.sendall(f"PUT /v1/firmware/a/1 HTTP/1.1\r\nHost: n\r\n{header}\r\n\r\n".encode())
        assert connection.recv(100).split()[1] == status


@pytest.mark.parametrize("crashes", [False, True])
def test_an_upload_that_is_cut_off_leaves_nothing(node, crashes):
    with contextlib.closing(UnixConnection(node.api_socket, 30)) as connection:
        connection.request("PUT", "/v1/firmware/a/1", bytes(3 << 20), {"Content-Length": 9 << 20})
        wait_until(lambda: stored_files(node))
        if crashes:
            node.crash_and_restart()
    wait_until(lambda: not stored_files(node))
    assert node.get("/v1/firmware")["files"] == []


def test_without_the_option_the_topics_are_ordinary(start_broker, join):
    plain = start_broker()
    assert "set firmware_url" in plain.api("PUT", "/v1/firmware/a/1", b"x")[1]["error"]
    client = join(plain)
    client.subscribe("$firmware/#", 1)
    client.publish("$firmware/other/response", b"mine", 1)
    assert client.take().payload == b"mine"


def test_a_download_over_https_can_be_resumed(start_broker, join, tmp_path):
    ca = Authority(tmp_path)
    certificate, key = ca.issue("downloads", "localhost", alternative="DNS:localhost")
    tls = f"certfile {certificate}\nkeyfile {key}"
    node = start_broker(with_firmware("", tls, "https://localhost"), STATE_SECTIONS)
    add_file(node, "1.0")
    url, image = address_for(node, UpdatingCar(join(node))), image_of("1.0")

    def get(method="GET", **headers):
        status, fields, body = fetch(url, method, ca.context(), **headers)
        return status, fields["Content-Range"], body

    assert get() == (200, None, image)
    assert get(Range="bytes=70000-") == (206, "bytes 70000-99999/100000", image[70000:])
    assert get(Range="bytes=1-2") == (206, "bytes 1-2/100000", image[1:3])
    assert get(Range="bytes=100000-")[:2] == (416, "bytes */100000")
    assert fetch(url, "HEAD", ca.context())[1]["Content-Length"] == "100000"


def test_an_address_reaches_only_its_device_and_ends_with_its_command(node, join):
    add_file(node, "1.0")
    watcher, car = join(node), UpdatingCar(join(node))
    watcher.subscribe("$firmware/+/response", 0)
    url = address_for(node, car)
    assert watcher.publish(f"$firmware/{car.name}/request", b"{}", 1).code == 0x87
    assert fetch(url)[0] == 200
    assert fetch(url[:-1] + ("1" if url.endswith("0") else "0"))[0] == 404

    naru(node, "campaign", "pause", f"to-{car.name}")
    assert (fetch(url)[0], car.ask("download")["answer"]) == (404, "wait")
    naru(node, "campaign", "resume", f"to-{car.name}")
    wait_until(lambda: fetch(url)[0] == 200)
    naru(node, "campaign", "cancel", f"to-{car.name}")
    assert fetch(url)[0] == 404
    assert [car.ask(step)["answer"] for step in ("download", "install")] == ["stop", "stop"]

    watcher.publish("$firmware/" + watcher.client_id + "/request", b"nonsense", 1)
    assert "must look like" in json.loads(watcher.take().payload)["reason"]  # Its first message.
    streams = [each["name"] for each in node.get("/v1/streams")["streams"]]
    assert {"commands", "audit"} <= set(streams)
    stored = node.log() + json.dumps([node.records(each) for each in streams])
    assert url.rpartition("/")[2] not in stored


def test_a_payload_that_a_sender_has_written_gets_no_other_file(node, join):
    file = add_file(node, "1.0")
    car = UpdatingCar(join(node))
    send_command(node, car.name, "c", name="naru-firmware", payload={**file, "sha256": "0" * 64})
    car.accept()
    status, _, body = fetch(car.ask("download")["url"])
    assert (status, b"catalogue" in body) == (404, True)
    body = {"firmware": {"name": "gateway", "version": "1.0"}, "devices": ["x"]}
    assert node.api("POST", "/v1/campaigns", {**body, "command": {"payload": {}}})[0] == 400


def test_adding_a_file_again_repairs_it(node, join):
    add_file(node, "1.0")
    url = address_for(node, UpdatingCar(join(node)))
    assert "cancel it first" in node.api("DELETE", "/v1/firmware/gateway/1.0")[1]["error"]
    (node.data / "firmware" / stored_files(node)[0]).unlink()
    assert fetch(url)[0] == 503
    assert "firmware_unreadable" in node.log()
    add_file(node, "1.0")
    assert fetch(url)[2] == image_of("1.0")


def test_a_thousand_stalled_downloads_block_neither_mqtt_nor_a_stop(start_broker, join):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    node = start_broker(with_firmware("profile pi"), STATE_SECTIONS)
    add_file(node, "1.0", bytes(64 << 20))
    car = UpdatingCar(join(node))
    url = urllib.parse.urlsplit(address_for(node, car))
    with contextlib.ExitStack() as stack:
        downloads = [stack.enter_context(socket.socket()) for _ in range(1000)]
        for each in downloads:
            each.settimeout(60)
            each.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            each.connect((url.hostname, url.port))
            each.sendall(f"GET {url.path} HTTP/1.1\r\nHost: n\r\n\r\n".encode())
        assert {each.recv(12) for each in downloads} == {b"HTTP/1.1 200"}
        assert car.ask("install")["answer"] == "go"
        node.restart()


@pytest.mark.long
def test_two_gigabytes_pass_through_a_pi(start_broker, join, tmp_path):
    node = start_broker(with_firmware("profile pi"), STATE_SECTIONS)
    before = node.memory_kib("VmHWM")
    with open(tmp_path / "image", "wb") as image:
        image.truncate((2 << 30) + 1)
    naru(node, "firmware", "add", image.name, "--name", "gateway", "--version", "1.0")
    url = address_for(node, UpdatingCar(join(node)))
    assert fetch(url, Range=f"bytes={2 << 30}-")[2] == b"\0"
    assert node.memory_kib("VmHWM") - before < 16 << 10


def test_the_placeholder_of_a_job_becomes_an_address(start_broker, join):
    rule = "rule notices\nfrom $aws/things/+/jobs/notify-next\nto telemetry\n"
    settings = with_firmware("aws_iot true\nfirmware_job_urls true")
    node = start_broker(settings, STATE_SECTIONS + rule)
    add_file(node, "1.0")
    thing = join(node, V5, "thing")
    placeholder = "${aws:iot:s3-presigned-url-v2:https://s3.amazonaws.com/bucket/gateway/1.0}"
    send_command(node, "thing", "job", name="install", payload={"url": placeholder})
    request = json.dumps({"statusDetails": {"mine": placeholder}})
    thing.publish("$aws/things/thing/jobs/start-next", request, 1)
    execution = json.loads(thing.take().payload)["execution"]
    assert execution["statusDetails"] == {"mine": placeholder}
    assert fetch(execution["jobDocument"]["url"])[2] == image_of("1.0")
    notices = wait_until(lambda: node.records("telemetry"))
    assert placeholder in notices[0]["payload"]
    assert node.api("DELETE", "/v1/devices/thing/commands/job")[0] == 200
    assert fetch(execution["jobDocument"]["url"])[0] == 404
