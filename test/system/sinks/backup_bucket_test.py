"""The section `backup` with a bucket of MinIO."""

import contextlib
import os
import shutil

import pytest
from backup_sites import await_backups, await_warning, back_up_now, new_key, run_backup
from cluster_actions import await_format, lane_of, metric, number_of
from decided_fleet import TRIP_SECTIONS, Fleet, await_shipped, fleet_settings, lake_section
from device_ca import DeviceCa, set_template
from installed_machine import Machine
from narud_server import DEFAULT_SECTIONS, wait_until
from ports import free_port
from replicated_cluster import ReplicatedCluster, await_leaders, await_settled, wipe
from scripted_http import Response, forward
from sink_servers import KEY_ID, SECRET, aws_client

CREDENTIALS = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}


class Bucket:
    """The brokers reach it through a relay. `blocks(request)` chooses the requests that fail."""

    def __init__(self, minio, name, key, scripted):
        self.minio, self.name, self.key = minio, name, key
        self.client = aws_client("s3", minio.url)
        self.client.create_bucket(Bucket=name)
        self.blocks = lambda request: False
        self.relay = scripted(self.answer)
        self.url = f"s3://{name}/site/one"
        self.options = self.url, "--keyfile", key, "--endpoint", minio.url

    def answer(self, request):
        return Response(503) if self.blocks(request) else forward(request, self.minio.port)

    def section(self):
        return (
            f"{DEFAULT_SECTIONS}\nbackup {self.url}\nendpoint {self.relay.url}\n"
            f"encryption_keyfile {self.key}\nkeep 1\n"
            f"aws_access_key_id {KEY_ID}\naws_secret_access_key {SECRET}\n"
        )

    def objects(self):
        listed = self.client.list_objects_v2(Bucket=self.name)["Contents"]
        return {
            each["Key"]: self.client.get_object(Bucket=self.name, Key=each["Key"])["Body"].read()
            for each in listed
        }


@pytest.fixture
def bucket(service, unique, tmp_path, scripted):
    return Bucket(service("minio"), unique("backup"), new_key(tmp_path), scripted)


@pytest.fixture
def ca(tmp_path_factory):
    """Each test has its own, because a lost site takes the CA's directory with it."""
    with contextlib.closing(DeviceCa(tmp_path_factory.mktemp("device-ca"))) as made:
        yield made


def test_an_empty_machine_gets_the_data_and_the_device_ca(bucket, start_broker, ca, servers):
    old = start_broker(ca.settings(), bucket.section())
    set_template(old)
    certificate = ca.issue(old, "car1", "--template", "car")
    position = os.urandom(2_000)  # Compression does not hide it.
    ca.join(old, certificate).publish("cars/car1/position", position, 1, retain=True)
    name = back_up_now(old)["name"]
    old.kill9()
    private_key = (ca.home / "ca.key").read_bytes()
    stored = b"".join(key.encode() + content for key, content in bucket.objects().items())
    for secret in position[:16], private_key[40:56], b"car1", b"MANIFEST":
        assert secret not in stored
    shutil.rmtree(ca.home)

    assert name in run_backup("list", *bucket.options, **CREDENTIALS).stdout
    with contextlib.closing(Machine(1)) as new:
        servers.append(new)
        run_backup("restore", *bucket.options, "--config", new.config_file, **CREDENTIALS)
        car = ca.join(new.start(), certificate)
        car.subscribe("cars/car1/position", 1)
        assert car.take().payload == position
        assert [each.read_bytes() for each in new.etc.rglob("ca.key")] == [private_key]


def test_backups_outlast_an_outage_and_the_death_of_their_node(
    bucket, start_cluster, start_broker, join, tmp_path
):
    nodes = start_cluster("", bucket.section())
    (before,) = await_backups(nodes[0])
    car = join(nodes[0])
    for _ in range(10):
        car.publish("vehicles/car/telemetry", os.urandom(100_000), 1)

    # The chunks arrive, and the head does not.
    bucket.blocks = lambda request: request.method == "PUT" and "/backups/" in request.target
    assert nodes[0].api("POST", "/v1/backups")[0] == 202
    for node in nodes:
        await_warning(node, "the last backup has failed")
    (writer,) = [node for node in nodes if metric(node, "naru_backup_overdue") == 1]
    assert run_backup("list", *bucket.options, **CREDENTIALS).stdout.count("\n") == 1

    def kill_writer(request):
        if request.method == "PUT" and writer.running():
            writer.kill9()
        return False

    bucket.blocks = kill_writer
    nodes[0].api("POST", "/v1/backups")
    wait_until(lambda: not writer.running(), 30, "the next upload")
    left = [node for node in nodes if node is not writer]
    await_leaders(left)
    assert await_backups(left[0]) == [before]

    bucket.blocks = lambda request: True
    assert left[0].api("POST", "/v1/backups")[0] == 202
    await_warning(left[1], "the last backup has failed")
    bucket.blocks = lambda request: False
    wait_until(lambda: await_backups(left[0])[0] != before, 30, "the retry")
    assert [metric(node, "naru_backup_overdue") for node in left] == [0, 0]

    new = start_broker("shards 1")
    new.terminate()
    restore = "restore", *bucket.options, "--data", new.data, "--config", tmp_path / "new.conf"
    run_backup(*restore, "--address", f"127.0.0.1:{free_port()}", **CREDENTIALS)
    assert "cluster test" in (tmp_path / "new.conf").read_text()
    assert len(new.start().records("telemetry")) == 10


def test_new_nodes_get_a_destroyed_cluster_with_its_later_decisions(
    bucket, ca, found, servers, tmp_path
):
    layout = 3, fleet_settings(ca, "shards 1"), bucket.section() + TRIP_SECTIONS
    old = found(ReplicatedCluster(*layout)).nodes
    await_settled(await_format(old))
    number = old[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
    writer, *others = sorted(old, key=lambda node: number_of(node) != number)
    fleet = Fleet(ca, others[0])
    back_up_now(others[0])

    bucket.blocks = lambda request: True
    fleet.decide_first(others[0])
    wait_until(lambda: metric(writer, "naru_backup_decisions_lag_seconds") >= 1)
    wipe(writer)
    await_leaders(others)
    fleet.decide_then(others[1])
    bucket.blocks = lambda request: False
    await_shipped(others)
    for node in others:
        wipe(node)

    with contextlib.closing(ReplicatedCluster(*layout)) as cluster:
        new = cluster.nodes
        servers.extend(new)
        for node in new:
            node.sections += lake_section(tmp_path / "lake")
        new[0].write_config()
        paths = "--data", new[0].data, "--config", new[0].config_file
        assert "may be undone" not in run_backup("restore", *paths).stderr
        for node in [node.launch() for node in new]:
            node.wait_for_ports()
        await_settled(new, "red")  # For the held commands.
        wait_until(lambda: "erased data" not in str([node.status() for node in new]), 30)
        fleet.check_lake(tmp_path / "lake")
        fleet.check(new[1])
