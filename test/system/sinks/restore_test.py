"""After a restore, the marks of a destination cover only the records that were delivered."""

import pytest

from cluster_actions import naru, restore
from kafka_checks import await_drained, await_state, send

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
@pytest.mark.parametrize("version", [3, 4])
def test_a_mark_after_a_gap_prevents_a_repeat(kind: str, version: int, destination, start_broker,
                                              join, tmp_path) -> None:
    target = destination(kind)
    broker = start_broker(f"max_format_version {version}", target.sections())
    pause(broker)
    send(join(broker), "a", [0])
    naru(broker, "store", "backup", tmp_path / "first")
    restore(broker, tmp_path / "first")
    send(join(broker), "a", [1])
    naru(broker, "store", "backup", tmp_path / "second")
    deliver(broker)
    broker.kill9()
    upgraded = restore(start_broker("", target.sections()), tmp_path / "second")
    send(join(upgraded), "a", [2])
    deliver(upgraded)
    assert sorted(target.arrived()) == [("a", number) for number in range(3)]
