"""Asks the broker whether a command may still run.

A command can spend minutes in a stalled link, and its Message Expiry Interval does not show that.
"""

import contextlib
import hashlib
import queue
import time

from paho.mqtt.client import MQTTMessage
from paho.mqtt.packettypes import PacketTypes

from . import clock
from .client import Client, make_properties
from .readings import LIVE_MS, Backlog

TAG = "naru-request"
PROMPT_MS = 5000
PROMPT_GUARD_MS = 2000
JITTER_MS = 1000
UNDELIVERED = (None, "queued", "sent")


class NotPendingError(Exception):
    """The command was delivered before, or has ended. The text is its state at the broker."""


def user_property(message: MQTTMessage, name: str) -> str | None:
    return dict(getattr(message.properties, "UserProperty", ())).get(name)


def is_answer(message: MQTTMessage) -> bool:
    """Also true of a command that a gateway has requested for this device."""
    return user_property(message, TAG) is not None


def deadline_of(message: MQTTMessage, since_ms: int) -> int | None:
    seconds = getattr(message.properties, "MessageExpiryInterval", None)
    return None if seconds is None else since_ms + 1000 * seconds


class Confirmer:
    """Belongs to one connection. confirm() runs on another thread, and never uses the socket."""

    def __init__(self, client: Client, device: str, backlog: Backlog) -> None:
        self._client, self._topic = client, f"$commands/{device}/get"
        self._backlog = backlog
        self._unsent: queue.SimpleQueue[tuple[MQTTMessage, int]] = queue.SimpleQueue()
        self._sent: queue.SimpleQueue[int] = queue.SimpleQueue()  # The uptime at each request.
        self._packet_id = 0  # Of the last request.
        self._code: int | None = None  # Of its PUBACK.
        self._was_behind = False  # Set if it has overtaken a reading that its guard must see.
        self.answers: queue.SimpleQueue[MQTTMessage] = queue.SimpleQueue()
        self.is_waiting = False  # Set while confirm() needs the link.
        self.is_closed = False  # Set when the connection has ended.

    def settle(self) -> None:
        """Call it after the readings are settled, so that confirm() sees the rejected ones."""
        if self._code is None:
            self._code = self._client.reason_codes.pop(self._packet_id, None)

    def send_request(self) -> None:
        """Call it when no backlog is in flight, since the answer must come promptly."""
        if not self._unsent.empty():
            command, received_ms = self._unsent.get()
            command_id = command.topic.rpartition("/")[2]
            digest = hashlib.sha256(command.payload).hexdigest()  # It replaces a second download.
            tag = make_properties(PacketTypes.PUBLISH, UserProperty=(TAG, digest))
            asked_ms = clock.uptime_ms()
            request = self._client.publish(self._topic, command_id, 1, properties=tag)
            self._packet_id, self._code = request.mid, None
            self._was_behind = self._is_behind(received_ms, asked_ms)
            self._sent.put(asked_ms)

    def confirm(self, command: MQTTMessage, received_ms: int) -> int | None:
        """Returns the uptime at which the command expires, if the broker has named one.

        Raises NotPendingError if it must never run, and ConnectionError if it must not run now. It
        then stays unacknowledged, and the next connection brings it again if it is still valid.
        """
        limit_ms = PROMPT_GUARD_MS
        while True:
            self.is_waiting = True
            try:
                answer, since_ms = self._request(command, received_ms) or (command, received_ms)
                deadline_ms = deadline_of(answer, since_ms)
                guard = user_property(answer, "naru-guarded")
                if not guard or not self._has_missed(command, received_ms, since_ms, limit_ms):
                    return deadline_ms
                # One slow answer can be a stall. After a second, the link allows no later check.
                limit_ms = max(PROMPT_GUARD_MS, clock.uptime_ms() - since_ms + JITTER_MS)
            finally:
                self.is_waiting = False
            # The guard must be checked again after the readings.
            while not self.is_closed and self._is_behind(received_ms, clock.uptime_ms()):
                if deadline_ms is not None and clock.uptime_ms() >= deadline_ms:
                    return deadline_ms
                if guard == "wait" and clock.uptime_ms() - since_ms > PROMPT_MS:
                    # The broker then holds it for a new reading, and sends the later commands.
                    raise ConnectionError(f"the command on {command.topic} waits for readings")
                time.sleep(0.1)
            if is_answer(command):  # Only the gateway can ask for that.
                raise ConnectionError(f"the command on {command.topic} must come again")

    def _is_behind(self, received_ms: int, at_ms: int) -> bool:
        return self._backlog.has_reading(max(received_ms, at_ms - LIVE_MS))

    def _has_missed(
        self, command: MQTTMessage, received_ms: int, asked_ms: int, limit_ms: int
    ) -> bool:
        """No guard sees the readings that follow its check, so those must still be recent."""
        now_ms, late_ms = clock.uptime_ms(), self._backlog.late_ack_ms
        has_newer = self._backlog.has_reading(now_ms) or self._backlog.sent_ms >= asked_ms
        if now_ms - asked_ms > limit_ms and has_newer:
            return True
        if not is_answer(command):
            return self._was_behind or self._is_behind(received_ms, asked_ms)
        # The check was two hops before the command arrived, so live readings would starve it.
        was_behind = late_ms is not None and late_ms > received_ms - PROMPT_MS - PROMPT_GUARD_MS
        return was_behind or self._is_behind(0, asked_ms)

    def _request(self, command: MQTTMessage, received_ms: int) -> tuple[MQTTMessage, int] | None:
        """Returns the answer and the uptime at the request, or None if the broker has no such
        requests."""
        self._unsent.put((command, received_ms))
        while not self.is_closed:
            with contextlib.suppress(queue.Empty):
                return self._await_answer(command, self._sent.get(timeout=0.02))
        raise ConnectionError("the connection has ended")

    def _await_answer(self, command: MQTTMessage, asked_ms: int) -> tuple[MQTTMessage, int] | None:
        answer = None
        while clock.uptime_ms() - asked_ms < PROMPT_MS:
            if code := self._code:
                return None
            if code == 0 and answer:
                if answer.topic != command.topic:
                    break
                if answer.payload:
                    return answer, asked_ms
                if (state := user_property(answer, "naru-state")) in UNDELIVERED:
                    break
                raise NotPendingError(state)
            with contextlib.suppress(queue.Empty):
                answer = self.answers.get(timeout=0.02)
        raise ConnectionError(f"the broker does not confirm the command on {command.topic}")
