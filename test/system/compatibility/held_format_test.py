"""What a node accepts while format version 3 is held, and what continues after the rise."""

import json
import time

import pytest

from command_devices import UNLOCK
from http_api import ApiClient, client_of, create_token, run_naru, with_api
from narud_server import STATE_RULE, wait_until

HELD = "max_format_version 3\n"
SQUARE = [[127, 37], [127.01, 37], [127.01, 37.01], [127, 37.01]]
TWISTED = [*SQUARE[:2], [127.01, 37.010005], [127.010005, 37.01], SQUARE[3]]


def raise_format(node):
    node.settings = node.settings.replace(HELD, "")
    node.restart()


def requests_with_zone(zone):
    hour = f"hour(coalesce(at, 0), '{zone}')"
    condition = f"speed = 0 and weekday(at, '{zone}') < 6"
    guarded = {**UNLOCK, "guard": {"condition": condition}}
    rule = {"from": "in/#", "to": "telemetry"}
    sink = {"from": "telemetry", "kind": "opensearch", "url": "http://127.0.0.1:1"}
    return [
        ("PUT", "rules/select", {**rule, "select": f"speed, {hour} as h"}),
        ("PUT", "rules/key", {**rule, "key": f"it's-${{iso_time(at, '{zone}')}}"}),
        ("PUT", "sinks/index", {**sink, "index": f"fleet-${{{hour}}}"}),
        ("PUT", "alerts/night", {"when": f"not ({hour} > 5)"}),
        ("PUT", "trips/work", {"begin": "speed > 5", "end": condition}),
        ("POST", "devices/car/commands", guarded),
        ("POST", "campaigns", {"devices": ["car"], "command": guarded}),
        ("POST", "campaigns", {"where": condition, "command": UNLOCK, "dry_run": True}),
    ]


def zone_requests(ring, name="Park", wrap=lambda features: features):
    geometry = {"type": "Polygon", "coordinates": [[*ring, ring[0]]]}
    feature = {"type": "Feature", "properties": {"name": name}, "geometry": geometry}
    geojson = wrap({"type": "FeatureCollection", "features": [feature]})
    return [("PUT", "zones/city", {"geojson": each}) for each in (geojson, json.dumps(geojson))]


def test_what_the_earlier_release_cannot_load_waits_for_the_rise(start_broker):
    node = start_broker(
        f"{HELD}api_sink_host 127.0.0.1:1", f"stream telemetry\n\n{STATE_RULE}"
    )
    earlier = [*requests_with_zone("+09:00"), *zone_requests(SQUARE)]
    later = [
        *requests_with_zone("Asia/Seoul"),
        *zone_requests(TWISTED),
        *zone_requests(SQUARE, [{"text": "Park", "language": "en"}]),
        *zone_requests(SQUARE, wrap=lambda each: {"data": {"geofencing_zones": each}}),
        *zone_requests(SQUARE, wrap=lambda each: {"geography": {"geography_json": each}}),
    ]

    def expect_accepted(requests):
        for method, path, body in requests:
            status, answer = node.api(method, f"/v1/{path}", body)
            assert status < 300, (body, answer)

    expect_accepted(earlier)
    for method, path, body in later:
        status, answer = node.api(method, f"/v1/{path}", body)
        assert status == 409 and "needs format version 4" in answer["error"], (body, answer)
    raise_format(node)
    expect_accepted(later)


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/v1/devices/car/commands", {**UNLOCK, "id": "once"}),
        ("/v1/campaigns", {"id": "once", "devices": ["car"], "command": UNLOCK}),
    ],
    ids=["command", "campaign"],
)
def test_a_limited_token_repeats_a_request_across_the_rise(start_broker, path, body):
    node = start_broker(with_api(HELD))
    secret = create_token(node, "commander", commands=["unlock"])
    assert ApiClient(node, secret).post(path, body).expect(201)["id"] == "once"
    raise_format(node)
    assert ApiClient(node, secret).post(path, body).expect(200)["id"] == "once"


