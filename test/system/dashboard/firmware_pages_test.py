"""The Firmware page, and the page of a rollout."""

import hashlib
import json

import pytest
from playwright.sync_api import expect

from command_devices import reply, report, take_commands
from dashboard_browser import MARKUP, SECTIONS, expect_accessible
from http_api import client_of, with_api
from narud_server import wait_until
from ports import free_port
from raw_mqtt import V5

IMAGE = b"\0" * 2048
CARS = [f"car{number}" for number in range(6)]


@pytest.fixture
def site(start_broker):
    port = free_port()
    settings = (
        f"max_api_request_rate 0\nfirmware_url http://127.0.0.1:{port}\n"
        f"listener auto 127.0.0.1\nlistener {port} 127.0.0.1\nprotocol http_firmware"
    )
    return start_broker(with_api(settings), SECTIONS)


@pytest.fixture
def cars(site, join):
    """Six cars that run 1.4.1, and a rollout of 1.4.2 whose first stage has two of them."""
    clients = {name: take_commands(join(site, V5, name)) for name in CARS}
    for name in CARS:
        report(site, name, firmware="1.4.1", fault="none")
    client_of(site).put("/v1/firmware/gateway/1.4.2", IMAGE).expect(201)
    rollout = {
        "id": "spring",
        "firmware": {"name": "gateway", "version": "1.4.2"},
        "match": "car*",
        "stages": ["2", "100%"],
        "soak_s": 3600,
        "healthy": "firmware = '1.4.2' and fault = 'none'",
    }
    status, answer = site.api("POST", "/v1/campaigns", rollout)
    assert status == 201, answer
    return clients


def begin_first_stage(site, cars):
    """Returns the two cars of the first stage with their commands, once both are installing."""

    def commanded():
        names = [name for name in CARS if site.get(f"/v1/devices/{name}/commands")["commands"]]
        return names if len(names) == 2 else None

    installing = []
    for name in wait_until(commanded, 30, "the commands of the first stage"):
        car = cars[name]
        command = car.take()
        reply(car, command, "accepted")
        request = {"id": json.loads(command.payload)["id"], "step": "install"}
        car.publish(f"$firmware/{name}/request", json.dumps(request), 1)
        assert json.loads(car.take().payload)["answer"] == "go"
        installing.append((car, command))
    return installing


def succeed(car, command, fault="none"):
    reply(car, command, "succeeded", {"version": "1.4.2"})
    reading = {"firmware": "1.4.2", "fault": fault}
    car.publish(f"vehicles/{car.client_id}/telemetry", json.dumps(reading), 1)


def fail(car, command):
    reply(car, command, "failed", {"version": "1.4.1", "error": "no space"})


def confirm_by_keyboard(tab, verb):
    tab.button(verb).press("Enter")
    expect(tab.button("Back")).to_be_focused()
    tab.screenshot(f"rollout-{verb.split()[0].lower()}")
    tab.page.keyboard.press("Tab")
    tab.page.keyboard.press("Enter")
    expect(tab.page.get_by_role("dialog")).to_have_count(0)


def test_an_empty_page_names_the_option_or_the_command(start_broker, site, open_tab):
    tab = open_tab(start_broker(with_api(), SECTIONS)).log_in("viewer")
    tab.page.get_by_role("navigation").get_by_role("link", name="Firmware").press("Enter")
    expect(tab.card("Files")).to_contain_text("set firmware_url")
    expect(tab.card("Versions in the fleet")).to_contain_text("No device reports a version")
    expect(tab.card("Rollouts")).to_contain_text("naru firmware rollout")
    tab.screenshot("firmware-off")
    tab = open_tab(site).log_in("viewer")
    tab.go("firmware")
    expect(tab.card("Files")).to_contain_text("naru firmware add")


def test_versions_are_counted_and_a_partial_count_says_so(site, open_tab):
    def lose_lanes(route):
        route.fulfill(json={**route.fetch().json(), "missing": [2], "missing_lanes": 85})

    for name, version in zip(CARS, ["1.4.1", "1.4.1", MARKUP], strict=False):
        report(site, name, firmware=version)
    report(site, "van", modem="7")
    tab = open_tab(site).log_in("viewer")
    page = tab.go("firmware")
    versions = tab.card("Versions in the fleet")
    rows = versions.locator("tbody tr")
    expect(rows).to_have_text(["1.4.12", f"{MARKUP}1", "Not reported1"])
    page.route("**/v1/firmware-versions*", lose_lanes)
    tab.fill(Reported_field="modem")
    page.keyboard.press("Enter")
    expect(rows).to_have_text(["7≥ 1unknown", "Not reported≥ 3unknown"])
    tab.fill(Reported_field="other")
    page.keyboard.press("Enter")
    expect(versions).to_contain_text("Unknown: the data is unavailable.")
    page.unroute_all(behavior="wait")


