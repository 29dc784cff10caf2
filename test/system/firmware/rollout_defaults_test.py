"""What a rollout does without options: which cars fill a stage, and what counts as evidence."""

import time

import pytest

from cluster_actions import naru
from fast_clock import DAY, MINUTE, FastClock
from firmware_fleet import (
    STATE_SECTIONS,
    UpdatingCar,
    add_file,
    await_reason,
    await_rollout,
    await_state,
    has_command,
    roll_out,
    with_firmware,
)
from narud_server import wait_until
from raw_mqtt import V5

STAGES = [1, "100%"]
NEEDS_ONE = "stage 1 has 0 of the 1 results that it needs"
NEEDS_CAR = "stage 1 waits for a device that is online"


class Garage:
    """A node whose clock can jump, and the cars that connect to it."""

    def __init__(self, node, join):
        self.node, self.join, self.clock = node, join, FastClock([node])
        node.restart()
        for version in ("1.0", "2.0", "3.0"):
            add_file(node, version)

    def wake(self, name, **values):
        car = UpdatingCar(self.join(self.node, V5, name, keep_alive=0))
        if values:
            car.report(**values)
        return car

    def cars(self, count):
        return [self.wake(f"car{number}", firmware="1.0") for number in range(count)]

    def sleep(self, *cars):
        for car in cars:
            car.client.disconnect()
            wait_until(lambda car=car: not self.node.get(f"/v1/devices/{car.name}")["connected"])

    def start(self, cars, name="r", version="2.0", **fields):
        return roll_out(self.node, name, version, devices=[car.name for car in cars], **fields)

    def results(self, name="r", query=""):
        return self.node.get(f"/v1/campaigns/{name}/results?{query}")["results"]

    def await_health(self, *wanted, name="r"):
        def has_them():
            return tuple(each["health"] for each in self.results(name)) == wanted

        wait_until(has_them, 30, f"the health {wanted}")


@pytest.fixture
def garage(start_broker, join):
    return Garage(start_broker(with_firmware(), STATE_SECTIONS), join)


def counted(campaign, health):
    return sum(stage[health] for stage in campaign["rollout"]["stages"])


# ------------------------------------------------------------------- filling a stage


def test_a_stage_takes_cars_as_they_come_online_and_passes_over_current_ones(garage):
    node, cars = garage.node, garage.cars(12)
    garage.sleep(*cars)
    bench = garage.wake("car-bench", firmware="2.0")
    roll_out(node, "r", "2.0", match="car*", stages=[2, "100%"])
    await_reason(node, NEEDS_CAR)
    first = garage.wake("car7")
    await_reason(node, NEEDS_ONE)
    later = [garage.wake(f"car{number}") for number in range(3)]
    await_reason(node, "stage 1 has 0 of the 2 results that it needs")
    chosen = [car.name for car in [bench, *cars] if has_command(node, car)]
    assert chosen in [[car.name, first.name] for car in later]
    assert sorted(each["device"] for each in garage.results()) == sorted(
        car.name for car in [bench, *cars]
    )


def test_a_stage_finds_its_cars_anywhere_in_a_large_fleet(garage):
    node, cars = garage.node, garage.cars(3)
    sheet = node.directory / "tags.csv"
    sheet.write_text("device,model\n" + "".join(f"car{n},ev6\n" for n in range(4_500)))
    naru(node, "devices", "import-tags", sheet)
    roll_out(node, "r", "2.0", tags={"model": "ev6"}, stages=[3, "100%"], soak_s=DAY)
    for car in cars:
        car.update()
    await_reason(node, "stage 1 is soaking")
    node.crash_and_restart()
    listed = [line.split("\t")[0] for line in naru(node, "campaign", "results", "r").splitlines()]
    assert sorted(listed[:3]) == ["car0", "car1", "car2"]
    assert len(listed) == len(set(listed)) == 4_500


