#!/usr/bin/python3
"""A car that reports one speed a second. It repeats the last one until it has run a command."""

import argparse
import datetime
import itertools
import json
import queue

import paho.mqtt.client as mqtt

TIMEOUT_SECONDS = 30


def connect(options: argparse.Namespace, commands: queue.Queue[mqtt.MQTTMessage]) -> mqtt.Client:
    client = mqtt.Client(client_id=options.name, clean_session=False)
    client.tls_set("var/server.crt", f"var/{options.name}.crt", f"var/{options.name}.key")

    def subscribe(*_: object) -> None:
        client.subscribe(f"vehicles/{options.name}/commands/+", 1)

    client.on_connect = subscribe
    client.on_message = lambda _client, _data, message: commands.put(message)
    client.connect("127.0.0.1", options.port)
    client.loop_start()
    return client


def publish(client: mqtt.Client, topic: str, document: object) -> None:
    message = client.publish(topic, json.dumps(document), 1)
    message.wait_for_publish(TIMEOUT_SECONDS)
    if not message.is_published():
        raise SystemExit(f"the broker did not acknowledge the message to {topic}")


def report(client: mqtt.Client, name: str, speed: int) -> None:
    now = datetime.datetime.now().astimezone().isoformat(timespec="milliseconds")
    head = {"object": "vehicle", "device_no": name, "messaged_at": now}
    samples = [{"timestamp_iso": now, "speed": speed}]
    publish(client, f"report/{name}", {**head, "type": "kinematic", "measurements": samples})
    publish(client, f"report/{name}", {**head, "type": "log", "speed": speed})


def drive(options: argparse.Namespace) -> None:
    commands: queue.Queue[mqtt.MQTTMessage] = queue.Queue()
    client = connect(options, commands)
    for speed in itertools.chain(options.speeds, itertools.repeat(options.speeds[-1])):
        print(f"speed {speed}", flush=True)
        report(client, options.name, speed)
        try:
            command = commands.get(timeout=1)
        except queue.Empty:
            continue
        print(f"{json.loads(command.payload)['name']} at speed {speed}")
        publish(client, f"{command.topic}/reply", {"state": "succeeded"})
        break
    client.disconnect()
    client.loop_stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", help="its certificate and key are var/NAME.crt and var/NAME.key")
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--speeds", type=int, nargs="+", required=True)
    drive(parser.parse_args())
