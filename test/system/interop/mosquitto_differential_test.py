"""mosquitto and narud get the same configuration and the same clients, and behave the same.

Each test also states the outcome, so that two brokers that both do nothing cannot pass.
"""
import socket
import subprocess
import urllib.error
import urllib.request

import pytest

from both_brokers import LISTENER, SECRET, outcomes
from narud_server import wait_until
from raw_mqtt import V5, V311, Kind, Missing, Will, keep, let_quiet

BRIDGE = LISTENER + "connection up\naddress 127.0.0.1:{remote}\nremote_clientid b\n"
PASSWORDS = {"passwords": f"anna:{SECRET}\nbob:{SECRET}\n"}
ANNA = {"username": "anna", "password": "secret"}


def both_give(expected, config, dialogue, files=None):
    assert outcomes(config, dialogue, files) == (expected, expected)


def summary(messages):
    return [(each.topic, each.payload, each.qos) for each in messages]


def round_trip(site):
    client = site.join("c")
    client.subscribe("a", 1)
    client.publish("a", b"x", 1)
    return summary([client.take()])


def await_bridge(site, state=b"1"):
    watcher = site.join("watcher", "remote")
    watcher.subscribe("$SYS/broker/connection/b/state")
    watcher.take_until(state, wait=20)
    watcher.disconnect()


def await_subscription(site, topic):
    """Publishes at the remote broker until a message crosses the bridge."""
    here, there = site.join("probe"), site.join("probe", "remote")
    here.subscribe(topic)

    def crosses():
        there.publish(topic, b"probe", 1)
        return let_quiet(here)

    wait_until(crosses, 20, "the bridge's subscription")


@pytest.mark.parametrize("lines", [
    "max_inflight_messages -1\nmax_queued_messages -1\nmax_queued_bytes -1\nmax_inflight_bytes -1",
    "max_inflight_messages 0\nmax_queued_messages 0\nmessage_size_limit 0\nmemory_limit 0",
    "max_connections 0", "max_connections -2", "max_inflight_messages 65535",
    "max_queued_messages 10 # a remark\nretain_available true # another",
    "tls_version tlsv1.2\nciphers DEFAULT", "set_tcp_nodelay true\nsys_interval 0",
])
def test_special_values_leave_the_broker_usable(lines):
    both_give([("a", b"x", 1)], LISTENER + lines, round_trip)


def test_bind_interface():
    config = "listener {0}\nbind_interface lo\nsocket_domain ipv4\nallow_anonymous true"
    both_give([("a", b"x", 1)], config, round_trip)


def test_a_payload_above_2_mb_within_message_size_limit_is_delivered():
    def dialogue(site):
        client = site.join("c")
        client.subscribe("a", 1)
        client.publish("a", bytes(3_000_000), 1)
        return len(client.take().payload)

    both_give(3_000_000, LISTENER + "message_size_limit 10000000", dialogue)


@pytest.mark.parametrize("option, expected", [
    ("true", [("a", b"1", 0), ("a", b"2", 1), ("b", b"3", 0)]), ("false", [("a", b"2", 1)])])
def test_queue_qos0_messages(option, expected, version):
    def dialogue(site):
        sleeper = site.join("sleeper", version=version, **keep(version))
        sleeper.subscribe_many([("a", 1), ("b", 0)])
        sleeper.disconnect()
        sender = site.join("sender")
        for topic, payload, qos in ("a", b"1", 0), ("a", b"2", 1), ("b", b"3", 1):
            sender.publish(topic, payload, qos)
        sleeper = site.join("sleeper", version=version, **keep(version))
        return summary(let_quiet(sleeper))

    both_give(expected, LISTENER + f"queue_qos0_messages {option}", dialogue)


@pytest.mark.parametrize("clean", [True, False])
def test_upgrade_outgoing_qos(clean):
    def dialogue(site):
        sender, client = site.join("sender"), site.join("c", clean=clean)
        sender.publish("retained", b"r", 1, retain=True)
        client.subscribe_many([("retained", 2), ("a", 1), ("$share/g/b", 2)])
        qos = [client.take().qos]
        for topic in "a", "b":
            sender.publish(topic, b"x", 0)
            qos.append(client.take().qos)
        return qos

    both_give([2, 1, 2], LISTENER + "upgrade_outgoing_qos true", dialogue)


