"""A command from the dashboard keeps its guard, and goes to the devices that were confirmed."""
import pytest
from playwright.sync_api import expect

from command_devices import await_command, reply, report, send_command, take_commands
from dashboard_browser import SECTIONS
from http_api import with_api
from narud_server import wait_until
from raw_mqtt import V5

PARKED = {"condition": "speed = 0", "max_age_s": 600, "wait": True, "for_s": 120}


@pytest.fixture
def site(start_broker):
    return start_broker(with_api(), SECTIONS)


def send(site, tab):
    """Clicks Send, and returns the command that the broker has stored."""
    with tab.page.expect_response(lambda each: each.request.method == "POST") as sent:
        tab.button("Send").click()
    assert sent.value.status == 201, sent.value.text()
    expect(tab.button("Send")).to_be_enabled()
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
    tab.fill(Expires_after="1")
    page.get_by_label("Unit").select_option("hours")
    slow = {"condition": "speed < 5", "max_age_s": 30}
    assert terms_of(send(site, tab)) == ("open", 1, slow, "doors", 3600)
    tab.fill(Command="close")
    assert terms_of(send(site, tab)) == ("close", None, slow, None, 60)

    tab.fill(Command="immobilise ")
    assert terms_of(send(site, tab)) == ("immobilise", None, PARKED, "engine", 7200)
    tab.fill(Command="ope", Payload="2", Guard="speed < 1")
    tab.fill(Command="open")
    assert terms_of(send(site, tab)) == ("open", 2, {**slow, "condition": "speed < 1"}, "doors", 60)


def test_a_guard_accepts_any_age_only_on_request(site, open_tab):
    report(site, "car1", speed=0)
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet/car1")
    tab.fill(Command="stop", Guard="speed = 0")
    expect(page.get_by_label("Maximum age")).to_have_attribute("placeholder", "60")
    assert send(site, tab)["guard"] == {"condition": "speed = 0", "max_age_s": 60}
    page.get_by_label("Age of values").select_option("Any age")
    assert send(site, tab)["guard"] == {"condition": "speed = 0", "any_age": True}
    expect(tab.card("Commands")).to_contain_text("speed = 0, on values of any age")
    tab.card("Commands").scroll_into_view_if_needed()
    tab.screenshot("guard-of-any-age")
    page.get_by_label("If it does not hold").select_option("Wait")
    assert send(site, tab)["guard"] == {"condition": "speed = 0", "max_age_s": 60, "wait": True}


def test_a_name_that_the_device_rejected_is_not_suggested(site, open_tab, join):
    car = take_commands(join(site, V5, "car1"))
    report(site, "car1", speed=80)
    send_command(site, "car1", "typo", name="unlcok")
    reply(car, car.take(), "rejected", "unknown command")
    await_command(site, "car1", "typo", "rejected")
    send_command(site, "car1", "guarded", name="immobilise", guard={"condition": "speed = 0"})
    await_command(site, "car1", "guarded", "rejected")
    names = open_tab(site).log_in("commander").go("fleet/car1").get_by_role("group", name="Suggest")
    expect(names.get_by_role("button")).to_have_text(["unlock", "lock", "honk", "immobilise"])


def test_a_command_is_sent_once_and_only_on_purpose(site, open_tab, join):
    def lose_response(route):
        if route.request.method == "POST":
            route.fetch()
        route.abort()

    take_commands(join(site, V5, "car1"))
    report(site, "car1", status="rented")
    tab = open_tab(site).log_in("commander", devices="car*")
    page = tab.go("fleet/car1")
    tab.fill(Command="stop", Guard="status != 'Rented'")
    tab.fill(Expires_after="1")
    page.get_by_label("Unit").select_option("hours")
    page.get_by_label("Guard").focus()
    for _ in range(3):  # The key repeats.
        page.keyboard.down("Enter")
        expect(page.get_by_role("dialog")).to_contain_text("has status = 'Rented'")
    page.keyboard.up("Enter")
    assert site.get("/v1/devices/car1/commands")["commands"] == []

    page.route("**/car1/commands", lose_response)
    tab.confirm("Send anyway")
    failure = tab.card("Commands").get_by_role("alert")
    expect(failure).to_contain_text("may have been sent. It is safe to press Send again")
    tab.screenshot("unconfirmed-command")
    page.unroute("**/car1/commands")
    expect(page.locator(".command")).to_contain_text("stop")
    expect(failure).to_have_count(0)
    tab.go("fleet")
    tab.go("fleet/car1")
    tab.button("Send").click()
    with page.expect_response(lambda each: each.request.method == "POST"):
        tab.confirm("Send anyway")
    assert len(site.get("/v1/devices/car1/commands")["commands"]) == 1
    tab.button("Cancel").click()
    expect(tab.card("Commands")).to_contain_text("may still carry it out")


