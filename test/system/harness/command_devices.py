"""Raw MQTT clients that act as devices, and what the broker records about their commands."""
import json

from narud_server import wait_until

UNLOCK = {"name": "unlock", "expires_s": 600}


def take_commands(client):
    """Subscribes the client to its commands, and returns the client."""
    assert client.subscribe(f"vehicles/{client.client_id}/commands/+", 1) == 1
    return client


def reply(client, message, state, result=None):
    client.publish(f"{message.topic}/reply", json.dumps({"state": state, "result": result}), 1)


def report(broker, device, **values):
    """Merges the values into the device's reported state."""
    status, answer = broker.api("PATCH", f"/v1/devices/{device}/state", {"reported": values})
    assert status == 200, answer


def send_command(broker, device, command_id, **fields):
    body = {**UNLOCK, "id": command_id, **fields}
    status, answer = broker.api("POST", f"/v1/devices/{device}/commands", body)
    assert status == 201, answer
    return answer


def await_command(broker, device, command_id, state):
    """Waits until the command exists and is in this state, and returns the command."""
    def in_state():
        status, command = broker.api("GET", f"/v1/devices/{device}/commands/{command_id}")
        assert status in (200, 404), command  # A campaign creates its commands after its answer.
        return command if status == 200 and command["state"] == state else None
    return wait_until(in_state, 30, f"the state {state} of {device}'s command {command_id}")


def command_events(broker):
    """Returns the stream `commands`. The events of one device are in order."""
    return [json.loads(record["payload"]) for record in broker.records("commands")]
