"""What the broker must contain after the actions so far. The model does no IO."""

import collections
import dataclasses
import functools

# Each holds for the speed 0, and for no other speed that a device of this test reports.
STOPPED = ("speed = 0", "speed < 5", "speed != 90", "not (speed > 0)")
ALERTS = {
    "low-battery": {"when": "battery < 20", "clear": "battery > 25"},
    "stolen": {"when": "ignition = true and tag('status') = 'parked' and not in_zone('depot')"},
}
DEPOT = {
    "type": "Polygon",
    "coordinates": [[[126, 36], [128, 36], [128, 38], [126, 38], [126, 36]]],
}


def merge(document, update):
    """Merges in place, by the rules of AWS IoT shadows."""
    for name, value in update.items():
        if isinstance(value, dict):
            value = merge(document.get(name, {}), value) or None
        if value is None:
            document.pop(name, None)
        else:
            document[name] = value
    return document


def empty(kind):
    return dataclasses.field(default_factory=kind)


@dataclasses.dataclass
class Command:
    guard: dict | None
    state: str = "queued"


@dataclasses.dataclass
class Device:
    name: str
    kind: str  # "car", "thing" (AWS IoT) or "meter" (LoRaWAN).
    online: bool = False  # For a meter: whether its network server is connected.
    reported: dict = empty(dict)
    desired: dict = empty(dict)
    shadows: dict = empty(dict)  # The desired values of each named shadow.
    commands: dict = empty(dict)  # By id, oldest first.
    tags: dict = empty(dict)
    open_alerts: dict = empty(dict)  # Whether each is acknowledged.
    events: list = empty(list)  # Pairs of an alert and "raised" or "cleared".
    trips: list = empty(list)  # The reports of each.
    # A merged speed sets both flags. A report that is not merged or comes from the future clears
    # the first, and a new connection the second.
    speed_is_fit: bool = False
    speed_is_of_this_connection: bool = False

    def connect(self):
        self.online, self.speed_is_of_this_connection = True, False

    def report(self, values):
        merge(self.reported, values)
        if "speed" in values:
            self.speed_is_fit = self.speed_is_of_this_connection = True
        if "battery" in values and not 20 <= values["battery"] <= 25:
            self.set_alert("low-battery", values["battery"] < 20)
        if "ignition" in values:
            is_outside = values["ignition"] and not 36 < values["lat"] < 38
            self.set_alert("stolen", is_outside and self.tags.get("status") == "parked")

    def set_alert(self, name, is_raised):
        if is_raised == (name in self.open_alerts):
            return
        self.events.append((name, "raised" if is_raised else "cleared"))
        if is_raised:
            self.open_alerts[name] = False
        else:
            del self.open_alerts[name]

    def queued(self):
        return [name for name, command in self.commands.items() if command.state == "queued"]

    def verdict(self, command_id):
        """Returns what becomes of a queued command now: "delivered", "rejected" or "queued"."""
        guard = self.commands[command_id].guard
        if not self.online:
            return "queued"
        if guard is None:
            return "delivered"
        holds = self.speed_is_fit and self.reported.get("speed") == 0
        if guard.get("for_s"):  # Longer than a run.
            return "queued"
        if guard.get("wait"):
            return "delivered" if holds and self.speed_is_of_this_connection else "queued"
        return "delivered" if holds else "rejected"

    def command_states(self):
        return {name: command.state for name, command in self.commands.items()}


def mapping_to(kind):
    return empty(functools.partial(collections.defaultdict, kind))


@dataclasses.dataclass
class Model:
    devices: dict = empty(dict)
    campaigns: dict = empty(dict)  # The names of each campaign's devices.
    # The bodies of the PUT requests, by collection (such as "users") and name.
    definitions: dict = mapping_to(dict)
    tokens: dict = empty(dict)  # The role, by name.
    certificates: dict = mapping_to(dict)  # The state, by device and fingerprint.
    retained: dict = empty(dict)
    # The key and serial number of each record, by stream.
    streams: dict = mapping_to(list)
    resent: set = empty(set)  # Serial numbers that a client sent again, which may be stored twice.
    consumers: dict = empty(dict)  # How many records of the stream `telemetry` each has read.
    # By sink: how many requests the webhook had accepted when it lost that sink's records.
    rewinds: dict = empty(dict)
    jobs: set = empty(set)  # The serial numbers that the pool of workers must get.
    erased_devices: set = empty(set)
    erased_records: set = empty(set)  # Sinks may have delivered them before.

    def erase_records(self, key, first_serial=0):
        """The records must be newer than the position of every consumer."""
        for records in self.streams.values():
            self.erased_records |= {(k, n) for k, n in records if k == key and n >= first_serial}
            records[:] = [each for each in records if each not in self.erased_records]

    def of_kind(self, *kinds):
        return [device for device in self.devices.values() if device.kind in kinds]

    def copy_rules(self):
        """Returns the rules of the API that copy the telemetry to a stream of their name."""
        rules = self.definitions["rules"]
        return {name: rule for name, rule in rules.items() if rule["to"] == name}

    def append_telemetry(self, car, serial):
        for stream in ("telemetry", *self.copy_rules()):
            self.streams[stream].append((car.name, serial))

    def campaign_results(self, campaign):
        return {
            name: self.devices[name].commands[f"campaign-{campaign}"].state
            for name in self.campaigns[campaign]
        }
