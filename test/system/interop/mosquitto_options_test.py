"""mosquitto's options where Debian's mosquitto is no reference: those of version 2.1, the checks
before a migration, and the guarantees that narud adds."""
import contextlib
import http.client
import socket
import subprocess

import pytest

from both_brokers import SECRET
from mosquitto_server import Mosquitto
from narud_server import narud_binary, wait_until
from ports import free_port
from raw_mqtt import (V5, V311, Client, Kind, connect_packet, disconnect_packet, keep, let_quiet,
                      publish_packet)

ANNA = {"username": "anna", "password": "secret"}
TWO_LISTENERS = "listener auto 127.0.0.1\nlistener auto 127.0.0.1\n"


def check(directory, text):
    (directory / "a.conf").write_text(text)
    done = subprocess.run([narud_binary(), "--check", "-c", "a.conf"], cwd=directory, text=True,
                          capture_output=True, timeout=60, check=False)
    return done.returncode, done.stderr


def second(broker, version=V311):
    return contextlib.closing(Client(broker.listeners[1][1], version))


def bridge_of(broker):
    return broker.status()["bridges"][0]


def reload(broker):
    status, answer = broker.api("POST", "/v1/config/reload")
    assert status == 200, answer


@pytest.fixture
def remote():
    with contextlib.closing(Mosquitto(persistent=False)) as server:
        yield server


@pytest.mark.parametrize("lines, error", [
    ("listener 1884 192.0.2.77", "use an address of this machine"),
    ("listener 1884\nbind_interface none9", "there is no network interface 'none9'"),
    ("listener 1884 127.0.0.1\nsocket_domain ipv6", "that matches socket_domain"),
    ("listener 1884\nlistener 1884 127.0.0.1", "listener 1884 has this address already"),
    ("listener 0 none/mqtt.sock", "there is no directory none"),
    ("listener 0 a.conf", "is not a socket"),
    ("api_socket none/api.sock", "there is no directory none"),
])
def test_the_check_fails_where_the_start_would(tmp_path, lines, error):
    code, said = check(tmp_path, lines + "\nallow_anonymous true\n")
    assert code == 2
    assert error in said


def test_the_check_passes_while_the_old_broker_has_the_port(tmp_path):
    port = free_port()
    with socket.create_server(("127.0.0.1", port)):
        code, said = check(tmp_path, f"listener {port} 127.0.0.1\nallow_anonymous true\n")
    assert code == 0
    assert "a.conf:1: notice: " in said and "the port is in use" in said


@pytest.mark.parametrize("line, is_named", [("", True), ("max_packet_size 2M", False)])
def test_the_check_names_the_lower_default_packet_size(tmp_path, line, is_named):
    code, said = check(tmp_path, line)
    assert (code, "packets above 2 MiB" in said) == (0, is_named)


@pytest.mark.parametrize("acl, line, is_named", [
    ("user office\ntopic write vehicles/+/commands/#", "", True),
    ("user office\ntopic write vehicles/+/commands/#", "commands false", False),
    ("topic read vehicles/#\npattern write vehicles/%c/commands/+/reply", "", False),
    ("topic read vehicles/#\npattern readwrite vehicles/%u/#", "", False),
    ("topic read vehicles/#\npattern write vehicles/%u/commands/#", "", True),
])
def test_the_check_names_an_acl_that_grants_command_topics(tmp_path, acl, line, is_named):
    (tmp_path / "acl").write_text(acl)
    code, said = check(tmp_path, f"acl_file acl\n{line}\n")
    assert (code, "acl:2: notice: " in said and "command_prefix" in said) == (0, is_named)


def test_commands_false_frees_the_topics(start_broker, join):
    broker = start_broker("commands false")
    van = join(broker, client_id="van1")
    van.subscribe("vehicles/van1/commands/#", 1)
    assert join(broker).publish("vehicles/van1/commands/unlock", b"1", 1).code == 0
    assert van.take().payload == b"1"
    status, answer = broker.api("POST", "/v1/devices/van1/commands", {"name": "unlock"})
    assert status == 409 and "commands are turned off" in answer["error"]


def test_only_an_authenticated_user_owns_a_session(start_broker, join, dial, tmp_path):
    (tmp_path / "passwords").write_text(f"anna:{SECRET}\n")
    broker = start_broker("per_listener_settings true\nlistener auto 127.0.0.1\n"
                          "allow_anonymous true\nlistener auto 127.0.0.1\n"
                          f"password_file {tmp_path}/passwords")
    join(broker, V311, "pump", clean=False, username="v1").disconnect()
    broker.restart()
    assert join(broker, V311, "pump", clean=False, username="v2").connack.session_present
    assert broker.session("pump")["protocol"] == "3.1.1"
    with second(broker) as owner:
        assert owner.connect("pump", clean=False, **ANNA).session_present
        owner.disconnect()
    broker.restart()
    join(broker, V311, "pump", clean=False, username="anna").disconnect()
    dial(broker, V311).connect("pump", expect_code=5, clean=False, username="v3")
    dial(broker, V311).connect("pump", expect_code=5)


