"""A file system of its own for the data of one broker, so that it can be full."""
import os
import subprocess

DISK_MIB = 48


class SmallDisk:
    """The data directory of a broker on a file system of its own."""

    def __init__(self, server):
        self.path = server.data
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "tmpfs", self.path],
                       check=True)
        self.ballast_file = self.path / "ballast"

    def fill(self, percent):
        """Somebody else's bytes, up to this much of the file system."""
        disk = os.statvfs(self.path)
        total = disk.f_blocks * disk.f_frsize
        free = disk.f_bavail * disk.f_frsize
        wanted = free - total * (100 - percent) // 100
        with open(self.ballast_file, "ab", buffering=0) as file:
            while wanted > 0:
                try:
                    file.write(bytes(min(wanted, 65536)))
                except OSError:
                    break
                wanted -= 65536

    def empty(self):
        self.ballast_file.unlink()

    def close(self):
        subprocess.run(["umount", "-l", self.path], check=True)
