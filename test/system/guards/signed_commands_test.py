"""Signed commands: the signature, key rotation, and verification by `naru fleet`."""
import base64
import contextlib
import hashlib
import json
import subprocess
import time

import pytest

from certificates import openssl
from command_devices import await_command, send_command, take_commands
from http_api import run_naru
from narud_server import naru_binary, narud_binary, wait_until
from raw_mqtt import V5, keep, reconnect

SIGNATURE_START = b',"signature":"'


class Key:
    """An Ed25519 key pair. The openssl program signs and verifies, independently of Naru."""

    def __init__(self, directory, name):
        self.private, self.public = directory / f"{name}.key", directory / f"{name}.pub"
        self.covered, self.signature = directory / "covered", directory / "signature"
        openssl("genpkey", "-algorithm", "ed25519", "-out", self.private)
        openssl("pkey", "-in", self.private, "-pubout", "-out", self.public)
        der = base64.b64decode("".join(self.public.read_text().splitlines()[1:-1]))
        self.id = hashlib.sha256(der[-32:]).hexdigest()[:16]

    def sign(self, command):
        covered = json.dumps({**command, "key_id": self.id}).encode()[:-1]
        self.covered.write_bytes(covered)
        openssl("pkeyutl", "-sign", "-inkey", self.private, "-rawin", "-in", self.covered,
                "-out", self.signature)
        return covered + SIGNATURE_START + base64.b64encode(self.signature.read_bytes()) + b'"}'

    def verify(self, payload):
        """Asserts that this key has signed the payload, and returns the command."""
        command = json.loads(payload)
        assert command["key_id"] == self.id
        self.covered.write_bytes(payload.rpartition(SIGNATURE_START)[0])
        self.signature.write_bytes(base64.b64decode(command["signature"]))
        openssl("pkeyutl", "-verify", "-pubin", "-inkey", self.public, "-rawin",
                "-in", self.covered, "-sigfile", self.signature)
        assert list(command)[-1] == "signature"
        return command


@pytest.fixture
def keys(tmp_path):
    return [Key(tmp_path, name) for name in ("old", "new", "stranger")]


@contextlib.contextmanager
def verifying_fleet(broker, public_keys):
    """Runs car-0001 and car-0002, and yields when both have subscribed."""
    def subscribers():
        return {each["client_id"] for each in broker.get("/v1/subscriptions")["subscriptions"]}

    command = [naru_binary(), "fleet", "-n", "2", "-p", str(broker.port), "--rate", "0.1",
               "--command-key", public_keys]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as fleet:
        try:
            wait_until(lambda: {"car-0001", "car-0002"} <= subscribers(), 30, "the subscriptions")
            yield
        finally:
            fleet.kill()


def test_commands_are_signed_and_a_reload_rotates_the_key(start_broker, join, dial, keys):
    old, new, _ = keys
    broker = start_broker(f"command_signing_key {old.private}")

    def reload(old_text, new_text):
        broker.config_file.write_text(broker.config_file.read_text().replace(old_text, new_text))
        return run_naru(broker, "config", "reload")

    car = take_commands(join(broker, V5, "car"))
    take_commands(join(broker, V5, "parked", **keep(V5))).disconnect()
    payload = {"text": '한 "\\', "n": [1, None], "signature": "part of the payload"}
    sent = send_command(broker, "car", "c1", payload=payload)
    received = old.verify(car.take().payload)
    for field in "device", "id", "name", "payload", "expires_at":
        assert received[field] == sent[field]
    body = {"id": "all", "devices": ["car", "parked"], "command": {"name": "lock"}}
    assert broker.api("POST", "/v1/campaigns", body)[0] == 201
    assert old.verify(car.take().payload)["device"] == "car"
    parked = reconnect(broker, dial, V5, "parked")
    assert old.verify(parked.take().payload)["device"] == "parked"

    old.private.write_text(old.private.read_text()[:60])
    refused = run_naru(broker, "config", "reload")
    assert refused.returncode != 0 and "Ed25519" in refused.stdout + refused.stderr, refused
    send_command(broker, "car", "c2")
    assert old.verify(car.take().payload)["id"] == "c2"
    old.private.write_text(new.private.read_text())
    assert run_naru(broker, "config", "reload").returncode == 0
    send_command(broker, "car", "c3")
    assert new.verify(car.take().payload)["id"] == "c3"
    assert reload("command_signing_key", "# command_signing_key").returncode == 0
    send_command(broker, "car", "c4")
    assert set(json.loads(car.take().payload)) == {"id", "name", "payload", "expires_at"}


