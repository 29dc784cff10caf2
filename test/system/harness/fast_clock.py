"""Lets days pass at once for real narud processes: all their clocks jump forward together."""

import mmap
import re
import subprocess

from narud_server import ROOT

MINUTE, HOUR, DAY = 60, 3_600, 86_400
# The streams and rules of the package's configuration.
PACKAGED_SECTIONS = re.search(
    r"^stream .*(?=^include_dir )",
    (ROOT / "deploy/deb/naru.conf").read_text(),
    re.MULTILINE | re.DOTALL,
)[0]

# The kernel knows nothing of the jumps, so an absolute deadline loses them again. A long timer
# ends early, and Asio then compares its deadlines with the clock.
LIBRARY = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <time.h>

static const volatile int64_t* skipped;
static int (*read_clock)(clockid_t, struct timespec*);

static int64_t skipped_seconds(void) {
  if (!skipped) skipped = mmap(0, 8, PROT_READ, MAP_SHARED, open(SKIPPED_FILE, O_RDONLY), 0);
  return *skipped;
}
int clock_gettime(clockid_t clock, struct timespec* now) {
  if (!read_clock) read_clock = dlsym(RTLD_NEXT, "clock_gettime");
  const int result = read_clock(clock, now);
  const int is_cpu = clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID ||
                     clock == CLOCK_THREAD_CPUTIME_ID;
  if (result == 0 && !is_cpu) now->tv_sec += skipped_seconds();
  return result;
}
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* deadline) {
  static __typeof__(pthread_cond_clockwait)* wait;
  if (!wait) wait = dlsym(RTLD_NEXT, "pthread_cond_clockwait");
  const struct timespec real = {deadline->tv_sec - skipped_seconds(), deadline->tv_nsec};
  return wait(condition, mutex, clock, &real);
}
int timerfd_settime(int timer, int flags, const struct itimerspec* next, struct itimerspec* last) {
  static __typeof__(timerfd_settime)* set;
  if (!set) set = dlsym(RTLD_NEXT, "timerfd_settime");
  const struct itimerspec soon = {.it_value = {0, 100000000}};
  const int is_long = next->it_value.tv_sec > 0 || next->it_value.tv_nsec > soon.it_value.tv_nsec;
  return set(timer, flags, flags == 0 && is_long ? &soon : next, last);
}
"""


class FastClock:
    """The clock of these servers from their next start on."""

    def __init__(self, servers):
        directory = servers[0].directory
        shared, library = directory / "skipped", directory / "fast_clock.so"
        shared.write_bytes(bytes(8))
        with shared.open("r+b") as file:
            self.memory = mmap.mmap(file.fileno(), 8)
        subprocess.run(
            ["cc", "-shared", "-fPIC", f'-DSKIPPED_FILE="{shared}"', "-xc", "-", "-o", library],
            input=LIBRARY,
            text=True,
            check=True,
        )
        for server in servers:
            server.prefix = ["env", f"LD_PRELOAD={library}"]
        self.skipped = 0

    def skip(self, seconds):
        self.skipped += seconds
        memoryview(self.memory).cast("q")[0] = self.skipped


def cpu_milliseconds(server, action):
    """Returns the processor time that the server's process uses during action()."""
    before = server.cpu_seconds()
    action()
    return (server.cpu_seconds() - before) * 1000
