"""Fleet provisioning with the AWS IoT Device SDK."""

import contextlib
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from aws_fleet import PACKAGES, Thing, device_port, https, iotidentity, iotshadow, mqtt5, rejection
from bounds import HANG_SECONDS
from certificates import Authority
from cluster_actions import lane_of, naru, number_of
from command_devices import await_command, send_command
from device_ca import set_template
from narud_server import ROOT, Server, wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe

TEMPLATE = {"device_name": "car-${SerialNumber}", "configuration": {"region": "eu"}}


@pytest.fixture(scope="module")
def file_broker(ca):
    with contextlib.closing(Server(ca.settings("aws_iot true"))) as server:
        set_template(server.start(), **TEMPLATE)
        set_template(server, "van")
        yield server


@pytest.fixture
def connect(ca):
    """connect(broker, certificate, name) returns a Thing."""
    with contextlib.ExitStack() as stack:
        yield lambda broker, certificate, name="claim": stack.enter_context(
            contextlib.closing(Thing(ca, broker, name, certificate))
        )


@pytest.fixture
def claim(broker, ca, unique):
    return ca.issue(broker, unique("factory"), "--claim", "--template", "car")


def create(thing):
    request = iotidentity.CreateKeysAndCertificateRequest()
    return thing.identity.create_keys_and_certificate(request).result()


def create_from(thing, csr):
    request = iotidentity.CreateCertificateFromCsrRequest(certificate_signing_request=csr)
    return thing.identity.create_certificate_from_csr(request).result()


def register(thing, token, serial=None, template="car"):
    request = iotidentity.RegisterThingRequest(
        template_name=template,
        certificate_ownership_token=token,
        parameters={"SerialNumber": serial} if serial else {},
    )
    return thing.identity.register_thing(request).result()


@pytest.mark.parametrize("has_csr", [False, True])
def test_a_device_provisions_itself(broker, ca, claim, connect, unique, has_csr):
    serial = unique("s")
    claimant = connect(broker, claim)
    csr, key = ca.new_csr()
    made = create_from(claimant, csr) if has_csr else create(claimant)
    own_key = {"key_path": key} if has_csr else {"private_key": made.private_key}
    certificate = ca.save(made.certificate_pem, **own_key)
    ca.expect_rejected(broker, certificate)
    for _ in range(2):
        done = register(claimant, made.certificate_ownership_token, serial)
        assert (done.thing_name, done.device_configuration) == (f"car-{serial}", {"region": "eu"})
    assert naru(broker, "ca", "list", done.thing_name).split()[-1] == made.certificate_id
    car = connect(broker, certificate, done.thing_name)
    assert car.update(reported={"locked": True}).version == 1
    other = iotshadow.GetShadowRequest(thing_name="other")
    with pytest.raises(Exception, match="SUBSCRIBE_FAILURE"):
        car.shadows.get_shadow(other).result()


def test_the_sdk_reads_each_rejection(broker, ca, claim, connect, unique):
    def code_of(call, *arguments):
        error = rejection(call, *arguments)
        assert error.error_message
        return error.status_code, error.error_code

    taken, free = unique("s"), unique("s")
    claimant = connect(broker, claim)
    token = create(claimant).certificate_ownership_token
    register(claimant, token, taken)
    assert code_of(register, claimant, token, free) == (409, "ResourceConflict")
    token = create(claimant).certificate_ownership_token
    assert code_of(register, claimant, token, taken) == (409, "ResourceConflict")
    assert code_of(register, claimant, token) == (400, "InvalidParameters")
    assert code_of(register, claimant, token, free, "none") == (404, "ResourceNotFound")
    assert code_of(register, claimant, token, free, "van") == (403, "AccessDenied")
    assert code_of(create_from, claimant, "no PEM") == (400, "InvalidCSR")
    assert code_of(create_from, claimant, "x" * 9000) == (413, "InvalidPayload")
    stranger = connect(broker, ca.issue(broker, unique("factory"), "--claim", "--template", "car"))
    for thing, wrong in ((claimant, "x" + token[1:]), (stranger, token)):
        assert code_of(register, thing, wrong, free) == (400, "InvalidCertificateOwnershipToken")
    car = connect(broker, ca.issue(broker, unique("car")))

    def code_beside_other_requests():
        """The SDK alone stays within the broker's rate, so plain publishes use it up."""
        other = mqtt5.PublishPacket(b"{}", mqtt5.QoS.AT_LEAST_ONCE,
                                    topic="$aws/provisioning-templates/car/provision/json")
        with ThreadPoolExecutor() as pool:
            code = pool.submit(code_of, create_from, car, "x")
            while not code.done():
                car.mqtt.publish(other).result(HANG_SECONDS)
        return code.result()

    wait_until(lambda: code_beside_other_requests() == (429, "Throttled"), 30, "the code 429")


