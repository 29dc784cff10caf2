"""Users, ACL entries, streams and rules that are defined through the API."""
import concurrent.futures
import contextlib
import itertools
import json
import subprocess
import threading

import pytest

from http_api import ApiClient, audit_records, client_of, create_token, run_naru, with_api
from narud_server import DEFAULT_SECTIONS, Server, naru_binary, wait_until
from raw_mqtt import V5, Closed, Kind, connect_packet, let_quiet
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe

BAD_PASSWORD, NOT_AUTHORIZED, ADMINISTRATIVE_ACTION = 0x86, 0x87, 0x98
SPEEDING = {"from": "speed/+", "where": "speed > 130", "to": "alerts"}


def access_settings(directory):
    """The files have the user `filed`, and let every client use `speed` and `quiet`."""
    passwords, acl = directory / "passwords", directory / "acl"
    passwords.touch(0o600)
    subprocess.run([naru_binary(), "passwd", passwords, "filed"], input=b"secret\n", check=True,
                   capture_output=True)
    acl.write_text("pattern readwrite speed/#\npattern readwrite quiet/#\n")
    return with_api(f"password_file {passwords}\nacl_file {acl}\nmax_api_request_rate 0")


@pytest.fixture(scope="module")
def file_broker(tmp_path_factory):
    with contextlib.closing(Server(access_settings(tmp_path_factory.mktemp("access")))) as server:
        yield server


@pytest.fixture
def api(broker):
    return client_of(broker)


@pytest.fixture
def login(join):
    return lambda broker, user, password, code=0: join(
        broker, V5, username=user, password=password, expect_code=code)


def is_permitted(client, topic):
    return client.publish(topic, b"x", 1).code != NOT_AUTHORIZED


def publish_speed(client, speed):
    assert client.publish("speed/car", json.dumps({"speed": speed}), 1).code < 0x80


def payloads(broker, stream):
    return [json.loads(record["payload"]) for record in broker.records(stream)]


def names_in(api, collection):
    return [each["name"] for each in api.get(f"/v1/{collection}").expect()[collection]]


@pytest.mark.core
def test_a_user_is_created_changed_and_deleted(broker, api, login):
    path, bystander = "/v1/users/ann", login(broker, "filed", "secret")
    login(broker, "ann", "first-secret", BAD_PASSWORD)
    assert api.put(path, {"password": "first-secret"}).expect(201) == {"name": "ann"}
    ann = login(broker, "ann", "first-secret")
    api.put("/v1/users/other", {"password": "other-secret"}).expect(201)
    assert run_naru(broker, "config", "reload").returncode == 0
    ann.ping()
    assert api.put(path, {"password": "second-secret"}).expect(200) == {"name": "ann"}
    ann.expect_refusal(NOT_AUTHORIZED, ADMINISTRATIVE_ACTION)
    login(broker, "ann", "first-secret", BAD_PASSWORD)
    ann = login(broker, "ann", "second-secret")
    assert api.get(path).expect() == {"name": "ann"}
    page = api.get("/v1/users?limit=1").expect()
    assert page["users"] == [{"name": "ann"}]
    assert api.get(f"/v1/users?after={page['next']}").expect()["users"] == [{"name": "other"}]

    assert api.delete(path).expect() == {"name": "ann", "deleted": True}
    ann.expect_refusal(NOT_AUTHORIZED, ADMINISTRATIVE_ACTION)
    login(broker, "ann", "second-secret", BAD_PASSWORD)
    assert api.get(path).status == api.delete(path).status == 404
    bystander.ping()
    audit = [each for each in audit_records(broker) if each["target"] == path
             and each["status"] < 400]
    assert [each["operation"] for each in audit] == ["putUser", "putUser", "deleteUser"]
    assert "-secret" not in json.dumps(audit_records(broker)) + broker.log()


