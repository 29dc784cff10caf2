"""Clients of one user that send no client id, on a listener with `clientid_from username`."""

import pytest

from cluster_actions import await_format
from command_devices import send_command
from narud_server import wait_until
from raw_mqtt import V5, V311, Will, keep

TAKEN_OVER = 0x8E
TELEMETRY, COMMANDS = "vehicles/car1/telemetry", "vehicles/car1/commands/+"


@pytest.fixture
def node(start_broker):
    return start_broker("listener auto 127.0.0.1\nclientid_from username")


@pytest.fixture
def log_in(node, dial):
    def connect(version=V5, client_id="", **options):
        client = dial(node, version)
        client.connect(client_id, username="car1", **options)
        return client

    return connect


def expect_command(node, client):
    send_command(node, "car1", "c1")
    assert client.take().topic == "vehicles/car1/commands/c1"


@pytest.mark.parametrize("version", [V311, V5])
def test_publishers_come_and_go_beside_a_subscriber(node, log_in, version):
    subscriber = log_in(version)
    subscriber.subscribe("vehicles/car1/#", 1)
    for qos in 0, 1, 2:
        publisher = log_in(version)
        publisher.publish(TELEMETRY, "{}", qos)
        publisher.disconnect()
        assert subscriber.take().topic == TELEMETRY
    expect_command(node, subscriber)
    assert node.counter("takeovers") == 0


def test_a_device_replaces_its_dead_connection_and_gets_its_commands(node, log_in):
    dead = log_in()
    dead.subscribe(COMMANDS, 1)
    device = log_in()
    assert device.connack.property("assigned_client_identifier") == "car1"
    device.subscribe(COMMANDS, 1)
    dead.expect_refusal(TAKEN_OVER)
    expect_command(node, device)


def test_a_connection_without_a_subscription_is_replaced_at_once(log_in):
    dead = log_in()
    log_in()
    dead.expect_refusal(TAKEN_OVER)


def test_a_publisher_is_the_device_once_the_subscriber_has_ended(node, log_in):
    subscriber = log_in()
    subscriber.subscribe(COMMANDS, 1)
    publisher = log_in()
    subscriber.disconnect()
    address = f"127.0.0.1:{publisher.socket.getsockname()[1]}"
    wait_until(lambda: node.api("GET", "/v1/clients/car1")[1].get("address") == address)
    assert publisher.publish(TELEMETRY, "{}", 1).code < 0x80


@pytest.mark.parametrize("options", [{"client_id": "car2"}, {"will": Will("gone")}])
def test_any_other_connection_of_the_user_replaces_both(node, log_in, options):
    subscriber = log_in()
    subscriber.subscribe(COMMANDS, 1)
    publisher = log_in()
    device = log_in(**options)
    subscriber.expect_refusal(TAKEN_OVER)
    publisher.expect_refusal(TAKEN_OVER)
    device.subscribe(COMMANDS, 1)
    expect_command(node, device)


@pytest.mark.parametrize("is_online", [False, True])
def test_a_publisher_leaves_its_users_persistent_session_alone(node, log_in, is_online):
    logger = log_in(client_id="logger", **keep(V5))
    logger.subscribe("vehicles/car1/#", 1)
    if not is_online:
        logger.disconnect()
        wait_until(lambda: node.is_disconnected("car1"))
    publishers = [log_in(), log_in()]
    for number, publisher in enumerate(publishers):
        publisher.publish(TELEMETRY, str(number), 1)
        publisher.disconnect()
    if not is_online:
        logger = log_in(client_id="logger", **keep(V5))
        assert logger.connack.session_present
    assert [logger.take().payload for _ in publishers] == [b"0", b"1"]
    assert node.counter("takeovers") == 0


def test_a_device_that_subscribes_replaces_its_persistent_session(node, log_in):
    log_in(client_id="car1", **keep(V5)).disconnect()
    device = log_in()
    device.subscribe(COMMANDS, 1)
    expect_command(node, device)


def test_a_publisher_on_any_node_spares_the_session(start_cluster, dial):
    nodes = start_cluster("listener auto 127.0.0.1\nclientid_from username")
    await_format(nodes)
    logger = dial(nodes[0])
    logger.connect("logger", username="car1", **keep(V5))
    logger.subscribe("vehicles/car1/#", 1)
    for number, each in enumerate(nodes):
        publisher = dial(each)
        publisher.connect("", username="car1")
        publisher.publish(TELEMETRY, str(number), 1)
        publisher.disconnect()
        assert logger.take().payload == str(number).encode()
