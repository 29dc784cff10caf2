"""Firmware in a bucket of MinIO, rolled out to 2,000 cars on three nodes that lose one."""

import asyncio
import contextlib
import hashlib
import http.client
import json
import random
import resource
import threading
import urllib.parse

import pytest

from command_devices import send_command
from firmware_bucket import create_bucket
from firmware_fleet import STATE_SECTIONS, add_file, await_rollout, fetch, image_of, roll_out
from narud_server import wait_until
from ports import free_port
from raw_mqtt import V5, Kind, Packet, ack_packet, connect_packet, publish_packet, subscribe_packet
from replicated_cluster import ReplicatedCluster, await_settled
from sink_servers import SECRET

CARS = 2000
BAD = "3.0"


class Car:
    """Follows the protocol over any node. The version BAD installs, and then crashes."""

    def __init__(self, name, nodes):
        self.name, self.nodes, self.rng = name, nodes, random.Random(name)
        self.version, self.installed, self.downloaded = "1.0", [], []
        self.command = self.writer = None
        self.answers = asyncio.Queue()
        self.tasks = []

    def publish(self, topic, body):
        if self.writer and not self.writer.is_closing():
            self.writer.write(publish_packet(topic, json.dumps(body)))

    def report(self):
        """It has QoS 0 and no acknowledgement, so it is repeated."""
        if self.installed:
            self.reply(self.installed[-1], "succeeded")
        values = {"firmware": self.version, "crashed": self.version == BAD, "speed": 0}
        self.publish(f"vehicles/{self.name}/telemetry", values)

    def reply(self, command_id, state):
        self.publish(f"vehicles/{self.name}/commands/{command_id}/reply", {"state": state})

    async def ask(self, command_id, step):
        while True:
            self.publish(f"$firmware/{self.name}/request", {"id": command_id, "step": step})
            with contextlib.suppress(TimeoutError):
                # In Python 3.11, wait_for() drops a cancellation that coincides with the answer.
                async with asyncio.timeout(3):
                    answer = await self.answers.get()
                if (answer["step"], answer["answer"]) == (step, "go"):
                    return answer
                await asyncio.sleep(1)

    async def update(self, command_id, file):
        self.reply(command_id, "accepted")
        content = b""
        while hashlib.sha256(content).hexdigest() != file["sha256"]:
            url = (await self.ask(command_id, "download"))["url"]
            with contextlib.suppress(OSError):
                content = (await asyncio.to_thread(fetch, url))[2]
        self.downloaded.append(file["version"])
        await self.ask(command_id, "install")
        self.version = file["version"]
        self.installed.append(command_id)
        self.report()

    async def read(self, reader):
        first, size, shift = (await reader.readexactly(1))[0], 0, 0
        while (byte := (await reader.readexactly(1))[0]) & 128:
            size, shift = size | (byte & 127) << shift, shift + 7
        return Packet(first, await reader.readexactly(size | byte << shift), V5)

    async def serve(self):
        reader, self.writer = await asyncio.open_connection(
            "127.0.0.1", self.rng.choice(self.nodes).port
        )
        self.writer.write(connect_packet(self.name, keep_alive=0))
        await self.read(reader)
        self.writer.write(subscribe_packet(1, [(f"vehicles/{self.name}/commands/+", 1)]))
        while packet := await self.read(reader):
            if packet.kind != Kind.PUBLISH:
                continue
            body = json.loads(packet.payload)
            if packet.topic.startswith("$firmware/"):
                self.answers.put_nowait(body)
                continue
            self.writer.write(ack_packet(Kind.PUBACK, packet.packet_id))
            if body["id"] != self.command:
                self.command = body["id"]
                self.tasks.append(asyncio.create_task(self.update(body["id"], body["payload"])))

    async def keep_reporting(self):
        while True:
            await asyncio.sleep(self.rng.uniform(2, 6))
            self.report()

    async def run(self):
        self.tasks.append(asyncio.create_task(self.keep_reporting()))
        while True:
            await asyncio.sleep(self.rng.uniform(0, 2))
            try:
                await self.serve()
            except (OSError, EOFError):
                pass
            finally:
                if self.writer:
                    self.writer.close()


@contextlib.contextmanager
def driving(cars):
    is_over = threading.Event()

    async def run_all():
        tasks = [asyncio.create_task(car.run()) for car in cars]
        while not is_over.is_set() and not any(task.done() for task in tasks):
            await asyncio.sleep(0.2)

    thread = threading.Thread(target=asyncio.run, args=[run_all()])
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


