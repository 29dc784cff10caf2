"""A thread that hangs, as with a disk that does not answer."""
import contextlib
import ctypes
import os
import pathlib

from bounds import HANG_SECONDS
from narud_server import wait_until

PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH = 0x4206, 0x4207, 17
WALL = 0x40000000


def find_thread(process, name):
    """Returns the id of the process's thread of that name, or None."""
    for task in pathlib.Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It has just ended.
            if (task / "comm").read_text().strip() == name:
                return int(task.name)
    return None


class Stopped:
    """One thread of a process that stands still while all others run."""

    def __init__(self, process, name):
        self.thread = wait_until(lambda: find_thread(process, name), what=f"the thread {name}")
        self.libc = ctypes.CDLL(None, use_errno=True)

    def _ptrace(self, request):
        done = self.libc.ptrace(ctypes.c_long(request), ctypes.c_long(self.thread), None, None)
        assert done == 0, os.strerror(ctypes.get_errno())

    def _is_asleep(self):
        return "\nState:\tS" in pathlib.Path(f"/proc/{self.thread}/status").read_text()

    def __enter__(self):
        self._ptrace(PTRACE_SEIZE)
        # A running thread may hold a lock, and would then stop the threads that need it too.
        wait_until(self._is_asleep, HANG_SECONDS, "an idle thread")
        self._ptrace(PTRACE_INTERRUPT)
        os.waitpid(self.thread, WALL)
        return self

    def __exit__(self, *_):
        self._ptrace(PTRACE_DETACH)
