"""No age, order or deadline depends on one node's clock."""

import contextlib
import json
import shutil

import pytest

from cluster_actions import await_problem, metric, names_on, naru, run_naru
from command_devices import await_command, send_command, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, let_pass, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled
from stepped_clock import SteppedClock, SteppedClockServer, cut_power

pytestmark = pytest.mark.unsanitized
HOUR = 3600


@pytest.fixture
def pi(servers):
    with contextlib.closing(SteppedClockServer("shards 2")) as server:
        servers.append(server)
        yield server


def held(node):
    return {each["id"]: each["reason"] for each in node.get("/v1/held-commands")["commands"]}


def next_command(car):
    return json.loads(car.take().payload)["id"]


def report_speed(join, node, car, speed):
    payload = json.dumps({"speed": speed})
    assert join(node).publish(f"vehicles/{car}/telemetry", payload, 1).code == 0


def parked(max_age_s):
    return {"condition": "speed = 0", "max_age_s": max_age_s}


@pytest.mark.parametrize("decision", ["ntp", "operator"])
def test_commands_wait_after_a_start_with_a_clock_that_went_back(pi, join, decision):
    take_commands(join(pi.start(), V5, "car", **keep(V5))).disconnect()
    send_command(pi, "car", "short", expires_s=HOUR)
    send_command(pi, "car", "long", expires_s=3 * HOUR)
    pi.kill9()
    pi.set_clock(-24 * HOUR)
    pi.start().restart()  # The doubt outlives a restart.
    assert pi.api("POST", "/v1/held-commands/release")[0] == 409
    assert held(pi) == {"short": "clock", "long": "clock"}
    assert "clock" in await_problem(pi, "2 commands are held")
    assert "naru held" in pi.get("/v1/devices/car/commands/long")["queued_reason"]
    car = join(pi, V5, "car", **keep(V5))
    send_command(pi, "car", "new")
    assert next_command(car) == "new"

    pi.set_clock(2 * HOUR, has_ntp=decision == "ntp")
    if decision == "operator":
        assert naru(pi, "held", "--release") == "released: 2\n"
    assert next_command(car) == "long"
    await_command(pi, "car", "short", "expired")
    assert pi.status()["health"] == "green"


@pytest.mark.parametrize("option", ["auto", "always"])
def test_a_slow_clock_releases_no_expired_command_after_a_restore(pi, join, tmp_path, option):
    pi.settings += f"\ndowntime_counts {option}"
    pi.set_clock(-10 * HOUR)
    send_command(pi.start(), "car", "short", expires_s=5 * HOUR)
    send_command(pi, "car", "long", expires_s=20 * HOUR)
    pi.terminate()
    pi.set_clock(-8 * HOUR, has_ntp=True)
    send_command(pi.start(), "van", "ended")
    assert pi.api("DELETE", "/v1/devices/van/commands/ended")[0] == 200
    naru(pi, "store", "backup", tmp_path / "backup")
    pi.kill9()
    shutil.rmtree(pi.data)
    naru(pi, "store", "restore", tmp_path / "backup", "--data", pi.data, "--hold-commands")

    pi.set_clock(-9 * HOUR)  # After the creation, and before the backup.
    assert pi.start().api("POST", "/v1/held-commands/release")[0] == 409
    pi.set_clock(-7 * HOUR)
    assert "not synchronized" in run_naru(pi, "held").stderr
    assert "your clock shows" in run_naru(pi, "held", "--release").stderr
    pi.set_clock(0)
    status, answer = pi.api("POST", "/v1/held-commands/release")
    assert status == 200 and "not synchronized" in answer["warnings"][0]
    assert next_command(take_commands(join(pi, V5, "car"))) == "long"
    await_command(pi, "car", "short", "expired")


def test_a_hold_outlives_a_restart(pi):
    send_command(pi.start(), "car", "unlock")
    pi.kill9()
    pi.set_clock(-24 * HOUR)
    assert held(pi.start().restart()) == {"unlock": "clock"}


def test_a_clock_that_has_lost_ntp_is_doubted_until_the_commands_expire(pi):
    pi.set_clock(0, has_ntp=True)
    pi.start()
    let_pass(3)  # The node stores once a second whether it is synchronized.
    send_command(pi, "car", "brief", expires_s=5)
    send_command(pi, "car", "long")
    pi.terminate()
    pi.set_clock(0)
    await_command(pi.start(), "car", "brief", "expired")
    assert held(pi) == {"long": "clock"}
    assert naru(pi, "held", "--cancel") == "cancelled: 1\n"
    await_command(pi, "car", "long", "cancelled")


def test_a_held_command_expires_at_a_later_start_with_ntp(pi, join):
    send_command(pi.start(), "car", "short", expires_s=HOUR)
    send_command(pi, "car", "long", expires_s=3 * HOUR)
    pi.terminate()
    pi.set_clock(-24 * HOUR)
    assert held(pi.start()) == {"short": "clock", "long": "clock"}
    pi.set_clock(2 * HOUR)  # The run ends with a right clock that it has not trusted yet.
    pi.terminate()
    pi.set_clock(2 * HOUR, has_ntp=True)
    assert next_command(take_commands(join(pi.start(), V5, "car"))) == "long"
    await_command(pi, "car", "short", "expired")


@pytest.mark.parametrize(("option", "step"), [("auto", 60), ("never", -HOUR), ("always", -HOUR)])
def test_a_plausible_clock_or_a_written_option_holds_nothing(pi, join, option, step):
    pi.settings += f"\ndowntime_counts {option}"
    send_command(pi.start(), "car", "c1")
    pi.kill9()
    pi.set_clock(step)
    assert next_command(take_commands(join(pi.start(), V5, "car"))) == "c1"


