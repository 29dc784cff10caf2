"""A device that sends telemetry, and runs each command at most once. It needs Paho 2.

Usage: python3 device.py HOST PORT DEVICE
The working directory has ca.crt, DEVICE.crt and DEVICE.key. The program adds DEVICE.db.
"""

import json
import logging
import sqlite3
import sys
import threading
import time
from typing import Any

from paho.mqtt.client import Client, MQTTMessage, MQTTv5
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.reasoncodes import ReasonCode

HOST, PORT, DEVICE = sys.argv[1:]
INTERRUPTED = {"state": "failed", "result": "interrupted; may have acted"}

logging.basicConfig(level=logging.INFO, format="%(message)s")
db = sqlite3.connect(f"{DEVICE}.db", isolation_level=None)  # Each statement is committed.
db.execute("PRAGMA synchronous = EXTRA")
db.execute("CREATE TABLE IF NOT EXISTS replies (id, expires_at, reply, UNIQUE (id, expires_at))")


def run(name: str, payload: Any) -> dict[str, Any]:
    """Replace this with your commands. Keep them short: MQTT waits meanwhile."""
    if name != "unlock" or payload not in ({"door": "left"}, {"door": "right"}):
        return {"state": "rejected", "result": "unknown command or door"}
    print(f"unlocking the {payload['door']} door", flush=True)
    return {"state": "succeeded", "result": "open"}


def on_command(client: Client, _: object, message: MQTTMessage) -> None:
    command = json.loads(message.payload)
    key = (command["id"], command["expires_at"])
    now_ms = time.time() * 1000
    if command["expires_at"] <= now_ms:
        logging.info("%s: expired", command["id"])
        return
    row = db.execute("SELECT reply FROM replies WHERE id = ? AND expires_at = ?", key).fetchone()
    if row:
        reply = row[0]
    else:
        db.execute("DELETE FROM replies WHERE expires_at <= ?", (now_ms,))
        # This reply is on disk before the command acts. It stands if the device stops meanwhile.
        db.execute("INSERT INTO replies VALUES (?, ?, ?)", (*key, json.dumps(INTERRUPTED)))
        logging.info("%s: running", command["id"])
        reply = json.dumps(run(command["name"], command["payload"]))
        db.execute("REPLACE INTO replies VALUES (?, ?, ?)", (*key, reply))
    logging.info("%s: %s", command["id"], reply)
    client.publish(f"{message.topic}/reply", reply, qos=1)


def on_connect(client: Client, _: object, flags: object, reason: ReasonCode, __: object) -> None:
    logging.info("connect: %s", reason)
    if not reason.is_failure:
        client.subscribe(f"vehicles/{DEVICE}/commands/+", qos=1)
        # Asks for the open commands, in case a reply was lost with the last connection.
        client.publish(f"$commands/{DEVICE}/get", qos=1)


def send_telemetry(client: Client) -> None:
    while True:
        if client.is_connected():  # Otherwise Paho would queue the reports in memory.
            report = {"speed": 48, "measured_at": int(time.time() * 1000)}
            client.publish(f"vehicles/{DEVICE}/telemetry", json.dumps(report), qos=1)
        time.sleep(1)


client = Client(CallbackAPIVersion.VERSION2, client_id=DEVICE, protocol=MQTTv5)
client.tls_set(ca_certs="ca.crt", certfile=f"{DEVICE}.crt", keyfile=f"{DEVICE}.key")
client.on_connect = on_connect
client.on_connect_fail = lambda *_: logging.warning("connect: %s", sys.exc_info()[1])
client.on_message = on_command
client.reconnect_delay_set(min_delay=1, max_delay=8)
client.connect_async(HOST, int(PORT), keepalive=30)
threading.Thread(target=send_telemetry, args=[client], daemon=True).start()
client.loop_forever(retry_first_connection=True)
