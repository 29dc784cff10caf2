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


def is_answer(message: MQTTMessage) -> bool:
    """Also true of a command that a gateway has just requested for this device."""
    return TAG in dict(getattr(message.properties, "UserProperty", ()))


def deadline_of(message: MQTTMessage, since_ms: int) -> int | None:
    seconds = getattr(message.properties, "MessageExpiryInterval", None)
    return None if seconds is None else since_ms + 1000 * seconds


class Confirmer:
    """Belongs to one connection, whose thread fills `answers`."""

    def __init__(self, client: Client, device: str) -> None:
        self._client, self._topic = client, f"$commands/{device}/get"
        self.answers: queue.SimpleQueue[MQTTMessage] = queue.SimpleQueue()

    def confirm(self, command: MQTTMessage, received_ms: int) -> int | None:
        """Returns the uptime at which the command expires, if the broker has named one.

        Raises ConnectionError without a confirmation. The command then stays unacknowledged, and
        the next connection brings it again if it is still valid.
        """
        asked_ms, command_id = clock.uptime_ms(), command.topic.rpartition("/")[2]
        if is_answer(command):
            if asked_ms - received_ms > PROMPT_MS:
                raise ConnectionError(f"command {command_id!r} has waited, and must come again")
            return deadline_of(command, received_ms)
        tag = make_properties(PacketTypes.PUBLISH, UserProperty=(TAG, "1"))
        request = self._client.publish(self._topic, command_id, 1, properties=tag).mid
        code, answer = None, None
        while clock.uptime_ms() - asked_ms < PROMPT_MS + len(command.payload) // 2:
            code = self._client.reason_codes.pop(request, code)
            if code:  # This broker does not serve such requests.
                return deadline_of(command, received_ms)
            if code == 0 and answer:
                if answer.topic != command.topic or not answer.payload:
                    break
                return deadline_of(answer, asked_ms)
            with contextlib.suppress(queue.Empty):
                answer = self.answers.get(timeout=0.02)
        raise ConnectionError(f"the broker does not confirm command {command_id!r}")