@pytest.mark.parametrize("clean", [True, False])
def test_max_inflight_bytes_holds_back_the_second_large_message(clean):
    def dialogue(site):
        sender, client = site.join("sender"), site.join("c", clean=clean)
        client.subscribe("a", 1)
        sender.publish("a", b"1" * 200, 1)
        first = client.await_kind(Kind.PUBLISH)
        sender.publish("a", b"2" * 200, 1)
        with pytest.raises(Missing):
            client.await_kind(Kind.PUBLISH, wait=0.3)
        return first.payload[:1]

    both_give(b"1", LISTENER + "max_inflight_bytes 100", dialogue)


def test_mount_point(version):
    def dialogue(site):
        outside = site.join("outside")
        outside.subscribe("#", 1)
        outside.publish("flat/retained", b"r", 1, retain=True)
        tenant = site.join("tenant", 1, version, will=Will("will"))
        tenant.subscribe("#", 1)
        outside.publish("other/a", b"hidden", 1)
        tenant.publish("lamp", b"on", 1)
        inside = [tenant.take().topic, tenant.take().topic]
        if site.is_mosquitto:  # Before 2.0.12, it does not remove the mount point.
            inside = [topic.removeprefix("flat/") for topic in inside]
        tenant.close()
        return inside, [each.topic for each in outside.take_until(b"gone")]

    both_give((["retained", "lamp"], ["flat/retained", "other/a", "flat/lamp"]),
              LISTENER + "listener {1} 127.0.0.1\nmount_point flat/", dialogue)


@pytest.mark.parametrize("option", [True, False])
def test_allow_zero_length_clientid(option, version):
    both_give(option, LISTENER + f"allow_zero_length_clientid {str(option).lower()}",
              lambda site: site.is_accepted("", version=version))


def test_auto_id_prefix_satisfies_clientid_prefixes():
    def dialogue(site):
        assigned = site.join("", version=V5).connack.property("assigned_client_identifier")
        return assigned[:4], site.is_accepted("bus-1")

    both_give(("car-", False), LISTENER + "auto_id_prefix car-\nclientid_prefixes car-", dialogue)


@pytest.mark.parametrize("lines, expected", [
    ("allow_anonymous true", [True, True, True, True]),
    ("allow_anonymous false", [False, False, False, False]),
    ("allow_anonymous true\npassword_file {dir}/passwords", [True, True, False, True]),
    ("password_file {dir}/passwords", [False, False, False, True]),
])
def test_empty_user_names_and_passwords(lines, expected):
    def dialogue(site):
        logins = [{}, {"username": ""}, {"username": "anna", "password": ""}, ANNA]
        return [site.is_accepted(f"c{i}", **login) for i, login in enumerate(logins)]

    both_give(expected, "listener {0} 127.0.0.1\n" + lines, dialogue, PASSWORDS)


def test_an_empty_user_name_has_the_anonymous_acl():
    def dialogue(site):
        watcher = site.join("watcher", username="")
        watcher.subscribe("open", 1)
        site.join("sender", username="").publish("open", b"x", 1)
        return watcher.take().payload

    both_give(b"x", LISTENER + "acl_file {dir}/acl", dialogue,
              {"acl": "topic open\nuser anna\ntopic mine\n"})


def test_bad_lines_of_a_password_file_admit_nobody_and_keep_nobody_out():
    def dialogue(site):
        return [site.is_accepted(user, username=user, password=password)
                for user, password in (("anna", "secret"), ("guest", "guest"), ("meter", "x"))]

    files = {"passwords": f"no colon\nmeter:$7$101$LATER\nanna:{SECRET}\nguest:guest\n"}
    both_give([True, False, False], "listener {0} 127.0.0.1\npassword_file {dir}/passwords",
              dialogue, files)


def test_the_last_line_of_a_user_counts(tmp_path):
    first = tmp_path / "first"
    subprocess.run(["mosquitto_passwd", "-b", "-c", first, "anna", "other"], timeout=20, check=True)
    both_give([False, True], "listener {0} 127.0.0.1\npassword_file {dir}/passwords",
              lambda site: [site.is_accepted("a", username="anna", password=password)
                            for password in ("other", "secret")],
              {"passwords": f"{first.read_text()}anna:{SECRET}\n"})


@pytest.mark.parametrize("lines, before, after", [
    ("", {"username": "?SDK=1"}, {"username": "?SDK=2"}),
    ("", {"username": "?SDK=1"}, {}),
    ("password_file {dir}/passwords", {}, ANNA),
])
def test_a_session_without_an_authenticated_user_is_resumed_by_any(lines, before, after):
    def dialogue(site):
        device = site.join("pump", clean=False, **before)
        device.subscribe("a", 1)
        device.disconnect()
        site.join("sender").publish("a", b"x", 1)
        return site.join("pump", clean=False, **after).take().payload

    both_give(b"x", LISTENER + lines, dialogue, PASSWORDS)


