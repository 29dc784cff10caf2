"""A narud whose syncs a test can delay."""
import subprocess

# The file `sync-delay` in narud's working directory has as many bytes as the delay has ms.
DELAYED_SYNC = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sys/stat.h>
#include <unistd.h>
static int delayed(const char* name, int file) {
  struct stat delay;
  if (stat("sync-delay", &delay) == 0) usleep(delay.st_size * 1000);
  return ((int (*)(int))dlsym(RTLD_NEXT, name))(file);
}
int fsync(int file) { return delayed("fsync", file); }
int fdatasync(int file) { return delayed("fdatasync", file); }
"""


def allow_slow_disks(servers):
    """Call it before the servers start."""
    library = servers[0].directory / "delayed_sync.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=DELAYED_SYNC,
                   text=True, check=True)
    for server in servers:
        server.prefix = ["env", f"LD_PRELOAD={library}"]


def delay_syncs(server, seconds):
    new = server.directory / "sync-delay.new"
    new.write_bytes(bytes(round(seconds * 1000)))
    new.replace(server.directory / "sync-delay")
