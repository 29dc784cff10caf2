"""A directory as the root of a program, so that it finds nothing of this machine."""

import subprocess

CHROOT = "/usr/sbin/chroot"
NATIVE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()

# Arguments: the root, a directory that is visible inside too, and the command.
ENTER = """
root=$1 shared=$2; shift 2
mkdir -p "$root/proc" "$root/dev" "$root$shared"
mount -t proc proc "$root/proc"; mount --rbind /dev "$root/dev"
mount --bind "$shared" "$root$shared"
exec env -i "$0" "$root" "$@"
"""


class Root:
    def __init__(self, path):
        self.path = path
        path.mkdir(exist_ok=True)

    def write(self, name, text):
        file = self.path / name.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.write_text(text)

    def prefix(self, shared):
        """Returns the words that run a command inside, with /proc, /dev and no environment."""
        return ["unshare", "--mount", "sh", "-ec", ENTER, CHROOT, str(self.path), str(shared)]
