"""The page Access: tokens, users, ACL entries and bans."""

import contextlib
import re
import signal

import pytest
from playwright.sync_api import expect

from dashboard_browser import expect_accessible
from device_ca import DeviceCa
from http_api import ApiClient, await_record_set, create_token, with_api
from narud_server import wait_until

PHONE = {"width": 390, "height": 844}


@pytest.fixture
def access(tmp_path):
    """The settings that let the API define users and ACL entries."""
    for name in "passwords", "acl":
        (tmp_path / name).touch(0o600)
    return f"password_file {tmp_path}/passwords\nacl_file {tmp_path}/acl\nmax_api_request_rate 0"


def press_in_row(page, row, verb):
    page.get_by_role("row", name=row).get_by_role("button", name=verb).click()


def test_an_admin_sees_each_outcome_on_a_long_page(start_broker, open_tab, access):
    broker = start_broker(with_api(access))
    create_token(broker, "viewer", "brief", expires_s=1)
    for number in range(15):
        create_token(broker, "commander", f"desk{number:02}")
        assert broker.api("PUT", f"/v1/users/user{number}", {"password": "secret"})[0] == 201
    assert broker.api("PUT", "/v1/acl/shop", {"access": "read", "topic": "a"})[0] == 201
    tab = open_tab(broker, viewport={"width": 1280, "height": 800}).log_in(name="me")
    page = tab.go("access")
    dialog = page.get_by_role("dialog")

    tab.button("New token").click()
    for fields, error in (
        ({"Name": "desk01"}, "desk01"),
        ({"Name": "two", "Only_the_devices": "car-1,car-2"}, "“Only the devices” must be one"),
        ({"Only_the_devices": "", "Expires_after": "99999"}, "“Expires after” must be from 1 sec"),
    ):
        tab.fill(**fields)
        tab.button("Save").click()
        expect(dialog.get_by_role("alert")).to_contain_text(error)
        expect(dialog.get_by_role("alert")).to_be_in_viewport()
    tab.screenshot("token-error")
    tab.fill(Expires_after="")
    tab.button("Save").click()
    secret = dialog.locator("pre")
    expect(secret).to_be_in_viewport()
    expect(dialog).to_have_count(1)
    for key in "Enter", "Escape", "Escape":
        page.keyboard.press(key)
    expect(secret).to_be_visible()
    tab.go("fleet")
    tab.go("access")
    assert ApiClient(broker, secret.inner_text()).get("/v1/identity").status == 200
    tab.screenshot("new-secret")
    tab.confirm("I have copied it")

    press_in_row(page, "desk14", "Revoke")
    expect(dialog).not_to_contain_text(re.compile("at once|logged out"))
    tab.confirm("Revoke")
    expect(page.get_by_text("Revoked desk14")).to_be_in_viewport()

    press_in_row(page, "shop", "Edit")
    page.get_by_role("combobox", name="Access").select_option("readwrite")
    assert broker.api("PUT", "/v1/acl/shop", {"access": "deny", "topic": "a"})[0] == 200
    tab.button("Save").click()
    expect(dialog).to_contain_text("someone has changed 'access' to 'deny'")
    assert broker.get("/v1/acl/shop")["access"] == "deny"
    tab.confirm("Back")
    tab.button("New entry").click()
    tab.fill(Name="star", Topic_filter="cars/*")
    tab.confirm("Save")
    expect(page.get_by_text("* is not a wildcard")).to_be_in_viewport()
    tab.button("Dismiss").click()

    expect(page.get_by_role("row", name="brief")).to_contain_text("expired")
    page.evaluate("scrollTo(0, 0)")
    tab.screenshot("access-long")
    page.set_viewport_size(PHONE)
    expect(page.get_by_role("cell", name="Role: admin")).to_have_count(1)
    tab.screenshot("access-phone")
    press_in_row(page, re.compile("^me "), "Revoke")
    expect(dialog).to_contain_text("you will be logged out")
    tab.screenshot("own-token-phone")


def test_the_bans_are_listed_for_each_role(start_broker, open_tab):
    broker = start_broker(with_api())
    for target in "client/car1", "user/ann", "address/192.0.2.0%2F24":
        assert broker.api("PUT", f"/v1/bans/{target}", {"reason_text": "floods"})[0] == 201
    tab = open_tab(broker).log_in("viewer")
    tab.page.get_by_role("link", name="Access").click()
    rows = tab.card("Bans").locator("tbody tr")
    expect(rows).to_contain_text(["192.0.2.0/24addressfloods", "car1client id", "annuser"])
    expect(tab.button("Remove ban")).to_have_count(0)

    tab.go(f"login?token={create_token(broker, 'operator')}")
    expect(tab.page.get_by_text("operator", exact=True)).to_be_visible()
    tab.go("access")
    press_in_row(tab.page, "192.0.2.0", "Remove ban")
    tab.confirm("Remove ban")
    expect(rows).to_have_count(2)
    tab.screenshot("bans")
    tab.page.set_viewport_size(PHONE)
    expect_accessible(tab.page)
    tab.screenshot("bans-phone")


def test_a_revocation_names_the_node_that_has_not_confirmed_it(
    start_cluster, open_tab, access, tmp_path
):
    with contextlib.closing(DeviceCa(tmp_path)) as ca:
        node, _, frozen = start_cluster(ca.settings(access))
        await_record_set(node)
        ca.issue(node, "car1")
        create_token(node, "viewer", "desk")
        assert node.api("PUT", "/v1/users/ann", {"password": "secret"})[0] == 201
        tab = open_tab(node).log_in()
        frozen.send_signal(signal.SIGSTOP)
        try:
            wait_until(lambda: node.api("PUT", "/v1/bans/client/x", {})[0] < 300, 60, "a leader")
            for address, row, verb in (
                ("access", "desk", "Revoke"),
                ("access", "ann", "Delete"),
                ("certificates?days=all", "car1", "Revoke"),
            ):
                page = tab.go(address)
                press_in_row(page, row, verb)
                tab.confirm(verb)
                expect(page.get_by_text("has not confirmed the change")).to_be_in_viewport()
                tab.button("Dismiss").click()
        finally:
            frozen.send_signal(signal.SIGCONT)
