"""Commands, state and rejections between a centre and the Pi of pi-in-a-car.md."""

import contextlib
import json
import re
import shutil
import time

import pytest
from cluster_actions import await_problem, naru
from command_devices import await_command, reply, report, send_command, take_commands
from mobile_link import MobileLink
from mosquitto_server import free_port
from narud_server import DEFAULT_SECTIONS, ROOT, STATE_RULE, Server, let_pass, wait_until
from raw_mqtt import V5, Kind, Will, keep, let_quiet
from small_disk import SmallDisk
from stepped_clock import SteppedClock, cut_power
from stored_reports import send_reports, stored_numbers

PAGE = (ROOT / "deploy/guide/pi-in-a-car.md").read_text()
ACL = re.search(r"```acl\n(.*?)```", PAGE, re.DOTALL)[1]
LINES = re.search(r"remote_clientid.*?(?=```)", PAGE, re.DOTALL)[0]
STOPPED = {"condition": "speed = 0", "max_age_s": 600}
DEVICES = pytest.mark.parametrize("device", ["car1", "car1-door"])


@pytest.fixture
def centre(start_broker, tmp_path):
    (tmp_path / "acl").write_text(ACL)
    return start_broker(f"acl_file {tmp_path}/acl", DEFAULT_SECTIONS + STATE_RULE)


@pytest.fixture
def link(centre):
    with contextlib.closing(MobileLink(centre.port)) as made:
        yield made


@pytest.fixture
def start_pi(start_broker, servers):
    """A Pi is never a cluster. start_broker() closes it."""

    def start(port, lines=LINES, settings=""):
        section = f"connection centre\naddress 127.0.0.1:{port}\nrestart_timeout 1\n{lines}"
        servers.append(pi := Server(settings, section))
        pi.start()
        wait_until(lambda: pi.status()["bridges"][0]["connected"], 30, "the bridge")
        return pi

    return start


@pytest.fixture
def pi(start_pi, link):
    return start_pi(link.port)


@DEVICES
@pytest.mark.parametrize("session", [{}, keep(V5, receive_maximum=1)], ids=["clean", "persistent"])
def test_delivered_means_that_the_program_has_it(centre, pi, join, device, session):
    names = [f"c{number:02}" for number in range(25)]
    for name in names:
        send_command(centre, device, name)
    program = take_commands(join(pi, V5, device, **session))
    first = program.await_kind(Kind.PUBLISH)
    assert first.qos == 1
    await_command(centre, device, names[0], "sent")
    centre.api("DELETE", f"/v1/devices/{device}/commands/{names[1]}")
    program.acknowledge(first)
    await_command(centre, device, names[0], "delivered")
    assert [json.loads(program.take().payload)["id"] for _ in names[2:]] == names[2:]
    reply(program, first, "succeeded")
    await_command(centre, device, names[0], "succeeded")


@DEVICES
@pytest.mark.parametrize("fault", ["stall", "reboot"])
def test_a_withdrawn_command_is_not_handed_over(centre, link, pi, join, device, fault):
    report(centre, device, speed=0)
    program = take_commands(join(pi, V5, device, **keep(V5)))
    wait_until(lambda: centre.get(f"/v1/devices/{device}")["connected"])
    if fault == "stall":
        link.downlink.clear()
    send_command(centre, device, "guarded", guard=STOPPED)
    send_command(centre, device, "superseded", group="doors")
    await_command(centre, device, "superseded", "sent")
    if fault == "reboot":
        program.await_kind(Kind.PUBLISH)
        pi.kill9()
    report(centre, device, speed=50)
    send_command(centre, device, "last", group="doors")
    link.downlink.set()
    if fault == "reboot":
        program = join(pi.start(), V5, device, **keep(V5))
    assert program.take().topic.endswith("/last")
    await_command(centre, device, "guarded", "rejected")


def test_without_commands_any_subscriber_gets_them(centre, start_pi, join):
    pi = start_pi(centre.port, settings="commands false")
    logger = join(pi)
    logger.subscribe("#", 0)
    send_command(centre, "car1", "c")
    await_command(centre, "car1", "c", "sent")
    assert not let_quiet(logger)
    program = join(pi)
    program.subscribe("vehicles/car1/commands/+", 0)
    reply(program, program.take(), "succeeded")
    await_command(centre, "car1", "c", "succeeded")


