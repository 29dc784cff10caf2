"""A device's past: its trips' tags, erasing a range, the charts after that, and a small screen."""

import json
import time

from playwright.sync_api import expect

from dashboard_browser import SECTIONS
from http_api import client_of, with_api

DEFINITIONS = """time at

alert fast
when speed > 40
tags rental

trip drive
begin speed > 0
tags rental
"""
MINUTE = 60_000


def test_a_device_keeps_its_charts_after_an_erasure(start_broker, open_tab, join):
    site = start_broker(with_api(), SECTIONS + DEFINITIONS)
    gateway, start = join(site), int(time.time() - 1800) * 1000
    for minute in range(30):
        sample = {"at": start + minute * MINUTE, "lat": 37.5 + minute / 1000, "lon": 127}
        sample |= {"speed": 0 if 15 <= minute < 27 else 30 + minute, "battery": 80, "fuel": 9}
        gateway.publish("vehicles/car1/telemetry", json.dumps(sample), 1)
    tab = open_tab(site).log_in()
    page = tab.go("fleet/car1")
    for title, name in ("Trips", "drive"), ("Events", "fast"), ("Open trips", "drive"):
        expect(tab.card(title)).to_contain_text(name)
        expect(tab.card(title)).not_to_contain_text("rental")
    assert site.get("/v1/open-trips")["trips"][0]["tags"] == {"rental": None}

    tab.button("Actions").click()
    tab.button("Erase").click()
    tab.fill(Device_id="car1")
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("button", pressed=True)).to_have_count(0)
    expect(dialog.get_by_role("button", name="Erase")).to_be_disabled()
    tab.screenshot("erase-unchosen")
    page.set_viewport_size({"width": 390, "height": 844})
    tab.screenshot("erase-unchosen-phone")
    tab.button("Back").click()

    # An erasure also takes the records that arrived in its range, so the range ends before now.
    erased = f"from={start + 20 * MINUTE}&to={start + 29 * MINUTE + 1}"
    client_of(site).delete(f"/v1/devices/car1?{erased}").expect()
    assert "speed" not in site.get("/v1/devices/car1/state")["reported"]
    tab.go(f"fleet/car1?range={start}-{start + 10 * MINUTE + 1}")
    page.reload()
    expect(tab.card("Signals").get_by_role("figure").locator("b")).to_have_text(["40", "80", "9"])
    page.get_by_role("slider").fill("3")
    expect(tab.card("Position")).to_contain_text("speed 33")
    tab.card("Signals").scroll_into_view_if_needed()
    tab.screenshot("charts-after-erasure")

    page.set_viewport_size({"width": 320, "height": 700})
    page.get_by_label("From", exact=True).scroll_into_view_if_needed()
    page.wait_for_function("() => document.documentElement.scrollWidth <= innerWidth")
    tab.screenshot("custom-range-320")
