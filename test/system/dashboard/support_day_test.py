"""The tasks of a support agent and of an administrator."""

import json

import pytest
from playwright.sync_api import expect

from command_devices import report, send_command, take_commands
from dashboard_browser import AXE, MARKUP, SECTIONS
from http_api import ApiClient, with_api
from narud_server import wait_until
from raw_mqtt import V5
from stepped_clock import SteppedClock

DEFINITIONS = (
    "alert service\nwhen km > 1000\nalert theft\nwhen tamper\n"
    "trip drive\nbegin speed > 0\ntags plate\n"
)
# Notes whether the first row's button is disabled at the moment when car-03 arrives there.
WATCH_FIRST_ROW = """(rows) => new MutationObserver(() => {
    if (rows.firstChild.textContent.includes("theftcar-03"))
        rows.dataset.disabled ??= rows.firstChild.querySelector("button").disabled;
}).observe(rows, {childList: true})"""


@pytest.fixture
def site(start_broker, tmp_path):
    for name in "passwords", "acl":
        (tmp_path / name).touch(0o600)
    (tmp_path / "acl").write_text("pattern readwrite #\n")
    access = f"password_file {tmp_path}/passwords\nacl_file {tmp_path}/acl\nmax_api_request_rate 0"
    node = start_broker(with_api(access), SECTIONS + DEFINITIONS)
    for number in range(60):
        report(node, f"car-{number:02}", km=2000, lat=50 + number / 100, lon=8)
    assert node.api("PATCH", "/v1/devices/car-57/tags", {"tags": {"plate": "67HA3421"}})[0] == 200
    report(node, "car-57", tamper=True, speed=30)
    return node


def test_a_trip_without_positions_shows_no_distance(site, open_tab):
    report(site, "van", speed=30)
    tab = open_tab(site).log_in("commander")
    tab.go("fleet/van")
    expect(tab.card("Open trips").get_by_role("cell").nth(2)).to_have_text("\N{EN DASH}")
    tab.button("End trip").click()
    tab.confirm("End trip")
    expect(tab.card("Trips")).to_contain_text("requested")
    expect(tab.card("Trips").get_by_role("cell").nth(3)).to_have_text("\N{EN DASH}")


def test_a_car_is_found_and_named_by_its_plate(site, open_tab):
    tab = open_tab(site).log_in("viewer")
    page = tab.go("fleet")
    page.get_by_role("searchbox").fill("ha34")
    expect(tab.card("Devices").get_by_role("link")).to_have_text(["car-57"])
    expect(page.get_by_role("application")).to_have_attribute("aria-label", "Map of 1 device")
    page.evaluate("""() => {
        const pen = CanvasRenderingContext2D.prototype, fillText = pen.fillText;
        pen.fillText = function (text, ...place) {
            document.body.dataset.label = text;
            fillText.call(this, text, ...place);
        };
    }""")
    tab.button("Filter and columns").click()
    tab.fill(Name_devices_by_tag="plate")
    tab.button("Apply").click()
    expect(page.locator("body")).to_have_attribute("data-label", "67HA3421")  # Drawn last.
    page.get_by_role("link", name="67HA3421").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("67HA3421")
    page.get_by_role("link", name="‹ Fleet").click()  # noqa: RUF001
    expect(page.get_by_role("searchbox")).to_have_value("ha34")
    tab.go("alerts")
    expect(tab.card("Open alerts")).to_contain_text("67HA3421")
    tab.go("fleet?where=lat>50.555&tags=PLATE")
    expect(tab.card("Devices").get_by_title("67HA3421")).to_be_visible()
    expect(page.get_by_role("application")).to_have_attribute("aria-label", "Map of 4 devices")


