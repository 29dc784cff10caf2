"""Bans by client id, user and address: whom they meet, how long, and on which nodes."""
import contextlib
import json
import socket
import subprocess
import urllib.parse

import pytest

from cluster_actions import metric, names_on, naru, restore, run_naru
from http_api import audit_records, client_of, with_api
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, V311, Client, Kind, connect_packet, keep
from raw_websocket import Websocket
from terminal_session import QUESTION, type_line
from tokens import Keys, token

BANNED, ADMINISTRATIVE_ACTION, BAD_PASSWORD = 0x8A, 0x98, 0x86


def path_of(kind, value):
    return f"/v1/bans/{kind}/{urllib.parse.quote(value, safe='')}"


def ban(node, kind, value, **terms):
    status, answer = node.api("PUT", path_of(kind, value), terms)
    assert status in (200, 201) and "missing" not in answer, answer
    return answer


def banned(node):
    return [each["value"] for each in json.loads(naru(node, "bans", "list", "--json"))]


def connack(node, client_id, stream=None, **options):
    with contextlib.closing(Client(node.port, V5, stream=stream)) as client:
        client.send(connect_packet(client_id, **options))
        return client.expect(Kind.CONNACK).code


def flap(node, client_id, times=11, **options):
    """Each connection takes the last one over."""
    with contextlib.ExitStack() as clients:
        for _ in range(times):
            clients.enter_context(contextlib.closing(Client(node.port))).connect(client_id,
                                                                                 **options)


@pytest.fixture
def passwords(tmp_path):
    file = tmp_path / "passwords"
    file.touch(0o600)
    for user in "car", "mallory":
        subprocess.run(["mosquitto_passwd", "-b", file, user, "secret"], check=True)
    return f"password_file {file}\n"


@pytest.mark.parametrize("kind, value", [("client", "depot/car"), ("user", "alice")])
def test_a_ban_disconnects_and_refuses_and_keeps_the_queue(start_broker, join, version, kind,
                                                           value):
    node = start_broker(with_api())
    car = join(node, version, "depot/car", username="alice", **keep(version))
    car.subscribe("inbox", 1)
    other = join(node, V5, "depot/car2", username="bob")
    said = naru(node, "ban", "add", kind, value, "--reason", "floods")
    assert said == f"{kind} {value} is banned until the ban is removed; this ends 1 connection\n"
    car.expect_refusal(ADMINISTRATIVE_ACTION)
    assert naru(node, "bans").endswith("\t-\tfloods\n")
    assert "is banned (floods)" in naru(node, "clients", "explain", "depot/car")
    other.publish("inbox", b"kept", 1)
    refused = join(node, version, "depot/car", username="alice", clean=True,
                   expect_code=BANNED if version == V5 else 5)
    assert b"floods" not in refused.connack.raw
    assert metric(node, "naru_banned_connects_total") == 1
    wait_until(lambda: node.log().count("is banned (floods)") == 2)
    said = naru(node, "bans", "remove", kind, value)
    assert said == f"the ban of {kind} {value} is removed\n"
    car = join(node, version, "depot/car", username="alice", **keep(version))
    assert car.connack.session_present and car.take().payload == b"kept"
    changes = [each["operation"] for each in audit_records(node)]
    assert changes == ["putBan", "deleteBan"]


@pytest.mark.both_modes
def test_a_ban_counts_its_connections_on_all_nodes(start_cluster, join):
    nodes = start_cluster()
    for number in range(6):
        join(nodes[number % 3], V5, f"car{number}", username="fleet")
    join(nodes[0], V5, "other")
    for node in nodes:
        status, answer = node.api("PUT", path_of("address", "127.0.0.1") + "?dry_run=true", {})
        assert (status, answer["connections"], answer["dry_run"]) == (200, 7, True)
    for value in "", "perhaps":
        assert nodes[0].api("PUT", path_of("user", "fleet") + f"?dry_run={value}", {})[0] == 400
    assert banned(nodes[0]) == []
    slip = run_naru(nodes[1], "bans", "add", "user", "car1")
    assert slip.returncode == 0 and "matches no connected client" in slip.stderr
    meant = run_naru(nodes[2], "bans", "add", "user", "fleet")
    assert meant.stdout.endswith("this ends 6 connections\n") and meant.stderr == ""


def test_a_typed_ban_of_many_connections_asks(start_broker, join, tmp_path):
    node = start_broker()
    for user, count in ("few", 10), ("many", 11), ("more", 11), ("most", 11):
        for number in range(count):
            join(node, V5, f"{user}{number}", username=user)
    add = f"{naru_binary()} --socket {node.api_socket} bans add user"
    screen = type_line(f"{add} many", tmp_path)
    assert "would end 11 connections" in screen and QUESTION in screen and "status=1" in screen
    for line in f"{add} few", f"{add} more --yes", f"sh -c '{add} most; true'":
        assert QUESTION not in type_line(line, tmp_path)
    assert banned(node) == ["few", "more", "most"]


