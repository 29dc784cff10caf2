"""What must survive a power cut: begun commands and updates, and the unacknowledged messages.

Each method is one transaction, which is synced when it returns. Any thread.

Even a deletion needs space. So the database and its log keep a reserve inside their files, where
no other program can take it. Readings leave half of it to commands and drop notices.
"""

import contextlib
import dataclasses
import enum
import shutil
import sqlite3
import threading
from pathlib import Path

from . import clock

RUNS_KEPT = 10_000
TIME_FIELD = "measured_at"
MESSAGE_OVERHEAD = 128  # About what a row needs beside its payload.
RESERVE_BYTES = 1 << 20  # More than the log needs between two checkpoints.
REFILL_BYTES = 4 * RESERVE_BYTES  # With less free disk space, the reserve is not refilled.
DROP_NOTICE = ""  # The payload that stands for refused readings.
SCHEMA = """
PRAGMA locking_mode = EXCLUSIVE;
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
PRAGMA wal_autocheckpoint = 128;
CREATE TABLE IF NOT EXISTS runs (
    expires_at INTEGER, id TEXT, reply TEXT, PRIMARY KEY (expires_at, id));
CREATE TABLE IF NOT EXISTS outbox (
    number INTEGER PRIMARY KEY, command_id TEXT, payload TEXT,
    boot_id TEXT, uptime_ms INTEGER, time_ms INTEGER);
CREATE INDEX IF NOT EXISTS outbox_by_kind ON outbox (command_id IS NULL, number);
CREATE TABLE IF NOT EXISTS updates (
    number INTEGER PRIMARY KEY, expires_at INTEGER, id TEXT, payload TEXT,
    step TEXT, boot_id TEXT, uptime_ms INTEGER, reply TEXT);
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


class Step(enum.StrEnum):
    """The steps of a firmware update, in their order. The values are stored."""

    DOWNLOADING = "downloading"  # Includes the wait for the permission to install.
    REPEATING = "repeating"  # The same, after a first download that was damaged.
    INSTALLING = "installing"  # The installation program may have started.
    REBOOTING = "rebooting"  # The installation program has announced a reboot.
    ENDED = "ended"  # The final reply is decided.
    REPLIED = "replied"  # The final reply is queued.


@dataclasses.dataclass(frozen=True)
class Update:
    number: int
    expires_at: int
    command_id: str
    payload: str  # Of the command.
    step: str  # A value of Step.
    boot_id: str  # These two say when the step began.
    uptime_ms: int
    reply: str | None  # The final one, from Step.ENDED on.


class Store:
    def __init__(self, path: Path, readings_bytes: int) -> None:
        self._lock = threading.Lock()
        path.touch(0o600)
        self._db = sqlite3.connect(path, check_same_thread=False)
        self._db.executescript(SCHEMA)
        self._path = path
        self._fill_reserve()
        self.lacks_notice = False  # Set from a refusal until its drop notice is stored.
        self.update_added = threading.Event()  # Set by begin_update(), cleared by the Updater.
        self._free_bytes = readings_bytes
        for (payload,) in self._db.execute("SELECT payload FROM outbox WHERE command_id IS NULL"):
            self._free_bytes -= size_of(payload)

    def _fill_reserve(self) -> bool:
        """Returns False if the disk is too full. SQLite keeps the pages of a dropped table."""
        if shutil.disk_usage(self._path).free < REFILL_BYTES:
            return False
        self._db.executescript(
            f"CREATE TABLE IF NOT EXISTS reserve AS SELECT zeroblob({RESERVE_BYTES});"
            "DROP TABLE reserve; PRAGMA wal_checkpoint;"
        )
        return True

    def _keep_reserve(self) -> bool:
        query = "SELECT freelist_count * page_size FROM pragma_freelist_count, pragma_page_size"
        [(unused,)] = self._db.execute(query)
        return unused >= RESERVE_BYTES // 2 or self._fill_reserve()

    def _queue(self, command_id: str | None, payload: str) -> None:
        row = command_id, payload, clock.BOOT_ID, clock.uptime_ms(), clock.trusted_time_ms()
        self._db.execute("INSERT INTO outbox VALUES (NULL, ?, ?, ?, ?, ?)", row)

    def queue_reading(self, payload: str) -> None:
        """A full queue refuses the new reading, because it has acknowledged the old ones."""
        with self._lock:
            if size_of(payload) > self._free_bytes:
                raise ValueError("the queue of readings is full; see readings_bytes")
            if not self._keep_reserve():
                raise ValueError(f"the disk of {self._path} is full")
            if self.lacks_notice:
                self._queue_notice()
            with self._db:
                self._queue(None, payload)
            self._free_bytes -= size_of(payload)

    def queue_own_reading(self, payload: str) -> None:
        """For the agent's few small readings, which can use the reserve as replies do."""
        with self._lock, self._db:
            self._queue(None, payload)
            self._free_bytes -= size_of(payload)

    def note_refusal(self) -> None:
        """No guard may rely on the values that a refused reading would have replaced."""
        with self._lock, contextlib.suppress(sqlite3.Error):
            self.lacks_notice = True
            self._queue_notice()

    def _queue_notice(self) -> None:
        query = "SELECT payload FROM outbox WHERE (command_id IS NULL) = 1 ORDER BY number DESC"
        with self._db:
            if self._db.execute(f"{query} LIMIT 1").fetchall() != [(DROP_NOTICE,)]:
                self._queue(None, DROP_NOTICE)
        self.lacks_notice = False

    def queue_reply(self, command_id: str, reply: str) -> None:
        with self._lock, self._db:
            self._queue(command_id, reply)

    def oldest(self, are_readings: bool, count: int) -> list[Message]:
        query = "SELECT * FROM outbox WHERE (command_id IS NULL) = ? ORDER BY number LIMIT ?"
        with self._lock:
            return [Message(*row) for row in self._db.execute(query, (are_readings, count))]

    def has_queued(self, are_readings: bool, until_ms: int) -> bool:
        """Returns True if a message is unacknowledged that was queued up to that uptime."""
        oldest = self.oldest(are_readings, 1)
        return any(one.boot_id != clock.BOOT_ID or one.uptime_ms <= until_ms for one in oldest)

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
            self._add_run(run, None)
            self._queue(run[1], reply)

    def _add_run(self, run: RunName, reply: str | None) -> None:
        self._keep_reserve()
        self._db.execute("INSERT INTO runs VALUES (?, ?, ?)", (*run, reply))
        self._db.execute(
            "DELETE FROM runs WHERE rowid IN"
            " (SELECT rowid FROM runs ORDER BY expires_at DESC LIMIT -1 OFFSET ?)",
            (RUNS_KEPT,),
        )

    def end_run(self, reply: str) -> None:
        """Gives the reply to the run that has none, if there is one."""
        query = "UPDATE runs SET reply = ? WHERE reply IS NULL RETURNING id"
        with self._lock, self._db:
            for (command_id,) in self._db.execute(query, (reply,)).fetchall():
                self._queue(command_id, reply)

    def begin_update(self, run: RunName, payload: str, reply: str) -> None:
        """A repeat of the command gets `reply`, until reply_to_update() replaces it."""
        row = *run, payload, Step.DOWNLOADING.value, clock.BOOT_ID, clock.uptime_ms()
        with self._lock, self._db:
            self._add_run(run, reply)
            self._db.execute("INSERT INTO updates VALUES (NULL, ?, ?, ?, ?, ?, ?, NULL)", row)
            self._queue(run[1], reply)
        self.update_added.set()

    def updates(self) -> list[Update]:
        """Returns the pending ones in the order of their arrival."""
        with self._lock:
            rows = self._db.execute("SELECT * FROM updates ORDER BY number")
            return [Update(*row) for row in rows]

    def advance_update(self, update: Update, step: Step, reply: str | None = None) -> None:
        with self._lock, self._db:
            self._set_step(update, step, reply)

    def _set_step(self, update: Update, step: Step, reply: str | None) -> None:
        self._db.execute(
            "UPDATE updates SET step = ?, boot_id = ?, uptime_ms = ?, reply = ? WHERE number = ?",
            (step.value, clock.BOOT_ID, clock.uptime_ms(), reply, update.number),
        )

    def reply_to_update(self, update: Update) -> None:
        """Queues the final reply of an update that has ended."""
        assert update.reply
        query = "UPDATE runs SET reply = ? WHERE expires_at = ? AND id = ?"
        with self._lock, self._db:
            self._db.execute(query, (update.reply, update.expires_at, update.command_id))
            self._queue(update.command_id, update.reply)
            self._set_step(update, Step.REPLIED, update.reply)

    def remove_update(self, update: Update) -> None:
        """One without a final reply has installed nothing, so its command may come again."""
        with self._lock, self._db:
            self._db.execute("DELETE FROM updates WHERE number = ?", (update.number,))
            if update.reply is None:
                query = "DELETE FROM runs WHERE expires_at = ? AND id = ?"
                self._db.execute(query, (update.expires_at, update.command_id))


def size_of(payload: str) -> int:
    return 0 if payload == DROP_NOTICE else len(payload.encode()) + MESSAGE_OVERHEAD
