"""Alerts, zones, trips, history, tags and erasure."""
import json
import re
import time
import urllib.parse
from xml.etree import ElementTree

import pytest
from playwright.sync_api import expect

from command_devices import report
from dashboard_browser import MARKUP, SECTIONS
from http_api import with_api

DEFINITIONS = "\nalert low-battery\nwhen battery < 20\n\ntrip drive\nbegin speed > 0\n"


@pytest.fixture
def site(start_broker):
    return start_broker(with_api(), SECTIONS + "time at\n" + DEFINITIONS)


def drive(gateway, car="car1"):
    """Sends 30 samples of the last half hour. The trip is from the 6th to the 26th."""
    start = int(time.time() - 1800) * 1000
    for minute in range(30):
        sample = {"at": start + minute * 60_000, "lat": 37.5 + minute**2 / 60_000,
                  "lon": 127 + minute / 1000, "battery": 40 - minute, "note": MARKUP,
                  "speed": 30 + minute if 5 <= minute < 25 else 0}
        gateway.publish(f"vehicles/{car}/telemetry", json.dumps(sample), 1)


def choose_file(tab, label, text):
    tab.page.get_by_label(label).set_input_files(
        {"name": "chosen", "mimeType": "text/plain", "buffer": text.encode()})


def expect_map(tab, contents):
    expect(tab.page.get_by_role("application")).to_have_attribute("aria-label",
                                                                  "Map of " + contents)


def test_an_alert_is_tried_saved_acknowledged_and_deleted(site, open_tab, join):
    drive(join(site), MARKUP)
    tab = open_tab(site).log_in("operator")
    page = tab.go("alert")
    tab.fill(Name="low-battery", When="speed >")
    tab.button("Try").click()
    expect(page.get_by_role("alert")).to_contain_text(re.compile("when", re.I))
    tab.fill(When="speed > 50 and note != ''")
    tab.button("Try").click()
    expect(tab.card("Try it on stored records").locator(".badge")).to_have_text(
        ["raised", "cleared"])
    tab.screenshot("alert-trial")
    tab.button("Save alert").click()
    expect(page.get_by_role("alert")).to_contain_text("is in use")
    tab.fill(Name="speeding")
    tab.button("Save alert").click()
    expect(tab.card("Alert definitions")).to_contain_text("speed > 50")
    report(site, urllib.parse.quote(MARKUP, safe=""), speed=90)
    row = tab.card("Open alerts").get_by_role("row").filter(has_text="speeding")
    expect(row.get_by_role("cell").filter(has_text=MARKUP)).to_have_count(2)
    tab.screenshot("alerts")

    expect(tab.go("overview").get_by_role("heading", level=1)).to_have_text("Overview")
    row.get_by_role("button", name="Acknowledge").click()
    expect(row).to_contain_text(" by ")
    assert site.get("/v1/open-alerts?alert=speeding")["alerts"][0]["acknowledged_at"]
    tab.screenshot("overview-alerts")
    tab.go("fleet/" + urllib.parse.quote(MARKUP, safe=""))
    expect(tab.card("Events")).to_contain_text(MARKUP)
    assert page.locator("#planted").count() == 0

    tab.go("alert/low-battery")
    expect(tab.card("Definition")).to_contain_text("The configuration file defines")
    expect(tab.button("Save alert")).to_have_count(0)
    tab.go("alert/speeding")
    tab.button("Delete").click()
    tab.confirm("Delete")
    expect(tab.card("Alert definitions").locator("td a")).to_have_text(["low-battery"])


def test_editing_a_trip_keeps_its_other_options(site, open_tab):
    tab = open_tab(site).log_in("operator")
    page = tab.go("trip")
    tab.fill(Name="rental", Begin="ignition", For="5m", Devices="car*")
    tab.button("Save trip").click()
    page.get_by_role("link", name="rental").click()
    before = site.get("/v1/trips/rental")
    tab.fill(Begin="unlocked")
    tab.button("Save trip").click()
    expect(tab.card("Trip definitions")).to_contain_text("unlocked")
    assert site.get("/v1/trips/rental") == {**before, "begin": "unlocked"}


def test_a_zone_is_drawn_around_a_car_and_another_is_uploaded(site, open_tab):
    report(site, "car1", lat=37.5, lon=127)
    tab = open_tab(site).log_in("operator")
    page = tab.go("zones")
    expect_map(tab, "1 device")
    tab.button("New zone").click()
    tab.fill(Name="depot")
    tab.button("Save zone").click()
    expect(page.get_by_role("alert")).to_contain_text("three corners")
    for x, y in (150, 150), (500, 180), (480, 480), (170, 450), (560, 300):
        page.get_by_role("application").click(position={"x": x, "y": y})
    tab.button("Save zone").click()
    expect(page.get_by_role("alert")).to_contain_text(re.compile("cross|intersect"))
    tab.button("Undo").click()
    expect(page.get_by_role("alert")).to_have_count(0)
    tab.screenshot("zone-draft")
    tab.button("Save zone").click()
    expect_map(tab, "1 device, 1 zone")
    report(site, "car2", lat=37.6, lon=127)

    tab.button("New zone").click()
    tab.button("From a file").click()
    choose_file(tab, "GeoJSON file", json.dumps({
        "type": "Feature", "properties": {"name": MARKUP, "radius": 200},
        "geometry": {"type": "Point", "coordinates": [127.01, 37.5]}}))
    tab.fill(Name="charger")
    tab.button("Save zone").click()
    expect_map(tab, "2 devices, 2 zones")
    assert page.locator("#planted").count() == 0
    tab.screenshot("zones")
    page.get_by_role("row").filter(has_text="charger").get_by_role("button", name="Delete").click()
    tab.confirm("Delete")
    tab.go("fleet?where=in_zone('depot')")
    expect(tab.card("Devices").get_by_role("link")).to_have_text(["car1"])
    expect_map(tab, "1 device, 1 zone")


