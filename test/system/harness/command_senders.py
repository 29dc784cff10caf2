"""Raw MQTT clients that send commands by publishing. Each user has a JSON Web Token."""

import json

from tokens import SECRET, token

GRANTS = """
command_grant backend
username backend

command_grant kiosk
username kiosk
match car*
command unlock
group doors
"""


def with_tokens(directory, settings=""):
    """Returns the settings of a broker that checks tokens, and admits clients without a name."""
    (directory / "jwt").write_bytes(SECRET)
    return f"jwt_secret_file {directory / 'jwt'}\n{settings}"


def login(user, **claims):
    """Returns the options of the user's CONNECT."""
    return {"username": user, "password": token(user, **claims)}


def follow_states(client, user="backend"):
    """Subscribes the client to the states of its user's commands, and returns the client."""
    assert client.subscribe(f"$commands/+/state/{user}", 1) == 1
    return client


def publish_command(client, device, command_id, qos=1, properties=(), **fields):
    """Returns the acknowledgement."""
    body = json.dumps({"name": "unlock", "id": command_id, **fields})
    return client.publish(f"$commands/{device}/send", body, qos, properties=properties)


def take_state(client, state):
    """Returns the next message with this state, as a dict."""
    while True:
        event = json.loads(client.take(30).payload)
        if event["state"] == state:
            return event


def commands_of(broker, device):
    return broker.get(f"/v1/devices/{device}/commands")["commands"]
