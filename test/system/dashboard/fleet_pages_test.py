"""The overview, the fleet, a device and campaigns, against simulated vehicles."""
import json
import re

import pytest
from playwright.sync_api import expect

from command_devices import report, take_commands
from dashboard_browser import SECTIONS, driving_fleet
from http_api import with_api
from narud_server import wait_until
from raw_mqtt import V5, keep


@pytest.fixture
def site(start_broker):
    return start_broker(with_api(), SECTIONS)


def drawing(page):
    return page.locator(".map > canvas").evaluate("canvas => canvas.toDataURL()")


def test_a_new_user_finds_a_car_and_unlocks_it(site, open_tab):
    with driving_fleet(site, 20):
        tab = open_tab(site).log_in("operator")
        page = tab.page
        assert "token" not in page.url
        expect(page.get_by_role("region", name="Health")).to_contain_text("Everything is working")
        expect(page.get_by_role("figure", name="Connections").locator("b")).to_have_text("20")
        expect(page.get_by_role("figure")).to_have_count(5)
        tab.screenshot("overview")

        page.get_by_role("link", name="See the fleet").click()
        expect(page.get_by_role("application", name="Map of 20 devices")).to_be_visible()
        pictures = set()
        wait_until(lambda: pictures.add(drawing(page)) or len(pictures) > 3, 60, "moving cars")
        tab.screenshot("fleet")
        page.get_by_role("searchbox").fill("0007")
        expect(tab.card("Devices").get_by_role("link")).to_have_text(["car-0007"])
        page.get_by_role("link", name="car-0007").click()

        expect(page.get_by_role("heading", level=1)).to_have_text("car-0007")
        expect(tab.card("Position")).to_contain_text(re.compile(r"37\.\d+, 12[67]\.\d+"))
        tab.button("unlock").click()
        tab.button("Send").click()
        steps = ["queued", "sent", "delivered", "accepted", "running", "succeeded"]
        expect(page.locator(".timeline li")).to_contain_text(steps)
        expect(tab.card("Commands")).to_contain_text('{"doors":"unlocked"}')
        expect(page.get_by_role("figure", name="speed")).to_be_visible()
        expect(tab.card("State")).to_contain_text("odometer")
        expect(tab.card("Presence")).to_contain_text("connected")
        tab.screenshot("device")


def test_the_list_is_filtered_sorted_and_paged_by_its_address(site, open_tab, join):
    tab = open_tab(site).log_in("viewer")
    page = tab.go("fleet")
    expect(tab.card("Devices")).to_contain_text("No devices yet")
    expect(tab.card("Last positions")).to_contain_text("No positions yet")
    for number in range(60):
        report(site, f"bus-{number:02}", seats=40)
    parked = join(site, V5, "parked", **keep(V5))
    parked.subscribe("news", 1)
    parked.disconnect()
    join(site, V5, "sender").publish("news", b"x", 1)
    names = tab.card("Devices").get_by_role("link")
    expect(names).to_have_count(50)
    tab.button("Next").click()
    expect(names).to_have_count(12)
    tab.button("Backlog").click()
    expect(names.first).to_have_text("parked")
    tab.button("Online").click()
    expect(names).to_have_text(["sender"])
    page.reload()
    expect(names).to_have_text(["sender"])
    expect(page.locator("th[aria-sort=descending]")).to_have_text("Backlog")


def test_the_map_and_the_list_handle_20000_vehicles(site, open_tab, join):
    gateway = join(site)
    for number in range(20_000):
        position = {"lat": 35 + number * 7919 % 2999 / 1000, "lon": 126.5 + number % 2741 / 1000}
        gateway.publish(f"vehicles/car-{number:05}/telemetry", json.dumps(position),
                        int(number % 500 == 499))
    tab = open_tab(site).log_in("viewer")
    page = tab.go("fleet")
    expect(page.get_by_role("application", name="Map of 20,000 devices")).to_be_visible()
    before = drawing(page)
    tab.screenshot("fleet-20000")
    tab.button("Zoom in").click()
    wait_until(lambda: drawing(page) != before, 30, "the zoom")
    page.get_by_role("searchbox").fill("1999")
    expect(page.get_by_role("application", name="Map of 12 devices")).to_be_visible()
    expect(tab.card("Devices").get_by_role("link")).to_have_count(12)
    page.get_by_role("searchbox").fill("19999")
    page.get_by_role("application", name="Map of 1 device").click()  # The car is in its middle.
    expect(page.get_by_role("heading", level=1)).to_have_text("car-19999")


