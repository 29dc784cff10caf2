"""Time on a device that has no clock battery, and so can boot with any date."""

import ctypes
import time
from pathlib import Path

BOOT_ID = Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
LIBC = ctypes.CDLL(None)
TIME_ERROR = 5  # adjtimex(2): the clock is not synchronized.


def uptime_ms() -> int:
    """Includes suspensions. Comparable only under the same BOOT_ID."""
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1_000_000


def trusted_time_ms() -> int | None:
    """Returns the Unix time, or None unless NTP or GPS has synchronized the clock."""
    query = ctypes.create_string_buffer(512)  # A struct timex of zeros changes nothing.
    return time.time_ns() // 1_000_000 if 0 <= LIBC.adjtimex(query) < TIME_ERROR else None
