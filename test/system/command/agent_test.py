"""The packaged naru-agent against a real broker."""

import contextlib
import json
import os
import pathlib
import random
import re
import signal
import socket
import sqlite3
import subprocess
import time
import types

import pytest
from certificates import Authority, openssl
from cluster_actions import naru
from command_devices import await_command, command_events, report, send_command
from device_agent import Agent, unpack_agent
from http_api import with_api
from mobile_link import MobileLink
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, let_pass, wait_until
from raw_mqtt import V5, Kind
from small_disk import SmallDisk
from stepped_clock import SteppedClock
from stored_reports import stored_numbers

ROOT = pathlib.Path(__file__).resolve().parents[3]
FINAL = ("succeeded", "failed", "rejected")
STOPPED = {"condition": "speed = 0", "max_age_s": 600}


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    return unpack_agent(tmp_path_factory.mktemp("package"))


@pytest.fixture
def agent(program, tmp_path_factory):
    with contextlib.closing(Agent(program, tmp_path_factory.mktemp("agent"))) as made:
        yield made


def send(broker, name, payload=None, device="car", **more):
    body = {"name": name, "payload": payload, "expires_s": 900, **more}
    status, command = broker.api("POST", f"/v1/devices/{device}/commands", body)
    assert status == 201, command
    return f"/v1/devices/{device}/commands/{command['id']}"


def outcome(broker, path):
    wait_until(lambda: broker.get(path)["state"] in FINAL, 60, path)
    return broker.get(path)["state"], broker.get(path)["result"]


def test_status_and_output_become_the_reply(own_broker, agent):
    agent.start(own_broker.port)
    done = outcome(own_broker, send(own_broker, "note", "$(id)"))
    assert done == ("succeeded", {"exit": 0, "output": '"$(id)"\n'})
    state, result = outcome(own_broker, send(own_broker, "flood"))
    assert (state, result) == ("failed", {"exit": 3, "output": "y\n" * 1024, "truncated": True})
    for name in "unknown", "/bin/true", "../commands/note":
        assert outcome(own_broker, send(own_broker, name))[0] == "rejected"
    agent.start(own_broker.port, command_seconds=2)
    state, result = outcome(own_broker, send(own_broker, "tidy"))
    assert (state, result["error"]) == ("failed", "it was killed after 2 s")
    assert agent.runs()[-1] == "off"


def test_the_program_gets_numbers_with_their_digits(own_broker, agent):
    agent.start(own_broker.port)
    payload = '{"sum": 12345678901234567.89, "é": [0.10000000000000000001, 7, "1.0", {}, null]}'
    body = f'{{"id": "c", "name": "note", "expires_s": 900, "payload": {payload}}}'
    assert own_broker.api("POST", "/v1/devices/car/commands", body.encode())[0] == 201
    assert outcome(own_broker, "/v1/devices/car/commands/c")[1]["output"] == payload + "\n"


def test_a_command_gets_past_a_backlog_on_a_slow_link(own_broker, agent):
    agent.start(1)
    lines = [json.dumps({"n": n, "text": "x" * 8000}) for n in range(10)]
    assert agent.send("\n".join(lines)).returncode == 0
    with contextlib.closing(MobileLink(own_broker.port)) as link:
        link.rate = 10_000
        path = send(own_broker, "note")
        agent.start(link.port)
        assert outcome(own_broker, path)[0] == "succeeded"
        link.rate = None
        wait_until(lambda: set(stored_numbers(own_broker)) == set(range(10)), 30)


def test_a_command_behind_a_running_one_can_be_cancelled(own_broker, agent):
    agent.start(own_broker.port)
    first = send(own_broker, "wait")
    wait_until(lambda: own_broker.get(first)["state"] == "running", 30)
    assert own_broker.api("DELETE", send(own_broker, "note", 1))[0] == 200
    last = send(own_broker, "note", 2)
    (agent.directory / "go").touch()
    assert (outcome(own_broker, last)[0], agent.runs()) == ("succeeded", ["2"])


