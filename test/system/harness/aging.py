"""What an aging broker uses, day by day, and the check that this stays flat."""

import contextlib
import json
import os
import pathlib
import statistics
import typing

import bounds
from fast_clock import cpu_milliseconds
from narud_server import wait_until
from raw_mqtt import Kind, publish_packet
from stored_reports import store_bytes

IS_LONG = os.environ.get("NARU_TEST_MODE") == "long"
LONGEST_RETENTION_DAYS = 30  # That of the streams `alerts` and `audit`.
MIB = 1 << 20


class Usage(typing.NamedTuple):
    day: int
    memory_mib: float
    disk_mib: float
    status_ms: float


def page_file_bytes(node):
    """The file of pages has no name in the data directory."""
    for descriptor in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if descriptor.readlink().name == "pages (deleted)":
                return descriptor.stat().st_blocks * 512
    return 0


def measure(node, day):
    usage = Usage(
        day,
        node.memory_kib("RssAnon") / 1024,
        (store_bytes(node) + page_file_bytes(node)) / MIB,
        min(cpu_milliseconds(node, node.status) for _ in range(5)),
    )
    print("day {}: {:.1f} MiB of memory, {:.1f} MiB of disk, status {:.2f} ms".format(*usage))
    return usage


def check_flat(usages):
    """Compares the last third of the days after the longest retention with the first third.

    Buffers and logs fill and empty, so memory and disk are compared at their peaks.
    """
    aged = [each for each in usages if each.day > LONGEST_RETENTION_DAYS]
    early, late = aged[: len(aged) // 3], aged[-(len(aged) // 3) :]

    def peaks(figure):
        return [max(getattr(each, figure) for each in days) for days in (early, late)]

    before, after = peaks("memory_mib")
    bounds.at_most(after, 1.15 * before + 2, "MiB of memory")
    before, after = peaks("disk_mib")
    bounds.at_most(after, 1.25 * before + 4, "MiB of disk")
    before, after = (statistics.median(each.status_ms for each in days) for days in (early, late))
    bounds.at_most(after, 1.5 * before + 0.5, "ms for the status")


def check_nothing_refused(node):
    status = node.status()
    assert not [each for each in status["problems"] if "memory_limit" in each]
    counters = status["counters"]
    assert (counters["refused_disk_full"], counters["dead_letters"]) == (0, 0)


def await_current_tokens(api, device):
    """After a jump of its clock, a node refuses changes until it has read the tokens again."""
    path = f"/v1/devices/{device}/commands/none"
    wait_until(lambda: api.delete(path).status == 404, 30, "a current copy of the tokens")


def publish_all(publishes):
    """Sends each (client, topic, payload) at QoS 1, and then awaits all acknowledgements."""
    batches = {}
    for client, topic, payload in publishes:
        packet = publish_packet(topic, json.dumps(payload), 1, client.next_id(), client.version)
        batches.setdefault(client, []).append(packet)
    for client, packets in batches.items():
        client.send(b"".join(packets))
    for client, packets in batches.items():
        for _ in packets:
            assert client.await_kind(Kind.PUBACK, 30).code in (0, 0x10)


def obey_all(devices, count=1):
    """Each device takes that many commands, and reports their success."""
    commands = [(device, device.take(30)) for device in devices for _ in range(count)]
    publish_all(
        (device, f"{each.topic}/reply", {"state": "succeeded"}) for device, each in commands
    )