def test_a_device_page_marks_a_spike_and_explains_a_missing_message(site, open_tab, join):
    car = join(site, V5, "car1", **keep(V5))
    take_commands(car).subscribe("news/#", 1)
    for second in range(40):
        values = {"coolant": 140 if second == 20 else 90 + second % 2, "speed": second * 3,
                  "gear": 1 + second // 20}
        car.publish("vehicles/car1/telemetry", json.dumps(values), 1)
    car.disconnect()
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet/car1")
    expect(page.get_by_role("figure", name="coolant")).to_contain_text("1 outlier")
    for ramp_or_step in "speed", "gear":
        expect(page.get_by_role("figure", name=ramp_or_step)).not_to_contain_text("outlier")
    expect(tab.card("Presence")).to_contain_text("normal disconnection")

    delivery = tab.card("Subscriptions and queue")
    expect(delivery).to_contain_text("news/#")
    for topic, verdict in ("weather", "does not receive this"), ("news/a", "receives this"):
        page.get_by_label("Why was this not delivered?").fill(topic)
        tab.button("Explain").click()
        expect(delivery).to_contain_text(verdict)

    tab.fill(Command="open", Payload="{left}")
    tab.button("Send").click()
    expect(page.get_by_role("alert")).to_contain_text("must be JSON")
    tab.fill(Payload='{"pin": 12345678901234567890}')
    tab.button("Send").click()
    expect(tab.card("Commands")).to_contain_text("12345678901234567890")
    tab.button("Cancel").click()
    expect(page.locator(".timeline li")).to_contain_text(["queued", "cancelled"])
    [command] = site.get("/v1/devices/car1/commands")["commands"]
    assert command["payload"] == {"pin": 12345678901234567890}
    expect(tab.go("fleet/nobody").get_by_text("Unknown device")).to_be_visible()


def test_a_campaign_is_confirmed_watched_and_cancelled(site, open_tab):
    report(site, "car-offline", speed=0)
    with driving_fleet(site, 8):
        wait_until(lambda: len(site.get("/v1/devices")["devices"]) == 9, 30, "the fleet")
        tab = open_tab(site).log_in("commander")
        page = tab.go("commands")
        expect(tab.card("Campaigns")).to_contain_text("No campaigns yet")
        tab.fill(Command="lock", Devices="bus-*")
        tab.button("Review and start").click()
        expect(page.get_by_role("alert")).to_contain_text("No known device")
        tab.fill(Devices="car-*")
        tab.button("Review and start").click()
        expect(page.get_by_role("dialog")).to_contain_text("Send to 9 devices?")
        tab.screenshot("campaign-confirmation")
        page.keyboard.press("Escape")
        assert site.get("/v1/campaigns")["campaigns"] == []

        tab.button("Review and start").click()
        tab.confirm("Start campaign")
        expect(page.get_by_role("img", name="8 of 9 succeeded, 0 failed, 1 open")).to_be_visible()
        tab.screenshot("campaign")
        tab.button("queued 1").click()
        expect(tab.card("Results").get_by_role("link")).to_have_text(["car-offline"])
        tab.button("Cancel campaign").click()
        tab.confirm("Cancel campaign")
        expect(page.locator(".page-head")).to_contain_text("cancelled")

        site.api("POST", "/v1/campaigns", {"match": "car-0*", "command": {"name": "fly"}})
        row = tab.go("commands").get_by_role("row").filter(has_text="fly")
        expect(row.get_by_role("img", name="0 of 8 succeeded, 8 failed")).to_be_visible()
        tab.screenshot("commands")
