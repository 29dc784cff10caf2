"""A name of the device CA belongs to its certificate, and so do the ids of its programs."""

import contextlib

import pytest

from cluster_actions import names_on, naru, number_of
from command_devices import report, send_command
from device_ca import refusal, set_template
from narud_server import Server
from raw_mqtt import V5, Kind, Will, connect_packet, keep, let_quiet
from replicated_cluster import ReplicatedCluster, await_settled

NOT_AUTHORIZED, ADMINISTRATIVE_ACTION = 0x87, 0x98
OPTIONS = "aws_iot true\nclientid_suffix -ota\nclientid_suffix -nav\n"


@pytest.fixture(scope="module")
def settings(ca):
    (ca.directory / "users").touch()
    return ca.settings(f"{OPTIONS}shards 3\npassword_file {ca.directory}/users")


@pytest.fixture(scope="module")
def file_broker(settings):
    with contextlib.closing(Server(settings)) as server:
        yield server.start()


def new_user(broker, name):
    assert broker.api("PUT", f"/v1/users/{name}", {"password": "secret"})[0] < 300
    return {"username": name, "password": "secret"}


def test_a_name_is_reserved_from_its_certificate_to_its_removal(broker, ca, dial, unique):
    name = unique("car")
    own, other = new_user(broker, name), new_user(broker, unique("other"))
    attempts = [(name, {}), (name, own), (name, other), (f"{name}-ota", other), ("x", own)]

    def expect(code):
        for client_id, login in attempts:
            client = dial(broker)
            client.connect(client_id, code, **login)
            if code == 0:
                client.disconnect()

    naru(broker, "ca", "token", name)
    expect(0)
    ca.issue(broker, name)
    expect(NOT_AUTHORIZED)
    naru(broker, "ca", "revoke", name)
    expect(NOT_AUTHORIZED)
    naru(broker, "ca", "remove", name)
    expect(0)


def reclaim(first, second, ca, join, name):
    will = Will(f"{name}/will", qos=1)
    squatter = join(first, V5, name, will=will, **new_user(first, f"not-{name}"), **keep(V5))
    observer = join(second)
    observer.subscribe(f"{name}/#", 1)
    certificate = ca.issue(second, name)
    squatter.expect_refusal(ADMINISTRATIVE_ACTION)
    car = ca.join(second, certificate, **keep(V5))
    assert not car.connack.session_present
    car.publish(f"{name}/up", "end", 1)
    return observer.take_until(b"end")


def test_a_device_reclaims_a_name_that_was_taken_earlier(broker, ca, join, unique):
    assert reclaim(broker, broker, ca, join, unique("car")) == []


def test_names_are_reserved_on_a_node_that_has_just_started(settings, servers, ca, join, dial):
    with contextlib.closing(ReplicatedCluster(3, settings)) as cluster:
        servers.extend(cluster.nodes)
        first, second, third = cluster.start().nodes
        await_settled(cluster.nodes)
        reclaim(first, second, ca, join, "car")
        ca.issue(first, "van")
        for node in cluster.nodes:
            node.kill9()
        first.settings = "connect_timeout 60s\n" + first.settings
        first.start()
        impostor, bystander = dial(first), dial(first)
        impostor.send(connect_packet("van"))
        bystander.send(connect_packet("bystander"))
        second.start()
        third.start()
        assert impostor.expect(Kind.CONNACK, 60).code == NOT_AUTHORIZED
        assert bystander.expect(Kind.CONNACK, 60).code == 0


@pytest.mark.unreplicated
def test_a_lost_registry_node_does_not_lock_out_other_clients(start_cluster, settings, ca, dial):
    nodes = start_cluster(settings)
    home = nodes[0].get("/v1/lanes?of=$records")["lanes"][0]["node"]
    holder, other, _ = sorted(nodes, key=lambda node: number_of(node) != home)
    car, *backends = names_on(other, "client", 12)
    ca.issue(other, car)
    holder.kill9()
    other.crash_and_restart()
    clients = {name: dial(other) for name in (car, *backends)}  # Each shard gets some.
    for name, client in clients.items():
        client.send(connect_packet(name))
    assert {client.expect(Kind.CONNACK, 60).code for client in clients.values()} == {0}
    holder.start()
    assert clients[car].expect(Kind.DISCONNECT, 60).code == ADMINISTRATIVE_ACTION


