"""Zooming on a driving car, and closing a zone."""

import json

from playwright.sync_api import expect

from dashboard_browser import NEXT_FRAME, SECTIONS
from http_api import with_api

# Keeps the place of the car's name, which the map draws only for a car in its view.
WATCH_CAR = """
    const pen = CanvasRenderingContext2D.prototype, { fillText } = pen;
    const width = Object.getOwnPropertyDescriptor(HTMLCanvasElement.prototype, "width");
    Object.defineProperty(HTMLCanvasElement.prototype, "width", { ...width, set(value) {
        if (this.parentElement?.matches(".map")) window.car = null;
        width.set.call(this, value);
    } });
    pen.fillText = function (text, x, y) {
        if (text === "car1") window.car = { x, y };
        fillText.call(this, text, x, y);
    };
"""
IS_CAR_CENTERED = """() => {
    const { clientWidth, clientHeight } = document.querySelector(".map");
    return window.car && Math.hypot(car.x - clientWidth / 2, car.y - clientHeight / 2) < 60;
}"""


def test_a_zoom_keeps_following_and_a_zone_closes_at_its_start(start_broker, open_tab, join):
    site = start_broker(with_api(), SECTIONS)
    gateway = join(site)

    def drive_to(lat):
        gateway.publish("vehicles/car1/telemetry", json.dumps({"lat": lat, "lon": 127}), 1)

    for step in range(5):
        drive_to(37.5 + step / 100)
    tab = open_tab(site)
    tab.page.add_init_script(WATCH_CAR)
    page = tab.log_in("operator").go("fleet/car1")
    expect(page.get_by_role("application", name="a track of")).to_be_visible()
    tab.button("Zoom in").click()
    page.wait_for_function(IS_CAR_CENTERED)
    drive_to(37.6)
    expect(tab.card("Position")).to_contain_text("37.60000")
    page.evaluate(NEXT_FRAME)
    page.wait_for_function(IS_CAR_CENTERED)
    tab.screenshot("map-follows")

    tab.go("zones")
    area = page.get_by_role("application", name="Map of 1 device")
    tab.button("New zone").click()
    for x, y in (150, 150), (450, 150), (450, 450), (150, 450), (152, 148), (300, 100):
        area.click(position={"x": x, "y": y})
    expect(tab.card("New zone")).to_contain_text("4 corners, closed")
    tab.screenshot("zone-closed")
    page.set_viewport_size({"width": 390, "height": 844})
    tab.screenshot("zone-closed-phone")
    tab.fill(Name="depot")
    tab.button("Save zone").click()
    expect(tab.card("Defined zones")).to_contain_text("depot")
    [ring] = site.get("/v1/zones/depot")["geojson"]["coordinates"]
    assert len(ring) == 5
