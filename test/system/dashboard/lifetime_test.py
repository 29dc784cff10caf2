"""Lifetimes are entered as a number and a unit."""

import time

import pytest
from playwright.sync_api import expect

from http_api import with_api


def enter_lifetime(page, amount, unit):
    page.get_by_label("Expires after").fill(amount)
    page.keyboard.press("Tab")
    page.keyboard.type(unit)


@pytest.mark.parametrize(
    ("amount", "unit", "seconds"), [("30", "days", 2_592_000), ("36", "hours", 129_600)]
)
def test_a_token_lasts_days_or_hours(start_broker, open_tab, amount, unit, seconds):
    broker = start_broker(with_api())
    tab = open_tab(broker).log_in()
    page = tab.go("access")
    tab.button("New token").click()
    tab.fill(Name="desk")
    enter_lifetime(page, amount, unit)
    start = time.time()
    tab.button("Save").click()
    tab.button("I have copied it").click()
    [token] = [each for each in broker.get("/v1/tokens")["tokens"] if each["name"] == "desk"]
    assert start - 1 <= token["expires_at"] / 1000 - seconds <= time.time() + 1


@pytest.mark.parametrize(
    ("amount", "unit", "seconds"), [("30", "seconds", 30), ("5", "minutes", 300)]
)
def test_a_campaign_needs_a_lifetime_and_takes_a_short_one(
    start_broker, open_tab, amount, unit, seconds
):
    broker = start_broker(with_api())
    tab = open_tab(broker).log_in()
    page = tab.go("commands")
    page.get_by_text("More options").click()
    tab.fill(Command="lock", List_of_ids="car1", Id_of_the_campaign="night")
    for slip in "", "0", "1.5":
        tab.fill(Expires_after=slip)
        tab.button("Review and start").click()
        expect(page.locator("[name=expires_s]:invalid")).to_be_focused()
    enter_lifetime(page, amount, unit)
    tab.button("Review and start").click()
    tab.confirm("Start campaign")
    assert broker.get("/v1/campaigns/night")["command"]["expires_s"] == seconds
