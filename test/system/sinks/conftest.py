"""Fixtures for the tests of sinks. Each worker starts a real server when a test first needs it."""

import contextlib
import os

import pytest

import sink_servers
from file_destination import FILE_DESTINATIONS
from kafka_destination import KAFKA_DESTINATIONS
from scripted_http import ScriptedServer
from sink_destinations import DESTINATIONS

SERVERS = {
    "minio": sink_servers.Minio,
    "moto": sink_servers.Moto,
    "influxdb": sink_servers.InfluxDb,
    "postgres": sink_servers.Postgres,
    "opensearch": sink_servers.OpenSearch,
}


@pytest.fixture(autouse=True)
def without_aws_settings(monkeypatch, tmp_path):
    """Neither narud nor boto3 may find the credentials of whoever runs the tests."""
    for name in [name for name in os.environ if name.startswith(("AWS_", "PG"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture(scope="session")
def service():
    """service("minio") returns the running server."""
    started = {}
    with contextlib.ExitStack() as stack:

        def get(name):
            if name not in started:
                started[name] = stack.enter_context(contextlib.closing(SERVERS[name]())).start()
            return started[name]

        yield get


@pytest.fixture
def destination(service, unique, request):
    """destination("s3") returns a new bucket, and likewise for the other kinds."""
    with contextlib.ExitStack() as stack:

        def make(kind):
            if make_one := KAFKA_DESTINATIONS.get(kind):
                server = request.getfixturevalue("kafka")
            else:
                make_one = (DESTINATIONS | FILE_DESTINATIONS)[kind]
                server = make_one.server_name and service(make_one.server_name)
            return stack.enter_context(contextlib.closing(make_one(server, unique("fleet"))))

        yield make


@pytest.fixture
def scripted():
    """Starts a ScriptedServer."""
    with contextlib.ExitStack() as stack:
        yield lambda *arguments, **options: stack.enter_context(
            contextlib.closing(ScriptedServer(*arguments, **options))
        )
