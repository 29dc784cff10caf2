"""Login, roles, other sites, and text from devices."""
import contextlib
import csv
import http.server
import io
import json
import threading
import urllib.parse

import pytest
from playwright.sync_api import expect

from command_devices import reply, report, send_command, take_commands
from dashboard_browser import MARKUP, SECTIONS
from http_api import ApiClient, audit_records, create_token, with_api
from narud_server import wait_until
from ports import free_port
from raw_mqtt import V5

PAGES = ("overview", "fleet", "fleet/car1", "commands", "pipeline", "rules", "topics", "cluster",
         "alerts", "alert", "trip", "zones", "fleet/car1?range=1000-2000")
COMMANDER = {"Send", "Cancel", "Review and start", "Publish", "Acknowledge", "Set tag",
             "Import tags", "Set desired"}
OPERATOR = COMMANDER | {"Redrive", "New rule", "New alert", "New trip", "New zone"}


@pytest.fixture
def site(start_broker):
    broker = start_broker(with_api(), SECTIONS)
    report(broker, "car1", lat=37.5, lon=127, speed=3)
    return broker


@contextlib.contextmanager
def other_site():
    """Yields its port and the paths that it was asked for. Every path is an empty page."""
    asked = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            asked.append(self.path)
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port, asked
        finally:
            server.shutdown()


def test_login_by_keyboard_keeps_the_address_and_ends_with_the_token(site, open_tab):
    tab = open_tab(site)
    page = tab.go("fleet/car1")
    expect(page.get_by_label("API token")).to_be_focused()
    page.keyboard.type("naru_wrong\n")
    expect(page.get_by_role("alert")).to_be_visible()
    tab.screenshot("login")
    page.get_by_label("API token").fill(create_token(site, "commander", "desk"))
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", level=1)).to_have_text("car1")
    expect(tab.button("unlock")).to_be_visible()
    for _ in range(40):
        page.keyboard.press("Tab")
        if page.evaluate("document.activeElement.textContent") == "unlock":
            break
    for key in "Space", "Tab", "Tab", "Tab", "Enter":
        page.keyboard.press(key)
    expect(page.locator(".timeline li")).to_contain_text(["queued"])
    assert tab.context.cookies() == []

    site.api("DELETE", "/v1/tokens/desk")
    expect(page.get_by_label("API token")).to_be_visible()
    assert page.evaluate("sessionStorage.length + localStorage.length") == 0


def test_the_login_link_works_only_on_loopback(site, open_tab):
    tab = open_tab(site)
    tab.url = tab.url.replace("127.0.0.1", "broker.test")
    page = tab.go(f"login?token={create_token(site)}")
    expect(page.get_by_label("API token")).to_be_visible()
    assert "token" not in page.url


@pytest.mark.parametrize("role, offered", [
    ("viewer", set()),
    ("commander", COMMANDER),
    ("operator", OPERATOR),
])
def test_a_role_is_offered_only_its_actions(site, open_tab, join, role, offered):
    send_command(site, "car1", "c1")
    site.api("PUT", "/v1/alerts/fast", {"when": "speed > 50"})
    report(site, "car1", speed=60)
    join(site).publish("vehicles/car1/telemetry", b"{broken", 1)
    tab = open_tab(site).log_in(role)
    refused = []
    tab.page.on("response", lambda answer: answer.status == 403 and refused.append(answer.url))
    found = set()
    for address, loaded in [("fleet/car1", "Stored."), ("commands", "No campaigns"),
                            ("alerts", "speed 60"), ("zones", "No zones"), ("fleet", "Backlog"),
                            ("pipeline", "not json"), ("topics", "No topic selected")]:
        expect(tab.go(address).get_by_text(loaded).first).to_be_visible()
        found |= set(tab.page.locator("main :is(button, .button)").all_inner_texts())
    actions = OPERATOR | {"Erase"}
    assert (found & actions, refused) == (offered, [])


def test_a_token_with_a_device_pattern_opens_its_devices(site, open_tab):
    tab = open_tab(site).log_in("commander", devices="car*")
    expect(tab.page.get_by_role("navigation").get_by_role("link")).to_have_text(["Fleet"])
    tab.fill(Device="car1")
    tab.button("Open").click()
    expect(tab.button("Send")).to_be_visible()
    expect(tab.card("Commands")).to_contain_text("No commands yet")
    expect(tab.page.get_by_role("alert")).to_have_count(0)
    expect(tab.go("fleet/van1").get_by_role("alert")).to_contain_text("limited to the devices")


def test_a_token_for_one_command_is_offered_only_that(site, open_tab):
    tab = open_tab(site).log_in("commander", commands=["honk"])
    expect(tab.go("fleet/car1").get_by_role("group", name="Suggested")).to_have_text("honk")
    expect(tab.card("Tags")).to_contain_text("No tags")
    expect(tab.button("Set tag")).to_have_count(0)


