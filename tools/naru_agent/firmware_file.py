"""Downloads a firmware file with resumption, and verifies it.

The download address is a secret, so no error of this module contains it.
"""

import contextlib
import dataclasses
import hashlib
import http.client
import json
import os
import re
import shutil
import ssl
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from http import HTTPStatus
from pathlib import Path

from .settings import Settings
from .store import REFILL_BYTES

NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._+~-]{0,63}")
SHA256 = re.compile(r"[0-9a-f]{64}")
SUFFIX = ".firmware"
SPARE_BYTES = 4 * REFILL_BYTES  # Stays free, so that the store keeps its reserve and can grow.
PIECE_BYTES = 65536
SILENCE_SECONDS = 60
REDIRECTS = (301, 302, 303, 307, 308)
REDIRECTS_MAX = 5


class TransferError(Exception):
    """The download has stopped early. It can continue with a new address."""


class WrongFileError(Exception):
    """The file's size or hash is not the one in the command."""


@dataclasses.dataclass(frozen=True)
class Firmware:
    name: str
    version: str
    size: int
    sha256: str


def read_firmware(payload: str) -> Firmware | None:
    """Returns None if the payload of a command does not describe a firmware file."""
    match json.loads(payload):
        case {"name": str(name), "version": str(version), "size": int(size), "sha256": str(sha)}:
            if all(map(NAME.fullmatch, (name, version))) and size >= 0 and SHA256.fullmatch(sha):
                return Firmware(name, version, size, sha)
    return None


@contextlib.contextmanager
def network_errors() -> Iterator[None]:
    """Separates the errors of the network, which pass, from those of the disk."""
    try:
        yield
    except OSError as error:
        raise TransferError(str(error)) from None
    except (http.client.HTTPException, ValueError) as error:  # Its text can quote the address.
        raise TransferError(f"invalid address or response ({type(error).__name__})") from None


def check_response(response: http.client.HTTPResponse, offset: int, size: int) -> int:
    """Returns the offset at which the body begins. A server can ignore the Range header."""
    if response.status == HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:
        raise WrongFileError(f"the server's file has fewer than the command's {size} bytes")
    if response.status == HTTPStatus.OK:
        offset = 0
    elif response.status != HTTPStatus.PARTIAL_CONTENT:
        raise TransferError(f"the server responds with status {response.status}")
    elif not response.getheader("Content-Range", "").startswith(f"bytes {offset}-"):
        raise TransferError("the server responds with another range")
    if response.length is not None and (total := offset + response.length) != size:
        raise WrongFileError(f"the server's file has {total} bytes instead of {size}")
    return offset


class Downloads:
    """The directory of firmware files. A method raises OSError only for a fault of the disk.

    A file is named by its hash, so a new command for the same file continues its download.
    """

    def __init__(self, settings: Settings) -> None:
        default = Path(settings.store).parent / "firmware"
        self._directory = Path(settings.firmware_directory or default).absolute()
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.load_default_certs()
        if settings.ca_file:
            self._tls.load_verify_locations(settings.ca_file)

    def path_of(self, firmware: Firmware) -> Path:
        return self._directory / f"{firmware.sha256}{SUFFIX}"

    def prepare(self, firmware: Firmware) -> int:
        """Creates the file if it is missing. Returns its present size."""
        self._directory.mkdir(parents=True, exist_ok=True)
        with self.path_of(firmware).open("ab") as file:
            return file.tell()

    def check_space(self, missing_bytes: int) -> None:
        free, needed = shutil.disk_usage(self._directory).free, missing_bytes + SPARE_BYTES
        if free < needed:
            raise OSError(
                f"not enough disk space in {self._directory}: {needed} bytes are needed,"
                f" and {free} are free"
            )

    def fetch(self, firmware: Firmware, url: str, on_progress: Callable[[int], bool]) -> None:
        """Appends the missing bytes. `on_progress` gets the file's size after each piece, and
        returns False to interrupt the download."""
        with self.path_of(firmware).open("ab") as file, contextlib.ExitStack() as connections:
            with network_errors():
                response = self._request(url, file.tell(), connections)
            size = check_response(response, file.tell(), firmware.size)
            file.truncate(size)
            while size < firmware.size:
                with network_errors():
                    piece = response.read1(min(PIECE_BYTES, firmware.size - size))
                if not piece:
                    raise TransferError("the connection has ended")
                self.check_space(firmware.size - size)
                size += file.write(piece)
                file.flush()
                if size < firmware.size and not on_progress(size):
                    return

    def _request(
        self, url: str, offset: int, connections: contextlib.ExitStack
    ) -> http.client.HTTPResponse:
        for _ in range(REDIRECTS_MAX + 1):
            parts = urllib.parse.urlsplit(url)
            connection: http.client.HTTPConnection
            if parts.scheme == "https":
                connection = http.client.HTTPSConnection(
                    parts.netloc, timeout=SILENCE_SECONDS, context=self._tls
                )
            elif parts.scheme == "http":
                connection = http.client.HTTPConnection(parts.netloc, timeout=SILENCE_SECONDS)
            else:
                raise TransferError("the address begins with neither https:// nor http://")
            connections.callback(connection.close)
            target = f"{parts.path}?{parts.query}" if parts.query else parts.path
            connection.request("GET", target, headers={"Range": f"bytes={offset}-"})
            response = connections.enter_context(connection.getresponse())
            if response.status not in REDIRECTS:
                return response
            url = urllib.parse.urljoin(url, response.getheader("Location", ""))
        raise TransferError("the server redirects too often")

    def verify(self, firmware: Firmware) -> None:
        """Raises WrongFileError unless the file on disk is the command's."""
        with self.path_of(firmware).open("rb") as file:
            os.fsync(file.fileno())  # An installer may read the file after a reboot.
            digest = hashlib.file_digest(file, "sha256").hexdigest()
            if file.tell() != firmware.size:
                raise WrongFileError(f"the file has {file.tell()} bytes instead of {firmware.size}")
        if digest != firmware.sha256:
            raise WrongFileError(f"the file has the SHA-256 {digest} instead of {firmware.sha256}")

    def delete_all_except(self, needed: Iterable[Firmware]) -> None:
        """Leaves the files of other programs in the directory alone."""
        for path in set(self._directory.glob(f"*{SUFFIX}")) - set(map(self.path_of, needed)):
            if SHA256.fullmatch(path.stem):
                path.unlink()
