"""Each example of deploy/examples/trackers goes through a drive, a garage, a night and a drive."""

import datetime
import json
import re
import shutil
import time

import pytest
from cramjam import snappy

from narud_server import ROOT, wait_until
from protobuf_types import message_types
from stepped_clock import SteppedClock
from tracker_examples import CARS, EXAMPLES, UNTIMED, sections

KM = 1 / 111.195  # In degrees of latitude.
NIGHT = 14 * 3600
LON = 8.5


def iso(second):
    return datetime.datetime.fromtimestamp(second, datetime.UTC).isoformat()


def traccar(at, speed, lat, fixed_at, **attributes):
    position = {
        "deviceTime": iso(at),
        "fixTime": iso(fixed_at),
        "valid": True,
        "latitude": lat,
        "longitude": LON,
        "speed": speed / 1.852,
        "attributes": attributes,
    }
    return [("traccar/positions", {"position": position, "device": {"uniqueId": "car"}})]


def teltonika(at, speed, lat, fixed_at):
    reported = {"ts": at * 1000, "latlng": f"{lat},{LON}", "sat": 9 * (at == fixed_at), "sp": speed}
    return [("teltonika/car/data", {"state": {"reported": reported}})]


def flespi(at, speed, lat, fixed_at):
    position = {"latitude": lat, "longitude": LON, "speed": speed, "valid": at == fixed_at}
    fields = {f"position.{name}": value for name, value in position.items()}
    return [("flespi/message/gw/devices/1", {"ident": "car", "timestamp": at, **fields})]


def ruptela(at, speed, lat, fixed_at):
    position = {"lat": lat * 1e7, "lon": LON * 1e7, "spd": speed, "sat": 9}
    if at != fixed_at:
        position = {"lat": -(2**31), "lon": -(2**31), "spd": 65535, "sat": 255}
    return [("ruptela/car/data", {"ts": at, "pos": position})]


def tesla(at, speed, lat):
    values = {
        "VehicleSpeed": {"invalid": True} if speed is None else {"doubleValue": speed},
        "Location": {"locationValue": {"latitude": lat, "longitude": LON}},
    }
    data = [{"key": key, "value": value} for key, value in values.items()]
    return [("tesla/records", {"vin": "car", "createdAt": iso(at), "data": data})]


def fleetwise(upload, at, speed, lat):
    signals = [
        {"signal_id": number, "double_value": value}
        for number, value in enumerate((speed, lat, LON), 1)
    ]
    message = upload(collection_event_time_ms_epoch=at * 1000, captured_signals=signals)
    return [
        ("fleetwise/vehicles/car/signals", bytes(snappy.compress_raw(message.SerializeToString())))
    ]


# These keep reporting in the garage, with their last speed and position.
WITHOUT_FIX = {"traccar": traccar, "teltonika": teltonika, "flespi": flespi, "ruptela": ruptela}
SILENT = {
    "tesla": tesla,
    "owntracks": lambda at, speed, lat: [
        ("owntracks/a/car", {"_type": "location", "tst": at, "lat": lat, "lon": LON, "vel": speed})
    ],
    "socar": lambda at, speed, lat: [
        (
            "report/car",
            {
                "type": "kinematic",
                "device_no": "car",
                "measurements": [
                    {"timestamp_iso": iso(at), "speed": speed, "lat": lat, "lon": LON}
                ],
            },
        )
    ],
    "ovms": lambda _, speed, lat: [
        (f"ovms/a/car/metric/v/p/{name}", value)
        for name, value in (("latitude", lat), ("longitude", LON), ("speed", speed))
    ],
    "teslamate": lambda _, speed, lat: [
        ("teslamate/cars/1/location", {"latitude": lat, "longitude": LON}),
        ("teslamate/cars/1/speed", speed),
    ],
    "tesla-mqtt": lambda _, speed, lat: [
        ("telemetry/car/v/Location", {"latitude": lat, "longitude": LON}),
        ("telemetry/car/v/VehicleSpeed", speed),
    ],
}


def guide_trip(field):
    page = (ROOT / "deploy/guide/trips.md").read_text()
    trip = re.search(r"(?ms)^(trip drive\n.*?)```", page)[1]
    return trip.replace("speed", f'"{field}"') + f'speed "{field}"\n'