def test_a_token_with_a_range_of_time_repeats_no_request_of_version_3(start_broker):
    node = start_broker(with_api(HELD))
    path, body = "/v1/devices/car/commands", {**UNLOCK, "id": "once"}
    client_of(node, "commander").post(path, body).expect(201)
    raise_format(node)
    renter = client_of(node, "commander", commands=["unlock"], **{"from": int(time.time()) * 1000})
    assert renter.post(path, body).expect(201)["id"].startswith("once-")


def test_a_revocation_says_that_it_cannot_cancel_commands(start_broker):
    node = start_broker(with_api(HELD))
    client_of(node, "commander", "stolen").post("/v1/devices/car/commands", UNLOCK).expect(201)
    done = run_naru(node, "token", "revoke", "stolen", "--cancel-commands")
    assert done.returncode == 1 and "stay in force" in done.stderr and "version 4" in done.stderr
    assert node.get("/v1/tokens")["tokens"] == []
    raise_format(node)
    create_token(node, "commander", "unused")
    assert run_naru(node, "token", "revoke", "unused", "--cancel-commands").returncode == 0


@pytest.mark.parametrize("rises", [False, True])
def test_an_invalid_position_of_version_3_is_in_no_zone(start_broker, join, rises):
    node = start_broker(HELD, STATE_RULE)
    assert node.api("PUT", "/v1/zones/city", zone_requests(SQUARE)[0][2])[0] == 201
    for car, is_valid in ("fixed", True), ("lost", False):
        report = json.dumps({"lat": 37.005, "lon": 127.005, "valid": is_valid})
        join(node).publish(f"vehicles/{car}/telemetry", report, 1)
    if rises:
        raise_format(node)
    found = node.get("/v1/devices?where=in_zone('city')")["devices"]
    assert [each["id"] for each in found] == ["fixed"]


@pytest.mark.parametrize("section, option", [
    ("trip drive\nbegin", "odometer km"), ("trip drive\nbegin", "tags rental"),
    ("alert drive\nwhen", "tags rental")])
def test_an_option_of_the_file_that_has_no_effect_is_named(start_broker, section, option):
    node = start_broker(HELD, f"{STATE_RULE}\n{section} speed > 5\n{option}\n")
    listing = section.split()[0], "list"
    assert f"drive: {option.split()[0]} needs format version 4" in run_naru(node, *listing).stderr
    raise_format(node)
    assert not run_naru(node, *listing).stderr


def test_a_trip_without_fixes_ends_at_its_last_speed(start_broker, join):
    node = start_broker(HELD, f"{STATE_RULE}time at\n\ntrip drive\nbegin speed > 5\n")
    client, begin = join(node), int(time.time()) - 200
    for second, field in (0, "speed"), (160, "speed"), (180, "battery"):
        client.publish("vehicles/car/telemetry", json.dumps({"at": begin + second, field: 40}), 1)
    node.sections += "silent 1s\n"
    raise_format(node)
    [trip] = wait_until(lambda: node.get("/v1/devices/car/trips?from=0")["trips"], 90, "the trip")
    assert (trip["ended_at"] - trip["started_at"], trip["reason"]) == (160_000, "silence")


@pytest.mark.parametrize("rises", [False, True])
@pytest.mark.parametrize("has_fix", [False, True])
def test_a_trip_of_version_3_ends_at_its_silence(start_broker, join, rises, has_fix):
    node = start_broker(HELD, f"{STATE_RULE}time at\n\ntrip drive\nbegin speed > 5\n")
    begin = int(time.time()) - 11 * 3600

    def drive(seconds, speed=40):
        client = join(node)
        for second in seconds:
            fix = {"lat": 37 + min(second, 2000) / 1e4, "lon": 127} if has_fix else {}
            report = json.dumps({"at": begin + second, "speed": speed, **fix})
            assert client.publish("vehicles/car/telemetry", report, 1).code < 0x80

    drive(range(0, 1801, 300))
    if rises:
        raise_format(node)
    drive([36_000, 36_010])
    drive([36_020], speed=0)
    trips = node.get("/v1/devices/car/trips?from=0")["trips"]
    spans = [(each["started_at"] / 1000 - begin, each["ended_at"] / 1000 - begin) for each in trips]
    assert sorted(spans) == [(0, 1800), (36_000, 36_020)]