def test_the_newest_alert_comes_first_and_is_counted(site, open_tab):
    tab = open_tab(site, viewport={"width": 390, "height": 800}).log_in("commander")
    page = tab.go("alerts")
    first = tab.card("Open alerts").locator("tbody tr").first
    expect(first).to_contain_text("theft")
    expect(page.get_by_role("navigation")).to_contain_text("61")
    expect(first.get_by_role("button")).to_be_in_viewport(ratio=1)
    first.get_by_role("button").press("Enter")
    expect(page.get_by_role("navigation")).to_contain_text("60")
    tab.button("Acknowledged").click()
    expect(tab.card("Open alerts").locator(".badge")).to_have_text(["theft"])

    tab.go("alerts")
    expect(first.get_by_role("button")).to_be_enabled()
    rows = tab.card("Open alerts").locator("tbody")
    rows.evaluate(WATCH_FIRST_ROW)
    report(site, "car-03", tamper=True)
    expect(rows).to_have_attribute("data-disabled", "true")
    tab.button("Next").click()
    report(site, "car-57", tamper=False)
    for number in range(60):
        report(site, f"car-{number:02}", km=0)
    tab.button("First page").click()
    expect(first).to_contain_text("theft")
    tab.go("alerts?alert=service")
    expect(tab.card("Open alerts")).to_contain_text("No open alert matches.")


def test_a_page_says_why_a_car_does_not_work(site, open_tab, join):
    take_commands(join(site, V5, "car-57"))
    send_command(
        site,
        "car-57",
        "stop",
        guard={"condition": "speed = 0", "max_age_s": 600, "wait": True},
        expires_s=3600,
    )
    join(site, V5, "car-57", username=MARKUP, password="wrong", expect_code=0x86)
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet/car-57")
    expect(page.get_by_role("status").filter(has_text="was refused")).to_contain_text(MARKUP)
    reason = site.get("/v1/devices/car-57/commands/stop")["queued_reason"]
    expect(tab.card("Commands")).to_contain_text(reason[1:])
    tab.fill(Desired_values="null")
    tab.button("Set desired").click()
    expect(tab.card("State")).to_contain_text("Name each value to remove")
    tab.fill(Desired_values='{"door.locked": true}')
    tab.button("Set desired").click()
    expect(tab.card("State")).to_contain_text('"door.locked"')
    expect(tab.card("State")).to_contain_text("pending")
    tab.screenshot("troubled-car")
    tab.button("End trip").click()
    tab.confirm("End trip")
    expect(tab.card("Trips")).to_contain_text("requested; plate 67HA3421")
    tab.go("fleet/car57")
    page.get_by_role("link", name="car-57").wait_for()


def test_input_and_pages_outlast_a_visit_elsewhere(site, open_tab):
    tab = open_tab(site).log_in()
    page = tab.go("fleet")
    tab.button("Next").click()
    page.get_by_role("link", name="car-55").wait_for()
    tab.go("alert")
    tab.fill(Name="ajar", When="door = open")
    tab.go("fleet")
    page.get_by_role("link", name="car-55").wait_for()
    tab.go("alert")
    tab.button("Save alert").click()
    note = page.get_by_role("status").filter(has_text="Done, but")
    expect(note).to_contain_text("no device has the field 'door'")
    expect(note).to_contain_text("write 'open'")
    assert tab.card("Definition").count() == 0  # The saved form has gone in the same step.
    tab.go("alert")
    expect(page.get_by_role("textbox", name="Name")).to_have_value("")


def test_a_slow_save_leaves_the_next_page_alone(site, open_tab):
    tab, held = open_tab(site).log_in(), []
    page = tab.go("alert")
    page.route("**/v1/alerts/far?*", lambda route: held.append(route))
    tab.fill(Name="far", When="km = far")
    tab.button("Save alert").click()
    tab.go("trip")
    tab.fill(Name="errand")
    wait_until(lambda: page.evaluate("true") and held, what="the request")
    held[0].continue_()
    expect(page.get_by_role("status").filter(has_text="Done, but")).to_be_visible()
    expect(page.get_by_role("textbox", name="Name")).to_have_value("errand")
    tab.go("alert")
    expect(page.get_by_role("textbox", name="Name")).to_have_value("")
    tab.go("trip")
    expect(page.get_by_role("textbox", name="Name")).to_have_value("errand")


