"""The files of deploy/examples/mappings against a replicated cluster.

A raw client plays each product. The device, the sender and the reader of results use three nodes.
"""

import dataclasses
import json
import subprocess

import pytest
from narud_server import ROOT, naru_binary, wait_until
from raw_mqtt import V311
from replicated_cluster import settled_cluster

EXAMPLES = ROOT / "deploy/examples/mappings"
DEADLINE = 60
PASSWORD = "secret"


class Tasmota:
    login = None

    def __init__(self, device, topic):
        self.device = self.client_id = device
        self.topic, self.filter = topic, f"cmnd/{topic}/#"
        self.state_when_on = {"POWER": "ON", "UptimeSec": 300, "ENERGY": {"Power": 42}}
        self.guard_of_on = "POWER = 'ON'"

    def request(self, name, _):
        return f"cmnd/{self.topic}/POWER", name.upper()

    def result(self, name, _):
        return f"stat/{self.topic}/RESULT", {"POWER": name.upper()}

    def error(self, _):
        return f"stat/{self.topic}/RESULT", {"Command": "Unknown"}

    def other_answer(self):
        return f"stat/{self.topic}/RESULT", {"TelePeriod": 300}

    def reports(self, name):
        return [
            (f"tele/{self.topic}/STATE", {"UptimeSec": 300, "POWER": "OFF"}),
            (f"tele/{self.topic}/SENSOR", {"ENERGY": {"Power": 42}}),
            self.result(name, None),
        ]


class Zigbee2Mqtt:
    client_id = login = "zigbee2mqtt"
    filter = "zigbee2mqtt/+/set"

    def __init__(self, device):
        self.device, self.topic = device, f"zigbee2mqtt/{device}"
        self.state_when_on = {"state": "ON", "linkquality": 120, "availability": "online"}
        self.guard_of_on = "state = 'ON' and availability = 'online'"

    def request(self, name, _):
        return f"{self.topic}/set", f'{{"state":"{name.upper()}"}}'

    def result(self, name, _):
        return self.topic, {"state": name.upper(), "linkquality": 120}

    def other_answer(self):
        return self.topic, {"linkquality": 120}

    def reports(self, name):
        return [
            ("zigbee2mqtt/bridge/state", {"state": "online"}),
            (f"{self.topic}/availability", {"state": "online"}),
            self.result(name, None),
        ]


class Shelly:
    login = None

    def __init__(self, device):
        self.device = self.client_id = device
        self.filter = f"{device}/rpc"
        self.state_when_on = {"output": True, "apower": 42.5}
        self.guard_of_on = "output = true"

    def request(self, name, command_id):
        frame = {"id": command_id, "src": f"{self.device}/naru", "method": "Switch.Set",
                 "params": {"id": 0, "on": name == "on"}}
        return self.filter, json.dumps(frame, separators=(",", ":"))

    def _answer(self, command_id, **outcome):
        source = f"{self.device}/naru"
        return f"{source}/rpc", {"id": command_id, "src": self.device, "dst": source, **outcome}

    def result(self, name, command_id):
        return self._answer(command_id, result={"was_on": name == "off"})

    def error(self, command_id):
        return self._answer(command_id, error={"code": -105, "message": "not found"})

    def other_answer(self):
        return self.error("another-command")

    def reports(self, name):
        changes = [{"switch:0": {"id": 0, "output": name == "on", "source": "MQTT"}},
                   {"switch:0": {"id": 0, "apower": 42.5}},
                   {"sys": {"uptime": 300}}]
        return [(f"{self.device}/events/rpc",
                 {"src": self.device, "method": "NotifyStatus", "params": {"ts": 1.8e9, **each}})
                for each in changes]


# Each makes a product from the last six digits of its address.
PRODUCTS = {
    "tasmota": lambda digits: Tasmota(f"DVES_{digits}", f"tasmota_{digits}"),
    "tasmota-named": lambda digits: Tasmota(f"plug{digits}", f"plug{digits}"),
    "shelly": lambda digits: Shelly(f"shellyplugsg3-8cbfea{digits}"),
    "zigbee2mqtt": lambda digits: Zigbee2Mqtt(f"0x00158d0001{digits}"),
}
ADDRESSES = iter(range(300_000, 400_000))


