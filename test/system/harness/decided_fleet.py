"""A fleet that revokes, renews, erases and cancels after a backup, and the ledger of its data."""

import json
import time

from cluster_actions import metric, naru
from device_ca import set_template
from http_api import ApiClient, create_token
from narud_server import STATE_RULE, let_pass, wait_until

TRIP_SECTIONS = f"{STATE_RULE}time measured_at\ntrip drive\nbegin speed > 5\nodometer km * 1000\n"
UNLOCK = {"name": "unlock"}
MINUTE = 60_000


def call(node, method, path, body=None):
    status, answer = node.api(method, path, body)
    assert status < 300, answer
    return answer


def now():
    """Returns a time that is apart from what happens before and after it."""
    let_pass(0.02)
    moment = int(time.time() * 1000)
    let_pass(0.02)
    return moment


def state_of(node, device, command):
    return node.get(f"/v1/devices/{device}/commands/{command}")["state"]


def await_shipped(nodes):
    """The leader's copy of the records follows a noted decision within a second."""
    let_pass(1.2)
    wait_until(
        lambda: not any(metric(node, "naru_backup_decisions_lag_seconds") for node in nodes), 30
    )
    let_pass(0.8)


def fleet_settings(ca, lines=""):
    passwords = ca.directory / "passwords"
    passwords.touch(0o600)
    return ca.settings(f"password_file {passwords}\n{lines}")


def lake_section(directory):
    return f"sink file lake\nfrom telemetry\ndirectory {directory}\nrotate_after 1s\n"


class Fleet:
    """Makes what the backup has. `ledger` has the samples that a restore must show, by device."""

    def __init__(self, ca, node):
        self.ca, self.begin = ca, now() - 30 * MINUTE
        set_template(node)
        self.stolen = ca.issue(node, "stolen")
        claim = ca.issue(node, "factory", "--claim", "--template", "car")
        self.car = ca.obtain(ca.join(node, claim), parameters={"name": "car"})
        self.token = create_token(node, "commander", "backend")
        for user in "ann", "bob":
            call(node, "PUT", f"/v1/users/{user}", {"password": "leaked"})
        drive = [(self.begin + minute * MINUTE, 100 + minute) for minute in range(6)]
        self.ledger = {car: self.report(node, car, drive) for car in ("taxi", "rented", "sold")}
        call(node, "PUT", "/v1/devices/sold/tags", {"tags": {"owner": "ann"}})
        for command in "cancelled", "kept":
            call(node, "POST", "/v1/devices/van/commands", {"id": command, **UNLOCK})
        backend = ApiClient(node, self.token)
        backend.post("/v1/devices/van/commands", {"id": "revoked", **UNLOCK}).expect(201)
        for name in "stopped", "going":
            plan = {"id": name, "command": UNLOCK, "devices": ["bus", "tram"]}
            call(node, "POST", "/v1/campaigns", plan)
            for device in plan["devices"]:
                path = f"/v1/devices/{device}/commands/campaign-{name}"
                wait_until(lambda path=path: node.api("GET", path)[0] == 200)

    def report(self, node, device, times_and_km):
        samples = [{"measured_at": at, "speed": 60, "km": km} for at, km in times_and_km]
        client = self.ca.join(node, client_id=device)
        for sample in samples:
            assert client.publish(f"vehicles/{device}/telemetry", json.dumps(sample), 1).code == 0
        client.disconnect()
        return samples

    def decide_first(self, node):
        self.report(node, "taxi", [(now(), 130)])  # No backup has it.
        naru(node, "ca", "revoke", "stolen")
        call(node, "DELETE", "/v1/users/ann")
        call(node, "DELETE", "/v1/devices/sold?all=true")
        del self.ledger["sold"]
        self.after_sale = now()
        call(node, "DELETE", "/v1/devices/van/commands/cancelled")

    def decide_then(self, node):
        self.car = self.ca.obtain(self.ca.join(node, self.car))
        call(node, "PUT", "/v1/users/bob", {"password": "changed"})
        call(node, "PUT", "/v1/bans/client/thief", {})
        call(node, "DELETE", "/v1/tokens/backend")
        call(node, "DELETE", "/v1/campaigns/stopped")
        rental = f"from={self.begin}&to={self.begin + 2 * MINUTE}"
        call(node, "DELETE", f"/v1/devices/rented?{rental}")
        del self.ledger["rented"][:3]

    def check(self, node):
        self.check_logins(node)
        self.check_commands(node)
        assert node.api("GET", "/v1/devices/sold")[0] == 404
        self.check_samples(node)
        # Of what the sold car has buffered, only the samples from before its erasure are refused.
        self.report(node, "sold", [(self.begin, 100)])
        self.ledger["sold"] = self.report(node, "sold", [(self.after_sale, 109)])
        self.check_samples(node)
        self.report(node, "taxi", [(now(), 132)])
        across = node.get(f"/v1/devices/taxi/distance?from={self.begin}")
        assert across["status"] == "cut"
        assert across["distance_min_m"] <= 32_000 <= across["distance_max_m"]

    def check_lake(self, directory):
        """The sink of lake_section() has started with the restored data, before any erasure."""

        def sent():
            files = directory.rglob("[!.]*.ndjson")
            return [json.loads(line) for each in files for line in each.read_text().splitlines()]

        wait_until(lambda: len(sent()) >= sum(map(len, self.ledger.values())), 30, "the sink")
        assert by_device(sent()) == self.ledger

    def check_logins(self, node):
        self.ca.expect_rejected(node, self.stolen)
        self.ca.join(node, self.car)
        self.ca.join(node, client_id="thief", expect_code=0x8A)
        self.ca.join(node, username="bob", password="changed")
        self.ca.join(node, username="bob", password="leaked", expect_code=0x86)
        assert node.api("GET", "/v1/users/ann")[0] == 404
        assert ApiClient(node, self.token).get("/v1/status").status == 401

    def check_commands(self, node):
        assert state_of(node, "van", "cancelled") == state_of(node, "van", "revoked") == "cancelled"
        assert state_of(node, "bus", "campaign-stopped") == "cancelled"
        assert node.get("/v1/campaigns/stopped")["state"] == "cancelled"
        held = {each["id"] for each in node.get("/v1/held-commands")["commands"]}
        assert held == {"kept", "campaign-going"}

    def check_samples(self, node):
        assert by_device(node.records("telemetry")) == self.ledger
        for device, samples in self.ledger.items():
            path, first, last = f"/v1/devices/{device}", samples[0], samples[-1]
            assert node.get(f"{path}/state")["reported"] == last
            history = node.get(f"{path}/history?from=0&signals=km")["signals"]["km"]
            assert history == [[each["measured_at"], each["km"]] for each in samples]
            if first is not last:
                span = f"from={first['measured_at']}&to={last['measured_at']}"
                distance = node.get(f"{path}/distance?{span}")
                assert distance["status"] == "complete", distance
                assert distance["distance_m"] == (last["km"] - first["km"]) * 1000


def by_device(records):
    """Returns the payloads of a stream's records in the form of Fleet.ledger."""
    samples = {}
    for record in records:
        payload = record["payload"]  # The API shows a string, and a sink an object.
        sample = json.loads(payload) if isinstance(payload, str) else payload
        samples.setdefault(record["key"], []).append(sample)
    return samples
