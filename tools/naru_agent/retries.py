"""Spaces out the attempts to connect, because each one costs bytes on a metered link."""

import errno
import random
import time

from .client import uptime

STABLE_SECONDS = 30  # A connection that was accepted and has lasted this long ends an outage.
SHORT_PAUSE_MAX = 16
LONG_PAUSE_MAX = 300
OUTAGE_SHARE = 0.1  # So the delay after an outage is at most a tenth of that outage.


class Retries:
    def __init__(self) -> None:
        self._short_pause = 1
        self._outage_at = uptime()
        self.is_woken = False  # Set by wake(); cleared when the next attempt begins.

    def wake(self) -> None:
        """Ends the pause and the outage. It takes no lock, so a signal handler can call it."""
        self.is_woken, self._short_pause, self._outage_at = True, 1, uptime()

    def sleep(self, seconds: float) -> None:
        end = uptime() + seconds
        while not self.is_woken and (left := end - uptime()) > 0:
            time.sleep(min(left, 0.2))
        self.is_woken = False

    def next_pause(self, accepted_at: float | None, error: OSError) -> float:
        """Returns the seconds to wait after a connection has ended or an attempt has failed."""
        now = uptime()
        self._short_pause = min(2 * self._short_pause, SHORT_PAUSE_MAX)
        if accepted_at is not None and now - accepted_at > STABLE_SECONDS:
            self._short_pause, self._outage_at = 1, now
        if error.errno == errno.ENETUNREACH:  # Without a route, an attempt sends nothing.
            self._outage_at = now
        long_pause = min(OUTAGE_SHARE * (now - self._outage_at), LONG_PAUSE_MAX)
        # A fleet must not return all at once.
        return random.uniform(long_pause / 2, max(self._short_pause, long_pause))
