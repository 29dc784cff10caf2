"""How many filters a client may have, whether its session lasts or not."""
import pytest

from raw_mqtt import V5, keep

MOST = 10_000  # limits::filters_per_session
PACKET = 1000


@pytest.mark.parametrize("lasting", [False, True], ids=["clean", "lasting"])
def test_a_session_has_a_bounded_number_of_filters(own_broker, dial, version, lasting):
    client = dial(own_broker, version)
    kept = {"properties": [("session_expiry_interval", 600)]} if lasting and version == V5 else {}
    client.connect("many", clean=not lasting, **kept)
    full = 0x97 if version == V5 else 0x80
    for first in range(0, MOST - 1, PACKET):
        last = min(first + PACKET, MOST - 1)
        codes = client.subscribe_many([(f"f/{n}", 1) for n in range(first, last)])
        assert set(codes) == {1}
    # One has room; the one that is there already needs none.
    assert client.subscribe_many([("new/1", 1), ("$share/g/x", 1), ("new/2", 1)])[::2] == [1, full]
    assert client.subscribe("new/3", 1) == full
    assert own_broker.status()["subscriptions"] == MOST
    client.unsubscribe("f/0")
    assert client.subscribe("new/3", 1) == 1
    if lasting:
        assert client.subscribe("f/7", 0) == 0
        assert own_broker.crash_and_restart().status()["subscriptions"] == MOST


def test_a_backend_can_subscribe_to_each_of_many_cars(start_broker, join):
    broker = start_broker("max_client_subscriptions 20000")
    backend = join(broker, V5, "backend", **keep(V5))
    for first in range(0, 20_000, PACKET):
        filters = [(f"cars/{n}/events", 1) for n in range(first, first + PACKET)]
        assert set(backend.subscribe_many(filters)) == {1}
    assert backend.subscribe("cars/20000/events", 1) == 0x97
    assert broker.crash_and_restart().status()["subscriptions"] == 20_000
    join(broker).publish("cars/19999/events", b"parked", 1)
    assert join(broker, V5, "backend", **keep(V5)).take().payload == b"parked"