def test_a_phone_shows_the_sent_command_above_its_navigation(site, open_tab):
    report(site, "car1", lat=50, lon=8)
    tab = open_tab(site, viewport={"width": 390, "height": 844}).log_in("commander")
    page = tab.go("fleet/car1")
    tab.button("unlock").click()
    tab.button("Send").evaluate("(send) => scrollBy(0, send.getBoundingClientRect().bottom - 770)")
    page.get_by_label("Group").press("Enter")
    steps = page.locator(".timeline")
    expect(steps).to_contain_text("queued")
    edge = page.get_by_role("navigation").bounding_box()["y"]
    wait_until(lambda: (box := steps.bounding_box())["y"] + box["height"] < edge)
    tab.screenshot("phone-send")


def test_a_campaign_warns_and_reaches_the_confirmed_devices(site, open_tab):
    for number in range(14):
        report(site, f"car-{number:02}", status="parked" if number < 7 else "rented")
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet?where=stauts != 'rented'")
    expect(page.get_by_text("No device has the field 'stauts'; check")).to_be_visible()
    site.api("PUT", "/v1/devices/car-00/tags", {"tags": {"depot": "north"}})
    tab.go("fleet?where=depot = 'north'")
    expect(page.get_by_text("there is such a tag: write tag('depot')")).to_be_visible()

    dialog = tab.go("commands").get_by_role("dialog")
    tab.fill(Command="immobilise", Devices="car-*", Only_where="depot = 'north'")
    tab.button("Review and start").click()
    expect(tab.card("New campaign").get_by_role("alert")).to_contain_text("write tag('depot')")
    tab.fill(Only_where="stauts != 'rented'", Guard="status = 'parked'", Group="engine")
    tab.screenshot("campaign-form")
    tab.button("Review and start").click()
    failure = tab.card("New campaign").get_by_role("alert")
    expect(failure).to_contain_text("has the field 'stauts'")
    expect(failure).to_contain_text("unknown for 14 devices")
    tab.fill(Only_where="stauts is null")
    tab.button("Review and start").click()
    expect(dialog).to_contain_text("has the field 'stauts'")
    expect(dialog).to_contain_text("car-12 and 4 more")
    tab.screenshot("campaign-warning")
    tab.button("Back").click()

    tab.fill(Only_where="status != 'rented'")
    tab.button("Review and start").click()
    expect(dialog).to_contain_text("Send to 7 devices?")
    expect(dialog.get_by_role("status")).to_have_count(0)
    tab.button("Back").click()
    report(site, "car-new", speed=0)
    tab.button("Review and start").click()
    expect(dialog).to_contain_text("Send to 7 devices?")
    expect(dialog.get_by_role("status")).to_contain_text("unknown for 1 device,")
    tab.screenshot("campaign-left-out")
    for number in range(7, 11):
        report(site, f"car-{number:02}", status="parked")
    tab.confirm("Start campaign")
    expect(tab.card("Results").get_by_role("link")).to_have_text([f"car-0{n}" for n in range(7)])
    expect(page.locator(".facts")).to_contain_text("status = 'parked'")
    expect(page.locator(".facts")).to_contain_text("token:")
    [campaign] = site.get("/v1/campaigns")["campaigns"]
    assert campaign["command"] == {"name": "immobilise", "expires_s": 600, "group": "engine",
                                   "guard": {"condition": "status = 'parked'", "max_age_s": 60}}


def test_a_mapped_device_has_a_button_for_each_of_its_commands(start_broker, open_tab, join):
    mapping = "mapping p\nmatch plug*\ncommand on\ncommand off\ntopic cmnd/${command.name}\n"
    site = start_broker(with_api(), f"{SECTIONS}\n{mapping}")
    plug = join(site, V5, "plug")
    plug.subscribe("cmnd/+", 0)
    tab = open_tab(site).log_in("commander")
    tab.go("fleet/plug")
    tab.button("off").click()
    expect(tab.button("unlock")).to_have_count(0)
    tab.button("Send").click()
    assert plug.take(30).topic == "cmnd/off"
    expect(tab.card("Commands")).to_contain_text("Sent by token:")
    tab.card("Commands").scroll_into_view_if_needed()
    tab.screenshot("mapped-command")
