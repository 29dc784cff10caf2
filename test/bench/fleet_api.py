#!/usr/bin/env python3
"""fleet_api.py [--small] [--only PART,PART]: the speed of the fleet's API and the cost of presence.

Prints a Markdown table. The nodes run on loopback and share the machine's processors and disk with
the load. Nothing else should run. --small only shows that each part works.
"""
import contextlib
import itertools
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from aging import page_file_bytes
from command_devices import UNLOCK, reply, take_commands
from fleet_load import ask, connect_cars, raise_file_limit
from http_api import client_of, with_api
from narud_server import DEFAULT_SECTIONS, Server, naru_binary, wait_until
from raw_mqtt import V5, Client, Kind, connect_packet, keep
from replicated_cluster import ReplicatedCluster, await_settled
from replication import row, run_parts, sleep

SETTINGS = with_api("max_api_request_rate 0")
SECTIONS = (DEFAULT_SECTIONS +
            "\nrule last-state\nfrom vehicles/+/telemetry\nto $state\nkey ${topic[1]}\n")


@contextlib.contextmanager
def three_api_nodes():
    with contextlib.closing(ReplicatedCluster(3, SETTINGS, SECTIONS)) as cluster:
        await_settled(cluster.start().nodes)
        yield cluster.nodes


def milliseconds_of(action, *arguments):
    begun = time.monotonic()
    action(*arguments)
    return (time.monotonic() - begun) * 1000


def measure_fleet(small):
    count = 2_000 if small else 100_000
    with three_api_nodes() as nodes:
        sleep(nodes[0], {f"car{n}": f"vehicles/car{n}/commands/+" for n in range(count)})
        api = client_of(nodes[1], "commander")
        time.sleep(1 if small else 10)

        def read_page(query):
            assert len(api.get(f"/v1/devices?{query}").expect()["devices"]) == 100

        for query in "sort=id", "sort=last_seen":
            times = [milliseconds_of(read_page, query) for _ in range(21)]
            row(f"A page of 100 of {count:,} devices, {query}",
                f"{statistics.median(times):.0f} ms (at most {max(times):.0f} ms)", "50 ms")

        def is_queued():
            time.sleep(0.5)  # Each request counts all commands.
            return api.get("/v1/campaigns/all").expect()["totals"]["queued"] == count

        begun = time.monotonic()
        api.post("/v1/campaigns", {"id": "all", "match": "car*", "command": UNLOCK}).expect(201)
        wait_until(is_queued, 500, "a command for every device")
        row(f"A campaign to {count:,} offline devices is queued",
            f"{time.monotonic() - begun:.1f} s", "30 s")


@contextlib.contextmanager
def telemetry(node, rate):
    fleet = subprocess.Popen([naru_binary(), "fleet", "-p", str(node.port), "--vehicles", "1000",
                              "--rate", str(rate / 1000)], stdout=subprocess.DEVNULL)
    try:
        time.sleep(5)
        yield
        assert fleet.poll() is None, "the fleet has ended"
    finally:
        fleet.terminate()
        fleet.wait()


def time_until_puback(api, connection, car):
    def command():
        api.send(connection, "POST", f"/v1/devices/{car.client_id}/commands", UNLOCK)
        car.take()

    milliseconds = milliseconds_of(command)
    api.receive(connection).expect(201)
    return milliseconds


def time_until_succeeded(api, connection, car):
    def round_trip():
        api.send(connection, "POST", f"/v1/devices/{car.client_id}/commands?wait=30", UNLOCK)
        reply(car, car.take(), "succeeded")
        assert api.receive(connection).expect(201)["state"] == "succeeded"

    return milliseconds_of(round_trip)


@contextlib.contextmanager
def command_timer(nodes, step=time_until_puback):
    """Yields a function that runs the step with the next car, and returns its milliseconds."""
    api = client_of(nodes[0], "commander")
    with contextlib.ExitStack() as stack:
        connection = stack.enter_context(contextlib.closing(api.connection()))
        cars = [stack.enter_context(contextlib.closing(Client(nodes[n % len(nodes)].port, V5)))
                for n in range(30)]
        for number, car in enumerate(cars):
            car.client_id = f"probe{number}"
            car.connect(car.client_id, keep_alive=0, **keep(V5))  # The cars send no PINGREQ.
            take_commands(car)
        turns = itertools.cycle(cars)
        yield lambda: step(api, connection, next(turns))


