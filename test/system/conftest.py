"""Fixtures: a broker for a whole file, brokers of one's own, clients that are tidied away.

NARUD        the binary (default build/release/bin/narud); naru is looked for beside it
NARU_FRONT_HOP=encode, NARU_SHARDS=N    run every test again under these options
NARU_MEASURE=1    also assert upper bounds on time and memory (harness/bounds.py)
NARU_WAIT=SECONDS    for a slow binary: the default wait for a packet
NARU_MIN_WAIT=SECONDS    for a slow binary: the shortest deadline of wait_until()
"""
import contextlib
import itertools
import sys

import pytest

import bounds
import kafka_server
import raw_mqtt
import scheduling
from device_ca import DeviceCa
from mosquitto_tools import Tools
from narud_cluster import NODES, Cluster
from narud_server import ROOT, Server
from travellers import Travellers

sys.path.append(str(ROOT / "build" / "python"))  # test/system/requirements.txt

numbers = itertools.count(1)

MARKS = {
    "core": "what fronts and lanes do together; runs again under other options and ASan",
    "threads": "where shards and the committer meet; runs again under TSan",
    "slow": "waits for time that has to pass; once is enough",
    "unsanitized": "measures memory or speed, or preloads a library; never under a sanitizer",
    "measures": "has an upper bound on time or memory, asserted only with NARU_MEASURE=1",
    "flood": "a flood or storm; not in the gate; runs alone with NARU_MEASURE=1",
    "heavy": "needs both cores under a sanitizer, and then runs alone with the floods",
    "long": "a test of a sink that the gate leaves to `--long sinks`",
    "smoke": "one of the few Kafka and network fault tests that the gate runs",
}


def pytest_configure(config):
    for name, meaning in MARKS.items():
        config.addinivalue_line("markers", f"{name}: {meaning}")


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
    server = Server(getattr(request.module, "BROKER_SETTINGS", ""),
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


@pytest.fixture(scope="module")
def file_cluster(request):
    """One cluster for a file. A file may say CLUSTER_SECTIONS."""
    cluster = Cluster(NODES, sections=getattr(request.module, "CLUSTER_SECTIONS", ""))
    with contextlib.closing(cluster):
        yield cluster.start()


@pytest.fixture
def cluster(file_cluster, servers):
    """The file's cluster, whose nodes are alive after each test."""
    servers.extend(file_cluster.nodes)
    yield file_cluster
    for node in file_cluster.nodes:
        node.check_alive()


@pytest.fixture
def start_cluster(servers):
    """Starts three nodes of this test's own: start_cluster(settings, sections) returns them."""
    with contextlib.ExitStack() as clusters:
        def start(settings="", sections="", prepare=lambda nodes: None):
            made = clusters.enter_context(contextlib.closing(Cluster(NODES, settings, sections)))
            servers.extend(made.nodes)
            prepare(made.nodes)
            return made.start().nodes
        yield start


@pytest.fixture
def start_broker(servers):
    """Starts brokers of this test's own: start_broker(settings, sections)."""
    def start(settings="", sections=None, binary=None):
        server = Server(settings, sections, binary)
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
