"""Each example of deploy/examples/trackers reaches state, map, history, a guard and Parquet."""

import uuid

import duckdb
import pytest

from command_devices import await_command, send_command, take_commands
from narud_server import wait_until
from tracker_examples import CARS, EXAMPLES, MEASURED_AT, UNTIMED, messages, sections


@pytest.fixture
def play(start_broker, join):
    """play(name) returns a broker with that configuration, which has received the messages."""

    def start(name):
        broker = start_broker("", sections(name).replace("rotate_after 10s", "rotate_after 1s"))
        gateway = join(broker)
        for topic, payload in messages(name):
            gateway.publish(topic, payload, 1)
        assert broker.records("dead-letter") == []
        return broker

    return start


def expect_guard(broker, car, condition, state):
    command = uuid.uuid4().hex
    send_command(broker, car.id, command, guard={"condition": condition, "any_age": True})
    await_command(broker, car.id, command, state)


def read_lake(broker, rows):
    files = list(map(str, broker.directory.rglob("[!.]*.parquet")))
    if not files:
        return None
    database = duckdb.connect()
    database.sql(f"create table lake as from read_parquet({files})")
    return database if database.sql("select count(*) from lake").fetchall() == [(rows,)] else None


@pytest.mark.parametrize("name", sorted(file.stem for file in EXAMPLES.glob("*.conf")))
def test_an_example_reaches_state_map_guard_and_columns(play, join, name):
    broker, car = play(name), CARS[name]
    assert broker.get(f"/v1/devices/{car.id}/state")["reported"][car.field] == car.speed
    [position] = broker.get("/v1/positions")["positions"]
    assert (position["id"], position["lat"], position["lon"]) == (car.id, car.lat, car.lon)
    wait_until(lambda: broker.get(f"/v1/devices/{car.id}")["last_seen"], what="last_seen")

    history = broker.get(f"/v1/devices/{car.id}/history?signals={car.field}")
    measured_at, speed = history["signals"][car.field][-1]
    assert speed == car.speed and (name in UNTIMED or measured_at == MEASURED_AT)
    track = broker.get(f"/v1/devices/{car.id}/track")
    assert track["geometry"]["coordinates"][-1] == [car.lon, car.lat]

    take_commands(join(broker, client_id=car.id))
    expect_guard(broker, car, f'number("{car.field}") = 0', "rejected")
    expect_guard(broker, car, f'number("{car.field}") = {car.speed}', "sent")

    lake = wait_until(lambda: read_lake(broker, car.rows), 30, f"{car.rows} rows")
    values = lake.sql("select max(speed), max(lat), max(lon), count(payload) from lake")
    assert values.types[:3] == ["DOUBLE"] * 3
    assert values.fetchall() == [(float(car.speed), car.lat, car.lon, 0)]
    if name not in UNTIMED:
        assert position["at"] == MEASURED_AT
        newest = lake.sql("select epoch_ms(max(measured_at)) from lake")
        assert newest.fetchall() == [(MEASURED_AT,)]


@pytest.mark.parametrize(
    ("name", "condition", "changes"),
    [
        ("tesla", "Locked = true", {"TimeToFullCharge": "Locked"}),
        ("tesla", "Location.latitude > 0", {'"Location"': '"A"', "TimeToFullCharge": "Location"}),
        ("teltonika", "speed >= 0", {'"sat":11,"sp":52': '"sat":0,"sp":0'}),
        ("flespi", '"position.speed" >= 0', {'valid":true': 'valid":false'}),
        ("ruptela", "speed >= 0", {'"spd":38,"sat":12': '"spd":0,"sat":0', "5468720": "5468721"}),
        ("ruptela", "speed >= 0", {'"spd":38,"sat":12': '"spd":65535,"sat":255'}),
        ("traccar", "speed >= 0", {'"valid":true': '"valid":false'}),
    ],
)
def test_a_signal_without_a_reading_satisfies_no_guard(play, join, name, condition, changes):
    broker, car = play(name), CARS[name]
    take_commands(join(broker, client_id=car.id))
    expect_guard(broker, car, condition, "sent")
    topic, payload = messages(name)[-1]
    for old, new in changes.items():
        payload = payload.replace(old, new)
    join(broker).publish(topic, payload, 1)
    expect_guard(broker, car, condition, "rejected")
    assert broker.get(f"/v1/devices/{car.id}")["position"]["lat"] == car.lat


@pytest.mark.parametrize(
    ("name", "fix", "no_fix"),
    [
        ("flespi", 'valid":true', 'valid":false'),
        ("flespi", 'valid":true', 'satellites":0'),
        ("owntracks", '"acc":8', '"acc":1500'),
        ("teltonika", '"sat":11', '"sat":0'),
    ],
)
def test_coordinates_without_a_fix_reach_no_map_or_column(start_broker, join, name, fix, no_fix):
    broker = start_broker("", sections(name).replace("rotate_after 10s", "rotate_after 1s"))
    topic, payload = messages(name)[0]
    join(broker).publish(topic, payload.replace(fix, no_fix), 1)
    assert broker.get("/v1/positions")["positions"] == []
    assert broker.get(f"/v1/devices/{CARS[name].id}/track")["geometry"]["coordinates"] == []
    lake = wait_until(lambda: read_lake(broker, 1), 30, "the row")
    assert lake.sql("select lat, lon from lake").fetchall() == [(None, None)]


def test_the_valet_geofence_of_ovms_is_no_position(play, join):
    broker, car = play("ovms"), CARS["ovms"]
    for name, degrees in ("latitude", "51.6"), ("longitude", "-0.2"):
        join(broker).publish(f"ovms/fleet/{car.id}/metric/v/p/valet/{name}", degrees, 1)
    assert broker.get(f"/v1/devices/{car.id}")["position"]["lat"] == car.lat
    track = broker.get(f"/v1/devices/{car.id}/track")
    assert track["geometry"]["coordinates"][-1] == [car.lon, car.lat]


def test_a_tesla_can_send_its_speed_as_a_string(play, join):
    broker = play("tesla")
    topic, payload = messages("tesla")[-1]
    join(broker).publish(topic, payload.replace('"doubleValue":35.5', '"stringValue":"60"'), 1)
    assert broker.get(f"/v1/devices/{CARS['tesla'].id}/state")["reported"]["VehicleSpeed"] == 60