def test_queued_qos0_survives_a_restart_and_comes_once_in_order(start_broker, join):
    broker = start_broker("queue_qos0_messages true")
    sleeper = join(broker, V5, "sleeper", **keep(V5))
    sleeper.subscribe("a", 1)
    sleeper.disconnect()
    wait_until(lambda: broker.is_disconnected("sleeper"))
    sender = join(broker)
    payloads = [b"%05d" % number + bytes(4000) for number in range(2000)]  # Twice the output limit.
    sender.send(b"".join(publish_packet("a", payload) for payload in payloads))
    sender.publish("a", b"stored", 1)
    broker.crash_and_restart()
    sleeper = join(broker, V5, "sleeper", **keep(V5))
    join(broker).publish("a", b"live", 0)
    assert [each.payload for each in sleeper.take_until(b"live")] == [*payloads, b"stored"]
    sleeper.disconnect()
    assert let_quiet(join(broker, V5, "sleeper", **keep(V5))) == []


def test_queued_qos0_crosses_the_nodes_of_a_cluster(start_cluster, join):
    first, second_node, third = start_cluster("queue_qos0_messages true")
    sleeper = join(first, V5, "sleeper", **keep(V5))
    sleeper.subscribe("a", 1)
    sleeper.disconnect()
    wait_until(lambda: first.is_disconnected("sleeper"))
    sender = join(second_node)
    payloads = [b"%d" % number for number in range(100)]
    for payload in payloads:
        sender.publish("a", payload, 0)
    sender.publish("a", b"end", 1)
    sleeper = join(third, V5, "sleeper", **keep(V5))
    assert [(each.payload, each.qos) for each in sleeper.take_until(b"end")] == [
        (payload, 0) for payload in payloads]


@pytest.mark.parametrize("clean", [True, False])
def test_max_inflight_bytes_releases_a_message_with_each_acknowledgement(start_broker, join, clean):
    broker = start_broker("max_inflight_bytes 100")
    client, sender = join(broker, V311, clean=clean), join(broker)
    client.subscribe("a", 2)
    for number in range(4):
        sender.publish("a", b"%d" % number * 200, 1 + number % 2)
    assert [client.take().payload[:1] for _ in range(4)] == [b"0", b"1", b"2", b"3"]


def test_a_mount_point_confines_every_kind_of_filter(start_broker, join):
    broker = start_broker(TWO_LISTENERS + "mount_point flat/")
    outside = join(broker)
    with second(broker, V5) as tenant:
        tenant.connect("tenant", properties={"topic_alias_maximum": 5})
        tenant.subscribe_many([("#", 1), ("$SYS/#", 0), ("$share/g/jobs", 1)])
        outside.publish("flat", b"the parent level", 1)
        assert tenant.unsubscribe("#") == [0]
        outside.publish("jobs", b"hidden", 1)
        outside.publish("flat/jobs", b"x", 1)
        message = tenant.take()
        assert (message.topic, message.payload) == ("jobs", b"x")


def test_accept_protocol_versions(start_broker, dial):
    broker = start_broker("listener auto 127.0.0.1\naccept_protocol_versions 5")
    dial(broker, V311).connect("c", expect_code=1)
    dial(broker, V5).connect("c")


def test_the_file_plugins_protect_the_listener_that_uses_them(start_broker, join, tmp_path):
    (tmp_path / "passwords").write_text(f"anna:{SECRET}\n")
    (tmp_path / "acl").write_text("user anna\ntopic mine\n")
    broker = start_broker(f"""plugin_load users /usr/lib/mosquitto_password_file.so
plugin_opt_password_file {tmp_path}/passwords
plugin_load rights /usr/lib/mosquitto_acl_file.so
plugin_opt_acl_file {tmp_path}/acl
{TWO_LISTENERS}plugin_use users
plugin_use rights""")
    assert join(broker, username="anna", password="any").subscribe("other") == 0
    with second(broker, V5) as stranger, second(broker, V5) as anna:
        stranger.connect("c", expect_code=0x86, username="anna", password="any")
        anna.connect("c", **ANNA)
        assert anna.subscribe_many([("mine", 0), ("other", 0)]) == [0, 0x87]


