import contextlib

import pytest

from containers import assemble_image
from narud_network import Network


@pytest.fixture
def image(tmp_path):
    return assemble_image(tmp_path / "image")


@pytest.fixture
def network(request):
    with contextlib.closing(Network(4, is_ipv6=getattr(request, "param", "") == "ipv6")) as made:
        yield made


@pytest.fixture
def started(network, servers):  # Containers end before their network.
    """The test's containers. Their logs are shown if it fails."""
    yield servers
    for container in servers:
        container.close()
