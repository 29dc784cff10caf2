"""A JWT with an API role can do no more over MQTT than in the API."""

import pytest

from raw_mqtt import V5, V311, Will
from tokens import Keys, token

NOT_AUTHORIZED = 0x87
BAD_CREDENTIALS = 0x86
ADMINISTRATIVE_ACTION = 0x98
GRANT = "command_grant staff\nusername alice\n"


@pytest.fixture
def start(start_broker, tmp_path):
    secret = Keys(tmp_path).secret
    return lambda lines="": start_broker(f"jwt_secret_file {secret}\n{lines}", GRANT)


@pytest.fixture
def alice(join, unique):
    def joined(broker, version=V5, **claims):
        password = token("alice", **claims)
        return join(broker, version, unique("alice:"), username="alice", password=password)

    return joined


def test_the_role_limits_publishes_and_commands(start, alice):
    broker = start()
    topics = ["vehicles/car1/telemetry", "$commands/car1/send/lock", "$commands/van-1/send/lock"]
    for claims, expected in [
        ({}, [True, True, True]),
        ({"naru_role": "driver", "naru_devices": 4}, [True, True, True]),
        ({"naru_role": "commander"}, [True, True, True]),
        ({"naru_role": "admin", "naru_devices": "van-*"}, [False, False, True]),
        ({"naru_role": "viewer"}, [False, False, False]),
        ({"naru_role": "viewer", "naru_devices": "van-*"}, [False, False, False]),
    ]:
        client = alice(broker, **claims)
        codes = [client.publish(topic, b"{}", 1).code for topic in topics]
        assert [code != NOT_AUTHORIZED for code in codes] == expected, claims


def test_the_device_pattern_limits_what_is_delivered(start, alice, join):
    broker = start()
    viewer, depot = (
        alice(broker, naru_role="viewer"),
        alice(broker, V311, naru_role="viewer", naru_devices="van-*"),
    )
    assert viewer.subscribe("$share/billing/vehicles/#") == NOT_AUTHORIZED
    assert viewer.subscribe("vehicles/#") == 0
    for topic_filter in ("vehicles/#", "$events/presence/#"):
        depot.subscribe(topic_filter)
    car = join(broker, V5, "car1", username="car1", password=token("car1"))
    car.publish("vehicles/car1/telemetry", b"{}", 1)
    assert viewer.take().topic == "vehicles/car1/telemetry"
    join(broker, V5, "van-1", username="van-1", password=token("van-1"))
    assert depot.take().topic == "$events/presence/van-1"


def test_a_limited_role_does_not_connect_as_a_device(start, dial):
    broker = start()
    viewer = {"username": "alice", "password": token("alice", naru_role="viewer")}
    for client_id, code in [
        ("car1", NOT_AUTHORIZED),
        ("alice1", NOT_AUTHORIZED),
        ("alice", 0),
        ("", 0),
    ]:
        dial(broker).connect(client_id, code, **viewer)
    dial(broker).connect("alice", NOT_AUTHORIZED, will=Will("vehicles/car1/telemetry"), **viewer)


def test_a_reload_of_the_role_options_ends_only_clients_with_a_role(start, alice, dial):
    broker = start()
    backend, device = alice(broker, naru_role="commander"), alice(broker)
    broker.settings += "\njwt_devices_claim fleet"
    broker.write_config()
    assert broker.api("POST", "/v1/config/reload")[0] == 200
    backend.expect_refusal(ADMINISTRATIVE_ACTION)
    device.ping()
    without_devices = token("alice", naru_role="commander")
    dial(broker).connect("alice", BAD_CREDENTIALS, username="alice", password=without_devices)