@pytest.fixture
def bucket(service, unique):
    return create_bucket(service("minio"), unique("firmware").lower())


def serving(port, own_port):
    return (
        f"firmware_url http://127.0.0.1:{port}\nlistener auto 127.0.0.1\n"
        f"listener {own_port} 127.0.0.1\nprotocol http_firmware\n"
    )


def test_a_file_of_several_parts_is_stored_and_deleted(start_broker, bucket):
    settings, list_objects = bucket
    port = free_port()
    node = start_broker(settings + serving(port, port))
    content = random.Random(1).randbytes(11 << 20)
    add_file(node, "1.0+a", content)
    assert node.api("PUT", "/v1/firmware/gateway/1.0+a", b"other")[0] == 409
    assert [each["Size"] for each in list_objects()] == [len(content)]
    assert node.api("DELETE", "/v1/firmware/gateway/1.0+a")[0] == 200
    assert list_objects() == []
    node.settings = node.settings.replace(SECRET, "wrong")
    node.restart()
    assert "SignatureDoesNotMatch" in node.api("PUT", "/v1/firmware/gateway/2", b"x")[1]["error"]


def test_the_address_in_a_job_needs_no_redirect(start_broker, join, bucket):
    port = free_port()
    node = start_broker("aws_iot true\nfirmware_job_urls true\n" + bucket[0] + serving(port, port))
    content = random.Random(1).randbytes(300_000)
    add_file(node, "1.0", content)
    placeholder = "${aws:iot:s3-presigned-url-v2:https://s3.amazonaws.com/bucket/gateway/1.0}"
    send_command(node, "thing", "job", name="install", payload={"url": placeholder})
    thing = join(node, V5, "thing")
    thing.publish("$aws/things/thing/jobs/start-next", "{}", 1)
    url = urllib.parse.urlsplit(json.loads(thing.take().payload)["execution"]["jobDocument"]["url"])

    def get(**headers):
        with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=30)) as link:
            link.request("GET", f"{url.path}?{url.query}", headers=headers)
            reply = link.getresponse()
            return reply.status, reply.read()

    assert get(Range="bytes=0-0") == (206, content[:1])
    assert get(Range="bytes=4096-200000") == (206, content[4096:200001])
    assert get() == (200, content)


def test_a_good_version_reaches_all_cars_and_a_bad_one_only_the_first_stage(bucket, servers):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with contextlib.closing(ReplicatedCluster(sections=STATE_SECTIONS)) as cluster:
        servers.extend(nodes := cluster.nodes)
        ports = [free_port() for _ in nodes]
        for node, port in zip(nodes, ports, strict=True):
            node.settings = bucket[0] + serving(ports[0], port)
        await_settled(cluster.start().nodes)
        for node, version in zip(nodes[1:], ("2.0", BAD), strict=True):
            add_file(node, version, image_of(version)[:2000])
        plan = {"match": "car*", "stages": ["1%", "10%", "100%"], "soak_s": 1}
        plan["command"] = {"guard": {"condition": "speed = 0", "for_s": 0}}
        cars, first = [Car(f"car{number}", nodes) for number in range(CARS)], nodes[0]

        def runs(version):
            listed = first.api("GET", "/v1/firmware-versions")[1].get("versions", [])
            return sum(each["devices"] for each in listed if each["version"] == version)

        with driving(cars):
            wait_until(lambda: runs("1.0") == CARS, 120, "the reports of all cars")
            roll_out(first, "good", "2.0", healthy="firmware = '2.0' and not crashed", **plan)
            await_rollout(first, "good", lambda each: each["rollout"]["stage"] >= 2, 120)
            nodes[1].kill9()
            good = await_rollout(first, "good", lambda each: each["state"] != "running", 240)
            assert [each["healthy"] for each in good["rollout"]["stages"]] == [20, 180, 1800]
            assert all(car.installed == ["campaign-good"] for car in cars)

            nodes[1].start()
            await_settled(nodes)
            roll_out(first, "bad", BAD, healthy=f"firmware = '{BAD}' and not crashed", **plan)
            nodes[2].kill9()
            bad = await_rollout(first, "bad", lambda each: each["state"] == "paused", 120)
            assert (bad["rollout"]["stage"], bad["totals"]["pending"]) == (1, CARS - 20)
            assert 2 <= sum(BAD in car.downloaded for car in cars) <= 20
