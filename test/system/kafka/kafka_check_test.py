"""`naru sinks test` for a Kafka sink."""

from http_api import run_naru
from kafka_checks import sections
from ports import free_port


def test_the_check_names_a_missing_topic_and_an_unreachable_kafka(kafka, start_broker, unique):
    topic = unique("checked")
    text = sections(kafka, topic)
    broker = start_broker("", text)
    missing = run_naru(broker, "sinks", "test", "main")
    assert missing.returncode == 1 and f"the topic {topic} does not exist" in missing.stdout

    kafka.create_topic(topic, 1)
    found = run_naru(broker, "sinks", "test", "main")
    assert found.returncode == 0 and "has the topic" in found.stdout

    address = f"127.0.0.1:{free_port()}"
    refused = run_naru(
        start_broker("", text.replace(kafka.address, address)), "sinks", "test", "main"
    )
    assert refused.returncode == 1 and address in refused.stdout
