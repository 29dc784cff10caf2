"""Load balancers before a cluster, with the configurations of deploy/examples as they are but for
addresses: clients come in by any node, under their own addresses, and by another when one dies."""
import re
import shutil
import subprocess

import pytest

from narud_cluster import NODES, free_ports
from narud_server import ROOT, wait_until
from raw_mqtt import V5, Client, Closed, keep
from replicated_cluster import await_leaders, settled_cluster

pytestmark = pytest.mark.both_modes

EXAMPLES = ROOT / "deploy" / "examples"
SECTIONS = """
listener auto 127.0.0.1
enable_proxy_protocol 2
listener auto 127.0.0.1
enable_proxy_protocol 1
"""
HAPROXY, NGINX = 1, 2  # Places of their listeners.


def configured(example, cluster, listener, port):
    """The example's text with the ports there are."""
    text = (EXAMPLES / example).read_text()
    for number, node in enumerate(cluster.nodes, 1):
        text, found = re.subn(rf"10\.0\.0\.{number}:1884",
                              f"127.0.0.1:{node.listeners[listener][1]}", text)
        assert found == 1
    text, found = re.subn(r"(bind|listen) :?1883", rf"\1 127.0.0.1:{port}", text)
    assert found == 1
    return text


@pytest.fixture(params=["haproxy", "nginx"])
def balanced(request, is_replicated, servers, tmp_path):
    """A cluster and the port of a balancer before it."""
    (port,) = free_ports(1)
    file = tmp_path / "balancer.conf"
    program = shutil.which(request.param, path="/usr/sbin:/usr/bin")
    assert program, f"{request.param} is not installed; see test/packages.txt"
    with settled_cluster(is_replicated, "", SECTIONS, servers.extend) as cluster:
        if request.param == "haproxy":
            file.write_text(configured("haproxy.cfg", cluster, HAPROXY, port))
            command = [program, "-db", "-f", file]
        else:
            file.write_text(f"pid {tmp_path}/pid;\nerror_log {tmp_path}/log;\n"
                            + configured("nginx.conf", cluster, NGINX, port))
            command = [program, "-c", file, "-g", "daemon off;"]
        with subprocess.Popen(command, cwd=tmp_path) as process:
            yield cluster, port
            process.terminate()


def come_in(port, name):
    """Whichever node it is given to; None where that one is just going."""
    try:
        client = Client(port, V5)
        client.connect(name, **keep(V5))
    except (Closed, OSError):
        return None
    return client


def test_clients_are_spread_and_find_their_sessions_again(balanced, is_replicated, unique):
    cluster, port = balanced
    names = [unique("car") for _ in range(12)]
    clients = {name: wait_until(lambda n=name: come_in(port, n), 20, "a way in") for name in names}
    spread = [node.status()["connections"] for node in cluster.nodes]
    assert sum(spread) == len(names) and min(spread) > 0, spread
    for name, client in clients.items():
        client.subscribe(f"to/{name}", 1)
        own = "{}:{}".format(*client.socket.getsockname())
        assert cluster.nodes[0].get(f"/v1/clients/{name}")["address"] == own
    dead = cluster.nodes[2]
    dead.kill9()
    wait_until(lambda: cluster.sees(cluster.nodes[0], NODES - 2), 10, "the loss")
    if is_replicated:
        await_leaders(cluster.nodes[:2])
    for name in names:
        if not is_replicated and cluster.nodes[0].api("GET", f"/v1/clients/{name}")[0] == 503:
            continue  # Its session waits for the node that is away.
        again = wait_until(lambda n=name: come_in(port, n), 20, "another way in")
        assert again.connack.session_present
        again.publish(f"to/{name}", "still there", 1)
        assert again.take().payload == b"still there"
