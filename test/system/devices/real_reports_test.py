"""Batches, partial reports, wills and lost fixes reach the state, the map and guards."""
import json
import random
import time

import pytest

from cluster_actions import names_on
from command_devices import take_commands
from guarded_cars import publish, verdict
from narud_server import wait_until
from raw_mqtt import V5, Will
from replicated_cluster import await_leaders

RULES = {
    "plain": "time ts",
    "nested": "select gps.speed",
    "batch": "split samples\neach_where hdop is null or hdop < 5\ntime ts",
    "chosen": "select sp / 10 as speed, gear\nposition y / 100, x / 100",
}
BROKER_SETTINGS = "shards 3\n"
BROKER_SECTIONS = "".join(f"rule {name}\nfrom {name}/+\nto $state\nkey ${{topic[1]}}\n{lines}\n\n"
                          for name, lines in RULES.items())
SEOUL, BUSAN = {"lat": 37.5, "lon": 127}, {"lat": 35.1, "lon": 129}


@pytest.fixture
def car(broker, join):
    return take_commands(join(broker))


def reported(node, car):
    return node.get(f"/v1/devices/{car.client_id}/state")["reported"]


def position(node, car):
    return node.get(f"/v1/devices/{car.client_id}")["position"]


def drive_into_garage(node, car, length):
    """Sends a shuffled batch, and returns the last fix in it."""
    start = int(time.time() - 2 - length) * 1000
    samples = [{"ts": start + 1000 * n, "speed": n, **SEOUL} for n in range(length)]
    samples[0]["gear"] = "D"
    samples[-1].update(speed=0, lat=0, lon=0)
    fix = {**SEOUL, "at": samples[-2]["ts"]}
    samples.append({"ts": start + 1000 * length, "speed": 99, "hdop": 9})
    random.Random(length).shuffle(samples)
    publish(car, "batch/CAR", {"fw": 3, "samples": samples})
    assert {"speed": 0, "gear": "D", "fw": 3}.items() <= reported(node, car).items()
    assert verdict(node, car) == "sent"
    return fix


@pytest.mark.parametrize("length", [2, 5_999])
def test_a_batch_is_merged_in_the_order_of_measurement(broker, car, length):
    assert drive_into_garage(broker, car, length) == position(broker, car)


def test_the_last_fix_survives_a_failover(start_cluster, join):
    leader, *others = start_cluster("", BROKER_SECTIONS)
    client = take_commands(join(others[0], V5, *names_on(leader, "car")))
    fix = drive_into_garage(others[0], client, 60)
    leader.kill9()
    await_leaders(others)
    assert position(others[1], client) == fix


@pytest.mark.parametrize("odd", [{"ts": "noon"}, {"ts": 0}, {"hdop": "n/a"}])
@pytest.mark.parametrize("step", [1, -1])
def test_an_odd_sample_costs_no_other_and_satisfies_no_guard(broker, car, odd, step):
    publish(car, "plain/CAR", {"ts": time.time() - 60, "speed": 0})
    samples = [{"ts": time.time() - 30, "speed": 0, "gear": "P"}, {"speed": 90, **odd}]
    publish(car, "batch/CAR", {"samples": samples[::step]})
    assert reported(broker, car)["gear"] == "P"
    assert "speed is not known" in verdict(broker, car)


@pytest.mark.parametrize("nothing", [None, 0, "", 999, float("nan")])
def test_the_last_fix_stays_until_the_state_is_deleted(broker, car, nothing):
    publish(car, "plain/CAR", {**SEOUL, "cell": BUSAN})
    fix = position(broker, car)
    publish(car, "plain/CAR", {"lat": nothing, "lon": nothing, "cell": BUSAN})
    assert SEOUL.items() <= fix.items() and position(broker, car) == fix
    assert verdict(broker, car, "distance(lat, lon, 37.5, 127) > 500") != "sent"
    assert broker.api("DELETE", f"/v1/devices/{car.client_id}/state")[0] == 200
    publish(car, "plain/CAR", {"destination": BUSAN})
    assert position(broker, car) is None


@pytest.mark.parametrize("own", [
    SEOUL, {"gps": SEOUL}, {"position.latitude": 37.5, "position.longitude": "127"},
    {"state": {"location": SEOUL}}, {"latlng": "+37.5, 127"}])