def test_a_busy_agent_is_not_reported_and_waking_it_ends_no_run(start_broker, agent):
    broker = start_broker(with_api())
    with contextlib.closing(MobileLink(broker.port)) as link:
        agent.start(link.port)
        wait_until(lambda: "INFO connected" in agent.log(), 30, "the connection")
        send_command(broker, "car", "first", name="wait")
        await_command(broker, "car", "first", "running")
        send_command(broker, "car", "second", name="note")
        send_command(broker, "other", "later", expires_s=5, if_offline="wait")
        await_command(broker, "other", "later", "expired")
        assert broker.get("/v1/devices/car/commands/second")["reason_code"] == "blocked"
        assert not any(each.get("undelivered") for each in command_events(broker))
        agent.process.send_signal(signal.SIGUSR1)
        wait_until(lambda: agent.log().count("INFO connected") == 2, 30, "the new connection")
        (agent.directory / "go").touch()
        for name in "first", "second":
            await_command(broker, "car", name, "succeeded")


def test_a_command_that_expires_in_a_stalled_link_does_not_run(own_broker, agent):
    with contextlib.closing(MobileLink(own_broker.port)) as link:
        agent.start(link.port)
        outcome(own_broker, send(own_broker, "note", 1))
        link.downlink.clear()
        late = send(own_broker, "note", 2, expires_s=2)
        wait_until(lambda: own_broker.get(late)["state"] == "expired", 30)
        link.downlink.set()
        outcome(own_broker, send(own_broker, "note", 3))
    assert agent.runs() == ["1", "3"]


def test_a_child_in_the_background_can_write(own_broker, agent):
    agent.start(own_broker.port)
    outcome(own_broker, send(own_broker, "pulse"))
    wait_until(lambda: agent.runs() == ["off"])


def test_an_interrupted_run_is_reported_and_not_repeated(own_broker, agent):
    agent.start(own_broker.port)
    path = send(own_broker, "hang")
    wait_until(agent.runs, 30)
    agent.start(own_broker.port)
    assert "interrupted" in outcome(own_broker, path)[1]["error"]
    outcome(own_broker, send(own_broker, "note", 1))
    assert agent.runs() == ["hang", "1"]


@pytest.fixture
def reboot_request(agent):
    """Installs the files of agent.md in the agent's directory, and returns the request's path."""
    page = (ROOT / "deploy/guide/agent.md").read_text()
    script, enable = re.search(r"(?s)```sh\n(cat > .*?)\n(systemctl .*?)\n```", page).groups()
    assert "RuntimeDirectory=naru-agent\n" in (ROOT / "deploy/agent/naru-agent.service").read_text()
    script = re.sub("/etc/systemd/system|/(etc|run)/naru-agent", str(agent.directory), script)
    subprocess.run(["sh", "-ec", script], check=True)
    assert (agent.directory / enable.split()[-1]).is_file()
    return agent.directory / "reboot"


def test_the_reboot_units_are_valid(agent, reboot_request):
    units = sorted(agent.directory.glob("naru-reboot.*"))
    words = ["systemd-analyze", "verify", *units]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert (done.returncode, "naru-reboot" in done.stderr) == (0, False), done.stderr
    assert f"PathExists={reboot_request}\n" in units[0].read_text()


def test_a_reboot_is_reported_after_the_boot_and_not_repeated(own_broker, agent, reboot_request):
    program = agent.directory / "commands/reboot"  # A busy machine must not end its wait.
    program.write_text(program.read_text().replace("seq 10", "seq 60"))
    service = (agent.directory / "naru-reboot.service").read_text()
    with contextlib.closing(MobileLink(own_broker.port)) as link:
        agent.start(link.port)
        path = send(own_broker, "reboot")
        wait_until(reboot_request.exists, 60, "the request")
        link.uplink.clear()
        subprocess.run(re.search("ExecStart=(.*)", service)[1].split(), check=True)
        wait_until(lambda: b"rebooting" in (agent.directory / "db-wal").read_bytes(), 60, "a reply")
        agent.take("{}")  # Its transaction follows that of the reply.
        agent.kill()
        link.cut()
    assert own_broker.get(path)["state"] not in FINAL
    agent.start(own_broker.port)
    result = {"exit": 0, "output": "rebooting in 15 seconds\n"}
    assert outcome(own_broker, path) == ("succeeded", result)
    outcome(own_broker, send(own_broker, "note", 1))
    assert "(reboot)" not in agent.log()
    assert not reboot_request.exists()


