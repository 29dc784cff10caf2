#!/usr/bin/env python3
"""The bytes that a report of 70 bytes costs on a bridge with TLS, with Naru and with mosquitto.

Both directions count, with 52 bytes of IP and TCP headers for each segment.
"""

import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from certificates import Authority
from mosquitto_server import Mosquitto
from narud_server import Server
from ports import free_port
from raw_mqtt import Client

TOPIC = "vehicles/car1/telemetry"
BROKERS = {
    "naru": lambda lines: Server(f"profile pi\nlistener auto 127.0.0.1\n{lines}", ""),
    "mosquitto": Mosquitto,
}


def link_bytes(port):
    time.sleep(0.5)
    text = subprocess.check_output(["ss", "-tin", f"dport = :{port}"], text=True)
    count = {name: int(value) for name, value in re.findall(r"(\w+):(\d+) ", text)}
    segments = count["segs_out"] + count["segs_in"]
    return count["bytes_sent"] + count["bytes_received"] + 52 * segments


def measure(name, authority, certificate, key):
    port = free_port()
    centre = f"listener {port} 127.0.0.1\ncertfile {certificate}\nkeyfile {key}"
    pi = f"connection c\naddress localhost:{port}\nbridge_cafile {authority.crt}\n"
    pi += f"topic {TOPIC} out 1\ntopic vehicles/car1/commands/+ in 1"
    with contextlib.ExitStack() as stack:
        brokers = [stack.enter_context(contextlib.closing(BROKERS[name](x))) for x in (centre, pi)]
        reader, sensor = (Client(each.start().port) for each in brokers)
        reader.connect("reader")
        sensor.connect("sensor")
        reader.subscribe(TOPIC)
        time.sleep(2)
        for kind, count, pause in ("alone", 30, 0.5), ("burst", 500, 0):
            before = link_bytes(port)
            for _ in range(count):
                sensor.publish_unanswered(TOPIC, b"x" * 70)
                if pause:
                    time.sleep(pause)
            for _ in range(count):
                reader.take()
            print(f"{name:10} {kind}: {(link_bytes(port) - before) / count:.0f} bytes")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        ca = Authority(directory)
        files = ca.issue("server", "localhost", alternative="DNS:localhost")
        for broker in BROKERS:
            measure(broker, ca, *files)