def test_the_position_is_the_cars_own(broker, car, own):
    publish(car, "plain/CAR", {**own, "ts": time.time() - 5})
    publish(car, "plain/CAR", {"cell": BUSAN, "destination": {"location": BUSAN}})
    assert SEOUL.items() <= position(broker, car).items()


@pytest.mark.parametrize("name", ["location", "vehicle"])
def test_a_live_position_replaces_a_stale_one(broker, car, name):
    for age_s, values, expected in [
            (7200, SEOUL, SEOUL), (7100, {name: BUSAN}, SEOUL),
            (3600, {"home": {"location": BUSAN}, "cell": BUSAN}, SEOUL),
            (60, {name: BUSAN}, BUSAN), (50, {name: {"lat": 0, "lon": 0}}, BUSAN),
            (40, {**SEOUL, name: BUSAN}, SEOUL)]:
        publish(car, "plain/CAR", {**values, "ts": time.time() - age_s})
        assert expected.items() <= position(broker, car).items(), age_s


def test_select_keeps_what_a_message_lacks_or_garbles(broker, car):
    publish(car, "plain/CAR", BUSAN)
    publish(car, "chosen/CAR", {"sp": 0, "y": 3750, "x": 12700})
    publish(car, "chosen/CAR", {"gear": "P"})
    assert verdict(broker, car, "speed = 0 and gear = 'P'") == "sent"
    assert SEOUL.items() <= position(broker, car).items()
    publish(car, "chosen/CAR", {"sp": "n/a", "gear": "D"})
    assert {"speed": 0, "gear": "D"}.items() <= reported(broker, car).items()
    assert "speed is not known" in verdict(broker, car)


@pytest.mark.parametrize("odd", [[[[[[[[[[1]]]]]]]]], "x" * 20_000, "x" * 40_000], ids=len)
def test_a_field_that_does_not_fit_costs_no_other(broker, car, odd):
    publish(car, "plain/CAR", {"speed": 90, "door": {"open": 0}, "notes": "x" * 20_000})
    dead_letters = broker.counter("dead_letters")
    publish(car, "plain/CAR", {"speed": 0, "door": {"open": odd}})
    assert verdict(broker, car) == "sent"
    assert "not known" in verdict(broker, car, "door.open = 0")
    assert broker.counter("dead_letters") == dead_letters + 1


def test_the_time_zero_updates_the_state_but_satisfies_no_guard(broker, car):
    publish(car, "plain/CAR", {"speed": 90, "ts": str(int(time.time()))})
    publish(car, "plain/CAR", {"speed": 0, "ts": 0})
    assert reported(broker, car)["speed"] == 0
    assert "not known" in verdict(broker, car)


@pytest.mark.parametrize("is_timed", [False, True])
def test_a_will_updates_the_state_but_satisfies_no_guard(broker, join, is_timed):
    name = f"will-{is_timed}"
    will = json.dumps({"speed": 0, "ts": time.time() - 60 if is_timed else None})
    client = join(broker, V5, name, will=Will(f"plain/{name}", will.encode(), 1))
    publish(client, "plain/CAR", {"speed": 90})
    client.close()
    wait_until(lambda: reported(broker, client)["speed"] == 0)
    assert "not known" in verdict(broker, take_commands(join(broker, V5, name)))


def test_a_device_behind_a_gateway_has_a_last_seen_time(broker, car):
    before = int(time.time() * 1000)
    car.ping()  # A shard reads the clock once for each event loop iteration.
    publish(car, "plain/trailer", {"speed": 0, "ts": time.time() - 3600})
    trailer = broker.get("/v1/devices/trailer")
    assert not trailer["connected"] and trailer["last_seen"] >= before


@pytest.mark.parametrize(("topic", "payload"), [
    ("batch/CAR", {"speed": 90, "samples": []}),
    ("batch/CAR", {"samples": [{"speed": 90}, {"speed": 0}]}),
    ("batch/CAR", {"samples": [{"ts": 1_700_000_000}, {"ts": 0, "speed": 90}]}),
    ("nested/CAR", {"gps": "no fix"}),
    ("plain/CAR", {"speed": {}}),
])
def test_a_late_report_does_not_undo_a_doubt(broker, car, topic, payload):
    publish(car, "plain/CAR", {"speed": 0, "ts": time.time() - 60})
    publish(car, topic, payload)
    publish(car, "plain/CAR", {"speed": 0, "ts": time.time() - 30})
    assert verdict(broker, car) != "sent"
