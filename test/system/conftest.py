"""Fixtures: a broker for a whole file, brokers of one's own, clients that are tidied away.

NARUD        the binary (default build/release/bin/narud); naru is looked for beside it
NARU_FRONT_HOP=encode, NARU_SHARDS=N    run every test again under these options
NARU_RAFT=1    each single broker is a replicated cluster of one node
NARU_MEASURE=1    also assert upper bounds on time and memory (harness/bounds.py)
NARU_WAIT=SECONDS    for a slow binary: the default wait for a packet
NARU_MIN_WAIT=SECONDS    for a slow binary: the shortest deadline of wait_until()
"""
import contextlib
import functools
import itertools
import os
import sys

import pytest

import bounds
import kafka_server
import raw_mqtt
import scheduling
from device_ca import DeviceCa
from mosquitto_tools import Tools
from narud_server import ROOT
from raft_node import single_broker
from replicated_cluster import await_settled, settled_cluster
from travellers import Travellers

sys.path.append(str(ROOT / "build" / "python"))  # test/system/requirements.txt
os.environ["XDG_CONFIG_HOME"] = "/nonexistent"  # Hides the user's saved contexts from naru.

numbers = itertools.count(1)

MARKS = {
    "core": "what fronts and lanes do together; runs again under other options and ASan",
    "threads": "where shards and the committer meet; runs again under TSan",
    "slow": "waits for time that has to pass; once is enough",
    "unsanitized": "measures memory or speed, or preloads a library; never under a sanitizer",
    "measures": "has an upper bound on time or memory, asserted only with NARU_MEASURE=1",
    "flood": "a flood or storm; not in the gate; runs alone with NARU_MEASURE=1",
    "heavy": "needs both cores under a sanitizer, and then runs alone with the floods",
    "long": "left to a group of `--long`, such as sinks, system-rest or whole-fleet",
    "smoke": "one of the few Kafka and network fault tests that the gate runs",
    "native": "a test of the archive that cannot run under qemu-user",
    "unreplicated": "its cluster fixtures are unreplicated; overrides both_modes",
    "both_modes": "runs with replicated cluster fixtures, the default, and with unreplicated ones",
}


def pytest_configure(config):
    for name, meaning in MARKS.items():
        config.addinivalue_line("markers", f"{name}: {meaning}")


def pytest_generate_tests(metafunc):
    marks = {mark.name for mark in metafunc.definition.iter_markers()}
    has_both = "both_modes" in marks and "unreplicated" not in marks
    if has_both and "is_replicated" in metafunc.fixturenames:
        metafunc.parametrize("is_replicated", [True, False], ids=["replicated", "unreplicated"])


@pytest.hookimpl(tryfirst=True)  # pytest-xdist reads the groups in its own hook.
def pytest_collection_modifyitems(config, items):
    if hasattr(config, "workerinput"):
        scheduling.arrange(items)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    bounds.begin_test(item)


@pytest.fixture(params=[raw_mqtt.V311, raw_mqtt.V5], ids=["v311", "v5"])
def version(request):
    return request.param


@pytest.fixture
def servers(request):
    """The brokers of this test, for the report of its failure."""
    request.node.naru_servers = []
    return request.node.naru_servers


@pytest.fixture(scope="module")
def file_broker(request):
    """One broker for a file. A file may say BROKER_SETTINGS and BROKER_SECTIONS."""
    server = single_broker(getattr(request.module, "BROKER_SETTINGS", ""),
                           getattr(request.module, "BROKER_SECTIONS", None))
    yield server
    server.close()


@pytest.fixture
def broker(file_broker, servers):
    """The file's broker, alive before and after each test."""
    servers.append(file_broker)
    if not file_broker.running():
        file_broker.start()
    yield file_broker
    file_broker.check_alive()


@pytest.fixture
def is_replicated(request):
    """The mode of the test's cluster fixtures. The marks unreplicated and both_modes change it."""
    return request.node.get_closest_marker("unreplicated") is None