def test_a_dialog_returns_with_its_input_but_no_password(site, open_tab):
    tab = open_tab(site).log_in()
    page = tab.go("access")
    tab.button("New user").click()
    tab.fill(Name="ann")
    page.get_by_label("Password", exact=True).fill("secret")
    tab.go("alerts")
    expect(page.get_by_role("dialog")).to_have_count(0)
    tab.go("access")
    expect(page.get_by_role("textbox", name="Name")).to_have_value("ann")
    expect(page.get_by_label("Password", exact=True)).to_have_value("")
    tab.confirm("Back")
    tab.button("New user").click()
    expect(page.get_by_role("textbox", name="Name")).to_have_value("")


def test_an_edit_keeps_what_a_colleague_has_changed_meanwhile(site, open_tab):
    assert site.api("PUT", "/v1/alerts/far", {"when": "km > 5000"})[0] == 201
    tab = open_tab(site).log_in()
    page = tab.go("alert/far")
    tab.fill(Clear="km < 10")
    assert site.api("PUT", "/v1/alerts/far", {"when": "km > 5000", "match": "car-1*"})[0] == 200
    tab.button("Save alert").click()
    page.wait_for_url("**/alerts")
    assert {"match": "car-1*", "clear": "km < 10"}.items() <= site.get("/v1/alerts/far").items()

    assert site.api("PUT", "/v1/acl/shop", {"access": "readwrite", "topic": "#"})[0] == 201
    tab.go("access")
    tab.button("Edit").click()
    tab.fill(User="ann")
    narrow = {"access": "read", "topic": "a"}
    assert site.api("PUT", "/v1/acl/shop", narrow)[0] == 200
    tab.confirm("Save")
    assert site.get("/v1/acl/shop") == {"name": "shop", "user": "ann", **narrow}


def test_a_double_click_sends_once_and_an_old_open_command_is_shown(site, open_tab):
    send_command(site, "car-01", "oldest", expires_s=3600)
    for number in range(31):
        send_command(site, "car-01", f"newer-{number}")
    tab = open_tab(site).log_in("commander")
    page = tab.go("fleet/car-01")
    expect(tab.card("Commands").get_by_title("oldest")).to_be_visible()
    tab.fill(Command="honk ")
    tab.button("Send").hover()
    for count in 1, 2:  # The first click has had its effect before the second.
        page.mouse.down(click_count=count)
        page.mouse.up(click_count=count)
        expect(page.locator("li.command")).to_have_count(33)
        expect(tab.button("Send")).to_be_enabled()
    tab.fill(Command="last")
    tab.button("Send").click()
    expect(page.locator("li.command").first).to_contain_text("last")
    names = [each["name"] for each in site.get("/v1/devices/car-01/commands")["commands"]]
    assert names[32:] == ["honk", "last"]


def test_an_admin_grants_access_and_reads_the_audit(site, open_tab, join):
    tab = open_tab(site).log_in()
    page = tab.go("access")
    tab.button("New token").click()
    for name, slip in ("expires_s", "30d"), ("from", "03012030"):
        tab.fill(Name="slip")
        page.locator(f"[name={name}]").press_sequentially(slip)
        tab.button("Save").click()
        expect(page.locator(f"[name={name}]:invalid")).to_be_focused()
        tab.confirm("Back")
        tab.button("New token").click()
    tab.fill(Name="desk", Only_the_devices="car-5* ")
    page.get_by_label("Role").select_option("commander")
    page.keyboard.press("Enter")
    desk = ApiClient(site, page.locator("pre").inner_text())
    assert desk.get("/v1/identity").expect()["devices"] == "car-5*"
    tab.button("I have copied it").click()
    tab.button("New user").click()
    tab.fill(Name="ann")
    page.get_by_label("Password", exact=True).fill("secret")
    tab.confirm("Save")
    join(site, username="ann", password="secret")
    tab.screenshot("access")
    desk.post("/v1/devices/car-50/commands", {"name": "unlock", "expires_s": 3600}).expect(201)
    page.get_by_role("row", name="desk").get_by_role("button", name="Revoke").click()
    page.get_by_label("Keep its commands").check()
    tab.screenshot("revoke-token")
    tab.confirm("Revoke")
    desk.get("/v1/identity").expect(401)
    [left] = site.get("/v1/commands?sender=token:desk")["commands"]
    expect(page.locator(".note code")).to_contain_text(f"--token-id {left['token_id']}")

    page.get_by_role("link", name="Audit").click()
    caller = ApiClient(site, tab.token).get("/v1/identity").expect()["caller"]
    tab.fill(Key=caller)
    tab.button("Apply").click()
    expect(tab.card("Records").locator("tbody tr")).to_have_count(3)
    assert "secret" not in tab.card("Records").inner_text()
    page.get_by_label("To (").fill("2020-01-01T00:00")
    tab.button("Apply").click()
    expect(tab.card("Records")).to_contain_text("No record matches")


