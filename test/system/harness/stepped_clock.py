"""A narud whose wall clock a test can set, through libfaketime."""
import pathlib
import subprocess
import uuid

from narud_server import Server

# The kernel's clock counts as synchronized while narud's working directory has the file `ntp`.
# Timers bypass libfaketime: with a fast clock, it makes Asio's deadline for "now" negative.
NTP_BY_FILE = """
#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>
int adjtimex(struct timex* state) { return access("ntp", F_OK) == 0 ? TIME_OK : TIME_ERROR; }
int timerfd_settime(int timer, int flags, const void* next, void* last) {
  return syscall(SYS_timerfd_settime, timer, flags, next, last);
}
"""


def cut_power(server):
    """Kills the server. Its next start finds that the machine has booted again."""
    server.kill9()
    boot_id = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
    for log in server.data.glob("boot"):
        log.write_text(log.read_text().replace(boot_id, str(uuid.uuid4())))


class SteppedClock:
    """The clock of a Server from its next start on. The monotonic clock is not changed."""

    def __init__(self, server):
        self.directory = server.directory
        self.set(0)
        library = self.directory / "ntp.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=NTP_BY_FILE,
                       text=True, check=True)
        # Not through the program faketime, which would intercept the test's signals.
        server.prefix = ["env", f"LD_PRELOAD={library} /usr/$LIB/faketime/libfaketimeMT.so.1",
                         "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_NO_CACHE=1",
                         f"FAKETIME_TIMESTAMP_FILE={self.directory}/offset"]

    def set(self, seconds, has_ntp=False):
        """Sets the offset from the true time. It applies when narud next reads its clock."""
        new = self.directory / "offset.new"
        new.write_text(f"{seconds:+d}s\n")
        new.replace(self.directory / "offset")
        if has_ntp:
            (self.directory / "ntp").touch()
        else:
            (self.directory / "ntp").unlink(missing_ok=True)


class SteppedClockServer(Server):
    def __init__(self, settings, sections=None):
        super().__init__(settings, sections)
        self.set_clock = SteppedClock(self).set
