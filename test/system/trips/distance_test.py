"""The distance of a range of time, as a backend bills by it."""

import json
import time

import pytest

from fast_clock import DAY, FastClock
from http_api import ApiClient, client_of, run_naru, with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from stepped_clock import SteppedClock

TRIP = "trip drive\nbegin speed > 5\nend speed < 1\nfor 5m\nodometer km * 1000\ntags rental\n"
SECTIONS = f"{DEFAULT_SECTIONS}\n{STATE_RULE}time ts\n\n{TRIP}"
BATCHES = f"""{DEFAULT_SECTIONS}
{STATE_RULE}where type = 'log'
time ts

rule samples
from vehicles/+/telemetry
where type = 'batch'
split samples
time ts
to $state
key ${{topic[1]}}

{TRIP}"""
METRE = 1 / 111_195  # In degrees of latitude.
HOUR = 3_600_000


def now():
    return int(time.time() * 1000)


class Car:
    """Reports every ten seconds, from an hour ago on."""

    def __init__(self, node, client, name="car", since=HOUR):
        self.node, self.client, self.name = node, client, name
        self.now = now() - since
        self.start = self.now + 10_000  # The time of the first report.
        self.metres = 0

    def go(self, count, step=100, has_fix=True):
        samples = []
        for _ in range(count):
            self.now += 10_000
            self.metres += step
            place = {"lat": 50 + self.metres * METRE, "lon": 8} if has_fix else {}
            odometer = 800 + self.metres / 1000
            samples.append({"ts": self.now, "speed": step * 0.36, "km": odometer, **place})
        return samples

    def send(self, messages):
        for each in messages:
            answer = self.client.publish(f"vehicles/{self.name}/telemetry", json.dumps(each), 1)
            assert answer.code < 0x80

    def ask(self, route="distance", more=""):
        return self.node.get(f"/v1/devices/{self.name}/{route}?from={self.start}{more}")


@pytest.fixture
def car(start_broker, join):
    node = start_broker(with_api(), SECTIONS)
    return Car(node, join(node))


def summary(answer):
    return answer["status"], answer["distance_m"], answer["distance_source"]


@pytest.mark.parametrize("is_newest_first", [False, True])
def test_a_bill_waits_for_the_ramp_of_a_garage(car, is_newest_first):
    car.send(car.go(2, 0) + car.go(12))
    last_report = car.now
    buffer = car.go(4, 50, has_fix=False) + car.go(3, 0, has_fix=False)
    end = f"&to={car.now + 1}"
    early = car.ask(more=end)
    assert summary(early) == ("waiting", 1200, "odometer")
    assert early["reported_until"] == car.ask("trips", end)["reported_until"] == last_report
    assert early["gaps"] == [{"from": last_report, "to": car.now + 1}]

    car.now += 600_000  # The next renter drives up the ramp.
    buffer += car.go(1, 0, has_fix=False) + car.go(4, 50, has_fix=False)
    if is_newest_first:
        car.send(car.go(1))
        assert car.ask(more=end)["status"] == "waiting"
    car.send(buffer)
    bill = car.ask(more=end)
    assert summary(bill) == ("complete", 1400, "odometer")
    assert [drive["distance_m"] for drive in bill["drives"]] == [1400]
    assert (bill["trip"], bill["gaps"]) == ("drive", [])
    assert "reported_until" not in car.ask("trips", end)


def test_a_car_that_is_locked_and_sleeps_has_a_final_distance(car):
    car.send(car.go(2, 0) + car.go(12) + car.go(2, 0))
    last_report = car.now
    locked = f"&to={last_report + 20_000}"
    assert car.ask(more=locked)["status"] == "waiting"
    bill = car.ask(more=f"{locked}&parked=true")
    assert (*summary(bill), bill["reported_until"]) == ("complete", 1200, "odometer", last_report)
    words = "devices", "distance", "car", "--from", str(car.start), "--to", str(car.now + 20_000)
    assert "complete" in run_naru(car.node, *words, "--parked").stdout
    assert car.node.api("GET", "/v1/devices/car/distance?parked=true")[0] == 400
    car.now += 600_000  # The next customer comes.
    car.send(car.go(1, 0) + car.go(5))
    assert summary(car.ask(more=locked)) == summary(bill)