def test_revoking_a_token_cancels_its_commands(site, open_tab):
    token = site.api("POST", "/v1/tokens", {"name": "desk", "role": "commander"})[1]["token"]
    command = {"id": "c1", "name": "unlock", "expires_s": 3600}
    ApiClient(site, token).post("/v1/devices/car-50/commands", command).expect(201)
    tab = open_tab(site).log_in()
    page = tab.go("access")
    page.get_by_role("row", name="desk").get_by_role("button", name="Revoke").click()
    expect(page.get_by_role("dialog")).to_contain_text("commands and campaigns are cancelled")
    tab.confirm("Revoke")
    expect(page.locator(".note")).to_have_text("Revoked desk. Cancelled 1 command and 0 campaigns.")
    tab.screenshot("revoked-token")
    assert site.get("/v1/devices/car-50/commands/c1")["state"] == "cancelled"


def test_held_commands_are_released(site, open_tab, join):
    car = take_commands(join(site, V5, "car-01"))
    car.close()
    send_command(site, "car-01", "late", expires_s=3600)
    for number in range(50):
        send_command(site, "car-02", f"other-{number}", expires_s=3600)
    clock = SteppedClock(site)
    clock.set(-86_400)
    site.crash_and_restart()
    tab = open_tab(site).log_in("operator")
    tab.go("commands")
    expect(tab.card("Held commands")).to_contain_text("car-01")
    expect(tab.card("Held commands")).to_contain_text("the first 50 of 51")
    clock.set(0)
    tab.button("Release all").click()
    tab.confirm("Release all")
    wait_until(lambda: site.get("/v1/held-commands")["count"] == 0, what="the release")
    assert json.loads(take_commands(join(site, V5, "car-01")).take().payload)["id"] == "late"


@pytest.mark.parametrize(("width", "scheme"), [(390, "dark"), (1360, "light")])
def test_each_page_fits_and_passes_axe(site, open_tab, width, scheme):
    tab = open_tab(site, viewport={"width": width, "height": 860}, color_scheme=scheme).log_in()
    tab.page.evaluate(AXE.read_text())
    faults = []
    for address in (
        "overview",
        "fleet",
        "fleet/car-57",
        "alerts",
        "alert/theft",
        "trip",
        "zones",
        "commands",
        "firmware",
        "pipeline",
        "rules",
        "sinks",
        "streams/alerts",
        "topics",
        "cluster",
        "certificates",
        "access",
    ):
        page = tab.go(address)
        expect(page.locator(".loading")).to_have_count(0)
        tab.screenshot(f"{address.replace('/', '-')}-{width}")
        assert page.evaluate("document.documentElement.scrollWidth") <= width, address
        faults += [
            (address, each["id"], each["nodes"][0]["html"])
            for each in page.evaluate("axe.run({resultTypes: ['violations']})")["violations"]
            if each["impact"] in ("serious", "critical")
        ]
    assert faults == []
