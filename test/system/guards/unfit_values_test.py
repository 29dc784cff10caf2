"""A guard that cannot know the device's present values says no."""
import contextlib
import datetime
import json
import time

import pytest

from cluster_actions import names_on
from command_devices import take_commands
from guarded_cars import publish, verdict
from narud_server import STATE_RULE, wait_until
from raw_mqtt import V5, Kind, keep, publish_packet
from replicated_cluster import await_leaders
from stepped_clock import SteppedClockServer

BROKER_SETTINGS = "aws_iot true\nshards 3\n"
BROKER_SECTIONS = f"""{STATE_RULE}
rule timed
from timed/+
where kind != 'log'
to $state
key ${{topic[1]}}
time ts

rule computed
from computed/+
select mps * 3.6 as speed
to $state
key ${{topic[1]}}

rule by-vin
from gateway
to $state
key ${{vin}}
time ts
"""
TELEMETRY = "vehicles/CAR/telemetry"


@pytest.fixture
def car(broker, join):
    """A car that has reported that it stands."""
    client = take_commands(join(broker))
    publish(client, TELEMETRY, {"speed": 0, "gear": "P", "notes": "x" * 20_000})
    assert verdict(broker, client) == "sent"
    return client


@pytest.mark.parametrize(("topic", "payload"), [
    pytest.param(TELEMETRY, '{"speed": 90', id="cut off"),
    pytest.param(TELEMETRY, [{"speed": 90}], id="an array"),
    pytest.param(TELEMETRY, '{"a": [[[[[[[[[1]]]]]]]]]}', id="deep"),
    pytest.param(TELEMETRY, {"more": "x" * 20_000}, id="state too large"),
    pytest.param("timed/CAR", '{"speed": 90', id="cut off in the rule"),
    pytest.param("timed/CAR", {"speed": 90, "ts": "noon"}, id="bad time"),
    pytest.param("timed/CAR", {"speed": 90, "ts": 60}, id="clock reset"),
    pytest.param("gateway", {"speed": 90}, id="no key"),
    pytest.param("$state/CAR/update", {"reported": {"speed": 90}, "version": 9}, id="conflict"),
    pytest.param("$aws/things/CAR/shadow/update", {"reported": {"speed": 90}}, id="shadow"),
])
def test_an_unmerged_report_spoils_each_value_until_it_is_replaced(broker, car, topic, payload):
    before = broker.get(f"/v1/devices/{car.client_id}/state")
    counted = broker.counter("unmerged_reports")
    publish(car, topic, payload)
    assert "speed is not known" in verdict(broker, car)
    assert broker.counter("unmerged_reports") == counted + 1
    state = broker.get(f"/v1/devices/{car.client_id}/state")
    assert before["reported"].items() <= state["reported"].items()
    publish(car, TELEMETRY, {"speed": 0})
    assert verdict(broker, car) == "sent"
    assert "gear is not known" in verdict(broker, car, "gear = 'P'")
    publish(car, "$aws/things/CAR/shadow/update", {"state": {"reported": {"gear": "P"}}})
    assert verdict(broker, car, "gear = 'P'") == "sent"


def test_a_gateways_report_and_a_disabled_rule_spoil_the_values(broker, car, join):
    publish(car, "gateway", {"vin": "CAR", "speed": 90, "ts": "noon"}, join(broker))
    assert "speed is not known" in verdict(broker, car)
    publish(car, TELEMETRY, {"speed": 0})
    assert broker.api("POST", "/v1/rules/by-vin/disable")[0] == 200
    publish(car, "gateway", {"vin": "CAR", "speed": 90})
    assert broker.api("POST", "/v1/rules/by-vin/enable")[0] == 200
    assert "speed is not known" in verdict(broker, car)


@pytest.mark.parametrize("condition", ["payload_hex() != ''", "payload_base64() != ''"])
def test_a_guard_on_the_whole_state_needs_each_value_to_be_fit(broker, car, condition):
    assert verdict(broker, car, condition) == "sent"
    publish(car, TELEMETRY, {"gear": {}})
    assert "the state is not known" in verdict(broker, car, condition)


def test_a_sample_from_before_the_unmerged_report_does_not_help(broker, join):
    late, now = take_commands(join(broker)), time.time()
    publish(late, "timed/CAR", {"speed": 0, "ts": now - 20})
    publish(late, "timed/CAR", '{"speed": 90')
    publish(late, "timed/CAR", {"speed": 0, "ts": now - 10})
    assert "speed is not known" in verdict(broker, late)


