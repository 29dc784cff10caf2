"""Brokers that serve firmware, and devices that follow deploy/guide/firmware-protocol.md."""

import hashlib
import json
import ssl
import urllib.error
import urllib.request

from command_devices import reply, take_commands
from narud_server import DEFAULT_SECTIONS, STATE_RULE, let_pass, wait_until
from ports import free_port

STATE_SECTIONS = DEFAULT_SECTIONS + STATE_RULE


def with_firmware(settings="", listener_lines="", origin="http://127.0.0.1"):
    """Returns the settings with an MQTT listener and, after it, one for downloads."""
    port = free_port()
    return (
        f"firmware_url {origin}:{port}\n{settings}\nlistener auto 127.0.0.1\n"
        f"listener {port} 127.0.0.1\nprotocol http_firmware\n{listener_lines}\n"
    )


def image_of(version):
    return hashlib.shake_128(version.encode()).digest(100_000)


def add_file(broker, version, content=None):
    status, answer = broker.api(
        "PUT", f"/v1/firmware/gateway/{version}", content or image_of(version)
    )
    assert status in (200, 201), answer
    return answer


def roll_out(broker, name, version, **fields):
    body = {"id": name, "firmware": {"name": "gateway", "version": version}, **fields}
    status, answer = broker.api("POST", "/v1/campaigns", body)
    assert status == 201, answer
    return answer


def await_rollout(broker, name, condition, deadline=30):
    """Waits until the campaign satisfies the condition, and returns it."""

    def check():
        status, campaign = broker.api("GET", f"/v1/campaigns/{name}")
        return status == 200 and condition(campaign) and campaign

    return wait_until(check, deadline, f"the rollout {name}")


def await_state(broker, state, name="r"):
    return await_rollout(broker, name, lambda campaign: campaign["state"] == state)


def await_reason(broker, reason):
    return await_rollout(broker, "r", lambda campaign: campaign["rollout"]["reason"] == reason)


def has_command(broker, car):
    return broker.api("GET", f"/v1/devices/{car.name}/commands/campaign-r")[0] == 200


# urllib would otherwise load the system's certificates for each of thousands of downloads.
SYSTEM_TLS = ssl.create_default_context()


def fetch(url, method="GET", context=SYSTEM_TLS, **headers):
    """Returns the status, the headers and the body. It follows redirects."""
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
    )
    try:
        response = opener.open(urllib.request.Request(url, None, headers, method=method), None, 60)
    except urllib.error.HTTPError as refusal:
        response = refusal
    with response:
        return response.status, response.headers, response.read()


class UpdatingCar:
    """Takes one step of the protocol at a time, on a raw client."""

    def __init__(self, client):
        self.client, self.name = take_commands(client), client.client_id
        self.message = self.command = None

    def report(self, **values):
        self.client.publish(f"vehicles/{self.name}/telemetry", json.dumps(values), 1)

    def accept(self):
        self.message = self.client.take(30)
        self.command = json.loads(self.message.payload)
        self.reply("accepted")
        return self.command["payload"]

    def reply(self, state):
        reply(self.client, self.message, state)

    def ask(self, step):
        request = {"id": self.command["id"], "step": step, "token": "t"}
        self.client.publish(f"$firmware/{self.name}/request", json.dumps(request), 1)
        response = self.client.take()
        assert response.topic == f"$firmware/{self.name}/response"
        answer = json.loads(response.payload)
        assert {name: answer[name] for name in request} == request
        return answer

    def install(self):
        """Installs the next command's file, and returns its version."""
        file = self.accept()
        content = fetch(self.ask("download")["url"])[2]
        assert hashlib.sha256(content).hexdigest() == file["sha256"]
        assert self.ask("install")["answer"] == "go"
        self.reply("succeeded")
        let_pass(0.005)  # After a restart, only a report of a later millisecond follows the reply.
        return file["version"]

    def update(self, crashed=False):
        """Installs the next command's file, and then reports its version."""
        self.report(firmware=self.install(), crashed=crashed)
