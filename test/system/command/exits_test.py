"""Every way in which a command can reach its device, by every state that decides whether it may."""

import base64
import json

import pytest
from aws_fleet import request
from chirpstack import emit, new_eui, take_downlink
from command_devices import await_command, report, send_command, take_commands
from narud_server import DEFAULT_SECTIONS
from raw_mqtt import V5, keep

SECTIONS = f"""{DEFAULT_SECTIONS}
mapping plugs
match plug*
topic cmnd/${{device}}
payload ${{command.id}}
"""
STANDING = {"condition": "speed = 0", "max_age_s": 600}


class Exit:
    """A device that is away. After its return, next_id() waits for the id of a command."""

    stem = "car"

    def __init__(self, broker, join, unique):
        self.broker, self.join, self.device = broker, join, unique(self.stem)

    def send(self, command_id, **fields):
        send_command(self.broker, self.device, command_id, **fields)

    def next_id(self):
        return json.loads(self.client.take(30).payload)["id"]

    def gets_command(self):
        """Commands keep their order, so one that is sent now marks the end."""
        self.come_back()
        self.send("end")
        return self.next_id() == "c"


class CleanSession(Exit):
    def come_back(self):
        self.client = take_commands(self.join(self.broker, V5, self.device))


class PersistentSession(Exit):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.come_back()
        take_commands(self.client).disconnect()

    def come_back(self):
        self.client = self.join(self.broker, V5, self.device, **keep(V5))


class Gateway(Exit):
    def come_back(self):
        self.client = self.join(self.broker, username="hub")
        assert self.client.publish(f"$gateway/{self.device}/attach", b"", 1).code == 0


class Job(Exit):
    def gets_command(self):
        client = self.join(self.broker, V5, self.device)
        answer = request(client, f"$aws/things/{self.device}/jobs/start-next", {})[1]
        return "jobDocument" in answer.get("execution", {})


class Lorawan(Exit):
    """A device is known as a LoRaWAN device only from its first event."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.device = new_eui()

    def send(self, command_id, **fields):
        data = base64.b64encode(command_id.encode()).decode()
        super().send(command_id, payload={"fPort": 10, "data": data}, **fields)

    def come_back(self):
        self.client = self.join(self.broker)
        assert self.client.subscribe(f"application/+/device/{self.device}/command/+", 1) == 1
        emit(self.client, "join", self.device)

    def next_id(self):
        return take_downlink(self.client, self.device).data.decode()


class Mapped(Exit):
    stem = "plug"

    def come_back(self):
        self.client = self.join(self.broker, V5, self.device)
        self.client.subscribe(f"cmnd/{self.device}", 0)

    def next_id(self):
        return self.client.take(30).payload.decode()


def plain(way):
    way.send("c")


def expired(way):
    way.send("c", expires_s=1)
    await_command(way.broker, way.device, "c", "expired")


def cancelled(way):
    way.send("c")
    assert way.broker.api("DELETE", f"/v1/devices/{way.device}/commands/c")[0] == 200


def guarded(speed, **more):
    def arrange(way):
        way.send("c", guard={**STANDING, **more})
        report(way.broker, way.device, speed=speed)

    return arrange


def held(way):
    way.send("c")
    way.broker.terminate()
    for name in "rolled_back", "hold_commands":
        (way.broker.data / name).touch()
    way.broker.start()


# The state of a command that stays back; None if the device gets it.
STATES = {
    "plain": (plain, None),
    "expired": (expired, "expired"),
    "cancelled": (cancelled, "cancelled"),
    "guard holds": (guarded(0), None),
    "guard fails": (guarded(90), "rejected"),
    "waiting guard fails": (guarded(90, wait=True), "queued"),
    "held": (held, "queued"),
}


@pytest.mark.parametrize("state", STATES)
@pytest.mark.parametrize("kind", [CleanSession, PersistentSession, Gateway, Job, Lorawan, Mapped])
def test_every_exit_obeys_every_state(start_broker, join, unique, tmp_path, kind, state):
    acl = tmp_path / "acl"
    acl.write_text(
        "pattern readwrite #\npattern readwrite $aws/#\nuser hub\ntopic write $gateway/+/#\n"
    )
    broker = start_broker(f"acl_file {acl}\naws_iot true\nchirpstack true\nshards 2", SECTIONS)
    way = kind(broker, join, unique)
    arrange, withheld_as = STATES[state]
    arrange(way)
    assert way.gets_command() == (withheld_as is None)
    if withheld_as is not None:
        await_command(broker, way.device, "c", withheld_as)