def test_a_token_for_one_car_sees_its_past_and_downloads_a_trip(site, open_tab, join):
    drive(join(site))
    tab = open_tab(site, timezone_id="Asia/Seoul", viewport={"width": 1360, "height": 1900})
    page = tab.log_in("viewer", devices="car1").go("fleet/car1")
    expect_map(tab, "1 device, a track of 30 points")
    expect(tab.card("Open alerts")).to_contain_text("low-battery")
    expect(tab.card("Events")).to_contain_text("battery 19")
    expect(tab.card("Trips")).to_contain_text("20 min")
    tab.card("Trips").get_by_role("button").click()
    expect_map(tab, "1 device, a track of 21 points")
    expect(page.get_by_role("figure", name="battery").locator("b")).to_have_text("15")
    tab.screenshot("device-trip")
    with page.expect_download() as download:
        tab.button("GPX").click()
    assert len(ElementTree.parse(download.value.path()).findall(".//{*}trkpt")) == 21

    tab.button("Custom").click()
    page.get_by_label("From", exact=True).fill("2020-01-01T09:00")
    page.get_by_label("To", exact=True).fill("2020-01-02T09:00")
    tab.button("Apply").click()
    expect(tab.card("Trips")).to_contain_text("No finished trips")
    expect(tab.card("Position")).to_contain_text("No track is stored")
    expect(page.get_by_role("figure", name="battery")).to_contain_text("No values")
    assert page.url.endswith("range=1577836800000-1577923200000")
    expect(page.get_by_role("alert")).to_have_count(0)
    tab.screenshot("device-custom-range")


def test_tags_are_imported_shown_as_columns_and_edited(site, open_tab):
    report(site, "car1", battery=71, lat=37.5, lon=127)
    report(site, "car2", battery=64)
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet")
    tab.button("Import tags").click()
    choose_file(tab, "CSV file", "device,depot\ncar1,north\ncar2,south\n")
    expect(page.get_by_role("dialog")).to_contain_text("changes 2 of 2 devices")
    assert site.get("/v1/devices/car1/tags")["tags"] == {}
    tab.screenshot("tag-import")
    tab.confirm("Import")
    tab.button("Filter and columns").click()
    tab.fill(Signal_columns="battery", List_only_where="tag('depot') = 'north'")
    tab.button("Apply").click()
    expect(tab.card("Devices").get_by_role("link")).to_have_text(["car1"])
    expect(tab.card("Devices").get_by_role("cell")).to_contain_text(["71", "north"])
    tab.screenshot("fleet-columns")

    tab.go("fleet/car1")
    tab.button("Remove").click()
    expect(tab.card("Tags")).to_contain_text("No tags")
    tab.fill(Tag="constructor", Value=MARKUP)
    tab.button("Set tag").click()
    expect(tab.card("Tags")).to_contain_text(MARKUP)
    tab.screenshot("tags")
    tab.go("fleet?tags=constructor")
    expect(tab.card("Devices").locator("td:nth-child(3)")).to_have_text([MARKUP, "–"])
    assert page.locator("#planted").count() == 0


def test_erasure_needs_the_id_and_an_empty_range_erases_nothing(site, open_tab, join):
    gateway = join(site)
    for car in "car1", "car2":
        drive(gateway, car)
    tab = open_tab(site).log_in()
    page = tab.go("fleet/car1")
    dialog = page.get_by_role("dialog")
    tab.button("Actions").click()
    tab.button("Erase").click()
    tab.button("A time range").click()
    tab.fill(Device_id="car2")
    expect(dialog.get_by_role("button", name="Erase")).to_be_disabled()
    tab.fill(Device_id="car1")
    dialog.get_by_role("button", name="Erase").click()
    expect(dialog).to_contain_text("Enter two times")
    assert site.get("/v1/devices/car1/trips")["trips"]
    dialog.get_by_label("From", exact=True).fill("2020-01-01T00:00")
    dialog.get_by_label("To", exact=True).fill("2090-01-01T00:00")
    expect(dialog.get_by_role("alert")).to_have_count(0)
    tab.screenshot("erase")
    tab.confirm("Erase")
    expect(tab.card("Trips")).to_contain_text("No finished trips")

    tab.button("Actions").click()
    tab.button("Erase").click()
    tab.button("The whole device").click()
    tab.fill(Device_id="car1")
    tab.confirm("Erase")
    expect(page.get_by_role("main")).to_contain_text("Not erased: copies")
    tab.go("fleet")
    expect(tab.card("Devices").get_by_role("link", name="car")).to_have_text(["car2"])
