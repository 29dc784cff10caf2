"""The command line: `naru-agent run` is the service, and `naru-agent send` gives it readings."""

import argparse
import logging
import sqlite3
import sys
from pathlib import Path

from .commands import Commands
from .firmware import Updater
from .firmware_requests import Requests
from .link import stay_connected
from .readings import send_readings, serve_readings
from .settings import Settings, read_settings
from .store import Store


def run(settings: Settings) -> None:
    logging.basicConfig(level=logging.INFO, format="%(levelname)s %(message)s")
    store = Store(Path(settings.store), settings.readings_bytes)
    commands = Commands(settings, store)
    serve_readings(settings, store)
    requests = Requests()
    if settings.firmware_install:
        Updater(settings, store, requests).start()
    stay_connected(settings, store, commands, requests)


def main() -> int:
    parser = argparse.ArgumentParser(prog="naru-agent")
    actions = parser.add_subparsers(dest="action", required=True)
    service = actions.add_parser("run", help="Run commands and send readings until stopped")
    service.add_argument("--config", type=Path, default="/etc/naru-agent/agent.toml")
    sender = actions.add_parser("send", help="Queue each JSON line of standard input as a reading")
    sender.add_argument("--socket", default=Settings.socket)
    options = parser.parse_args()
    try:
        if options.action == "send":
            return 0 if send_readings(options.socket, sys.stdin.buffer) else 1
        run(read_settings(options.config))
    except (OSError, ValueError, sqlite3.Error) as error:
        print(f"naru-agent: {error}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
