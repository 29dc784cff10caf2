"""trusted_proxy: the address from X-Forwarded-For, and the certificate's name from PROXY v2.

HAProxy and nginx connect from 127.0.0.1, and each client from a loopback address of its own.
"""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import types
import urllib.request

import pytest

from access_service import AccessService
from certificates import Authority
from http_api import ApiClient, audit_records, await_record_set, create_token, new_address
from narud_server import ROOT, narud_binary, wait_until
from ports import free_port
from proxy_headers import proxy_header
from raw_mqtt import V5, Client, connect_packet
from raw_websocket import Websocket

TRUST = "trusted_proxy 127.0.0.1\n"
WEBSOCKET = "listener auto 127.0.0.1\nprotocol websockets\n"
API = "listener auto 127.0.0.1\nprotocol http_api\n"
PROXY = "listener auto 127.0.0.1\nenable_proxy_protocol 2\n"
CERTIFIED = f"{PROXY}{TRUST}require_certificate true\nuse_identity_as_username true\n"
NO_CERTIFICATE = "reports no verified client certificate"
FORGED = "198.51.100.1"


def example(first_word):
    guide = (ROOT / "deploy/guide/listeners.md").read_text()
    [block] = re.findall(rf"```text\n({first_word} .*?)```", guide, re.DOTALL)
    return block


def dial_from(source, port):
    return socket.create_connection(("127.0.0.1", port), timeout=10, source_address=(source, 0))


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture
def start_proxy(tmp_path):
    """start_proxy(name, text) runs haproxy or nginx, and returns the port that replaces PORT."""
    with contextlib.ExitStack() as processes:

        def start(name, text):
            port = free_port()
            file = tmp_path / f"{port}.conf"
            file.write_text(text.replace("PORT", str(port)))
            program = shutil.which(name, path="/usr/sbin:/usr/bin")
            assert program, f"{name} is not installed; see test/packages.txt"
            words = ["-db", "-f", file] if name == "haproxy" else ["-e", "stderr", "-c", file]
            process = processes.enter_context(subprocess.Popen([program, *words], cwd=tmp_path))
            processes.callback(process.terminate)
            wait_until(lambda: is_listening(port), what=name)
            return port

        yield start


@pytest.fixture(params=["nginx", "haproxy"])
def http_proxy(request, start_proxy, tmp_path):
    """http_proxy(websocket_port, api_port) returns the port of a proxy before both."""

    def start(websocket_port, api_port):
        websocket, api = f"127.0.0.1:{websocket_port}", f"127.0.0.1:{api_port}"
        if request.param == "haproxy":
            return start_proxy(
                "haproxy",
                "global\n h1-case-adjust sec-websocket-accept Sec-WebSocket-Accept\n"
                " h1-case-adjust sec-websocket-protocol Sec-WebSocket-Protocol\n"
                "defaults\n mode http\n option forwardfor\n http-reuse always\n"
                " option h1-case-adjust-bogus-client\n"
                "frontend web\n bind 127.0.0.1:PORT\n use_backend mqtt if { path /mqtt }\n"
                " default_backend api\n"
                f"backend mqtt\n server one {websocket}\nbackend api\n server one {api}\n",
            )
        routes = example("location").replace("10.0.0.1:8083", websocket)
        routes = routes.replace("10.0.0.1:8080", api)
        kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
        paths = "".join(f"{kind}_temp_path {tmp_path}/{kind};\n" for kind in kinds)
        return start_proxy(
            "nginx",
            f"daemon off;\nmaster_process off;\npid {tmp_path}/pid;\nevents {{}}\n"
            f"http {{\naccess_log off;\n{paths}server {{\nlisten 127.0.0.1:PORT;\n{routes}}}\n}}\n",
        )

    return start


def websocket_client(source, port, forwarded=FORGED):
    return Client(0, V5, stream=Websocket(dial_from(source, port), X_Forwarded_For=forwarded))


def api_client(port, token, source=None):
    return ApiClient(types.SimpleNamespace(listeners=[("", port)]), token, source=source)


def audited_addresses(broker, count):
    def addresses():
        return [each["address"] for each in audit_records(broker) if each["caller"] == "token:app"]

    wait_until(lambda: len(addresses()) == count)
    return addresses()


