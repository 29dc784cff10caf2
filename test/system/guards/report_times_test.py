"""The packaged state rule dates a report by its own time, and no wrong clock freezes the state."""
import datetime
import itertools
import re
import time

import pytest

from command_devices import take_commands
from fast_clock import PACKAGED_SECTIONS
from guarded_cars import publish, verdict
from narud_server import wait_until

BROKER_SECTIONS = f"""{PACKAGED_SECTIONS}
rule by-arrival
from arrival/+
to $state
key ${{topic[1]}}
time null

rule selected
from selected/+
select speed
to $state
key ${{topic[1]}}

rule batched
from batched/+
split samples
to $state
key ${{topic[1]}}
"""
TELEMETRY = "vehicles/CAR/telemetry"
HOUR = 3_600


@pytest.fixture
def car(broker, join):
    return take_commands(join(broker))


def ago(seconds):
    return int((time.time() - seconds) * 1000)


def reported(broker, car):
    return broker.get(f"/v1/devices/{car.client_id}/state")["reported"]


@pytest.mark.parametrize(("topic", "field", "spell"), [
    (TELEMETRY, "measured_at", int),
    (TELEMETRY, "timestamp", lambda millis: millis // 1000),
    (TELEMETRY, "timestamp_iso",
     lambda millis: datetime.datetime.fromtimestamp(millis / 1000, datetime.UTC).isoformat()),
    (TELEMETRY, "ts", str),
    ("selected/CAR", "ts", int),
])
def test_a_buffered_stop_does_not_hide_that_the_car_drives(broker, car, topic, field, spell):
    publish(car, topic, {"speed": 90, field: spell(ago(0))})
    for age in 300, 200, 100:
        publish(car, topic, {"speed": 0, field: spell(ago(age))})
    assert reported(broker, car)["speed"] == 90
    assert "speed is 90" in verdict(broker, car)


def test_each_sample_of_a_batch_has_its_own_time(broker, car):
    samples = [{"speed": 90, "ts": ago(0)}, {"speed": 0, "ts": ago(100)}]
    publish(car, "batched/CAR", {"samples": samples})
    assert "speed is 90" in verdict(broker, car)


def test_a_rule_can_go_by_arrival(broker, car):
    publish(car, "arrival/CAR", {"speed": 90, "ts": ago(0)})
    publish(car, "arrival/CAR", {"speed": 0, "ts": ago(HOUR)})
    assert verdict(broker, car) == "sent"


@pytest.mark.parametrize("implausible", [0, 86_400, 123_456_789, 1_500_000_000, 4_000_000_000,
                                         "1970-01-01T00:00:05Z", "2000-01-01T00:00:05Z", "soon"])
def test_an_implausible_time_counts_as_none(broker, car, implausible):
    publish(car, TELEMETRY, {"speed": 90, "ts": ago(0)})
    publish(car, TELEMETRY, {"speed": 0, "ts": implausible})
    assert verdict(broker, car) == "sent"


@pytest.mark.parametrize("first", [
    (TELEMETRY, {}),
    ("arrival/CAR", {"ts": None}),  # As a state from before the rule read the field.
])
def test_a_clock_that_is_behind_gives_a_state_that_follows(broker, car, first):
    topic, fields = first
    publish(car, topic, {"speed": 90, "lat": 37.5, "lon": 127.0}
            | {name: ago(HOUR) for name in fields})
    for speed in 50, 0:
        publish(car, TELEMETRY, {"speed": speed, "lat": 37.5001, "lon": 127.0, "ts": ago(HOUR)})
        assert reported(broker, car)["speed"] == speed
    assert broker.get(f"/v1/devices/{car.client_id}")["position"]["lat"] == 37.5001
    assert re.search(r"the device's clock is 36\d\d s behind", verdict(broker, car))


def test_a_buffer_that_replaces_a_live_value_satisfies_no_guard(broker, car):
    publish(car, TELEMETRY, {"speed": 90})
    for age in 40, 30:
        publish(car, TELEMETRY, {"speed": 0, "ts": ago(age)})
        assert "is not known" in verdict(broker, car)
    publish(car, TELEMETRY, {"speed": 0, "ts": ago(0)})
    assert verdict(broker, car) == "sent"


def test_a_clock_that_is_ahead_gives_a_state_that_follows(broker, car):
    for speed in 90, 0:
        publish(car, TELEMETRY, {"speed": speed, "ts": ago(-9 * HOUR)})
        assert reported(broker, car)["speed"] == speed
    assert "the device's clock is wrong" in verdict(broker, car)


@pytest.mark.parametrize("topic", [TELEMETRY, "selected/CAR"])
def test_the_state_follows_a_clock_that_was_set_back(broker, car, topic):
    publish(car, topic, {"speed": 0, "ts": ago(0)})
    speeds = itertools.count(1)

    def is_followed():
        speed = next(speeds)
        publish(car, topic, {"speed": speed, "ts": ago(HOUR)})
        return reported(broker, car)["speed"] == speed
    assert not is_followed()
    wait_until(is_followed, 60, "a state that follows the reports")
    assert is_followed()
    assert "s behind" in verdict(broker, car, "speed > 0")


def test_an_update_that_has_waited_satisfies_no_guard(broker, car):
    publish(car, "$state/CAR/update", {"reported": {"speed": 0, "ts": ago(100)}})
    assert "is not known" in verdict(broker, car)
