"""The steps that actions are made of. Each changes both the broker and the model."""

import base64
import itertools

from fleet_clients import PASSWORD, Car, Link, Meter, NetworkServer, PiLink, Thing, Worker
from fleet_model import STOPPED, Command, Device, Model
from fleet_site import PATIENCE_SECONDS
from narud_server import wait_until
from raw_mqtt import V5, V311

FINISHED = ("succeeded", "failed")
GUARD_AGE_SECONDS = 3600  # Longer than a run.


class Fleet:
    def __init__(self, site, choices):
        self.site, self.choices = site, choices
        self.model = Model()
        self.clients = {}  # By device.
        self.secrets = {}  # The response that created each token, also of revoked ones.
        self.network_server = NetworkServer(site)
        self.workers = [Worker(site, f"worker-{letter}") for letter in "ab"]
        self.numbers = itertools.count(1)

    def new_name(self, stem):
        """The random part spreads the names of different seeds over the lanes."""
        return f"{stem}-{next(self.numbers)}-{self.choices.randrange(1000)}"

    def pick(self, *kinds):
        return self.choices.choice(self.model.of_kind(*kinds or ("car", "thing", "meter")))

    def links(self):
        return [*dict.fromkeys(client.link for client in self.clients.values()), *self.workers]

    # Definitions and credentials

    def change_record_set(self, method, path, body=None):
        """Returns once every running node has the change."""
        down = len(self.site.nodes) - len(self.site.running())

        def is_everywhere(answer):
            return "error" not in answer and len(answer.get("missing", ())) <= down

        answer = self.site.call(method, path, body)
        if not is_everywhere(answer):  # A node that confirms a later change has this one too.
            later = ("PUT", "/v1/acl/own-topics", self.model.definitions["acl"]["own-topics"])
            wait_until(lambda: is_everywhere(self.site.call(*later)), PATIENCE_SECONDS, path)
        return answer

    def define(self, collection, name, **body):
        self.model.definitions[collection][name] = body
        self.change_record_set("PUT", f"/v1/{collection}/{name}", body)

    def undefine(self, collection, name):
        del self.model.definitions[collection][name]
        self.change_record_set("DELETE", f"/v1/{collection}/{name}")

    def create_token(self, name, role, **limits):
        body = {"name": name, "role": role, "aws": True, **limits}
        status, answer, is_repeat = self.site.request("POST", "/v1/tokens", body)
        if is_repeat and status == 409:  # The secret was lost with the first response.
            self.site.call("DELETE", f"/v1/tokens/{name}")
            self.create_token(name, role, **limits)
            return
        assert status == 201, answer
        self.model.tokens[name], self.secrets[name] = role, answer

    def issue_certificate(self, link):
        path = f"/v1/ca/identities/{link.client_id}/certificates"
        status, answer, is_repeat = self.site.request("POST", path, {"template": "device"})
        assert status == 201, answer
        if is_repeat:  # The first request may have issued one too.
            self.remove_identity(link)
            self.issue_certificate(link)
            return
        link.certificate = self.site.ca.save(answer["certificate"], answer["private_key"])
        self.model.certificates[link.client_id][answer["id"]] = "valid"

    def remove_identity(self, link):
        self.change_record_set("DELETE", f"/v1/ca/identities/{link.client_id}")
        self.model.certificates[link.client_id].clear()

    # Devices

    def add_device(self, kind):
        """Every second car has a password and MQTT 3.1.1, and the others a certificate."""
        name = f"{self.choices.getrandbits(64):016x}" if kind == "meter" else self.new_name(kind)
        if kind == "meter":
            client = Meter(self.network_server, name)
        elif kind == "car" and len(self.model.of_kind("car")) % 2:
            has_pi = len(self.model.of_kind("car")) == 3
            client = Car(self.site, name, V311, PiLink if has_pi else Link)
            self.define("users", name, password=PASSWORD)
        else:
            client = Car(self.site, name, V5) if kind == "car" else Thing(self.site, name)
            self.issue_certificate(client.link)
        device = Device(name, kind, online=bool(client.link.client))
        self.model.devices[name], self.clients[name] = device, client
        client.link.devices.append(device)
        self.report(device, {"speed": 90, "lat": 37.5, "lon": 127})

    def disconnect(self, link):
        link.drop()
        path = f"/v1/clients/{link.client_id}"
        wait_until(lambda: not self.site.call("GET", path)["connected"], PATIENCE_SECONDS, path)

    def publish_report(self, device, values, **options):
        """Notes the report's stream records. The caller notes its effect on the state."""
        self.settle(device)
        client, serial, attempts = self.clients[device.name], next(self.numbers), itertools.count()
        print(f"  {device.name} reports {values} {options or ''}")

        def publish():
            if next(attempts):
                self.model.resent.add(serial)
            client.report(values, serial, **options)

        client.link.run(publish)
        if device.kind == "car":
            self.model.append_telemetry(device, serial)
        elif device.kind == "meter":
            self.model.streams["uplinks"].append((device.name, serial))

    def report(self, device, values, **options):
        self.publish_report(device, values, **options)
        device.report(values)
        self.settle(device)

    # Commands

    def new_guard(self, **more):
        return {"condition": self.choices.choice(STOPPED), "max_age_s": GUARD_AGE_SECONDS, **more}

    @staticmethod
    def command_body(command_id, guard):
        payload = {"fPort": 1, "data": base64.b64encode(command_id.encode()).decode()}
        body = {"name": "stop_engine", "payload": payload, "expires_s": 86400}
        return {**body, "guard": guard} if guard else body

    def send_command(self, device, guard=None):
        command_id = self.new_name("command")
        print(f"  {device.name} is sent {command_id} with the guard {guard}")
        body = {"id": command_id, **self.command_body(command_id, guard)}
        self.site.call("POST", f"/v1/devices/{device.name}/commands", body)
        device.commands[command_id] = Command(guard)
        if device.online:
            self.settle(device)
        return command_id

    def stored_state(self, device, command_id):
        """Returns None if the ledger does not have the command."""
        path = f"/v1/devices/{device.name}/commands/{command_id}"
        return self.site.request("GET", path)[1].get("state")

    def settle(self, device):
        """Connects the device, and lets it finish the commands that the model allows."""
        allowed = set()  # Outlives a connection, on which a command may have arrived.
        self.clients[device.name].link.run(lambda: self._run_commands(device, allowed))

    def _run_commands(self, device, allowed):
        client = self.clients[device.name]
        while True:
            due = {name for name in device.queued() if device.verdict(name) == "delivered"}
            allowed |= due
            received = client.receive(due)
            new = {name for name in received if device.commands[name].state not in FINISHED}
            assert new <= allowed, f"{new - allowed} must not reach {device}"
            if not new:
                assert not due, f"{due} did not reach {device}"
                break
            for name in sorted(new):
                state = "failed" if name.endswith(("0", "1", "2")) else "succeeded"
                client.link.run(lambda name=name, state=state: client.finish(name, state))
                device.commands[name].state = state
        for name in device.queued():
            self._check_withheld(device, name)

    def _check_withheld(self, device, command_id):
        verdict = device.verdict(command_id)

        def has_verdict():
            state = self.stored_state(device, command_id)
            assert state in ("queued", verdict), f"{command_id} is {state}, not {verdict}: {device}"
            return state == verdict

        wait_until(has_verdict, PATIENCE_SECONDS, f"the rejection of {command_id}")
        device.commands[command_id].state = verdict

    def settle_all(self):
        """Also restores the connections that a failover has closed."""
        for device in self.model.devices.values():
            if device.online or device.kind == "meter":
                self.settle(device)

    def kill(self, nodes):
        self.site.kill(nodes)
        for link in self.links():
            if link.node in nodes:
                self.disconnect(link)
        self.settle_all()
