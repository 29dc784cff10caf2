"""A page shows what is true, and an action applies to what the user has seen."""

import pytest
from playwright.sync_api import expect

from command_devices import report, send_command
from dashboard_browser import SECTIONS
from http_api import with_api
from narud_server import wait_until

# Notes whether the first Cancel button is disabled at the moment when a command arrives.
WATCH_FIRST_ROW = """(rows) => new MutationObserver(() => {
    rows.dataset.disabled ??= rows.querySelector("button").disabled;
}).observe(rows, {childList: true})"""


@pytest.fixture
def site(start_broker):
    options = with_api("max_api_request_rate 0")
    node = start_broker(options, SECTIONS + "trip drive\nbegin speed > 0\n")
    report(node, "car1", speed=30)
    return node


def test_a_campaign_starts_neither_in_the_past_nor_twice(site, open_tab):
    tab = open_tab(site).log_in()
    page = tab.go("commands")
    tab.fill(Command="reboot", Devices="car*")
    page.get_by_text("More options").click()
    page.locator("[name=start_at]").fill("2024-01-01T02:43")
    tab.button("Review and start").click()
    expect(tab.card("New campaign").get_by_role("alert")).to_contain_text("in the past")
    page.locator("[name=start_at]").fill("")
    tab.button("Review and start").click()
    expect(page.get_by_role("dialog")).to_contain_text("at once")

    def lose_answer(route) -> None:
        if route.request.method == "POST":
            route.fetch()
        route.abort()

    page.route("**/v1/campaigns", lose_answer)
    tab.button("Start campaign").click()
    expect(page.get_by_role("dialog")).to_contain_text("does not respond")
    tab.confirm("Back")
    tab.button("Review and start").click()
    expect(tab.card("New campaign")).to_contain_text("The earlier attempt was stored")


def test_a_filter_describes_its_list(site, open_tab):
    tab = open_tab(site).log_in()
    for address, name in ("fleet", "where"), ("streams/telemetry", "key"):
        page = tab.go(address)
        if address == "fleet":
            tab.button("Filter and columns").click()
        field, note = page.locator(f"[name={name}]"), page.get_by_text("not applied yet")
        for text in "speed < 20", "speed > 25", "speed < 20":
            field.fill(text)
            expect(note).to_be_visible()
            tab.button("Apply").click()
            expect(note).to_have_count(0)
            expect(field).to_have_value(text)
        tab.go(address)
        expect(field).to_have_value("")


def test_an_erasure_reports_what_is_left(site, open_tab):
    tab = open_tab(site).log_in()
    for device, any_key, text in (
        ("Car1", True, "This device was not known"),
        ("car1", False, "Not erased: other keys"),
    ):
        page = tab.go(f"fleet/{device}")
        tab.button("Actions").click()
        tab.button("Erase").click()
        tab.button("The whole device").click()
        tab.fill(Device_id=device)
        page.get_by_label("other keys").set_checked(any_key)
        tab.confirm("Erase")
        expect(page.get_by_role("main")).to_contain_text(text)
        expect(page.get_by_text("need any_key")).to_have_count(0 if any_key else 1)
    tab.screenshot("erased")


def test_a_save_undoes_no_change_of_a_colleague(site, open_tab):
    def put_rule(*filters: str) -> None:
        assert site.api("PUT", "/v1/rules/raw", {"from": filters, "to": "telemetry"})[0] < 300

    put_rule("cars/+")
    tab = open_tab(site).log_in()
    page = tab.go("rules/raw")
    tab.fill(Key="${topic[1]}", From_topics="cars/+\nbikes/+")
    put_rule("cars/+", "vans/+")
    tab.button("Save rule").click()
    expect(tab.card("Rule")).to_contain_text("someone has changed 'from'")
    tab.fill(From_topics="cars/+")
    tab.button("Save rule").click()
    page.wait_for_url("**/pipeline")
    rule = site.get("/v1/rules/raw")
    assert (rule["from"], rule["key"]) == (["cars/+", "vans/+"], "${topic[1]}")

    assert site.api("PUT", "/v1/alerts/fast", {"when": "speed > 90"})[0] == 201
    tab.go("alert/fast")
    tab.fill(For="30s")
    assert site.api("DELETE", "/v1/alerts/fast")[0] == 200
    tab.button("Save alert").click()
    expect(tab.card("Definition")).to_contain_text("someone has deleted")


def test_a_change_just_before_the_save_stays(site, open_tab):
    def overtake(route) -> None:
        if route.request.method == "PUT":
            site.api("PUT", "/v1/alerts/raced", {"when": "speed > 70"})
        route.continue_()

    assert site.api("PUT", "/v1/alerts/raced", {"when": "speed > 90"})[0] == 201
    tab = open_tab(site).log_in()
    tab.go("alert/raced").route("**/v1/alerts/raced*", overtake)
    tab.fill(For="30s")
    tab.button("Save alert").click()
    expect(tab.card("Definition")).to_contain_text("someone has changed")
    assert site.get("/v1/alerts/raced")["when"] == "speed > 70"


def test_a_trip_shows_its_whole_duration(site, open_tab):
    trip = site.api("POST", "/v1/devices/car1/trips/drive/end")[1]
    trip["started_at"] = trip["ended_at"] - 7_145_000
    tab = open_tab(site).log_in()
    tab.page.route("**/car1/trips?*", lambda route: route.fulfill(json={"trips": [trip]}))
    tab.go("fleet/car1")
    expect(tab.card("Trips")).to_contain_text("1 h 59 min 5 s")


def test_a_depot_cannot_end_the_next_trip_by_mistake(site, open_tab):
    tab = open_tab(site).log_in("commander", devices="car*")
    page = tab.go("fleet/car1")
    tab.button("End trip").click()
    assert site.api("POST", "/v1/devices/car1/trips/drive/end")[0] == 200
    report(site, "car1", speed=31)
    wait_until(lambda: site.get("/v1/open-trips")["trips"], what="the next trip")
    page.evaluate("document.querySelector('dialog .primary')?.click()")
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert site.get("/v1/open-trips")["trips"]


def test_a_colleagues_command_takes_no_click_and_leaves_no_guard(site, open_tab):
    send_command(site, "car1", "ours", guard={"condition": "speed = 0"}, expires_s=3600)
    tab = open_tab(site).log_in()
    page = tab.go("fleet/car1")
    rows = page.get_by_label("Recent commands")
    expect(rows).to_contain_text("Stored.")
    page.evaluate("new Promise((settled) => setTimeout(settled, 1100))")
    rows.evaluate(WATCH_FIRST_ROW)
    send_command(site, "car1", "typo", guard={"condition": "speed >= 0"}, expires_s=3600)
    expect(rows).to_have_attribute("data-disabled", "true")
    tab.button("Cancel").first.click()
    expect(rows).to_contain_text("cancelled")
    tab.button("unlock").click()
    expect(page.locator("[name=condition]")).to_have_value("speed = 0")