def command_latencies(nodes, count, step=time_until_puback):
    with command_timer(nodes, step) as time_command:
        times = []
        for _ in range(count):
            times.append(time_command())
            time.sleep(0.005)
        return times


def measure_latency(small):
    count, rate = (100, 100) if small else (900, 1_200)  # About one core for the nodes.
    with three_api_nodes() as nodes, telemetry(nodes[2], rate):
        begun, before = time.monotonic(), sum(node.cpu_seconds() for node in nodes)
        times = command_latencies(nodes, count)
        load = (sum(node.cpu_seconds() for node in nodes) - before) / (time.monotonic() - begun)
    row(f"Request to PUBACK, beside {rate:,} messages a second; the nodes use {load:.0%} of a core",
        f"p99 {statistics.quantiles(times, n=100)[98]:.1f} ms, "
        f"median {statistics.median(times):.1f} ms", "p99 20 ms")


def measure_round_trip(small):
    count, cars, rate = (100, 200, 200) if small else (600, 18_000, 2_000)

    def measure(nodes, when):
        times = command_latencies(nodes, count, time_until_succeeded)
        row(f"Request to `succeeded`, {when}", f"median {statistics.median(times):.1f} ms, "
            f"p99 {statistics.quantiles(times, n=100)[98]:.1f} ms", "none")

    raise_file_limit()
    with three_api_nodes() as nodes, connect_cars(nodes, cars) as load:
        ask(load, cars, 0, 12)
        measure(nodes, "idle")
        ask(load, "start", rate, 12)
        time.sleep(2)
        measure(nodes, f"while {cars:,} cars send {rate:,} reports a second")
        ask(load, "stop")


def reconnect_all(node, count, options):
    """Connects and closes 500 clients at a time. Returns the node's CPU microseconds for each."""
    before = node.cpu_seconds()
    for first in range(0, count, 500):
        clients = [Client(node.port, V5) for _ in range(500)]
        for number, client in enumerate(clients, first):
            client.send(connect_packet(f"car{number}", V5, **options))
        for client in clients:
            assert client.receive(60).kind == Kind.CONNACK
        for client in clients:
            client.close()
    time.sleep(0.5)
    return (node.cpu_seconds() - before) * 1e6 / count


def measure_storm(small):
    count = 2_000 if small else 20_000
    for sessions, options in ("persistent", keep(V5)), ("clean", {}):
        with contextlib.closing(Server("max_devices 0", "")) as off, \
                contextlib.closing(Server("", "")) as on:
            nodes = on.start(), off.start()
            rounds = [[reconnect_all(node, count, options) for node in nodes] for _ in range(4)]
        with_presence, without = map(statistics.median, zip(*rounds[1:], strict=True))
        row(f"CPU per reconnect of {count:,} {sessions} sessions on one node, with presence",
            f"{with_presence:.0f} us / {without:.0f} us = {with_presence / without:.2f}", "1.2")


def measure_pi(small):
    count = 4_000 if small else 20_000
    with contextlib.closing(Server("profile pi", SECTIONS)) as node:
        node.start()
        reconnect_all(node, count, {})
        with telemetry(node, 1_000):
            time.sleep(1 if small else 30)
        row(f"Peak memory of profile pi after {count:,} client ids, with the state of 1,000 cars",
            f"{node.memory_kib('VmHWM') / 1024:.0f} MiB", "64 MiB")


def measure_finished(small):
    cars, campaigns = [f"car{n}" for n in range(2_000 if small else 20_000)], 40
    body = {"devices": cars, "command": {**UNLOCK, "expires_s": 1}}
    with contextlib.closing(Server(with_api("memory_limit 1G"), SECTIONS)) as node:
        api = client_of(node.start(), "commander")
        for number in range(1, campaigns + 1):
            api.post("/v1/campaigns", body).expect(201)
            ended = number * len(cars)
            wait_until(lambda n=ended: node.status()["commands"]["ended"] == n, 120, "the end")
            if number in (1, campaigns // 2, campaigns):
                row(f"Memory, and the file of pages, with {ended:,} finished commands",
                    f"{node.memory_kib('RssAnon') / 1024:.0f} MiB, "
                    f"{page_file_bytes(node) >> 20} MiB", "none")
        node.terminate()
        row("Start with them", f"{milliseconds_of(node.start) / 1000:.1f} s", "none")


if __name__ == "__main__":
    run_parts(__doc__, {"fleet": measure_fleet, "latency": measure_latency,
                        "round-trip": measure_round_trip, "storm": measure_storm, "pi": measure_pi,
                        "finished": measure_finished})