def test_a_run_whose_clock_had_fallen_back_makes_no_downtime(pi, join):
    car = join(pi.start(), V5, "car", **keep(V5))
    car.subscribe("news", 1)
    car.disconnect()
    expiring = {"message_expiry_interval": HOUR}
    assert join(pi, V5, "desk").publish("news", "kept", 1, properties=expiring).code == 0
    cut_power(pi)
    pi.set_clock(-24 * HOUR)
    pi.start()
    let_pass(3)  # The node stores once a second whether it is synchronized.
    pi.terminate()
    pi.set_clock(0, has_ntp=True)
    assert join(pi.start(), V5, "car", **keep(V5)).take().payload == b"kept"


def test_a_restart_without_ntp_does_not_extend_a_command(pi):
    send_command(pi.start(), "car", "c1", expires_s=HOUR)
    pi.kill9()
    pi.set_clock(HOUR - 3)
    await_command(pi.start(), "car", "c1", "expired")


def test_a_clock_that_goes_back_makes_no_value_fresh_and_keeps_the_order(pi, join):
    pi.sections = DEFAULT_SECTIONS + STATE_RULE
    report_speed(join, pi.start(), "car", 0)
    pi.set_clock(HOUR)
    send_command(pi, "car", "z-first")
    pi.set_clock(0)
    send_command(pi, "car", "a-second")
    car = take_commands(join(pi, V5, "car"))
    assert [next_command(car), next_command(car)] == ["z-first", "a-second"]
    send_command(pi, "car", "stale", guard=parked(600))
    assert "went back" in await_command(pi, "car", "stale", "rejected")["result"]["reason"]
    report_speed(join, pi, "car", 0)
    send_command(pi, "car", "fresh", guard=parked(600))
    assert next_command(car) == "fresh"


@pytest.mark.parametrize("remedy", ["report", "ntp"])
def test_a_boot_without_ntp_leaves_the_age_of_values_unknown(pi, join, remedy):
    pi.sections = DEFAULT_SECTIONS + STATE_RULE
    report_speed(join, pi.start(), "car", 0)
    cut_power(pi)
    pi.set_clock(5)
    car = take_commands(join(pi.start().restart(), V5, "car"))
    send_command(pi, "car", "stale", guard=parked(600))
    assert "a boot" in await_command(pi, "car", "stale", "rejected")["result"]["reason"]
    if remedy == "report":
        report_speed(join, pi, "car", 0)
    else:
        pi.set_clock(5, has_ntp=True)
        wait_until(lambda: "clock_trusted" in pi.log())
    send_command(pi, "car", "fresh", guard=parked(600))
    assert next_command(car) == "fresh"


def test_a_report_of_another_value_makes_no_old_value_fresh(pi, join):
    pi.sections = DEFAULT_SECTIONS + STATE_RULE
    report_speed(join, pi.start(), "car", 0)
    pi.kill9()
    pi.set_clock(-HOUR)
    car = take_commands(join(pi.start(), V5, "car"))
    assert car.publish("vehicles/car/telemetry", b'{"battery": 80}', 1).code == 0
    pi.set_clock(0)
    send_command(pi, "car", "stale", guard=parked(600))
    assert "went back" in await_command(pi, "car", "stale", "rejected")["result"]["reason"]


@pytest.mark.both_modes
def test_a_member_that_boots_with_a_slow_clock_goes_by_the_cluster(start_cluster, join):
    clocks = []
    nodes = start_cluster(
        sections=STATE_RULE, prepare=lambda nodes: clocks.extend(map(SteppedClock, nodes))
    )
    slow, right, _ = nodes

    def lead():
        return right.status()["node"]["store_time"] - slow.status()["node"]["store_time"]

    [van], [car] = names_on(right, "van"), names_on(slow, "car")
    wait_until(lambda: all("clock_offset_ms" in n for n in slow.get("/v1/nodes")["nodes"]), 30)
    let_pass(4)  # It stores what the probes have shown.
    send_command(right, car, "unlock")
    before = max(lead() for _ in range(5))
    slow.kill9()
    clocks[0].set(-HOUR)
    let_pass(5)
    slow.start()
    await_problem(right, "the system clock is 3600 s behind")
    assert abs(metric(slow, "naru_clock_offset_milliseconds") - HOUR * 1000) < 1000
    assert abs(max(lead() for _ in range(5)) - before) < 2500, "its absence was not counted"
    wait_until(lambda: slow.api("GET", "/v1/health/ready")[0] == 200, 60, "readiness")

    report_speed(join, right, van, 0)
    let_pass(0.2)  # More than the error of the measured offset.
    report_speed(join, slow, van, 80)
    clocks[0].set(0)
    await_settled(nodes)
    assert right.get(f"/v1/devices/{van}/state")["reported"]["speed"] == 80
    assert next_command(take_commands(join(right, V5, car))) == "unlock"


def test_a_node_does_not_log_its_downtime_as_a_step_of_the_clock(found):
    nodes = found(ReplicatedCluster()).nodes
    absent = nodes[0]
    SteppedClock(absent)  # Without NTP, it learns its downtime from the others.
    await_settled(nodes)
    let_pass(2)  # It has stored how its store time relates to theirs.
    absent.terminate()
    let_pass(3)
    absent.start()
    wait_until(lambda: "downtime_counted" in absent.log(), 30)
    await_settled(nodes)
    let_pass(2)  # The clocks are compared once a second.
    assert "clock_set" not in absent.log()
