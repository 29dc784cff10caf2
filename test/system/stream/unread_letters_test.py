"""The status warns of dead letters until somebody reads, redrives or clears them."""

import pytest

from cluster_actions import naru
from narud_server import wait_until

RULE = """
stream reports

rule report
from report/+
to reports
key ${vin}
"""
READ = ("stream", "tail", "dead-letter", "--consumer", "me")
CLEAR = ("stream", "clear", "dead-letter", "--yes")
REDRIVE = ("stream", "redrive")


def warning(broker) -> str:
    return "".join(each for each in broker.status()["warnings"] if "dead letters" in each)


def make_dead_letters(broker, join, count: int) -> None:
    for number in range(count):
        join(broker, client_id=f"car{number}").publish("report/a", "{}", 1)


@pytest.mark.parametrize("way_out", [READ, CLEAR, REDRIVE])
def test_the_warning_outlasts_the_dead_letters(way_out, start_broker, join) -> None:
    broker = start_broker("", f"{RULE}\nstream dead-letter\nretention 1s\n")
    assert not warning(broker)
    make_dead_letters(broker, join, 2)
    assert "unread dead letters: 2" in warning(broker)
    wait_until(lambda: "2 have expired" in warning(broker), 30, "the expiry")
    assert "2 have expired" in warning(broker.restart())
    naru(broker, *way_out)
    assert not warning(broker)
    make_dead_letters(broker, join, 1)
    assert "unread dead letters: 1" in warning(broker)


def test_each_node_of_a_cluster_gives_the_same_warning(start_cluster, join) -> None:
    nodes = start_cluster(sections=RULE)
    for node, way_out in zip(nodes, [READ, CLEAR, CLEAR], strict=True):
        make_dead_letters(nodes[0], join, 6)
        wait_until(lambda: all("unread dead letters: 6;" in warning(each) for each in nodes))
        naru(node, *way_out)
        assert not any(map(warning, nodes))
