#!/usr/bin/env python3
"""replication.py [--small] [--only PART,PART]: what replication costs, and how fast it fails over.

Prints a Markdown table. Three nodes run on loopback and share the machine's processors and disk.
Nothing else should run. --small only shows that each part works. The part `nats` needs
nats-server 2.15 or later on the PATH.
"""
import argparse
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

from cluster_actions import lane_of, number_of
from narud_server import DEFAULT_SECTIONS, Server, naru_binary, wait_until
from nats_cluster import three_nats_nodes
from node_usage import written_bytes
from raw_mqtt import V5, V311, Client, Kind, connect_packet, keep, subscribe_packet
from replicated_cluster import ReplicatedCluster, await_settled, wipe

STREAM = "stream bench\n\nrule bench\nfrom bench/#\nto bench\nkey ${topic}\n"


def row(what, figure, target):
    print(f"| {what} | {figure} | {target} |", flush=True)


@contextlib.contextmanager
def three_nodes(sections=DEFAULT_SECTIONS):
    with contextlib.closing(ReplicatedCluster(sections=sections)) as cluster:
        await_settled(cluster.start().nodes)
        yield cluster.nodes


def bench(node, *words):
    command = [naru_binary(), "--json", "bench", *map(str, words), "-p", str(node.port)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"the bench failed: {done.stdout}{done.stderr}")
    return json.loads(done.stdout)


def sleep(node, topics, version=V5):
    """Leaves an offline session for each {client id: topic}, 500 at a time."""
    sessions = list(topics.items())
    for first in range(0, len(sessions), 500):
        clients = []
        for name, topic in sessions[first:first + 500]:
            clients.append(Client(node.port, version))
            clients[-1].send(connect_packet(name, version, **keep(version)) +
                             subscribe_packet(1, [(topic, 1)], version))
        for client in clients:
            assert [client.receive(60).kind for _ in range(2)] == [Kind.CONNACK, Kind.SUBACK]
            client.close()


def publish_all(node, topics):
    """Keeps up to 100 publishes in flight."""
    with contextlib.closing(Client(node.port, V5)) as client:
        client.connect("")
        for first in range(0, len(topics), 100):
            some = topics[first:first + 100]
            for topic in some:
                client.publish_unanswered(topic, bytes(200))
            assert all(client.receive(60).code < 0x80 for _ in some)