@pytest.mark.parametrize("ending", ["completed", "cancelled"])
def test_a_car_that_goes_to_sleep_gives_up_its_place(garage, ending):
    node, (sleeper, other) = garage.node, garage.cars(2)
    garage.sleep(other)
    roll_out(node, "r", "2.0", match="car*", stages=STAGES)
    sleeper.accept()
    garage.sleep(sleeper)
    other = garage.wake(other.name)
    garage.clock.skip(MINUTE)
    await_reason(node, NEEDS_ONE)
    sleeper.client = garage.wake(sleeper.name).client
    assert sleeper.ask("install")["answer"] == "wait"
    if ending == "cancelled":
        naru(node, "campaign", "cancel", "r")
        assert sleeper.ask("install")["answer"] == "stop"
        return
    naru(node, "campaign", "pause", "r")
    naru(node, "campaign", "resume", "r")
    other.accept()
    wait_until(lambda: other.ask("install")["answer"] == "go")
    assert sleeper.ask("install")["answer"] == "wait"
    other.reply("succeeded")
    other.report(firmware="2.0")
    wait_until(lambda: sleeper.ask("install")["answer"] == "go", 30, "the second stage")


def test_a_list_keeps_its_order_and_a_skipped_car_opens_no_stage(garage):
    node, cars = garage.node, garage.cars(5)
    garage.sleep(cars[1])
    garage.start(cars, stages=STAGES)
    cars[0].accept()
    cars[0].report(firmware="2.0")
    cars[0].reply("succeeded")
    await_reason(node, "stage 1 has no result, and its devices are offline")
    garage.clock.skip(DAY)
    garage.await_health("skipped", "offline", "pending", "pending", "pending")
    naru(node, "cmd", "cancel", "car1", "campaign-r")
    garage.await_health("skipped", "skipped", "in_progress", "pending", "pending")
    assert "already runs 2.0" in garage.results()[0]["health_reason"]
    cars[2].update()
    garage.await_health("skipped", "skipped", "healthy", "in_progress", "in_progress")


def test_a_rollout_to_current_cars_ends(garage):
    cars = [garage.wake(f"car{number}", firmware="2.0") for number in range(2)]
    roll_out(garage.node, "r", "2.0", match="car*", stages=STAGES, soak_s=DAY)
    first = wait_until(lambda: [car for car in cars if has_command(garage.node, car)], 30)
    for car in first + [car for car in cars if car not in first]:
        car.accept()
        car.reply("succeeded")
    assert counted(await_state(garage.node, "completed"), "skipped") == 2


# ------------------------------------------------------------------- evidence

CLOCKS = {
    "none": lambda _: {},
    "whole seconds": lambda _: {"ts": int(time.time())},
    "behind": lambda _: {"ts": int(time.time() * 1000) - 3_600_000},
    "a little ahead": lambda _: {"ts": int(time.time() * 1000) + 5_000},
    "far ahead": lambda _: {"ts": int(time.time() * 1000) + 3_600_000},
    "in microseconds": lambda _: {"ts": int(time.time() * 1_000_000)},
    "reset by each boot": lambda boots: {"ts": 60_000 if boots else int(time.time() * 1000)},
    "set back by each boot": lambda boots: {"ts": int(time.time() * 1000) - 3_600_000 * boots},
}


@pytest.mark.parametrize("clock", CLOCKS)
def test_a_car_must_report_the_new_version_and_keep_it(garage, clock):
    stamp = CLOCKS[clock]
    car, other = garage.wake("car0", firmware="1.0", **stamp(0)), garage.wake("car1")
    garage.start([car, other], stages=STAGES, soak_s=DAY)
    car.install()
    car.report(speed=0, **stamp(1))
    garage.await_health("unconfirmed", "pending")
    car.report(firmware="2.0", **stamp(1))
    garage.await_health("healthy", "pending")
    car.report(firmware="1.0", **stamp(2))
    assert await_state(garage.node, "paused")["rollout"]["reason"].endswith("1 unhealthy")
    assert garage.results()[0]["health_reason"] == 'it reports firmware "1.0", not 2.0'


def test_a_car_that_is_gone_after_its_first_report_opens_no_stage(garage):
    node, cars = garage.node, garage.cars(2)
    garage.start(cars, stages=STAGES, soak_s=10 * MINUTE)
    cars[0].update()
    await_reason(node, "stage 1 is soaking")
    garage.sleep(cars[0])
    garage.clock.skip(DAY)
    await_reason(
        node, "stage 1 waits until half of its healthy devices have been online after its soak"
    )
    garage.clock.skip(7 * DAY)
    assert await_state(node, "paused")["rollout"]["stage"] == 1
    assert not has_command(node, cars[1])


def test_a_healthy_car_stays_so_after_a_restart(garage):
    car = garage.wake("car0", firmware="1.0")
    garage.start([car], soak_s=DAY)
    car.install()
    car.report(firmware="2.0", ts=int(time.time()))
    car.report(speed=0)
    garage.node.crash_and_restart()
    assert [each["health"] for each in garage.results()] == ["healthy"]


