"""A backend that sends a command or follows all commands' events, through any node of a cluster.

Usage: python3 backend.py send DEVICE ID NAME PAYLOAD
       python3 backend.py follow CONSUMER
NARU_URLS has the nodes' URLs, with spaces between them. NARU_TOKEN has a commander's token, and
NARU_API_CAFILE the CA of the nodes' certificates, unless that CA is public.
"""

import collections
import http.client
import json
import os
import ssl
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

NODES = collections.deque(os.environ["NARU_URLS"].split())  # The first one is in use.
HEADERS = {"Authorization": f"Bearer {os.environ['NARU_TOKEN']}",
           "Content-Type": "application/json"}
TLS = ssl.create_default_context(cafile=os.environ.get("NARU_API_CAFILE"))
OPEN_STATES = ("queued", "sent", "delivered", "accepted", "running")
ATTEMPTS = 60


def call(method: str, path: str, body: object = None, key: str | None = None) -> Any:
    """Returns the response's JSON. A request that is repeated may have taken effect already."""
    headers = HEADERS | ({"Idempotency-Key": key} if key else {})
    data = None if body is None else json.dumps(body).encode()
    for _ in range(ATTEMPTS):
        request = urllib.request.Request(NODES[0] + path, data, headers, method=method)
        try:
            # The timeout is longer than `wait`, and ends a request to a frozen node.
            with urllib.request.urlopen(request, timeout=20, context=TLS) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code not in (429, 502, 503, 504):
                raise RuntimeError(f"{error.code} {error.read().decode()}") from None
            failure = str(error)
        except (OSError, http.client.HTTPException) as error:
            failure = str(error)
        print(f"{NODES[0]}: {failure}; trying the next node", file=sys.stderr)
        NODES.rotate(-1)
        time.sleep(1)
    raise RuntimeError(f"no node has served {method} {path}; it may have taken effect")


def send(device: str, command_id: str, name: str, payload: object) -> Any:
    """Returns the command in its final state. With the same id, a repeat creates no second one."""
    path = f"/v1/devices/{quote(device, safe='')}/commands?wait=10"
    body = {"name": name, "payload": payload, "expires_s": 300}
    while True:
        command = call("POST", path, body, key=command_id)
        if command["state"] not in OPEN_STATES:
            return command


def command_events(consumer: str) -> Iterator[Any]:
    """Yields each event. The broker stores the position, so a restart repeats at most one page."""
    stream, consumer = "/v1/streams/commands", quote(consumer, safe="")
    while True:
        page = call("GET", f"{stream}/records?consumer={consumer}&wait=10")
        if page.get("lost"):
            print(f"retention has deleted {page['lost']} unread events", file=sys.stderr)
        yield from (json.loads(record["payload"]) for record in page["records"])
        if page["records"] or page.get("lost"):
            call("PUT", f"{stream}/consumers/{consumer}", {"cursor": page["cursor"]})


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["send", device, command_id, name, payload]:
            command = send(device, command_id, name, json.loads(payload))
            print(command["state"], json.dumps(command["result"]))
            sys.exit(0 if command["state"] == "succeeded" else 1)
        case ["follow", consumer]:
            for event in command_events(consumer):
                print(event["device"], event["id"], event["state"], flush=True)
        case _:
            sys.exit(__doc__)
