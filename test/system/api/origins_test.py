"""Web apps of the origins in api_origin may call the API from a browser."""

import contextlib

import pytest

from http_api import ApiClient, create_token, with_api

APP = "https://app.fleet.example"
BROKER_SETTINGS = with_api("", f"api_origin {APP}\napi_origin http://localhost:5173")


def ask(broker, method, **headers):
    with contextlib.closing(ApiClient(broker).connection()) as connection:
        connection.request(method, "/v1/devices", headers=headers)
        return connection.getresponse()


def test_a_listed_origin_passes_the_preflight_and_still_needs_a_token(broker):
    preflight = ask(broker, "OPTIONS", Origin=APP, **{"Access-Control-Request-Method": "GET"})
    assert preflight.status == 200
    assert "Authorization" in preflight.headers["Access-Control-Allow-Headers"]
    bearer = f"Bearer {create_token(broker, 'viewer')}"
    answers = ask(broker, "GET", Origin=APP), ask(broker, "GET", Origin=APP, Authorization=bearer)
    assert [each.status for each in answers] == [401, 200]
    for each in preflight, *answers:
        assert (each.headers["Access-Control-Allow-Origin"], each.headers["Vary"]) == (
            APP,
            "Origin",
        )
        assert "Access-Control-Allow-Credentials" not in each.headers


@pytest.mark.parametrize("origin", [APP + ".evil.example", "http://app.fleet.example", "null"])
def test_another_origin_gets_no_permission(broker, origin):
    preflight = ask(broker, "OPTIONS", Origin=origin)
    bearer = f"Bearer {create_token(broker, 'viewer')}"
    answer = ask(broker, "GET", Origin=origin, Authorization=bearer)
    assert preflight.status == 403
    assert all("Access-Control-Allow-Origin" not in each.headers for each in (preflight, answer))