def publish_to_100_topics(node, count, size):
    """Each topic has a publisher of its own. The payloads are random text."""
    def publish(number):
        lines = b"".join(base64.b64encode(os.urandom(size * 3 // 4)) + b"\n"
                         for _ in range(count // 100))
        subprocess.run([naru_binary(), "pub", "-p", str(node.port), "-t", f"bench/{number}", "-l",
                        "-V", "3.1.1", "-i", f"publisher{number}"], input=lines, check=True)

    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        list(pool.map(publish, range(100)))


def cpu_per_message(nodes, count):
    """Returns the microseconds of all nodes together."""
    before = sum(node.cpu_seconds() for node in nodes)
    publish_to_100_topics(nodes[0], count, 200)
    return (sum(node.cpu_seconds() for node in nodes) - before) * 1e6 / count


def measure_cpu(small):
    count = 10_000 if small else 200_000
    for what, sections in ("100 offline sessions", ""), ("a stream", STREAM):
        with contextlib.closing(Server("", sections)) as single, three_nodes(sections) as nodes:
            single.start()
            for node in () if sections else (single, nodes[0]):
                sleep(node, {f"sleeper{number}": f"bench/{number}" for number in range(100)})
            rounds = [(cpu_per_message([single], count), cpu_per_message(nodes, count))
                      for _ in range(3)]
        one, three = map(statistics.median, zip(*rounds, strict=True))
        row(f"CPU per QoS 1 message to {what}, three nodes against one",
            f"{three:.1f} us / {one:.1f} us = {three / one:.1f}", "3.5")


def measure_nats(small):
    if not shutil.which("nats-server"):
        return row("CPU against NATS", "not measured: nats-server is not installed", "0.5")
    count = 2_000 if small else 50_000
    with three_nodes("") as nodes, three_nats_nodes() as nats:
        for node in nodes[0], nats[0]:
            sleep(node, {f"sleeper{number}": f"bench/{number}" for number in range(100)}, V311)
        rounds = [(cpu_per_message(nodes, count), cpu_per_message(nats, count)) for _ in range(3)]
        wait_until(lambda: all(node.stored_messages() == 3 * count for node in nats), 60,
                   "every message on every NATS server")
    own, other = map(statistics.median, zip(*rounds, strict=True))
    return row("CPU per QoS 1 message to 100 offline sessions, three nodes against three of NATS",
               f"{own:.1f} us / {other:.1f} us = {own / other:.2f}", "0.5")


def seconds_until_served(node, names, begun):
    """Until each of these sessions has been resumed through this node."""
    def resume(name):
        with contextlib.closing(Client(node.port, V5)) as client, \
                contextlib.suppress(AssertionError):
            client.connect(name, **keep(V5))
            return client.connack.session_present
        return False

    for name in names:
        wait_until(lambda name=name: resume(name), 60, "the session")
    return time.monotonic() - begun


def measure_failover(small):
    sessions = 2_000 if small else 100_000
    with three_nodes() as nodes:
        names = [f"car{number}" for number in range(sessions)]
        sleep(nodes[0], {name: f"all/{number % 250}" for number, name in enumerate(names)})
        publish_all(nodes[0], [f"all/{number}" for number in range(250)] * 10)
        lost, survivor = nodes[:2]
        faults = (("kill -9", lost.kill9, lost.start, "1.5 s"),
                  ("a freeze", lambda: lost.send_signal(signal.SIGSTOP),
                   lambda: lost.send_signal(signal.SIGCONT), "3 s"))
        for what, fail, repair, target in faults:
            times = []
            for _ in range(3):
                await_settled(nodes)
                leaders = [each["node"] for each in survivor.get("/v1/lanes")["lanes"]]
                number = number_of(lost)
                probes = {lane_of(name): name for name in names[:5_000]
                          if leaders[lane_of(name)] == number}
                begun = time.monotonic()
                fail()
                times.append(seconds_until_served(survivor, probes.values(), begun))
                repair()
            row(f"{what} until every lane resumes sessions, with {sessions:,} sessions and "
                f"{sessions * 10:,} queued messages",
                f"{statistics.median(times):.1f} s (at most {max(times):.1f} s)", target)


def measure_refill(small):
    megabytes = 20 if small else 1_000

    def p99(node, seconds):
        result = bench(node, "pairs", "--publishers", 20, "--rate", 1000, "--open-loop",
                       "--duration", f"{seconds}s", "--prefix", "bench/load")
        return result["ack_us_p99"] / 1000

    with three_nodes(STREAM) as nodes:
        publish_to_100_topics(nodes[0], megabytes * 100, 10_000)
        time.sleep(1 if small else 30)  # Compaction of that data would raise the baseline.
        quiet = p99(nodes[0], 10)
        wipe(nodes[2])
        begun = time.monotonic()
        nodes[2].start()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            loaded = pool.submit(p99, nodes[0], 10)
            await_settled(nodes)
            seconds = time.monotonic() - begun
        row(f"Publishers' p99 in the first 10 s of a refill of {megabytes:,} MB, against before",
            f"{loaded.result():.0f} ms / {quiet:.0f} ms; the refill took {seconds:.0f} s",
            "2 times")


def measure_idle(small):
    def written(node):
        lines = pathlib.Path(f"/proc/{node.process.pid}/io").read_text().splitlines()
        return int(dict(line.split(": ") for line in lines)["write_bytes"])

    seconds = 3 if small else 30
    with three_nodes() as nodes:
        time.sleep(5)
        before = [(node.cpu_seconds(), written(node)) for node in nodes]
        time.sleep(seconds)
        cpu = max(node.cpu_seconds() - old[0] for node, old in zip(nodes, before, strict=True))
        disk = max(written(node) - old[1] for node, old in zip(nodes, before, strict=True))
    row(f"An idle node, over {seconds} s", f"{100 * cpu / seconds:.1f} % of a core, {disk:,} bytes "
        "written", "2 %, none")


def measure_broadcast(small):
    size = 20_000 if small else 1_000_000
    names = {lane_of(name): name for name in map("sleeper{}".format, range(5_000))}
    with three_nodes("") as nodes, contextlib.closing(Client(nodes[0].port, V5)) as client:
        sleep(nodes[0], dict.fromkeys(names.values(), "all"))
        client.connect("")
        time.sleep(2)
        before = written_bytes(nodes)
        client.publish_unanswered("all", os.urandom(size))
        assert client.receive(60).code == 0
        time.sleep(1 if small else 10)  # Rows can be written after the PUBACK.
        disk = written_bytes(nodes) - before
    row(f"Disk bytes per node for a broadcast to sessions in {len(names)} lanes, over its size",
        f"{disk:,.0f} / {size:,} = {disk / size:.1f}", "4")


def run_parts(description, parts):
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--small", action="store_true")
    parser.add_argument("--only", default=",".join(parts), metavar="PART,PART")
    options = parser.parse_args()
    wanted = options.only.split(",")
    if unknown := set(wanted) - set(parts):
        parser.error(f"there is no part {', '.join(sorted(unknown))}")
    print("| What | Measured | Target |\n|---|---|---|")
    for name in wanted:
        parts[name](options.small)


if __name__ == "__main__":
    run_parts(__doc__, {"cpu": measure_cpu, "nats": measure_nats, "failover": measure_failover,
                        "refill": measure_refill, "idle": measure_idle,
                        "broadcast": measure_broadcast})
