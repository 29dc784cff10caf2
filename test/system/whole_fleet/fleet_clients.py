"""The MQTT side of cars, AWS IoT things and LoRaWAN meters.

Each kind has report(), receive() and finish(). receive() returns once the expected commands have
arrived, and gives the ids of all that have.
"""

import gzip
import json
import time

from chirpstack import COMMANDS, event, integration, json_format
from fleet_site import PATIENCE_SECONDS
from narud_server import Server, let_pass, wait_until
from raw_mqtt import V5, Client, Closed, Kind, Missing, connect_packet, frame, keep

PASSWORD = "secret"
UNAVAILABLE = (0x03, 0x88, 0x89)  # CONNACK codes of MQTT 3.1.1 and 5 that ask for a new attempt.


class Link:
    """One MQTT client, which carries the traffic of these devices of the model."""

    def __init__(self, site, client_id, topic_filter, version=V5):
        self.site, self.client_id, self.filter = site, client_id, topic_filter
        self.version = version
        self.devices = []
        self.certificate = None  # Without one, the client uses its password.
        self.client = self.node = None
        self.has_session = False

    def connect(self):
        self.node = self.site.any_node()
        self.client = self.site.ca.dial(self.node, self.certificate, self.version)
        options = keep(self.version, 86400)
        if not self.certificate:
            options.update(username=self.client_id, password=PASSWORD)
        self.client.send(connect_packet(self.client_id, self.version, keep_alive=0, **options))
        connack = self.client.expect(Kind.CONNACK, PATIENCE_SECONDS)
        if connack.code in UNAVAILABLE:
            raise Closed("the node is unavailable")
        assert connack.code == 0, f"{self.client_id}: {connack}"
        for device in self.devices:
            device.connect()
        if self.has_session:
            assert connack.session_present, f"the session of {self.client_id} is lost"
        else:
            assert self.client.subscribe(self.filter, 1) == 1
            self.has_session = True

    def drop(self):
        if self.client:
            self.client.close()
        self.client = self.node = None
        for device in self.devices:
            device.online = False

    def run(self, step):
        """Calls step() with the client connected, and again after each loss of the connection.

        A slow failover closes connections, and a node that has just started rejects certificates.
        A single node must keep a connection that it has accepted.
        """

        def attempt():
            may_fail = True
            try:
                if not self.client:
                    self.connect()
                may_fail = self.site.is_cluster
                step()
            except (Closed, Missing, OSError) as error:
                if not may_fail:
                    raise
                print(f"  {self.client_id} connects again: {error}")
                self.drop()
                let_pass(0.2)
            return self.client

        wait_until(attempt, PATIENCE_SECONDS, f"a connection of {self.client_id}")

    def publish(self, topic, payload):
        packet_id = self.client.publish_unanswered(topic, payload)
        puback = self.client.await_kind(Kind.PUBACK, PATIENCE_SECONDS)
        assert puback.packet_id == packet_id and puback.code < 0x80, f"{topic}: {puback}"

    def take_messages(self, is_complete):
        """Yields messages until is_complete(), and then those that have already arrived."""
        self.client.send(frame(Kind.PINGREQ))
        self.client.await_kind(Kind.PINGRESP, PATIENCE_SECONDS)
        while not is_complete() or any(p.kind == Kind.PUBLISH for p in self.client.set_aside):
            yield self.client.take(PATIENCE_SECONDS)


class PiLink(Link):
    """The client is on a Pi, whose bridge has the client's id. Each connection has a new Pi."""

    pi = None

    def connect(self):
        self.node, name = self.site.any_node(), self.client_id
        bridge = f"""
            connection centre
            address 127.0.0.1:{self.node.port}
            clientid {name}
            username {name}
            password {PASSWORD}
            start_type once
            notifications false
            topic {self.filter} in 1
            topic vehicles/{name}/# out 1
        """
        self.pi = Server("", bridge)
        self.site.pis.append(self.pi)
        self.pi.start()
        self.await_bridge(lambda: "bridge_up" in self.pi.log())
        for device in self.devices:
            device.connect()
            device.speed_is_fit = False  # A newer report may still be in the bridge's queue.
        self.client = Client(self.pi.port, self.version)
        self.client.connect(name, keep_alive=0)
        self.client.subscribe(self.filter, 1)

    def await_bridge(self, condition):
        wait_until(lambda: "bridge_down" in self.pi.log() or condition(), PATIENCE_SECONDS)
        if "bridge_down" in self.pi.log():
            raise Closed("the bridge is down")

    def drop(self):
        super().drop()
        if self.pi:
            self.pi.kill9()
        self.pi = None

    def publish(self, topic, payload):
        super().publish(topic, payload)
        self.await_bridge(lambda: self.pi.session(f"local.{self.client_id}")["queued"] == 0)
        assert not self.pi.records("dead-letter")

    def take_messages(self, is_complete):
        def has_message():
            self.client.ping()
            return self.client.set_aside

        while True:
            self.await_bridge(lambda: has_message() or is_complete())
            if not self.client.set_aside:
                return
            yield self.client.take()