def day(has_heartbeats):
    """Yields the second, the speed, the kilometre and the second of the fix."""
    yield 0, 0, 0, 0
    for minute in range(1, 11):
        yield 60 * minute, 60 if minute < 10 else 8, minute, 60 * minute
    for second in range(1200, NIGHT, 1800) if has_heartbeats else ():
        yield second, 8, 10, 600
    for minute in range(1, 13):
        second = NIGHT + 60 * minute
        yield second, 60 if minute < 5 else 0, 10 + min(minute, 5), second


def publish(client, messages):
    for topic, payload in messages:
        body = payload if isinstance(payload, bytes) else json.dumps(payload)
        assert client.publish(topic, body, 1).code < 0x80


@pytest.mark.unsanitized
@pytest.mark.parametrize("name", sorted(file.stem for file in EXAMPLES.glob("*.conf")))
def test_an_example_has_two_trips_around_a_night(start_broker, join, tmp_path, name):
    field = CARS[name].field
    fast = f'alert fast\nwhen "{field}" > 50\n'
    broker = start_broker("", f"{sections(name)}\n{guide_trip(field)}\n{fast}")
    encode = SILENT.get(name)
    if name == "fleetwise":
        schema = tmp_path / "fleetwise.proto"
        shutil.copy(EXAMPLES / schema.name, schema)
        upload = message_types(schema)["Upload"]
        encode = lambda *values: fleetwise(upload, *values)  # noqa: E731
    clock = SteppedClock(broker) if name in UNTIMED else None
    if clock:
        broker.restart()
    client, begin = join(broker, keep_alive=0), int(time.time()) - 2 * NIGHT
    for second, speed, km, fixed_at in day(name in WITHOUT_FIX):
        if clock:
            clock.set(second, has_ntp=True)
        values = begin + second, speed, round(50 + km * KM, 6)
        publish(client, encode(*values) if encode else WITHOUT_FIX[name](*values, begin + fixed_at))

    wait_until(lambda: len(broker.records("trips")) >= 2, what="the trips")
    trips = [json.loads(each["payload"]) for each in broker.records("trips")]
    has_no_fix = name in WITHOUT_FIX or name == "ovms"  # Its first message is half a position.
    assert [
        (
            round((each["ended_at"] - each["started_at"]) / 60_000),
            round(each["distance_m"], -1),
            each["top_speed"],
            each["reason"],
        )
        for each in trips
    ] == [(9, 10_000, 60, "no_fix" if has_no_fix else "silence"), (4, 5_000, 60, "stopped")]
    events = [json.loads(each["payload"])["event"] for each in broker.records("alerts")]
    assert events == ["raised", "cleared"] * 2


def test_each_press_of_the_sos_button_is_an_event(start_broker, join):
    broker = start_broker("", sections("traccar") + "\nalert sos\nwhen attributes.alarm = 'sos'\n")
    client, begin = join(broker), int(time.time()) - 3600
    for minute, attributes in enumerate([{"alarm": "sos"}, {"motion": False}] * 2):
        publish(client, traccar(begin + 60 * minute, 0, 50, begin, **attributes))
    events = [json.loads(each["payload"])["event"] for each in broker.records("alerts")]
    assert events == ["raised", "cleared"] * 2
    history = broker.get("/v1/devices/car/history")["signals"]["attributes.alarm"]
    assert [at // 1000 - begin for at, _ in history] == [0, 120]


def test_a_tesla_parks_with_an_invalid_speed(start_broker, join):
    fast = "alert fast\nwhen VehicleSpeed > 50\nfor 5m\n"
    broker = start_broker("", f"{sections('tesla')}\n{guide_trip('VehicleSpeed')}\n{fast}")
    client, begin = join(broker), int(time.time()) - 3600
    for minute, speed in enumerate([0, 60, 60] + [None] * 8):
        publish(client, tesla(begin + 60 * minute, speed, 50 + min(minute, 2) * KM))
    assert [each["reason"] for each in broker.get("/v1/devices/car/trips")["trips"]] == ["stopped"]
    assert broker.records("alerts") == []


def test_a_rough_position_of_a_phone_is_no_fix(start_broker, join):
    broker = start_broker("", sections("owntracks"))
    for age, lat, accuracy in (900, 50, 10), (0, 50.01, 2500):
        [(topic, body)] = SILENT["owntracks"](int(time.time()) - age, 0, lat)
        publish(join(broker), [(topic, {**body, "acc": accuracy})])
    assert broker.get("/v1/devices/a-car")["position"]["lat"] == 50
