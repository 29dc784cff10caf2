"""Streams as server-sent events, each record once; and how much a stream may hold."""
import json
import signal
import socket
import subprocess
import threading

import pytest

import bounds
from narud_server import ROOT, naru_binary, wait_until

SCRIPT = ROOT / "test" / "system" / "interop" / "mqttjs" / "events.js"
PATH = "/v1/streams/telemetry/records"

CLUSTER_SECTIONS = """
stream telemetry
rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}
"""


class Reader:
    """A program that prints what it reads, line by line."""

    def __init__(self, *command):
        self.lines = []
        self.process = subprocess.Popen(command, text=True, stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.thread = threading.Thread(target=self.read)
        self.thread.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def close(self):
        self.process.kill()
        self.process.wait()
        self.thread.join()
        self.process.stdout.close()
        self.process.stderr.close()


@pytest.fixture
def reader():
    readers = []

    def start(*command):
        readers.append(Reader(*map(str, command)))
        return readers[-1]
    yield start
    for each in readers:
        each.close()


def curl(broker, *more):
    return ["curl", "-sN", "--unix-socket", broker.api_socket, "-H", "Accept: text/event-stream",
            *more]


def send(client, numbers):
    for number in numbers:
        client.publish("vehicles/car1/telemetry", str(number), 1)


def payloads(lines):
    return [json.loads(line)["payload"] for line in lines]


def test_an_event_source_sees_each_record_once(own_broker, join, reader):
    """Also over a restart of the broker: it comes back with the id of what it saw last."""
    send(join(own_broker), range(150))
    source = reader("node", SCRIPT, ROOT / "build" / "mqttjs", own_broker.api_socket, PATH)
    wait_until(lambda: len(source.lines) == 150, 20, "what was there")
    for turn in 1, 2:
        own_broker.crash_and_restart()
        send(join(own_broker), range(turn * 150, turn * 150 + 150))
    wait_until(lambda: len(source.lines) >= 450, 30, "what came later")
    assert payloads(source.lines) == [str(number) for number in range(450)]


def test_an_event_source_that_is_cut_off_before_its_first_record_misses_none(own_broker, join,
                                                                             reader):
    """The reader is stopped during the restart, so the records are older than its reconnect."""
    send(join(own_broker), range(3))
    source = reader("node", SCRIPT, ROOT / "build" / "mqttjs", own_broker.api_socket,
                    f"{PATH}?from=latest", "started")
    wait_until(lambda: source.lines == ["started"], 20, "the start of the events")
    source.process.send_signal(signal.SIGSTOP)
    own_broker.crash_and_restart()
    send(join(own_broker), range(3, 6))
    source.process.send_signal(signal.SIGCONT)
    wait_until(lambda: len(source.lines) >= 4, 20, "the records of the gap")
    assert payloads(source.lines[1:]) == ["3", "4", "5"]


def test_a_position_precedes_the_first_record(own_broker, join, reader):
    def first_id(*arguments):
        events = reader(*curl(own_broker, *arguments, f"http://naru{PATH}?from=latest"))
        wait_until(lambda: "" in events.lines, what="the first block")
        block = events.lines[:events.lines.index("")]
        assert not [line for line in block if line.startswith("data:")]
        return [line[4:] for line in block if line.startswith("id: ")]

    send(join(own_broker), range(3))
    end = own_broker.get(f"{PATH}?from=latest")["cursor"]
    assert first_id() == [end]
    send(join(own_broker), range(3, 6))
    assert first_id("-H", f"Last-Event-ID: {end}") == [end]


def test_any_id_is_a_place_to_go_on_from(own_broker, join, reader):
    for name in "abc":
        car = join(own_broker)
        for number in range(10):
            car.publish(f"vehicles/{name}/telemetry", str(number), 1)
    events = reader(*curl(own_broker, f"http://naru{PATH}"))
    wait_until(lambda: len([line for line in events.lines if line.startswith("data")]) == 30)
    ids = [line[4:] for line in events.lines if line.startswith("id: ")]
    data = [line[6:] for line in events.lines if line.startswith("data: ")]
    assert len(ids) == 30 and events.lines[0].startswith("retry: ")
    for seen in 1, 7, 29:
        rest = reader(*curl(own_broker, "-H", f"Last-Event-ID: {ids[seen - 1]}",
                            f"http://naru{PATH}?from=latest"))
        wait_until(lambda: len([line for line in rest.lines if line.startswith("data")])
                   >= 30 - seen)
        assert [line[6:] for line in rest.lines if line.startswith("data: ")] == data[seen:]


def test_an_idle_stream_says_so(own_broker, reader):
    events = reader(*curl(own_broker, f"http://naru{PATH}?from=latest"))
    wait_until(lambda: ": nothing new" in events.lines, 30, "a heartbeat")


@pytest.mark.parametrize("path, header, status", [
    (f"{PATH}?consumer=etl", "", 400), ("/v1/streams/nowhere/records", "", 404),
    (PATH, "rubbish", 400)])
def test_what_cannot_be_followed_is_refused(own_broker, path, header, status):
    done = subprocess.run(curl(own_broker, "-H", f"Last-Event-ID: {header}", "-w", "%{http_code}",
                               f"http://naru{path}"), text=True, stdout=subprocess.PIPE,
                          check=True, timeout=20)
    assert done.stdout.endswith(str(status)) and "error" in done.stdout


@pytest.mark.measures
@pytest.mark.unsanitized
def test_who_does_not_read_costs_a_page_and_keeps_nobody(own_broker, join):
    car = join(own_broker, client_id="car1")
    for _ in range(40):
        for _ in range(20):
            car.publish_unanswered("vehicles/car1/telemetry", b"x" * 50_000, 1)
        for _ in range(20):
            car.receive()
    before = own_broker.memory_kib()
    idle = []
    for _ in range(8):
        idle.append(socket.socket(socket.AF_UNIX))
        idle[-1].connect(own_broker.api_socket)
        idle[-1].sendall(f"GET {PATH}?limit=10000 HTTP/1.1\r\nHost: naru\r\n"
                         "Accept: text/event-stream\r\n\r\n".encode())
        assert idle[-1].recv(100).startswith(b"HTTP/1.1 200 ")
    for _ in range(50):
        own_broker.status()
    bounds.below(own_broker.memory_kib() - before, 8 * 12 * 1024, "growth in KiB")
    assert car.publish("vehicles/car1/telemetry", b"more", 1).code < 0x80
    for each in idle:
        each.close()


def test_any_node_of_a_cluster_tells_all_events(cluster, join, reader):
    events = reader(*curl(cluster.nodes[2], f"http://naru{PATH}"))
    cars = [join(node) for node in cluster.nodes]
    for number in range(30):
        cars[number % 3].publish(f"vehicles/{number}/telemetry", str(number), 1)
    wait_until(lambda: len([line for line in events.lines if line.startswith("data")]) >= 30, 20)
    seen = payloads([line[6:] for line in events.lines if line.startswith("data: ")])
    assert sorted(seen, key=int) == [str(number) for number in range(30)]


# ------------------------------------------------------------------- retention by bytes

def test_a_stream_holds_no_more_than_it_may(start_broker, join):
    """The oldest goes first, whoever writes on; also what was there before a restart."""
    broker = start_broker("", "stream s\nretention_bytes 2M\nrule r\nfrom s/+\nto s\n"
                          "key ${topic[1]}\n")

    def size():
        return {s["name"]: s for s in broker.get("/v1/streams")["streams"]}["s"]["bytes"]

    def fill(first):
        car = join(broker)
        for number in range(first, first + 4000):
            car.publish_unanswered(f"s/{number % 50}", json.dumps({"n": number}) + " " * 1000, 1)
            if number % 100 == 99:
                for _ in range(100):
                    car.receive()

    fill(0)
    wait_until(lambda: size() <= 2 << 20, 20, "2 MiB at most")
    assert size() > 1 << 20
    broker.restart()
    fill(4000)
    wait_until(lambda: size() <= 2 << 20, 20, "2 MiB at most")
    numbers = sorted(json.loads(r["payload"])["n"] for r in broker.records("s"))
    assert len(numbers) > 1000 and numbers[-1] == 7999
    # What is left is the newest of each key, and of about the same age.
    assert numbers[0] > 4000
    listed = subprocess.run([naru_binary(), "--socket", broker.api_socket, "stream", "list"],
                            text=True, check=True, stdout=subprocess.PIPE).stdout
    assert "\t2d, 2M\n" in listed


@pytest.mark.parametrize("sizes, limit", [([20] * 1000 + [100_000], 1 << 20),
                                          ([20] + [1000] * 1000 + [20], 200_000)],
                         ids=["below the limit", "above the limit"])
def test_a_restart_trims_by_exact_sizes(start_broker, join, sizes, limit):
    """A start sees only the first and the last record, which are unlike the others."""
    rule = "rule r\nfrom s/+\nto s\nkey ${topic[1]}\n"
    broker = start_broker("", "stream s\n" + rule)
    car = join(broker)
    for size in sizes:
        car.publish_unanswered("s/car", "x" * size, 1)
    for _ in sizes:
        car.receive()

    def stored():
        return {each["name"]: each for each in broker.get("/v1/streams")["streams"]}["s"]

    exact = stored()["bytes"]
    broker.sections = f"stream s\nretention_bytes {limit}\n" + rule
    broker.restart()
    if exact <= limit:
        wait_until(lambda: stored()["bytes"] == exact, 20, "the exact size")
        assert len(broker.records("s")) == len(sizes)
    else:
        wait_until(lambda: stored()["records"] < len(sizes) and stored()["bytes"] <= limit, 20,
                   "the trim")
        assert 0.88 <= len(broker.records("s")) * exact / len(sizes) / limit <= 1.02