def test_an_acl_entry_applies_to_connected_clients(broker, api, login, join):
    filed, anonymous = login(broker, "filed", "secret"), join(broker)
    assert not is_permitted(filed, "depot/a")
    entry = {"user": "filed", "access": "readwrite", "topic": "depot/#"}
    stored = api.put("/v1/acl/depot", entry).expect(201)
    assert stored == {"name": "depot", **entry} == api.get("/v1/acl/depot").expect()
    assert is_permitted(filed, "depot/a") and not is_permitted(anonymous, "depot/a")
    api.put("/v1/acl/vault", {**entry, "access": "deny", "topic": "depot/vault"}).expect(201)
    assert is_permitted(filed, "depot/a") and not is_permitted(filed, "depot/vault")

    api.put("/v1/acl/own", {"access": "write", "topic": "depot/%c"}).expect(201)
    own = f"depot/{anonymous.client_id}"
    assert filed.subscribe("depot/+", 1) == 1
    assert is_permitted(anonymous, own) and not is_permitted(anonymous, "depot/a")
    assert filed.take().topic == own
    api.put("/v1/acl/depot", {**stored, "access": "write"}).expect(200)
    assert is_permitted(anonymous, own) and is_permitted(filed, "depot/a")
    assert let_quiet(filed) == []
    for name in "depot", "vault", "own":
        api.delete(f"/v1/acl/{name}").expect()
    assert not is_permitted(filed, "depot/a") and not is_permitted(anonymous, own)


@pytest.mark.core
def test_a_stream_and_its_rule_are_created_changed_and_deleted(broker, api, join):
    def retention():
        streams = api.get("/v1/streams").expect()["streams"]
        return next(each["retention_s"] for each in streams if each["name"] == "alerts")

    car = join(broker)
    assert "needs the stream 'alerts'" in api.put("/v1/rules/speeding", SPEEDING).error(409)
    api.put("/v1/streams/alerts", {"retention": "1h", "keys_max": 1000}).expect(201)
    assert (retention(), broker.records("alerts")) == (3600, [])
    stored = api.put("/v1/rules/speeding", SPEEDING).expect(201)
    assert stored == {"name": "speeding", **SPEEDING} == api.get("/v1/rules/speeding").expect()
    for speed in 100, 140:
        publish_speed(car, speed)
    changed = {**stored, "from": ["speed/+", "speed/#"], "where": None, "select": "speed as v"}
    api.put("/v1/rules/speeding", changed).expect(200)
    publish_speed(car, 50)
    api.put("/v1/streams/alerts", {"retention": "2h"}).expect(200)
    api.post("/v1/rules/speeding/disable").expect()
    publish_speed(car, 60)
    api.post("/v1/rules/speeding/enable").expect()
    assert "speeding" in api.delete("/v1/streams/alerts").error(409)
    api.delete("/v1/rules/speeding").expect()
    publish_speed(car, 150)
    assert (retention(), payloads(broker, "alerts")) == (7200, [{"speed": 140}, {"v": 50}])
    assert "speeding" not in names_in(api, "rules")

    api.delete("/v1/streams/alerts").expect()
    assert "alerts" not in names_in(api, "streams")
    api.put("/v1/streams/alerts", {}).expect(201)
    assert broker.records("alerts") == []
    api.delete("/v1/streams/alerts").expect()


