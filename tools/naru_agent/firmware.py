"""Takes each accepted firmware update through its steps, beside the other commands.

A step is on disk before its work begins, so the update continues there after a power cut. Only the
change to Step.INSTALLING starts the installation program, and no step leads back before it.
"""

import contextlib
import json
import logging
import os
import threading
import time
from pathlib import Path

from . import clock
from .commands import make_reply
from .firmware_file import Downloads, Firmware, WrongFileError
from .firmware_preparation import Preparation, StoppedError, firmware_of
from .firmware_requests import Requests
from .firmware_version import VersionError, read_version
from .programs import run_program
from .settings import Settings
from .store import Step, Store, Update

REBOOT_STATUS = 10  # The exit status by which the installation program announces a reboot.
log = logging.getLogger(__name__)


class Updater:
    """Runs on a thread of its own, and handles one update at a time."""

    def __init__(self, settings: Settings, store: Store, requests: Requests) -> None:
        self._settings, self._store, self._requests = settings, store, requests
        self._downloads = Downloads(settings)

    def start(self) -> None:
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        try:
            self._queue_version()
            while True:
                self._store.update_added.clear()
                updates = self._store.updates()
                self._delete_unneeded_files(updates)
                if updates:
                    self._advance(updates[0])
                else:
                    self._store.update_added.wait()
        except Exception:
            # As for a command, an error of the store ends the agent, and systemd restarts it.
            log.exception("firmware updates cannot continue")
            os._exit(1)

    def _delete_unneeded_files(self, updates: list[Update]) -> None:
        try:
            self._downloads.delete_all_except(firmware_of(one) for one in updates if not one.reply)
        except OSError as error:
            log.warning("a firmware file cannot be deleted: %s", error)

    def _advance(self, update: Update) -> None:
        """Returns when the update's step has changed, or the update is removed."""
        match update.step:
            case Step.DOWNLOADING | Step.REPEATING:
                self._download_and_install(update)
            case Step.INSTALLING | Step.REBOOTING:
                self._await_outcome(update)
            case Step.ENDED:
                self._queue_version()
                self._await_acknowledgements(are_readings=True)
                self._store.reply_to_update(update)
            case _:
                # Only a report that follows the final reply shows that the device is healthy.
                self._await_acknowledgements(are_readings=False)
                self._queue_version()
                self._store.remove_update(update)

    def _download_and_install(self, update: Update) -> None:
        firmware = firmware_of(update)
        preparation = Preparation(update, self._store, self._requests, self._downloads)
        try:
            while (version := read_version(self._settings, firmware.name)) != firmware.version:
                if preparation.advance():
                    self._install(update)
                    return
            self._end(update, {"version": version, "already_running": True})
        except StoppedError as reason:
            log.info("update %r is withdrawn: %s", update.command_id, reason)
            self._store.remove_update(update)
        except WrongFileError as error:
            if update.step == Step.REPEATING:
                self._check_and_end(update, {"error": str(error)})
                return
            # A power cut can damage the end of a file.
            log.warning("update %r downloads again: %s", update.command_id, error)
            with contextlib.suppress(OSError):
                self._downloads.path_of(firmware).unlink()
            self._store.advance_update(update, Step.REPEATING)
        except VersionError as error:
            self._end(update, {"version": None, "error": str(error)})
        except OSError as error:
            self._check_and_end(update, {"error": str(error)})

    def _install(self, update: Update) -> None:
        firmware, program = firmware_of(update), Path(self._settings.firmware_install).absolute()
        arguments = str(self._downloads.path_of(firmware)), firmware.name, firmware.version
        self._store.advance_update(update, Step.INSTALLING)
        log.info("update %r installs %s %s", update.command_id, firmware.name, firmware.version)
        result = run_program(program, b"", self._settings.firmware_seconds, *arguments)
        if "error" not in result and result["exit"] == REBOOT_STATUS:
            self._store.advance_update(update, Step.REBOOTING)
            log.info("update %r waits for the reboot", update.command_id)
            return
        if "error" not in result and result["exit"] != 0:
            result["error"] = f"the installation program has exited with status {result['exit']}"
        self._check_and_end(update, result)

    def _await_outcome(self, update: Update) -> None:
        """For an installation that has announced a reboot, or whose end the agent has missed."""
        seconds, is_rebooting = self._settings.firmware_seconds, update.step == Step.REBOOTING
        is_same_boot = update.boot_id == clock.BOOT_ID
        # An installation can outlive the agent, so its file stays and the next update waits.
        while is_same_boot and clock.uptime_ms() < update.uptime_ms + 1000 * seconds:
            if not is_rebooting and self._is_running(firmware_of(update)):
                break
            time.sleep(1)
        if is_rebooting and is_same_boot:
            self._check_and_end(update, {"error": f"the device did not reboot within {seconds} s"})
        elif is_rebooting:
            self._check_and_end(update, {}, "after the reboot")
        else:
            self._check_and_end(update, {}, "after an interrupted installation")

    def _is_running(self, firmware: Firmware) -> bool:
        with contextlib.suppress(VersionError):
            return read_version(self._settings, firmware.name) == firmware.version
        return False

    def _check_and_end(
        self, update: Update, result: dict[str, object], when: str = "after the installation"
    ) -> None:
        """Adds the running version to the result, and an error if it is not the wanted one."""
        firmware, version = firmware_of(update), None
        try:
            version = read_version(self._settings, firmware.name)
            if version != firmware.version:
                result.setdefault("error", f"{version} runs {when}, instead of {firmware.version}")
        except VersionError as error:
            result.setdefault("error", f"the version is unknown {when}: {error}")
        self._end(update, {"version": version, **result})

    def _end(self, update: Update, result: dict[str, object]) -> None:
        state = "failed" if "error" in result else "succeeded"
        self._store.advance_update(update, Step.ENDED, make_reply(state, result))
        detail = result.get("error") or f"{result['version']} runs"
        log.info("update %r has %s: %s", update.command_id, state, detail)

    def _queue_version(self) -> None:
        try:
            self._store.queue_own_reading(json.dumps({"firmware": read_version(self._settings)}))
        except VersionError as error:
            log.warning("the firmware version is not reported: %s", error)

    def _await_acknowledgements(self, are_readings: bool) -> None:
        now_ms = clock.uptime_ms()
        while self._store.has_queued(are_readings, now_ms):
            time.sleep(0.1)
