"""One MQTT 5 connection, with what Paho 1.6 lacks. It also works with Paho 2."""

import random
import socket
import warnings
from typing import Any

from paho.mqtt import client as paho
from paho.mqtt.properties import Properties

from . import clock

CONNECT_SECONDS = 5
PROBE_SECONDS = 30  # A ping follows a publish that has had no response for this long.
SLOW_BYTES_PER_SECOND = 250


def uptime() -> float:
    """Includes suspensions, so a device that wakes up checks its connection at once."""
    return clock.uptime_ms() / 1000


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
        self._packet_bytes_max = 1 << 28
        self._sent_at = self._received_at = self._idle_at = uptime()
        self._is_pinged = False  # Set by a PINGREQ; cleared by any received byte.

    def follow_limits(self, connack: Properties) -> None:
        self._packet_bytes_max = getattr(connack, "MaximumPacketSize", self._packet_bytes_max)
        self._max_inflight_messages = getattr(connack, "ReceiveMaximum", 65535)
        if seconds := getattr(connack, "ServerKeepAlive", 0):
            self._keepalive = seconds

    def fits(self, topic: str, payload: str, properties: Properties) -> bool:
        header_bytes = 8
        packed = properties.pack()  # type: ignore[no-untyped-call]
        size = header_bytes + len(topic.encode()) + len(packed) + len(payload.encode())
        return size <= self._packet_bytes_max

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

    def _sock_recv(self, bufsize: int) -> bytes:
        received = super()._sock_recv(bufsize)
        self._received_at, self._is_pinged = uptime(), False
        return received

    def _sock_send(self, buf: bytes | bytearray) -> int:
        self._sent_at = uptime()
        return super()._sock_send(buf)

    def _check_keepalive(self) -> None:
        """Paho would give up while a ping or its response waits behind a large message."""
        now, probe_seconds = uptime(), min(self._keepalive, PROBE_SECONDS)
        if self.is_connected() and not self._is_pinged and not self._out_messages:
            self._idle_at = now  # No response is outstanding.
        waited = now - max(self._idle_at, self._received_at)
        in_flight = sum(len(each.payload) for each in self._out_messages.values())
        if waited > 2 * probe_seconds + in_flight / SLOW_BYTES_PER_SECOND:
            raise ConnectionError("the broker does not respond")
        # Messages with QoS 0 keep the connection alive, but do not prove that it works.
        is_quiet = now - self._sent_at >= self._keepalive
        is_unproved = waited >= probe_seconds or now - self._received_at >= 2 * self._keepalive
        if self.is_connected() and (is_quiet or (is_unproved and not self._is_pinged)):
            self._is_pinged, self._sent_at = True, now
            self._send_simple_command(paho.PINGREQ)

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
