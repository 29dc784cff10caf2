"""Runs a command's program, within limits of time and output."""

import contextlib
import errno
import os
import select
import signal
import subprocess
import threading
import time
from pathlib import Path

OUTPUT_BYTES = 2048
GRACE_SECONDS = 2


def run_program(path: Path, payload: bytes, seconds: int, *arguments: str) -> dict[str, object]:
    """Returns the command's result. Its `exit` is negative if a signal ended the program."""
    try:
        return run_to_end([str(path), *arguments], payload, seconds)
    except OSError as error:
        return {"error": explain_start_failure(path, error)}


def explain_start_failure(path: Path, error: OSError) -> str:
    reason = f"{path} did not start: {error.strerror}"
    if error.errno in (errno.ENOENT, errno.ENOEXEC):
        reason += "; a script needs a first line such as #!/bin/sh, and Unix line ends"
    return reason


def run_to_end(words: list[str], payload: bytes, seconds: int) -> dict[str, object]:
    with open(os.memfd_create("payload"), "w+b") as stdin:  # Unlike a pipe, it never fills up.
        stdin.write(payload)
        stdin.seek(0)
        process = subprocess.Popen(
            words,
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
    with process:
        output = collect_output(process, time.monotonic() + seconds)
        result: dict[str, object] = {"output": output[:OUTPUT_BYTES].decode(errors="replace")}
        if len(output) > OUTPUT_BYTES:
            result["truncated"] = True
        if process.poll() is None:
            stop_group(process)
            result["error"] = f"it was killed after {seconds} s"
        return {"exit": process.wait(), **result}


def stop_group(process: subprocess.Popen[bytes]) -> None:
    """The program gets time to switch its relay off. Its group keeps its id until it is reaped."""
    os.killpg(process.pid, signal.SIGTERM)
    time.sleep(GRACE_SECONDS)
    os.killpg(process.pid, signal.SIGKILL)


def collect_output(process: subprocess.Popen[bytes], deadline: float) -> bytes:
    """Returns when the program has ended, even if a child of it keeps the pipe open."""
    assert process.stdout
    output, has_ended = b"", False
    while not has_ended and time.monotonic() < deadline:
        has_ended = process.poll() is not None
        if not select.select([process.stdout], [], [], 0.05)[0]:
            continue
        piece = os.read(process.stdout.fileno(), 65536)
        output = (output + piece)[: OUTPUT_BYTES + 1]
        if not piece:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(deadline - time.monotonic())
    threading.Thread(target=discard, args=[os.dup(process.stdout.fileno())], daemon=True).start()
    return output


def discard(pipe: int) -> None:
    """A child in the background would die of SIGPIPE, perhaps with its relay still on."""
    while os.read(pipe, 65536):
        time.sleep(0.01)
    os.close(pipe)
