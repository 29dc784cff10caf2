"""A device's page shows the distance of the chosen range, and whether the figure is final."""

import json
import time

from playwright.sync_api import expect

from command_devices import report
from dashboard_browser import SECTIONS
from http_api import with_api

DEFINITIONS = "time measured_at\ntrip drive\nbegin speed > 5\nodometer km * 1000\n"
MINUTE = 60_000


def test_a_distance_waits_for_the_end_of_its_range(start_broker, open_tab, join):
    broker = start_broker(with_api(), SECTIONS + DEFINITIONS)
    car, begin = join(broker), int(time.time()) * 1000 - 30 * MINUTE

    def drive(minutes):
        for minute in minutes:
            sample = {"measured_at": begin + minute * MINUTE, "speed": 60, "km": 800 + minute}
            car.publish("vehicles/car1/telemetry", json.dumps(sample), 1)

    drive(range(7))
    tab = open_tab(broker).log_in("viewer")
    card = tab.card("Distance")
    facts = card.get_by_role("definition")
    tab.go("fleet/car1")
    expect(facts).to_contain_text(["6 km", "odometer", "So far: reported until"])

    tab.go(f"fleet/car1?range={begin}-{begin + 10 * MINUTE}")
    expect(facts).to_contain_text(["6 km", "odometer", "Waiting: reported until"])
    tab.screenshot("distance")
    drive(range(7, 13))
    tab.button("Check again").click()
    expect(facts).to_have_text(["10 km", "odometer", "Complete", "8.8 km to 11.2 km"])

    assert broker.api("DELETE", f"/v1/devices/car1?from={begin}&to={begin + MINUTE}")[0] == 200
    tab.page.reload()
    expect(card).to_contain_text("Cut: retention, an erasure or a restore")

    report(broker, "van", speed=0)  # No stream has this report.
    status, refusal = broker.api("GET", "/v1/devices/van/distance")
    assert status == 404
    page = tab.go("fleet/van")
    expect(card).to_contain_text(refusal["error"][1:])
    expect(tab.card("State")).to_contain_text("speed")
    expect(page.get_by_role("alert")).to_have_count(0)
    tab.screenshot("distance-without-stream")
