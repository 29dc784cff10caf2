"""What must survive a power cut: the commands that have begun, and the unacknowledged messages.

Each method is one transaction, which is synced when it returns. Any thread.
"""

import dataclasses
import sqlite3
import threading
from pathlib import Path

from . import clock

RUNS_KEPT = 10_000
TIME_FIELD = "measured_at"
MESSAGE_OVERHEAD = 128  # About what a row needs beside its payload.
SCHEMA = """
PRAGMA locking_mode = EXCLUSIVE;
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
CREATE TABLE IF NOT EXISTS runs (
    expires_at INTEGER, id TEXT, reply TEXT, PRIMARY KEY (expires_at, id));
CREATE TABLE IF NOT EXISTS outbox (
    number INTEGER PRIMARY KEY, command_id TEXT, payload TEXT,
    boot_id TEXT, uptime_ms INTEGER, time_ms INTEGER);
CREATE INDEX IF NOT EXISTS outbox_by_kind ON outbox (command_id IS NULL, number);
"""

# The expiry is part of a command's name, because the broker accepts an old id again.
RunName = tuple[int, str]


@dataclasses.dataclass(frozen=True)
class Message:
    number: int
    command_id: str | None  # Of a reply. None for a reading.
    payload: str
    boot_id: str  # These three say when it was queued.
    uptime_ms: int
    time_ms: int | None


class Store:
    def __init__(self, path: Path, readings_bytes: int) -> None:
        self._lock = threading.Lock()
        path.touch(0o600)
        self._db = sqlite3.connect(path, check_same_thread=False)
        self._db.executescript(SCHEMA)
        self._free_bytes = readings_bytes
        for (payload,) in self._db.execute("SELECT payload FROM outbox WHERE command_id IS NULL"):
            self._free_bytes -= size_of(payload)

    def _queue(self, command_id: str | None, payload: str) -> None:
        row = command_id, payload, clock.BOOT_ID, clock.uptime_ms(), clock.trusted_time_ms()
        self._db.execute("INSERT INTO outbox VALUES (NULL, ?, ?, ?, ?, ?)", row)

    def queue_reading(self, payload: str) -> None:
        """A full queue refuses the new reading, because it has acknowledged the old ones."""
        with self._lock:
            if size_of(payload) > self._free_bytes:
                raise ValueError("the queue of readings is full; see readings_bytes")
            with self._db:
                self._queue(None, payload)
            self._free_bytes -= size_of(payload)

    def queue_reply(self, command_id: str, reply: str) -> None:
        with self._lock, self._db:
            self._queue(command_id, reply)

    def oldest(self, are_readings: bool, count: int) -> list[Message]:
        query = "SELECT * FROM outbox WHERE (command_id IS NULL) = ? ORDER BY number LIMIT ?"
        with self._lock:
            return [Message(*row) for row in self._db.execute(query, (are_readings, count))]

    def earlier_boots(self) -> list[tuple[str, int, int | None]]:
        """Returns the id, last uptime and Unix time of each boot with messages, newest first.

        Without a synchronized clock, the times that its readings state date a boot.
        """
        query = (
            "SELECT boot_id, max(uptime_ms), coalesce(min(time_ms - uptime_ms),"
            " max(iif(stated BETWEEN 1e12 AND 1e13, CAST(stated AS INTEGER) - uptime_ms, NULL)))"
            " FROM (SELECT *, iif(json_valid(payload), json_extract(payload, ?), NULL) AS stated"
            " FROM outbox)"
            " WHERE boot_id != ? GROUP BY boot_id ORDER BY max(number) DESC"
        )
        with self._lock:
            return self._db.execute(query, (f"$.{TIME_FIELD}", clock.BOOT_ID)).fetchall()

    def remove(self, messages: list[Message]) -> None:
        with self._lock, self._db:
            for each in messages:
                self._db.execute("DELETE FROM outbox WHERE number = ?", (each.number,))
                self._free_bytes += size_of(each.payload) if each.command_id is None else 0

    def reply_of(self, run: RunName) -> str | None:
        query = "SELECT reply FROM runs WHERE expires_at = ? AND id = ?"
        with self._lock:
            row = self._db.execute(query, run).fetchone()
        return row[0] if row else None

    def may_have_forgotten(self, run: RunName) -> bool:
        """Runs are forgotten in the order of their expiry, so this needs no clock."""
        query = "SELECT count(*) >= ? AND min(expires_at) >= ? FROM runs"
        with self._lock:
            return bool(self._db.execute(query, (RUNS_KEPT, run[0])).fetchone()[0])

    def begin_run(self, run: RunName, reply: str) -> None:
        with self._lock, self._db:
            self._db.execute("INSERT INTO runs VALUES (?, ?, NULL)", run)
            self._db.execute(
                "DELETE FROM runs WHERE rowid IN"
                " (SELECT rowid FROM runs ORDER BY expires_at DESC LIMIT -1 OFFSET ?)",
                (RUNS_KEPT,),
            )
            self._queue(run[1], reply)

    def end_run(self, reply: str) -> None:
        """Gives the reply to the run that has none, if there is one."""
        query = "UPDATE runs SET reply = ? WHERE reply IS NULL RETURNING id"
        with self._lock, self._db:
            for (command_id,) in self._db.execute(query, (reply,)).fetchall():
                self._queue(command_id, reply)


def size_of(payload: str) -> int:
    return len(payload.encode()) + MESSAGE_OVERHEAD