def test_a_logger_does_not_use_up_the_command_of_an_offline_program(centre, start_pi, join):
    renaming = LINES.replace("vehicles/+/commands/+ in 1", "commands/+ in 1 local/ vehicles/car1/")
    pi = start_pi(centre.port, renaming, "shards 2")
    for name, subscription in ("lock", "local/commands/+"), ("old-logger", "#"):
        offline = join(pi, V5, name, **keep(V5))
        offline.subscribe(subscription, 1)
        offline.disconnect()
        wait_until(lambda name=name: pi.is_disconnected(name))
    logger = join(pi)
    logger.subscribe("local/#", 1)
    send_command(centre, "car1", "c")
    await_command(centre, "car1", "c", "sent")
    let_pass(1)
    assert not let_quiet(logger)
    for client in join(pi, V5, "lock", **keep(V5)), logger:
        assert client.take().topic == "local/commands/c"
    await_command(centre, "car1", "c", "delivered")


@DEVICES
def test_the_centre_keeps_the_state(centre, pi, join, device):
    centre.api("PATCH", f"/v1/devices/{device}/state", {"desired": {"heat": 21}})
    program = join(pi, V5, device)
    program.subscribe(f"$state/{device}/delta", 1)
    assert json.loads(program.take().payload)["delta"] == {"heat": 21}
    program.publish(f"$state/{device}/update", b'{"reported": {"heat": 21}}', 1)
    wait_until(lambda: centre.get(f"/v1/devices/{device}/state")["delta"] == {})
    assert pi.get(f"/v1/devices/{device}/state")["reported"] == {}


def test_a_pi_that_only_receives_deltas_keeps_its_state(centre, start_pi, join):
    pi = start_pi(centre.port, LINES.replace("$state/+/# both", "$state/car1/delta in"))
    drive(pi, join, 5, "$state/car1/update")
    assert pi.get("/v1/devices/car1/state")["reported"] == {"speed": 5}


def test_a_command_and_its_reply_overtake_a_backlog(centre, link, pi, join):
    link.rate = 10_000
    program = take_commands(join(pi, V5, "car1"))
    send_reports(pi, range(2000), 1000, topic="vehicles/car1/telemetry")
    send_command(centre, "car1", "c")
    reply(program, program.take(30), "succeeded")
    await_command(centre, "car1", "c", "succeeded")
    assert len(stored_numbers(centre)) < 1000
    link.rate = None
    wait_until(lambda: centre.counter("publishes_in") > 2000, 60)
    wait_until(lambda: stored_numbers(centre) == list(range(2000)), 60)


@pytest.mark.parametrize(("speed", "state"), [(80, "rejected"), (None, "delivered")])
def test_a_guard_sees_the_whole_backlog(centre, link, pi, join, speed, state):
    report(centre, "car1", speed=0)
    program = take_commands(join(pi, V5, "car1"))
    link.uplink.clear()
    send_reports(pi, range(60), 1000, topic="vehicles/car1/telemetry")
    if speed:
        join(pi).publish("vehicles/car1/telemetry", json.dumps({"speed": speed}), 1)
    let_pass(2)
    send_command(centre, "car1", "c", guard=STOPPED)
    link.rate = 20_000
    link.uplink.set()
    if not speed:
        program.take(60)
        assert len(centre.records("telemetry")) >= 60
    await_command(centre, "car1", "c", state)


def drive(pi, join, speed, topic="vehicles/car1/telemetry"):
    values = {"reported": {"speed": speed}} if "$" in topic else {"speed": speed}
    join(pi, V5, "car1").publish(topic, json.dumps(values), 1)


def await_speeds(centre, count):
    """Returns the history and the state, once the stream has this many records."""
    wait_until(lambda: len(centre.records("telemetry")) >= count, 30, "the reports")
    points = centre.get("/v1/devices/car1/history?signals=speed")["signals"]["speed"]
    return points, centre.get("/v1/devices/car1/state")["reported"]["speed"]


def test_reports_keep_their_times_in_a_stalled_link(centre, link, pi, join):
    link.uplink.clear()
    drive(pi, join, 5, "$state/car1/update")
    for speed in 50, 0:
        drive(pi, join, speed)
        let_pass(2)
    link.uplink.set()
    [(first, _), (second, _)], speed = await_speeds(centre, 2)
    assert (second - first > 1000, speed) == (True, 0)
    send_command(centre, "car1", "c", guard=STOPPED)
    await_command(centre, "car1", "c", "rejected")


