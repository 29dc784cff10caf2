"""The part of a firmware update that can be repeated: everything before the installation."""

import logging

from . import clock
from .commands import make_reply
from .firmware_file import Downloads, Firmware, TransferError, read_firmware
from .firmware_requests import Action, Answer, Requests
from .store import Store, Update

WAIT_SECONDS = 10  # After the answer "wait".
SEND_SECONDS = 60  # How long a request waits for the link, before the version is checked again.
RETRY_SECONDS_MAX = 60
PROGRESS_MS = 2000  # The least time between two progress replies.
RECHECK_MS = 30_000  # How often a download asks whether it may continue.
log = logging.getLogger(__name__)


class StoppedError(Exception):
    """The broker has withdrawn the update. The text is its reason."""


def firmware_of(update: Update) -> Firmware:
    firmware = read_firmware(update.payload)
    assert firmware  # Commands has validated it.
    return firmware


class Preparation:
    """Gets one update's verified file, and the permission to install it."""

    def __init__(
        self, update: Update, store: Store, requests: Requests, downloads: Downloads
    ) -> None:
        self._id, self._firmware = update.command_id, firmware_of(update)
        self._store, self._requests, self._downloads = store, requests, downloads
        self._is_verified = False
        self._retry_seconds = 1  # Doubles with each attempt that brings no byte.
        self._wait_reason: str | None = None  # The last one that was logged.
        self._percent = 0  # Of the last progress reply, in steps of ten.
        self._error: str | None = None  # Of the last progress reply.
        self._asked_ms = 0

    def advance(self) -> bool:
        """Makes one attempt. Returns True if the installation must start now.

        Raises StoppedError, WrongFileError, or OSError for a fault of the disk.
        """
        size = self._downloads.prepare(self._firmware)
        if size < self._firmware.size:
            self._is_verified = False
            self._download(size)
        elif not self._is_verified:
            self._downloads.verify(self._firmware)
            self._is_verified = True
            self._report(size)
        else:
            return self._get_permission("install") is not None
        return False

    def _ask(self, action: Action, send_seconds: float) -> Answer | None:
        self._store.update_added.clear()
        answer = self._requests.ask(self._id, action, send_seconds)
        self._asked_ms = clock.uptime_ms()
        if answer and answer.verdict == "stop":
            raise StoppedError(answer.reason)
        return answer

    def _get_permission(self, action: Action) -> Answer | None:
        """Returns the answer "go", or None when it is time to ask again."""
        answer = self._ask(action, SEND_SECONDS)
        if answer is None or answer.verdict == "go":
            return answer
        if answer.reason != self._wait_reason:
            log.info("update %r waits to %s: %s", self._id, action, answer.reason)
            self._wait_reason = answer.reason
        self._store.update_added.wait(WAIT_SECONDS)  # A new update may have superseded this one.
        return None

    def _download(self, size_before: int) -> None:
        if not (answer := self._get_permission("download")):
            return
        self._downloads.check_space(self._firmware.size - size_before)
        log.info("update %r downloads from byte %d", self._id, size_before)
        try:
            self._downloads.fetch(self._firmware, answer.url, self._may_continue)
        except TransferError as error:
            log.warning("the download of update %r is interrupted: %s", self._id, error)
            if (size := self._downloads.prepare(self._firmware)) > size_before:
                self._retry_seconds = 1
            else:
                self._report(size, f"the download fails: {error}")
            self._store.update_added.wait(self._retry_seconds)
            self._retry_seconds = min(2 * self._retry_seconds, RETRY_SECONDS_MAX)

    def _may_continue(self, size: int) -> bool:
        """A pause or a cancellation need not cut a running download, so the download asks."""
        quiet_ms = clock.uptime_ms() - self._asked_ms
        has_reported = quiet_ms >= PROGRESS_MS and self._report(size)
        if not (has_reported or quiet_ms >= RECHECK_MS or self._store.update_added.is_set()):
            return True
        answer = self._ask("download", 1)
        return answer is None or answer.verdict == "go"

    def _report(self, size: int, error: str | None = None) -> bool:
        """Queues a progress reply, and returns True, unless it would repeat the last one."""
        percent = 10 * (10 * size // self._firmware.size) if self._firmware.size else 100
        if (percent, error) == (self._percent, self._error):
            return False
        self._percent, self._error = percent, error
        result = {"percent": percent, "error": error} if error else {"percent": percent}
        self._store.queue_reply(self._id, make_reply("accepted", result))
        return True
