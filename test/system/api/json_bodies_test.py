"""Every route locates a syntax error in its body, and takes whole numbers in any notation."""
import re

import pytest

from http_api import client_of, with_api

BROKER_SETTINGS = with_api("max_api_request_rate 0\naws_iot true")
COMMANDS = "/v1/devices/car/commands"


@pytest.fixture
def api(broker):
    return client_of(broker)


def test_every_route_with_a_body_names_the_position_of_the_fault(api):
    paths = api.get("/v1/openapi.json").expect()["paths"]
    routes = [(method.upper(), re.sub(r"\{\w+\}", "x", pattern)) for pattern in paths
              for method, operation in paths[pattern].items()
              if "application/json" in operation.get("requestBody", {}).get("content", ())]
    assert len(routes) >= 20
    for method, path in routes:
        error = api.request(method, path, '{\r\n "차": 1,}'.encode()).error(400)
        assert "unexpected '}' at line 2, column 9 (byte 13)" in error, path


@pytest.mark.parametrize("body, fault", [
    (b'{"name":', "unexpected end at line 1, column 9"),
    (b"{'name':1}", "unexpected single quote at line 1, column 2"),
    (b'{"name":"C:\\data"}', "unexpected 'd' at line 1, column 13"),
    (b'{"name":"\xff"}', "unexpected 0xff at line 1, column 10"),
    (b"{}\n{}", "unexpected '{' at line 2, column 1"),
    (b"[" * 65, "more than 64 levels of nesting at line 1, column 65")])
def test_the_fault_is_named(api, body, fault):
    assert fault in api.post(COMMANDS, body).error(400)


def test_a_byte_order_mark_is_ignored(api):
    api.patch("/v1/devices/marked/state", b'\xef\xbb\xbf{"desired":{"a":1}}').expect()


@pytest.mark.parametrize("number", [b"600.0", b"600.00", b"6e2", b"6000E-1"])
def test_a_whole_number_has_its_value_in_any_notation(api, number):
    command = api.post(COMMANDS, b'{"name":"a","expires_s":%s}' % number).expect(201)
    assert round((command["expires_at"] - command["created_at"]) / 1000) == 600


@pytest.mark.parametrize("number", [b"600.5", b"600.00000000000000000001", b"-600.0", b"1e999",
                                    b"18446744073709552216.0", b'"600"'])
def test_other_values_are_not_rounded(api, number):
    assert "whole number" in api.post(COMMANDS, b'{"name":"a","expires_s":%s}' % number).error(400)


def test_other_routes_take_whole_numbers_with_a_point(api):
    api.post("/v1/publish", {"topic": "t", "payload": "", "qos": 1.0}).expect()
    api.post("/v1/tokens", {"name": "t", "role": "admin", "expires_s": 600.0}).expect(201)
    api.post("/v1/campaigns", {"command": {"name": "a", "expires_s": 600.0}, "devices": ["car"],
                               "rate": 5.0, "abort": {"failed_percent": 50.0}}).expect(201)
    stream = api.put("/v1/streams/s", {"keys_max": 1000.0}).expect(201)
    assert repr(stream["keys_max"]) == "1000"
    desired = {"desired": {"a": 1}}
    api.patch("/v1/devices/new/state", {**desired, "version": 0.0}).expect()
    api.patch("/v1/devices/new/state", {**desired, "version": 7.0}).error(409)
    api.post("/v1/devices/new/shadow", {"state": desired, "version": 1.0}).expect()
