"""A sender of commands that cannot be told of a refusal waits for a limit that passes."""

import json

import pytest

from command_devices import reply, take_commands
from command_senders import commands_of, follow_states, publish_command, take_state
from narud_server import wait_until
from raw_mqtt import V5, V311, Kind, Missing

GRANT = "command_grant backend\nlocal true\ncommand unlock\n"
OPEN_MAX = 32  # Of one user, for one device.


def send(client, device, qos=1, **fields):
    body = json.dumps({"name": "unlock", **fields})
    if qos == 0:
        return client.publish(f"$commands/{device}/send", body)
    return client.publish_unanswered(f"$commands/{device}/send", body, qos)


@pytest.mark.parametrize(("version", "qos"), [(V311, 1), (V311, 0), (V5, 0)])
def test_commands_beyond_the_rate_are_all_stored(start_broker, join, version, qos):
    broker = start_broker("max_api_request_rate 20", GRANT)
    backends = [join(broker, version) for _ in range(3)]
    for number in range(60):
        send(backends[number % 3], f"car{number}", qos, expires_s=600)
    wait_until(lambda: broker.status()["commands"]["open"] == 60, 30, "all commands")


def test_a_full_quota_pauses_the_sender_until_a_command_ends(start_broker, join):
    broker = start_broker(sections=GRANT)
    backend = join(broker, V311)
    for number in range(OPEN_MAX):
        publish_command(backend, "car", f"c{number}", expires_s=600)
    refusal = publish_command(join(broker, V5), "car", "told", expires_s=600)
    assert refusal.code == 0x83
    assert f"{OPEN_MAX} open commands" in refusal.property("reason_string")

    packet_id = send(backend, "car", id="waits", expires_s=600)
    with pytest.raises(Missing):
        backend.await_kind(Kind.PUBACK, 0.5)
    car = take_commands(join(broker, V5, "car"))
    reply(car, car.take(), "succeeded")
    backend.await_ack(Kind.PUBACK, packet_id)
    assert len(commands_of(broker, "car")) == OPEN_MAX + 1


def test_the_pause_ends_with_the_commands_own_expiry(start_broker, join):
    broker = start_broker(sections=GRANT)
    backend = join(broker, V311)
    for number in range(OPEN_MAX):
        publish_command(backend, "car", f"c{number}", expires_s=600)
    listener = follow_states(join(broker, V311), "$local")
    publish_command(backend, "car", "brief", expires_s=1)
    assert take_state(listener, "refused")["id"] == "brief"
    assert len(commands_of(broker, "car")) == OPEN_MAX


def test_a_command_behind_a_pause_does_not_run_after_its_lifetime(start_broker, join):
    broker = start_broker(sections=GRANT)
    backend = join(broker, V311)
    for number in range(OPEN_MAX):
        publish_command(backend, "car", f"c{number}", expires_s=600)
    listener = follow_states(join(broker, V311), "$local")
    send(backend, "car", id="waits", expires_s=3)
    send(backend, "van", expires_s=1)
    send(backend, "van", id="lasting", expires_s=600)
    assert take_state(listener, "refused")["id"] == "waits"
    assert "has expired" in take_state(listener, "refused")["result"]["reason"]
    assert take_state(listener, "queued")["id"] == "lasting"
    assert len(commands_of(broker, "van")) == 1
