"""The examples of deploy/examples/trackers: their messages, and the car that each describes."""

import collections
import re

from narud_server import ROOT

EXAMPLES = ROOT / "deploy" / "examples" / "trackers"
MEASURED_AT = 1_767_258_000_000  # Of the newest sample, in each format that has times.

Car = collections.namedtuple("Car", "id field speed lat lon rows")
CARS = {
    "fleetwise": Car("suv1", "speed", 12.5, 47.6205, -122.3493, 2),
    "flespi": Car("350000000000002", "position.speed", 73, 59.437, 24.7536, 1),
    "ovms": Car("LEAF1", "v_p_speed", 41.5, 51.5027, -0.1527, 7),
    "owntracks": Car("fleet-van1", "vel", 27, 48.8656, 2.3212, 1),
    "ruptela": Car("860000000000001", "speed", 38, 54.6872, 25.2797, 1),
    "socar": Car("car-0001", "speed", 18, 37.5445, 127.0443, 3),
    "tesla": Car("5YJ3EXAMPLE000001", "VehicleSpeed", 35.5, 37.7694, -122.4862, 2),
    "tesla-mqtt": Car("5YJ3EXAMPLE000002", "VehicleSpeed", 22.5, 30.2669, -97.7729, 4),
    "teslamate": Car("tesla-1", "speed", 64, 52.5145, 13.3501, 8),
    "teltonika": Car("350000000000001", "speed", 52, -33.4372, -70.6344, 1),
    "traccar": Car("350000000000003", "speed", 46.3, -36.8485, 174.7633, 1),
}
UNTIMED = {"ovms", "tesla-mqtt", "teslamate"}


def sections(name):
    """Returns the configuration without its listener."""
    text = (EXAMPLES / f"{name}.conf").read_text()
    text = text.replace("listener 1883 127.0.0.1\nallow_anonymous true\n", "")
    return re.sub(r"(?m)^(lookup|proto_file) ", rf"\g<0>{EXAMPLES}/", text)


def messages(name):
    if name == "fleetwise":
        return [("fleetwise/vehicles/suv1/signals", (EXAMPLES / "fleetwise.bin").read_bytes())]
    lines = (EXAMPLES / f"{name}.txt").read_text().splitlines()
    return [line.partition(" ")[::2] for line in lines]
