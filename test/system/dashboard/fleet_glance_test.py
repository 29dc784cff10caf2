"""The fleet's page: the map's symbols and clusters, the list's orders and export, and a phone."""

import csv
import re

import pytest
from playwright.sync_api import expect

from command_devices import report
from dashboard_browser import AXE, SECTIONS
from http_api import with_api
from narud_server import wait_until
from raw_mqtt import V5

# Keeps the texts and the turns of the map's last drawing. A drawing begins with the canvas's width.
WATCH_DRAWING = """
    const pen = CanvasRenderingContext2D.prototype, { fillText, rotate } = pen;
    const width = Object.getOwnPropertyDescriptor(HTMLCanvasElement.prototype, "width");
    window.drawn = { texts: [], turns: [] };
    Object.defineProperty(HTMLCanvasElement.prototype, "width", { ...width, set(value) {
        window.drawn = { texts: [], turns: [] };
        width.set.call(this, value);
    } });
    pen.fillText = function (text, x, y) {
        if (!text.endsWith("°")) drawn.texts.push({ text, x, y });
        fillText.call(this, text, x, y);
    };
    pen.rotate = function (angle) {
        drawn.turns.push(Math.round((angle * 180) / Math.PI));
        rotate.call(this, angle);
    };
"""


@pytest.fixture
def site(start_broker):
    return start_broker(with_api(), SECTIONS + "alert theft\nwhen tamper\n")


def open_fleet(site, open_tab, address="fleet", **options):
    tab = open_tab(site, **options)
    tab.page.add_init_script(WATCH_DRAWING)
    tab.log_in("viewer").go(address)
    return tab


def await_texts(page, *texts):
    """Returns the place of each text, once the map's drawing has exactly these texts."""
    drawn = []

    def has_texts():
        drawn[:] = page.evaluate("drawn.texts")
        return sorted(each["text"] for each in drawn) == sorted(texts)

    wait_until(has_texts, 30, f"the texts {texts}")
    return {each["text"]: {"x": each["x"], "y": each["y"]} for each in drawn}


def test_the_map_shows_headings_states_and_alerts(site, open_tab, join):
    cars = {
        "east": {"speed": 40, "heading": 90},
        "lost": {"speed": 40},
        "stolen": {"speed": 0, "heading": 200, "tamper": True},
        "mute": {},
    }
    for row, (car, values) in enumerate(cars.items()):
        join(site, V5, car)
        report(site, car, lat=50 + row / 100, lon=8, **values)
    report(site, "gone", lat=49.99, lon=8, speed=80, heading=315)
    tab = open_fleet(site, open_tab)
    legend = tab.page.get_by_role("list", name="Legend").get_by_role("listitem")
    expect(legend).to_have_text(
        [
            "1 moving",
            "1 moving, heading unknown",
            "1 parked",
            "1 motion unknown",
            "1 offline",
            "1 with an open alert",
        ]
    )
    assert (
        len(set(legend.locator("path").evaluate_all("all => all.map((p) => p.getAttribute('d'))")))
        == 5
    )
    await_texts(tab.page, *cars, "gone", "!")
    assert sorted(tab.page.evaluate("drawn.turns")) == [0, 0, 90, 200, 315]
    expect(tab.page.get_by_role("row").filter(has_text="alert")).to_contain_text(["stolen"])
    tab.screenshot("fleet-states")


def test_unreadable_alerts_are_not_counted_as_none(site, open_tab):
    report(site, "car", lat=50, lon=8, tamper=True)
    tab = open_tab(site).log_in("viewer")
    tab.page.route("**/v1/open-alerts*", lambda route: route.fulfill(status=503, json={}))
    expect(tab.go("fleet").get_by_role("list", name="Legend")).to_contain_text("? with an open")
    expect(tab.card("Devices")).to_contain_text("The open alerts could not be read.")
    tab.button("Export CSV").click()
    expect(tab.card("Devices").get_by_role("alert")).to_contain_text("503")


def test_a_cluster_counts_its_cars_and_alerts_and_opens(site, open_tab):
    for number in range(12):
        report(site, f"yard-{number:02}", lat=50, lon=8, tamper=number >= 9)
    report(site, "gate", lat=50.001, lon=8)
    report(site, "far", lat=51, lon=9)
    tab = open_fleet(site, open_tab)
    area = tab.page.get_by_role("application")
    area.click(position=await_texts(tab.page, "13", "! 3", "far")["13"])
    area.click(position=await_texts(tab.page, "12", "! 3", "gate")["12"])
    links = tab.page.get_by_role("group", name="Devices at this place").get_by_role("link")
    expect(links).to_have_text([f"yard-{number:02}" for number in (9, 10, 11, *range(9))])
    tab.screenshot("fleet-stack")
    links.first.click()
    expect(tab.page).to_have_url(re.compile("fleet/yard-09$"))