def test_a_large_firmware_file_passes_the_proxy(start_broker, http_proxy):
    files = free_port()
    downloads = f"listener {files} 127.0.0.1\nprotocol http_firmware\n"
    broker = start_broker(f"firmware_url http://127.0.0.1:{files}\n{API}{TRUST}{downloads}")
    port = http_proxy(free_port(), broker.listeners[0][1])
    upload = urllib.request.Request(
        f"http://127.0.0.1:{port}/v1/firmware/gateway/1.0",
        bytes(20 << 20),
        {"Authorization": f"Bearer {create_token(broker)}"},
        method="PUT",
    )
    with urllib.request.urlopen(upload, timeout=60) as response:
        assert json.load(response)["size"] == 20 << 20


def test_the_address_of_a_websocket_client_counts_everywhere(start_broker, http_proxy):
    with contextlib.closing(AccessService()) as service:
        service.allow = lambda question: 200 if question["password"] == "right" else 403
        settings = f"max_connections_per_address 1\nauth_http_url {service.url}/auth\n"
        broker = start_broker(f"{settings}{WEBSOCKET}{TRUST}")
        port = http_proxy(broker.port, free_port())
        sources = {name: new_address() for name in ("car1", "car2", "car3")}
        clients = {name: websocket_client(source, port) for name, source in sources.items()}
        for name in "car1", "car2":
            clients[name].connect(name, username=name, password=b"right")
            assert broker.session(name)["address"] == f"{sources[name]}:0"
        clients["car3"].connect("car3", 0x86, username="car3", password=b"wrong")
        asked = {each["client_id"]: each["address"] for each in service.asked("/auth")}
        assert asked == sources
    wait_until(lambda: sources["car3"] in broker.log())
    websocket_client(sources["car1"], port, "198.51.100.2").connect("second", 0x97)
    clients["car1"].subscribe("$events/presence/car2", 1)
    clients["car2"].disconnect()
    assert json.loads(clients["car1"].take().payload)["address"] == f"{sources['car2']}:0"


def test_the_api_audits_and_limits_each_client_behind_a_proxy(start_broker, http_proxy):
    broker = start_broker(f"{WEBSOCKET}{API}{TRUST}")
    await_record_set(broker)
    port = http_proxy(broker.port, broker.listeners[1][1])
    token, forged = create_token(broker, name="app"), {"X-Forwarded-For": FORGED}
    callers = [api_client(port, token), api_client(port, token)]
    for api in callers:
        api.post("/v1/publish", {"topic": "news", "payload": "x"}, forged).expect()
    assert audited_addresses(broker, 2) == [f"{api.source}:0" for api in callers]
    broken, other = api_client(port, "wrong"), api_client(port, "wrong")
    wait_until(lambda: any(broken.get("/v1/status").status == 429 for _ in range(100)))
    assert [other.get("/v1/status").status for _ in range(5)] == [401] * 5
    wait_until(lambda: f"{broken.source}:0" in broker.log() and f"{other.source}:0" in broker.log())


@pytest.mark.parametrize("lines", ["", TRUST], ids=["no list", "not listed"])
def test_the_header_of_another_peer_is_ignored(start_broker, lines):
    broker = start_broker(f"max_connections_per_address 1\n{WEBSOCKET}{lines}{API}{lines}")
    await_record_set(broker)
    source = new_address()
    client = websocket_client(source, broker.port)
    client.connect("car")
    assert broker.session("car")["address"].startswith(f"{source}:")
    Client(0, V5, stream=dial_from(source, broker.port)).expect_closed()
    api = ApiClient(broker, create_token(broker, name="app"))
    api.post("/v1/publish", {"topic": "news", "payload": "x"}, {"X-Forwarded-For": FORGED}).expect()
    assert audited_addresses(broker, 1)[0].startswith(f"{api.source}:")


def test_ipv6_ports_several_lines_and_garbage(start_broker):
    broker = start_broker(f"max_connections_per_address 1\n{WEBSOCKET}{TRUST}{API}{TRUST}")
    await_record_set(broker)
    lines = "garbage\r\nX-Forwarded-For: [2001:db8::1]:7\r\nx-forwarded-for: 127.0.0.1"
    headers = {"car1": lines, "car2": f"{FORGED}, unknown"}
    clients = {
        name: websocket_client("127.0.0.1", broker.port, header) for name, header in headers.items()
    }
    for name, client in clients.items():
        client.connect(name)
    assert broker.session("car1")["address"] == "2001:db8::1:7"
    assert broker.session("car2")["address"].startswith("127.0.0.1:")
    websocket_client("127.0.0.1", broker.port, "2001:db8::2").connect("same-network", 0x97)
    websocket_client("127.0.0.1", broker.port, None).connect("same-proxy", 0x97)

    body, token = '{"topic":"news","payload":"x"}', create_token(broker, name="app")
    with dial_from("127.0.0.1", broker.listeners[1][1]) as stream:
        for header in headers.values():
            stream.sendall(
                f"POST /v1/publish HTTP/1.1\r\nHost: naru\r\nAuthorization: Bearer {token}\r\n"
                f"X-Forwarded-For: {header}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
            )
        own = f"127.0.0.1:{stream.getsockname()[1]}"
        assert audited_addresses(broker, 2) == ["[2001:db8::1]:7", own]