@pytest.mark.unsanitized
@pytest.mark.parametrize("step", [-1800, 28_800])
@pytest.mark.parametrize("reboots", [False, True])
def test_the_pis_wall_clock_does_not_reorder_reports(centre, link, pi, join, step, reboots):
    drive(pi, join, 1)
    await_speeds(centre, 1)
    wait_until(lambda: pi.session("local.car1")["queued"] == 0)
    link.uplink.clear()
    clock = SteppedClock(pi)
    drive(pi.restart(), join, 2)
    if reboots:
        pi.kill9()
    clock.set(step)
    drive(pi.start() if reboots else pi, join, 3)
    let_pass(2)
    link.uplink.set()
    points, speed = await_speeds(centre, 3)
    assert (points[0][1], points[-1][1], speed) == (1, 3, 3)
    assert all(abs(time.time() - at / 1000) < 900 for at, _ in points)


@pytest.mark.unsanitized
@pytest.mark.parametrize("reboots", [False, True])
def test_a_queued_report_stays_before_one_of_the_downtime(centre, link, pi, join, reboots):
    SteppedClock(pi)  # It is not synchronized.
    link.uplink.clear()
    drive(pi.restart(), join, 1)
    pi.kill9()
    let_pass(2)
    measured_at = time.monotonic()
    let_pass(2)
    if reboots:
        (pi.data / "boot").write_text("earlier 0\n")
    sensor = join(pi.start())
    age = [("user_property", ("naru-age", str(int((time.monotonic() - measured_at) * 1000))))]
    sensor.publish("vehicles/car1/telemetry", b'{"speed": 2}', 1, False, age)
    link.uplink.set()
    points, speed = await_speeds(centre, 2)
    assert (points[-1][1], speed) == (2, 2)


@pytest.mark.parametrize("kind", ["live", "will", "delayed"])
def test_only_a_live_report_satisfies_a_guard(centre, pi, join, kind):
    topic, stopped = "vehicles/car1/telemetry", b'{"speed": 0}'
    take_commands(join(pi, V5, "car1"))

    def is_passed():
        count = len(centre.records("telemetry"))
        if kind == "will":
            join(pi, will=Will(topic, stopped, 1)).close()
        else:
            join(pi).publish(f"$delayed/1/{topic}" if kind == "delayed" else topic, stopped, 1)
        await_speeds(centre, count + 1)
        path = f"/v1/devices/car1/commands/c{count}"
        send_command(centre, "car1", f"c{count}", guard=STOPPED)
        wait_until(lambda: centre.get(path)["state"] != "queued")
        return centre.get(path)["state"] != "rejected"

    # On a busy machine, a live report can wait for more than a second.
    assert wait_until(is_passed, 60) if kind == "live" else not is_passed()


@pytest.mark.parametrize("qos", [0, 1])
def test_a_retained_report_is_one_report(centre, pi, join, qos):
    reader = join(centre, username="car1")
    reader.subscribe("vehicles/car1/telemetry", 1)
    join(pi).publish("vehicles/car1/telemetry", b'{"speed": 1}', qos, True)
    reader.take()
    wait_until(lambda: pi.session("local.car1")["queued"] == 0)
    pi.restart()
    reader.take()
    drive(pi, join, 2)
    assert [value for _, value in await_speeds(centre, 2)[0]] == [1, 2]


def test_a_device_is_attached_once_the_acl_allows_it(centre, pi, join, tmp_path):
    program = take_commands(join(pi, V5, "car1-cam"))
    wait_until(lambda: "$gateway/car1-cam/attach" in centre.log())
    send_command(centre, "car1-cam", "c")
    for line in "write $gateway/car1-cam/#", "read vehicles/car1-cam/#":
        assert centre.get("/v1/devices/car1-cam/commands/c")["state"] == "queued"
        with (tmp_path / "acl").open("a") as acl:
            acl.write(f"pattern {line}\n")
        naru(centre, "config", "reload")
    assert program.take().topic.endswith("/c")


