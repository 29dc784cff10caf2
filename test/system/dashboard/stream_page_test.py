"""A stream's page opens at the newest records and pages back to the oldest."""

import json
import time

import pytest
from playwright.sync_api import expect

from dashboard_browser import SECTIONS
from http_api import with_api

PAGE = 50


def publish(client, key, numbers):
    for number in numbers:
        client.publish(f"vehicles/{key}/telemetry", b'{"n":%d}' % number, 1)


def expect_numbers(tab, numbers):
    payloads = tab.card("Records").locator("td.text")
    expect(payloads).to_have_text([f'{{"n":{number}}}' for number in numbers])


def page_back(tab, numbers):
    """Expects `numbers` page by page, and turns the pages with the keyboard."""
    expect_numbers(tab, numbers[:PAGE])
    tab.button("Older").focus()
    for start in range(PAGE, len(numbers), PAGE):
        tab.page.keyboard.press("Enter")
        expect_numbers(tab, numbers[start : start + PAGE])
    expect(tab.button("Older")).to_be_disabled()


def test_a_stream_pages_back_from_its_newest_record(start_broker, open_tab, join):
    broker = start_broker(with_api())
    car = join(broker)
    publish(car, "car1", range(420))
    for number in range(420, 480):
        publish(car, f"other{number % 7}", [number])
    records = broker.get("/v1/streams/telemetry/records?limit=1000")["records"]
    records.sort(key=lambda each: (each["received_at"], each["lane"], each["offset"]))
    numbers = [json.loads(each["payload"])["n"] for each in reversed(records)]
    assert len(numbers) == 480

    tab = open_tab(broker).log_in("viewer")
    tab.go("streams/telemetry")
    page_back(tab, numbers)
    tab.go("streams/telemetry?key=car1")
    page_back(tab, range(419, -1, -1))
    tab.button("Newer").click()
    expect_numbers(tab, range(69, 19, -1))
    publish(car, "car1", [1000])
    tab.button("Newest").click()
    expect_numbers(tab, [1000, *range(419, 370, -1)])
    publish(car, "car1", [1001])
    expect_numbers(tab, [1001, 1000, *range(419, 371, -1)])

    start, end = records[380]["received_at"], records[400]["received_at"]
    tab.go(f"streams/telemetry?from={start}&to={end}")
    inside = [each for each in reversed(records) if start <= each["received_at"] <= end]
    page_back(tab, [json.loads(each["payload"])["n"] for each in inside])


@pytest.mark.parametrize("clock_offset_s", [-86_400, 86_400])
def test_records_of_one_millisecond_under_a_wrong_browser_clock(
    start_broker, open_tab, join, clock_offset_s
):
    rule = "\nrule batches\nfrom batch\nto telemetry\nkey car1\nsplit items\n"
    broker = start_broker(with_api(), SECTIONS + rule)
    car = join(broker)
    for numbers in range(400), range(400, 800), range(800, 820):
        batch = {"items": [{"n": number} for number in numbers]}
        car.publish("batch", json.dumps(batch, separators=(",", ":")).encode(), 1)
    tab = open_tab(broker)
    tab.page.clock.set_fixed_time(time.time() + clock_offset_s)
    tab.log_in("viewer").go("streams/telemetry")
    page_back(tab, range(819, -1, -1))