def test_a_fleet_without_versions_gets_a_warning(garage):
    car = garage.wake("car0", speed=0)
    assert "a fallback is not noticed" in garage.start([car])["warnings"][0]
    car.report(firmware="1.0")
    assert "warnings" not in garage.start([car], "again")


# ------------------------------------------------------------------- the guard, and stopping


def test_a_guard_must_hold_for_five_minutes(garage):
    node, (car,) = garage.node, garage.cars(1)
    car.report(speed=0)
    naru(node, "firmware", "rollout", "gateway", "2.0", "--id=r", "--match=*", "--guard=speed = 0")
    await_reason(node, NEEDS_ONE)
    for _ in range(6):
        assert "and for_s is 300" in garage.results()[0]["health_reason"]
        garage.clock.skip(51)
        car.report(speed=0)
    car.update()


@pytest.mark.parametrize(
    "guard", [{"condition": "speed = 0", "for_s": 0}, {"condition": "tag('depot') is null"}]
)
def test_a_guard_without_a_duration_holds_at_once(garage, guard):
    car = garage.wake("car0", speed=0)
    assert "for_s" not in garage.start([car], command={"guard": guard})["command"]["guard"]
    car.update()


def test_a_cancellation_stops_a_running_update_and_records_its_result(garage):
    node, cars = garage.node, garage.cars(3)
    garage.start(cars, stages=[2, "100%"])
    for car in cars[:2]:
        car.accept()
        assert car.ask("install")["answer"] == "go"
    naru(node, "campaign", "cancel", "r")
    assert cars[0].ask("install")["answer"] == "stop"
    await_rollout(node, "r", lambda campaign: campaign["ended_at"])
    cars[1].reply("failed")
    garage.clock.skip(1)
    results, campaign = garage.results(), node.get("/v1/campaigns/r")
    assert [each["health"] for each in results] == ["unconfirmed", "failed", "skipped"]
    assert [each["state"] for each in results] == ["cancelled"] * 3
    assert results[1]["result"]["state"] == "failed"
    assert [counted(campaign, each) for each in ("skipped", "failed", "pending")] == [1, 1, 0]
    assert (campaign["totals"]["cancelled"], campaign["totals"]["pending"]) == (3, 0)
    garage.clock.skip(DAY)
    garage.await_health("silent", "failed", "skipped")


# ------------------------------------------------------------------- endings


def test_a_replaced_rollout_ends_quietly(garage):
    cars = garage.cars(2)
    garage.start(cars)
    cars[0].accept()
    garage.start(cars, "newer", "3.0")
    await_state(garage.node, "completed")
    assert "rollout_paused" not in garage.node.log()


def test_the_rollback_of_a_later_rollout_leaves_the_earlier_one_alone(garage):
    node, cars = garage.node, garage.cars(2)
    garage.start(cars, soak_s=DAY)
    for car in cars:
        car.update()
    garage.start(cars[:1], "trial", "3.0")
    cars[0].update()
    naru(node, "firmware", "rollback", "trial", "2.0")
    cars[0].accept()
    assert [each["health"] for each in garage.results()] == ["skipped", "healthy"]


def test_the_counts_of_an_ended_rollout_follow_its_list(garage):
    cars = garage.cars(2)
    garage.start(cars)
    for car in cars:
        car.update()
    await_state(garage.node, "completed")
    cars[0].report(firmware="1.0")
    garage.clock.skip(1)
    campaign = garage.node.get("/v1/campaigns/r")
    for health in ("healthy", "unhealthy"):
        assert counted(campaign, health) == len(garage.results(query=f"health={health}")) == 1


def test_a_long_rollout_keeps_its_results_for_the_rollback(garage):
    node, cars = garage.node, garage.cars(2)
    garage.start(cars, stages=STAGES, soak_s=20 * DAY)
    cars[0].update()
    await_reason(node, "stage 1 is soaking")
    for _ in range(3):
        garage.clock.skip(6 * DAY)
        garage.await_health("healthy", "pending")
    node.restart()
    assert naru(node, "firmware", "rollback", "r", "1.0", "--id", "back") == "back\t1\n"
    await_rollout(node, "r", lambda campaign: campaign["ended_at"])
    garage.clock.skip(10 * DAY)
    wait_until(lambda: not has_command(node, cars[0]), 30, "the end of the retention")
