"""Fixtures for the tests with the AWS SDKs."""

import contextlib
import os

import pytest

from aws_fleet import AwsFleet, Thing, create_access_key, iot_data
from narud_server import Server


@pytest.fixture(autouse=True)
def without_aws_settings(monkeypatch, tmp_path):
    """No SDK may find the credentials of whoever runs the tests."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture(scope="session")
def fleet(tmp_path_factory):
    return AwsFleet(tmp_path_factory.mktemp("aws-certificates"))


@pytest.fixture(scope="module")
def file_broker(request, fleet):
    with contextlib.closing(
        Server(fleet.settings(), getattr(request.module, "BROKER_SECTIONS", None))
    ) as server:
        yield server


@pytest.fixture
def connect_thing(fleet, unique):
    """connect_thing(broker, name) returns a Thing."""
    with contextlib.ExitStack() as stack:
        yield lambda broker, name=None: stack.enter_context(
            contextlib.closing(Thing(fleet, broker, name or unique("car")))
        )


@pytest.fixture
def thing(broker, connect_thing):
    return connect_thing(broker)


@pytest.fixture
def backend(broker, unique):
    """boto3's iot-data client, with the role operator."""
    with iot_data(broker, create_access_key(broker, unique("backend"), "operator")) as client:
        yield client
