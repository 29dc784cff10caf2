"""Writes the fixture with a device CA and a LoRaWAN device. Run it as replicated_fixture.py is run.

The archive has the CA's key, which signs nothing else.
"""

import contextlib
import json
import pathlib
import shutil
import socket
import tempfile

from chirpstack import COMMANDS, SECTIONS, emit, take_downlink
from cluster_actions import naru
from command_devices import send_command
from device_ca import DeviceCa, set_template
from narud_server import Server, wait_until
from raw_mqtt import Client
from store_fixture import pack

ARCHIVE = pathlib.Path(__file__).resolve().parent / "formats" / "devices.tar.xz"
SETTINGS = "chirpstack true\ndevice_retention 3650d\ncommand_retention 3650d"
EUI = "0102030405060708"
STREAMS = SECTIONS.replace("stream uplinks\n", "stream uplinks\nretention 3650d\n")


def write(ca, server):
    set_template(server, device_name="car-${vin}", lifetime_s=900_000_000)
    options = ("--template", "car")
    notes = {"token": naru(server, "ca", "token", "new", "--expires", "10000d", *options).strip()}
    shutil.copytree(ca.home, server.data / "notes")
    for name, more in (("car", ()), ("factory", ("--claim",)), ("stolen", ())):
        naru(server, "ca", "issue", name, "--out", server.data / "notes", *options, *more)
    naru(server, "ca", "revoke", "stolen")
    client = Client(server.port)
    client.connect("chirpstack")
    client.subscribe(COMMANDS, 1)
    notes["uplink"] = emit(client, "up", EUI, object={"level": 3})
    send_command(server, EUI, "a", payload={"fPort": 1, "data": ""}, expires_s=31_000_000)
    notes["downlink"] = take_downlink(client, EUI).id
    wait_until(lambda: server.records("uplinks"))
    client.disconnect()
    server.terminate()
    (server.data / "notes" / "notes.json").write_text(json.dumps(notes))
    pack({"": server.data}, ARCHIVE)


if __name__ == "__main__":
    assert socket.gethostname() == "fixture", "RocksDB stores the host name"
    with tempfile.TemporaryDirectory() as directory:
        authority = DeviceCa(directory)
        settings = authority.settings(f"max_format_version 2\n{SETTINGS}")
        with contextlib.closing(Server(settings, STREAMS)) as broker:
            write(authority, broker.start())