def test_http_dir_serves_nothing_outside_or_hidden(start_broker, tmp_path):
    root = tmp_path / "www"
    (root / "a b").mkdir(parents=True)
    (root / "a b" / "index.html").write_text("page")
    (root / "large.js").write_bytes(bytes(3_000_000))
    (root / "huge").write_bytes(bytes(5_000_000))
    for secret in tmp_path / "secret", root / ".secret":
        secret.write_text("secret")
    (root / "link").symlink_to(tmp_path / "secret")
    broker = start_broker(f"listener auto 127.0.0.1\nprotocol websockets\nhttp_dir {root}")

    def get(path):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", broker.port)) as web:
            web.request("GET", path)
            answer = web.getresponse()
            return answer.status, len(answer.read())

    assert get("/a%20b/?x=1") == (200, 4)
    assert get("/large.js") == (200, 3_000_000)
    assert get("/huge")[0] == 403
    for path in "/../secret", "/%2e%2e/secret", "/.secret", "/link", f"/{tmp_path}/secret", "/%0":
        assert get(path)[0] == 404, path


def test_psk_identity_is_the_user_with_tls_1_3(start_broker, join, tmp_path):
    """From 2.0.12 on, mosquitto and its clients turn TLS 1.3 off when they use a pre-shared key."""
    (tmp_path / "keys").write_text("# cars\ncar1:DEADBEEF\ncar2:00ff11\n")
    (tmp_path / "acl").write_text("topic read #\npattern write cars/%u\n")
    port = free_port()
    broker = start_broker(f"psk_file {tmp_path}/keys\nacl_file {tmp_path}/acl\n"
                          f"listener auto 127.0.0.1\nlistener {port} 127.0.0.1\n"
                          "psk_hint fleet\nuse_identity_as_username true")

    def publish(identity, key):
        """Returns true if the broker has accepted the connection."""
        packets = (connect_packet(identity, V311) +
                   publish_packet("cars/car1", identity, 1, 1, V311) + disconnect_packet(V311))
        done = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{port}", "-quiet",
                               "-tls1_3", "-psk_identity", identity, "-psk", key],
                              input=packets, capture_output=True, timeout=20, check=False)
        return done.stdout.startswith(b"\x20\x02\x00\x00")

    watcher = join(broker)
    watcher.subscribe("cars/#", 1)
    logins = ("car2", "00ff11"), ("car1", "beef"), ("nobody", "beef"), ("car1", "deadbeef")
    assert [publish(*login) for login in logins] == [True, False, False, True]
    assert watcher.take().payload == b"car1"


def test_a_bridge_with_a_pre_shared_key_ends_when_the_key_is_removed(start_broker, tmp_path):
    keys = tmp_path / "keys"
    keys.write_text("house7:0123456789abcdef\n")
    hub = start_broker(f"psk_file {keys}\nlistener auto 127.0.0.1\npsk_hint hub\n"
                       "use_identity_as_username true\nallow_anonymous false")
    house = start_broker(sections=f"connection up\naddress 127.0.0.1:{hub.port}\ntopic # out 1\n"
                         "remote_clientid b\nbridge_identity house7\nbridge_psk 0123456789ABCDEF\n"
                         "bridge_tcp_keepalive 60 10 3\nbridge_tcp_user_timeout 30000")
    wait_until(lambda: bridge_of(house)["connected"], 20, "the bridge")
    assert hub.session("b")["user"] == "house7"
    keys.write_text("house8:0123456789abcdef\n")
    reload(hub)
    wait_until(lambda: not bridge_of(house)["connected"], 20, "the end of the bridge")
    assert "the pre-shared key is revoked" in hub.log()


def test_a_lazy_bridge_connects_at_its_threshold(start_broker, join, remote):
    remote.start()
    broker = start_broker(sections=f"connection up\naddress 127.0.0.1:{remote.port}\n"
                          'topic "a b/#" out\nstart_type lazy\nidle_timeout 1\nthreshold 3')
    there = join(remote, V311)
    there.subscribe("a b/#")
    wait_until(lambda: bridge_of(broker)["state"] == "idle", 20, "the idle bridge")
    wait_until(lambda: broker.is_disconnected(bridge_of(broker)["client_id"]))
    here = join(broker)
    here.publish("a b/c", b"1")
    here.publish("a b/c", b"2")
    wait_until(lambda: bridge_of(broker)["queued"] == 2, 20, "the queue")
    assert let_quiet(there) == []
    here.publish("a b/c", b"3")
    assert [there.take().payload for _ in range(3)] == [b"1", b"2", b"3"]
    wait_until(lambda: bridge_of(broker)["state"] == "idle", 20, "the idle bridge")