@pytest.mark.parametrize("qos", [1, 2])
def test_a_rejected_report_can_be_redriven(centre, start_pi, join, tmp_path, qos):
    pi = start_pi(centre.port, LINES.replace("telemetry out 1", "telemetry out 2"))
    join(pi, V5, "sensor").publish("vehicles/van/telemetry", b'{"n": 7}', qos)
    [letter] = wait_until(lambda: pi.records("dead-letter"))
    assert letter["key"] == "sensor" and "vehicles/van/telemetry" in pi.log()
    assert "bridge centre could not pass on" in str(pi.status()["warnings"])
    (tmp_path / "acl").write_text(f"{ACL}pattern write vehicles/van/#\n")
    naru(centre, "config", "reload")
    let_pass(2)
    join(pi.restart()).publish("vehicles/van/telemetry", b'{"n": 8}', 1)
    naru(pi, "stream", "redrive")
    wait_until(lambda: set(stored_numbers(centre)) == {7, 8}, 30)
    assert centre.get("/v1/devices/van/state")["reported"] == {"n": 8}


def test_a_rejected_report_does_not_block_a_pi_that_is_short_of_space(centre, link, servers, join):
    section = f"connection centre\naddress 127.0.0.1:{link.port}\nrestart_timeout 1\n{LINES}"
    servers.append(pi := Server("write_buffer 2M", section))
    with contextlib.closing(SmallDisk(pi)) as disk, contextlib.closing(pi):
        link.uplink.clear()
        pi.start()
        send_reports(pi, range(100), topic="vehicles/van/telemetry")
        send_reports(pi, [100], topic="vehicles/car1/telemetry")
        disk.fill(83)
        await_problem(pi, "disk")
        link.uplink.set()
        wait_until(lambda: stored_numbers(centre) == [100], 60)
        wait_until(lambda: set(stored_numbers(pi, "dead-letter")) == set(range(100)), 30)


def test_copies_of_one_card_are_no_loop(own_broker, start_pi, join):
    first, copy = (start_pi(own_broker.port, f"clientid {n}\ntopic news both 1") for n in "ab")
    first.terminate()
    copy.terminate()
    shutil.rmtree(copy.data)
    shutil.copytree(first.data, copy.data)
    reader = join(copy.start())
    reader.subscribe("news", 1)
    join(first.start()).publish("news", b"hello", 1)
    assert reader.take().payload == b"hello"


def test_commands_keep_their_order_over_a_reconnect(centre, pi, join):
    send_command(centre, "car1", "on")
    await_command(centre, "car1", "on", "sent")
    wait_until(lambda: centre.session("car1")["queued"] == 0)
    pi.kill9()
    send_command(centre, "car1", "off")
    program = take_commands(join(pi.start(), V5, "car1"))
    assert [json.loads(program.take().payload)["id"] for _ in range(2)] == ["on", "off"]


def test_a_guard_sees_a_report_of_a_stall_in_its_confirmation(centre, link, pi, join):
    report(centre, "car1", speed=0)
    program = take_commands(join(pi, V5, "car1"))
    let_pass(1.5)  # A new connection counts as a backlog.
    link.uplink.clear()
    send_command(centre, "car1", "c", guard=STOPPED)
    let_pass(0.5)
    # The padding makes the report arrive after the guard's check.
    program.publish("vehicles/car1/telemetry", b'{"speed": 80}' + b" " * 3000, 1)
    let_pass(2.5)
    link.rate = 10_000
    link.uplink.set()
    await_command(centre, "car1", "c", "rejected")


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_a_report_that_is_too_large_to_send_fails_guards(centre, start_pi, join, qos):
    lines = LINES.replace("telemetry out 1", "telemetry out 2")
    pi = start_pi(centre.port, f"{lines}bridge_max_packet_size 1000")
    report(centre, "car1", speed=0)
    join(pi).publish("vehicles/car1/telemetry", b'{"speed": 80}' + b" " * 2000, qos)
    wait_until(lambda: centre.counter("unmerged_reports") == 1)
    wait_until(lambda: len(pi.records("dead-letter")) == min(qos, 1))
    send_command(centre, "car1", "c", guard=STOPPED)
    await_command(centre, "car1", "c", "rejected")


