"""A device's page: its summary, the replay of its track, and the actions on its client."""

import json
import re
import time
import urllib.parse

import pytest
from playwright.sync_api import expect

from command_devices import report, send_command
from dashboard_browser import MARKUP, SECTIONS, expect_accessible
from http_api import with_api
from narud_server import wait_until
from raw_mqtt import V5

BANNED = 0x8A


@pytest.fixture
def site(start_broker):
    other = "rule alarms\nfrom alarms/+\nto alarms\nkey ${topic[1]}\nstream alarms\n"
    return start_broker(with_api("max_api_request_rate 0"), other + SECTIONS + "time at\n")


def drive(client):
    """Sends a sample for each of 21 minutes. The speed is 30 in the first, and then rises by 1."""
    start = int(time.time() - 1800) * 1000
    for minute in range(21):
        sample = {"at": start + minute * 60_000, "lat": 37.5 + minute / 1000, "lon": 127}
        sample |= {"speed": 30 + minute, "altitude": 12, "battery": 80, "locked": False}
        client.publish("vehicles/car1/telemetry", json.dumps(sample), 1)


def press(page, *keys):
    for key in keys:
        page.keyboard.press(key)


def choose(tab, action):
    tab.button("Actions").click()
    tab.button(action).click()


def test_the_page_begins_with_the_plate_and_leads_to_raw_messages(site, open_tab, join):
    car = join(site)
    car.publish("alarms/car1", b'{"horn": 1}', 1)
    drive(car)
    site.api("PATCH", "/v1/devices/car1/tags", {"tags": {"plate": "67HA3421"}})
    site.api("PUT", "/v1/alerts/fast", {"when": "speed > 60"})
    tab = open_tab(site).log_in("viewer")
    page = tab.go("fleet/car1")
    expect(page.get_by_role("heading", level=1)).to_have_text("67HA3421")
    expect(page.locator(".page-head")).to_contain_text("car1")
    summary = tab.card("Main signals")
    expect(summary.get_by_role("term")).to_contain_text(["speed", "battery", "locked", "altitude"])
    expect(summary.locator(".value")).to_have_text(["50", "80", "false", "12"])
    expect(summary).to_contain_text("Open alertsnone")
    for card in "Position", "Commands":
        expect(tab.card(card)).to_be_in_viewport(ratio=0.8)
    expect(tab.button("Actions")).to_have_count(0)
    car.publish("vehicles/car1/telemetry", json.dumps({"at": int(time.time()), "speed": 77}), 1)
    expect(summary).to_contain_text("Open alertsfast")

    page.get_by_role("link", name="Raw messages").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("telemetry")
    expect(tab.card("Records")).to_contain_text('"speed": 77')

    report(site, "van", speed=0)  # No stream has this report.
    expect(tab.go("fleet/van").locator(".page-head")).to_contain_text("No stream has raw messages")


def test_a_replay_moves_the_position_and_the_charts(site, open_tab, join):
    drive(join(site))
    tab = open_tab(site).log_in("viewer")
    page = tab.go("fleet/car1")
    chart, slider = page.get_by_role("figure", name="speed"), page.get_by_role("slider")
    expect(chart.locator("b")).to_have_text("50")
    slider.focus()
    press(page, "Home", *["ArrowRight"] * 5)
    expect(chart.locator("b")).to_have_text("35")
    expect(tab.card("Position")).to_contain_text(re.compile(r"37\.50500, 127\.00000.*replay"))
    expect(chart.locator(".has-cursor")).to_have_attribute("style", re.compile("--cursor: 25%"))
    expect(page.locator(".replay strong")).to_have_text("speed 35")
    expect(chart).to_contain_text(slider.get_attribute("aria-valuetext").removesuffix(", speed 35"))
    tab.screenshot("replay")

    press(page, "Tab", "Enter")
    expect(chart.locator("b")).to_have_text("50")
    expect(chart.locator(".has-cursor")).to_have_count(0)

    slider.fill("16")
    tab.button("Play").click()
    expect(slider).to_have_value("20")
    expect(tab.button("Play")).to_be_visible()
    expect(tab.card("Position")).to_contain_text("replay")
    tab.button("24 hours").click()
    expect(tab.button("Latest")).to_have_attribute("aria-pressed", "true")

    start = site.get("/v1/devices/car1/track")["properties"]["times"][0]
    tab.go(f"fleet/car1?range={start}-{start + 180_000}")
    expect(tab.card("Position")).to_contain_text(re.compile(r"37\.50300, .*end of the track"))
    tab.go("fleet/car1?range=1000000000000-1000000001000")
    expect(tab.card("Position")).to_contain_text(re.compile(r"37\.52000, .*present position"))