@pytest.mark.parametrize("mps", [None, "fast", [1]])
def test_a_value_that_cannot_be_computed_spoils_the_old_one(broker, car, mps):
    publish(car, "computed/CAR", {"mps": mps})
    assert "speed is not known" in verdict(broker, car)
    assert verdict(broker, car, "gear = 'P'") == "sent"


def test_ordinary_reports_spoil_nothing(broker, car):
    publish(car, "timed/CAR", {"speed": 0, "ts": time.time()})
    publish(car, "timed/CAR", {"kind": "log", "speed": 90})
    publish(car, "timed/CAR", {"speed": 90, "ts": time.time() - 3600})
    publish(car, "$state/CAR/update", {"desired": {"a": 1}, "version": 9})
    publish(car, TELEMETRY, {"tyres": [2.3, None]})
    assert verdict(broker, car, "speed = 0 and tyres[0] > 2") == "sent"
    assert "tyres[1] is null" in verdict(broker, car, "tyres[1] != 0")


@pytest.mark.parametrize("per_second", [1, 10**3, 10**6, 10**9])
def test_a_backlog_is_old_in_each_unit_of_time(broker, join, per_second):
    moving, now = take_commands(join(broker)), int(time.time())
    for age, speed in (0, 90), (300, 0):
        publish(moving, "timed/CAR", {"ts": (now - age) * per_second, "speed": speed})
    assert "speed is 90" in verdict(broker, moving)
    assert verdict(broker, moving, "speed = 90") == "sent"


def test_a_time_in_the_future_is_unfit_counted_and_logged_once(broker, car):
    counted = broker.counter("future_reports")
    seoul = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=9)))
    for _ in range(2):
        publish(car, "timed/CAR", {"speed": 0, "ts": seoul.strftime("%Y-%m-%dT%H:%M:%S")})
    assert "clock is wrong" in verdict(broker, car)
    assert broker.counter("future_reports") == counted + 2
    wait_until(lambda: "report_from_future" in broker.log(), what="the log line")
    assert broker.log().count("report_from_future") == 1
    publish(car, "timed/CAR", {"speed": 0, "ts": time.time() + 5})
    assert verdict(broker, car) == "sent"


@pytest.mark.parametrize(("topic", "payload", "expected"), [
    (TELEMETRY, '{"speed": 0}', "speed is not known"),
    ("$state/CAR/update", '{"reported": {"speed": 0}}', "speed is not known"),
    ("$aws/things/CAR/shadow/update", '{"state":{"reported":{"speed":0}}}', "speed is not known"),
    ("timed/CAR", '{"speed": 0, "ts": NOW}', "sent"),
])
def test_a_resent_report_needs_a_time_of_its_own(broker, car, topic, payload, expected):
    car.send(publish_packet(topic.replace("CAR", car.client_id),
                            payload.replace("NOW", str(time.time())), 1, 999, dup=True))
    assert car.await_ack(Kind.PUBACK, 999).code == 0
    assert verdict(broker, car).removeprefix("guard: ").startswith(expected)
    assert verdict(broker, car, "gear = 'P'") == "sent"


def test_a_delayed_report_needs_a_time_of_its_own(start_broker, join):
    server = start_broker("", BROKER_SECTIONS)
    client = take_commands(join(server))
    publish(client, f"$delayed/1/{TELEMETRY}", {"speed": 0})
    publish(client, "$delayed/1/$state/CAR/update", {"reported": {"fuel": 9}})
    publish(client, "$delayed/1/timed/CAR", {"gear": "P", "ts": time.time()})
    path = f"/v1/devices/{client.client_id}/state"
    wait_until(lambda: len(server.api("GET", path)[1].get("reported", ())) == 4, what="the reports")
    assert "speed is not known" in verdict(server, client)
    assert "fuel is not known" in verdict(server, client, "fuel = 9")
    assert verdict(server, client, "gear = 'P'") == "sent"


@pytest.mark.parametrize("options", [keep(V5), {}], ids=["persistent", "clean"])
@pytest.mark.parametrize("qos", [0, 2])
def test_a_live_report_is_fit_at_any_qos(broker, join, options, qos):
    client = take_commands(join(broker, **options))
    client.publish(TELEMETRY.replace("CAR", client.client_id), '{"speed": 0}', qos)
    wait_until(lambda: broker.api("GET", f"/v1/devices/{client.client_id}/state")[0] == 200)
    assert verdict(broker, client) == "sent"