def test_a_sort_and_an_export_cover_the_whole_selection(site, open_tab, join):
    gateway = join(site, V5, "gateway")
    for number in range(1100):  # More than the largest page of the API.
        sample = f'{{"battery": {number * 7 % 1100}, "tamper": {str(number == 1050).lower()}}}'
        gateway.publish(f"vehicles/car-{number:04}/telemetry", sample, int(number % 100 == 99))
    report(site, "car-new", battery=None, seats=4)
    site.api("PUT", "/v1/devices/car-0157/tags", {"tags": {"plate": '=1+1,"x"'}})
    wait_until(lambda: site.get("/v1/open-alerts")["alerts"], 30, "the alert")
    tab = open_fleet(site, open_tab, "fleet?search=car&signals=battery&tags=plate")
    page, first = tab.page, tab.card("Devices").get_by_role("link").first
    batteries = tab.card("Devices").locator("td:nth-child(3)")
    tab.button("Status").click()
    expect(first).to_have_text("car-1050")
    tab.button("Device").click()
    expect(first).to_have_text("car-0000")
    tab.button("battery").press("Enter")
    expect(batteries).to_have_text([str(each) for each in range(50)])
    page.keyboard.press("Enter")  # The heading has kept the focus.
    expect(first).to_have_text("car-0157")
    tab.button("Next").click()
    expect(batteries).to_have_text([f"{each:,}" for each in range(1049, 999, -1)])
    page.reload()
    expect(page.locator("th[aria-sort=descending]")).to_have_text("battery")

    with page.expect_download() as download:
        tab.button("Export CSV").press("Enter")
    rows = list(csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines()))
    assert [row["signal.battery"] for row in rows] == [*map(str, range(1099, -1, -1)), ""]
    assert (rows[0]["id"], rows[0]["tag.plate"]) == ("car-0157", '\'=1+1,"x"')
    assert [(row["id"], row["open_alerts"]) for row in rows if row["open_alerts"]] == [
        ("car-1050", "theft")
    ]


def test_a_column_of_versions_is_sorted_as_versions(site, open_tab):
    versions = ["v1.9.0", "1.9.2", "1.10.0-rc2", "1.10.0-rc10", "1.10", "1.10.0+5", "1.10.1", "new"]
    for number, version in enumerate(reversed(versions)):
        report(site, f"car-{number}", firmware=version)
    tab = open_fleet(site, open_tab, "fleet?search=car&signals=firmware")
    tab.button("firmware").click()
    expect(tab.card("Devices").locator("td:nth-child(3)")).to_have_text(versions)


def test_the_list_and_its_export_have_the_plate_by_default(site, open_tab):
    report(site, "car", lat=50, lon=8)
    tags = {"depot": "north", "model": "ev6", "plate": "B-NA 1042"}
    site.api("PUT", "/v1/devices/car/tags", {"tags": tags})
    tab = open_fleet(site, open_tab)
    expect(tab.card("Devices").get_by_role("cell")).to_contain_text(["car", "B-NA 1042", "north"])
    tab.screenshot("fleet-plate")
    with tab.page.expect_download() as download:
        tab.button("Export CSV").click()
    [row] = csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines())
    assert row["tag.plate"] == "B-NA 1042"


def test_a_phone_shows_the_map_or_the_list_at_once(site, open_tab):
    for number in range(3):
        report(site, f"car-{number}", lat=50 + number, lon=8, tamper=number == 1)
    tab = open_fleet(site, open_tab, viewport={"width": 390, "height": 844})
    page, names = tab.page, tab.card("Devices").get_by_role("link")
    expect(page.get_by_role("application", name="Map of 3 devices")).to_be_in_viewport(ratio=0.99)
    expect(page.get_by_role("textbox")).to_have_count(0)
    page.get_by_role("searchbox").fill("car")
    expect(names).to_have_count(3)
    expect(names.last).to_be_in_viewport()

    for key in "Tab", "Enter", "Tab", "Tab", "Tab", "Tab", "Tab", "Tab":
        page.keyboard.press(key)
    condition = page.get_by_label("List only where")
    expect(condition).to_be_focused()
    page.keyboard.type("tamper\n")
    expect(names).to_have_text(["car-1"])
    expect(condition).to_be_focused()
    page.evaluate(AXE.read_text())
    assert page.evaluate("axe.run('main', {resultTypes: ['violations']})")["violations"] == []
    tab.button("Filter and columns").click()
    expect(page.get_by_text("Only devices where tamper")).to_be_visible()
    tab.button("Map").click()
    expect(page.get_by_role("application", name="Map of 1 device")).to_be_visible()
