"""Lets the broker find the age of a reading, including the time that it spends in the link."""

from paho.mqtt.packettypes import PacketTypes

from . import clock
from .client import Client, make_properties

INTERVAL_MS = 600_000  # Two clocks drift apart.


class BrokerClock:
    """Belongs to one connection."""

    def __init__(self, client: Client, device: str) -> None:
        self._client, self._topic = client, f"$gateway/{device}/clock"
        self._zero_ms = self._next_ms = clock.uptime_ms()
        self._request: int | None = None  # The packet id of the first one.
        self._code: int | None = None  # Of its PUBACK. An older broker does not answer with 0.

    def advance(self) -> bool:
        """Returns True once readings can be sent."""
        if self._request is None:
            self._request = self._send(1)
        if self._code is None:
            self._code = self._client.reason_codes.pop(self._request, None)
        # The second request follows at once, in case the first one has stalled.
        if self._code == 0 and clock.uptime_ms() >= self._next_ms:
            self._next_ms = clock.uptime_ms() + INTERVAL_MS
            self._send(0)
        return self._code is not None

    def state_age(self, taken_ms: int, is_live: bool) -> list[tuple[str, str]]:
        """Returns the user properties of a reading."""
        if self._code != 0:
            return [] if is_live else [("naru-age", str(clock.uptime_ms() - taken_ms))]
        taken = ("$t", str(taken_ms - self._zero_ms))
        return [taken] if is_live else [taken, ("naru-age", "0")]

    def _send(self, qos: int) -> int:
        now = ("$t", str(clock.uptime_ms() - self._zero_ms))
        properties = make_properties(PacketTypes.PUBLISH, UserProperty=now)
        return self._client.publish(self._topic, "", qos, properties=properties).mid