def test_qos0_for_a_bridge_waits_through_an_outage_and_a_restart(start_broker, join):
    hub = start_broker(f"listener {free_port()} 127.0.0.1")
    there = join(hub, V5, "there", **keep(V5))
    there.subscribe("+", 1)
    there.disconnect()
    hub.settings += "\nqueue_qos0_messages true"
    hub.terminate()
    house = start_broker("", f"connection up\naddress 127.0.0.1:{hub.port}\n"
                         "topic a out 1\ntopic b out 0\nrestart_timeout 1")
    here = join(house)
    here.publish("a", b"1", 0)
    here.publish("b", b"not queued", 0)
    here.publish("a", b"end", 1)
    house.restart()
    hub.start()
    there = join(hub, V5, "there", **keep(V5))
    assert [each.payload for each in there.take_until(b"end", wait=20)] == [b"1"]


def test_a_bridge_relays_overlapping_topics_when_one_is_refused(start_broker, join, tmp_path):
    (tmp_path / "acl").write_text("topic #\nuser b\ntopic deny works/hall1/#\ntopic works/#\n")
    hub = start_broker(f"acl_file {tmp_path}/acl")
    house = start_broker(sections=f"connection up\naddress 127.0.0.1:{hub.port}\nusername b\n"
                         "notifications false\ntopic works/hall1/# in 2\ntopic works/# in 1")
    wait_until(lambda: hub.counter("denied_subscribes") >= 2 and bridge_of(house)["connected"])
    here, there = join(house), join(hub)
    here.subscribe("works/#", 1)

    def crosses():
        there.publish("works/hall2/valve", b"x", 1)
        return let_quiet(here)

    wait_until(crosses, 20, "a message")
    assert hub.counter("denied_subscribes") == 2


def test_bridge_session_expiry_interval_reaches_the_remote_broker(start_broker):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(20)
        start_broker(sections=f"connection up\naddress 127.0.0.1:{listener.getsockname()[1]}\n"
                     "topic a out 1\nbridge_protocol_version mqttv50\n"
                     "bridge_session_expiry_interval 3600\nbridge_receive_maximum 7")
        with listener.accept()[0] as bridge:
            connect = bridge.recv(4096)
    assert connect[0] >> 4 == Kind.CONNECT
    assert b"\x11" + (3600).to_bytes(4, "big") in connect and b"\x21\x00\x07" in connect


def test_sys_counts_every_packet_and_byte(start_broker, join):
    broker = start_broker("sys_interval 1")
    client = join(broker, V311, "c")
    client.publish("a", b"12345", 2)
    client.ping()
    counters = broker.status()["counters"]
    assert (counters["packets_in"], counters["control_packets_out"]) == (4, 4)
    assert (counters["payload_bytes_in"], counters["socket_bytes_out"]) == (5, 4 + 4 + 4 + 2)


def test_a_session_resumed_under_another_mount_point_counts_its_drops(start_broker, join):
    broker = start_broker(TWO_LISTENERS + "mount_point flat/")
    device = join(broker, V311, "meter", clean=False)
    device.subscribe("a", 1)
    device.disconnect()
    join(broker).publish("a", b"hidden", 1)
    with second(broker, V311) as tenant:
        tenant.connect("meter", clean=False)
        wait_until(lambda: broker.counter("denied_deliveries") == 1)
    wait_until(lambda: "mount_point" in broker.log())


def test_an_id_with_another_auto_id_prefix_is_no_device(start_broker, dial):
    broker = start_broker("auto_id_prefix auto-")
    assert dial(broker, V5).connect("").property("assigned_client_identifier").startswith("auto-")
    assert broker.get("/v1/devices")["devices"] == []


@pytest.mark.parametrize("limit", ["max_queued_messages 4", "max_queued_bytes 500"])
def test_a_lazy_bridge_connects_before_its_queue_is_full(start_broker, join, limit):
    hub = start_broker()
    there = join(hub)
    there.subscribe("a", 1)
    house = start_broker(limit, f"connection up\naddress 127.0.0.1:{hub.port}\ntopic a out 1\n"
                         "start_type lazy\nthreshold 2000")
    for payload in b"1", b"2":
        join(house).publish("a", payload, 1)
    assert [there.take().payload, there.take().payload] == [b"1", b"2"]


def test_a_password_file_that_is_gone_fails_the_reload(start_broker, join, tmp_path):
    (tmp_path / "passwords").write_text(f"anna:{SECRET}\n")
    broker = start_broker(f"password_file {tmp_path}/passwords")
    (tmp_path / "passwords").unlink()
    assert broker.api("POST", "/v1/config/reload")[0] == 422
    join(broker, username="anna", password="secret")
