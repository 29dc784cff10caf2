"""Keeps the device connected: commands come in, and the store's messages go out.

The agent acknowledges a command after it has run, and takes one at a time. So the next command
waits at the broker, where it can still expire, be cancelled or fail its guard.
"""

import abc
import collections
import concurrent.futures
import functools
import itertools
import json
import logging
import signal
import time
from collections.abc import Callable
from typing import Any

from paho.mqtt.client import MQTTMessage
from paho.mqtt.packettypes import PacketTypes

from . import clock
from .broker_clock import BrokerClock
from .client import Client, make_properties, uptime
from .commands import Commands, make_reply
from .confirmation import Confirmer, is_answer
from .firmware_requests import Requests, RequestSender
from .readings import Backlog, dated_payload
from .retries import Retries
from .settings import Settings, split_address
from .store import DROP_NOTICE, Message, Store
from .tls import TlsSessions

RETRY_SECONDS = 5
WINDOW = 10
WINDOW_BYTES = 8192
FIRST_FAILURE_CODE = 0x80
TOO_LARGE_CODE = 0x83  # Implementation specific error: beyond the broker's message_size_limit.
log = logging.getLogger(__name__)


class Sender(abc.ABC):
    """Sends either the readings or the replies, so that no reply waits behind a backlog."""

    _of_readings = False

    def __init__(self, settings: Settings, store: Store, client: Client) -> None:
        self._settings, self._store, self._client = settings, store, client
        self._in_flight: dict[int, Message] = {}  # By packet id.
        self._paused_until = 0.0

    def settle(self) -> bool:
        """Deletes what the broker has acknowledged. Returns True if nothing is in flight."""
        codes = self._client.reason_codes
        answered = {key: self._in_flight.pop(key) for key in list(self._in_flight) if key in codes}
        if done := [each for key, each in answered.items() if self._is_done(key, each)]:
            self._remove(done)
        return not self._in_flight

    def send_next(self, may_send: Callable[[Message], bool] = lambda _: True) -> None:
        """Fills the window. A command may have to wait for these messages."""
        if time.monotonic() < self._paused_until:
            return
        room = WINDOW_BYTES
        for message in self._store.oldest(self._of_readings, WINDOW):
            if message not in self._in_flight.values():
                if not may_send(message):
                    break
                self._in_flight[self._publish(message)] = message
            if (room := room - len(message.payload)) <= 0:
                break

    def _is_done(self, packet_id: int, message: Message) -> bool:
        code = self._client.reason_codes.pop(packet_id)
        if code == TOO_LARGE_CODE:
            if message.payload != DROP_NOTICE:
                log.error("a message is dropped, because it is too large for the broker")
        elif code >= FIRST_FAILURE_CODE:
            if time.monotonic() >= self._paused_until:
                log.warning("the broker rejects a message with reason code %#x; it is kept", code)
            self._paused_until = time.monotonic() + RETRY_SECONDS
            return False
        return True

    def _remove(self, messages: list[Message]) -> None:
        self._store.remove(messages)

    @abc.abstractmethod
    def _publish(self, message: Message) -> int:
        """Returns the packet id."""


class ReplySender(Sender):
    def _publish(self, message: Message) -> int:
        topic = self._settings.topic("commands", str(message.command_id), "reply")
        reply = message.payload
        if not self._client.fits(topic, reply, make_properties(PacketTypes.PUBLISH)):
            reply = make_reply(json.loads(reply)["state"], {"truncated": True})
        return self._client.publish(topic, reply, 1).mid


class ReadingSender(Sender):
    _of_readings = True

    def __init__(self, settings: Settings, store: Store, client: Client) -> None:
        super().__init__(settings, store, client)
        self.backlog, self._clock = Backlog(store), BrokerClock(client, settings.device)

    def settle(self) -> bool:
        """Returns True if only live readings are in flight."""
        super().settle()
        self.backlog.sent_live &= set(self._in_flight.values())
        return len(self.backlog.sent_live) == len(self._in_flight)

    def send_next(self, may_send: Callable[[Message], bool] = lambda _: True) -> None:
        if self._clock.advance():
            super().send_next(may_send)

    def _remove(self, messages: list[Message]) -> None:
        if not self.backlog.is_live(messages[0]):
            self.backlog.late_ack_ms = clock.uptime_ms()
        super()._remove(messages)

    def _publish(self, message: Message) -> int:
        topic, payload = self._settings.topic("telemetry"), dated_payload(message)
        backlog = self.backlog
        backlog.sent_ms = clock.uptime_ms()
        if is_live := backlog.is_live(message):
            backlog.sent_live |= {message}
        age = self._clock.state_age(backlog.taken_ms(message), is_live)
        age += backlog.state_date(message)
        properties = make_properties(PacketTypes.PUBLISH, UserProperty=age)
        if payload == DROP_NOTICE or not self._client.fits(topic, payload, properties):
            # The broker rejects this notice, and its guards distrust the older values.
            payload = DROP_NOTICE
            properties = make_properties(PacketTypes.PUBLISH, UserProperty=("naru-dropped", "1"))
        return self._client.publish(topic, payload, 1, properties=properties).mid