def test_markup_from_a_device_stays_text(site, open_tab, join):
    tab = open_tab(site).log_in()
    car = take_commands(join(site, V5, MARKUP, username=MARKUP))
    car.subscribe(f"news/{MARKUP}", 1)
    telemetry = f"vehicles/{MARKUP}/telemetry"
    car.publish(telemetry, json.dumps({"lat": 1, "lon": 1, MARKUP: 5, "note": MARKUP}), 1)
    car.publish(telemetry, "{" + MARKUP, 1, retain=True)
    site.api("POST", "/v1/campaigns", {"id": "c", "match": "<*", "command": {"name": MARKUP}})
    reply(car, car.take(), "failed", MARKUP)
    device = "fleet/" + urllib.parse.quote(MARKUP, safe="")
    selected = "topics?topic=" + urllib.parse.quote(telemetry, safe="")
    for address, cards in [("fleet", ["Devices"]), ("commands", ["Campaigns"]),
                           ("commands/c", ["Results"]), ("pipeline", ["Dead letters"]),
                           (device, ["Commands", "Signals", "State", "Subscriptions and queue"]),
                           (selected, ["1 topic", "Last message"])]:
        tab.go(address)
        for card in cards:
            expect(tab.card(card)).to_contain_text(MARKUP)
        assert tab.page.locator("#planted").count() == 0


def test_an_export_has_no_formulas(site, open_tab, join):
    payloads = ["=1+1", "+cmd", "-2+3", "@SUM(A1)", "\t=1", ' =ABS("x")', "-1.5", 'a,"b"\nç']
    device = join(site)
    for number, payload in enumerate(payloads):
        device.publish(f"=A{number}", payload, 1, retain=True)
    tab = open_tab(site).log_in("viewer")
    tab.go("topics")
    expect(tab.card("8 topics")).to_be_visible()
    with tab.page.expect_download() as download:
        tab.button("Export CSV").click()
    text = download.value.path().read_bytes().decode("utf-8-sig")
    rows = list(csv.DictReader(io.StringIO(text, newline="")))
    assert [row["topic"] for row in rows] == [f"'=A{number}" for number in range(8)]
    assert [row["payload"] for row in rows] == ["'" + each for each in payloads[:6]] + payloads[6:]


def test_another_site_can_neither_call_the_api_nor_frame_the_page(site, open_tab):
    tab = open_tab(site).log_in()
    with other_site() as (port, _):
        page = tab.context.new_page()
        page.goto(f"http://127.0.0.1:{port}/")
        outcomes = page.evaluate("""async ([url, token]) => {
            const post = (options) => fetch(url + "/v1/devices/car1/commands", {
                method: "POST", body: '{"name": "unlock"}', credentials: "include", ...options,
            }).then((response) => response.type, () => "blocked");
            const frame = Object.assign(document.createElement("iframe"), {src: url});
            await new Promise((done) => { frame.onload = done; document.body.append(frame); });
            return [await post({mode: "no-cors"}),
                    await post({headers: {Authorization: "Bearer " + token}})];
        }""", [tab.url, tab.token])
        assert outcomes == ["opaque", "blocked"]
        assert page.frames[1].locator("#app").count() == 0
    assert not [each for each in audit_records(site)
                if each["operation"] == "sendCommand" and each["status"] != 401]
    assert not site.get("/v1/devices/car1/commands")["commands"]


def test_the_map_loads_the_configured_tiles(start_broker, open_tab):
    with other_site() as (port, asked):
        broker = start_broker(with_api(
            f"dashboard_tile_url http://127.0.0.1:{port}/tile/{{z}}/{{x}}/{{y}}.png\n"
            f"dashboard_tile_attribution {MARKUP}"))
        report(broker, "car1", lat=37.5, lon=127)
        tab = open_tab(broker).log_in("viewer")
        expect(tab.go("fleet").locator(".map-credit")).to_have_text(MARKUP)
        wait_until(lambda: any(path.startswith("/tile/16/") for path in asked), 30, "a tile")
        tab.page.close()
        assert all("/tile/" in url for url in tab.other_requests)
        tab.other_requests.clear()


def test_it_reports_a_dead_node_and_reconnects(start_broker, open_tab, join):
    broker = start_broker(f"listener auto 127.0.0.1\nlistener {free_port()} 127.0.0.1\n"
                          "protocol http_api")
    tab = open_tab(broker).log_in("viewer")
    page = tab.go("topics")
    expect(page.locator(".page-head")).to_contain_text("live")
    broker.kill9()
    expect(page.get_by_role("alert")).to_contain_text("The node does not respond")
    tab.screenshot("outage")
    broker.start()
    assert ApiClient(broker).url == tab.url
    expect(page.get_by_role("alert")).to_have_count(0)
    expect(page.locator(".page-head")).to_contain_text("live")
    join(broker).publish("back", b"again", 1)
    expect(tab.card("1 topic")).to_contain_text("again")


def test_every_page_fits_a_phone_in_the_dark(site, open_tab):
    report(site, "a-very-long-name-" * 12, lat=37.4, lon=127.1)
    tab = open_tab(site, viewport={"width": 375, "height": 740}, color_scheme="dark").log_in()
    page = tab.page
    for address in PAGES:
        tab.go(address)
        expect(page.locator(".card").first).to_be_visible()
        expect(page.get_by_role("status", name="Loading")).to_have_count(0)
        assert page.evaluate("document.documentElement.scrollWidth") <= 375, address
        tab.screenshot("phone-" + address.replace("/", "-"))
    expect(page.locator("html")).to_have_attribute("data-theme", "dark")
    tab.button("Light or dark").click()
    page.reload()
    expect(page.locator("html")).to_have_attribute("data-theme", "light")
