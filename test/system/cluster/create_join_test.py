"""naru cluster create, join and token, on machines without an init system."""

import base64
import contextlib
import hashlib
import json
import os
import shutil
import signal
import socket
import stat
import subprocess

import pytest
from certificates import Authority, openssl
from cluster_actions import naru
from command_devices import send_command
from http_api import run_naru
from installed_machine import Machine
from narud_server import naru_binary, wait_until
from ports import free_port
from raw_mqtt import V5, WAIT, Client, keep

TOKEN_PREFIX = "naru-join-"


@pytest.fixture
def stack():
    with contextlib.ExitStack() as exits:
        yield exits


@pytest.fixture
def machines(stack, servers):
    """Three machines whose narud has not started yet."""
    made = [stack.enter_context(contextlib.closing(Machine(number))) for number in (1, 2, 3)]
    servers.extend(made)
    return made


@pytest.fixture
def founded(machines):
    """A cluster of one node, an empty node, and the token."""
    first, second, _ = machines
    return first.start(), second.start(), first.create()


def connect(stack, machine, client_id, **options):
    client = stack.enter_context(contextlib.closing(Client(machine.port, host=machine.host)))
    client.connect(client_id, **options)
    return client


def forge(token, change):
    """Returns a well-formed token whose fields have gone through `change`."""
    fields = change(base64.urlsafe_b64decode(token.removeprefix(TOKEN_PREFIX) + "==")[4:])
    encoded = base64.urlsafe_b64encode(hashlib.sha256(fields).digest()[:4] + fields)
    return TOKEN_PREFIX + encoded.decode().rstrip("=")


def refusal(machine, command, *words, code=1):
    """Returns the error of a command that must leave the files and the node as they are."""
    files, starts = machine.files(), machine.get("/v1/store")["starts"]
    done = machine.run(command, *words, code=code)
    assert done.stdout == ""
    assert (machine.files(), machine.get("/v1/store")["starts"]) == (files, starts)
    return done.stderr


def await_green(machine):
    wait_until(lambda: machine.status()["health"] == "green", 60, "a green status")


def test_three_commands_make_a_cluster_that_survives_its_first_node(machines, stack):
    first, second, third = (machine.start() for machine in machines)
    car = connect(stack, first, "car1")
    for speed in range(20):
        car.publish("vehicles/car1/telemetry", json.dumps({"speed": speed}), 1)
    send_command(first, "car1", "before")

    created = first.run("create", "fleet")
    assert "two more machines" in created.stderr
    assert first.status()["cluster"]["replicated"]
    assert (first.etc / "conf.d/cluster.conf").read_text().splitlines() == [
        "cluster fleet",
        f"cluster_node_name node-{first.address.replace(':', '-')}",
        f"cluster_address {first.address}",
        f"cluster_key_file {first.etc}/cluster.key",
    ]
    assert stat.S_IMODE((first.etc / "cluster.key").stat().st_mode) == 0o640
    assert "one more machine" in second.run("join", created.stdout.strip()).stderr
    progress = third.run("join", stdin=created.stdout).stderr
    assert "of 256 lanes are complete" in progress and "three copies" in progress
    assert {len(each["replicas"]) for each in third.get("/v1/lanes")["lanes"]} == {3}
    await_green(third)

    first.kill9()
    shutil.rmtree(first.data)
    records = "/v1/streams/telemetry/records?from=earliest&limit=100"
    wait_until(lambda: len(third.api("GET", records)[1].get("records", ())) == 20, 60, "records")
    command = "/v1/devices/car1/commands/before"
    wait_until(lambda: second.api("GET", command)[0] == 200, 60, "the command")

    # A reinstalled machine joins again, and replaces the member that it was.
    names = second.member_names()
    (first.etc / "conf.d/cluster.conf").unlink()
    (first.etc / "cluster.key").unlink()
    first.start().run("join", "-", stdin=second.run("token").stdout)
    await_green(first)
    assert first.member_names() == names