@dataclasses.dataclass
class Plug:
    product: object
    digits: str
    client: object
    nodes: list

    @property
    def path(self):
        return f"/v1/devices/{self.product.device}"

    def publish(self, topic, payload):
        """QoS 1, so that the broker has stored the message when this returns."""
        self.client.publish(topic, json.dumps(payload), 1)

    def report(self, name):
        for message in self.product.reports(name):
            self.publish(*message)

    def send(self, name, command_id, **fields):
        body = {"id": command_id, "name": name, "expires_s": 900, **fields}
        status, answer = self.nodes[1].api("POST", f"{self.path}/commands", body)
        assert status == 201, answer

    def expect_request(self, name, command_id):
        message = self.client.take(DEADLINE)
        assert (message.topic, message.payload.decode()) == self.product.request(name, command_id)
        assert (message.qos, message.retain) == (0, False)

    def command(self, command_id):
        return self.nodes[2].get(f"{self.path}/commands/{command_id}")

    def await_state(self, command_id, state):
        wait_until(lambda: self.command(command_id)["state"] == state, DEADLINE,
                   f"the state {state} of {command_id}")
        return self.command(command_id)


@pytest.fixture(scope="module")
def file_nodes(tmp_path_factory):
    passwords = tmp_path_factory.mktemp("mappings") / "passwords"
    subprocess.run([naru_binary(), "passwd", passwords, Zigbee2Mqtt.login], input=PASSWORD,
                   text=True, check=True)
    with settled_cluster(True, f"password_file {passwords}", f"include_dir {EXAMPLES}") as cluster:
        yield cluster.nodes


@pytest.fixture
def plug(request, file_nodes, servers, join):
    servers.extend(file_nodes)
    digits = str(next(ADDRESSES))
    product = PRODUCTS[request.param](digits)
    login = {"username": product.login, "password": PASSWORD} if product.login else {}
    client = join(file_nodes[0], V311, product.client_id, **login)
    client.subscribe(product.filter, 0)
    return Plug(product, digits, client, file_nodes)


def test_each_file_has_a_product():
    assert {file.stem for file in EXAMPLES.glob("*.conf")} <= set(PRODUCTS)


@pytest.mark.parametrize("plug", PRODUCTS, indirect=True)
def test_command_succeeds_only_with_its_result(plug):
    for name in "on", "off":
        plug.send(name, name)
        plug.expect_request(name, name)
        plug.publish(*plug.product.other_answer())
        assert plug.command(name)["state"] == "sent"
        topic, result = plug.product.result(name, name)
        plug.publish(topic, result)
        assert plug.await_state(name, "succeeded")["result"] == result


@pytest.mark.parametrize("plug", ["tasmota", "tasmota-named", "shelly"], indirect=True)
def test_error_of_the_device_fails_the_command(plug):
    plug.send("on", "c1")
    plug.expect_request("on", "c1")
    topic, error = plug.product.error("c1")
    plug.publish(topic, error)
    assert plug.await_state("c1", "failed")["result"] == error


@pytest.mark.parametrize("plug", ["zigbee2mqtt"], indirect=True)
def test_zigbee_command_without_effect_expires(plug):
    """Zigbee2MQTT reports no error on the device's topic."""
    plug.send("on", "c1")
    plug.expect_request("on", "c1")
    plug.report("off")
    assert plug.command("c1")["state"] == "sent"
    plug.send("off", "c2")
    plug.expect_request("off", "c2")
    plug.await_state("c1", "expired")


@pytest.mark.parametrize("plug", PRODUCTS, indirect=True)
def test_guard_reads_the_reported_state(plug):
    guard = {"condition": plug.product.guard_of_on, "max_age_s": 900}
    plug.report("off")
    plug.send("on", "withheld", guard=guard)
    assert "does not hold" in plug.await_state("withheld", "rejected")["result"]["reason"]
    plug.report("on")
    plug.send("off", "allowed", guard=guard)
    plug.expect_request("off", "allowed")


@pytest.mark.parametrize("plug", PRODUCTS, indirect=True)
def test_plug_is_listed_once_with_presence_and_state(plug):
    node, product = plug.nodes[2], plug.product
    plug.report("on")
    plug.publish(*product.other_answer())
    assert node.get(f"{plug.path}/state")["reported"] == product.state_when_on
    wait_until(lambda: node.get(plug.path)["connected"], DEADLINE, "the presence")
    [listed] = node.get(f"/v1/devices?find={plug.digits}")["devices"]
    assert (listed["id"], listed["connected"]) == (product.device, True)
    assert listed["last_seen"]
    assert node.get(plug.path)["mapped_commands"] == ["on", "off"]
    assert not node.get("/v1/devices?find=bridge")["devices"]
    assert not node.records("dead-letter")
    plug.client.close()
    wait_until(lambda: not node.get(plug.path)["connected"], DEADLINE, "the disconnect")