def next_millisecond():
    """Returns a time in Unix milliseconds that is later than all that the broker has seen."""
    let_pass(0.005)
    return time.time_ns() // 1_000_000


class Car:
    def __init__(self, site, name, version, link=Link):
        self.prefix = f"vehicles/{name}"
        self.link = link(site, name, f"{self.prefix}/commands/+", version)
        self.received = set()

    def report(self, values, serial, age_s=0, ticks_per_second=1000, is_fix_dated=False):
        measured_at = (next_millisecond() - 1000 * age_s) * ticks_per_second // 1000
        payload = {**values, "serial": serial, "measured_at": measured_at}
        if "lon" in values and not is_fix_dated:
            del payload["measured_at"]  # By the car's own clock, such a jump would be no fix.
        self.link.publish(f"{self.prefix}/telemetry", json.dumps(payload))

    def upload(self, samples, copies=1):
        """Sends a compressed batch, newest sample first."""
        timed = [{**each, "measured_at": next_millisecond()} for each in samples]
        payload = json.dumps({"samples": timed[::-1] * copies}).encode()
        self.link.publish(f"{self.prefix}/batch", gzip.compress(payload))

    def send_feed(self, cars):
        next_millisecond()
        self.link.publish(f"{self.prefix}/feed", json.dumps({"cars": cars}))

    def send_protobuf(self, values):
        message = self.link.site.report_type(**values, measured_at=next_millisecond())
        self.link.publish(f"{self.prefix}/protobuf", message.SerializeToString())

    def send_job(self, serial):
        self.link.publish(f"{self.prefix}/jobs", str(serial))

    def receive(self, expected):
        for message in self.link.take_messages(lambda: expected <= self.received):
            command = json.loads(message.payload)
            assert command["device"] == self.link.client_id and command["signature"]
            self.received.add(command["id"])
        return self.received

    def finish(self, command_id, state):
        self.link.publish(f"{self.prefix}/commands/{command_id}/reply", f'{{"state":"{state}"}}')


class Thing:
    """Reports to its classic shadow, and fetches its commands as jobs."""

    def __init__(self, site, name):
        self.prefix = f"$aws/things/{name}"
        self.link = Link(site, name, f"{self.prefix}/jobs/start-next/+")
        self.requests = 0

    def update_shadow(self, state, name=None):
        shadow = f"shadow/name/{name}" if name else "shadow"
        self.link.publish(f"{self.prefix}/{shadow}/update", json.dumps({"state": state}))

    def report(self, values, serial):
        next_millisecond()
        self.update_shadow({"reported": {**values, "serial": serial}})

    def receive(self, _expected):
        """A thing gets one job at a time."""
        self.requests += 1
        token = str(self.requests)
        self.link.publish(f"{self.prefix}/jobs/start-next", json.dumps({"clientToken": token}))
        while True:
            # A change of leader can lose the response, so there must be time for another request.
            message = self.link.client.take(PATIENCE_SECONDS / 3)
            response = json.loads(message.payload)
            if response.get("clientToken") == token:
                assert message.topic.endswith("/accepted"), response
                return {response["execution"]["jobId"]} if "execution" in response else set()

    def finish(self, command_id, state):
        status = json.dumps({"status": state.upper()})
        self.link.publish(f"{self.prefix}/jobs/{command_id}/update", status)


class Worker(Link):
    """A member of the shared subscription to the cars' jobs."""

    def __init__(self, site, name):
        super().__init__(site, name, "$share/pool/vehicles/+/jobs")
        self.jobs = []  # Serial numbers, in the order of arrival.

    def take_jobs(self):
        for message in self.take_messages(lambda: True):
            self.jobs.append(int(message.payload))


class NetworkServer(Link):
    def __init__(self, site):
        super().__init__(site, "chirpstack", COMMANDS)
        self.downlinks = {}  # The ids of the queue items, by EUI and command id.


class Meter:
    """The data of each downlink is the id of its command."""

    def __init__(self, network_server, eui):
        self.link, self.eui = network_server, eui
        self.downlinks = network_server.downlinks.setdefault(eui, {})

    def report(self, values, serial):
        next_millisecond()
        self.link.publish(*event("up", self.eui, object=values, f_cnt=serial))

    def receive(self, expected):
        for message in self.link.take_messages(lambda: expected <= set(self.downlinks)):
            downlink = json_format.Parse(message.payload, integration.DownlinkCommand())
            self.link.downlinks[downlink.dev_eui][downlink.data.decode()] = downlink.id
        return set(self.downlinks)

    def finish(self, command_id, state):
        fields = {"queue_item_id": self.downlinks[command_id], "acknowledged": state == "succeeded"}
        self.link.publish(*event("ack", self.eui, **fields))
