"""Writes and uses a waiting guard, and a state that is unfit for guards."""

import contextlib
import json

from command_devices import await_command, reply, send_command, take_commands
from feature_items import GUARD
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet
from store_fixture import DAY, NEVER, PATIENCE_SECONDS, connect

WAITING_GUARD = {**GUARD, "max_age_s": 600, "wait": True}
UNMERGEABLE = {"log": "x" * 40_000}  # Above the size limit of a state.


def publish_report(car, values):
    assert car.publish(f"vehicles/{car.client_id}/telemetry", json.dumps(values), 1).code == 0


def write_guards(node):
    """Both cars are offline, and the speed in their state is 0."""
    for name, guard in (("waiting", WAITING_GUARD), ("unfit", GUARD)):
        with contextlib.closing(take_commands(connect(node, name))) as car:
            publish_report(car, {"speed": 0, "tyres": [2.5, None]})
            if name == "unfit":
                publish_report(car, UNMERGEABLE)
        wait_until(lambda name=name: node.is_disconnected(name), PATIENCE_SECONDS)
        send_command(node, name, "stop", guard=guard, expires_s=DAY)


def use_guards(node, join):
    for name in ("waiting", "unfit"):
        reported = node.get(f"/v1/devices/{name}/state")["reported"]
        assert reported == {"speed": 0, "tyres": [2.5, None]}
    join(node, V5, "unfit", **keep(V5, NEVER))
    await_command(node, "unfit", "stop", "rejected")

    car = join(node, V5, "waiting", **keep(V5, NEVER))
    publish_report(car, {"speed": 90})
    assert let_quiet(car) == []
    assert await_command(node, "waiting", "stop", "queued")["guard"] == WAITING_GUARD
    publish_report(car, {"speed": 0})
    reply(car, car.take(PATIENCE_SECONDS), "succeeded")
    await_command(node, "waiting", "stop", "succeeded")