def test_bad_input_and_conflicts_with_the_file_change_nothing(broker, api, login):
    def everything():
        return [names_in(api, each) for each in ("users", "acl", "streams", "rules")]

    before = everything()
    rule, entry = {"from": "a/+", "to": "telemetry"}, {"access": "read", "topic": "a"}
    password = {"password": "secret"}
    cases = [
        ("users/filed", password, 409), ("streams/telemetry", {}, 409),
        ("rules/telemetry", rule, 409),
        *((f"streams/{name}", {}, 409) for name in ("audit", "commands", "presence",
                                                    "dead-letter")),
        *((f"users/{name}", password, 400) for name in ("a:b", "%20a", "a%0Ab", "a%00b", "%23a",
                                                        "%FF", "u" * 257)),
        *(("users/u", body, 400) for body in (
            {}, {"password": ""}, {"password": 7}, {**password, "password_hash": "x"},
            {"password_hash": "plain"}, {"password_hash": "$7$\nroot:x"}, {**password, "role": 1})),
        *(("acl/e", {**entry, **fields}, 400) for fields in (
            {"access": "all"}, {"access": None}, {"topic": None}, {"topic": "a/#/b"}, {"topic": ""},
            {"topic": "a\ntopic readwrite #"}, {"user": "a\nuser b"}, {"user": ""}, {"user": []},
            {"user": ["a", "b"]}, {"user": {}}, {"users": "a"})),
        *(("streams/s", body, 400) for body in (
            {"retention": "soon"}, {"retention": "1h\nrule r"}, {"keys_max": 0}, {"size": 1},
            {"retention": ["1h", "2h"]}, {"name": "other"}, [], b"{")),
        ("streams/a%20b", {}, 400), ("streams/%24state", {}, 400), ("rules/a%0Ab", rule, 400),
        *(("rules/r", {**rule, **fields}, 400) for fields in (
            {"from": None}, {"from": []}, {"from": "a/#/b"}, {"from": "$share/g/a"}, {"to": None},
            {"to": "audit"}, {"to": "commands"}, {"to": "dead-letter"}, {"to": "a b"},
            {"where": "speed >"}, {"where": "a = 1\nto audit"}, {"where": "a = 1\rto audit"},
            {"lookup": "table.csv"}, {"select": "lookup('a') as a"}, {"key": "${"},
            {"payload": "xml"}, {"select": [["a"]]}, {"form": "a"})),
        ("rules/r", {**rule, "where": "a = 1 or " * 2000 + "a = 1"}, 413),
    ]
    responses = [(path, body, status, api.put(f"/v1/{path}", body)) for path, body, status in cases]
    wrong = [str(each) for each in responses if each[3].status != each[2]]
    assert not wrong, "\n".join(wrong)
    for path in "users/filed", "streams/telemetry", "streams/audit", "rules/telemetry", "acl/e":
        assert "defined through the API" in api.delete(f"/v1/{path}").error(404)
    assert everything() == before
    login(broker, "filed", "secret")


def test_users_and_entries_need_a_listener_that_checks_them(start_broker):
    api = client_of(start_broker(with_api()))
    assert "set password_file" in api.put("/v1/users/ann", {"password": "secret"}).error(409)
    assert "set acl_file" in api.put("/v1/acl/a", {"access": "deny", "topic": "#"}).error(409)