class Connection:
    """Everything that outlives it is in the store, or in the broker's persistent session."""

    # All connections share it, because a command can outlast the one that brought it.
    _runner = concurrent.futures.ThreadPoolExecutor(1)

    def __init__(
        self,
        settings: Settings,
        store: Store,
        commands: Commands,
        requests: Requests,
        tls: TlsSessions,
    ) -> None:
        self._settings, self._commands, self._tls = settings, commands, tls
        self.accepted_at: float | None = None
        self._client = client = Client(settings.device)
        readings = ReadingSender(settings, store, client)
        self._confirmer = Confirmer(client, settings.device, readings.backlog)
        self._replies, self._readings = ReplySender(settings, store, client), readings
        self._firmware = RequestSender(requests, client, settings.device, store, readings.backlog)
        self._unacknowledged: collections.deque[tuple[int, concurrent.futures.Future[None]]]
        self._unacknowledged = collections.deque()
        client.on_connect, client.on_subscribe = self._on_connect, self._on_subscribe
        client.on_message = self._on_message
        if settings.username or settings.password:
            client.username_pw_set(settings.username or settings.device, settings.password)

    def run(self, address: str, retries: Retries) -> None:
        """Raises OSError when the connection ends."""
        terms = make_properties(
            PacketTypes.CONNECT, SessionExpiryInterval=0xFFFFFFFF, ReceiveMaximum=1
        )
        host, port = split_address(address)
        if self._settings.ca_file:
            self._client.tls_set_context(self._tls.context())
        keep_alive = self._settings.keep_alive_seconds
        self._client.connect(host, port, keep_alive, clean_start=False, properties=terms)
        try:
            while not self._client.loop(0.02 if self._unacknowledged else 0.2):
                if retries.is_woken:
                    raise ConnectionError("SIGUSR1 asks for a new connection")
                if self._client.is_connected():
                    self._advance()
        finally:
            self._confirmer.is_closed = True
            for _, handling in self._unacknowledged:
                handling.cancel()  # The broker sends it again, if it still stands behind it.
            if stream := self._client.socket():
                stream.close()
        raise ConnectionError("the connection has ended")

    def _advance(self) -> None:
        while self._unacknowledged and self._unacknowledged[0][1].done():
            packet_id, handling = self._unacknowledged.popleft()
            handling.result()  # An error of the store ends the agent; any OSError, the connection.
            self._client.acknowledge(packet_id)
        are_settled = self._replies.settle(), self._readings.settle()
        self._confirmer.settle()
        self._firmware.settle()
        if not self._confirmer.is_waiting:
            self._replies.send_next()
            self._readings.send_next()
            self._firmware.send_request()
            return
        # Live readings go on, or each confirmation on a slow link would leave a new backlog.
        self._readings.send_next(self._readings.backlog.is_live)
        if all(are_settled):
            self._confirmer.send_request()

    def _on_connect(self, _client: Any, _user: Any, _flags: Any, reason: Any, limits: Any) -> None:
        if reason.value >= FIRST_FAILURE_CODE:
            raise ConnectionError(f"the broker rejects the connection: {reason}")
        self.accepted_at = uptime()
        self._tls.remember(self._client.socket())
        self._client.follow_limits(limits)
        self._client.subscribe(self._settings.topic("commands", "+"), 1)

    def _on_subscribe(self, _client: Any, _user: Any, _id: Any, reasons: Any, *_: Any) -> None:
        if reasons[0].value >= FIRST_FAILURE_CODE:
            raise ConnectionError(f"the broker rejects the subscription to commands: {reasons[0]}")
        log.info("connected")

    def _on_message(self, _client: Any, _user: Any, message: MQTTMessage) -> None:
        parent, _, command_id = message.topic.rpartition("/")
        payload = bytes(message.payload)
        if message.qos != 1:
            if message.topic == self._firmware.response_topic:
                self._firmware.take_response(payload)
            elif is_answer(message):
                self._confirmer.answers.put(message)
            return
        if parent != self._settings.topic("commands"):  # Of an earlier program's subscription.
            self._client.acknowledge(message.mid)
            return
        confirm = functools.partial(self._confirmer.confirm, message, clock.uptime_ms())
        handling = self._runner.submit(self._commands.handle, command_id, payload, confirm)
        self._unacknowledged.append((message.mid, handling))


def stay_connected(
    settings: Settings, store: Store, commands: Commands, requests: Requests
) -> None:
    tls, retries = TlsSessions(settings), Retries()
    signal.signal(signal.SIGUSR1, lambda *_: retries.wake())
    for address in itertools.cycle(settings.brokers):
        connection = Connection(settings, store, commands, requests, tls)
        try:
            connection.run(address, retries)
        except OSError as error:
            log.warning("%s: %s", address, error)
            retries.sleep(retries.next_pause(connection.accepted_at, error))
