#!/usr/bin/env python3
"""How long unlocking a sleeping car takes, and what a parked car's agent costs on its SIM.

The example wake.py sends to a stand-in for an SMS service, which wakes the packaged agent at once:
it starts an agent that is off, and sends SIGUSR1 to one whose connection is half-open. The time
runs from the request to the state `succeeded`, and so lacks the delivery of a real SMS.

For the bytes, the agent's clock runs 100 times as fast, for two of its hours on a TLS link. Both
directions count, with 52 bytes of IP and TCP headers for each segment.
"""

import contextlib
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from bridge_bytes import link_bytes
from certificates import Authority
from device_agent import Agent, unpack_agent
from http_api import create_token
from mobile_link import MobileLink
from narud_server import ROOT, Server, wait_until
from scripted_http import Response, ScriptedServer

ROUNDS = 5
SPEED, PARKED_SECONDS, MONTH_SECONDS = 100, 7_200, 30 * 86_400


def connect(agent, port, settings):
    agent.start(port, **settings)
    wait_until(lambda: "INFO connected" in agent.log(), 30, "the connection")


def seconds_to_unlock(broker, agent, settings, is_half_open):
    device = settings["device"]
    broker.api("PATCH", f"/v1/devices/{device}/tags", {"tags": {"phone": device}})
    with contextlib.closing(MobileLink(broker.port)) as link:
        connect(agent, link.port, settings)
        if is_half_open:
            stalled = link.downlink, link.uplink
            link.downlink, link.uplink = threading.Event(), threading.Event()  # For later links.
            for direction in link.downlink, link.uplink:
                direction.set()
            for direction in stalled:
                direction.clear()
        else:
            agent.kill()
            wait_until(lambda: broker.is_disconnected(device))
        begin = time.monotonic()
        _, command = broker.api("POST", f"/v1/devices/{device}/commands?wait=30", {"name": "note"})
        assert command["state"] == "succeeded", command
        return time.monotonic() - begin


def measure_unlocking(broker, agent, tls):
    def wake(request):
        if agent.process.poll() is None:
            agent.process.send_signal(signal.SIGUSR1)
        else:
            agent.start(broker.port, device=request.json()["to"], **tls)
        return Response()

    variables = {"NARU_URLS": f"http://127.0.0.1:{broker.listeners[-1][1]}", "SMS_FROM": "+100",
                 "NARU_TOKEN": create_token(broker, "commander"), "SMS_TOKEN": "secret"}
    with contextlib.ExitStack() as stack:
        variables["SMS_URL"] = stack.enter_context(contextlib.closing(ScriptedServer(wake))).url
        words = [sys.executable, "-B", ROOT / "deploy/examples/clients/wake.py"]
        program = subprocess.Popen(words, env=os.environ | variables, stdout=subprocess.DEVNULL)
        stack.callback(stack.enter_context(program).kill)
        for kind in "offline", "half-open":
            times = [seconds_to_unlock(broker, agent, {"device": f"{kind}{number}", **tls},
                                       kind == "half-open") for number in range(ROUNDS)]
            print(f"{kind}: median {statistics.median(times):.1f} s, longest {max(times):.1f} s")


def measure_parking(broker, agent, tls):
    agent.prefix = ["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1",
                    f"FAKETIME=+0 x{SPEED}"]
    for name, more in ("defaults", {}), ("Keep Alive 30 s", {"keep_alive_seconds": 30}):
        connect(agent, broker.port, {"device": "parked", **tls, **more})
        before, begin = link_bytes(broker.port), time.monotonic()
        time.sleep(PARKED_SECONDS / SPEED)
        spent, seconds = link_bytes(broker.port) - before, (time.monotonic() - begin) * SPEED
        assert agent.log().count("INFO connected") == 1, agent.log()
        print(f"parked, {name}: {spent * MONTH_SECONDS / seconds / 1e6:.1f} MB in 30 days")


def main():
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        authority = Authority(directory)
        certificate, key = authority.issue("broker", "localhost", alternative="DNS:localhost")
        broker = Server(f"listener auto 127.0.0.1\ncertfile {certificate}\nkeyfile {key}\n"
                        "listener auto 127.0.0.1\nprotocol http_api")
        stack.enter_context(contextlib.closing(broker)).start()
        agent = stack.enter_context(contextlib.closing(Agent(unpack_agent(directory), directory)))
        tls = {"ca_file": str(authority.crt)}
        measure_unlocking(broker, agent, tls)
        measure_parking(broker, agent, tls)


if __name__ == "__main__":
    main()