def test_a_reboot_that_nobody_takes_is_withdrawn(own_broker, agent, reboot_request):
    program = agent.directory / "commands/reboot"
    program.write_text(program.read_text().replace("seq 10", "seq 1"))
    agent.start(own_broker.port)
    state, result = outcome(own_broker, send(own_broker, "reboot"))
    assert (state, result["output"]) == ("failed", "naru-reboot.path has not taken the request\n")
    assert not reboot_request.exists()


def test_a_lost_store_repeats_no_run_and_blocks_no_command(own_broker, agent):
    agent.start(own_broker.port)
    path = send(own_broker, "hang")
    wait_until(lambda: agent.runs() and own_broker.get(path)["state"] == "running", 30)
    agent.start(own_broker.port, store="empty")
    assert "no record" in outcome(own_broker, path)[1]["error"]
    outcome(own_broker, send(own_broker, "note", 1))
    assert agent.runs() == ["hang", "1"]


@pytest.mark.parametrize(("has_ntp", "state"), [(False, "succeeded"), (True, "rejected")])
def test_only_a_synchronized_clock_expires_and_dates(own_broker, agent, has_ntp, state):
    SteppedClock(agent).set(86_400, has_ntp)
    agent.start(own_broker.port)
    # Its output stays open, so the agent needs no time.sleep(), which fails under libfaketime.
    assert outcome(own_broker, send(own_broker, "pulse"))[0] == state
    assert agent.send('{"n": 1}').returncode == 0
    [record] = wait_until(lambda: own_broker.records("telemetry"), 30)
    assert ("measured_at" in json.loads(record["payload"])) == has_ntp


def test_only_commands_signed_for_this_device_run(start_broker, agent, join):
    key, public = agent.directory / "key", agent.directory / "public"
    openssl("genpkey", "-algorithm", "ed25519", "-out", key)
    openssl("pkey", "-in", key, "-pubout", "-out", public)
    signer, plain = start_broker(f"command_signing_key {key}"), start_broker("commands false")
    signed = {}
    for device in "car", "van":
        client = join(signer, V5, device)
        client.subscribe(f"vehicles/{device}/commands/+", 1)
        send(signer, "note", 1, device, id="a")
        signed[device] = client.take().payload
    agent.start(plain.port, command_keys=["public"])
    sender, reader = join(plain), join(plain)
    reader.subscribe("vehicles/car/commands/a/reply", 0)
    expiry = {"message_expiry_interval": 900}
    for message, states in [
        (signed["van"], ["rejected"]),
        (signed["car"][:-104] + b"}", ["rejected"]),
        (signed["car"][:-1] + b',"name":"hang"}', ["rejected"]),
        (signed["car"], ["running", "succeeded"]),
        (signed["car"], ["succeeded"]),
    ]:
        sender.publish("vehicles/car/commands/a", message, 1, properties=expiry)
        replies = [json.loads(reader.await_kind(Kind.PUBLISH).payload) for _ in states]
        assert [each["state"] for each in replies] == states
    assert agent.runs() == ["1"]


def test_rejected_readings_stay_within_the_limit(start_broker, agent):
    acl = agent.directory / "acl"
    acl.write_text("topic read #\n")
    broker = start_broker(f"acl_file {acl}")
    agent.start(broker.port, readings_bytes=500)
    assert os.stat(agent.directory / "in").st_mode & 0o777 == 0o660
    sent = agent.send("7\n" + "x" * 70_000 + "\n" + "".join(f'{{"n":{n}}}\n' for n in range(4)))
    assert sent.returncode == 1
    assert [line.split()[2] for line in sent.stderr.splitlines()] == ["1:", "2:", "6:"]
    wait_until(lambda: "0x87" in agent.log(), 30)
    acl.write_text("topic readwrite #\n")
    naru(broker, "config", "reload")
    wait_until(lambda: stored_numbers(broker) == [0, 1, 2], 30)


