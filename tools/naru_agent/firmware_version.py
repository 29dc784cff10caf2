"""Finds the running version of the firmware, through the owner's program."""

import subprocess
import time
from pathlib import Path

from .programs import explain_start_failure
from .settings import Settings

VERSION_CHARACTERS = 128
RETRY_SECONDS = 1


class VersionError(Exception):
    """The running version is unknown. The text says why."""


def read_version(settings: Settings, *arguments: str) -> str:
    """Tries for command_seconds, since the program may need a service that is still booting."""
    program = Path(settings.firmware_version).absolute()
    deadline = time.monotonic() + settings.command_seconds
    while True:
        try:
            return run_once(program, arguments, settings.command_seconds)
        except VersionError:
            if time.monotonic() + RETRY_SECONDS >= deadline:
                raise
        time.sleep(RETRY_SECONDS)


def run_once(program: Path, arguments: tuple[str, ...], seconds: int) -> str:
    """Its standard error goes to the agent's log, so that a warning is no part of the version."""
    try:
        output = subprocess.check_output(
            [program, *arguments], stdin=subprocess.DEVNULL, timeout=seconds
        )
    except OSError as error:
        raise VersionError(explain_start_failure(program, error)) from None
    except subprocess.TimeoutExpired:
        raise VersionError(f"{program} was killed after {seconds} s") from None
    except subprocess.CalledProcessError as error:
        raise VersionError(f"{program} has exited with status {error.returncode}") from None
    if version := output.decode(errors="replace").partition("\n")[0].strip():
        return version[:VERSION_CHARACTERS]
    raise VersionError(f"{program} has printed no version")
