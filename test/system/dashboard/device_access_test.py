"""A device's page: its certificate, its ban, its trace, and what a renter sees."""

import contextlib
import re
import time

from playwright.sync_api import expect

from command_devices import report
from dashboard_browser import SECTIONS, expect_accessible
from device_ca import DeviceCa
from http_api import create_token, with_api
from narud_server import wait_until

PHONE = {"width": 390, "height": 844}
HOUR_MS = 3_600_000


def choose(tab, action):
    tab.button("Actions").click()
    tab.button(action).click()


def test_a_certificate_is_found_and_revoked_and_explains_the_refusal(
    start_broker, open_tab, tmp_path
):
    with contextlib.closing(DeviceCa(tmp_path)) as ca:
        broker = start_broker(ca.settings())
        ca.issue(broker, "car2")
        certificate = ca.issue(broker, "car1")
        ca.join(broker, certificate)
        tab = open_tab(broker, viewport=PHONE).log_in()
        page = tab.go("certificates")
        tab.fill(Device_or_claim="car1 ")
        tab.button("Apply").click()
        expect(tab.card("Certificates of car1").locator("tbody tr")).to_have_count(1)
        expect(tab.button("Revoke")).to_be_in_viewport(ratio=1)
        tab.screenshot("certificates-phone")

        page.get_by_role("link", name="car1").click()
        tab.card("Certificates").get_by_role("button", name="Revoke").click()
        expect(page.get_by_role("dialog").locator(".destructive")).to_have_text("Revoke")
        tab.confirm("Revoke")
        ca.expect_rejected(broker, certificate)
        note = page.get_by_role("status").filter(has_text="no valid certificate")
        expect(note).to_contain_text("its certificate was revoked")
        expect_accessible(page)
        note.scroll_into_view_if_needed()
        tab.screenshot("revoked-phone")
        page.set_viewport_size({"width": 1360, "height": 860})
        tab.card("Certificates").scroll_into_view_if_needed()
        tab.screenshot("revoked")


def test_a_ban_keeps_its_end_and_a_reload_stops_a_trace(start_broker, open_tab):
    broker = start_broker(with_api("max_api_request_rate 0"))
    assert broker.api("PUT", "/v1/bans/client/car1", {"reason_text": "floods"})[0] == 201
    tab = open_tab(broker).log_in()
    page = tab.go("fleet/car1")
    choose(tab, "Ban")
    expect(page.get_by_label("Keep its end: never")).to_be_checked()
    tab.fill(Reason="stolen")
    tab.screenshot("ban-again")
    tab.confirm("Ban")
    [ban] = broker.get("/v1/bans")["bans"]
    assert (ban["reason_text"], ban["expires_at"]) == ("stolen", None)
    expect(page.get_by_role("main")).to_contain_text("The ban is stored")

    choose(tab, "Ban")
    page.get_by_label("Keep its end").uncheck()
    page.get_by_label("Unit").select_option("seconds")
    tab.confirm("Ban")
    expect(page.get_by_role("main")).not_to_contain_text(re.compile("banned|ban is stored"))

    choose(tab, "Trace")
    with page.expect_request("**/traces/*") as read:
        tab.button("Start trace").click()
    trace = read.value.url.removeprefix(tab.url)
    page.reload()
    # Each read renews the trace's lease, so only a request can have ended it.
    wait_until(lambda: broker.api("GET", trace)[0] == 404, 60, "the end of the trace")


def test_a_renter_sees_what_the_token_permits(start_broker, open_tab):
    broker = start_broker(with_api("max_api_request_rate 0"), SECTIONS)
    report(broker, "car1", speed=7, lat=37.5, lon=127)
    now = int(time.time() * 1000)
    tab = open_tab(broker)
    page, refused = tab.page, []
    page.on("response", lambda answer: answer.status == 403 and refused.append(answer.url))
    renter = {"role": "commander", "devices": "car1", "commands": ["lock"]}
    for name, fields, end, can_send in (
        ("current", renter, now + HOUR_MS, True),
        ("former", renter, now - 2 * HOUR_MS, False),
        ("auditor", {"role": "viewer"}, now + HOUR_MS, False),
    ):
        times = {"from": now - 3 * HOUR_MS, "to": end}
        tab.go(f"login?token={create_token(broker, name=name, **fields, **times)}")
        expect(page.get_by_title(f"token:{name}")).to_be_visible()
        expect(page.get_by_role("navigation").get_by_role("link")).to_have_text(["Fleet"])
        tab.fill(Device="car1")
        tab.button("Open").click()
        expect(tab.card("Commands")).to_contain_text("No commands yet")
        expect(page.locator(".loading")).to_have_count(0)
        expect(page.get_by_role("main")).to_contain_text("Your token shows only data from")
        expect(tab.button("Send")).to_have_count(int(can_send))
        tab.screenshot(f"renter-{name}")
        assert (page.get_by_role("alert").all_inner_texts(), refused) == ([], [])