@pytest.mark.both_modes
def test_explain_names_a_ban_before_the_client_connects(start_cluster, join):
    nodes = start_cluster()
    join(nodes[0], V5, "parked", username="alice", **keep(V5)).disconnect()
    wait_until(lambda: not nodes[0].get("/v1/clients/parked")["connected"])
    assert "banned" not in naru(nodes[0], "clients", "explain", "parked")
    ban(nodes[0], "user", "alice", reason_text="stolen")
    ban(nodes[0], "client", "unseen")
    for node in nodes:
        assert "the user is banned (stolen)" in naru(node, "clients", "explain", "parked")
        assert "the client id is banned" in run_naru(node, "clients", "explain", "unseen").stdout


def test_a_ban_survives_a_crash_and_a_restore(start_broker, tmp_path):
    node = start_broker()
    ban(node, "client", "car")
    naru(node, "store", "backup", tmp_path / "backup")
    node.crash_and_restart()
    assert connack(node, "car") == BANNED
    naru(node, "bans", "delete", "client", "car")
    node.crash_and_restart()
    assert connack(node, "car") == 0
    restore(node, tmp_path / "backup")
    assert connack(node, "car") == BANNED and banned(node) == ["car"]


def test_a_ban_ends_at_its_expiry_unless_it_is_renewed(start_broker):
    node = start_broker()
    for name in "renewed", "car":
        first = ban(node, "client", name, expires_s=1)
    assert first["expires_at"] == first["created_at"] + 1000
    ban(node, "client", "renewed", expires_s=3600)
    wait_until(lambda: connack(node, "car") == 0)
    assert banned(node) == ["renewed"] and connack(node, "renewed") == BANNED
    assert node.api("DELETE", path_of("client", "car"))[0] == 404


def test_a_range_meets_the_address_behind_a_proxy(start_broker):
    node = start_broker("listener auto 127.0.0.1\nenable_proxy_protocol 1")

    def stream_from(source):
        stream = socket.create_connection(("127.0.0.1", node.port))
        family, own = ("TCP6", "::1") if ":" in source else ("TCP4", "127.0.0.1")
        stream.sendall(f"PROXY {family} {source} {own} 5000 1883\r\n".encode())
        return stream

    with contextlib.closing(Client(0, stream=stream_from("2001:db8::7"))) as car:
        car.connect("car")
        assert ban(node, "address", "2001:DB8:0::/48")["value"] == "2001:db8::/48"
        car.expect_refusal(ADMINISTRATIVE_ACTION)
    assert ban(node, "address", "::ffff:192.0.2.0/120")["value"] == "192.0.2.0/24"
    ban(node, "address", "127.0.0.1")
    for source, code in (("192.0.2.255", BANNED), ("::ffff:192.0.2.1", BANNED), ("192.0.3.0", 0),
                         ("2001:db8:0:ffff::", BANNED), ("2001:db8:1::", 0)):
        assert connack(node, "car", stream_from(source)) == code, source
    assert "the address 2001:db8::/48 is banned" in run_naru(node, "clients", "explain",
                                                             "car").stdout


def test_a_range_meets_a_websocket_client_by_its_forwarded_address(start_broker):
    node = start_broker("listener auto 127.0.0.1\nprotocol websockets\ntrusted_proxy 127.0.0.1")
    ban(node, "address", "192.0.2.0/24")
    for source, code in ("192.0.2.1", BANNED), ("192.0.3.1", 0):
        stream = Websocket(socket.create_connection(("127.0.0.1", node.port)),
                           **{"X-Forwarded-For": source})
        assert connack(node, "page", stream) == code


def test_a_user_ban_meets_the_name_in_a_jwt(start_broker, join, tmp_path):
    node = start_broker(f"allow_anonymous false\njwt_secret_file {Keys(tmp_path).secret}")
    car = join(node, V5, "a", password=token("car1"))
    ban(node, "user", "car1")
    car.expect_refusal(ADMINISTRATIVE_ACTION)
    assert connack(node, "b", password=token("car1")) == BANNED
    assert connack(node, "b", password=token("car2")) == 0


def test_a_banned_address_keeps_the_api_and_the_brokers_bridge(start_broker, join):
    remote = start_broker()
    node = start_broker(with_api(), f"connection up\naddress 127.0.0.1:{remote.port}\n"
                             "local_clientid uplink\nlocal_username uplink\ntopic up/# out 1\n")
    reader = join(remote)
    reader.subscribe("up/#", 1)
    for kind, value in ("address", "127.0.0.0/8"), ("client", "uplink"), ("user", "uplink"):
        ban(node, kind, value)
    node.restart()
    assert connack(node, "car") == BANNED
    wait_until(lambda: (node.session("uplink") or {}).get("subscriptions"), 30)
    api = client_of(node, "operator")
    api.post("/v1/publish", {"topic": "up/a", "payload": "x", "qos": 1}).expect()
    assert reader.take().topic == "up/a"
    api.delete(path_of("address", "127.0.0.0/8")).expect()
    assert connack(node, "car") == 0


