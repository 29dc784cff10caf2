"""A command from the dashboard keeps its guard, and goes to the devices that were confirmed."""
import pytest
from playwright.sync_api import expect

from command_devices import report, send_command
from dashboard_browser import SECTIONS
from http_api import with_api

PARKED = {"condition": "speed = 0", "max_age_s": 600, "wait": True, "for_s": 120}


@pytest.fixture
def site(start_broker):
    return start_broker(with_api(), SECTIONS)


def send(site, tab):
    """Clicks Send, and returns the command that the broker has stored."""
    with tab.page.expect_response(lambda each: each.request.method == "POST") as sent:
        tab.button("Send").click()
    assert sent.value.status == 201, sent.value.text()
    return site.get(f"/v1/devices/car1/commands/{sent.value.json()['id']}")


def terms_of(command):
    expires_s = round((command["expires_at"] - command["created_at"]) / 1000)
    return command["name"], command["payload"], command.get("guard"), command["group"], expires_s


def test_a_suggestion_keeps_its_guard_and_no_other_payload(site, open_tab):
    report(site, "car1", speed=80)
    send_command(site, "car1", "first", name="immobilise", guard=PARKED, group="engine",
                 expires_s=7200)
    send_command(site, "car1", "second", name="immobilise")
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet/car1")
    expect(tab.card("Commands")).to_contain_text("speed = 0 for 2 minutes, on values at most 10")
    expect(tab.card("Commands")).to_contain_text("Group engine · Expiry 2 hours")

    tab.fill(Payload='{"door": "left"}')
    tab.button("unlock").click()
    assert terms_of(send(site, tab)) == ("unlock", {"door": "left"}, None, None, 60)
    tab.button("immobilise").click()
    assert terms_of(send(site, tab)) == ("immobilise", None, PARKED, "engine", 7200)
    expect(tab.card("Commands")).to_contain_text("Sent by token:")
    tab.card("Commands").scroll_into_view_if_needed()
    tab.screenshot("guarded-command")
    tab.button("lock").click()
    assert terms_of(send(site, tab)) == ("lock", None, None, None, 60)

    tab.fill(Command="open", Payload="1", Guard="speed < 5", Group="doors")
    page.get_by_label("Maximum age").fill("30")
    page.get_by_label("Expires after").select_option("1 hour")
    slow = {"condition": "speed < 5", "max_age_s": 30}
    assert terms_of(send(site, tab)) == ("open", 1, slow, "doors", 3600)
    tab.fill(Command="close")
    assert terms_of(send(site, tab)) == ("close", None, slow, None, 60)


def test_a_campaign_warns_and_reaches_the_confirmed_devices(site, open_tab):
    for number in range(14):
        report(site, f"car-{number:02}", status="parked" if number < 7 else "rented")
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet?where=stauts != 'rented'")
    expect(page.get_by_text("No device has the field 'stauts'")).to_be_visible()

    dialog = tab.go("commands").get_by_role("dialog")
    tab.fill(Command="immobilise", Devices="car-*", Only_where="stauts != 'rented'",
             Guard="status = 'parked'", Group="engine")
    tab.screenshot("campaign-form")
    tab.button("Review and start").click()
    expect(dialog).to_contain_text("has the field 'stauts'")
    expect(dialog).to_contain_text("car-12 and 4 more")
    tab.screenshot("campaign-warning")
    tab.button("Back").click()

    tab.fill(Only_where="status != 'rented'")
    tab.button("Review and start").click()
    expect(dialog).to_contain_text("Send to 7 devices?")
    expect(dialog.get_by_role("status")).to_have_count(0)
    for number in range(7, 11):
        report(site, f"car-{number:02}", status="parked")
    tab.confirm("Start campaign")
    expect(tab.card("Results").get_by_role("link")).to_have_text([f"car-0{n}" for n in range(7)])
    expect(page.locator(".facts")).to_contain_text("status = 'parked'")
    expect(page.locator(".facts")).to_contain_text("token:")
    [campaign] = site.get("/v1/campaigns")["campaigns"]
    assert campaign["command"] == {"name": "immobilise", "expires_s": 600, "group": "engine",
                                   "guard": {"condition": "status = 'parked'"}}
