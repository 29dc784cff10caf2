"""When its drive is over, `naru fleet` waits for a slow broker and gives up on a silent one."""
import contextlib
import json
import socket
import subprocess
import time

import pytest

import raw_mqtt
from narud_server import naru_binary
from raw_mqtt import Kind

GIVES_UP_AFTER = 10  # Seconds without an acknowledgement.


def publish_ids(connection):
    """Accepts an MQTT 5 connection, and yields the packet id of each PUBLISH until it ends."""
    peer = raw_mqtt.Client(0, stream=connection)
    with contextlib.suppress(raw_mqtt.Closed):
        while (packet := peer.receive(GIVES_UP_AFTER * 12)).kind != Kind.DISCONNECT:
            if packet.kind == Kind.CONNECT:
                peer.send(raw_mqtt.frame(Kind.CONNACK, bytes(3)))
            if packet.kind == Kind.PUBLISH:
                yield packet.packet_id


@pytest.mark.slow
@pytest.mark.parametrize("acknowledges", [True, False], ids=["slow", "silent"])
def test_the_fleet_waits_while_acknowledgements_arrive(acknowledges):
    with socket.create_server(("127.0.0.1", 0)) as listener, subprocess.Popen(
            [naru_binary(), "--json", "fleet", "-n", "1", "--rate", "50", "--duration", "1s",
             "--no-answers", "-p", str(listener.getsockname()[1])],
            text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as fleet:
        with listener.accept()[0] as connection:
            for number, packet_id in enumerate(publish_ids(connection)):
                if acknowledges:
                    time.sleep(1 if number < GIVES_UP_AFTER + 3 else 0)
                    connection.sendall(raw_mqtt.ack_packet(Kind.PUBACK, packet_id))
        summary = json.loads(fleet.stdout.read().splitlines()[-1])
    assert summary["published"] > 0
    assert summary["waiting"] == (0 if acknowledges else summary["published"])
    assert fleet.returncode == (0 if acknowledges else 1)
