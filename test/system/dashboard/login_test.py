"""A login and its end, in several tabs of one browser."""

import contextlib
import signal

from playwright.sync_api import expect

from dashboard_browser import SECTIONS
from http_api import create_token, with_api
from identity_providers import NodeProvider
from narud_server import freeze, wait_until
from ports import free_port

STORED = "JSON.parse(localStorage.getItem('naru.login'))"


def open_second(tab):
    page = tab.context.new_page()
    page.goto(tab.url)
    return page


def test_a_link_replaces_a_login_and_a_logout_ends_all(start_broker, open_tab):
    broker = start_broker(with_api())
    tab = open_tab(broker)
    first = tab.go("")
    first.get_by_label("API token").fill(create_token(broker, "admin", "boss"))
    first.get_by_label("Stay logged in").check()
    tab.button("Log in").click()
    expect(first.get_by_title("token:boss")).to_be_visible()
    second = open_second(tab)
    expect(second.get_by_title("token:boss")).to_be_visible()

    second.goto(f"{tab.url}/#/login?token={create_token(broker, 'viewer', 'guest')}")
    expect(second.get_by_title("token:guest")).to_be_visible()
    assert "token" not in second.url
    second.get_by_title("Log out").click()
    expect(first.get_by_role("alert")).to_have_text("You have logged out in another tab.")
    for page in first, second:
        page.reload()
        expect(page.get_by_label("API token")).to_be_visible()


def test_a_login_outlasts_a_provider_that_hangs(start_broker, open_tab, tmp_path):
    with contextlib.closing(NodeProvider(tmp_path)) as provider:
        port = free_port()
        provider.start(f"http://127.0.0.1:{port}", {"ann": {"naru_role": "viewer"}})
        listeners = f"listener auto 127.0.0.1\nlistener {port} 127.0.0.1\nprotocol http_api"
        tab = open_tab(start_broker(provider.settings + listeners, SECTIONS))
        first = tab.may_visit(provider.issuer).go("access")
        first.get_by_label("Stay logged in").check()
        first.get_by_role("button", name="Sign in").click()
        first.get_by_placeholder("Enter any login").fill("ann")
        first.get_by_placeholder("and password").fill("any")
        first.get_by_role("button", name="Sign-in").click()
        first.get_by_role("button", name="Continue").click()
        expect(first.get_by_role("navigation")).to_be_visible()

        freeze(provider.process.pid)
        old = first.evaluate(STORED)["refresh_token"]
        due = f"JSON.stringify({{...{STORED}, renew_at: 0}})"
        first.evaluate(f"localStorage.setItem('naru.login', {due})")
        with tab.context.expect_event("response", lambda each: each.status == 503):
            first.reload()
            second = open_second(tab)
        provider.process.send_signal(signal.SIGCONT)

        def is_renewed():
            login = first.evaluate(STORED)
            assert login, "the login has ended"
            return login["refresh_token"] != old

        wait_until(is_renewed, 60, "a new refresh token")
        for page in first, second:
            expect(page.get_by_role("navigation")).to_be_visible()
