"""Reports of a car, and what a guard makes of them. CAR stands for the car's client id."""
import itertools
import json

from command_devices import send_command
from narud_server import wait_until

numbers = itertools.count()


def publish(car, topic, payload, sender=None):
    text = payload if isinstance(payload, str) else json.dumps(payload)
    name = car.client_id
    ack = (sender or car).publish(topic.replace("CAR", name), text.replace("CAR", name), 1)
    assert ack.code == 0


def verdict(broker, car, condition="speed = 0"):
    """Sends a guarded command. Returns "sent", or why it was rejected."""
    name = f"c{next(numbers)}"
    send_command(broker, car.client_id, name, guard={"condition": condition, "max_age_s": 600})

    def decided():
        command = broker.get(f"/v1/devices/{car.client_id}/commands/{name}")
        return command["state"] != "queued" and command
    command = wait_until(decided, 30, "the guard's decision")
    return command["result"]["reason"] if command["state"] == "rejected" else command["state"]
