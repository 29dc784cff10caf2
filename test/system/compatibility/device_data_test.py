"""The stored records of the device CA and the rows of a LoRaWAN device open in this build."""

import contextlib
import json

from chirpstack import SECTIONS, emit
from cluster_actions import await_format
from command_devices import await_command
from device_ca import DeviceCa, ask
from narud_server import Server, wait_until
from release_files import FORMATS_DIRECTORY, extract

# Its folder `notes` has the certificates, the CA's key, which signs nothing else, and notes.json.
ARCHIVE = FORMATS_DIRECTORY / "devices.tar.xz"
SETTINGS = "chirpstack true\ndevice_retention 3650d\ncommand_retention 3650d"
EUI = "0102030405060708"
STREAMS = SECTIONS.replace("stream uplinks\n", "stream uplinks\nretention 3650d\n")


def test_stored_certificates_and_lorawan_devices_open(tmp_path, join):
    with contextlib.closing(DeviceCa(tmp_path)) as ca:
        ca.home = tmp_path / "notes"
        settings = ca.settings(SETTINGS, "disable_client_cert_date_checks true")
        with contextlib.closing(Server(settings, STREAMS)) as broker:
            extract(ARCHIVE, broker.data)
            (broker.data / "notes").rename(ca.home)
            (ca.home / "ca.key").chmod(0o600)
            notes = json.loads((ca.home / "notes.json").read_text())
            car, claim, stolen = (
                (ca.home / f"{name}.crt", ca.home / f"{name}.key")
                for name in ("car", "factory", "stolen")
            )
            await_format([broker.start()])
            ca.expect_rejected(broker, stolen)
            assert ca.join(broker, car).publish("cars/other", "", 1).code == 0x87
            assert ask(ca.join(broker, claim), parameters={"vin": "1"})[1]["device"] == "car-1"
            assert ask(ca.join(broker, password=notes["token"]))[1]["device"] == "new"

            assert broker.get(f"/v1/devices/{EUI}")["protocol"] == "lorawan"
            assert broker.get(f"/v1/devices/{EUI}/state")["reported"]["level"] == 3
            client = join(broker)
            emit(client, "ack", EUI, queue_item_id=notes["downlink"], acknowledged=True)
            await_command(broker, EUI, "a", "succeeded")
            client.publish(*notes["uplink"], 1)
            _, last = emit(client, "up", EUI)
            wait_until(lambda: broker.records("uplinks")[-1]["payload"] == last)
            assert len(broker.records("uplinks")) == 2
