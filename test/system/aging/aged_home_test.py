"""A home on `profile pi` and the package's rules, for 400 days; in the gate, for 36.

It has 500 sensors, half of them behind a hub, 20 plugs, an alert and a sink for a phone. An
automation with a limited token switches the plugs.

The first 49 hours, one more than the telemetry's retention, have the full load: a report a minute
from each sensor, and a command every five minutes for each plug. After that the load is thinned to
three rounds a day, each with one report of each sensor and five commands for each plug. The gate
has one such round a day, and no hours with the full load.
"""

import contextlib

import pytest

import bounds
from aging import (
    IS_LONG,
    LONGEST_RETENTION_DAYS,
    await_current_tokens,
    check_flat,
    check_nothing_refused,
    measure,
    obey_all,
    publish_all,
)
from command_devices import take_commands
from fast_clock import DAY, HOUR, MINUTE, PACKAGED_SECTIONS, FastClock
from http_api import client_of, with_api
from narud_server import Server, wait_until
from raw_mqtt import V5, keep
from scripted_http import ScriptedServer

pytestmark = [pytest.mark.slow, pytest.mark.unsanitized, pytest.mark.measures]

DAYS, ROUNDS_A_DAY, FULL_MINUTES = (400, 3, 49 * 60) if IS_LONG else (36, 1, 0)
SENSORS, PLUGS, COMMANDS_A_ROUND = 500, 20, 5
PHONE = """
alert low-battery
when battery < 20
clear battery > 25

sink http phone
from alerts
url {url}/home
body_template ${{device}}: ${{alert}} ${{event}}
"""


class Home:
    def __init__(self, broker, join):
        hub = join(broker, V5, "hub", keep_alive=0)
        self.senders = {
            f"sensor{n}": hub if n % 2 else join(broker, V5, f"sensor{n}", keep_alive=0)
            for n in range(SENSORS)
        }
        self.plugs = [
            take_commands(join(broker, V5, f"plug{n}", keep_alive=0, **keep(V5)))
            for n in range(PLUGS)
        ]
        self.api = client_of(broker, "commander", commands=["switch"])

    def report(self, low_sensor=None):
        publish_all(
            (
                sender,
                f"vehicles/{sensor}/telemetry",
                {"temperature": 21.5, "battery": 10 if sensor == low_sensor else 90},
            )
            for sensor, sender in self.senders.items()
        )

    def switch(self, count):
        await_current_tokens(self.api, "plug0")
        with contextlib.ExitStack() as stack:
            requests = []
            for plug in self.plugs * count:
                requests.append(stack.enter_context(contextlib.closing(self.api.connection())))
                path = f"/v1/devices/{plug.client_id}/commands"
                self.api.send(requests[-1], "POST", path, {"name": "switch", "payload": "ON"})
            for each in requests:
                self.api.receive(each).expect(201)
        obey_all(self.plugs, count)


def test_a_home_on_a_pi(servers, join):
    with contextlib.ExitStack() as stack:
        phone = stack.enter_context(contextlib.closing(ScriptedServer()))
        broker = Server(with_api("profile pi"), PACKAGED_SECTIONS + PHONE.format(url=phone.url))
        servers.append(stack.enter_context(contextlib.closing(broker)))
        clock = FastClock([broker])
        home = Home(broker.start(), join)

        for minute in range(FULL_MINUTES):
            clock.skip(MINUTE)
            home.report()
            if minute % 5 == 0:
                home.switch(1)
            if minute % (12 * 60) == 0:
                measure(broker, clock.skipped // DAY)

        usages, alerts = [], 0
        for day in range(clock.skipped // DAY + 1, DAYS + 1):
            for _ in range(ROUNDS_A_DAY):
                clock.skip(24 * HOUR // ROUNDS_A_DAY)
                home.report(low_sensor=f"sensor{day % SENSORS}")
                home.switch(COMMANDS_A_ROUND)
            alerts += 1
            usages.append(measure(broker, day))
            check_nothing_refused(broker)

        # Each alert but the last was raised and cleared.
        wait_until(lambda: len(phone.requests) >= 2 * alerts - 1, 30, "the notifications")
        a_day = PLUGS * COMMANDS_A_ROUND * ROUNDS_A_DAY

        def has_a_week():
            return 7 * a_day <= broker.status()["commands"]["ended"] <= 8 * a_day

        wait_until(has_a_week, 30, "the commands of the last seven days")
        assert broker.status()["node"]["uptime_s"] >= DAYS * DAY > LONGEST_RETENTION_DAYS * DAY
        wait_until(lambda: broker.status()["health"] == "green", 30, "a green status")
        bounds.below(max(each.memory_mib for each in usages), 36, "MiB of memory")  # Of 40.
        check_flat(usages)
