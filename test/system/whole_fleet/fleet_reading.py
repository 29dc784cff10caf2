"""Runs the readers of fleet_readers.py, and notes which routes and commands they have called."""

import functools
import json
import re
import time
from urllib.parse import quote

from fleet_site import PATIENCE_SECONDS
from http_api import ApiClient, run_naru
from narud_server import let_pass

PAGE_SIZE = 5  # Small, so that lists have several pages.


class Reading:
    """Reads the broker through one node. A route is a path of the route table below /v1, with
    `{}` for each parameter, and an optional query."""

    def __init__(self, fleet, node, called):
        self.fleet, self.site, self.node, self.called = fleet, fleet.site, node, called
        self.api = ApiClient(node, fleet.secrets["reader"]["token"])
        # Picks a device of these kinds, and the same one when a reader is repeated.
        self.sample = functools.cache(fleet.pick)

    def path(self, route, *parameters):
        self.called.add(f"GET /v1/{route.partition('?')[0]}")
        return "/v1/" + route.format(*parameters)

    def get(self, route, *parameters, status=200):
        path = self.path(route, *parameters)
        body = self.api.get(path).expect(status)
        self.site.samples.add_response("GET", path, status, body)
        assert "missing_lanes" not in body, (path, body)
        return body

    def pages(self, field, route, *parameters):
        """Returns the entries of all pages."""
        route += f"{'&' if '?' in route else '?'}limit={PAGE_SIZE}"
        page = self.get(route, *parameters)
        entries = page[field]
        while page.get("next") is not None:
            page = self.get(route + "&after={}", *parameters, quote(str(page["next"]), safe=""))
            entries += page[field]
        return entries

    def text(self, command, *arguments):
        """Returns the output of `naru COMMAND ARGUMENTS`."""
        self.called.add(f"naru {command}")
        done = run_naru(self.node, *command.split(), *arguments)
        assert done.returncode == 0, done
        return done.stdout

    def column(self, command, *arguments, index=0):
        """Returns one column of a command's table, sorted."""
        return sorted(row.split("\t")[index] for row in self.text(command, *arguments).splitlines())

    def json(self, command, *arguments):
        return json.loads(self.text(command, *arguments, "--json"))

    def check(self, reader):
        """Presence, totals, sinks and the other nodes' copies follow a change with a delay. So the
        answers must come to match the model while no action runs."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                return reader(self, self.fleet.model)
            except (AssertionError, OSError) as error:
                if time.monotonic() > deadline:
                    raise
                print(f"  {reader.__name__} differs: {str(error)[:200]}")
            let_pass(0.5)
            self.fleet.settle_all()

    def reading_routes(self):
        """The broker generates its OpenAPI document from the route table."""
        paths = self.node.get("/v1/openapi.json")["paths"]
        return {"GET " + re.sub(r"\{\w+\}", "{}", path) for path in paths if "get" in paths[path]}
