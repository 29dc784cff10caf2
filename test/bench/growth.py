#!/usr/bin/env python3
"""growth.py [--devices N]: what each route and `naru` command costs in a fleet of N and of 10 N.

Two single nodes run side by side. Each device has a persistent session, a subscription, a state,
two tags, a retained message, an open alert, an open trip and a finished command. For every ten
devices, one more client is connected with a clean session.

A figure is the node's processor time, the least of five runs. For a whole list it is divided by the
number of devices. The table begins with the highest ratio; 1 means that the cost does not grow. The
routes that were not timed follow it.
"""

import argparse
import contextlib
import itertools
import pathlib
import re
import sys
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from aging import publish_all
from fast_clock import PACKAGED_SECTIONS, cpu_milliseconds
from fleet_load import raise_file_limit
from http_api import run_naru, with_api
from narud_server import Server, wait_until
from raw_mqtt import Client
from replication import sleep

RUNS = 5
SETTINGS = with_api("password_file passwords\nacl_file acl")
SECTIONS = (
    PACKAGED_SECTIONS
    + "alert low\nwhen battery < 20\n\ntrip drive\nbegin speed > 0\nend speed = 0\n\n"
    + "sink file archive\nfrom commands\ndirectory archive\n"
)
SQUARE = {"type": "Polygon", "coordinates": [[[0, 0], [1, 0], [1, 1], [0, 1], [0, 0]]]}
# What the parameters of a path stand for. Others get a name that does not exist.
NAMES = {"device": "car7", "client_id": "car7", "stream": "telemetry", "rule": "telemetry"}
NAMES |= {"sink": "archive", "kind": "note"}
PATHS = {
    "/v1/campaigns/{id}": "/v1/campaigns/done",
    "/v1/campaigns/{id}/results": "/v1/campaigns/done/results",
    "/v1/devices/{device}/commands/{id}": "/v1/devices/car7/commands/campaign-done",
    "/v1/devices/{device}/history": "/v1/devices/car7/history?signals=speed",
    "/v1/devices/{device}/distance": "/v1/devices/car7/distance?from=1700000000000",
    "/v1/commands": "/v1/commands?sender=token:nobody",
    "/v1/unknown-names": "/v1/unknown-names?where=sped%3E1",
    "/v1/alerts/{name}": "/v1/alerts/low",
    "/v1/trips/{name}": "/v1/trips/drive",
}
SEARCHES = [
    "/v1/devices?tag=plate=P7",
    "/v1/devices?near=cra7",
    "/v1/devices?find=P1999",
    "/v1/devices?where=km%3D7",
]
LISTS = [
    "/v1/clients?",
    "/v1/subscriptions?",
    "/v1/retained?",
    "/v1/open-alerts?",
    "/v1/open-alerts?sort=inbox&",
    "/v1/open-trips?",
    "/v1/campaigns/done/results?",
    "/v1/devices?",
    "/v1/devices?sort=last_seen&",
    "/v1/devices?sort=queued&",
    "/v1/devices?tag=fleet=north&",
]
DEFINITIONS = {
    "bans/client/other": {},
    "users/other": {"password": "secret"},
    "acl/other": {"access": "read", "topic": "other"},
    "zones/other": {"geojson": SQUARE},
    "alerts/other": {"when": "km < 0"},
    "trips/other": {"begin": "km < 0", "end": "km > 0"},
    "streams/other": {},
    "rules/other": {"from": "other", "to": "telemetry"},
    "records/note/other": {"value": 1},
}
TOKEN = {"name": "renter", "role": "commander", "devices": "car7", "commands": ["lock"]}
# Each is a sequence of requests. {n} is a new device or id for each run.
CHANGES = [
    *([("PUT", f"/v1/{p}", body), ("DELETE", f"/v1/{p}", None)] for p, body in DEFINITIONS.items()),
    [("POST", "/v1/tokens", TOKEN), ("DELETE", "/v1/tokens/renter", None)],
    [
        ("POST", "/v1/devices/car{n}/commands", {"name": "lock", "id": "c", "group": "doors"}),
        ("DELETE", "/v1/devices/car{n}/commands/c", None),
    ],
    [("DELETE", "/v1/commands?sender=token:nobody", None)],
    [("POST", "/v1/publish", {"topic": "other", "payload": "1", "qos": 1})],
    [("PUT", "/v1/devices/car{n}/tags", {"tags": {"fleet": "north"}})],
    [("PATCH", "/v1/devices/car{n}/tags", {"tags": {"fleet": "south"}})],
    [("PATCH", "/v1/devices/car{n}/state", {"desired": {"locked": True}})],
    [("DELETE", "/v1/devices/car{n}/state", None)],
    [("POST", "/v1/devices/car{n}/alerts/low/acknowledge", None)],
    [("POST", "/v1/devices/car{n}/trips/drive/end", None)],
    [("DELETE", "/v1/clients/car{n}/session", None)],
    [("DELETE", "/v1/devices/car{n}?all=true", None)],
    [("POST", "/v1/rules/telemetry/disable", None), ("POST", "/v1/rules/telemetry/enable", None)],
    [("POST", "/v1/sinks/archive/pause", None), ("POST", "/v1/sinks/archive/resume", None)],
    [("POST", "/v1/config/reload", None)],
]
COMMANDS = [
    "status",
    "health",
    "metrics",
    "sinks",
    "held list",
    "store stat",
    "stream list",
    "rule list",
    "alert list",
    "trip list",
    "token list",
    "campaign list",
    "campaign show done",
    "clients show car7",
    "clients explain car7",
    "devices show car7",
    "devices state car7",
    "devices events car7",
    "cmd list car7",
    "cmd send car7 lock",
    "cmd send cra7 lock",
]
LIST_COMMANDS = [
    "devices list",
    "clients list",
    "subscriptions list",
    "retained list",
    "alert open",
    "trip open",
    "campaign results done",
]


