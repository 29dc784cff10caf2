"""Each metre is billed once and to its renter, and each event is reported once, whatever a tracker
leaves out or sends late."""

import itertools
import json
import random
import time

import pytest

from http_api import with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from tracker_examples import sections

SECTIONS = f"""{DEFAULT_SECTIONS}
{STATE_RULE}time ts

rule batch
from batch/+
split samples
time ts
to $state
key ${{topic[1]}}
"""
DRIVE = {"begin": "speed > 5", "for": "5m", "tags": "rental"}
BY_ODOMETER = {**DRIVE, "odometer": "odo"}
METRE = 1 / 111_195  # In degrees of latitude.
NO_FIX = {"lat": 0, "lon": 0}


def without(samples, *fields):
    return [{key: each[key] for key in each if key not in fields} for each in samples]


class Car:
    """Drives north or south, with a sample every ten seconds from yesterday on."""

    def __init__(self, node, client, name="car"):
        self.node, self.client, self.name = node, client, name
        self.now, self.north, self.driven = int(time.time()) - 86_400, 0, 0

    def go(self, count, step=150, **more):
        samples = []
        for _ in range(count):
            self.now += 10
            self.north += step
            self.driven += abs(step)
            place = {"lat": 50 + self.north * METRE, "lon": 8, "odo": 1_000_000 + self.driven}
            samples.append({"ts": self.now, "speed": abs(step) * 36 // 100, **place, **more})
        return samples

    def park(self, count, **more):
        return self.go(count, 0, **more)

    def publish(self, topic, body):
        assert self.client.publish(topic, json.dumps(body), 1).code < 0x80

    def send(self, samples):
        for each in samples:
            self.publish(f"vehicles/{self.name}/telemetry", each)

    def upload(self, samples):
        """A request to end a trip runs the late samples at once."""
        self.send(samples)
        assert self.node.api("POST", f"/v1/devices/{self.name}/trips/none/end")[0] == 404

    def define(self, path, body):
        assert self.node.api("PUT", f"/v1/{path}", body)[0] < 300

    def tag(self, **tags):
        assert self.node.api("PATCH", f"/v1/devices/{self.name}/tags", {"tags": tags})[0] == 200

    def listed(self, kind, field):
        return [each.get(field) for each in self.node.get(f"/v1/devices/{self.name}/{kind}")[kind]]

    def has_left_out(self):
        return "left_out" in self.node.get(f"/v1/devices/{self.name}/trips")

    def expect_trips(self, *metres):
        self.send(without(self.park(2), "odo"))
        self.now += 600
        self.send(without(self.park(1), "odo"))
        assert self.listed("trips", "distance_m") == pytest.approx(metres, abs=5)


@pytest.fixture
def car(start_broker, join):
    node = start_broker(with_api(), SECTIONS)
    car = Car(node, join(node))
    car.define("trips/drive", DRIVE)
    return car


@pytest.mark.parametrize("trip", [DRIVE, BY_ODOMETER], ids=["fixes", "odometer"])
@pytest.mark.parametrize("ahead", [0, 3])
@pytest.mark.parametrize("has_parked", [False, True])
def test_a_gap_ends_without_a_fix_or_an_odometer(car, trip, ahead, has_parked):
    car.define("trips/drive", trip)
    car.send(car.park(3) + car.go(0 if has_parked else 4))
    late = car.go(20) + without(car.park(35 if has_parked else 0), "odo")
    newest = without(car.go(1, 0 if has_parked else 150, **NO_FIX), "odo")
    car.upload(newest + car.go(ahead) + late)
    car.send(car.go(10 - ahead))
    car.expect_trips(*([3000, 1500] if has_parked else [5250]))


@pytest.mark.parametrize("way_back, lacks", [(146, ""), (50, "speed")], ids=["round", "no-speed"])
@pytest.mark.parametrize("step", [300, -300])
@pytest.mark.parametrize("pause", [1, 5])
def test_an_upload_moves_the_start_of_the_next_trip(car, way_back, lacks, step, pause):
    car.send(car.park(3))
    late = car.go(10) + car.go(10, -way_back) + car.park(35)
    car.upload(without(car.park(pause), lacks) + car.go(1, step) + car.go(2, -step) + late)
    car.expect_trips(1500 + 10 * way_back, 900)


def test_an_upload_corrects_a_trip_that_has_stood_at_the_end_of_its_gap(car):
    car.send(car.park(3) + car.go(4))
    late = car.go(20)
    car.upload(car.park(1, **NO_FIX) + car.park(5) + car.go(1, -300) + car.go(3) + late)
    car.expect_trips(car.driven)


@pytest.mark.parametrize("lacks", ["speed", "ts"])
def test_a_gap_ends_without_a_speed_or_a_time(car, lacks):
    car.send(car.park(3))
    late = car.go(20) + car.park(35)
    car.upload(without(car.park(1, **NO_FIX), lacks) + late)
    car.expect_trips(3000)


def test_positions_that_follow_their_speeds_count(car):
    car.send(car.park(3))
    samples = car.go(5) + car.go(5, -150) + car.park(1)
    car.send(without(samples, "lat", "lon", "odo") + without(samples, "speed"))
    car.expect_trips(1500)
    assert not car.has_left_out()


def test_positions_that_follow_their_trip_are_left_out(car):
    car.define("trips/drive", {"begin": "speed > 5"})
    car.send(car.park(3))
    samples = car.go(5) + car.park(1)
    car.send(without(samples, "lat", "lon", "odo"))
    car.publish("batch/car", {"samples": without(samples, "speed")})
    assert car.has_left_out()


def test_an_alert_does_not_hide_what_a_trip_has_left_out(car):
    car.define("trips/drive", {"begin": "speed > 5"})
    car.define("alerts/fast", {"when": "speed > 130"})
    car.send(car.park(3) + car.go(3))
    late = car.go(10)
    car.upload(car.park(1) + late)
    assert car.has_left_out()


def test_a_trip_has_two_gaps(car):
    car.send(car.park(3))
    late = car.go(10)
    car.send(car.go(2))
    late += car.go(10) + car.go(10, -150)
    car.upload(car.go(1) + late)
    car.expect_trips(car.driven)


def test_a_late_stop_keeps_the_top_speed_after_it(car):
    car.send(car.park(3) + car.go(3))
    late = car.park(35) + car.go(3)
    car.upload(car.go(1) + car.go(1, 400) + car.go(1) + late)
    car.expect_trips(450, 1150)
    assert car.listed("trips", "top_speed") == [54, 144]


@pytest.mark.parametrize("is_erased", [False, True])
def test_a_late_trip_that_waits_shows_and_goes_only_with_its_own_range(car, is_erased):
    car.send(car.park(3))
    late, rest = car.go(20), car.park(35)
    car.upload(car.park(1) + late)
    was_shown = car.has_left_out()
    to = (late[5]["ts"] if is_erased else car.now - 86_400) * 1000
    assert car.node.api("DELETE", f"/v1/devices/car?from={to - 1000}&to={to}")[0] < 300
    car.upload(rest)
    car.expect_trips(*([] if is_erased else [3000]))
    assert was_shown
    assert car.has_left_out() == is_erased


def test_the_fixes_give_what_the_odometer_misses(car):
    car.define("trips/drive", BY_ODOMETER)
    car.send(car.park(3) + car.go(20) + without(car.go(15) + car.park(35) + car.go(10), "odo"))
    car.send(car.go(20))
    car.expect_trips(5250, 4500)


def test_the_odometer_gives_a_dead_zone(car):
    car.define("trips/drive", BY_ODOMETER)
    car.send(car.park(3) + car.go(10))
    car.go(120)
    car.send(car.go(10))
    car.expect_trips(1500, 19_500)


def test_a_reset_of_the_odometer_takes_nothing_back(car):
    car.define("trips/drive", BY_ODOMETER)
    readings = [10, 10, 160, 310, 460, 610, 20, 170, 320]
    samples = car.park(2) + car.go(7)
    car.send([{**each, "odo": odo} for each, odo in zip(samples, readings, strict=True)])
    car.expect_trips(900)


@pytest.mark.parametrize("has_reported", [False, True])
def test_a_trip_carries_the_tags_of_its_time(car, has_reported):
    car.define("alerts/blocked", {"when": "tag('status') = 'blocked'"})
    car.tag(rental="A", plate="P")
    car.send(car.park(int(has_reported)))
    for number in range(40):
        car.tag(status=str(number))
    car.tag(rental="B")
    car.define("trips/drive", {**DRIVE, "tags": "rental, plate"})
    car.send(car.park(1) + car.go(2))
    car.expect_trips(300)
    assert car.listed("trips", "tags") == [{"rental": "A", "plate": "P"}]


def test_a_batch_from_just_before_a_handover_is_the_last_renters(car):
    car.tag(rental="A")
    car.now = int(time.time()) - 41
    car.send(car.park(1))
    car.tag(rental="B")
    car.publish("batch/car", {"samples": car.go(3)})
    assert [each["tags"] for each in car.node.get("/v1/open-trips")["trips"]] == [{"rental": "A"}]


def test_an_older_sample_does_not_undo_a_change_of_tags(car):
    car.define("alerts/open", {"when": "not locked and tag('status') = 'rented'"})
    car.define("trips/drive", {"begin": "tag('status') = 'rented'"})
    car.tag(status="free")
    car.send(car.park(3, locked=False))
    car.tag(status="rented")
    car.send(car.park(3, locked=False))
    assert (car.listed("events", "event"), car.listed("trips", "reason")) == (["raised"], [])
    car.send(car.park(1, locked=True))
    assert car.listed("events", "event") == ["raised", "cleared"]


@pytest.mark.parametrize("trip", [DRIVE, BY_ODOMETER], ids=["fixes", "odometer"])
def test_a_buffer_repeats_no_way_of_the_next_trip(car, trip):
    car.define("trips/drive", trip)
    car.send(car.park(3))
    late = car.go(20) + car.park(35)
    car.upload(without(car.park(1, **NO_FIX), "odo") + car.go(10) + car.park(35) + late)
    car.expect_trips(4500)
    assert car.has_left_out() == (trip is DRIVE)


def test_a_late_round_trip_counts_after_the_next_trip(car):
    car.send(car.park(3))
    late = car.go(10) + car.go(10, -150) + car.park(35)
    car.upload(car.park(1) + car.go(10) + car.park(35) + late)
    car.expect_trips(1500, 3000)
    assert not car.has_left_out()


@pytest.mark.parametrize("ahead", [0, 1])
def test_single_positions_that_follow_their_trip_are_left_out(car, ahead):
    car.define("trips/drive", {"begin": "speed > 5"})
    car.send(car.park(3))
    samples = car.go(5) + car.park(1)
    car.send(without(samples + car.go(ahead), "lat", "lon", "odo") + without(samples, "speed"))
    assert car.node.get("/v1/devices/car/trips")["left_out"]["samples"] == len(samples)


def test_the_way_after_the_last_reading_counts_once(car):
    car.define("trips/drive", BY_ODOMETER)
    car.send(car.park(3) + car.go(20) + without(car.go(5) + car.park(35), "odo") + car.go(10))
    car.expect_trips(3750, 1500)


@pytest.mark.parametrize("trip", [DRIVE, BY_ODOMETER], ids=["fixes", "odometer"])
def test_a_dead_zone_up_to_a_car_park_is_left_out_until_its_buffer_comes(car, trip):
    car.define("trips/drive", trip)
    car.send(car.park(3) + car.go(10))
    late = car.go(120)
    car.send(car.park(1))
    left_out = car.node.get("/v1/devices/car/trips")["left_out"]
    assert (left_out["from"], left_out["to"]) == ((late[0]["ts"] - 10) * 1000, car.now * 1000)
    car.upload(late)
    car.expect_trips(1500, 18_000)
    assert not car.has_left_out()


def test_a_sample_from_just_before_a_handover_is_the_last_renters(car):
    car.tag(rental="A")
    car.now = int(time.time()) - 21
    car.send(car.park(1))
    car.tag(rental="B")
    car.send(car.go(1))
    assert [each["tags"] for each in car.node.get("/v1/open-trips")["trips"]] == [{"rental": "A"}]


@pytest.mark.parametrize(("earlier", "metres"), [("none", []), ("A", [0, 750])])
def test_old_samples_do_not_split_a_trip_that_a_tag_has_begun(car, earlier, metres):
    car.define("trips/drive", {"begin": "tag('rental') != 'none'", "tags": "rental"})
    car.tag(rental=earlier)
    car.now = int(time.time()) - 120
    car.send(car.park(3))
    car.tag(rental="none")
    car.tag(rental="B")
    car.send(car.go(5) + without(car.go(1), "ts"))
    assert car.listed("trips", "distance_m") == metres
    (trip,) = car.node.get("/v1/open-trips")["trips"]
    assert (trip["distance_m"], trip["tags"]) == (150, {"rental": "B"})


def test_an_earlier_gap_gives_a_split_trip_no_top_speed(car):
    car.send(car.park(3) + car.go(3, 400))
    first = car.go(10)
    car.send(car.go(3))
    stop = car.park(35)
    car.send(car.park(1) + car.go(4))
    last = car.go(10)
    car.upload(car.go(1) + stop)
    car.upload(first + last)
    car.expect_trips(3150, 2250)
    assert car.listed("trips", "top_speed") == [144, 54]


def test_a_late_stop_keeps_a_lower_top_speed_after_it(car):
    car.send(car.park(3) + car.go(3, 400))
    late = car.park(35) + car.go(3)
    car.upload(car.go(1) + car.go(1, 300) + car.go(1) + late)
    car.expect_trips(1200, 1050)
    assert car.listed("trips", "top_speed") == [144, 108]


@pytest.mark.parametrize("trip", [DRIVE, BY_ODOMETER], ids=["fixes", "odometer"])
def test_a_split_trip_goes_on_from_the_late_stop(car, trip):
    car.define("trips/drive", trip)
    car.send(car.park(3) + car.go(3))
    late = car.go(10) + car.park(35)
    car.upload(without(car.park(1, **NO_FIX), "odo") + car.go(4) + late)
    car.expect_trips(1950, 600)


def drive_with_gaps(car, choices):
    """Returns the samples of three legs. Some stretches come late, and some values never."""
    samples, buffers = [], []
    car.send(car.park(3))
    for _ in range(3):
        for _ in range(choices.randint(3, 15)):
            samples += car.go(1, choices.choice((100, 150, 250, 400)))
        samples += car.park(choices.choice((3, 9, 14)))
    samples = [without([each], "odo")[0] if choices.random() < 0.3 else each for each in samples]
    rest = samples + car.park(2)
    while len(rest) > 3:
        start = choices.randint(0, min(20, len(rest) - 3))
        end = choices.randint(start + 1, min(start + 20, len(rest) - 2))
        newest = rest[end]
        if choices.random() < 0.3:
            (newest,) = without([{**newest, **NO_FIX}], "odo")
        car.send([*rest[:start], newest])
        buffers.append(rest[start:end])
        rest = rest[end + 1 :]
        if choices.random() < 0.7:
            car.upload(buffers.pop(choices.randrange(len(buffers))))
    car.upload(rest + list(itertools.chain(*buffers)))
    return samples


def faults_of_trips(answer, samples):
    """Only the samples within the span of `left_out` may be missing from the trips."""

    def within(start, end, candidates):
        return [each for each in candidates if start <= each["ts"] * 1000 <= end]

    def metres(steps):
        return sum(each["speed"] * 100 / 36 for each in steps)

    span = answer.get("left_out", {"from": 0, "to": 0})
    excused = within(span["from"], span["to"], samples)
    trips = sorted(answer["trips"], key=lambda each: each["started_at"])
    lacking = metres(samples) - sum(each["distance_m"] for each in trips)
    if not -5 <= lacking <= metres(excused) + 5:
        yield f"{lacking} metres are lacking"
    if any(a["ended_at"] > b["started_at"] for a, b in itertools.pairwise(trips)):
        yield "trips overlap"
    in_trips = []
    for trip in trips:
        own = within(trip["started_at"], trip["ended_at"], samples)
        in_trips += own
        least = max((each["speed"] for each in own if each not in excused), default=0)
        if trip["top_speed"] not in [each["speed"] for each in own if each["speed"] >= least]:
            yield "wrong top speed"
    if any(each["speed"] and each not in in_trips + excused for each in samples):
        yield "a movement is in no trip"


@pytest.mark.parametrize("trip", [DRIVE, BY_ODOMETER], ids=["fixes", "odometer"])
@pytest.mark.parametrize("seeds", [15, pytest.param(150, marks=pytest.mark.long)])
def test_each_metre_of_a_seeded_drive_counts_once_or_is_left_out(car, trip, seeds):
    car.define("trips/drive", {**trip, "for": "1m"})
    wrong = []
    for seed in range(seeds):
        car = Car(car.node, car.client, f"car-{seed}")
        samples = drive_with_gaps(car, random.Random(seed))
        car.send(car.park(8))
        answer = car.node.get(f"/v1/devices/{car.name}/trips")
        wrong += [(seed, fault) for fault in faults_of_trips(answer, samples)]
    if trip is BY_ODOMETER:  # Its `left_out` is only about the metres.
        wrong = [(seed, fault) for seed, fault in wrong if "metres" in fault or "overlap" in fault]
    assert not wrong


def define_visits(car, **more):
    lots = [
        {
            "type": "Feature",
            "properties": {"name": name, "radius": 100},
            "geometry": {"type": "Point", "coordinates": [8, 50 + 600 * number * METRE]},
        }
        for number, name in enumerate("ABC")
    ]
    car.define("zones/lots", {"geojson": lots})
    car.define("alerts/visit", {"when": "in_zone('lots')", "each_feature": True, **more})


def test_late_samples_repeat_no_visit(car):
    define_visits(car)
    car.send(car.park(3))
    late = car.go(8)
    car.upload(car.park(1) + late)
    assert car.listed("events", "feature") == list("AACBB")


@pytest.mark.parametrize("ahead", [1, 8])
def test_late_samples_repeat_no_alert_with_a_duration(car, ahead):
    car.define("alerts/fast", {"when": "speed > 50", "for": "1m"})
    car.send(car.park(3))
    late = car.go(10)
    car.upload(car.go(ahead) + late)
    car.send(car.go(8) + car.park(1))
    assert car.listed("events", "event") == ["raised", "cleared"]


@pytest.mark.parametrize("is_cleared", [False, True])
def test_late_samples_repeat_no_alert_that_is_cleared_or_suspended(car, is_cleared):
    car.define("alerts/fast", {"when": "speed > 50", "for": "1m"})
    car.send(car.park(3))
    late = car.go(10)
    if is_cleared:
        car.upload(car.go(8) + car.park(1) + late)
    else:
        car.upload(car.go(1) + car.go(1, speed=None) + late)
        car.send(car.go(8) + car.park(1))
    assert car.listed("events", "event") == ["raised", "cleared"]


def test_an_edit_starts_no_other_alert(car):
    car.define("alerts/door", {"when": "door", "for": "1h"})
    car.send(car.park(1, door=True))
    car.define("alerts/other", {"when": "door"})
    car.define("alerts/door", {"when": "door"})
    assert wait_until(lambda: car.listed("events", "alert"), what="the alert") == ["door"]


def test_an_edit_keeps_a_visit(car):
    define_visits(car)
    car.send(car.park(1))
    define_visits(car, match="c*")
    car.send(car.go(1, 600))
    assert car.listed("events", "feature") == list("AAB")


def test_an_edit_keeps_a_pending_condition(car):
    car.define("alerts/door", {"when": "door", "for": "1h"})
    car.send(car.park(1, door=True))
    car.define("alerts/door", {"when": "door", "for": "1s"})
    wait_until(lambda: car.listed("events", "event") == ["raised"], what="the alert")


def test_an_edit_of_the_duration_keeps_the_time_that_has_passed(car):
    car.define("alerts/fast", {"when": "speed > 50", "for": "10m"})
    samples = car.go(60)
    car.send(samples[:50])
    car.define("alerts/fast", {"when": "speed > 50", "for": "9m"})
    car.send(samples[50:])
    assert car.listed("events", "at") == [(samples[0]["ts"] + 540) * 1000]


@pytest.mark.parametrize(("limit", "events"), [(20, ["raised"]), (5, ["raised", "cleared"])])
def test_only_an_edit_of_when_clears_an_alert_between_its_conditions(car, limit, events):
    car.define("alerts/low", {"when": "fuel < 20", "clear": "fuel > 30"})
    car.send(car.park(1, fuel=10) + car.park(1, fuel=25))
    car.define("alerts/low", {"when": f"fuel < {limit}", "clear": "fuel > 40"})
    car.send(car.park(1, fuel=25))
    assert car.listed("events", "event") == events


@pytest.mark.parametrize(("before", "after"), [(0, 0), (0, 2), (5, 0)])
def test_an_edit_of_the_odometer_adds_no_distance(car, before, after):
    car.define("trips/drive", BY_ODOMETER)
    car.send(car.park(3) + car.go(before))
    car.define("trips/drive", {**DRIVE, "odometer": "odo + 2000"})
    car.send(car.park(after) + car.go(10))
    car.expect_trips(car.driven)
    assert not car.has_left_out()


def test_a_null_result_suspends_a_duration(car):
    car.define("alerts/fast", {"when": "speed > 50", "for": "5m"})
    samples = car.go(10) + car.go(40, speed=None) + car.go(25)
    car.send(samples)
    assert car.listed("events", "at") == [(samples[0]["ts"] + 400 + 300) * 1000]


@pytest.mark.parametrize("before", [0, 3], ids=["parked", "stopped"])
def test_positions_that_precede_their_speeds_are_left_out(car, before):
    car.send(car.park(3) + car.go(before) + car.park(2))
    samples = car.go(5) + car.go(5, -150)
    car.send(without(samples, "speed") + without(samples, "lat", "lon", "odo"))
    left_out = car.node.get("/v1/devices/car/trips")["left_out"]
    assert (left_out["from"], left_out["to"]) == (samples[0]["ts"] * 1000, car.now * 1000)


@pytest.mark.parametrize("ahead", [1, 3])
def test_a_late_stop_goes_on_after_a_gap_that_ends_with_a_null_speed(car, ahead):
    car.send(car.park(3) + car.go(3))
    late = car.go(10) + car.park(20, speed=None)
    car.upload(car.park(ahead, speed=None) + late)
    car.send(car.park(20, speed=None) + car.go(5))
    car.expect_trips(1950, 750)


@pytest.mark.parametrize("stop", [0, 35], ids=["short", "long"])
def test_a_buffer_that_would_have_continued_a_recorded_trip_is_left_out(car, stop):
    car.send(car.park(3) + car.go(4) + car.park(1))
    late = car.park(stop) + car.go(39)
    car.upload(car.go(1) + late)
    car.expect_trips(600, 6000)
    assert car.has_left_out() == (stop == 0)


def test_the_earlier_time_of_a_recorded_event_is_left_out(car):
    car.define("alerts/low", {"when": "fuel < 20"})
    car.send(car.park(3, fuel=90))
    late = car.park(10, fuel=10)
    car.upload(car.park(1, fuel=10) + late)
    assert car.listed("events", "at") == [car.now * 1000]
    assert car.node.get("/v1/devices/car/events")["left_out"]["from"] == late[0]["ts"] * 1000


def latitudes(node):
    return [lat for _, lat in node.get("/v1/devices/car/track")["geometry"]["coordinates"]]


def test_a_track_has_no_wild_fix_of_a_reversed_buffer(car):
    car.send(reversed(car.go(3) + car.go(1, lat=45) + car.go(3)))
    assert [round(lat) for lat in latitudes(car.node)] == [50] * 6


def test_a_track_has_no_position_without_satellites(start_broker, join):
    node = start_broker(with_api(""), sections("teltonika"))
    car = Car(node, join(node))
    for minute, (lat, satellites) in enumerate([(50, 9), (50.04, 0), (50.001, 9)]):
        values = {"ts": (car.now + 60 * minute) * 1000, "latlng": f"{lat},8", "sat": satellites}
        car.publish("teltonika/car/data", {"state": {"reported": values}})
    assert latitudes(node) == [50, 50.001]


@pytest.mark.parametrize("no_fix", [NO_FIX, {"valid": False}])
def test_a_late_fix_is_the_position_of_a_car_without_a_fix(car, no_fix):
    car.send(car.park(3))
    late = car.go(10)
    car.send(car.park(1, lat=51) + late + car.park(1, **no_fix))
    assert car.node.get("/v1/devices/car")["position"]["lat"] == late[-1]["lat"]
    late = car.go(10) + car.park(1, lat=51)
    car.send(car.park(1, **no_fix) + late)
    assert car.node.get("/v1/devices/car")["position"]["lat"] == late[-2]["lat"]


@pytest.mark.parametrize("newer", [[None], [None, 90, None]], ids=["null", "decided"])
def test_a_late_change_stands_while_the_condition_is_null(car, newer):
    car.define("alerts/low", {"when": "fuel < 20"})
    car.send(car.park(3, fuel=90))
    late = car.park(10, fuel=10)
    car.upload([car.park(1, fuel=each)[0] for each in newer] + late)
    assert car.listed("events", "event") == (["raised", "cleared"] if 90 in newer else ["raised"])
    car.send(car.park(1, fuel=90))
    assert car.listed("events", "event") == ["raised", "cleared"]


def send_signals(car, samples, names):
    for each in samples:
        signals = [{"ts": each["ts"] * 1000 + 20 * i, n: each[n]} for i, n in enumerate(names)]
        car.publish("batch/car", {"samples": signals})


@pytest.mark.parametrize("names", ["speed lat lon", "lat lon speed"])
@pytest.mark.parametrize("has_parked", [False, True])
def test_signals_with_their_own_times_are_one_sample(car, names, has_parked):
    start, late = car.park(3) + car.go(4), car.go(10)
    if has_parked:
        late += car.park(35)
        car.now += 40_000
        late += car.park(1)
    late += car.go(5, -150)
    send_signals(car, start + car.go(1, -150) + late, names.split())
    car.upload([])
    send_signals(car, car.go(3, -150) + car.go(1, -150, speed=0), names.split())
    car.expect_trips(*([600, 1500, 1500] if has_parked else [3600]))


def test_a_car_turns_in_a_gap_that_ends_without_a_fix(car):
    car.send(car.park(3) + car.go(4))
    late = car.go(20) + car.go(5, -150)
    car.upload(car.go(1, -150, **NO_FIX) + car.go(3, -150) + late)
    car.expect_trips(car.driven)


def test_a_track_pairs_coordinates_by_their_times(car):
    samples = [car.go(1, lon=8 + step / 1000)[0] for step in range(5)]
    for each in samples[::-1] * 2:
        car.send([{"ts": each["ts"], "lat": each["lat"]}])
        car.send([{"ts": each["ts"] + 0.02, "lon": each["lon"]}])
    track = car.node.get("/v1/devices/car/track")["geometry"]["coordinates"]
    assert track == [pytest.approx([each["lon"], each["lat"]]) for each in samples]


@pytest.mark.parametrize("has_had_fix", [False, True])
@pytest.mark.parametrize("is_apart", [False, True])
def test_a_late_fix_needs_no_earlier_fix_and_can_come_in_halves(car, has_had_fix, is_apart):
    car.send(car.park(int(has_had_fix)))
    late = car.go(1, lon=8.001) + car.go(1, lon=8.002)
    car.send(car.park(1, **NO_FIX))
    for each in late:
        halves = without([each], "lon") + without([{**each, "ts": each["ts"] + 0.02}], "lat")
        car.send(halves if is_apart else [each])
    position = car.node.get("/v1/devices/car")["position"]
    assert (position["lat"], position["lon"]) == (late[-1]["lat"], 8.002)


def test_a_late_fix_does_not_bring_an_erased_position_back(car):
    samples = car.go(2)
    car.send(samples)
    assert car.node.api("DELETE", f"/v1/devices/car?from=0&to={car.now * 1000}")[0] < 300
    car.send(samples[:1])
    assert car.node.get("/v1/devices/car")["position"] is None


@pytest.mark.parametrize(("lasts", "ahead"), [({}, 1), ({"for": "1m"}, 1), ({"for": "1m"}, 8)])
@pytest.mark.parametrize("episodes", [1, 2])
def test_a_null_after_a_gap_ends_no_episode(car, lasts, ahead, episodes):
    car.define("alerts/low", {"when": "fuel < 20", **lasts})
    car.send(car.park(3, fuel=90))
    late = car.park(10, fuel=10)
    car.send(car.park(1, fuel="unknown") + car.park(episodes - 1, fuel=90))
    car.upload(car.park(ahead, fuel=10) + late)
    car.send(car.park(8, fuel=10) + car.park(1, fuel=90))
    assert sorted(car.listed("events", "event")) == sorted(["raised", "cleared"] * episodes)


@pytest.mark.long
def test_an_interrupted_upload_waits_longer_than_a_whole_one(car):
    van = Car(car.node, car.client, "van")
    for each in car, van:
        each.send(each.park(3))
        late = each.go(5) + each.go(5, -150) + each.park(2)
        each.send(each.park(1) + (late if each is van else late[:2] + late[8:]))
        if each is car:
            rest = late[2:8]
    wait_until(lambda: van.listed("trips", "late"), what="the trip of the whole upload")
    car.upload(rest)
    car.expect_trips(1500)
    assert not car.has_left_out()


def test_a_trip_marks_the_reports_of_an_undated_boot(car):
    car.define("trips/drive", {"begin": "speed > 5"})
    mark = [("user_property", ("naru-undated", "1"))]
    for lacks, properties in ("odo", mark), ("ts", mark), ("ts", []):
        start, stop = without(car.go(1) + car.park(1), lacks)
        car.client.publish("vehicles/car/telemetry", json.dumps(start), 1, False, properties)
        car.send([stop])
    assert car.listed("trips", "undated") == [None, True, None]


def test_a_resent_sample_without_a_speed_is_no_stop(car):
    car.send(car.park(3) + car.go(3) + car.go(1, speed=None) * 2)
    stopped_at = (car.now + 10) * 1000
    car.expect_trips(600)
    assert car.listed("trips", "ended_at") == [stopped_at]


def test_a_resent_sample_of_a_recorded_trip_begins_no_other(car):
    samples = car.park(3) + car.go(3, fuel=50)
    car.now += 3600
    car.send([*samples, {"ts": car.now, "fuel": 50}, samples[-1]])
    car.expect_trips(450)
