"""Writes and uses senders, a guard with a duration, a token with a range of time, the times of
derived values, definitions in rows of their own, and a trip with a gap."""

import contextlib
import json

from alert_fixture import change
from command_devices import UNLOCK, await_command, send_command, take_commands
from format_3_fixture import WAITING_GUARD, publish_report
from http_api import ApiClient, create_token
from narud_server import let_pass, wait_until
from raw_mqtt import V5, keep, let_quiet
from store_fixture import DAY, NEVER, PATIENCE_SECONDS, connect

TIMED_GUARD = {**WAITING_GUARD, "for_s": 1}
RANGE = {"from": 1_700_000_000_000, "to": 4_000_000_000_000}
SPEED = 77.125
TIMED_RULE = {"from": "timed/+", "to": "$state", "key": "${topic[1]}", "time": "at"}


def drive_van(client, second, pace, lat):
    values = {"at": 1_767_258_000 + second, "pace": pace, "lat": lat, "lon": 8}
    assert client.publish("timed/van", json.dumps(values), 1).code == 0


def write_trip(node):
    """Leaves an open trip, a gap before it, earlier tags and a fix that is out of reach."""
    change(node, "PUT", "rules/timed", TIMED_RULE)
    change(node, "PUT", "trips/van", {"begin": "pace > 0", "speed": "pace", "tags": "rental",
                                      "match": "van"})
    with contextlib.closing(connect(node, "van")) as van:
        change(node, "PATCH", "devices/van/tags", {"tags": {"rental": "first"}})
        drive_van(van, 0, 0, 50)
        change(node, "PATCH", "devices/van/tags", {"tags": {"rental": "second"}})
        drive_van(van, 600, 30, 50.01)
        drive_van(van, 602, 30, 10)


def use_trip(node, join):
    assert node.get("/v1/devices/van")["position"]["lat"] == 50.01
    drive_van(join(node), 300, 30, 49.99)
    status, trip = node.api("POST", "/v1/devices/van/trips/van/end")
    assert (status, trip["distance_m"], trip["tags"]) == (200, 3336, {"rental": "first"})


def write_format_4(node):
    write_trip(node)
    change(node, "PUT", "alerts/fast", {"when": "speed > 50", "for": "1s"})
    with contextlib.closing(take_commands(connect(node, "car"))) as car:
        publish_report(car, {"speed": SPEED})
        wait_until(lambda: node.get("/v1/open-alerts")["alerts"], PATIENCE_SECONDS)
        send_command(node, "car", "refused", guard={"condition": "speed = 0"}, expires_s=DAY)
        await_command(node, "car", "refused", "rejected")
    wait_until(lambda: node.is_disconnected("car"), PATIENCE_SECONDS)
    send_command(node, "car", "stop", guard=TIMED_GUARD, expires_s=DAY)
    token = create_token(node, "commander", "renter", devices="car", commands=["unlock"], **RANGE)
    body = {**UNLOCK, "id": "open", "expires_s": DAY, "guard": {**TIMED_GUARD, "for_s": 600}}
    ApiClient(node, token).post("/v1/devices/car/commands", body).expect(201)


def use_format_4(node, join, is_restored=False):
    if is_restored:  # A restore ends the open trips.
        [trip] = wait_until(lambda: node.get("/v1/devices/van/trips?from=0")["trips"],
                            PATIENCE_SECONDS, "the end of the trip")
        assert trip["end"]["lat"] == 50.01
    else:
        use_trip(node, join)
    (token,) = node.get("/v1/tokens")["tokens"]
    assert RANGE.items() <= token.items()
    (command,) = node.get("/v1/commands?sender=token:renter")["commands"]
    change(node, "DELETE", "tokens/renter")
    await_command(node, "car", command["id"], "cancelled")

    def places_with_speed():
        paths = ("devices/car/events?from=0", "devices/car/commands/refused", "open-alerts")
        return [path for path in paths if str(SPEED) in json.dumps(node.get(f"/v1/{path}"))]

    assert len(places_with_speed()) == 3
    measured_at = node.get("/v1/devices/car/state")["metadata"]["reported"]["speed"]
    change(node, "DELETE", f"devices/car?from={measured_at - 1}&to={measured_at + 1}")
    assert places_with_speed() == []

    assert await_command(node, "car", "stop", "queued")["guard"] == TIMED_GUARD
    car = join(node, V5, "car", **keep(V5, NEVER))
    publish_report(car, {"speed": 0})
    assert let_quiet(car) == []
    let_pass(1.1)
    publish_report(car, {"speed": 0})
    assert json.loads(car.take(PATIENCE_SECONDS).payload)["id"] == "stop"
