"""Offline sessions that subscribe to one topic, and show which lanes have kept their data."""

from raw_mqtt import V5, Kind, connect_packet, keep, subscribe_packet

TOPIC = "to/all"
# Under TSan, many large deliveries stall a node until it loses lanes, and with them open CONNECTs.
WOKEN_AT_ONCE = 10


class Sleepers:
    def __init__(self, dial, node, names):
        self.dial, self.names = dial, list(names)
        clients = self._connect(node, self.names)
        for client in clients:
            client.send(subscribe_packet(1, [(TOPIC, 1)], V5))
        for client in clients:
            assert list(client.expect(Kind.SUBACK, 60).codes) == [1]
            client.disconnect()

    def _connect(self, node, names):
        clients = [self.dial(node) for _ in names]
        for client, name in zip(clients, names, strict=True):
            client.send(connect_packet(name, **keep(V5)))
        for client in clients:
            client.connack = client.expect(Kind.CONNACK, 60)
            assert client.connack.code == 0
        return clients

    def publish(self, node, payload):
        """Returns the reason code."""
        client = self.dial(node)
        client.connect()
        client.publish_unanswered(TOPIC, payload)
        return client.expect(Kind.PUBACK, 60).code

    def wake(self, node, names=None):
        """Returns the first queued payload by name, for the sessions that still exist."""
        names = names or self.names
        found = {}
        for first in range(0, len(names), WOKEN_AT_ONCE):
            some = names[first:first + WOKEN_AT_ONCE]
            for client, name in zip(self._connect(node, some), some, strict=True):
                if client.connack.session_present:
                    found[name] = client.take(60).payload
                client.disconnect()
        return found
