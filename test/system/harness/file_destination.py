"""A directory as the destination of a sink; see sink_destinations.py."""

import contextlib
import gzip
import json
import os
import pathlib
import shutil
import tempfile

import pytest

from narud_server import wait_until
from sink_destinations import STREAM, keys_and_numbers, sections
from small_disk import SmallDisk


class Directory:
    """The sink reaches `data` through a link, because permissions would not stop root."""

    kind, server_name = "file", None
    is_ordered = False
    is_shared = False  # Set if the nodes of a replicated cluster write here.

    def __init__(self, server, name):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix=name))
        self.data = self.root / "data"
        self.data.mkdir()
        self.point_at(self.data)
        self.hung_at = None

    @property
    def is_exactly_once(self):
        return not self.is_shared

    def point_at(self, path):
        (self.root / "next").symlink_to(path)
        (self.root / "next").replace(self.root / "volume")

    def sections(self, more="", stream=STREAM):
        lines = f"directory {self.root}/volume/out\nrotate_after 1s\ncompression gzip\n{more}"
        return sections(self.kind, lines, stream)

    @contextlib.contextmanager
    def refusing(self):
        (self.root / "file").touch()
        self.point_at(self.root / "file")
        yield
        self.point_at(self.data)

    def sizes(self):
        """Returns the size of each file by its path, or None if one was renamed meanwhile."""
        with contextlib.suppress(FileNotFoundError):
            return {path: path.stat().st_size for path in self.data.rglob("*.ndjson*")}
        return None

    @contextlib.contextmanager
    def hanging(self):
        """A disk sends no response to hold back. The fault follows the next write."""
        self.hung_at = wait_until(self.sizes, 60, "a file")
        yield

    def await_hung_request(self):
        wait_until(lambda: self.sizes() != self.hung_at, 60, "a write")

    def await_finished(self):
        wait_until(lambda: not list(self.data.rglob(".*")), 60, "finished files")

    def download(self, directory):
        self.await_finished()
        shutil.copytree(self.data, directory, dirs_exist_ok=True)

    def arrived(self):
        """REQUIRES: a cluster has stopped. The hidden files that its nodes have left count too."""
        if not self.is_shared:
            self.await_finished()
        texts = [gzip.decompress(path.read_bytes()) for path in self.data.rglob("*.gz")]
        texts += [path.read_bytes().rpartition(b"\n")[0] for path in self.data.rglob("*.part")]
        return keys_and_numbers(json.loads(line) for text in texts for line in text.splitlines())

    def close(self):
        shutil.rmtree(self.root, ignore_errors=True)  # The sink may still write.


class SmallDirectory(Directory):
    """Refuses records because its file system is full."""

    takes_some = True  # If set, one page stays free, so that a write ends in the middle of a line.

    def __init__(self, server, name):
        if os.geteuid() != 0:
            pytest.skip("mounts a file system")
        super().__init__(server, name)
        self.disk = SmallDisk(self)

    @contextlib.contextmanager
    def refusing(self):
        self.await_finished()  # Finishing a file would free space.
        (self.data / "page").write_bytes(b"x")
        self.disk.fill(100)
        if self.takes_some:
            (self.data / "page").unlink()
        yield
        self.disk.empty()

    def close(self):
        self.disk.close()
        super().close()


FILE_DESTINATIONS = {"file": Directory, "file-full-disk": SmallDirectory}
