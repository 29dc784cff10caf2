import pytest
from playwright.sync_api import expect, sync_playwright

from dashboard_browser import WAIT_MS, Tab, launch

expect.set_options(timeout=WAIT_MS)


@pytest.fixture(scope="session")
def browser():
    with sync_playwright() as playwright:
        yield launch(playwright.chromium)


@pytest.fixture
def open_tab(browser):
    """open_tab(broker, **options of a Playwright context). A fault of the page fails the test."""
    tabs = []

    def opened(broker, **options):
        tabs.append(Tab(browser, broker, **options))
        return tabs[-1]

    yield opened
    for tab in tabs:
        tab.context.close()
    for tab in tabs:
        assert (tab.faults, tab.other_requests) == ([], [])