def test_a_proxy_on_a_unix_socket(start_broker, tmp_path_factory):
    path = str(tmp_path_factory.mktemp("proxy") / "s")
    broker = start_broker(f"listener 0 {path}\nprotocol websockets\ntrusted_proxy unix\n")
    with socket.socket(socket.AF_UNIX) as stream:
        stream.connect(path)
        Client(0, V5, stream=Websocket(stream, X_Forwarded_For="203.0.113.9")).connect("car")
        assert broker.session("car")["address"] == "203.0.113.9:0"


@pytest.mark.parametrize(
    ("source", "address"), [("203.0.113.9", "203.0.113.9:41000"), ("10.0.1.5", f"{FORGED}:0")]
)
def test_the_source_of_a_proxy_header_must_be_trusted_too(start_broker, source, address):
    broker = start_broker(f"{PROXY}protocol websockets\n{TRUST}trusted_proxy 10.0.1.0/24\n")
    with dial_from("127.0.0.1", broker.port) as stream:
        stream.sendall(proxy_header(source))
        Client(0, V5, stream=Websocket(stream, X_Forwarded_For=FORGED)).connect("car")
        assert broker.session("car")["address"] == address


def test_a_name_counts_only_from_a_trusted_proxy_and_where_it_is_required(start_broker):
    broker = start_broker(f"{CERTIFIED}{PROXY}")
    stranger = Client(0, V5, stream=dial_from(new_address(), broker.port))
    stranger.send(proxy_header() + connect_packet("stranger"))
    assert stranger.expect_closed() == []
    wait_until(lambda: "add it to trusted_proxy" in broker.log())
    for name in b"", b"car1\0.example":
        nameless = Client(broker.port)
        nameless.send(proxy_header(name=name))
        nameless.connect("nameless", 0x86, username="car1")
    plain = Client(broker.listeners[1][1])
    plain.send(proxy_header())
    plain.connect("plain")
    assert not broker.session("plain")["user"]


def test_a_health_check_is_no_failed_handshake(start_broker):
    broker = start_broker(CERTIFIED)
    local = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"
    broker.send_signal(signal.SIGSTOP)  # The reset arrives before the broker accepts.
    for resets in True, False:
        with dial_from("127.0.0.1", broker.port) as check:
            check.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
            check.sendall(local)
    broker.send_signal(signal.SIGCONT)
    client = Client(broker.port)
    client.send(proxy_header())
    client.connect("car1")
    assert broker.counter("failed_handshakes") == 0


def test_a_reset_connection_is_not_read_on_a_plain_listener(start_broker):
    """It has no address, so a ban of its address could not be applied."""
    broker = start_broker()
    broker.send_signal(signal.SIGSTOP)  # The reset arrives before the broker accepts.
    with dial_from("127.0.0.1", broker.port) as early:
        early.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        early.sendall(connect_packet("reset"))
    broker.send_signal(signal.SIGCONT)
    Client(broker.port).connect("car1")
    wait_until(lambda: broker.counter("sockets") == 2)  # Another shard can accept the first.
    assert broker.counter("packets_in") == 1


@pytest.fixture
def authority(tmp_path):
    """Has the files of the guide's example for HAProxy, but for the CRL."""
    made = Authority(tmp_path)
    server = made.issue("server", "localhost", alternative="DNS:localhost")
    (tmp_path / "server.pem").write_text("".join(pathlib.Path(each).read_text() for each in server))
    return made


def tls_proxy_text(authority, broker_port):
    authority.revocations()
    text = example("listen").replace("/etc/haproxy", str(authority.directory))
    return text.replace(":8883", "127.0.0.1:PORT").replace(
        "10.0.0.1:1884", f"127.0.0.1:{broker_port}"
    )


def tls_client(context, port, session=None):
    stream = dial_from(new_address(), port)
    stream = context.wrap_socket(stream, server_hostname="localhost", session=session)
    return Client(0, V5, stream=stream)