class Fleet:
    def __init__(self, stack, count):
        self.count, self.numbers = count, itertools.count(100)
        self.node = stack.enter_context(contextlib.closing(Server(SETTINGS, SECTIONS)))
        (self.node.directory / "passwords").touch(0o600)
        (self.node.directory / "acl").write_text("topic readwrite #\n")
        self.node.start()
        cars = [f"car{n}" for n in range(count)]
        sleep(self.node, {car: f"vehicles/{car}/commands/+" for car in cars})
        for number in range(count // 10):
            client = stack.enter_context(contextlib.closing(Client(self.node.port)))
            client.connect(f"phone{number}", keep_alive=0)
        for first in range(0, count, 500):
            self.report(client, range(first, min(count, first + 500)))
        tags = "id,plate,fleet\n" + "".join(f"car{n},P{n},north\n" for n in range(count))
        self.call("POST", "/v1/tags", tags.encode())
        command = {"name": "lock", "expires_s": 1}
        self.call("POST", "/v1/campaigns", {"id": "done", "devices": cars, "command": command})
        wait_until(lambda: self.node.get("/v1/campaigns/done")["state"] == "completed", 300)

    @staticmethod
    def report(client, numbers):
        values = {"battery": 10, "speed": 50, "lat": 37.5, "lon": 127}
        publish_all((client, f"vehicles/car{n}/telemetry", {**values, "km": n}) for n in numbers)
        for number in numbers:
            client.publish(f"status/car{number}", "parked", retain=True)

    def call(self, method, path, body=None):
        status, answer = self.node.api(method, path, body)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer

    def get(self, path):
        with contextlib.suppress(ValueError):  # The metrics are no JSON.
            self.node.api("GET", path)

    def read_pages(self, path):
        page = self.call("GET", f"{path}limit=100")
        while page.get("next"):
            page = self.call(
                "GET", f"{path}limit=100&after={urllib.parse.quote(str(page['next']))}"
            )

    def change(self, requests):
        number = next(self.numbers)
        for method, path, body in requests:
            self.call(method, path.format(n=number), body)

    def naru(self, command):
        done = run_naru(self.node, *command.split())
        assert done.returncode in (0, 1), f"naru {command}: {done.stderr}"

    def cost(self, action, argument):
        return min(cpu_milliseconds(self.node, lambda: action(self, argument)) for _ in range(RUNS))


def list_work(routes):
    """Yields a title, an action, its argument, and whether it reads a whole list."""
    for method, route in routes:
        if method == "GET" and "/traces" not in route and route != "/v1/topics":  # These wait.
            path = PATHS.get(route) or re.sub(r"\{(\w+)\}", lambda m: NAMES.get(m[1], "x"), route)
            yield f"GET {path}", Fleet.get, path, False
    yield from ((f"GET {path}", Fleet.get, path, False) for path in SEARCHES)
    yield from ((f"GET {path[:-1]}, all pages", Fleet.read_pages, path, True) for path in LISTS)
    for command in COMMANDS + LIST_COMMANDS:
        yield f"naru {command}", Fleet.naru, command, command in LIST_COMMANDS
    for requests in CHANGES:
        title = " and ".join(f"{method} {path}" for method, path, _ in requests)
        yield title, Fleet.change, requests, False


def is_timed(method, route):
    pattern = re.sub(r"\{\w+\}", "[^/]+", route) + r"(\?.*)?"
    requests = itertools.chain.from_iterable(CHANGES)
    return any(each == method and re.fullmatch(pattern, path) for each, path, _ in requests)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--devices", type=int, default=2_000)
    count = parser.parse_args().devices
    raise_file_limit()
    with contextlib.ExitStack() as stack:
        fleets = [Fleet(stack, count), Fleet(stack, 10 * count)]
        paths = fleets[0].call("GET", "/v1/openapi.json")["paths"]
        routes = [(method.upper(), route) for route in paths for method in paths[route]]
        rows = []
        for title, action, argument, is_list in list_work(routes):
            few, many = (
                each.cost(action, argument) / (each.count if is_list else 1) for each in fleets
            )
            rows.append((many / few, title + (", for each device" if is_list else ""), few, many))
    print(f"| CPU, ms | {count:,} devices | {10 * count:,} devices | Ratio |\n|---|---|---|---|")
    for ratio, title, few, many in sorted(rows, reverse=True):
        print(f"| `{title}` | {few:.3g} | {many:.3g} | {ratio:.1f} |")
    untimed = (f"{m} {route}" for m, route in routes if m != "GET" and not is_timed(m, route))
    print("\nNot timed:", ", ".join(untimed))


if __name__ == "__main__":
    main()
