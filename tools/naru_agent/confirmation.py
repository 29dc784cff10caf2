"""Asks the broker whether a command may still run.

A command can spend minutes in a stalled link, and its Message Expiry Interval does not show that.
"""

import contextlib
import queue

from paho.mqtt.client import MQTTMessage
from paho.mqtt.packettypes import PacketTypes

from . import clock
from .client import Client, make_properties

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

    def __init__(self, client: Client, device: str) -> None:
        self._client, self._topic = client, f"$commands/{device}/get"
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
        command_id = command.topic.rpartition("/")[2]
        if is_answer(command):
            if clock.uptime_ms() - received_ms > PROMPT_MS:
                raise ConnectionError(f"command {command_id!r} has waited, and must come again")
            return deadline_of(command, received_ms)
        self.is_waiting = True
        self._unsent.put(command_id)
        try:
            while not self.is_closed:
                with contextlib.suppress(queue.Empty):
                    return self._await_answer(command, received_ms, *self._sent.get(timeout=0.02))
            raise ConnectionError("the connection has ended")
        finally:
            self.is_waiting = False

    def _await_answer(
        self, command: MQTTMessage, received_ms: int, request: int, asked_ms: int
    ) -> int | None:
        code, answer = None, None
        while clock.uptime_ms() - asked_ms < PROMPT_MS + len(command.payload) // 2:
            code = self._client.reason_codes.pop(request, code)
            if code:  # This broker does not serve such requests.
                return deadline_of(command, received_ms)
            if code == 0 and answer:
                if answer.topic != command.topic:
                    break
                if answer.payload:
                    return deadline_of(answer, asked_ms)
                if (state := user_property(answer, "naru-state")) in UNDELIVERED:
                    break
                raise NotPendingError(state)
            with contextlib.suppress(queue.Empty):
                answer = self.answers.get(timeout=0.02)
        raise ConnectionError(f"the broker does not confirm the command on {command.topic}")