def test_a_disabled_rule_spoils_nothing_that_its_successor_merges(start_broker, join):
    rule = "from timed/+\nwhere kind != 'log'\nto $state\nkey ${topic[1]}\n"
    server = start_broker("", f"rule old\n{rule}\nrule new\n{rule}time ts\n")
    assert server.api("POST", "/v1/rules/old/disable")[0] == 200
    client = take_commands(join(server))
    for age in 3, 2:
        publish(client, "timed/CAR", {"speed": 0, "ts": time.time() - age})
    publish(client, "timed/CAR", {"kind": "log"})
    assert verdict(server, client) == "sent"


@pytest.mark.parametrize("speed", [{}, {"front": {}}])
def test_an_empty_object_spoils_the_value_in_its_place(broker, car, speed):
    publish(car, TELEMETRY, {"speed": speed})
    assert "speed is not known" in verdict(broker, car)
    assert verdict(broker, car, "gear = 'P'") == "sent"


def test_a_report_that_loses_by_a_moment_spoils_what_it_contradicts(broker, car):
    publish(car, "timed/CAR", {"speed": 0, "gear": "P", "ts": time.time()})
    stored = broker.get(f"/v1/devices/{car.client_id}/state")["metadata"]["reported"]["speed"]
    publish(car, "timed/CAR", {"speed": 90, "gear": "P", "ts": (stored - 1) // 1000})
    assert "speed is not known" in verdict(broker, car)
    assert verdict(broker, car, "gear = 'P'") == "sent"


def spoil(client):
    publish(client, TELEMETRY, {"speed": 0})
    publish(client, TELEMETRY, '{"speed": 90')
    return client


def test_values_stay_unfit_after_a_crash(own_broker, join):
    spoil(join(own_broker, V5, "car"))
    own_broker.crash_and_restart()
    assert "not known" in verdict(own_broker, take_commands(join(own_broker, V5, "car")))


def test_values_stay_unfit_after_a_failover(start_cluster, join):
    leader, *others = start_cluster("", STATE_RULE)
    client = spoil(take_commands(join(others[0], V5, *names_on(leader, "car"))))
    leader.kill9()
    await_leaders(others)
    assert "not known" in verdict(others[1], client)


@pytest.mark.parametrize("topic", [TELEMETRY, "timed/CAR", "$state/CAR/update"])
def test_a_value_from_before_the_clock_was_set_back_is_unfit_and_replaced(join, topic):
    with contextlib.closing(SteppedClockServer("", BROKER_SECTIONS)) as server:
        server.set_clock(3600)
        client = take_commands(join(server.start()))
        publish(client, TELEMETRY, {"speed": 0})
        server.set_clock(0)
        assert "ahead of this node's clock" in verdict(server, client)
        report = {"speed": 90, "ts": time.time()}
        publish(client, topic, {"reported": report} if topic.startswith("$") else report)
        assert "speed is 90" in verdict(server, client)


@pytest.mark.parametrize("select", ["", "select speed"])
def test_a_redrive_does_not_make_a_backlog_fresh(start_broker, join, select):
    rule = f"rule timed\nfrom timed/+\nto $state\nkey ${{topic[1]}}\ntime ts\n{select}\n"
    full = start_broker("max_devices 1", rule)
    gateway, sample = join(full), json.dumps({"speed": 0, "ts": time.time() - 3600})
    for name in (f"car-{number}" for number in range(10_000)):
        gateway.publish(f"timed/{name}", sample, 1)
        if full.api("GET", f"/v1/devices/{name}/state")[0] == 404:
            break
    else:
        pytest.fail("max_devices refused no device")
    full.settings = ""
    full.crash_and_restart()
    assert full.api("POST", "/v1/streams/dead-letter/redrive")[0] == 200
    reason = "speed is not known" if select else "max_age_s is 600"  # `select` drops the time.
    assert reason in verdict(full, take_commands(join(full, V5, name)))


def test_a_report_of_a_reset_clock_is_a_dead_letter_and_ends_no_silence(start_broker, join):
    node = start_broker("", BROKER_SECTIONS + "\nalert quiet\nsilent 2s\n")
    sensor = join(node)
    publish(sensor, "timed/CAR", {"celsius": 20, "ts": time.time()})

    def is_silent():
        publish(sensor, "timed/CAR", {"celsius": 90, "ts": 600})
        return node.get("/v1/open-alerts")["alerts"]
    wait_until(is_silent, 30, "the alert")
    assert "before 2010" in str(node.records("dead-letter"))
