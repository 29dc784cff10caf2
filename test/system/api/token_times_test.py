"""Tokens that are limited to a range of time."""
import json
import re
import time

import pytest

from command_devices import UNLOCK, reply, send_command, take_commands
from http_api import ApiClient, client_of, run_naru, with_api
from narud_server import let_pass, wait_until

T0 = 1_767_258_000_000  # 2026-01-01T09:00:00Z
BROKER_SETTINGS = with_api()
BROKER_SECTIONS = """
stream telemetry

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}

rule state
from vehicles/+/telemetry
time t
to $state
key ${topic[1]}

alert fast
when speed > 100

trip drive
begin speed > 0
"""


def now():
    return int(time.time() * 1000)


def test_a_renter_reads_only_the_data_of_the_rental(broker, join):
    car = join(broker)
    # Three trips. The second begins before the rental, and the third lies within it.
    for second, speed in enumerate([177, 0, 17, 18, 0, 120, 0, 19]):
        values = {"t": T0 + second * 1000, "speed": speed, "lat": 37 + second / 1e3, "lon": 127}
        car.publish("vehicles/car/telemetry",
                    json.dumps({**values, **({"earlier": 1} if second == 0 else {})}), 1)
        if second == 6:
            renter = client_of(broker, "viewer", **{"from": T0 + 3000, "to": T0 + 6000})
            state = renter.get("/v1/devices/car/state").expect()
            assert state["reported"]["speed"] == 0 and "earlier" not in json.dumps(state)

    def read(route):
        return renter.get(f"/v1/devices/car/{route}").expect()

    assert read("state")["reported"] == {}
    for query in "", f"&from=0&to={T0 + 9000}", "&from=0#":
        speeds = read(f"history?signals=speed{query}")["signals"]["speed"]
        assert [speed for _, speed in speeds] == [18, 0, 120, 0]
    track = renter.get("/v1/devices/car/track?format=csv").body.decode()
    assert re.findall(r"37\.00(\d)", track) == ["3", "4", "5", "6"]
    assert [(each["at"] - T0, each["values"]) for each in read("events")["events"]] == [
        (5000, {}), (6000, {})]
    (trip,) = read("trips")["trips"]
    assert (trip["started_at"] - T0, trip["start"], trip["end"]["lat"]) == (5000, None, 37.006)
    renter.get(f"/v1/devices/car/history?to={T0 + 2000}").expect(403)
    renter.get("/v1/devices/car").expect(403)


def test_a_renter_sees_no_earlier_commands_tags_or_position(broker, join):
    join(broker, client_id="van").publish(
        "vehicles/van/telemetry", json.dumps({"t": T0, "lat": 37, "lon": 127}), 1)
    assert broker.api("PUT", "/v1/devices/van/tags", {"tags": {"renter": "kim"}})[0] == 200
    start = send_command(broker, "van", "earlier")["created_at"] + 1
    done = run_naru(broker, "token", "create", "lee", "--role", "commander", "--commands", "unlock",
                    "--from", start, "--to", start + 300_000)
    renter, path = ApiClient(broker, done.stdout.strip()), "/v1/devices/van/commands"
    assert renter.get("/v1/identity").expect()["from"] == start

    own = renter.post(path, UNLOCK).expect(201)
    assert own["expires_at"] == start + 300_000
    send_command(broker, "van", "during")
    for query in "", "?since=0":
        listed = renter.get(path + query).expect()["commands"]
        assert {each["id"] for each in listed} == {own["id"], "during"}
    renter.get(f"{path}/earlier").expect(404)
    renter.delete(f"{path}/earlier").expect(404)
    device = renter.get("/v1/devices/van").expect()
    assert (device["tags"], device["position"]) == ({}, None)
    for guard in {"condition": "lat > 36"}, {"condition": "lat > 36", "max_age_s": 86400}:
        assert "earlier values" in renter.post(path, {**UNLOCK, "guard": guard}).error(403)


@pytest.mark.parametrize("state", ["running", "succeeded"])
def test_a_renter_reads_no_result_from_after_the_rental(broker, join, state):
    car, start = take_commands(join(broker)), now() - 1
    for name in "during", "late":
        send_command(broker, car.client_id, name)
    during, late = car.take(), car.take()
    reply(car, during, "succeeded", "here")
    reply(car, late, "running", "here")
    end = now() + 1
    let_pass(0.01)
    car.ping()  # A shard reads the clock once for each event loop iteration.
    reply(car, late, state, "elsewhere")
    renter = client_of(broker, "viewer", **{"from": start, "to": end})
    listed = renter.get(f"/v1/devices/{car.client_id}/commands").expect()["commands"]
    assert {each["id"]: each["result"] for each in listed} == {"during": "here", "late": None}


def test_every_other_route_is_refused(broker):
    api = client_of(broker, "commander", commands=["unlock"], **{"from": now() - 1000})
    admitted = {
        operation["operationId"]
        for path, methods in api.get("/v1/openapi.json").expect()["paths"].items()
        for method, operation in methods.items()
        if api.request(method.upper(), re.sub("{.*?}", "x", path)).status != 403}
    assert admitted == {
        "getLiveness", "getReadiness", "getIdentity", "getOpenApi", "getDevice", "getState",
        "getDeviceHistory", "getDeviceTrack", "listDeviceEvents", "listDeviceTrips",
        "getDeviceDistance", "listCommands", "getCommand", "sendCommand", "cancelCommand"}


def test_no_command_is_sent_before_the_range(broker):
    api = client_of(broker, "commander", commands=["unlock"], **{"from": now() + 3_600_000})
    api.post("/v1/devices/early/commands", UNLOCK).expect(403)


@pytest.mark.parametrize("fields", [
    {"from": T0 // 1000}, {"from": "soon"}, {"from": True}, {"to": T0}, {"from": T0, "to": T0 - 1},
    {"from": T0, "role": "commander"}])
def test_a_bad_range_creates_no_token(broker, fields):
    status, answer = broker.api("POST", "/v1/tokens", {"name": "x", "role": "viewer", **fields})
    assert status == 400 and "from" in answer["error"]


def test_every_node_gives_a_renter_the_same_past_and_its_left_out(start_cluster, join):
    nodes = start_cluster(BROKER_SETTINGS, BROKER_SECTIONS)
    car = join(nodes[0])
    for second in *range(8), 1, 5:
        values = {"t": T0 + second * 1000, "speed": 9, "lat": 37 + second / 1e4, "lon": 127}
        car.publish("vehicles/car/telemetry", json.dumps(values), 1)
    token = client_of(nodes[0], "viewer", **{"from": T0 + 3000, "to": T0 + 6000}).token
    renters = [ApiClient(node, token) for node in nodes]
    wait_until(lambda: all(each.get("/v1/identity").status == 200 for each in renters))
    for route in "history", "track", "events", "trips":
        first, *others = (each.get(f"/v1/devices/car/{route}").expect() for each in renters)
        assert others == [first, first]
    assert first["left_out"] == {"from": T0 + 3000, "to": T0 + 5000}
