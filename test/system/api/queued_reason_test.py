"""A command's record and `naru clients explain` say why the command is still queued."""
import pytest

from command_devices import send_command, take_commands
from http_api import run_naru
from raw_mqtt import V5, keep, let_quiet

MISTAKES = [  # The end of the client id, the filter, its QoS, and a part of the explanation.
    ("", "vehicles/{}/commands/+", 0, "QoS 0"),
    ("", "$share/g/vehicles/{}/commands/+", 1, "is shared"),
    ("-modem", "vehicles/{}/commands/+", 1, "go only to the client"),
]


def check_explanations(node, client, device, words):
    send_command(node, device, "c1")
    assert let_quiet(client) == []
    command = node.get(f"/v1/devices/{device}/commands/c1")
    assert command["state"] == "queued" and words in command["queued_reason"]
    answer = node.get(f"/v1/clients/{client.client_id}?topic=vehicles/{device}/commands/c1")
    assert not answer["delivery"]["receives"]
    assert words in answer["delivery"]["reasons"][-1]
    assert words in " ".join(answer["explain"])


@pytest.mark.parametrize("options", [keep(V5), {}], ids=["persistent", "clean"])
def test_a_mistaken_subscription_is_named_on_any_node(cluster, join, unique, options):
    for suffix, topic_filter, qos, words in MISTAKES:
        for node in cluster.nodes:
            device = unique("car")
            client = join(node, V5, device + suffix, **options)
            client.subscribe(topic_filter.format(device), qos)
            check_explanations(cluster.nodes[0], client, device, words)


def test_a_mount_point_is_named(start_broker, join):
    broker = start_broker("listener auto 127.0.0.1\nmount_point depot/\n")
    check_explanations(broker, take_commands(join(broker, V5, "van")), "van", "under 'depot/'")
    assert "mount_point" in run_naru(broker, "cmd", "show", "van", "c1").stdout
    assert "mount_point" in run_naru(broker, "clients", "explain", "van").stdout
    waited = run_naru(broker, "cmd", "send", "van", "lock", "--expires", "3s", "--wait")
    assert waited.returncode == 1 and "mount_point" in waited.stderr


def test_the_reason_goes_when_the_command_is_sent(broker, join):
    assert "No client with the id 'bus'" in send_command(broker, "bus", "c1")["queued_reason"]
    path, bus = "/v1/devices/bus/commands/c1", join(broker, V5, "bus")
    assert "must subscribe to vehicles/bus/commands/+" in broker.get(path)["queued_reason"]
    take_commands(bus).take()
    assert "queued_reason" not in broker.get(path)
    assert broker.get("/v1/clients/bus?topic=vehicles/bus/commands/c2")["delivery"]["receives"]
