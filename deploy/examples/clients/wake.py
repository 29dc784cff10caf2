"""Wakes a car by SMS when a command is not arriving. The car's tag `phone` has the number.

Usage: python3 wake.py
It needs backend.py beside it, and that program's variables. SMS_URL has the SMS service's address,
SMS_TOKEN its bearer token, and SMS_FROM the sender's number.
"""

import collections
import http.client
import json
import os
import sys
import threading
import time
import urllib.request
from urllib.parse import quote

from backend import call, command_events

SMS_URL, SMS_FROM = os.environ["SMS_URL"], os.environ["SMS_FROM"]
SMS_HEADERS = {"Authorization": f"Bearer {os.environ['SMS_TOKEN']}",
               "Content-Type": "application/json"}
ASLEEP = ("offline", "unacknowledged", "blocked")
WAKING_SECONDS = 20  # The time that a car gets after an SMS.
TRYING_SECONDS = 60  # For each command, so a car without reception gets three messages.
TURNS: dict[str, threading.Lock] = collections.defaultdict(threading.Lock)  # By device.


def send_sms(number: str) -> None:
    """Adapt this function to your SMS service, and the text to your cars."""
    body = json.dumps({"from": SMS_FROM, "to": number, "text": "WAKE"}).encode()
    urllib.request.urlopen(urllib.request.Request(SMS_URL, body, SMS_HEADERS), timeout=5).close()


def wake(device: str, command_id: str, event_at: int, deadline: float) -> None:
    """Returns when the command has arrived or ended, or the car has made a new connection."""
    path = f"/v1/devices/{quote(device, safe='')}"
    command = f"{path}/commands/{quote(command_id, safe='')}"
    next_sms_at = 0.0
    while call("GET", command)["state"] in ("queued", "sent"):
        if time.monotonic() >= deadline:
            raise RuntimeError(f"{command_id} has not arrived")
        if time.monotonic() >= next_sms_at:
            car = call("GET", path)
            if car["connected"] and car["connected_at"] > event_at:
                return
            number = car["tags"].get("phone")
            if not number:
                raise RuntimeError("it has no tag phone")
            try:
                send_sms(number)
            except (OSError, http.client.HTTPException) as error:
                print(f"the SMS service fails: {error}", file=sys.stderr, flush=True)
            else:
                print("SMS to", device, "for", command_id, flush=True)
                next_sms_at = time.monotonic() + WAKING_SECONDS
        time.sleep(1)


def wake_in_turn(device: str, command_id: str, event_at: int, turn: threading.Lock) -> None:
    """The commands of one car take turns, so that they share an SMS."""
    deadline = time.monotonic() + TRYING_SECONDS
    try:
        with turn:
            wake(device, command_id, event_at, deadline)
    except RuntimeError as error:
        print(f"cannot wake {device}: {error}", file=sys.stderr, flush=True)


if __name__ == "__main__":
    for event in command_events("wake"):
        is_asleep = event.get("undelivered") and event["reason_code"] in ASLEEP
        if is_asleep and event["expires_at"] > time.time() * 1000:
            arguments = event["device"], event["id"], event["at"], TURNS[event["device"]]
            threading.Thread(target=wake_in_turn, args=arguments, daemon=True).start()
