"""A raw client in the role of ChirpStack. ChirpStack's API package writes and reads the bodies."""

# The package can be imported only once its directory is on the path.
# ruff: noqa: E402

import itertools
import sys
import uuid

from narud_server import ROOT

sys.path.insert(0, str(ROOT / "build" / "lorawan"))  # test/system/lorawan/requirements.txt

from chirpstack_api import integration
from google.protobuf import json_format

APPLICATION = "17c82e96-be03-4f38-aef3-f83d48582d97"
COMMANDS = "$share/chirpstack/application/+/device/+/command/+"
SECTIONS = "stream uplinks\nrule uplinks\nfrom application/+/device/+/event/up\nto uplinks\n"
TYPES = {
    "up": integration.UplinkEvent,
    "join": integration.JoinEvent,
    "ack": integration.AckEvent,
    "txack": integration.TxAckEvent,
    "log": integration.LogEvent,
    "status": integration.StatusEvent,
    "location": integration.LocationEvent,
}

_eui_numbers = itertools.count(1)


def new_eui():
    return f"70b3d57ed{next(_eui_numbers):07x}"


def event(kind, eui, **fields):
    """Returns the topic and the payload of an event."""
    if "deduplication_id" in TYPES[kind].DESCRIPTOR.fields_by_name:
        fields.setdefault("deduplication_id", str(uuid.uuid4()))
    device = {"application_id": APPLICATION, "dev_eui": eui, "device_name": "Meter"}
    message = TYPES[kind](device_info=device, **fields)
    if "time" not in fields:
        message.time.GetCurrentTime()
    topic = f"application/{APPLICATION}/device/{eui}/event/{kind}"
    return topic, json_format.MessageToJson(message, indent=None)


def emit(client, kind, eui, **fields):
    """Publishes an event with QoS 1, and returns its topic and payload."""
    message = event(kind, eui, **fields)
    assert client.publish(*message, 1).code == 0
    return message


def take_downlink(client, eui):
    """Returns the next DownlinkCommand, after the checks that ChirpStack makes."""
    message = client.take(30)
    assert message.topic == f"application/{APPLICATION}/device/{eui}/command/down"
    downlink = json_format.Parse(message.payload, integration.DownlinkCommand())
    assert downlink.dev_eui == eui and str(uuid.UUID(downlink.id)) == downlink.id
    return downlink