def test_a_backlog_satisfies_no_guard(start_broker, agent):
    broker = start_broker("", DEFAULT_SECTIONS + STATE_RULE)
    agent.start(broker.port, ca_file=str(Authority(agent.directory).crt))  # It has no TLS.
    agent.send('{"speed": 0}')
    let_pass(1)
    agent.start(broker.port)
    wait_until(lambda: broker.api("GET", "/v1/devices/car/state")[0] == 200, 30)
    guard = {"condition": "speed = 0", "max_age_s": 600}
    assert outcome(broker, send(broker, "note", guard=guard))[0] == "rejected"


def test_a_guard_sees_the_whole_backlog(start_broker, agent):
    broker = start_broker("", DEFAULT_SECTIONS + STATE_RULE)
    report(broker, "car", speed=0)
    agent.start(1)
    agent.send("".join(f'{{"n": {n}}}\n' for n in range(60)) + '{"speed": 80}')
    let_pass(1)
    path = send(broker, "note", guard={"condition": "speed = 0", "max_age_s": 600})
    agent.start(broker.port)
    assert (outcome(broker, path)[0], agent.runs()) == ("rejected", [])


def test_a_guard_sees_a_reading_that_was_taken_just_before_the_command(start_broker, agent):
    broker = start_broker("", DEFAULT_SECTIONS + STATE_RULE)
    agent.start(broker.port)
    for _ in range(3):
        report(broker, "car", speed=0)
        agent.take('{"speed": 80}')
        path = send(broker, "note", guard={"condition": "speed = 0", "max_age_s": 600})
        assert (outcome(broker, path)[0], agent.runs()) == ("rejected", [])


def test_a_steady_flow_of_readings_holds_up_no_guarded_command(start_broker, agent):
    broker = start_broker("", DEFAULT_SECTIONS + STATE_RULE)
    report(broker, "car", speed=0)
    agent.start(broker.port)
    send(broker, "note", guard={"condition": "speed = 0", "max_age_s": 600})
    wait_until(lambda: agent.take('{"n": 1}') or agent.runs(), 60, "the run")


def test_a_failed_measurement_is_refused(own_broker, agent):
    agent.start(own_broker.port)
    sent = agent.send('{"celsius": NaN}')
    assert sent.returncode == 1 and "NaN is not valid JSON" in sent.stderr


@pytest.mark.parametrize("script", ["#!/bin/sh\r\ntrue\r\n", "true\n"])
def test_a_script_that_cannot_start_is_explained(own_broker, agent, script):
    (agent.directory / "commands" / "note").write_text(script)
    agent.start(own_broker.port)
    state, result = outcome(own_broker, send(own_broker, "note"))
    assert state == "failed" and "#!/bin/sh" in result["error"]


def test_the_next_broker_is_tried_with_a_certificate(start_broker, own_broker, agent):
    ca = Authority(agent.directory)
    certificate, key = ca.issue("broker", "localhost")
    tls = f"cafile {ca.crt}\ncertfile {certificate}\nkeyfile {key}"
    broker = start_broker(f"listener auto 127.0.0.1\n{tls}\nrequire_certificate true")
    files = map(str, (ca.crt, *ca.issue("car", "car")))
    settings = dict(zip(("ca_file", "cert_file", "key_file"), files, strict=True))
    agent.start(0, brokers=[f"localhost:{each.port}" for each in (own_broker, broker)], **settings)
    assert outcome(broker, send(broker, "note"))[0] == "succeeded"


def test_tls_is_resumed_until_the_certificate_is_renewed(start_broker, agent):
    ca = Authority(agent.directory)
    certificate, key = ca.issue("broker", "localhost")
    tls = f"cafile {ca.crt}\ncertfile {certificate}\nkeyfile {key}\nrequire_certificate true"
    broker = start_broker(f"listener auto 127.0.0.1\n{tls}\nuse_identity_as_username true")
    files = map(str, (ca.crt, *ca.issue("car", "car")))
    settings = dict(zip(("ca_file", "cert_file", "key_file"), files, strict=True))

    def bytes_of_connection(number):
        before = link.bytes
        link.cut()
        wait_until(lambda: agent.log().count("INFO connected") == number, 60, "the connection")
        return link.bytes - before

    with contextlib.closing(MobileLink(broker.port)) as link:
        agent.start(link.port, **settings)
        wait_until(lambda: "INFO connected" in agent.log(), 30, "the first connection")
        resumed = bytes_of_connection(2)
        ca.issue("car", "car")
        assert resumed < bytes_of_connection(3) - 300


