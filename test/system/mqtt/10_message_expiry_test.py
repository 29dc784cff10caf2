"""Message expiry of MQTT 5: too late is never delivered, and the rest of the time is told."""
import pytest

import bounds
from raw_mqtt import V5, V311, Kind, Missing, let_quiet
from narud_server import let_pass, wait_until

KEEP = {"clean": False, "properties": {"session_expiry_interval": 600}}


def expiring(seconds):
    return {"message_expiry_interval": seconds}


def sleeper(broker, join, qos=1):
    client = join(broker, V5, "sleeper", **KEEP)
    client.subscribe("a", qos)
    client.disconnect()


def wake(broker, dial, version=V5):
    client = dial(broker, version)
    client.client_id = "sleeper"
    client.connect("sleeper", **(KEEP if version == V5 else {"clean": False}))
    return client


@pytest.mark.measures
def test_a_message_delivered_at_once_keeps_its_interval(broker, join, unique):
    topic = unique()
    client = join(broker, V5)
    client.subscribe(topic, 1)
    for qos in 0, 1:
        client.publish(topic, b"x", qos, properties=expiring(100))
        bounds.expiry_left(client.take().property("message_expiry_interval"), 99, 100)


@pytest.mark.parametrize("crash", [False, True])
@pytest.mark.parametrize("qos", [1, 2])
def test_an_expired_message_is_not_delivered(own_broker, join, dial, qos, crash):
    sleeper(own_broker, join, qos)
    publisher = join(own_broker, V5)
    publisher.publish("a", b"late", qos, properties=expiring(1))
    publisher.publish("a", b"fresh", qos, properties=expiring(100))
    publisher.publish("a", b"forever", qos)
    if crash:
        own_broker.crash_and_restart()
    let_pass(3.1 if crash else 2.1)  # A crash may cost a second of the store's time.
    got = let_quiet(wake(own_broker, dial))
    assert [m.payload for m in got] == [b"fresh", b"forever"]
    assert got[0].property("message_expiry_interval") <= (99 if crash else 98)
    assert got[1].property("message_expiry_interval") is None


@pytest.mark.measures
def test_the_interval_is_lowered_by_the_time_waited(own_broker, join, dial):
    sleeper(own_broker, join)
    join(own_broker, V5).publish("a", b"x", 1, properties=expiring(10))
    let_pass(2.1)
    bounds.expiry_left(wake(own_broker, dial).take().property("message_expiry_interval"), 7, 8)


def test_expired_messages_are_counted(own_broker, join, dial):
    sleeper(own_broker, join)
    publisher = join(own_broker, V5)
    for _ in range(3):
        publisher.publish("a", b"x", 1, properties=expiring(1))
    let_pass(2.1)
    assert let_quiet(wake(own_broker, dial)) == []
    wait_until(lambda: own_broker.counter("dropped_expired") == 3, what="3 counted drops")


def test_a_v311_client_gets_nothing_expired_either(own_broker, join, dial):
    client = join(own_broker, V311, "sleeper", clean=False)
    client.subscribe("a", 1)
    client.disconnect()
    publisher = join(own_broker, V5)
    publisher.publish("a", b"late", 1, properties=expiring(1))
    publisher.publish("a", b"fresh", 1, properties=expiring(100))
    let_pass(2.1)
    assert [m.payload for m in let_quiet(wake(own_broker, dial, V311))] == [b"fresh"]


@pytest.mark.parametrize("stored", [False, True], ids=["clean", "persistent"])
def test_a_message_that_waits_for_the_window_expires_too(broker, join, unique, stored):
    topic = unique()
    properties = {"receive_maximum": 1}
    if stored:
        properties["session_expiry_interval"] = 600
    client = join(broker, V5, properties=properties)
    client.subscribe(topic, 1)
    publisher = join(broker, V5)
    publisher.publish(topic, b"holds the window", 1)
    publisher.publish(topic, b"late", 1, properties=expiring(1))
    publisher.publish(topic, b"end", 1)
    held = client.receive()
    with pytest.raises(Missing):
        client.receive(wait=2.1)
    client.acknowledge(held)
    assert client.take().payload == b"end"


def test_idle_time_before_a_crash_is_not_lived_twice(own_broker, join):
    """Nothing was written while it was idle; the message after that says how late it was."""
    let_pass(4.1)
    join(own_broker, V5).publish("a", b"x", 1, retain=True, properties=expiring(100))
    own_broker.crash_and_restart()
    client = join(own_broker, V5)
    client.subscribe("a", 1)
    assert client.take().property("message_expiry_interval") <= 101


@pytest.mark.parametrize("ending", ["close", "restart"])
def test_what_was_sent_comes_again_however_late(own_broker, join, dial, ending):
    """And what was not sent is neither marked as sent nor spared."""
    one = {"clean": False, "properties": {"session_expiry_interval": 600, "receive_maximum": 1}}
    client = join(own_broker, V5, "sleeper", **one)
    client.subscribe("a", 2)
    publisher = join(own_broker, V5)
    publisher.publish("a", b"sent", 1 if ending == "close" else 2, properties=expiring(1))
    publisher.publish("a", b"late", 2, properties=expiring(1))
    publisher.publish("a", b"in time", 2)
    first = client.expect(Kind.PUBLISH)
    if ending == "close":
        client.close()
    else:
        own_broker.restart()
    let_pass(2.1)
    got = let_quiet(wake(own_broker, dial))
    assert [(m.payload, m.dup) for m in got] == [(b"sent", True), (b"in time", False)]
    assert got[0].packet_id == first.packet_id