@pytest.mark.parametrize("tls", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_haproxy_passes_the_name_of_a_certificate(start_broker, start_proxy, authority, tls):
    acl = authority.directory / "acl"
    acl.write_text("pattern write users/%u\npattern write names/${cert.cn}\n")
    broker = start_broker(f"acl_file {acl}\n{CERTIFIED}clientid_from cn\n")
    context = authority.context(authority.issue("car", "car1"), tls)
    port = start_proxy("haproxy", tls_proxy_text(authority, broker.port))
    session = None
    for is_resumed in False, True:
        client = tls_client(context, port, session)
        client.connect("other", username="admin")
        assert client.socket.session_reused == is_resumed
        known = broker.session("car1")
        assert known["user"] == "car1"
        assert known["address"] == "{}:{}".format(*client.socket.getsockname())
        for topic, is_denied in ("users/car1", False), ("names/car1", False), ("users/admin", True):
            assert (client.publish(topic, b"x", 1).code == 0x87) == is_denied
        session = client.socket.session
    assert broker.counter("failed_handshakes") == 0


@pytest.mark.parametrize("fault", ["no certificate", "other CA", "revoked", "no TLS fields"])
def test_a_certificate_that_haproxy_has_not_verified(start_broker, start_proxy, authority, fault):
    broker = start_broker(CERTIFIED)
    issuer = Authority(authority.directory / "other", "Other") if fault == "other CA" else authority
    identity = None if fault == "no certificate" else issuer.issue("car", "car1")
    if fault == "revoked":
        authority.revoke(identity[0])
    lenient = "verify optional ca-ignore-err all crt-ignore-err all"
    text = tls_proxy_text(authority, broker.port).replace("verify required", lenient)
    port = start_proxy("haproxy", text.replace("-ssl-cn", "") if fault == "no TLS fields" else text)
    client = tls_client(authority.context(identity), port)
    client.send(connect_packet("car1", username="car1"))
    assert client.expect_closed() == []
    wait_until(lambda: NO_CERTIFICATE in broker.log())
    assert broker.session("car1") is None


def test_every_node_knows_the_address_and_the_owner(
    start_cluster, start_proxy, authority, join, dial
):
    def add_listeners(nodes):
        nodes[1].sections += f"\n{CERTIFIED}{WEBSOCKET}{TRUST}"

    first, second, third = start_cluster(prepare=add_listeners)
    context = authority.context(authority.issue("car", "car1"))
    port = start_proxy("haproxy", tls_proxy_text(authority, second.listeners[-2][1]))
    watcher = join(third)
    watcher.subscribe("news", 1)
    car = tls_client(context, port)
    car.connect("car1")
    car.publish("news", b"hello", 1)
    assert watcher.take().payload == b"hello"
    browser = websocket_client("127.0.0.1", second.listeners[-1][1], "203.0.113.9")
    browser.connect("browser")
    for node in first, second, third:
        assert node.session("car1")["user"] == "car1"
        assert node.session("car1")["address"].startswith(car.socket.getsockname()[0] + ":")
        assert node.session("browser")["address"] == "203.0.113.9:0"
    dial(first).connect("car1", 0x87)


@pytest.mark.parametrize(
    ("text", "error"),
    [
        (f"{PROXY}require_certificate true\nuse_identity_as_username true\n", "or trusted_proxy"),
        (f"{PROXY}{TRUST}use_identity_as_username true\n", "needs require_certificate true"),
        (CERTIFIED.replace("protocol 2", "protocol 1"), "needs certfile and keyfile"),
        (CERTIFIED.replace("identity", "subject"), "has only the common name"),
        (f"{CERTIFIED}crlfile ca.crl\n", "crlfile needs certfile"),
        (f"device_ca ca\n{CERTIFIED}", "device_ca cannot check or revoke"),
        (f"listener auto 127.0.0.1\n{TRUST}", "trusted_proxy needs enable_proxy_protocol"),
        (f"{WEBSOCKET}trusted_proxy 0.0.0.0/0\n", "every client could forge"),
        (f"{WEBSOCKET}trusted_proxy 10.0.0.1/8\n", "without host bits"),
        (f"{WEBSOCKET}trusted_proxy\n", "trusted_proxy"),
        (f"{WEBSOCKET}trusted_proxy unix\n", "applies only to 'listener 0 PATH'"),
        (f"listener 0 s\nprotocol websockets\n{TRUST}", "add 'trusted_proxy unix'"),
    ],
)
def test_check_refuses(tmp_path, text, error):
    (tmp_path / "naru.conf").write_text(f"persistence_location {tmp_path}\n{text}")
    command = [narud_binary(), "--check", "-c", "naru.conf"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2
    assert re.search(rf"naru.conf:\d+: error: .*{error}", done.stderr), done.stderr
