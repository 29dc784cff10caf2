"""The archive in an empty root and in Debian 11: names, CAs, time zones, Kafka and PostgreSQL."""

import contextlib
import json
import pathlib
import subprocess
import sys

import pytest

import name_server
import sink_servers
from archive_roots import CHROOT
from certificates import Authority
from narud_server import Server, wait_until
from ports import free_port
from scripted_http import ScriptedServer
from sink_destinations import PostgresTable

FEDORA_CAS = "/etc/pki/tls/certs/ca-bundle.crt"

SETTINGS = """
listener auto 127.0.0.1
listener {tls_port} 127.0.0.1
certfile /etc/server.crt
keyfile /etc/server.key
listener {api_port} 127.0.0.1
protocol http_api
certfile /etc/server.crt
keyfile /etc/server.key
"""
SECTIONS = """
stream reports

rule report
from report/+
to reports
key ${{topic[1]}}

rule hour
from report/+
to $state
key ${{topic[1]}}
select hour(at, 'US/Pacific') as pacific, hour(at, 'Asia/Seoul') as seoul

sink kafka kafka
from reports
brokers {kafka}
topic {topic}
tls true
sasl_mechanism scram-sha-256
sasl_username naru
sasl_password secret

sink postgres postgres
from reports
url {postgres}
table reports

sink http webhook
from reports
url https://fleet.test:{webhook_port}/hook
"""


@pytest.fixture(scope="module")
def postgres():
    with contextlib.closing(sink_servers.Postgres()) as server:
        yield server.start()


@pytest.fixture
def resolver(tmp_path):
    """Starts a name server that knows fleet.test, and returns its loopback address."""
    address = "127.53.{}.{}".format(*divmod(free_port(), 256))
    (tmp_path / "names").write_text("fleet.test 127.0.0.1\n")
    with subprocess.Popen([sys.executable, name_server.__file__, address, tmp_path / "names"],
                          stdout=subprocess.PIPE) as server:
        assert server.stdout.readline() == b"ready\n"
        yield address
        server.kill()


@pytest.mark.native  # qemu-user needs /proc.
def test_the_programs_start_without_proc_and_dev(root):
    for program in "narud", "naru":
        command = [CHROOT, root.path, f"/naru/bin/{program}", "--version"]
        assert subprocess.check_output(command).startswith(f"{program} ".encode())


def test_the_demo_runs(root, tmp_path_factory):
    data = tmp_path_factory.mktemp("demo")
    done = subprocess.run([*root.prefix(data), "/naru/bin/naru", "demo", "--once", data],
                          text=True, capture_output=True, check=False)
    assert done.returncode == 0 and "all seen" in done.stdout, done


def test_a_report_over_tls_reaches_each_sink(root, resolver, kafka, postgres, servers, unique):
    authority = Authority(root.path.parent / "ca")
    certificate = authority.issue("server", "fleet.test", alternative="DNS:fleet.test")
    for name, path in zip(("/etc/server.crt", "/etc/server.key"), certificate, strict=True):
        root.write(name, pathlib.Path(path).read_text())
    root.write(FEDORA_CAS, "".join(pathlib.Path(each.crt).read_text()
                                   for each in (authority, kafka.authority)))
    root.write("/etc/resolv.conf", f"nameserver {resolver}\n")
    root.write("/etc/nsswitch.conf", "passwd: compat\nhosts: files myhostname dns\n")
    table, topic = PostgresTable(postgres, unique("fleet")), kafka.create_topic(unique("fleet"))
    tls_port, api_port = free_port(), free_port()
    with contextlib.ExitStack() as stack:
        webhook = stack.enter_context(contextlib.closing(ScriptedServer(certificate=certificate)))
        sections = SECTIONS.format(
            kafka=kafka.secure_address, topic=topic, webhook_port=webhook.port,
            postgres=postgres.uri(table.name, table.name).replace("127.0.0.1", "fleet.test"))
        broker = stack.enter_context(contextlib.closing(Server(
            SETTINGS.format(tls_port=tls_port, api_port=api_port), sections, "/naru/bin/narud")))
        servers.append(broker)
        broker.prefix = root.prefix(broker.directory)
        broker.start()

        def naru(*arguments):
            return subprocess.check_output([*broker.prefix, "/naru/bin/naru", *map(str, arguments)])

        naru("pub", "-h", "fleet.test", "-p", tls_port, "--tls", "-q", 1, "-t", "report/car1",
             "-m", '{"n": 7, "at": "2026-07-01T00:30:00Z"}')
        token = broker.api("POST", "/v1/tokens", {"name": "me", "role": "admin"})[1]["token"]
        state = naru("--url", f"https://fleet.test:{api_port}", "--token", token, "--json",
                     "devices", "state", "car1")
        assert json.loads(state)["reported"] == {"pacific": 17, "seoul": 9}
        wait_until(lambda: [each["lag"] for each in broker.get("/v1/sinks")["sinks"]] == [0] * 3,
                   60, "three empty sinks")
    assert table.arrived() == [("car1", 7)]
    assert [each["key"] for each in kafka.records(topic)] == ["car1"]
    assert [each["key"] for each in webhook.requests[0].lines()] == ["car1"]
