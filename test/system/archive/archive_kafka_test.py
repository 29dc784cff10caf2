"""The archive's own librdkafka logs in to Kafka. The stage `archive` starts Kafka 4."""

import pytest

from kafka_checks import await_drained, check, sections, send


@pytest.mark.native
@pytest.mark.parametrize("mechanism", ["scram-sha-256", "scram-sha-512"])
def test_a_sink_logs_in_with_scram(unpacked, kafka, start_broker, join, unique, mechanism):
    topic = kafka.create_topic(unique("scram"))
    login = f"tls true\nsasl_mechanism {mechanism}\nsasl_username naru\nsasl_password secret"
    text = sections(kafka, topic, f"{login}\ncafile {kafka.authority.crt}")
    broker = start_broker(
        "", text.replace(kafka.address, kafka.secure_address), binary=str(unpacked / "bin/narud")
    )
    send(join(broker), "a", range(5))
    await_drained(broker)
    assert check(kafka.records(topic), {"a": range(5)}) == 0
