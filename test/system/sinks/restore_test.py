"""After a restore, the marks of a destination cover only the records that were delivered."""

import shutil

import pytest

from cluster_actions import naru, restore
from kafka_checks import await_drained, await_state, send, sink
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_leaders, await_settled
from sink_destinations import STREAM, dead_letters

MARKS_EACH_RUN = ["postgres", "s3"]
MARKS_ONE_OFFSET = ["file", pytest.param("kafka-exactly-once", marks=pytest.mark.long)]


def pause(broker) -> None:
    naru(broker, "sinks", "pause", "main")
    await_state(broker, "paused")


def deliver(broker) -> None:
    naru(broker, "sinks", "resume", "main")
    await_drained(broker)


@pytest.mark.parametrize("kind", MARKS_EACH_RUN + MARKS_ONE_OFFSET)
def test_a_newer_backup_after_an_older_one_is_delivered(kind: str, destination, start_broker, join,
                                                        tmp_path) -> None:
    target = destination(kind)
    sections = target.sections()
    if kind == "file":  # Only an unfinished file holds a position.
        sections = sections.replace("rotate_after 1s", "rotate_after 1h")
    broker = start_broker("", sections)
    pause(broker)
    for number, backup in enumerate(["older", "newer"]):
        send(join(broker), "a", [number])
        naru(broker, "store", "backup", tmp_path / backup)
    for number, backup in enumerate(["older", "newer"], 2):
        restore(broker, tmp_path / backup)
        send(join(broker), "a", [number])
        deliver(broker)
    broker.sections = target.sections()
    broker.restart()
    repeats = [] if kind in MARKS_EACH_RUN else [0]
    assert sorted(target.arrived()) == [("a", number) for number in [*repeats, 0, 1, 2, 3]]


@pytest.mark.parametrize("kind", MARKS_EACH_RUN)
def test_a_mark_after_a_gap_prevents_a_repeat(kind: str, destination, start_broker, join,
                                              tmp_path) -> None:
    target = destination(kind)
    broker = start_broker("", target.sections())
    pause(broker)
    send(join(broker), "a", [0])
    naru(broker, "store", "backup", tmp_path / "first")
    restore(broker, tmp_path / "first")
    send(join(broker), "a", [1])
    naru(broker, "store", "backup", tmp_path / "second")
    deliver(broker)
    broker.kill9()
    restored = restore(start_broker("", target.sections()), tmp_path / "second")
    send(join(restored), "a", [2])
    deliver(restored)
    assert sorted(target.arrived()) == [("a", number) for number in range(3)]


@pytest.mark.long
@pytest.mark.parametrize("kind", MARKS_EACH_RUN)
def test_a_redrive_after_a_restore_of_all_nodes_is_delivered(kind: str, destination, found, join,
                                                             tmp_path) -> None:
    """The redriven record is older than the marks, so only its offset shows that it is new."""
    target = destination(kind)
    sections = target.sections(stream=STREAM.replace("${topic[1]}", "${vin}"))
    nodes = found(ReplicatedCluster(sections=sections)).nodes
    await_settled(nodes)
    first = nodes[0]
    join(first).publish("report/a", '{"n": 0}', 1)
    dead_letters(first, 1)
    for number, node in enumerate(nodes):
        naru(node, "store", "backup", tmp_path / str(number))
    join(first).publish("report/a", '{"vin": "a", "n": 1}', 1)
    wait_until(lambda: sink(first)["delivered"], 30, "the newer record")
    for node in nodes:
        node.kill9()
    for number, node in enumerate(nodes):
        shutil.rmtree(node.data)
        naru(node, "store", "restore", tmp_path / str(number), "--data", node.data)
        node.sections = node.sections.replace("${vin}", "${topic[1]}")
        node.launch()
    await_leaders([node.wait_for_ports() for node in nodes])
    naru(first, "stream", "redrive")
    wait_until(lambda: sorted(target.arrived()) == [("a", 0), ("a", 1)], 30, "the redriven record")