def test_cars_get_signed_commands_on_a_joined_node(machines, stack, tmp_path):
    first, second, _ = machines
    etc, authority = first.etc, Authority(tmp_path / "authority")
    certificate, key = authority.issue("server", "localhost", alternative="DNS:localhost")
    shutil.copy(certificate, etc / "server.crt")
    shutil.copy(key, etc / "server.key")
    openssl("genpkey", "-algorithm", "ed25519", "-out", etc / "commands.key")
    openssl("pkey", "-in", etc / "commands.key", "-pubout", "-out", tmp_path / "commands.pem")
    (etc / "acl").write_text("pattern readwrite vehicles/%u/#\n")
    naru(first, "ca", "init", etc / "device-ca")
    passwd = [naru_binary(), "passwd", etc / "passwords", "car1"]
    subprocess.run(passwd, input=b"secret\n", check=True)
    first.configure(
        f"password_file {etc}/passwords\nacl_file {etc}/acl\ndevice_ca {etc}/device-ca\n"
        f"command_signing_key {etc}/commands.key\n"
        f"listener auto {first.host}\ncertfile {etc}/server.crt\nkeyfile {etc}/server.key\n"
        f"cafile {etc}/device-ca/ca.crt\nrequire_certificate true\n"
    )
    second.start().run("join", first.start().create())
    assert str(first.directory) not in (second.etc / "conf.d/site.conf").read_text()
    assert "allow_anonymous" in (second.etc / "conf.d/site.conf.before-cluster").read_text()
    modes = {path.name: stat.S_IMODE(mode) for path, (mode, _) in second.files().items()}
    assert (modes["device-ca"], modes["ca.key"], modes["passwords"]) == (0o750, 0o640, 0o640)

    naru(second, "ca", "template", "set", "car", "--acl", "readwrite vehicles/%u/#")
    naru(second, "ca", "issue", "car2", "--template", "car", "--out", tmp_path)
    secure, (_, second.port) = second.listeners
    context = authority.context((tmp_path / "car2.crt", tmp_path / "car2.key"))
    plain = socket.create_connection(secure, WAIT)
    stream = context.wrap_socket(plain, server_hostname="localhost")
    with_certificate = stack.enter_context(contextlib.closing(Client(0, stream=stream)))
    with_certificate.connect("car2")
    with_password = connect(stack, second, "car1", username="car1", password="secret")
    for name, car in ("car1", with_password), ("car2", with_certificate):
        assert car.subscribe(f"vehicles/{name}/commands/+", 1) == 1
        send_command(second, name, "unlock")
        payload = car.take(30).payload
        (tmp_path / "signed").write_bytes(payload[:-104])
        (tmp_path / "signature").write_bytes(base64.b64decode(json.loads(payload)["signature"]))
        inputs = ["-in", tmp_path / "signed", "-sigfile", tmp_path / "signature"]
        public_key = ["-pubin", "-inkey", tmp_path / "commands.pem"]
        openssl("pkeyutl", "-verify", "-rawin", *public_key, *inputs)
    assert with_password.subscribe("vehicles/car2/#") == 0x87
    assert not any("differences" in each for each in second.get("/v1/nodes")["nodes"])


def test_a_wrong_token_a_closed_port_and_data_each_have_their_error(founded, stack):
    first, second, token = founded
    assert "not a join token" in refusal(second, "join", token[:-3], code=2)
    other_secret = forge(token, lambda fields: fields[:-32] + bytes(32))
    assert "the token is wrong" in refusal(second, "join", other_secret)

    closed = stack.enter_context(socket.socket())
    closed.bind((first.host, free_port()))
    address = "{}:{}".format(*closed.getsockname())
    moved = forge(token, lambda fields: fields.replace(first.address.encode(), address.encode()))
    error = refusal(second, "join", moved, code=3)
    assert "open the cluster port" in error and f"{address}: TCP: Connection refused" in error

    connect(stack, second, "car1").publish("vehicles/car1/telemetry", "{}", 1)
    assert "this node has data" in refusal(second, "join", token)
    assert len(second.records("telemetry")) == 1
    assert len(first.member_names()) == 1

    # The remedy of that error.
    assert second.terminate() == 0
    second.data.rename(second.directory / "aside")
    second.start().run("join", token)
    assert len(first.member_names()) == 2


def test_a_session_or_a_retained_message_counts_as_data(founded, machines, stack):
    _, second, token = founded
    connect(stack, second, "car1", **keep(V5)).subscribe("a", 1)
    third = machines[2].start()
    connect(stack, third, "").publish("a", "kept", 1, retain=True)
    for machine in second, third:
        assert "this node has data" in refusal(machine, "join", token)


def test_a_replaced_token_is_refused_by_every_member(founded, machines):
    first, second, token = founded
    second.run("join", token)
    old = second.run("token").stdout.strip()
    new = first.run("token", "--replace").stdout.strip()
    assert first.restart().run("token").stdout.strip() == new
    third = machines[2].start()
    assert refusal(third, "join", old).count("the token has been replaced") == 2
    assert "join_refused" in second.log()
    third.run("join", new, "--name", "last", "--zone", "north", "--witness")
    own = next(each for each in third.get("/v1/nodes")["nodes"] if each["state"] == "self")
    assert (own["name"], own["zone"], own["witness"]) == ("last", "north", True)
    assert "join_served" in first.log()


