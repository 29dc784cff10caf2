"""What null values, changed tags and edits mean for alerts and trips, and that late events mislead
no consumer of the stream."""

import json
import os
import pty
import subprocess
import time

import pytest

from cluster_actions import naru
from narud_server import DEFAULT_SECTIONS, STATE_RULE, naru_binary

SECTIONS = f"""{DEFAULT_SECTIONS}
{STATE_RULE}time ts
transient alarm

rule tracker
from tracker/+
select if(satellites > 0, speed, null) as speed
time ts
to $state
key ${{topic[1]}}

rule batch
from batch/+
split samples
each_select if(satellites > 0, speed, null) as speed
time ts
to $state
key ${{topic[1]}}
"""


class Site:
    """A broker with one car. Times are in minutes from yesterday on."""

    def __init__(self, node, client):
        self.node, self.client, self.begin = node, client, int(time.time()) - 86_400

    def change(self, method, path, body=None):
        status, answer = self.node.api(method, f"/v1/{path}", body)
        assert status < 300, answer
        return answer

    def report(self, minute, topic="vehicles/car/telemetry", **values):
        values["ts"] = self.begin + 60 * minute
        body = {"samples": [values]} if topic.startswith("batch") else values
        assert self.client.publish(topic, json.dumps(body), 1).code < 0x80

    def run_late_samples(self):
        assert self.node.api("POST", "/v1/devices/car/trips/none/end")[0] == 404

    def listed(self, kind):
        return self.node.get(f"/v1/devices/car/{kind}")[kind]

    def stream(self, name):
        return [json.loads(each["payload"]) for each in self.node.records(name)]

    def open_alerts(self):
        return [each["alert"] for each in self.node.get("/v1/open-alerts")["alerts"]]

    def minutes_of_trips(self):
        """Returns the durations of the finished trips, by the name of their definition."""
        return {
            each["trip"]: (each["ended_at"] - each["started_at"]) // 60_000
            for each in self.listed("trips")
        }


@pytest.fixture
def site(start_broker, join):
    node = start_broker("", SECTIONS)
    return Site(node, join(node))


def test_a_reported_null_is_no_value_for_alerts(site):
    conditions = {
        "ajar": "door != 'shut'",
        "gear": "shift in ('D', 'R')",
        "no-sensor": "door is null",
        "sos": "alarm = 'sos'",
    }
    for name, when in conditions.items():
        site.change("PUT", f"alerts/{name}", {"when": when})
    site.report(0, door="shut", shift="D", alarm="sos")
    assert site.open_alerts() == ["gear", "sos"]
    site.report(1, door=None, shift=None)
    assert site.open_alerts() == ["gear", "no-sensor"]
    for name, when in conditions.items():
        trial = site.change("POST", "alert-trials", {"alert": {"name": name, "when": when}})
        assert trial["events"] == [each for each in site.listed("events") if each["alert"] == name]


def test_time_with_a_null_condition_does_not_count_towards_for(site):
    site.change("PUT", "alerts/warm", {"when": "celsius > 8", "for": "10m"})
    for minute, celsius in (0, 12), (1, "unknown"), (30, 12), (31, 4):
        site.report(minute, celsius=celsius)
    assert site.listed("events") == []


def test_a_field_that_becomes_transient_counts_for_an_unchanged_alert(site):
    site.change("PUT", "alerts/crash", {"when": "event.kind = 'crash'"})
    rule = {"from": "box/+", "to": "$state", "key": "${topic[1]}"}
    site.change("PUT", "rules/box", rule)
    site.report(0, "box/car", event={"kind": "crash"})
    site.report(1, "box/car", event=None)
    assert site.open_alerts() == ["crash"]
    site.change("PUT", "rules/box", {**rule, "transient": "event"})
    site.report(2, "box/car")
    assert site.open_alerts() == []


@pytest.mark.parametrize("topic", ["tracker/car", "batch/car"])
def test_a_null_from_if_removes_the_old_value(site, topic):
    site.change("PUT", "alerts/moves", {"when": "speed != 0"})
    site.report(0, topic, satellites=9, speed=0)
    site.report(1, topic, satellites=0, speed=0)
    reported = site.node.get("/v1/devices/car/state")["reported"]
    assert reported.get("speed") is None
    assert site.open_alerts() == []


def test_a_parked_car_that_sends_null_ends_its_trip(site):
    site.change("PUT", "trips/gear", {"begin": "shift = 'D'"})
    site.change("PUT", "trips/speed", {"begin": "speed > 5", "for": "2m"})
    site.report(0, shift="D", speed=30, lat=50, lon=8)
    for minute in range(1, 6):
        site.report(minute, shift=None, speed=None, lat=50, lon=8)
    assert site.minutes_of_trips() == {"gear": 1, "speed": 1}


