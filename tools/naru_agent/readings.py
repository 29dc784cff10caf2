"""Takes readings from local programs.

A program writes one JSON object a line to a Unix socket. The agent answers each line with `ok`
once it is on disk, or with `error: REASON`.
"""

import contextlib
import functools
import json
import os
import socket
import socketserver
import sqlite3
import sys
import threading
from collections.abc import Iterable
from pathlib import Path
from typing import Any, NamedTuple

from . import clock
from .settings import Settings
from .store import DROP_NOTICE, TIME_FIELD, Message, Store

LINE_BYTES = 65536
CLIENTS_MAX = 32
LIVE_MS = 1000  # An older reading states its age, so that no guard takes it for the present.


def age_ms(reading: Message) -> int | None:
    """Returns None if it is unknown, as after a reboot without a synchronized clock."""
    if reading.boot_id == clock.BOOT_ID:
        return clock.uptime_ms() - reading.uptime_ms
    now = clock.trusted_time_ms()
    return now - reading.time_ms if now and reading.time_ms else None


class Boot(NamedTuple):
    """When an earlier boot began, at the latest."""

    uptime_ms: int  # On the scale of this boot, so it is negative.
    time_ms: int | None
    is_dated: bool  # Cleared if only the later boots limit these times.


class Backlog:
    """The ages of the readings that the broker lacks. Belongs to one connection."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self.late_ack_ms: int | None = None  # The uptime at the last PUBACK of an old reading.
        self.sent_ms = 0  # The uptime at which the last reading was sent.
        # Those in flight that were live when they were sent. A later request arrives after them.
        self.sent_live: frozenset[Message] = frozenset()

    @functools.cached_property
    def _boots(self) -> dict[str, Boot]:
        """Each boot has ended before the next one began."""
        boots, start = {}, 0
        date: int | None = None
        for boot_id, length_ms, booted_at in self._store.earlier_boots():
            start -= length_ms
            date = booted_at or (date and date - length_ms)
            boots[boot_id] = Boot(start, date, booted_at is not None)
        return boots

    def state_date(self, reading: Message) -> list[tuple[str, str]]:
        """Returns the user properties that stand for the time in which the device was off."""
        if reading.boot_id == clock.BOOT_ID:
            return []
        boot = self._boots[reading.boot_id]
        limit = [("naru-before", str(boot.time_ms + reading.uptime_ms))] if boot.time_ms else []
        return limit if boot.is_dated else [*limit, ("naru-undated", "1")]

    def taken_ms(self, reading: Message) -> int:
        """Returns the latest possible uptime of a reading, which is negative before this boot."""
        is_earlier = reading.boot_id != clock.BOOT_ID
        return reading.uptime_ms + (self._boots[reading.boot_id].uptime_ms if is_earlier else 0)

    def is_live(self, reading: Message) -> bool:
        return reading.boot_id == clock.BOOT_ID and clock.uptime_ms() - reading.uptime_ms < LIVE_MS

    def has_reading(self, until_ms: int) -> bool:
        """Returns True if a reading waits that was taken up to that uptime."""
        if self._store.lacks_notice:
            return True
        sent = self.sent_live
        oldest = set(self._store.oldest(True, len(sent) + 1)) - sent
        return any(one.boot_id != clock.BOOT_ID or one.uptime_ms <= until_ms for one in oldest)


def dated_payload(reading: Message) -> str:
    """A clock that is synchronized later in the same boot dates the earlier readings too."""
    if reading.payload == DROP_NOTICE:
        return DROP_NOTICE
    now, age, fields = clock.trusted_time_ms(), age_ms(reading), json.loads(reading.payload)
    time_ms = reading.time_ms or (now - age if now and age is not None else None)
    if time_ms is None or TIME_FIELD in fields:
        return reading.payload
    return f'{reading.payload[:-1]}{"," if fields else ""}"{TIME_FIELD}":{time_ms}}}'


def refuse_constant(name: str) -> None:
    """Python's parser accepts NaN and Infinity, and the broker's does not."""
    raise ValueError(f"{name} is not valid JSON; omit the field, or send null")


def take_line(store: Store, line: bytes) -> str:
    try:
        if len(line) > LINE_BYTES:
            raise ValueError(f"a reading can have {LINE_BYTES} bytes")
        text = line.decode("utf-8-sig").strip()
        if not isinstance(json.loads(text, parse_constant=refuse_constant), dict):
            raise ValueError("a reading must be a JSON object")
        store.queue_reading(text)
    except (ValueError, RecursionError, OSError, sqlite3.Error) as error:
        if line.strip():
            store.note_refusal()
        return f"error: {error}"
    return "ok"


def serve_readings(settings: Settings, store: Store) -> None:
    """Listens in the background. Only the agent's user and group can connect."""
    places = threading.Semaphore(CLIENTS_MAX)

    class Client(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            while line := self.rfile.readline(LINE_BYTES + 1):
                answer = take_line(store, line)
                while line and not line.endswith(b"\n"):  # The rest of a line that is too long.
                    line = self.rfile.readline(LINE_BYTES)
                with contextlib.suppress(OSError):  # A program need not read the answers.
                    self.request.send(f"{answer}\n".encode(), socket.MSG_DONTWAIT)

    class Server(socketserver.ThreadingUnixStreamServer):
        daemon_threads = True

        def verify_request(self, request: object, client_address: object) -> bool:
            return places.acquire(blocking=False)

        def finish_request(self, request: Any, client_address: Any) -> None:
            try:
                super().finish_request(request, client_address)
            finally:
                places.release()

    Path(settings.socket).unlink(missing_ok=True)
    umask = os.umask(0o117)
    server = Server(settings.socket, Client)
    os.umask(umask)
    threading.Thread(target=server.serve_forever, args=(3600,), daemon=True).start()


def send_readings(path: str, lines: Iterable[bytes]) -> bool:
    """Returns True if all lines are on disk. Each has its own connection, so that a pipe outlasts
    a restart of the agent."""
    are_stored = True
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        try:
            with socket.socket(socket.AF_UNIX) as agent:
                agent.connect(path)
                agent.sendall(line.rstrip() + b"\n")
                answer = agent.recv(1024).decode().strip() or "error: the agent did not answer"
        except OSError as error:
            answer = f"error: {path}: {error.strerror}"
        if answer != "ok":
            print(f"naru-agent: line {number}: {answer}", file=sys.stderr)
            are_stored = False
    return are_stored
