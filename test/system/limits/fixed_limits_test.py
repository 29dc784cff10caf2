"""The fixed limits of limits.md, at their edges. api_limits_test.py has those of the API."""

from raw_mqtt import V5, Kind, keep, subscribe_packet, unsubscribe_packet


def test_a_client_id(broker, join):
    join(broker, V5, "c" * 1_024, **keep(V5))
    refused = join(broker, V5, "c" * 1_025, expect_code=0x85)
    assert refused.connack.property("reason_string") == "the client id exceeds 1,024 bytes"


def test_a_filter(broker, join):
    client = join(broker)
    assert client.subscribe("f" * 4_096) == 0
    client.send(subscribe_packet(9, [("f" * 4_097, 0)]))
    suback = client.await_kind(Kind.SUBACK)
    assert suback.codes == [0x8F]
    assert "4096 bytes" in suback.property("reason_string")


def test_a_topic_is_as_long_as_mqtt_allows(own_broker, join):
    topic = "long/".ljust(65_535, "t")
    sleeper = join(own_broker, V5, "sleeper", **keep(V5))
    assert sleeper.subscribe("long/#", 1) == 1
    sleeper.disconnect()
    assert join(own_broker).publish(topic, b"kept", 1, retain=True).code == 0
    own_broker.crash_and_restart()
    assert join(own_broker, V5, "sleeper", **keep(V5)).take().topic == topic
    reader = join(own_broker)
    reader.subscribe("long/#")
    assert reader.take().topic == topic


def test_the_filters_of_one_packet(broker, join):
    client = join(broker)
    assert len(client.unsubscribe(*["f"] * 65_536)) == 65_536
    client.send(unsubscribe_packet(9, ["f"] * 65_537))
    assert "65,536" in client.expect_refusal(0x97).property("reason_string")


def test_a_refused_stream_is_named_with_the_limit(own_broker):
    # The refused name sorts before the others, which are not to blame.
    for number in range(300):
        name = f"depot{999 - number}"
        status, answer = own_broker.api("PUT", f"/v1/streams/{name}", {})
        if status != 201:
            break
    assert answer["error"] == f"stream {name}: there would be more than 256; delete one first"
    assert len(own_broker.get("/v1/streams")["streams"]) in (256, 257)  # The dead letters.


def test_a_campaign_lists_more_devices_than_fit_into_a_usual_body(own_broker):
    devices = [f"vehicle-of-the-fleet-{number:06}" for number in range(60_000)]
    campaign = {"devices": devices, "command": {"name": "lock"}, "rate": 1}
    status, answer = own_broker.api("POST", "/v1/campaigns", campaign)
    assert (status, answer["devices"]) == (201, len(devices))
    campaign["devices"] = [f"{each}-of-the-second-generation" for each in devices]
    status, answer = own_broker.api("POST", "/v1/campaigns", campaign)
    assert status == 413 and "3 MiB" in answer["error"]
