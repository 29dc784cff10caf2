"""The open alerts with sort=inbox: the unacknowledged ones first, and of each kind the newest."""

import urllib.parse

from command_devices import report
from narud_server import wait_until

BROKER_SECTIONS = "alert low\nwhen battery < 20\n\nalert hot\nwhen heat > 90\n"


def read_inbox(broker, **query):
    """Returns the alerts of all pages, and the counts of the first."""
    pages = []
    while not pages or pages[-1]["next"]:
        after = {"after": pages[-1]["next"]} if pages else {}
        parameters = urllib.parse.urlencode({"sort": "inbox", "limit": 3, **query, **after})
        pages.append(broker.get(f"/v1/open-alerts?{parameters}"))
    alerts = [each for page in pages for each in page["alerts"]]
    return alerts, pages[0]["total"], pages[0]["unacknowledged"]


def check_inbox(broker, count):
    def read_all():
        alerts = broker.get("/v1/open-alerts?limit=1000")["alerts"]
        return alerts if len(alerts) == count else None

    def is_new(alert):
        return alert["acknowledged_at"] is None

    ordered = sorted(
        wait_until(read_all, 30, "the alerts"),
        key=lambda each: (not is_new(each), -each["raised_at"], each["device"], each["alert"]),
    )
    for query, is_selected in (
        ({}, lambda _: True),
        ({"alert": "hot"}, lambda each: each["alert"] == "hot"),
        ({"device": "car3"}, lambda each: each["device"] == "car3"),
        ({"acknowledged": "false"}, is_new),
        ({"acknowledged": "true"}, lambda each: not is_new(each)),
    ):
        expected = list(filter(is_selected, ordered))
        assert read_inbox(broker, **query) == (expected, len(expected), sum(map(is_new, expected)))


def test_the_inbox_follows_each_change(broker):
    for number in range(12):
        report(broker, f"car{number}", battery=10, heat=100 if number % 3 == 0 else 20)
    check_inbox(broker, 16)
    for device in "car3", "car4", "car7", "car9":
        assert broker.api("POST", f"/v1/devices/{device}/alerts/low/acknowledge")[0] == 200
    check_inbox(broker, 16)
    report(broker, "car4", battery=90)
    report(broker, "car0", battery=90, heat=20)
    check_inbox(broker, 13)
