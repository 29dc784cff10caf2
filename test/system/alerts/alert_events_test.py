"""Every change of reported state gives its alert events once, also across restarts."""
import json

import pytest

from chirpstack import emit, new_eui
from cluster_actions import names_on
from guarded_cars import publish
from narud_server import wait_until
from raw_mqtt import V5, keep
from replicated_cluster import await_leaders

BROKER_SETTINGS = "shards 2\naws_iot true\nchirpstack true"
BROKER_SECTIONS = """
rule state
from state/+
to $state
key ${topic[1]}

alert empty
when battery < 5

alert low
when battery < 20
"""
CYCLE = ["raised empty", "raised low", "cleared empty", "cleared low"]


def summary(payload):
    event = json.loads(payload)
    return " ".join(event[field] for field in ("event", "alert", "reason") if field in event)


def events(node, device):
    return [summary(each["payload"]) for each in node.records("alerts") if each["key"] == device]


@pytest.mark.parametrize("way", ["telemetry", "update", "shadow", "lorawan", "api"])
def test_each_way_of_reporting_counts(broker, join, way):
    car, backend = join(broker), join(broker)
    device = new_eui() if way == "lorawan" else car.client_id
    backend.subscribe(f"$events/alerts/{device}/+", 1)
    state = f"/v1/devices/{device}/state"
    report = {
        "telemetry": lambda values: publish(car, "state/CAR", values),
        "update": lambda values: publish(car, "$state/CAR/update", {"reported": values}),
        "shadow": lambda values: publish(car, "$aws/things/CAR/shadow/update",
                                         {"state": {"reported": values}}),
        "lorawan": lambda values: emit(car, "up", device, object=values),
        "api": lambda values: broker.api("PATCH", state, {"reported": values}),
    }[way]
    for battery in 2, 1, 80, 81, 10:
        report({"battery": battery})
    assert broker.api("DELETE", state)[0] == 200
    expected = [*CYCLE, "raised low", "cleared low state_deleted"]
    assert events(broker, device) == expected
    assert [summary(backend.take().payload) for _ in expected] == expected


def test_the_topic_is_reserved_only_while_an_alert_is_defined(start_broker, join):
    broker = start_broker()
    car, backend = join(broker), join(broker)
    assert broker.api("PUT", "/v1/alerts/low", {"when": "battery < 20"})[0] == 201
    assert car.publish("$events/alerts/a/low", b"", 1).code == 0x87
    backend.subscribe("$events/alerts/#", 1)
    publish(car, "$state/CAR/update", {"reported": {"battery": 1}})
    assert broker.api("DELETE", "/v1/alerts/low")[0] == 200
    expected = ["raised low", "cleared low definition_changed"]
    assert [summary(backend.take().payload) for _ in expected] == expected
    assert car.publish("$events/alerts/a/low", b"", 1).code == 0
    assert broker.api("PUT", "/v1/alerts/other", {"when": "battery > 99"})[0] == 201
    assert events(broker, car.client_id) == expected


def test_a_crash_keeps_alerts_and_timers(start_broker, join):
    timed = "\nalert lasting\nwhen battery < 20\nfor 1s\n\nalert quiet\nsilent 1s\n"
    broker = start_broker("", BROKER_SECTIONS + timed)
    publish(join(broker, V5, "car"), "state/CAR", {"battery": 1})
    broker.kill9()
    broker.start()
    wait_until(lambda: len(events(broker, "car")) == 4, 30, "both timers")
    publish(join(broker, V5, "car"), "state/CAR", {"battery": 2})
    assert events(broker, "car")[:5] == [*CYCLE[:2], "raised lasting", "raised quiet",
                                         "cleared quiet"]


@pytest.mark.long
def test_a_failover_repeats_and_loses_no_event(start_cluster, join):
    leader, *others = start_cluster("shards 1", BROKER_SECTIONS)
    backend = join(others[1], V5, names_on(others[1], "backend")[0], **keep(V5))
    backend.subscribe("$events/alerts/#", 1)
    car = join(others[0], V5, names_on(leader, "car")[0], **keep(V5))
    for number in range(200):
        report = json.dumps({"battery": number % 2 * 80})
        car.publish_unanswered(f"state/{car.client_id}", report.encode())
        if number == 100:
            heard = [summary(backend.take().payload)]
    leader.kill9()
    await_leaders(others)
    heard += [summary(backend.take(30).payload) for _ in range(399)]
    assert events(others[0], car.client_id) == CYCLE * 100
    assert heard == CYCLE * 100
