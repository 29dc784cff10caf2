"""Devices and backends that use the real AWS SDKs, each given a loopback endpoint."""

# The SDKs can be imported only once their directory is on the path.
# ruff: noqa: E402

import contextlib
import http.client
import json
import queue
import sys
import threading

from bounds import HANG_SECONDS
from certificates import Authority
from http_api import with_api
from narud_server import ROOT

PACKAGES = ROOT / "build" / "aws_iot"  # test/system/aws_iot/requirements.txt
sys.path.append(str(PACKAGES))

import boto3
import botocore.config
import pytest
from awscrt import mqtt5, mqtt_request_response
from awsiot import (
    ServiceStreamOptions,
    V2ServiceException,
    iotidentity,
    iotjobs,
    iotshadow,
    mqtt5_client_builder,
)


class AwsFleet:
    """A CA, and the settings of brokers with three listeners: plain, for devices, for the API."""

    def __init__(self, directory):
        self.authority = Authority(directory)
        self.server = self.authority.issue("server", "localhost", alternative="DNS:localhost")
        self.certificates = {}

    def settings(self, lines=""):
        return with_api(
            f"aws_iot true\n{lines}\nlistener auto 127.0.0.1\nlistener auto 127.0.0.1\n"
            f"certfile {self.server[0]}\nkeyfile {self.server[1]}\ncafile {self.authority.crt}\n"
            "require_certificate true\nuse_identity_as_username true\nclientid_from cn\n"
        )

    def certificate(self, thing):
        if thing not in self.certificates:
            self.certificates[thing] = self.authority.issue(thing, thing)
        return self.certificates[thing]


def device_port(broker):
    return broker.listeners[1][1]


class Thing:
    """A connected MQTT 5 client of the device SDK, with its service clients."""

    def __init__(self, fleet, broker, name, credentials=None):
        self.name = name
        self.streams = []
        self.stopped = threading.Event()
        connected = threading.Event()
        certificate, key = credentials or fleet.certificate(name)
        self.mqtt = mqtt5_client_builder.mtls_from_path(
            endpoint="localhost",
            port=device_port(broker),
            cert_filepath=certificate,
            pri_key_filepath=key,
            ca_filepath=fleet.authority.crt,
            client_id=name,
            on_lifecycle_connection_success=lambda _: connected.set(),
            on_lifecycle_stopped=lambda _: self.stopped.set(),
        )
        options = mqtt_request_response.ClientOptions(8, 4, int(HANG_SECONDS))
        self.shadows = iotshadow.IotShadowClientV2(self.mqtt, options)
        self.jobs = iotjobs.IotJobsClientV2(self.mqtt, options)
        self.identity = iotidentity.IotIdentityClientV2(self.mqtt, options)
        self.mqtt.start()
        assert connected.wait(HANG_SECONDS), f"{name} did not connect"

    def close(self):
        if not self.stopped.is_set():
            self.mqtt.stop(mqtt5.DisconnectPacket())
            assert self.stopped.wait(HANG_SECONDS)

    def watch(self, create_stream, request):
        """Opens a stream of the SDK, and returns a function that takes its next event."""
        events, subscribed = queue.Queue(), threading.Event()
        options = ServiceStreamOptions(events.put, lambda _: subscribed.set(), events.put)
        self.streams.append(create_stream(request, options))
        self.streams[-1].open()
        assert subscribed.wait(HANG_SECONDS)
        return lambda: events.get(timeout=HANG_SECONDS)

    def get(self):
        return self.shadows.get_shadow(iotshadow.GetShadowRequest(thing_name=self.name)).result()

    def update(self, version=None, **sections):
        request = iotshadow.UpdateShadowRequest(
            thing_name=self.name, state=iotshadow.ShadowState(**sections), version=version
        )
        return self.shadows.update_shadow(request).result()

    def start_next(self):
        request = iotjobs.StartNextPendingJobExecutionRequest(thing_name=self.name)
        return self.jobs.start_next_pending_job_execution(request).result().execution

    def update_job(self, job, status, **fields):
        request = iotjobs.UpdateJobExecutionRequest(
            thing_name=self.name, job_id=job, status=status, **fields
        )
        return self.jobs.update_job_execution(request).result()


def rejection(call, *arguments, **options):
    """Returns the error document with which the broker rejects a request of the device SDK."""
    with pytest.raises(V2ServiceException) as caught:
        call(*arguments, **options)
    assert caught.value.modeled_error, caught.value.inner_error
    return caught.value.modeled_error


def create_access_key(broker, name, role="commander", **fields):
    status, token = broker.api(
        "POST", "/v1/tokens", {"name": name, "role": role, "aws": True, **fields}
    )
    assert status == 201, token
    return token["aws_access_key_id"], token["aws_secret_access_key"]


def iot_data(broker, key):
    """Returns boto3's client, as a context manager."""
    client = boto3.Session(*key, region_name="eu-west-1").client(
        "iot-data",
        endpoint_url=f"http://127.0.0.1:{broker.listeners[-1][1]}",
        config=botocore.config.Config(retries={"total_max_attempts": 1}, proxies={}),
    )
    return contextlib.closing(client)


def request(client, topic, body=b""):
    """Makes a request with a raw client. Returns the response's last level and its document."""
    assert client.subscribe_many([(f"{topic}/accepted", 0), (f"{topic}/rejected", 0)])
    client.publish(topic, body if isinstance(body, bytes) else json.dumps(body), 1)
    response = client.take()
    assert response.topic.startswith(f"{topic}/")
    return response.topic.rpartition("/")[2], json.loads(response.payload)


@contextlib.contextmanager
def https(fleet, broker, name, credentials=None):
    """Yields a function that makes a request as the thing, and returns the status."""
    context = fleet.authority.context(credentials or fleet.certificate(name))
    context.set_alpn_protocols(["x-amzn-http-ca"])
    connection = http.client.HTTPSConnection(
        "localhost", device_port(broker), context=context, timeout=HANG_SECONDS
    )

    def call(target, body=b"{}", method="POST"):
        connection.request(method, target, body)
        response = connection.getresponse()
        assert json.load(response)["message"]
        return response.status

    with contextlib.closing(connection):
        yield call