@pytest.fixture(scope="module")
def file_clusters(request):
    """A file's cluster of each mode, started at first use. A file may say CLUSTER_SECTIONS."""
    sections = getattr(request.module, "CLUSTER_SECTIONS", "")
    with contextlib.ExitStack() as clusters:
        yield functools.cache(
            lambda replicated: clusters.enter_context(settled_cluster(replicated, "", sections)))


@pytest.fixture
def cluster(file_clusters, is_replicated, servers):
    """The file's cluster, whose nodes are alive after each test."""
    shared = file_clusters(is_replicated)
    servers.extend(shared.nodes)
    if is_replicated:
        await_settled(shared.nodes)  # An earlier test may have restarted a node.
    yield shared
    for node in shared.nodes:
        node.check_alive()


@pytest.fixture
def start_cluster(is_replicated, servers):
    """Starts three nodes of this test's own: start_cluster(settings, sections) returns them."""
    with contextlib.ExitStack() as clusters:
        def start(settings="", sections="", prepare=lambda nodes: None):
            def register(nodes):
                servers.extend(nodes)
                prepare(nodes)
            made = settled_cluster(is_replicated, settings, sections, register)
            return clusters.enter_context(made).nodes
        yield start


@pytest.fixture
def found(servers):
    """Starts a cluster of this test's own: found(cluster) returns it."""
    with contextlib.ExitStack() as clusters:
        def start(cluster):
            clusters.enter_context(contextlib.closing(cluster))
            servers.extend(cluster.nodes)
            return cluster.start()
        yield start


@pytest.fixture
def start_broker(servers):
    """Starts brokers of this test's own: start_broker(settings, sections)."""
    def start(settings="", sections=None, binary=None):
        server = single_broker(settings, sections, binary)
        servers.append(server)
        return server.start()

    own = servers
    yield start
    for server in own:
        server.close()


@pytest.fixture
def start_travellers():
    """start_travellers(nodes, **options) returns running Travellers, which end with the test."""
    with contextlib.ExitStack() as groups:
        yield lambda nodes, **options: groups.enter_context(
            contextlib.closing(Travellers(nodes, **options))).start()


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    with contextlib.closing(DeviceCa(tmp_path_factory.mktemp("device-ca"))) as made:
        yield made


@pytest.fixture(scope="session")
def session_kafka(tmp_path_factory):
    if not kafka_server.is_there():
        pytest.skip("there is no Kafka in build/kafka: test/run.sh brings it")
    server = kafka_server.Kafka(tmp_path_factory.mktemp("kafka-certificates"))
    yield server.start()
    server.close()


@pytest.fixture
def kafka(session_kafka):
    """The same for all tests, each of which has topics of its own. It runs when a test begins."""
    session_kafka.go_on()
    return session_kafka


@pytest.fixture
def own_broker(start_broker):
    """A broker that this test may kill."""
    return start_broker()


@pytest.fixture
def unique():
    """A name nobody else uses: unique("car") -> car17. Tests that share a broker need it."""
    return lambda stem="t": f"{stem}{next(numbers)}"


@pytest.fixture
def dial():
    """Opens a raw connection to a broker: dial(broker, version)."""
    clients = []

    def open_connection(broker, version=raw_mqtt.V5):
        reach = getattr(broker, "connected_socket", lambda: None)  # Of who is in a network apart.
        client = raw_mqtt.Client(broker.port, version, stream=reach())
        clients.append(client)
        return client

    yield open_connection
    for client in clients:
        client.close()


@pytest.fixture
def join(dial, unique):
    """A connected raw client: join(broker, version, client_id, clean=False, ...)."""
    def connected(broker, version=raw_mqtt.V5, client_id=None, **options):
        client = dial(broker, version)
        client.client_id = client_id or unique("client")
        client.connect(client.client_id, **options)
        return client

    return connected


@pytest.fixture
def tools():
    """mosquitto_pub and mosquitto_sub as a user types them."""
    running = Tools()
    yield running
    running.close()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    outcome = yield
    report = outcome.get_result()
    if report.failed:
        for server in getattr(item, "naru_servers", []):
            report.sections.append((f"log of {server.directory}", server.log()))