def test_a_device_renews_only_its_own_certificate(broker, ca, connect, unique):
    serial = unique("s")
    car = connect(broker, ca.issue(broker, f"car-{serial}", "--template", "car"))
    made = create(car)
    assert rejection(register, car, made.certificate_ownership_token, "other").status_code == 403
    assert register(car, made.certificate_ownership_token, serial).thing_name == f"car-{serial}"
    car.close()
    ca.join(broker, ca.save(made.certificate_pem, made.private_key))


def test_https_has_the_identity_but_cannot_provision(broker, ca, claim, unique):
    name = unique("car")
    with https(ca, broker, name, ca.issue(broker, name, "--template", "car")) as post:
        assert [post(f"/topics/cars/{each}/speed") for each in (name, "other")] == [200, 403]
    with https(ca, broker, name, claim) as post:
        assert post("/topics/$provision/certificate", b'{"parameters":{"SerialNumber":"h"}}') == 403


def test_cbor_is_answered_in_cbor(broker, ca, claim):
    claimant = ca.join(broker, claim)
    claimant.publish("$aws/certificates/create/cbor", b"\xa0", 1)
    response = claimant.take()
    assert response.topic == "$aws/certificates/create/cbor/accepted"
    assert response.payload.startswith(b"\xa4\x6dcertificateId\x78\x40")
    claimant.publish("$aws/certificates/create/cbor", b"{}", 1)
    assert claimant.take().payload.startswith(b"\xa3\x6astatusCode\x19\x01\x90")


def test_an_ownership_token_outlives_a_failover(ca, connect, servers):
    settings = ca.settings("aws_iot true\nshards 1")
    with contextlib.closing(ReplicatedCluster(3, settings)) as cluster:
        servers.extend(cluster.nodes)
        await_settled(cluster.start().nodes)
        number = cluster.nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
        leader, *others = sorted(cluster.nodes, key=lambda node: number_of(node) != number)
        set_template(leader, **TEMPLATE)
        claim = ca.issue(leader, "factory", "--claim", "--template", "car")
        with contextlib.closing(connect(leader, claim)) as claimant:
            made = create(claimant)
        wipe(leader)
        await_leaders(others)
        with contextlib.closing(connect(others[0], claim)) as claimant:
            register(claimant, made.certificate_ownership_token, "1")
        ca.join(others[1], ca.save(made.certificate_pem, made.private_key))


def test_the_example_device(broker, ca, unique, monkeypatch, tmp_path):
    """Its claim certificate is from another CA, as one from AWS would be."""
    serial = unique("s")
    name, path = f"car-{serial}", f"/v1/devices/car-{serial}/state"
    claim = Authority(tmp_path / "cloud").issue("claim", "Cloud Certificate")
    naru(broker, "ca", "import", unique("factory"), claim[0], "--claim", "--template", "car")
    monkeypatch.setenv("PYTHONPATH", str(PACKAGES))
    command = [sys.executable, ROOT / "deploy/examples/aws-device/device.py", serial]
    command += ["--endpoint", "localhost", "--port", str(device_port(broker))]
    command += ["--ca", ca.authority.crt, "--claim-cert", claim[0], "--claim-key", claim[1]]

    @contextlib.contextmanager
    def running():
        with subprocess.Popen(command, cwd=tmp_path) as device:
            try:
                yield
            finally:
                device.kill()

    send_command(broker, name, "a", name="install", payload={"version": "2.0"})
    with running():
        await_command(broker, name, "a", "succeeded")
        assert broker.api("PATCH", path, {"desired": {"locked": False}})[0] == 200
        expected = {"locked": False, "firmware": "2.0"}
        wait_until(lambda: broker.get(path)["reported"] == expected, HANG_SECONDS, "the report")
    send_command(broker, name, "b", name="dance")
    with running():
        await_command(broker, name, "b", "rejected")
    assert len(json.loads(naru(broker, "--json", "ca", "list", name))) == 1
