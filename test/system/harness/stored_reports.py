"""Numbered reports that do not compress, for the tests of the store."""

import contextlib
import json
import random

from raw_mqtt import V5, Client, Kind

WINDOW = 100


def send_reports(node, numbers, size=200, cars=1, topic="vehicles/car{}/telemetry"):
    """Returns the numbers of the acknowledged reports."""
    numbers, stored = list(numbers), []
    with contextlib.closing(Client(node.port, V5)) as client:
        client.connect("reporter")
        for start in range(0, len(numbers), WINDOW):
            sent = {}
            for number in numbers[start : start + WINDOW]:
                noise = random.Random(number).randbytes(size // 2).hex()
                payload = json.dumps({"n": number, "noise": noise})
                sent[number] = client.publish_unanswered(topic.format(number % cars), payload)
            stored += [n for n in sent if client.await_ack(Kind.PUBACK, sent[n]).code < 0x80]
    return stored


def stored_numbers(node, stream="telemetry"):
    return sorted(json.loads(each["payload"])["n"] for each in node.records(stream))


def store_bytes(node, pattern="*"):
    """Returns the allocated space, which includes what RocksDB has reserved."""
    total = 0
    for path in (node.data / "store").glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def is_of_streams(path):
    """A table's properties end with the name of its column family."""
    return path.suffix == ".blob" or b"namestream" in path.read_bytes()