@pytest.mark.unsanitized
def test_two_runs_with_the_same_wall_times_keep_their_reports_apart(centre, link, pi, join):
    link.uplink.clear()
    clock, began_at = SteppedClock(pi), time.monotonic()
    for speeds in (1, 2), (3, 4):
        pi.terminate()
        clock.set(round(began_at - time.monotonic()))
        pi.start()
        for speed in speeds:
            drive(pi, join, speed)
            let_pass(2)
    pi.restart()
    link.uplink.set()
    times = {speed: at for at, speed in await_speeds(centre, 4)[0]}
    assert all(times[speed + 1] - times[speed] > 1000 for speed in (1, 2, 3))


def test_a_slow_connect_changes_no_time(centre, link, pi, join):
    link.uplink.clear()
    pi.restart()
    for speed in 50, 0:
        drive(pi, join, speed)
        let_pass(2)
    link.uplink.set()
    [(first, _), (second, _)], _ = await_speeds(centre, 2)
    assert second - first > 1000


def test_a_waiting_guard_holds_up_no_other_command(centre, link, pi, join):
    report(centre, "car1", speed=0)
    program = take_commands(join(pi, V5, "car1"))
    link.rate = 5000
    send_reports(pi, range(1000), 1000, topic="vehicles/car1/telemetry")
    let_pass(2)
    send_command(centre, "car1", "guarded", guard={**STOPPED, "wait": True})
    await_command(centre, "car1", "guarded", "sent")
    send_command(centre, "car1", "plain")
    assert program.take(30).topic.endswith("/plain")
    link.rate = None
    assert program.take(60).topic.endswith("/guarded")


def test_a_flow_of_aged_reports_holds_up_no_guard(centre, pi, join):
    report(centre, "car1", speed=0)
    program, hub = take_commands(join(pi, V5, "car1")), join(pi)
    age = [("user_property", ("naru-age", "1500"))]

    def has_command():
        hub.publish("vehicles/car1/telemetry", b'{"tyre": 2}', 1, False, age)
        return let_quiet(program)

    assert not has_command()
    send_command(centre, "car1", "c", guard=STOPPED)
    wait_until(has_command, 30)


@DEVICES
def test_a_large_command_is_downloaded_once_and_blocks_no_other(centre, link, pi, join, device):
    small = take_commands(join(pi, V5, device, properties={"maximum_packet_size": 1024}))
    let_pass(2)  # Each attach brings the pending commands.
    send_command(centre, device, "large", payload="x" * 50_000)
    send_command(centre, device, "next")
    assert small.take(30).topic.endswith("/next")
    assert link.bytes < 150_000
    await_command(centre, device, "next", "delivered")
    program = take_commands(join(pi, V5, device))
    assert json.loads(program.take().payload)["payload"] == "x" * 50_000


def test_a_device_returns_after_its_erasure(centre, pi, join):
    program = take_commands(join(pi, V5, "car1-door"))
    send_command(centre, "car1-door", "before")
    program.take()
    let_pass(1.5)
    naru(centre, "devices", "erase", "car1-door", "--all", "--yes")
    send_command(centre, "car1-door", "after")
    assert program.take().topic.endswith("/after")


def test_progress_does_not_overtake_a_backlog(centre, link, pi, join):
    program = take_commands(join(pi, V5, "car1"))
    send_command(centre, "car1", "c")
    topic = f"{program.take().topic}/reply"
    link.rate = 5000
    send_reports(pi, range(1000), 1000, topic="vehicles/car1/telemetry")
    program.publish(topic, b'{"state": "running", "result": 10}', 1)
    assert await_command(centre, "car1", "c", "running").get("result") is None
    link.rate = None
    wait_until(lambda: centre.get("/v1/devices/car1/commands/c").get("result") == 10, 60)


@DEVICES
@pytest.mark.parametrize("reboots", [False, True])
def test_a_program_that_returns_gets_only_the_current_delta(centre, pi, join, device, reboots):
    program = join(pi, V5, device, **keep(V5))
    program.subscribe(f"$state/{device}/delta", 1)
    program.disconnect()
    for heat in 30, 21:
        centre.api("PATCH", f"/v1/devices/{device}/state", {"desired": {"heat": heat}})
    let_pass(1)
    program = join(pi.restart() if reboots else pi, V5, device, **keep(V5))
    assert json.loads(program.take().payload)["delta"] == {"heat": 21}


@pytest.mark.unsanitized
def test_a_clock_that_is_set_back_dates_no_report_late(centre, link, pi, join):
    link.uplink.clear()
    clock = SteppedClock(pi)
    drive(pi.restart(), join, 1)
    let_pass(1.5)
    clock.set(-2)
    drive(pi, join, 2)
    let_pass(1)
    link.uplink.set()
    times = {speed: at for at, speed in await_speeds(centre, 2)[0]}
    assert times[2] - times[1] > 1000