def test_a_wrong_key_file_is_reported(tmp_path):
    key, config = Key(tmp_path, "good"), tmp_path / "narud.conf"
    openssl("genpkey", "-algorithm", "ed448", "-out", tmp_path / "ed448")
    openssl("pkey", "-in", key.private, "-aes128", "-passout", "pass:secret",
            "-out", tmp_path / "encrypted")
    (tmp_path / "empty").touch()

    def run(*command):
        return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=60, check=False)

    for name in "good.key", "good.pub", "ed448", "encrypted", "empty", "missing":
        config.write_text(f"listener auto 127.0.0.1\ncommand_signing_key {tmp_path / name}\n")
        done = run(narud_binary(), "--check", "-c", config, "--data", tmp_path / "data")
        if name == "good.key":
            assert done.returncode == 0, done
        else:
            assert done.returncode != 0 and f"{config}:2" in done.stdout and name in done.stdout


def test_the_fleet_runs_only_genuine_commands(start_broker, join, keys, tmp_path):
    old, new, stranger = keys
    # With another prefix, the fleet's command topics are ordinary ones that a client can write to.
    relay = start_broker(f"command_signing_key {old.private}\ncommand_prefix issued")
    tap = join(relay, V5, "tap")
    tap.subscribe("issued/tap/commands/+", 1)
    send_command(relay, "tap", "redirected", name="ping")
    for_tap = tap.take().payload
    sender = join(relay)
    sender.subscribe("vehicles/+/commands/+/reply", 1)
    (tmp_path / "trusted").write_text(old.public.read_text() + new.public.read_text())

    def outcome(command_id, payload, device="car-0001"):
        topic = f"vehicles/{device}/commands/{command_id}"
        sender.publish(topic, payload, 1)
        while True:
            message = sender.take()
            assert message.topic == f"{topic}/reply"
            answer = json.loads(message.payload)
            if answer["state"] not in ("accepted", "running"):
                return answer["result"].get("reason", answer["state"])

    def ping(command_id, lifetime=600):
        return {"id": command_id, "name": "ping", "payload": None, "device": "car-0001",
                "expires_at": int(time.time() + lifetime) * 1000}

    with verifying_fleet(relay, tmp_path / "trusted"):
        genuine = old.sign(ping("c1"))
        assert outcome("c1", genuine.replace(b"ping", b"honk")) == "invalid signature"
        assert outcome("c1", json.dumps(ping("c1"))) == "invalid signature"
        assert outcome("c1", stranger.sign(ping("c1"))) == "invalid signature"
        assert outcome("c1", genuine[:-1] + b',"name":"honk"}') == "invalid signature"
        assert outcome("c1", genuine, "car-0002") == "signed for another device or id"
        assert outcome("c2", genuine) == "signed for another device or id"
        assert outcome("redirected", for_tap) == "signed for another device or id"
        assert outcome("c3", old.sign(ping("c3", -2))) == "expired"
        assert outcome("c1", genuine) == "succeeded"
        assert outcome("c4", new.sign(ping("c4"))) == "succeeded"
        assert "replay" in outcome("c1", genuine)

    broker = start_broker(f"command_signing_key {new.private}")
    with verifying_fleet(broker, tmp_path / "trusted"):
        send_command(broker, "car-0001", "c1", name="ping")
        assert await_command(broker, "car-0001", "c1", "succeeded")["result"] == {"pong": True}
        new.private.write_text(stranger.private.read_text())
        assert run_naru(broker, "config", "reload").returncode == 0
        send_command(broker, "car-0001", "c2", name="ping")
        refused = await_command(broker, "car-0001", "c2", "rejected")
        assert refused["result"] == {"reason": "invalid signature"}
    done = run_naru(broker, "fleet", "-p", broker.port, "--duration", "1s",
                    "--command-key", old.private)
    assert done.returncode != 0 and "Ed25519" in done.stderr, done