@pytest.mark.parametrize(
    "wrong", [{"keep_alive_seconds": 65536},
              {"pasword": "a"}, {"brokers": "a:1"}, {"device": ""}, {"command_seconds": True},
              {"brokers": ["mqtt://localhost:1"]}, {"ca_file": "missing"}]
)
def test_a_wrong_setting_is_named(agent, wrong):
    agent.start(1, **wrong)
    assert agent.process.wait(30) == 1 and next(iter(wrong)) in agent.log()


@pytest.mark.timeout(600)
@pytest.mark.parametrize("kills", [10, pytest.param(100, marks=pytest.mark.long)])
def test_kills_repeat_no_command_and_lose_no_reading(own_broker, agent, kills):
    choices, paths = random.Random(kills), []
    for _ in range(kills):
        agent.start(own_broker.port)
        with socket.socket(socket.AF_UNIX) as sensor:
            sensor.connect(str(agent.directory / "in"))
            for number in range(len(paths), len(paths) + 3):
                paths.append(send(own_broker, "note", number))
                sensor.sendall(b'{"n": %d}\n' % number)
                assert sensor.recv(100) == b"ok\n"
        let_pass(choices.uniform(0, 0.15))
    agent.start(own_broker.port)
    states = [outcome(own_broker, path)[0] for path in paths]
    assert "rejected" not in states and states.count("failed") <= kills
    assert len(agent.runs()) == len(set(agent.runs()))
    assert {str(n) for n, state in enumerate(states) if state == "succeeded"} <= set(agent.runs())
    wait_until(lambda: set(stored_numbers(own_broker)) == set(range(len(paths))), 60)


@pytest.fixture
def centre(start_broker):
    return start_broker("", DEFAULT_SECTIONS + STATE_RULE)


@pytest.fixture
def pi(centre, servers):
    lines = "remote_clientid car\ntopic vehicles/car/commands/+ in 1\ntopic vehicles/car/# out 1"
    servers.append(made := Server("", f"connection up\naddress 127.0.0.1:{centre.port}\n{lines}"))
    return made.start()


def test_a_command_that_is_cancelled_in_the_hop_after_a_pi_does_not_run(centre, pi, agent):
    with contextlib.closing(MobileLink(pi.port)) as link:
        agent.start(link.port)
        outcome(centre, send(centre, "note", 1))
        link.downlink.clear()
        late = send(centre, "note", 2)
        let_pass(2)
        centre.api("DELETE", late)
        let_pass(6)
        link.downlink.set()
        outcome(centre, send(centre, "note", 3))
    assert agent.runs() == ["1", "3"]


def test_a_guard_sees_a_reading_of_a_stall_in_its_confirmation(centre, agent):
    report(centre, "car", speed=0)
    with contextlib.closing(MobileLink(centre.port)) as link:
        agent.start(link.port)
        outcome(centre, send(centre, "note", 1))
        let_pass(0.5)
        link.uplink.clear()
        path = send(centre, "note", 2, guard=STOPPED)
        let_pass(0.5)
        agent.take('{"speed": 80}')
        let_pass(2.5)
        link.uplink.set()
        assert (outcome(centre, path)[0], agent.runs()) == ("rejected", ["1"])


def test_a_reading_that_has_stalled_in_the_link_satisfies_no_guard(centre, agent):
    with contextlib.closing(MobileLink(centre.port)) as link:
        agent.start(link.port)
        outcome(centre, send(centre, "note"))
        link.uplink.clear()
        agent.take('{"speed": 0}')
        let_pass(3)
        link.uplink.set()
        wait_until(lambda: centre.records("telemetry"), 30)
        assert outcome(centre, send(centre, "note", guard=STOPPED))[0] == "rejected"