@pytest.mark.unsanitized
def test_the_centre_dates_the_boots_of_a_pi_without_ntp(start_broker, start_pi, join, tmp_path):
    (tmp_path / "acl").write_text(ACL)
    settings = f"acl_file {tmp_path}/acl\nlistener {free_port()} 127.0.0.1"
    centre = start_broker(settings, DEFAULT_SECTIONS + STATE_RULE)
    pi = start_pi(centre.port)
    SteppedClock(pi)
    centre.terminate()
    for speed in 1, 2:  # The second boot has no coverage.
        drive(pi, join, speed)
        cut_power(pi)
        if speed == 2:
            SteppedClock(centre).set(3000 * 86_400)  # Longer than the uptime of this machine.
            reader = join(centre.start(), username="car1")
            reader.subscribe("vehicles/car1/telemetry", 1)
        pi.start()
    dated, undated = (str(reader.take(30).properties) for _ in range(2))
    assert abs(int(re.search(r"naru-time\D+(\d+)", dated)[1]) / 1000 - time.time()) < 900
    assert "naru-undated" in undated and "naru-undated" not in dated
    await_speeds(centre, 2)
    assert "older than their times" in centre.get("/v1/devices/car1/history")["warnings"][0]


@pytest.mark.parametrize(
    ("limit", "speed_place", "numbers"),
    [
        ("message_size_limit 100", 2, [0, 1, 2, 3]),
        ("max_queued_messages 2", 4, [0, 1]),
        ("max_queued_messages 2\nqueue_drop oldest", 0, [2, 3]),
        ("", 2, [0, 1, 2, 3]),  # It expires.
    ],
)
def test_a_report_that_the_pi_drops_fails_guards(
    centre, link, start_pi, join, limit, speed_place, numbers
):
    report(centre, "car1", speed=0)
    pi = start_pi(link.port, settings=limit)
    link.uplink.clear()
    sensor, topic = join(pi.restart()), "vehicles/car1/telemetry"
    reports = [("vehicles/car1-door/telemetry", json.dumps({"n": n}), {}) for n in range(4)]
    expiry = {} if limit else {"message_expiry_interval": 0}
    reports.insert(speed_place, (topic, '{"speed": 80}' + " " * 100, expiry))
    for name, payload, properties in reports:
        sensor.publish(name, payload, 1, properties=properties)
    if "oldest" in limit:
        wait_until(lambda: pi.counter("dropped_queue_full") == 3)
    else:
        pi.restart()
    link.uplink.set()
    wait_until(lambda: "naru-dropped" in centre.log() and not pi.session("local.car1")["queued"])
    send_command(centre, "car1", "c", guard=STOPPED)
    await_command(centre, "car1", "c", "rejected")
    assert (stored_numbers(centre), pi.records("dead-letter")) == (numbers, [])


def test_a_default_expiry_empties_the_queue_and_fails_guards(centre, link, start_pi, join):
    report(centre, "car1", speed=0)
    pi = start_pi(link.port, settings="default_message_expiry # 1s")
    link.uplink.clear()
    sensor = join(pi.restart())
    for dropped in (300, 600):  # The second time, a drop notice is first in the queue.
        for _ in range(300):
            sensor.publish("vehicles/car1/telemetry", '{"speed": 80}', 1)
        wait_until(lambda dropped=dropped: pi.counter("dropped_expired") == dropped, 40)
    link.uplink.set()
    wait_until(lambda: "naru-dropped" in centre.log(), 40)
    wait_until(lambda: not pi.session("local.car1")["queued"])
    send_command(centre, "car1", "c", guard=STOPPED)
    await_command(centre, "car1", "c", "rejected")


def test_a_guarded_command_crosses_a_slow_link_while_reports_flow(centre, link, pi, join):
    report(centre, "car1", speed=0)
    program, sensor = take_commands(join(pi, V5, "car1")), join(pi)
    send_command(centre, "car1", "c", guard=STOPPED)
    link.delay = 1.1

    def has_command():
        sensor.publish("vehicles/car1/telemetry", b'{"tyre": 2}', 1)
        let_pass(0.4)
        return let_quiet(program)

    wait_until(has_command, 30)


