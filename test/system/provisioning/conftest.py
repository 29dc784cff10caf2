"""Fixtures for the tests of the device CA."""

import contextlib

import pytest

from device_ca import set_template
from narud_server import Server

SECTIONS = "stream all\nrule all\nfrom #\nfrom $provision/#\nto all\n"


@pytest.fixture(scope="module")
def file_broker(ca):
    with contextlib.closing(Server(ca.settings("log_type all"), SECTIONS)) as server:
        set_template(server.start(), configuration={"region": "eu"})
        yield server


@pytest.fixture
def claim(broker, ca, unique):
    return ca.issue(broker, unique("factory"), "--claim", "--template", "car")