def test_the_default_of_silent(site):
    by_speed = {
        "plain": {"begin": "speed > 5"},
        "nested": {"begin": "can.VehicleSpeed > 5"},
        "named": {"begin": "vel > 5", "speed": "vel * 3.6"},
        "in-end": {"begin": "ignition", "end": "not ignition and speed < 1"},
    }
    explicit = {
        "always": {"begin": "ignition", "silent": "15m"},
        "never": {"begin": "speed > 5", "silent": "0"},
    }
    trips = {**by_speed, **explicit, "ignition": {"begin": "ignition", "speed": "speed"}}
    for name, options in trips.items():
        site.change("PUT", f"trips/{name}", options)
    for minute, speed in (0, 30), (40, 0):
        site.report(minute, ignition=speed > 0, speed=speed, vel=speed, can={"VehicleSpeed": speed})
    cut = [*by_speed, "always"]
    assert site.minutes_of_trips() == dict.fromkeys(trips, 40) | dict.fromkeys(cut, 0)
    listed = site.node.get("/v1/trips")["trips"]
    assert {each["name"] for each in listed if "silent" in each} == set(explicit)


def on_terminal(node, *words):
    reader, writer = pty.openpty()
    command = [naru_binary(), "--socket", node.api_socket, *words]
    subprocess.run(command, stdout=writer, check=True, timeout=120)
    os.close(writer)
    with open(reader, "rb") as terminal:
        return terminal.read1(65536).decode()


def test_an_unknown_distance_is_0(site):
    def check_cell(*words):
        assert on_terminal(site.node, *words).splitlines()[1].split()[3] == "-"
        assert naru(site.node, *words).split("\t")[3] == "0"

    site.change("PUT", "trips/drive", {"begin": "speed > 5"})
    site.report(0, speed=30)
    check_cell("trip", "open")
    shown = site.node.get("/v1/open-trips")["trips"]
    shown.append(site.change("POST", "devices/car/trips/drive/end"))
    shown += site.listed("trips") + site.stream("trips")
    distances = [(each["distance_m"], each["distance_source"]) for each in shown]
    assert distances == [(0, None)] * 4
    check_cell("devices", "trips", "car")


def test_a_changed_tag_counts_at_once(site):
    site.change("PUT", "alerts/unlocked", {"when": "not locked and tag('status') = 'parked'"})
    site.change("PATCH", "devices/car/tags", {"tags": {"status": "rented"}})
    site.report(0, locked=False)
    site.change("PATCH", "devices/car/tags", {"tags": {"status": "parked"}})
    assert site.open_alerts() == ["unlocked"]
    site.report(1, locked=False)
    assert site.open_alerts() == ["unlocked"]


def test_an_edit_keeps_an_alert_whose_condition_is_null(site):
    for name in "edited", "kept":
        site.change("PUT", f"alerts/{name}", {"when": "fuel < 20"})
    site.report(0, fuel=10)
    site.change("PUT", "alerts/edited", {"when": "battery < 20"})
    site.change("PUT", "alerts/kept", {"when": "fuel < 15"})
    site.report(1, fuel=10)
    assert site.open_alerts() == ["edited", "kept"]


@pytest.mark.parametrize("was_low", [False, True], ids=["was-clear", "was-open"])
@pytest.mark.parametrize("is_low", [False, True], ids=["is-clear", "is-open"])
def test_the_last_event_in_the_stream_is_the_present_state(site, join, was_low, is_low):
    fuel = {True: 10, False: 90}
    site.change("PUT", "alerts/low", {"when": "fuel < 20"})
    listener = join(site.node)
    listener.subscribe("$events/alerts/#", 1)
    for minute in range(3):
        site.report(minute, fuel=fuel[was_low])
    site.report(6, fuel=fuel[is_low])
    live = site.stream("alerts")
    for minute in 3, 4, 5:
        site.report(minute, fuel=fuel[was_low != (minute == 4)])
    site.run_late_samples()

    events = site.stream("alerts")
    assert events[-1]["event"] == ("raised" if is_low else "cleared")
    assert [each for each in events if not each.get("late")] == live
    history, repeats = events[: len(live) + 2], events[len(live) + 2 :]
    assert site.listed("events") == history
    if was_low == is_low:
        assert repeats == []
    else:
        values = live[-1]["values"] if is_low else {}
        assert repeats == [{**live[-1], "values": values, "late": True, "repeat": True}]

    site.report(7, fuel=fuel[not is_low])
    published = [json.loads(listener.take().payload) for _ in range(len(live) + 1)]
    assert published == [*live, site.stream("alerts")[-1]]


def test_only_a_null_that_is_a_value_ends_a_late_alarm(site):
    site.change("PUT", "alerts/door", {"when": "door = 'open'"})
    site.change("PUT", "alerts/sos", {"when": "alarm = 'sos'"})
    for minute in range(4):
        site.report(minute, door=None)
    site.report(2.5, door="open", alarm="sos")
    site.run_late_samples()
    raised = [each["alert"] for each in site.listed("events") if each["event"] == "raised"]
    assert sorted(raised) == ["sos"]
    assert site.open_alerts() == []