def test_bad_bans_are_refused(start_broker):
    node = start_broker()
    for kind, value, terms, text in (
            ("address", "0.0.0.0/0", {}, "would ban every client"),
            ("address", "::/0", {}, "would ban every client"),
            ("address", "10.0.0.1/8", {}, "first address"),
            ("address", "10.0.0.1:80", {}, "without a port"),
            ("ip", "10.0.0.1", {}, "use client, user or address"),
            ("client", "x" * 1025, {}, "1024 bytes"),
            ("client", "car", {"expires": 5}, "expires"),
            ("client", "car", {"expires_s": 0}, "expires_s"),
            ("client", "car", {"reason_text": "x" * 201}, "200 bytes")):
        status, answer = node.api("PUT", path_of(kind, value), terms)
        assert status == 400 and text in answer["error"], answer
    assert run_naru(node, "bans", "add", "address", "0.0.0.0/0").returncode == 2
    assert "there is no ban" in run_naru(node, "bans", "remove", "user", "car").stderr
    assert banned(node) == []


@pytest.mark.slow
@pytest.mark.long
def test_the_limit_counts_only_bans_in_force(start_broker):
    node = start_broker()
    names = [f"car{number:05}" for number in range(10_000)]
    for name in names:
        ban(node, "client", name)
    status, answer = node.api("PUT", path_of("user", "more"), {})
    assert status == 507 and "10000 bans" in answer["error"]
    assert banned(node) == names
    ban(node, "client", names[0], expires_s=1)
    wait_until(lambda: node.api("PUT", path_of("user", "more"), {})[0] == 201, 30)


def test_flapping_is_banned_only_with_the_option(start_broker, join):
    node = start_broker(with_api())
    flap(node, "car")
    wait_until(lambda: "client_flapping" in node.log(), 30)
    assert banned(node) == []
    node.settings = with_api("flapping_ban 1h")
    node.write_config()
    naru(node, "config", "reload")
    wait_until(lambda: "client_banned" in node.log(), 30)
    [made] = node.get("/v1/bans")["bans"]
    assert (made["value"], made["expires_at"] - made["created_at"]) == ("car", 3_600_000)
    join(node, V311, "car", expect_code=5)
    assert "flapping: 11 connects" in run_naru(node, "clients", "explain", "car").stdout
    wait_until(lambda: "flapping_ban" in [each["caller"] for each in audit_records(node)])
    naru(node, "bans", "remove", "client", "car")
    flap(node, "van")
    assert wait_until(lambda: banned(node), 30) == ["van"]


def test_nobody_gets_the_id_of_another_device_banned(start_broker, passwords):
    node = start_broker(f"{passwords}allow_anonymous true\nflapping_ban 1h")
    owner, mallory = ({"username": user, "password": "secret"} for user in ("car", "mallory"))
    for _ in range(25):
        assert connack(node, "guessed", username="car", password="wrong") == BAD_PASSWORD
    for options in [mallory] * 19 + [owner]:
        assert connack(node, "mixed", **options) == 0
        wait_until(lambda: node.session("mixed") is None)
    flap(node, "anonymous")
    flap(node, "borrowed", **mallory)
    wait_until(lambda: len(banned(node)) >= 2, 30)
    assert {each["value"]: each["only_user"] for each in node.get("/v1/bans")["bans"]} == {
        "anonymous": "", "borrowed": "mallory"}
    assert connack(node, "anonymous") == connack(node, "borrowed", **mallory) == BANNED
    for client_id in "guessed", "mixed", "anonymous", "borrowed":
        assert connack(node, client_id, **owner) == 0


@pytest.mark.both_modes
def test_a_ban_holds_on_every_node(start_cluster, join):
    nodes = start_cluster("flapping_ban 1h")
    for number, asked in enumerate(nodes):
        cars = [join(node, V5, username=f"user{number}") for node in nodes]
        ban(asked, "user", f"user{number}")
        for car, node in zip(cars, nodes, strict=True):
            car.expect_refusal(ADMINISTRATIVE_ACTION)
            assert connack(node, "new", username=f"user{number}") == BANNED
        naru(nodes[number - 1], "bans", "remove", "user", f"user{number}")
        assert [connack(node, "", username=f"user{number}") for node in nodes] == [0, 0, 0]
    twins = sorted(names_on(node, "twin")[0] for node in nodes)
    for twin in twins:
        flap(nodes[0], twin)
    wait_until(lambda: banned(nodes[1]) == twins, 30)
    wait_until(lambda: all(connack(node, twin) == BANNED for node in nodes for twin in twins))


def test_a_node_that_was_down_learns_of_a_ban(start_cluster):
    first, second, absent = start_cluster()
    ban(first, "client", "old")
    absent.kill9()
    answer = wait_until(lambda: (result := second.api("PUT", path_of("client", "new"), {}))[0] < 300
                        and result[1], 60)
    assert len(answer["missing"]) == 1 and answer["uncounted"] == answer["missing"]
    absent.start()

    def code_of(client_id):
        with contextlib.suppress(OSError):  # It listens once it has a majority.
            return f"{connack(absent, client_id):#x}"
        return None

    assert wait_until(lambda: code_of("new"), 60) == "0x8a"  # Not even for a moment.
    assert code_of("old") == "0x8a"
