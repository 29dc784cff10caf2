"""Kafka refuses a whole batch for one invalid record, and names that record (KIP-467). From 2.4
on, librdkafka reports the valid records of that batch with an error code of their own."""
import json

import pytest

from kafka_checks import IN_FLIGHT, await_drained, check, sections, send, sink
from narud_server import Server

HOUR_MS = 3_600_000


class BackdatedServer(Server):
    """A narud whose wall clock is two hours behind until `is_backdated` is cleared."""

    is_backdated = True

    def _command(self):
        clock = ["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1",
                 "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME=-2h"]
        return (clock if self.is_backdated else []) + super()._command()


@pytest.mark.parametrize("exactly_once", [False, True], ids=["at_least_once", "exactly_once"])
def test_valid_records_of_a_refused_batch_arrive(kafka, servers, join, unique, exactly_once,
                                                 request):
    topic = kafka.create_topic(unique("timely"), 1, message_timestamp_before_max_ms=HOUR_MS)
    options = "exactly_once true" if exactly_once else ""
    with_sink = sections(kafka, topic, options)
    # The sink is added last: librdkafka's timed waits fail under libfaketime.
    broker = BackdatedServer("", with_sink.partition("sink kafka")[0])
    servers.append(broker)
    request.addfinalizer(broker.close)
    send(join(broker.start()), "a", [0])  # Its timestamp is too old for the topic.
    broker.is_backdated = False
    valid = list(range(1, 40))
    send(join(broker.restart()), "a", valid)

    broker.sections = with_sink
    broker.restart()
    await_drained(broker)

    records = kafka.records(topic, "-X", "isolation.level=read_committed")
    check(records, {"a": valid}, 0 if exactly_once else IN_FLIGHT)
    assert [json.loads(each["payload"])["n"] for each in broker.records("dead-letter")] == [0]
    # One invalid record is no failure of the sink.
    assert "sink_stalled" not in broker.log(), sink(broker)