def test_a_token_of_the_old_key_does_not_fetch_the_new_key(founded):
    first, second, token = founded
    with (first.etc / "cluster.key").open("a") as keys:
        keys.write(os.urandom(32).hex() + "\n")
    naru(first, "config", "reload")
    assert "being rotated" in refusal(second, "join", token)


def test_interrupted_and_finished_commands_can_be_repeated(machines):
    def interrupt(machine, *words):
        with machine.begin(*words) as process:
            assert any("restarting the node" in line for line in process.stderr)
            process.kill()
        wait_until(lambda: "name=fleet" in machine.log(), 30, "the restart")

    first, second = machines[0].start(), machines[1].start()
    interrupt(first, "create", "fleet")
    token = first.create()
    interrupt(second, "join", token)
    second.run("join", token)
    files = first.files(), second.files()
    first.create()
    second.run("join", token)
    assert (first.files(), second.files()) == files
    assert len(first.member_names()) == 2


def test_a_configuration_that_cannot_work_is_taken_back(machines, stack):
    first, second, _ = machines
    port = free_port()
    first.configure(f"allow_anonymous true\nlistener {port} {first.host}\n")
    token = first.start().create()
    stack.enter_context(socket.create_server((second.host, port)))
    error = refusal(second.start(), "join", token)
    assert "the port is in use" in error and "--keep-config" in error
    assert "cannot listen on" in refusal(second, "join", token, "--address", first.address)
    assert "another --name" in refusal(second, "join", token, "--name", first.member_names()[0])
    files = second.files()
    second.run("join", token, "--keep-config")
    assert {path.name for path in second.files().keys() - files} == {"cluster.key", "cluster.conf"}


@pytest.mark.slow
def test_a_node_that_is_not_admitted_runs_alone_again(founded, stack):
    _, second, token = founded
    files = second.files()
    renamed = forge(token, lambda fields: fields.replace(b"fleet", b"other"))
    assert "has not admitted this node" in second.run("join", renamed, code=1).stderr
    assert second.files() == files and "cluster" not in second.status()
    second.run("join", token)


def test_create_notices_a_file_that_narud_does_not_read(machines):
    first = machines[0].start()
    other = first.etc / "other.conf"
    other.write_text(f"api_socket {first.api_socket}\n")
    files = first.files()
    assert "--config" in first.run("create", "--config", other, code=1).stderr
    assert first.files() == files and "cluster" not in first.status()
    assert "naru cluster create" in refusal(first, "token")


def test_narud_runs_alone_again_if_its_new_cluster_section_fails(machines, stack):
    first = machines[0].start()
    connect(stack, first, "car1").publish("vehicles/car1/telemetry", "{}", 1)
    first.configure(f"cluster fleet\ncluster_key_file {first.etc}/missing.key\n")
    os.kill(first.process.pid, signal.SIGRTMIN + 1)
    wait_until(lambda: first.log().count("notice started") == 2, 30, "the second start")
    assert "missing.key" in first.log() and len(first.records("telemetry")) == 1


def test_a_member_of_another_cluster_and_format_5_are_refused(founded, machines):
    _, second, token = founded
    second.create()
    assert "belongs to another cluster" in refusal(second, "join", token)
    third = machines[2]
    third.configure("max_format_version 5\n")
    assert "format version 6" in refusal(third.start(), "create")
    assert third.api("POST", "/v1/cluster/join-token")[0] == 409
    assert "does not take --url" in run_naru(third, "--url", "http://x", "cluster", "token").stderr


def test_a_join_names_an_unreachable_member_and_a_repeated_one_copies_nothing(machines, stack):
    fourth = stack.enter_context(contextlib.closing(Machine(4))).start()
    first, second, lost = (machine.start() for machine in machines)
    token = first.create()
    for machine in second, lost:
        machine.run("join", token)
    assert "no file is copied" in second.run("join", token).stderr
    lost.kill9()
    wait_until(lambda: sum(each["linked"] for each in first.get("/v1/nodes")["nodes"]) == 1, 30)
    with fourth.begin("join", token) as joining:
        try:
            assert f"{lost.address} is unreachable" in joining.stderr.readline()
        finally:
            joining.kill()
