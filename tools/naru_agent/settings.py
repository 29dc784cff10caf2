"""The agent's configuration file."""

import dataclasses
import os
import re
import tomllib
from pathlib import Path


@dataclasses.dataclass(frozen=True)
class Settings:
    """Each field is a key of the file. deploy/agent/agent.toml explains them."""

    device: str = ""
    brokers: tuple[str, ...] = ("localhost:1883",)
    prefix: str = "vehicles"
    username: str = ""
    password: str = ""
    ca_file: str = ""
    cert_file: str = ""
    key_file: str = ""
    keep_alive_seconds: int = 240
    command_keys: tuple[str, ...] = ()
    commands: str = "/etc/naru-agent/commands"
    command_seconds: int = 60
    firmware_install: str = ""
    firmware_version: str = ""
    firmware_seconds: int = 1800
    firmware_directory: str = ""
    readings_bytes: int = 50_000_000
    store: str = "/var/lib/naru-agent/agent.db"
    socket: str = "/run/naru-agent/readings"

    def topic(self, *levels: str) -> str:
        return "/".join((self.prefix, self.device, *levels))


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    if not host or "/" in host or not port.isdecimal() or not 0 < int(port) < 65536:
        raise ValueError(f"{address!r} in brokers must be HOST:PORT")
    return host.strip("[]"), int(port)


def check_value(key: str, value: object) -> None:
    defaults = dataclasses.asdict(Settings())
    match defaults.get(key):
        case None:
            raise ValueError(f"unknown key {key!r}; the keys are {', '.join(defaults)}")
        case str() if not isinstance(value, str):
            raise ValueError(f"{key} must be a string in quotes")
        case int() if type(value) is not int or value <= 0:
            raise ValueError(f"{key} must be a whole number above 0")
        case tuple() if not isinstance(value, list) or any(type(v) is not str for v in value):
            raise ValueError(f'{key} must be a list of strings, such as ["a", "b"]')


def read_settings(path: Path) -> Settings:
    try:
        values = tomllib.loads(path.read_text("utf-8-sig"))
        for key, value in values.items():
            check_value(key, value)
            values[key] = tuple(value) if isinstance(value, list) else value
        settings = Settings(**values)
        if not re.fullmatch(r"[^/+#]+", settings.device):
            raise ValueError("set device to this device's id, without '/', '+' or '#'")
        if not [split_address(each) for each in settings.brokers]:
            raise ValueError("brokers needs at least one address")
        if settings.keep_alive_seconds > 0xFFFF:
            raise ValueError("keep_alive_seconds can be at most 65535")
        if (settings.cert_file or settings.key_file) and not settings.ca_file:
            raise ValueError("cert_file and key_file need ca_file, which turns TLS on")
        if bool(settings.firmware_install) != bool(settings.firmware_version):
            raise ValueError("firmware updates need both firmware_install and firmware_version")
        for key in "ca_file", "cert_file", "key_file":
            if (file := values.get(key)) and not os.access(file, os.R_OK):
                raise ValueError(f"{key} {file} is missing, or the agent's user cannot read it")
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
    return settings