@pytest.mark.parametrize("loss", ["outage", "centre's ACL", "clean session"])
def test_a_guard_needs_a_value_since_the_last_gap(centre, link, start_pi, join, tmp_path, loss):
    device, topic = "car1-door", "vehicles/car1-door/telemetry"
    lines = LINES + "local_cleansession true" * (loss == "clean session")
    pi = start_pi(link.port, lines, "message_size_limit 500")
    wait_until(lambda: centre.get("/v1/devices/car1")["connected"])
    report(centre, device, speed=0)
    if loss == "outage":
        link.uplink.clear()
        sensor = join(pi.restart())
        sensor.publish(topic, b'{"speed": 50}', 0)
        sensor.publish("other", b"", 1)
        link.uplink.set()
    elif loss == "centre's ACL":
        (tmp_path / "acl").write_text(ACL.replace("readwrite vehicles", "read vehicles"))
        naru(centre, "config", "reload")
        join(pi).publish(topic, b'{"speed": 50}', 0)
        wait_until(lambda: centre.counter("denied_publishes"))
    else:
        join(pi).publish(topic, b'{"speed": 50}' + b" " * 500, 1)
    program = take_commands(join(pi, V5, device))
    send_command(centre, device, "stale", guard=STOPPED)
    await_command(centre, device, "stale", "rejected")
    report(centre, device, speed=0)
    send_command(centre, device, "fresh", guard=STOPPED)
    assert program.take(30).topic.endswith("/fresh")


@pytest.mark.parametrize("qos", [0, 1])
def test_a_retained_report_that_was_lost_reaches_the_rules(centre, link, start_pi, join, qos):
    pi = start_pi(link.port, settings="max_queued_messages 1")
    link.uplink.clear()
    sensor = join(pi.restart())
    sensor.publish("vehicles/car1/telemetry", b'{"speed": 0}', 1, True)
    sensor.publish("vehicles/car1/telemetry", b'{"speed": 50}', qos, True)
    sensor.publish("other", b"x", 1, True)
    pi.restart()
    link.uplink.set()
    wait_until(lambda: await_speeds(centre, 2)[1] == 50)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_faster_connection_keeps_the_order_of_reports(centre, link, pi, join, restarts):
    link.rate = 2000  # The first report is live and late; the second does not get through.
    sensor = join(pi)
    sensor.publish("vehicles/car1/telemetry", b'{"speed": 0}' + b" " * 1000, 1)
    let_pass(0.1)
    sensor.publish("vehicles/car1/telemetry", b'{"speed": 50}' + b" " * 100_000, 1)
    await_speeds(centre, 1)
    if restarts:
        pi.kill9()
    link.cut()
    link.rate = None
    if restarts:
        pi.start()
    wait_until(lambda: pi.session("local.car1")["queued"] == 0, 30)
    points, speed = await_speeds(centre, 2)
    assert (points[-1][1], speed) == (50, 50)


@pytest.mark.parametrize("qos", [1, 2])
def test_a_report_that_a_full_disk_refuses_fails_guards(servers, join, qos):
    servers.append(broker := Server("write_buffer 2M", DEFAULT_SECTIONS + STATE_RULE))
    with contextlib.closing(SmallDisk(broker)) as disk, contextlib.closing(broker):
        car = take_commands(join(broker.start(), V5, "car1", **keep(V5)))
        report(broker, "car1", speed=0)
        disk.fill(96)
        await_problem(broker, "disk")
        wait_until(lambda: broker.api("PATCH", "/v1/devices/van/state", {"reported": {}})[0] > 500)
        car.publish("vehicles/car1/telemetry", b'{"speed": 50}', qos)
        wait_until(lambda: broker.counter("unmerged_reports") == 1)
        disk.empty()
        take_commands(join(broker.restart(), V5, "car1"))
        send_command(broker, "car1", "c", guard=STOPPED)
        await_command(broker, "car1", "c", "rejected")


def test_a_refused_bridge_is_a_warning(start_broker, servers):
    port = start_broker("allow_anonymous false").port
    servers.append(pi := Server("", f"connection centre\naddress 127.0.0.1:{port}\ntopic a out"))
    with contextlib.closing(pi.start()):
        wait_until(lambda: "cannot connect: connection rejected" in str(pi.status()["warnings"]))
