"""A Kafka topic as a destination like those of sink_destinations.py."""

import contextlib
import json

from kafka_relay import NOT_LEADER_OR_FOLLOWER, PRODUCE, ProduceRelay
from narud_server import wait_until
from sink_destinations import sections

MESSAGE_BYTES_MAX = 5000


class CuttingRelay:
    """Cuts the wire when Kafka answers a Produce request."""

    def __init__(self, wire, topic):
        self.wire, self.topic = wire, topic.encode()
        self.correlation_ids = set()

    def on_request(self, request):
        if int.from_bytes(request[:2], "big") == PRODUCE:
            self.correlation_ids.add(request[4:8])
        return request

    def on_response(self, response):
        if response[:4] in self.correlation_ids and self.topic in response:
            self.wire.cut()
        return response


class KafkaTopic:
    kind = "kafka"
    is_exactly_once, is_ordered = False, True

    def __init__(self, server, name):
        self.server, self.name, self.wire = server, name, server.wire
        server.create_topic(name, max_message_bytes=MESSAGE_BYTES_MAX)

    def sections(self, more=""):
        return sections(
            self.kind,
            f"brokers {self.wire.address}\ntopic {self.name}\n"
            f"exactly_once {json.dumps(self.is_exactly_once)}\n{more}",
        )

    def arrived(self):
        records = self.server.records(self.name, "-X", "isolation.level=read_committed")
        return [(record["key"], json.loads(record["payload"])["n"]) for record in records]

    @contextlib.contextmanager
    def refusing(self):
        self.server.stop()
        yield
        self.server.start()

    @contextlib.contextmanager
    def relayed(self, relay):
        self.wire.relay = relay
        yield
        self.wire.heal()

    def hanging(self):
        return self.relayed(CuttingRelay(self.wire, self.name))

    def await_hung_request(self):
        wait_until(lambda: not self.wire.whole.is_set(), 60, "a request without a response")

    @contextlib.contextmanager
    def throttling(self):
        self.wire.relay = ProduceRelay(self.name, *[NOT_LEADER_OR_FOLLOWER] * 1000)
        yield
        self.wire.relay.codes = [NOT_LEADER_OR_FOLLOWER]  # The relay has responses in flight.

    def restart(self):
        self.server.stop()
        self.server.start()

    def close(self):
        self.wire.heal()


class TransactionalTopic(KafkaTopic):
    is_exactly_once = True


KAFKA_DESTINATIONS = {"kafka": KafkaTopic, "kafka-exactly-once": TransactionalTopic}