def test_programs_share_a_certificate_and_its_thing(broker, ca, unique):
    name = unique("car")
    certificate = ca.issue(broker, name)
    programs = [ca.join(broker, certificate, client_id=name + end) for end in ("", "-ota", "-nav")]
    naru(broker, "config", "reload")
    shadow = f"$aws/things/{name}/shadow/update"
    for each in programs:
        assert each.subscribe(f"{shadow}/accepted", 1) == 1
        assert each.subscribe("$aws/things/other/#") == NOT_AUTHORIZED
    programs[1].publish(shadow, '{"state": {"reported": {"firmware": 2}}}', 1)
    assert all(b"firmware" in each.take().payload for each in programs)
    naru(broker, "ca", "revoke", name)
    for each in programs:
        each.expect_refusal(ADMINISTRATIVE_ACTION)


def test_a_program_is_notified_of_a_job_while_the_main_client_is_offline(broker, ca, unique):
    name = unique("car")
    updater = ca.join(broker, ca.issue(broker, name), client_id=f"{name}-ota")
    assert updater.subscribe(f"$aws/things/{name}/jobs/notify-next", 1) == 1
    send_command(broker, name, "firmware-2")
    assert b'"jobId":"firmware-2"' in updater.take().payload
    guard = {"condition": "speed = 0", "max_age_s": 600, "wait": True}
    send_command(broker, name, "reboot", guard=guard)
    assert updater.subscribe(f"$aws/things/{name}/jobs/notify", 1) == 1
    report(broker, name, speed=0)
    assert any(b"reboot" in updater.take().payload for _ in range(3))


def test_a_claim_cannot_take_the_id_of_a_program(broker, ca, unique):
    set_template(broker)
    claimant = ca.join(broker, ca.issue(broker, unique("factory"), "--claim", "--template", "car"))
    name = unique("car")
    assert refusal(claimant, parameters={"name": f"{name}-ota"}) == 409
    ca.obtain(claimant, parameters={"name": name})


def test_a_program_never_gets_the_name_of_another_device(broker, ca, unique):
    name, other = unique("car"), unique("van")
    certificate = ca.issue(broker, name)
    for client_id in (other, f"{other}-ota", f"{name}-1"):
        ca.join(broker, certificate, client_id=client_id)
        assert broker.session(client_id) is None
    program = ca.join(broker, certificate, client_id=f"{name}-ota", **keep(V5))
    namesake = ca.issue(broker, f"{name}-ota")
    program.expect_refusal(ADMINISTRATIVE_ACTION)
    new_user(broker, f"{name}-nav")
    for end in ("-ota", "-nav"):
        ca.dial(broker, certificate).connect(name + end, NOT_AUTHORIZED)
    assert not ca.join(broker, namesake, **keep(V5)).connack.session_present


@pytest.mark.parametrize("options", [OPTIONS, ""], ids=["on", "off"])
def test_a_common_name_has_programs_only_with_the_option(start_broker, ca, unique, options):
    text = ca.settings(options, "use_identity_as_username true\nclientid_from cn")
    text = text.replace(f"device_ca {ca.home}", "")
    broker = start_broker(text.replace(f"{ca.home}/ca.crt", str(ca.authority.crt)))
    name = unique("car")
    certificate, namesake = (ca.authority.issue(each, each) for each in (name, f"{name}-ota"))
    main = ca.join(broker, certificate, client_id=name)
    ca.join(broker, certificate, client_id=f"{name}-ota")
    if options:
        assert let_quiet(main) == []
    else:
        main.expect_refusal(0x8E)
    ca.dial(broker, namesake).connect("any", NOT_AUTHORIZED if options else 0)