@pytest.mark.parametrize(("stops", "silence"), [(2, 300_000), (0, 70_000)], ids=["stood", "drove"])
def test_a_lock_closes_no_time_in_which_the_car_may_have_driven(car, stops, silence):
    car.send(car.go(2, 0) + car.go(12, 200) + car.go(stops, 0))
    assert car.ask(more=f"&to={car.now + silence}&parked=true")["status"] == "waiting"


@pytest.mark.parametrize("has_state", [True, False])
def test_an_upload_counts_however_late_it_is(start_broker, join, has_state):
    streams = DEFAULT_SECTIONS.replace("retention 48h", "retention 30d")
    sections = f"{streams}\n{STATE_RULE}" if has_state else streams
    node = start_broker(with_api(), sections)
    clock = FastClock([node])
    node.restart()
    car = Car(node, join(node))
    car.send(car.go(2, 0) + car.go(10))
    first, second = car.go(20), car.go(20)
    car.send(car.go(10) + car.go(2, 0))
    end = f"&to={car.now}"

    def park_for_a_day(with_sections):
        node.sections = with_sections
        node.restart()
        for _ in range(16):
            clock.skip(DAY // 16)
            car.client, car.now = join(node), now() + clock.skipped * 1000 - 100_000
            car.send(car.go(7, 0))

    park_for_a_day(sections)
    answer = car.ask(more=end)
    assert answer["status"] == "waiting"
    assert answer["distance_min_m"] <= 6000 < 20_000 < answer["distance_max_m"]
    # No state sees this upload. It marks the records that a request has no reason to read.
    park_for_a_day(streams)
    car.send(first)
    park_for_a_day(sections)
    car.send(second)
    answer = car.ask(more=end)
    if has_state:
        assert answer["gaps"] == [{"from": first[0]["ts"] - 10_000, "to": second[0]["ts"]}]
        answer = car.ask(more=f"{end}&exhaustive=true")
    assert summary(answer) == ("complete", pytest.approx(6000, abs=5), "positions")
    assert 5700 < answer["distance_min_m"] < 6000 < answer["distance_max_m"] < 6600


def test_the_odometer_is_read_from_days_before(start_broker, join):
    node = start_broker(with_api(), SECTIONS.replace("retention 48h", "retention 30d"))
    clock = SteppedClock(node)
    clock.set(-3 * 86_400, has_ntp=True)
    node.restart()
    car = Car(node, join(node), since=73 * HOUR)
    car.send(car.go(2, 0))
    node.terminate()
    clock.set(0, has_ntp=True)
    node.start()
    car.client = join(node)
    car.start = car.now = now() - HOUR
    car.send(car.go(5, 300) + car.go(2, 0))
    assert summary(car.ask(more=f"&to={car.now}")) == ("complete", 1500, "odometer")


def test_the_defaults_measure_by_positions(start_broker, join):
    node = start_broker(with_api())
    car = Car(node, join(node))
    car.send(car.go(2, 0) + car.go(10) + car.go(2, 0))
    answer = car.ask(more=f"&to={car.now}")
    assert summary(answer) == ("complete", pytest.approx(1000, abs=2), "positions")
    assert answer["trip"] is None and len(answer["drives"]) == 1


def test_a_request_chooses_the_definition(car):
    assert car.node.api("PUT", "/v1/trips/any", {"begin": "speed > 0", "match": "van*"})[0] < 300
    car.send(car.go(2, 0) + car.go(10) + car.go(2, 0))
    answer = car.ask(more="&trip=any")
    assert (answer["distance_source"], len(answer["drives"])) == ("positions", 1)
    status, refusal = car.node.api("GET", "/v1/devices/car/distance?trip=drove")
    assert status == 404 and "'drove'" in refusal["error"]


def test_a_device_without_a_stream_is_told_what_to_configure(start_broker, join):
    node = start_broker(with_api(), f"{STATE_RULE}time ts\n\n{TRIP}")
    car = Car(node, join(node))
    car.send(car.go(2))
    status, refusal = node.api("GET", "/v1/devices/car/distance")
    assert status == 404 and "define a stream, and a rule" in refusal["error"]


def test_an_erasure_cuts_only_its_own_rental(car):
    car.send(car.go(2, 0) + car.go(10) + car.go(2, 0))
    handover = car.now
    car.send(car.go(2, 0) + car.go(5) + car.go(2, 0))
    assert car.node.api("DELETE", f"/v1/devices/car?from={car.start}&to={handover}")[0] == 200
    assert summary(car.ask(more=f"&to={handover}")) == ("cut", None, None)
    assert summary(car.ask(more=f"&to={car.now}")) == ("cut", 500, "odometer")
    car.start = handover
    assert summary(car.ask(more=f"&to={car.now}")) == ("complete", 500, "odometer")
    assert car.node.api("DELETE", "/v1/devices/car?all=true")[0] == 200
    assert summary(car.ask(more=f"&to={car.now}")) == ("cut", None, None)


def test_retention_cuts_a_range(start_broker, join):
    node = start_broker(with_api(), SECTIONS.replace("retention 48h", "retention 1s"))
    car = Car(node, join(node))
    car.send(car.go(2, 0) + car.go(10) + car.go(2, 0))
    wait_until(lambda: car.ask(more=f"&to={car.now}")["status"] == "cut", 30, "the retention")


def test_every_node_keeps_a_token_to_its_device_and_times(start_cluster, join):
    nodes = start_cluster(with_api(), SECTIONS)
    car = Car(nodes[0], join(nodes[0]))
    car.send(car.go(2, 0) + car.go(10) + car.go(40, 0))
    begin = car.now
    car.send(car.go(2, 0) + car.go(5) + car.go(40, 0))
    limits = {"from": begin, "to": car.now, "devices": "car"}
    token = client_of(nodes[0], "viewer", **limits).token
    car.send(car.go(10))
    for renter in (ApiClient(node, token) for node in nodes):
        wait_until(lambda renter=renter: renter.get("/v1/identity").status == 200)
        answer = renter.get("/v1/devices/car/distance?from=0").expect()
        assert summary(answer) == ("complete", 500, "odometer")
        assert (answer["from"], answer["reported_until"]) == (begin, limits["to"])
        assert [drive["start"] for drive in answer["drives"]] == [None]
        assert renter.get("/v1/devices/van/distance").status == 403


def test_naru_prints_the_distance_and_warns_of_an_early_list(car):
    car.send(car.go(2, 0) + car.go(10) + car.go(2, 0))
    limits = ("--from", str(car.start), "--to", "-58m")
    printed = run_naru(car.node, "devices", "distance", "car", *limits)
    assert printed.returncode == 0 and "1000\todometer\tcomplete" in printed.stdout
    listed = run_naru(car.node, "devices", "trips", "car", "--to", "-1m")
    assert listed.returncode == 0 and "has not reported up to the end" in listed.stderr


def in_batches(samples):
    """A batch each minute, and a log with the odometer that overtakes every second batch."""
    for number, first in enumerate(range(0, len(samples), 6)):
        minute = samples[first : first + 6]
        if number % 2 == 0:
            yield {**minute[min(2, len(minute) - 1)], "type": "log"}
        values = [{key: each[key] for key in each if key != "km"} for each in minute]
        yield {"type": "batch", "samples": values}


def test_a_way_that_the_odometer_has_counted_is_not_left_out(start_broker, join):
    node = start_broker(with_api(), BATCHES)
    car = Car(node, join(node))
    car.send(in_batches(car.go(6, 0) + car.go(60) + car.go(48, 0)))
    trips = car.ask("trips")
    assert [trip["distance_m"] for trip in trips["trips"]] == [6000]
    assert "left_out" not in trips
    assert "left_out" in car.ask("events")
    assert summary(car.ask(more=f"&to={car.now}")) == ("complete", 6000, "odometer")
