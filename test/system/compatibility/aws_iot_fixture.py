"""Writes the fixture with shadows and an access key. Run it as replicated_fixture.py is run."""

import contextlib
import json
import pathlib
import socket

from aws_fleet import create_access_key
from http_api import with_api
from narud_server import Server
from store_fixture import call, pack

ARCHIVE = pathlib.Path(__file__).resolve().parent / "formats" / "aws_iot.tar.xz"
SETTINGS = with_api("aws_iot true")


def write():
    assert socket.gethostname() == "fixture", "RocksDB stores the host name"
    with contextlib.closing(Server(f"max_format_version 2\n{SETTINGS}")) as server:
        key = create_access_key(server.start(), "backend", "viewer")
        for query in ("", "?shadow=kept", "?shadow=deleted"):
            call(server, "POST", f"/v1/devices/car/shadow{query}", {"state": {"desired": {"a": 1}}})
        call(server, "DELETE", "/v1/devices/car/shadow?shadow=deleted")
        server.kill9()
        (server.data / "key.json").write_text(json.dumps(key))
        pack({"": server.data}, ARCHIVE)


if __name__ == "__main__":
    write()