def test_what_naru_defines_is_in_force_at_once_after_kill9(start_broker, login, tmp_path):
    broker = start_broker(access_settings(tmp_path))

    def naru(*words, typed=""):
        done = subprocess.run([naru_binary(), "--socket", broker.api_socket, *words], input=typed,
                              capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, done
        return done.stdout

    for user in "ann", "bob":
        assert naru("user", "set", user, typed="secret\n") == f"user {user} is in force\n"
    naru("acl", "set", "depot", "--user", "ann", "--access", "write", "--topic", "depot/#")
    naru("stream", "set", "alerts", "--retention", "7d", "--retention-bytes", "1M")
    naru("rule", "set", "speeding", "--from", "speed/+", "--from", "depot/+", "--to", "alerts",
         "--where", "speed > 130", "--select", "speed, client_id as car", "--select", "1 as n")
    assert naru("user", "delete", "bob") == "user bob is deleted\n"
    broker.crash_and_restart()
    ann = login(broker, "ann", "secret")
    assert ann.publish("depot/a", b'{"speed": 140}', 1).code < 0x80
    login(broker, "bob", "secret", BAD_PASSWORD)
    assert payloads(broker, "alerts") == [{"speed": 140, "car": ann.client_id, "n": 1}]
    assert naru("user", "list").splitlines()[-1] == "ann"
    assert naru("acl", "list").splitlines()[-1] == "depot\tann\twrite\tdepot/#"
    assert "speed > 130" in naru("rule", "show", "speeding")
    assert "$7$" not in json.dumps(audit_records(broker))
    refused = run_naru(broker, "rule", "set", "r", "--from", "a", "--to", "alerts", "--where", ">")
    assert refused.returncode != 0 and "where" in refused.stderr, refused

    # A rule of the same name in the file wins, and the reload reports that.
    broker.sections = f"{DEFAULT_SECTIONS}\nstream filed\n\nrule speeding\nfrom speed/+\nto filed\n"
    broker.config_file.write_text(broker.config_file.read_text().replace(DEFAULT_SECTIONS,
                                                                         broker.sections))
    [problem] = broker.api("POST", "/v1/config/reload")[1]["problems"]
    assert "rule speeding" in problem
    publish_speed(ann, 150)
    assert (len(payloads(broker, "alerts")), payloads(broker, "filed")) == (1, [{"speed": 150}])
    for kind, name in ("rule", "speeding"), ("stream", "alerts"), ("acl", "depot"):
        assert naru(kind, "delete", name).endswith(f"{name} is deleted\n")
    broker.crash_and_restart()
    assert not is_permitted(login(broker, "ann", "secret"), "depot/a")
    assert "alerts" not in names_in(client_of(broker), "streams")


@pytest.mark.threads
def test_replacing_a_rule_under_load_loses_and_repeats_nothing(broker, api, join):
    def define(version):
        rule = {"from": ["speed/+", "speed/#"][version % 2], "to": "load",
                "select": f"n, {version} as version"}
        assert api.put("/v1/rules/load", rule).status in (200, 201)

    def publish(client):
        while not is_done.is_set():
            first = counts[client.client_id]
            for number in range(first, first + 20):
                client.publish_unanswered("speed/load", json.dumps({"n": number}))
            assert all(client.expect(Kind.PUBACK).code < 0x80 for _ in range(20))
            counts[client.client_id] += 20

    api.put("/v1/streams/load", {}).expect(201)
    define(0)
    clients, is_done = [join(broker) for _ in range(3)], threading.Event()
    counts = {client.client_id: 0 for client in clients}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        publishers = [pool.submit(publish, client) for client in clients]
        try:
            for version in range(1, 21):
                define(version)
            last = dict(counts)
            wait_until(lambda: all(counts[name] >= last[name] + 40 for name in counts))
        finally:
            is_done.set()
        for publisher in publishers:
            publisher.result()
    records = broker.records("load")
    for name, count in counts.items():
        stored = [json.loads(each["payload"]) for each in records if each["key"] == name]
        assert [each["n"] for each in stored] == list(range(count))
        versions = [each["version"] for each in stored]
        assert versions == sorted(versions) and versions[-1] == 20
    api.delete("/v1/rules/load").expect()
    api.delete("/v1/streams/load").expect()


def test_definitions_are_in_force_on_every_node(servers, dial, login, tmp_path):
    speeds, expected = itertools.count(200), []

    def define_rule(node, version):
        rule = {**SPEEDING, "select": f"speed, {version} as version"}
        response = ApiClient(node, admin).put("/v1/rules/speeding", rule)
        assert response.status in (200, 201), response
        return response.json

    def try_publish(node, version):
        """Returns false if the node does not accept the client yet."""
        client = dial(node)
        client.send(connect_packet("car"))
        try:
            if client.expect(Kind.CONNACK, 60).code != 0:
                return False
        except Closed:
            return False
        expected.append({"speed": next(speeds), "version": version})
        client.publish_unanswered("speed/car", json.dumps(expected[-1]))
        assert client.expect(Kind.PUBACK, 60).code < 0x80
        client.disconnect()
        return True

    settings = f"shards 1\n{access_settings(tmp_path)}"
    with contextlib.closing(ReplicatedCluster(3, settings)) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        admin = create_token(nodes[0])
        first, second, third = (ApiClient(node, admin) for node in nodes)
        first.put("/v1/users/ann", {"password": "secret"}).expect(201)
        clients = [login(node, "ann", "secret") for node in nodes]
        second.put("/v1/acl/depot", {"user": "ann", "access": "write", "topic": "d"}).expect(201)
        assert all(is_permitted(client, "d") for client in clients)
        third.delete("/v1/users/ann").expect()
        for client in clients:
            client.expect_refusal(NOT_AUTHORIZED, ADMINISTRATIVE_ACTION)
        third.put("/v1/streams/alerts", {}).expect(201)
        for version, asked in enumerate(nodes):
            assert "missing" not in define_rule(asked, version)
            assert all(try_publish(node, version) for node in nodes)

        *others, absent = nodes
        for version, fault in (3, absent.kill9), (4, lambda: wipe(absent)):
            fault()
            await_leaders(others)
            assert define_rule(others[0], version)["missing"]
            absent.start()
            wait_until(lambda version=version: try_publish(absent, version), 120, "a connection")
        await_settled(nodes)  # A read omits a lane that is being handed over.
        assert payloads(others[0], "alerts") == expected