def test_an_undated_reading_of_an_earlier_boot_replaces_no_newer_one(start_broker, agent):
    broker = start_broker("", f"{DEFAULT_SECTIONS}{STATE_RULE}\ntime measured_at")
    agent.start(1)
    agent.take('{"n": 1}')
    agent.take(json.dumps({"n": 2, "measured_at": time.time_ns() // 1_000_000}))
    agent.kill()
    with contextlib.closing(sqlite3.connect(agent.directory / "db")) as db, db:
        db.execute("UPDATE outbox SET boot_id = 'earlier', time_ms = NULL WHERE number = 1")
    agent.start(broker.port)
    wait_until(lambda: stored_numbers(broker) == [1, 2], 30)
    assert broker.get("/v1/devices/car/state")["reported"]["n"] == 2


def test_a_message_beyond_the_packet_size_blocks_nothing_but_guards(start_broker, agent):
    broker = start_broker("max_packet_size 2000", DEFAULT_SECTIONS + STATE_RULE)
    report(broker, "car", speed=0)
    agent.start(broker.port)
    agent.take(json.dumps({"speed": 80, "text": "x" * 3000}))
    wait_until(lambda: "too large" in agent.log(), 30)
    assert outcome(broker, send(broker, "flood")) == ("failed", {"truncated": True})
    assert outcome(broker, send(broker, "note", guard=STOPPED))[0] == "rejected"


def test_a_reading_can_take_longer_than_the_keep_alive(start_broker, agent):
    broker = start_broker("max_keepalive 2")
    with contextlib.closing(MobileLink(broker.port, 10_000)) as link:
        agent.start(link.port)
        agent.take(json.dumps({"n": 1, "text": "x" * 60_000}))
        agent.take('{"n": 2}')
        wait_until(lambda: 2 in stored_numbers(broker), 60)


@pytest.mark.parametrize("has_ntp", [False, True])
def test_a_third_boot_keeps_an_undated_reading_before_a_dated_one(start_broker, agent, has_ntp):
    broker = start_broker("", f"{DEFAULT_SECTIONS}{STATE_RULE}\ntime measured_at")
    long_ago = 1_500_000_000_000
    SteppedClock(agent)
    agent.start(broker.port)
    agent.kill()
    dated = json.dumps({"n": 2} if has_ntp else {"n": 2, "measured_at": long_ago})
    rows = [('{"n": 1}', "first", None), (dated, "second", long_ago if has_ntp else None)]
    with contextlib.closing(sqlite3.connect(agent.directory / "db")) as db, db:
        db.executemany("INSERT INTO outbox VALUES (NULL, NULL, ?, ?, 60000, ?)", rows)
    agent.start(broker.port)
    wait_until(lambda: stored_numbers(broker) == [1, 2], 30)
    assert broker.get("/v1/devices/car/state")["reported"]["n"] == 2


def test_a_guarded_command_crosses_a_slow_link_while_readings_flow(centre, agent):
    report(centre, "car", speed=0)
    with contextlib.closing(MobileLink(centre.port)) as link:
        agent.start(link.port)
        agent.take('{"n": 0}')
        wait_until(lambda: stored_numbers(centre), 30)
        link.delay = 1.1
        send(centre, "note", guard=STOPPED)
        wait_until(lambda: agent.take('{"n": 1}') or let_pass(0.4) or agent.runs(), 30, "the run")


@pytest.mark.parametrize("more", ["NaN", "1" * 500], ids=["invalid", "queue full"])
def test_a_refused_reading_fails_guards(centre, agent, more):
    report(centre, "car", speed=0)
    agent.start(1, readings_bytes=500)
    assert agent.send(f'{{"speed": 80, "more": {more}}}\n' * 3).returncode == 1
    agent.start(centre.port)
    assert outcome(centre, send(centre, "note", guard=STOPPED))[0] == "rejected"
    assert centre.counter("unmerged_reports") == 1


@pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file system")
def test_a_full_disk_stops_neither_the_backlog_nor_commands(own_broker, agent):
    (card := agent.directory / "card").mkdir()
    with contextlib.closing(SmallDisk(types.SimpleNamespace(data=card))) as disk:
        agent.start(1, store="card/db")
        agent.take('{"n": 0}')
        disk.fill(100)
        lines = [json.dumps({"n": n, "text": "x" * 8000}) for n in range(1, 150)]
        refused = agent.send("\n".join(lines)).stderr.count("is full")
        assert refused > 0
        agent.start(own_broker.port, store="card/db")
        assert outcome(own_broker, send(own_broker, "note"))[0] == "succeeded"
        wait_until(lambda: set(stored_numbers(own_broker)) == set(range(150 - refused)), 60)
        agent.take('{"n": 150}')