def test_psk_identity_is_the_user():
    def dialogue(site):
        def publish(identity, key):
            command = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(site.ports[1]), "-q", "1",
                       "-t", "cars/car1", "-m", identity, "--tls-version", "tlsv1.2",
                       "--psk-identity", identity, "--psk", key]
            return subprocess.run(command, capture_output=True, timeout=20, check=False).returncode

        watcher = site.join("watcher")
        watcher.subscribe("cars/#", 1)
        logins = ("car2", "00ff11"), ("car1", "beef"), ("nobody", "beef"), ("car1", "deadbeef")
        return [publish(*login) == 0 for login in logins], watcher.take().payload

    files = {"keys": "# cars\ncar1:DEADBEEF\ncar2:00ff11\n",
             "acl": "topic read #\npattern write cars/%u\n"}
    config = (LISTENER + "psk_file {dir}/keys\nacl_file {dir}/acl\nlistener {1} 127.0.0.1\n"
              "psk_hint fleet\nuse_identity_as_username true")
    both_give(([True, False, False, True], b"car1"), config, dialogue, files)


def test_http_dir_on_a_listener_that_names_an_interface():
    def dialogue(site):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def get(path):
            try:
                with opener.open(f"http://127.0.0.1:{site.ports[1]}{path}", timeout=8) as answer:
                    return answer.read()
            except urllib.error.HTTPError as error:
                return error.code

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", site.ports[1])) == 0

        wait_until(listens, 10, "the second listener")
        return [get(path) for path in ("/", "/style.css", "/none.html")]

    config = LISTENER + "listener {1} lo\nsocket_domain ipv4\nprotocol websockets\nhttp_dir {dir}"
    both_give([b"<p>hi", b"p{}", 404], config, dialogue,
              {"index.html": "<p>hi", "style.css": "p{}"})


def test_overlapping_bridge_topics_deliver_once():
    def dialogue(site):
        await_subscription(site, "works/probe")
        here, there = site.join("here"), site.join("there", "remote")
        here.subscribe("works/+/+", 2)
        for topic in "works/hall1/valve", "works/hall2/valve", "works/hall1/door":
            there.publish(topic, b"open", 2)
        there.publish("works/hall1/end", b"end", 2)
        return [each.topic for each in here.take_until(b"end")]

    config = BRIDGE + "topic works/hall1/# both 2\ntopic works/+/valve in 2\ntopic works/# in 2"
    both_give(["works/hall1/valve", "works/hall2/valve", "works/hall1/door"], config, dialogue)


def test_a_bridge_subscribes_to_a_shared_filter():
    def dialogue(site):
        await_subscription(site, "jobs/probe")
        here = site.join("here")
        here.subscribe("jobs/1", 1)
        site.join("there", "remote").publish("jobs/1", b"x", 1)
        return summary([here.take()])

    both_give([("jobs/1", b"x", 1)], BRIDGE + "topic $share/pool/jobs/# in 1", dialogue)


@pytest.mark.parametrize("lines, qos", [
    ('topic a/# out "" ""', 0),
    ("topic a/# out 1 # a remark\nrestart_timeout 3 45 # slower\nbridge_insecure true", 1),
    ("topic a/# out 1\nrestart_timeout 0\nlistener {1} 127.0.0.1\ncleansession true", 1),
])
def test_bridge_lines_as_people_write_them(lines, qos):
    def dialogue(site):
        await_bridge(site)
        there = site.join("there", "remote")
        there.subscribe("a/#", 2)
        site.join("here", version=V311).publish("a/b", b"x", 2)
        return summary([there.take()])

    both_give([("a/b", b"x", qos)], BRIDGE + lines, dialogue)


def test_the_sys_topics_that_exporters_read():
    wanted = {"bytes/received", "bytes/sent", "messages/received", "messages/sent",
              "messages/stored", "publish/bytes/received", "publish/bytes/sent",
              "publish/messages/received", "publish/messages/sent", "clients/maximum",
              "clients/expired", "load/messages/received/1min", "load/messages/sent/5min",
              "load/publish/dropped/15min", "load/sockets/1min", "heap/current", "heap/maximum"}

    def dialogue(site):
        round_trip(site)
        client = site.join("exporter")
        client.subscribe("$SYS/broker/#")
        values = {}
        while not (wanted <= values.keys() and values["publish/bytes/received"]):
            message = client.take()
            topic = message.topic.removeprefix("$SYS/broker/")
            if topic in wanted:
                values[topic] = float(message.payload)
        return values["publish/bytes/received"], values["messages/received"] >= 4

    both_give((1, True), LISTENER + "sys_interval 1", dialogue)
