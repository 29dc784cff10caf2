"""Asks the broker whether a firmware update may download or install now."""

import dataclasses
import json
import logging
import secrets
import threading
from typing import Literal

from . import clock
from .client import Client
from .confirmation import PROMPT_MS
from .readings import LIVE_MS, Backlog
from .store import Store

Action = Literal["download", "install"]
# The guard was checked for an answer to "install", so a late one permits nothing.
ANSWER_MS = {"download": 10_000, "install": PROMPT_MS}
FIRST_FAILURE_CODE = 0x80
log = logging.getLogger(__name__)


@dataclasses.dataclass(frozen=True)
class Answer:
    verdict: str  # "go", "wait" or "stop".
    reason: str
    url: str = dataclasses.field(repr=False)  # A secret.


@dataclasses.dataclass
class Request:
    command_id: str
    action: Action
    made_ms: int = dataclasses.field(default_factory=clock.uptime_ms)
    token: str = dataclasses.field(default_factory=lambda: secrets.token_hex(16))
    sent: threading.Event = dataclasses.field(default_factory=threading.Event)
    sent_ms: int = 0  # Valid once `sent` is set.
    answered: threading.Event = dataclasses.field(default_factory=threading.Event)
    answer: Answer | None = None  # Valid once `answered` is set.


class Requests:
    """Hands one request at a time from the Updater's thread to the present connection."""

    def __init__(self) -> None:
        self.pending: Request | None = None  # Set while ask() waits.

    def ask(self, command_id: str, action: Action, send_seconds: float) -> Answer | None:
        """Returns None if the request was not sent in that time, or not answered promptly."""
        self.pending = request = Request(command_id, action)
        try:
            if not request.sent.wait(send_seconds):
                return None
            request.answered.wait(ANSWER_MS[action] / 1000)
            if clock.uptime_ms() - request.sent_ms >= ANSWER_MS[action]:
                log.warning("the broker does not answer the request to %s firmware", action)
                return None
            return request.answer
        finally:
            self.pending = None


class RequestSender:
    """Belongs to one connection, and runs on its thread."""

    def __init__(
        self, requests: Requests, client: Client, device: str, store: Store, backlog: Backlog
    ) -> None:
        self._requests, self._client, self._store = requests, client, store
        self._backlog = backlog
        self._topic = f"$firmware/{device}/request"
        self.response_topic = f"$firmware/{device}/response"
        self._in_flight: set[int] = set()  # Packet ids.

    def settle(self) -> None:
        for packet_id in self._in_flight & self._client.reason_codes.keys():
            self._in_flight.remove(packet_id)
            if (code := self._client.reason_codes.pop(packet_id)) >= FIRST_FAILURE_CODE:
                log.warning("the broker rejects %s with reason code %#x", self._topic, code)

    def send_request(self) -> None:
        request = self._requests.pending
        if request is None or request.sent.is_set() or self._must_wait(request):
            return
        fields = {"id": request.command_id, "step": request.action, "token": request.token}
        request.sent_ms = clock.uptime_ms()
        self._in_flight.add(self._client.publish(self._topic, json.dumps(fields), 1).mid)
        request.sent.set()

    def _must_wait(self, request: Request) -> bool:
        """A request follows the reply `accepted`, and the readings that its guard must see."""
        if self._store.has_queued(False, request.made_ms):
            return True
        return request.action == "install" and (
            self._store.has_queued(True, request.made_ms)
            or self._backlog.has_reading(clock.uptime_ms() - LIVE_MS)
        )

    def take_response(self, payload: bytes) -> None:
        """Ignores the answer to an earlier request."""
        request = self._requests.pending
        try:
            fields = json.loads(payload)
        except (ValueError, RecursionError):
            return
        match fields:
            case {"token": token, "answer": "go" | "wait" | "stop" as verdict} if (
                request and token == request.token
            ):
                reason, url = str(fields.get("reason", "")), str(fields.get("url", ""))
                request.answer = Answer(verdict, reason, url)
                request.answered.set()