def test_a_client_is_disconnected_and_banned_by_keyboard(site, open_tab, join):
    join(site, V5, "car1")
    # More than a page of bans lies between the start of the search and this client's ban.
    for number in range(101):
        assert site.api("PUT", f"/v1/bans/client/car0{number}", {})[0] == 201
    tab = open_tab(site).log_in("operator")
    page = tab.go("fleet/car1")
    head, dialog = page.locator(".page-head"), page.get_by_role("dialog")
    expect(head).to_contain_text("online")
    tab.button("Actions").press("Enter")
    expect(head.get_by_role("listitem")).to_have_text(["Disconnect", "Ban"])
    press(page, "ArrowDown", "Enter")
    expect(dialog).to_contain_text("Disconnect this client?")
    press(page, "Tab", "Enter")
    expect(head).to_contain_text("offline")
    expect(tab.button("Actions")).to_be_focused()

    join(site, V5, "car1")
    expect(head).to_contain_text("online")
    press(page, "Enter", "ArrowUp", "Enter")
    expect(page.get_by_label("Ends after")).to_be_focused()
    press(page, "Control+a", "2", "Tab", "d", "Tab")
    page.keyboard.type(MARKUP + "\n")
    expect(page.get_by_role("status").filter(has_text="car1 is banned")).to_contain_text(MARKUP)
    expect(page.get_by_role("main")).to_contain_text("It ended 1 connection.")
    [ban] = site.get("/v1/bans?after=client/car099")["bans"]
    assert (ban["value"], ban["expires_at"] - ban["created_at"]) == ("car1", 2 * 86_400_000)
    join(site, V5, "car1", expect_code=BANNED)

    tab.button("Remove ban").press("Enter")
    expect(dialog).to_contain_text("Remove this ban?")
    press(page, "Tab", "Enter")
    expect(head).not_to_contain_text("banned")
    expect(tab.button("Actions")).to_be_focused()
    join(site, V5, "car1")


def test_a_ban_is_shown_to_those_who_cannot_remove_it(site, open_tab, join):
    join(site, V5, "car1")
    assert site.api("PUT", "/v1/bans/client/car1", {"reason_text": "floods"})[0] == 201
    send_command(site, "car1", "waiting")
    for role, devices, said in (
        ("viewer", {}, "car1 is banned"),
        ("admin", {"devices": "car*"}, "cannot connect"),
    ):
        tab = open_tab(site).log_in(role, **devices)
        page = tab.go("fleet/car1")
        expect(page.get_by_role("status").filter(has_text=said)).to_contain_text("floods")
        expect(tab.button("Remove ban")).to_have_count(0)
        expect(page.locator(".command")).to_contain_text(re.compile("cannot connect.*banned"))
    tab.button("Actions").click()
    expect(page.locator(".page-head").get_by_role("listitem")).to_have_text(["Disconnect", "Erase"])


def test_a_message_of_the_broker_has_local_times(site, open_tab, join):
    assert site.api("PUT", "/v1/bans/client/car1", {"expires_s": 3600})[0] == 201
    join(site, V5, "car1", expect_code=BANNED)
    tab = open_tab(site, timezone_id="Asia/Seoul").log_in("viewer")
    refusal = tab.go("fleet/car1").get_by_role("status").filter(has_text="was refused")
    expect(refusal).to_contain_text(re.compile(r"banned until [\d-]+ [\d:]+ GMT\+9"))
    report(site, "van", speed=0)
    name = "2026-01-02T03:04:05Z `a`"  # A name that the message quotes stays as it is.
    page = tab.go("fleet?where=" + urllib.parse.quote(f'"{name}" = 1'))
    expect(page.get_by_role("status").filter(has_text="field")).to_contain_text(name)


def test_a_car_that_keeps_reconnecting_is_linked_and_says_so(site, open_tab, join):
    for _ in range(20):
        join(site, V5, MARKUP).disconnect()
        wait_until(lambda: site.session(urllib.parse.quote(MARKUP, safe="")) is None)
    tab = open_tab(site).log_in("viewer")
    expect(tab.card("Health").locator("code")).to_have_text("connection_messages true")
    tab.screenshot("flapping-overview")
    tab.card("Health").get_by_role("link", name=MARKUP).press("Enter")
    note = tab.page.get_by_role("status").filter(has_text="keeps reconnecting")
    expect(note).to_contain_text("has connected 20 times")
    expect(note).to_be_in_viewport()
    tab.screenshot("flapping-device")


def test_a_trace_shows_the_packets_of_an_unknown_client(site, open_tab, join):
    tab = open_tab(site, viewport={"width": 390, "height": 844}).log_in()
    page = tab.go("fleet/" + urllib.parse.quote(MARKUP, safe=""))
    trace = tab.card("Trace")
    choose(tab, "Trace")
    expect(tab.button("Start trace")).to_be_focused()
    page.get_by_label("payloads").check()
    tab.button("Start trace").click()
    expect(trace).to_contain_text("Waiting for the client's packets")
    join(site, V5, MARKUP).publish("news", MARKUP, 1)
    expect(trace.locator("strong")).to_have_text(["PUBACK", "PUBLISH", "CONNACK", "CONNECT"])
    expect(trace).to_contain_text(f'payload="{MARKUP}"')
    assert page.locator("#planted").count() == 0
    choose(tab, "Disconnect")
    tab.confirm("Disconnect")
    expect(trace).to_contain_text("disconnected")
    tab.button("Actions").click()
    expect_accessible(page)
    tab.button("Ban").click()
    expect_accessible(page)
    tab.confirm("Back")

    tab.button("Stop trace").click()
    expect(tab.button("Start trace")).to_be_visible()
    expect(trace).to_contain_text("CONNACK")
    tab.button("Start trace").click()
    expect(trace).to_contain_text("Waiting for the client's packets")
    with page.expect_response(lambda each: each.request.method == "DELETE") as stopped:
        tab.go("overview")
    assert stopped.value.json()["remaining_ms"] == 0


def test_a_trace_that_cannot_start_says_why(site, open_tab):
    tab = open_tab(site).log_in()
    tab.go("fleet/car1")
    choose(tab, "Trace")
    for number in range(8):
        assert site.api("POST", f"/v1/clients/other{number}/traces")[0] == 200
    tab.button("Start trace").click()
    expect(tab.card("Trace").get_by_role("alert")).to_contain_text("8 traces are already running")
    expect(tab.card("Trace")).not_to_contain_text("No packet")
    tab.button("Close").click()
    expect(tab.button("Actions")).to_be_focused()
