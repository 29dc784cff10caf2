"""Decides whether a command runs, runs it at most once, and queues its reply."""

import dataclasses
import json
import logging
import os
import re
from collections.abc import Callable
from pathlib import Path

from . import clock
from .confirmation import NotPendingError
from .firmware_file import read_firmware
from .programs import run_program
from .settings import Settings
from .signatures import is_signed_by, read_key
from .store import RunName, Store

PROGRAM_NAME = re.compile(r"\w[\w.-]{0,127}", re.ASCII)
FIRMWARE_COMMAND = "naru-firmware"
IN_PROGRESS = ("delivered", "accepted", "running")
log = logging.getLogger(__name__)


class RejectedError(Exception):
    """The command has not run. The text says why."""


@dataclasses.dataclass(frozen=True)
class Command:
    run: RunName
    name: str
    payload: str  # As one line of JSON.


@dataclasses.dataclass(frozen=True)
class ExactNumber:
    """A JSON number with a fraction or an exponent. A float would round it."""

    text: str


def write_json(value: object) -> str:
    """Like json.dumps(), for a value that can contain an ExactNumber."""
    match value:
        case ExactNumber(text):
            return text
        case list():
            return "[" + ", ".join(map(write_json, value)) + "]"
        case dict():
            members = (f"{write_json(name)}: {write_json(each)}" for name, each in value.items())
            return "{" + ", ".join(members) + "}"
    return json.dumps(value, ensure_ascii=False)


def make_reply(state: str, result: object = None) -> str:
    return json.dumps({"state": state} if result is None else {"state": state, "result": result})


class Commands:
    """Used by one thread at a time, so commands run in the order of their arrival."""

    def __init__(self, settings: Settings, store: Store) -> None:
        self._settings, self._store = settings, store
        self._keys = [read_key(each) for each in settings.command_keys]
        store.end_run(make_reply("failed", {"error": "it was interrupted, and may have acted"}))

    def handle(self, command_id: str, message: bytes, confirm: Callable[[], int | None]) -> None:
        """`confirm` is Confirmer.confirm() for this message."""
        try:
            command = self._read(command_id, message)
            if reply := self._store.reply_of(command.run):
                self._store.queue_reply(command_id, reply)
                return
            self._check_expiry(command, confirm())
            if command.name == FIRMWARE_COMMAND and self._settings.firmware_install:
                self._accept_update(command)
            else:
                self._run(command, self._find_program(command.name))
        except RejectedError as reason:
            log.warning("command %r is rejected: %s", command_id, reason)
            self._store.queue_reply(command_id, make_reply("rejected", {"error": str(reason)}))
        except NotPendingError as state:
            log.warning("command %r does not run, because it is %s", command_id, state)
            if str(state) in IN_PROGRESS:
                error = "it may have acted, but the agent has no record of it"
                self._store.queue_reply(command_id, make_reply("failed", {"error": error}))

    def _read(self, command_id: str, message: bytes) -> Command:
        if self._keys and not any(is_signed_by(key, message) for key in self._keys):
            raise RejectedError("it has no valid signature")
        try:
            fields = json.loads(message, parse_float=ExactNumber)
            payload = write_json(fields.get("payload") if isinstance(fields, dict) else None)
        except (ValueError, RecursionError):
            fields = None
        match fields:
            case {"id": str(own_id), "name": str(name), "expires_at": int(expires_at)} if (
                own_id == command_id and 0 <= expires_at < 1 << 63
            ):
                if self._keys and fields.get("device") != self._settings.device:
                    raise RejectedError("it is for another device")
                return Command((expires_at, own_id), name, payload)
        raise RejectedError("it is not a valid command")

    def _check_expiry(self, command: Command, deadline_ms: int | None) -> None:
        """MQTT's Message Expiry Interval needs no date. A date counts only if it is trusted."""
        now = clock.trusted_time_ms()
        if now is None and deadline_ms is None:
            raise RejectedError("its expiry cannot be checked without a synchronized clock")
        if (
            (deadline_ms is not None and clock.uptime_ms() >= deadline_ms)
            or (now is not None and now >= command.run[0])
            or self._store.may_have_forgotten(command.run)
        ):
            raise RejectedError("it has expired")

    def _find_program(self, name: str) -> Path:
        path = Path(self._settings.commands).absolute() / name
        if not PROGRAM_NAME.fullmatch(name) or not os.path.isfile(path):
            raise RejectedError(f"there is no command {name[:128]!r}")
        if not os.access(path, os.X_OK):
            raise RejectedError(f"the command {name!r} is not executable")
        return path

    def _accept_update(self, command: Command) -> None:
        """The Updater takes it from the store, so the next command need not wait for it."""
        if read_firmware(command.payload) is None:
            raise RejectedError("its payload needs a valid name, version, size and sha256")
        for program in self._settings.firmware_install, self._settings.firmware_version:
            if not os.access(program, os.X_OK):
                raise RejectedError(f"{program} is missing or not executable")
        self._store.begin_update(command.run, command.payload, make_reply("accepted"))

    def _run(self, command: Command, program: Path) -> None:
        # This is on disk before the program starts. After a power cut, no one can know whether
        # the program has acted, so it is reported as interrupted and never started again.
        self._store.begin_run(command.run, make_reply("running"))
        payload = command.payload.encode(errors="replace") + b"\n"
        result = run_program(program, payload, self._settings.command_seconds)
        state = "succeeded" if result.get("exit") == 0 and "error" not in result else "failed"
        log.info("command %r (%s) has %s", command.run[1], command.name, state)
        self._store.end_run(make_reply(state, result))
