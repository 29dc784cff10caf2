"""Runs a command, and ends every process that it leaves behind.

    supervise.py COMMAND...

Brokers run in sessions of their own, so a signal to a process group misses them. This process is
a subreaper: the kernel makes it the parent of each descendant whose own parent has ended.

SIGTERM, or the end of this process's parent, sends SIGTERM to the command. The exit status is the
command's, as a shell would report it.
"""

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import sys
import time

PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
GRACE_SECONDS = 3  # Between SIGTERM and SIGKILL.


def prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value), 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl")


def children() -> set[int]:
    found = set()
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # It has ended meanwhile.
            if b"\nPPid:\t%d\n" % os.getpid() in (process / "status").read_bytes():
                found.add(int(process.name))
    return found


def send_signal(pid: int, number: int) -> None:
    # A process that sudo has started refuses the signal, and is waited for.
    with contextlib.suppress(PermissionError):
        os.kill(pid, number)


def end_descendants() -> None:
    """Each child that ends passes its own children to this process, for the next round."""
    kill_at = time.monotonic() + GRACE_SECONDS
    terminated: set[int] = set()
    while remaining := children():
        for pid in remaining:
            if pid not in terminated:
                send_signal(pid, signal.SIGTERM)
            elif time.monotonic() > kill_at:
                send_signal(pid, signal.SIGKILL)
            os.waitpid(pid, os.WNOHANG)
        terminated = remaining
        time.sleep(0.05)


def supervise(command: list[str]) -> int:
    os.setpgid(0, 0)  # Outlive a signal to the caller's process group.
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    process = subprocess.Popen(command)
    signal.signal(signal.SIGTERM, lambda number, _frame: send_signal(process.pid, number))
    # Orphans are reaped at once, because tests wait for their pids to disappear.
    pid, status = os.wait()
    while pid != process.pid:
        pid, status = os.wait()
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    end_descendants()
    return 128 + os.WTERMSIG(status) if os.WIFSIGNALED(status) else os.WEXITSTATUS(status)


if __name__ == "__main__":
    sys.exit(supervise(sys.argv[1:]))
