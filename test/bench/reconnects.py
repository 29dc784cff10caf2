#!/usr/bin/env python3
"""All cars connect at once, with TLS and client certificates, to narud and to mosquitto.

No car resumes a TLS session. All certificates have P-256 keys, and the cars share one. The broker
has one processor, and the cars have the other. Meanwhile a connected client publishes at QoS 1
every 10 ms. Its latency counts from the time when a message was due. Prints a Markdown table with
the medians. Nothing else should run.
"""
import argparse
import contextlib
import os
import select
import socket
import statistics
import subprocess
import tempfile
import time
from subprocess import PIPE

import brokers
from narud_server import cpu_seconds_of, narud_binary
from raw_mqtt import V311, Client
from scenarios import Row

# The cars wait for their one processor, so they answer much later than real ones would.
LISTENER = Row("reconnects", {}, (), narud_lines=("connect_timeout 30s",), tls=True,
               client_certificates=True)
LOAD = brokers.BIN / "naru_reconnect_load"
PUBLISH_SECONDS = 0.01
STORM_SECONDS_MAX = 240


def publish_until(client, is_done):
    """Returns the milliseconds until each PUBACK."""
    latencies, due = [], time.monotonic()
    while not is_done():
        assert len(latencies) * PUBLISH_SECONDS < STORM_SECONDS_MAX, "the cars do not get back"
        time.sleep(max(0, due - time.monotonic()))
        client.publish("probe", b"x", 1)
        latencies.append((time.monotonic() - due) * 1000)
        due += PUBLISH_SECONDS
    return latencies


def connect_probe(port, context):
    stream = socket.create_connection(("127.0.0.1", port))
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    probe = Client(port, V311, stream=context.wrap_socket(stream, server_hostname="localhost"))
    probe.connect("probe", keep_alive=0)
    return contextlib.closing(probe)


def measure(broker, all_brokers, certificate, cars):
    """Returns the figures of the table's columns."""
    with all_brokers.running(broker, LISTENER) as (port, process, _):
        brokers.wait_for_port(port, process)
        command = ["taskset", "-c", "1", LOAD, str(cars), str(port), *certificate]
        with connect_probe(port, all_brokers.authority.context(certificate)) as probe, \
                subprocess.Popen(command, stdin=PIPE, stdout=PIPE, text=True) as load, \
                contextlib.ExitStack() as stack:
            stack.callback(load.kill)
            assert load.stdout.readline() == "ready\n"
            begun, cpu = time.monotonic(), cpu_seconds_of(process.pid)
            print(file=load.stdin, flush=True)
            latencies = publish_until(probe, lambda: select.select([load.stdout], [], [], 0)[0])
            return (time.monotonic() - begun, int(load.stdout.readline()),
                    (cpu_seconds_of(process.pid) - cpu) * 1e6 / cars,
                    statistics.median(latencies), statistics.quantiles(latencies, n=100)[98])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cars", type=int, default=18_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", nargs="+", default=["narud", "mosquitto"], metavar="BROKER")
    options = parser.parse_args()
    brokers.raise_open_files(options.cars)
    os.environ["OPENSSL_CONF"] = os.devnull
    rounds = {broker: [] for broker in options.only}
    with tempfile.TemporaryDirectory() as directory:
        all_brokers = brokers.Brokers(directory, narud_binary())
        all_brokers.certificate()
        certificate = all_brokers.authority.issue("car", "car")
        for broker in options.only * options.rounds:
            rounds[broker].append(measure(broker, all_brokers, certificate, options.cars))
    print("| Broker | Last car, s | Retries | CPU for a car, us | PUBACK p50, ms | p99, ms |")
    print("|---" * 6 + "|")
    for broker, figures in rounds.items():
        medians = (f"{statistics.median(column):,.1f}" for column in zip(*figures, strict=True))
        print(f"| {broker} | {' | '.join(medians)} |")


if __name__ == "__main__":
    main()
