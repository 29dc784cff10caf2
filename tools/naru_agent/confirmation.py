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
        self._unsent: queue.SimpleQueue[MQTTMessage] = queue.SimpleQueue()
        self._sent: queue.SimpleQueue[tuple[int, int]] = queue.SimpleQueue()  # Packet id, uptime.
        self.answers: queue.SimpleQueue[MQTTMessage] = queue.SimpleQueue()
        self.is_waiting = False  # Set while confirm() needs the link.
        self.is_closed = False  # Set when the connection has ended.

    def send_request(self) -> None:
        """Call it when nothing is in flight, since the answer must come promptly."""
        if not self._unsent.empty():
            command = self._unsent.get()
            command_id = command.topic.rpartition("/")[2]
            digest = hashlib.sha256(command.payload).hexdigest()  # It replaces a second download.
            tag = make_properties(PacketTypes.PUBLISH, UserProperty=(TAG, digest))
            asked_ms = clock.uptime_ms()
            request = self._client.publish(self._topic, command_id, 1, properties=tag)
            self._sent.put((request.mid, asked_ms))

    def confirm(self, command: MQTTMessage, received_ms: int) -> int | None:
        """Returns the uptime at which the command expires, if the broker has named one.

        Raises NotPendingError if it must never run, and ConnectionError if it must not run now. It
        then stays unacknowledged, and the next connection brings it again if it is still valid.
        """
        while True:
            self.is_waiting = True
            try:
                answer, since_ms = self._request(command) or (command, received_ms)
                deadline_ms = deadline_of(answer, since_ms)
                guard = user_property(answer, "naru-guarded")
                if not guard or not self._has_guard_missed(command, received_ms, since_ms):
                    return deadline_ms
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

    def _has_guard_missed(self, command: MQTTMessage, received_ms: int, asked_ms: int) -> bool:
        """No guard sees the readings that follow its check, so those must still be recent."""
        now_ms, late_ms = clock.uptime_ms(), self._backlog.late_ack_ms
        if now_ms - asked_ms > PROMPT_GUARD_MS and self._backlog.has_reading(now_ms):
            return True
        if not is_answer(command):
            return self._is_behind(received_ms, asked_ms)
        # The check was two hops before the command arrived, so live readings would starve it.
        was_behind = late_ms is not None and late_ms > received_ms - 2 * PROMPT_GUARD_MS
        return was_behind or self._is_behind(0, asked_ms)

    def _request(self, command: MQTTMessage) -> tuple[MQTTMessage, int] | None:
        """Returns the answer and the uptime at the request, or None if the broker has no such
        requests."""
        self._unsent.put(command)
        while not self.is_closed:
            with contextlib.suppress(queue.Empty):
                return self._await_answer(command, *self._sent.get(timeout=0.02))
        raise ConnectionError("the connection has ended")

    def _await_answer(
        self, command: MQTTMessage, request: int, asked_ms: int
    ) -> tuple[MQTTMessage, int] | None:
        code, answer = None, None
        while clock.uptime_ms() - asked_ms < PROMPT_MS:
            code = self._client.reason_codes.pop(request, code)
            if code:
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
