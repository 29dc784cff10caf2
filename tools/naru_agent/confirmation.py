"""Asks the broker whether a command may still run.

A command can spend minutes in a stalled link, and its Message Expiry Interval does not show that.
"""

import contextlib
import queue
import time
from collections.abc import Callable

from paho.mqtt.client import MQTTMessage
from paho.mqtt.packettypes import PacketTypes

from . import clock
from .client import Client, make_properties
from .readings import LIVE_MS

TAG = "naru-request"
PROMPT_MS = 5000  # And a second for each 2 KB.
UNDELIVERED = (None, "queued", "sent")


class NotPendingError(Exception):
    """The command was delivered before, or has ended. The text is its state at the broker."""


def user_property(message: MQTTMessage, name: str) -> str | None:
    return dict(getattr(message.properties, "UserProperty", ())).get(name)


def is_answer(message: MQTTMessage) -> bool:
    """Also true of a command that a gateway has just requested for this device."""
    return user_property(message, TAG) is not None


def deadline_of(message: MQTTMessage, since_ms: int) -> int | None:
    seconds = getattr(message.properties, "MessageExpiryInterval", None)
    return None if seconds is None else since_ms + 1000 * seconds


class Confirmer:
    """Belongs to one connection. confirm() runs on another thread, and never uses the socket."""

    def __init__(self, client: Client, device: str, has_backlog: Callable[[int], bool]) -> None:
        self._client, self._topic = client, f"$commands/{device}/get"
        self._has_backlog = has_backlog
        self._unsent: queue.SimpleQueue[str] = queue.SimpleQueue()  # Ids of commands.
        self._sent: queue.SimpleQueue[tuple[int, int]] = queue.SimpleQueue()  # Packet id, uptime.
        self.answers: queue.SimpleQueue[MQTTMessage] = queue.SimpleQueue()
        self.is_waiting = False  # Set while confirm() needs the link.
        self.is_closed = False  # Set when the connection has ended.

    def send_request(self) -> None:
        """Call it when nothing is in flight, since the answer must come promptly."""
        if not self._unsent.empty():
            tag = make_properties(PacketTypes.PUBLISH, UserProperty=(TAG, "1"))
            asked_ms = clock.uptime_ms()
            request = self._client.publish(self._topic, self._unsent.get(), 1, properties=tag)
            self._sent.put((request.mid, asked_ms))

    def confirm(self, command: MQTTMessage, received_ms: int) -> int | None:
        """Returns the uptime at which the command expires, if the broker has named one.

        Raises NotPendingError if it must never run, and ConnectionError if it must not run now. It
        then stays unacknowledged, and the next connection brings it again if it is still valid.
        """
        # A gateway's command arrives anew with each check, so live readings would starve it.
        awaited_ms = 0 if is_answer(command) else received_ms

        def is_behind(at_ms: int) -> bool:
            return self._has_backlog(max(awaited_ms, at_ms - LIVE_MS))

        while True:
            if not is_answer(command):
                answer, since_ms = self._request(command) or (command, received_ms)
            elif clock.uptime_ms() - received_ms <= PROMPT_MS:
                answer, since_ms = command, received_ms
            else:
                raise ConnectionError(f"the command on {command.topic} has waited")
            deadline_ms = deadline_of(answer, since_ms)
            if not user_property(answer, "naru-guarded") or not is_behind(since_ms):
                return deadline_ms
            # The guard has not seen the last readings, and must be checked again after them.
            while not self.is_closed and is_behind(clock.uptime_ms()):
                if deadline_ms is not None and clock.uptime_ms() >= deadline_ms:
                    return deadline_ms
                time.sleep(0.1)
            if is_answer(command):  # Only the gateway can ask for that.
                raise ConnectionError(f"the command on {command.topic} must come again")

    def _request(self, command: MQTTMessage) -> tuple[MQTTMessage, int] | None:
        """Returns the answer and the uptime at the request, or None if the broker has no such
        requests."""
        self.is_waiting = True
        self._unsent.put(command.topic.rpartition("/")[2])
        try:
            while not self.is_closed:
                with contextlib.suppress(queue.Empty):
                    return self._await_answer(command, *self._sent.get(timeout=0.02))
            raise ConnectionError("the connection has ended")
        finally:
            self.is_waiting = False

    def _await_answer(
        self, command: MQTTMessage, request: int, asked_ms: int
    ) -> tuple[MQTTMessage, int] | None:
        code, answer = None, None
        while clock.uptime_ms() - asked_ms < PROMPT_MS + len(command.payload) // 2:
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