def test_a_rollout_is_paused_resumed_and_cancelled_by_keyboard(site, cars, open_tab):
    for car, command in begin_first_stage(site, cars):
        succeed(car, command)
    tab = open_tab(site).log_in("commander")
    page = tab.go("firmware")
    expect(tab.card("Files")).to_contain_text("gateway 1.4.22 KiB")
    expect(tab.card("Files")).to_contain_text(hashlib.sha256(IMAGE).hexdigest())
    expect(tab.card("Rollouts")).to_contain_text("soak")
    page.get_by_role("link", name="gateway 1.4.2").press("Enter")
    stages = tab.card("Stages").get_by_role("listitem")
    expect(stages).to_contain_text(["2 healthy", "Stage 2 · 4 devicesnot opened"])
    expect(page.get_by_role("status").filter(has_text="soak")).to_be_visible()
    expect(tab.card("Stages")).to_contain_text("Soaks until")
    tab.screenshot("rollout-soaking")
    head = page.locator(".page-head .badge")
    confirm_by_keyboard(tab, "Pause")
    expect(head).to_have_text("paused")
    expect(tab.button("Resume")).to_be_focused()
    confirm_by_keyboard(tab, "Resume")
    expect(head).to_have_text("running")
    confirm_by_keyboard(tab, "Pause")
    expect(head).to_have_text("paused")
    confirm_by_keyboard(tab, "Cancel campaign")
    expect(head).to_have_text("cancelled")
    expect(page.locator(".page-head").get_by_role("button")).to_have_count(0)

    tab.go(f"fleet/{car.client_id}")
    expect(page.locator(".command")).to_contain_text("naru-firmware")
    expect(tab.button("naru-firmware")).to_have_count(0)


def test_an_automatic_pause_does_not_turn_a_pause_into_a_resume(site, cars, open_tab):
    tab = open_tab(site).log_in("commander")
    page = tab.go("commands/spring")
    tab.button("Pause").click()
    fail(*begin_first_stage(site, cars)[0])
    expect(page.locator(".page-head .badge")).to_have_text("paused")
    expect(page.get_by_role("dialog")).to_contain_text("Pause this rollout?")


@pytest.mark.parametrize(("width", "scheme"), [(390, "dark"), (1360, "light")])
def test_a_paused_rollout_names_its_unhealthy_devices(site, cars, open_tab, width, scheme):
    (crashed, first), (broken, second) = begin_first_stage(site, cars)
    succeed(crashed, first, fault="<b>crash</b>")
    fail(broken, second)
    size = {"width": width, "height": 860}
    tab = open_tab(site, viewport=size, color_scheme=scheme).log_in("viewer")
    page = tab.go("commands")
    expect(tab.card("Campaigns").get_by_role("row").last).to_contain_text("gateway 1.4.2car*paused")
    expect(page.get_by_role("navigation").get_by_role("link")).to_have_count(8 + (width > 720))
    page.get_by_role("main").get_by_role("link", name="Firmware").press("Enter")
    expect(tab.card("Rollouts")).to_contain_text("pausedStage 1 of 2")
    expect(page.locator(".loading")).to_have_count(0)
    tab.screenshot(f"firmware-{width}")
    expect_accessible(page)

    page.get_by_role("link", name="gateway 1.4.2").press("Enter")
    rows = tab.card("Devices that are not healthy").locator("tbody tr")
    expect(rows).to_contain_text([f"{crashed.client_id}unhealthy", f"{broken.client_id}failed"])
    expect(rows.first).to_contain_text("<b>crash</b>")
    expect(rows.last).to_contain_text("no space")
    reason = site.get("/v1/campaigns/spring")["rollout"]["reason"]
    expect(page.get_by_role("status").first).to_contain_text(reason, ignore_case=True)
    expect(page.locator(".page-head").get_by_role("button")).to_have_count(0)
    tab.screenshot(f"rollout-{width}")
    tab.button("unhealthy 1").press("Enter")
    expect(tab.card("Results").get_by_role("link")).to_have_text([crashed.client_id])
    expect_accessible(page)
