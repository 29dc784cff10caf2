"""One MQTT 5 connection, with what Paho 1.6 lacks. It also works with Paho 2."""

import random
import socket
import warnings
from typing import Any

from paho.mqtt import client as paho
from paho.mqtt.properties import Properties

CONNECT_SECONDS = 5


def make_properties(packet_type: int, **values: object) -> Properties:
    properties = Properties(packet_type)  # type: ignore[no-untyped-call]
    for name, value in values.items():
        setattr(properties, name, value)
    return properties


class Client(paho.Client):
    def __init__(self, client_id: str) -> None:
        with warnings.catch_warnings(action="ignore"):  # Paho 2 prefers its new callbacks.
            super().__init__(client_id=client_id, protocol=paho.MQTTv5)
        self.reason_codes: dict[int, int] = {}  # Of the PUBACKs received, by packet id.

    def acknowledge(self, packet_id: int) -> None:
        super()._send_puback(packet_id)

    def _send_puback(self, mid: int) -> Any:
        """Paho would acknowledge a command before it has run."""
        return paho.MQTT_ERR_SUCCESS

    def _handle_pubackcomp(self, cmd: Any) -> Any:
        """Paho would take a PUBACK that rejects the message for a success."""
        packet = self._in_packet["packet"]
        self.reason_codes[int.from_bytes(packet[:2])] = int.from_bytes(packet[2:3])
        return super()._handle_pubackcomp(cmd)

    def _create_socket_connection(self) -> socket.socket:
        """Paho would always choose the first node that listens, even one that rejects clients."""
        found = socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM)
        failure = OSError("the name has no address")
        for *_, address in random.sample(found, len(found)):
            try:
                return socket.create_connection((str(address[0]), self._port), CONNECT_SECONDS)
            except OSError as error:
                failure = error
        raise failure
