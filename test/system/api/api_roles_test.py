"""Every route of the HTTP API, called with every role and without a credential."""
import re

import pytest

from http_api import ROLES, ApiClient, audit_records, client_of, with_api
from narud_server import ROOT

BROKER_SETTINGS = with_api()

# The lowest role of each route. It is stated here so that a change of the routing table fails.
ROUTES_BY_ROLE = {
    "none": """
        GET /v1/health/live
        GET /v1/health/ready
    """,
    "viewer": """
        GET /v1/bans
        GET /v1/ca/certificates
        GET /v1/campaigns
        GET /v1/campaigns/{id}
        GET /v1/campaigns/{id}/results
        GET /v1/firmware
        GET /v1/firmware-versions
        GET /v1/clients
        GET /v1/clients/{client_id}
        GET /v1/clients/{client_id}/ban
        GET /v1/clients/{client_id}/flapping
        GET /v1/clients/{client_id}/refusal
        GET /v1/commands
        GET /v1/config/message-expiry
        GET /v1/devices
        GET /v1/devices/{device}
        GET /v1/devices/{device}/commands
        GET /v1/devices/{device}/commands/{id}
        GET /v1/devices/{device}/shadow
        GET /v1/devices/{device}/shadows
        GET /v1/devices/{device}/state
        GET /v1/devices/{device}/tags
        GET /v1/devices/{device}/history
        GET /v1/devices/{device}/track
        GET /v1/devices/{device}/events
        GET /v1/devices/{device}/trips
        GET /v1/devices/{device}/distance
        GET /v1/drain
        GET /v1/held-commands
        GET /v1/history
        GET /v1/identity
        GET /v1/lanes
        GET /v1/lanes/lost
        GET /v1/lanes/moves
        GET /v1/metrics
        GET /v1/nodes
        GET /v1/openapi.json
        GET /v1/positions
        GET /v1/unknown-names
        GET /v1/retained
        GET /v1/routes
        GET /v1/rules
        GET /v1/rules/{rule}
        GET /v1/sinks
        GET /v1/status
        GET /v1/totals
        GET /v1/streams
        GET /v1/streams/{stream}
        GET /v1/streams/{stream}/consumers
        GET /v1/streams/{stream}/lanes
        GET /v1/streams/{stream}/records
        GET /v1/subscriptions
        GET /v1/topics
        GET /v1/alerts
        GET /v1/alerts/{name}
        GET /v1/trips
        GET /v1/trips/{name}
        GET /v1/zones
        GET /v1/zones/{name}
        GET /v1/zone-shapes
        GET /v1/open-alerts
        GET /v1/open-trips
    """,
    "commander": """
        DELETE /v1/commands
        POST /v1/campaigns
        DELETE /v1/campaigns/{id}
        POST /v1/campaigns/{id}/pause
        POST /v1/campaigns/{id}/resume
        POST /v1/devices/{device}/commands
        DELETE /v1/devices/{device}/commands/{id}
        POST /v1/devices/{device}/shadow
        PATCH /v1/devices/{device}/state
        PUT /v1/devices/{device}/tags
        PATCH /v1/devices/{device}/tags
        POST /v1/devices/{device}/alerts/{alert}/acknowledge
        POST /v1/devices/{device}/trips/{trip}/end
        POST /v1/tags
        POST /v1/publish
        PUT /v1/streams/{stream}/consumers/{consumer}
    """,
    "operator": """
        PUT /v1/bans/{ban_kind}/{value}
        DELETE /v1/bans/{ban_kind}/{value}
        DELETE /v1/clients/{client_id}/connection
        DELETE /v1/clients/{client_id}/session
        DELETE /v1/devices/{device}/shadow
        DELETE /v1/devices/{device}/state
        POST /v1/balance
        POST /v1/drain
        DELETE /v1/drain
        POST /v1/held-commands/cancel
        POST /v1/held-commands/release
        POST /v1/lanes/moves
        DELETE /v1/retained
        PUT /v1/rules/{rule}
        DELETE /v1/rules/{rule}
        POST /v1/rules/{rule}/disable
        POST /v1/rules/{rule}/enable
        POST /v1/rules/{rule}/test
        POST /v1/sinks/{sink}/test
        POST /v1/sinks/{sink}/pause
        POST /v1/sinks/{sink}/resume
        POST /v1/sinks/{sink}/rewind
        PUT /v1/streams/{stream}
        DELETE /v1/streams/{stream}
        DELETE /v1/streams/{stream}/consumers/{consumer}
        DELETE /v1/streams/{stream}/records
        POST /v1/streams/{stream}/redrive
        PUT /v1/alerts/{name}
        DELETE /v1/alerts/{name}
        PUT /v1/trips/{name}
        DELETE /v1/trips/{name}
        PUT /v1/zones/{name}
        DELETE /v1/zones/{name}
        POST /v1/alert-trials
    """,
    "admin": """
        GET /v1/acl
        GET /v1/acl/{name}
        PUT /v1/acl/{name}
        DELETE /v1/acl/{name}
        DELETE /v1/ca/identities/{name}
        POST /v1/ca/identities/{name}/certificates
        DELETE /v1/ca/identities/{name}/certificates
        DELETE /v1/ca/identities/{name}/certificates/{id}
        POST /v1/ca/identities/{name}/token
        GET /v1/ca/templates
        PUT /v1/ca/templates/{name}
        DELETE /v1/ca/templates/{name}
        POST /v1/clients/{client_id}/traces
        GET /v1/clients/{client_id}/traces/{id}
        DELETE /v1/clients/{client_id}/traces/{id}
        POST /v1/cluster
        GET /v1/cluster/join-token
        POST /v1/cluster/join-token
        POST /v1/cluster/upgrade
        POST /v1/config/reload
        DELETE /v1/devices/{device}
        PUT /v1/firmware/{name}/{version}
        DELETE /v1/firmware/{name}/{version}
        GET /v1/mappings
        GET /v1/mappings/{name}
        PUT /v1/mappings/{name}
        DELETE /v1/mappings/{name}
        GET /v1/sink-options
        GET /v1/sinks/{sink}
        PUT /v1/sinks/{sink}
        DELETE /v1/sinks/{sink}
        DELETE /v1/nodes/{number}
        POST /v1/nodes/{number}/retire
        POST /v1/lanes/lost/restart
        POST /v1/cluster/backup
        GET /v1/records/{kind}
        GET /v1/records/{kind}/{name}
        PUT /v1/records/{kind}/{name}
        DELETE /v1/records/{kind}/{name}
        GET /v1/backups
        POST /v1/backups
        GET /v1/store
        POST /v1/store/acknowledge
        POST /v1/store/backup
        GET /v1/tokens
        POST /v1/tokens
        DELETE /v1/tokens/{name}
        GET /v1/users
        GET /v1/users/{name}
        PUT /v1/users/{name}
        DELETE /v1/users/{name}
    """,
}
ROUTES = {tuple(line.split()): role for role, lines in ROUTES_BY_ROLE.items()
          for line in lines.strip().splitlines()}
RANKS = ["none", *ROLES]
# A trace also shows whoever claims the client id, and the messages of others to that client.
ABOUT_ONE_DEVICE = re.compile(r"/v1/(clients|devices)/\{(?!client_id\}/traces)")


def path_of(pattern, name="nobody"):
    """Names objects that do not exist. With no body either, a permitted call changes nothing."""
    return re.sub(r"\{\w+\}", name, pattern)


def assert_reaches_route(response, route):
    assert response.status in (200, 202, 400, 404, 409), (route, response)
    assert not response.body.startswith(b'{"error":"unknown path'), route


def routing_table():
    source = (ROOT / "broker" / "api" / "route_table.cpp").read_text()
    return set(re.findall(r'\{"([A-Z]+)", +"(v1/[^"]+)"', source))


def test_every_route_has_the_expected_role(broker):
    paths = client_of(broker, "viewer").get("/v1/openapi.json").expect()["paths"]
    assert {(method.upper(), path): operation["x-role"] for path, operations in paths.items()
            for method, operation in operations.items()} == ROUTES


@pytest.mark.parametrize(("limit", "role", "fields"), [
    ("devices", "admin", {"devices": "nobody"}),
    ("commands", "commander", {"commands": ["lock"]}),
    ("times", "viewer", {"from": "2020-01-01"}),
])
def test_the_document_names_the_limits_that_a_route_allows(broker, limit, role, fields):
    api = client_of(broker, role, **fields)
    paths = api.get("/v1/openapi.json").expect()["paths"]
    for (method, pattern), needed in ROUTES.items():
        if needed == "none" or RANKS.index(needed) > RANKS.index(role):
            continue
        response = api.request(method, path_of(pattern))
        is_closed = response.status == 403 and re.search(b"can only|not about one", response.body)
        assert (limit in paths[pattern][method.lower()]["x-allowed-limits"]) != bool(is_closed), (
            method, pattern, response)


def test_only_the_health_routes_need_no_credential(broker):
    anonymous = ApiClient(broker)
    for (method, pattern), role in ROUTES.items():
        response = anonymous.request(method, path_of(pattern))
        if role == "none":
            response.expect(200)
            continue
        assert "Authorization: Bearer" in response.error(401), (method, pattern)
        assert response.headers["WWW-Authenticate"].startswith("Bearer")
        assert ApiClient(broker, "naru_unknown").request(method, path_of(pattern)).status == 401
    assert anonymous.get("/v1/nothing").status == 401
    assert anonymous.post("/v1/health/live").status == 401


@pytest.mark.parametrize("role", ROLES)
def test_a_role_calls_its_routes_and_no_others(broker, role):
    api = client_of(broker, role)
    for (method, pattern), needed in ROUTES.items():
        response = api.request(method, path_of(pattern))
        if RANKS.index(role) >= RANKS.index(needed):
            assert_reaches_route(response, (method, pattern))
        else:
            assert response.status == 403, (method, pattern, response)
            assert f"needs the role {needed}" in response.error(403)


def test_a_device_pattern_permits_only_calls_about_its_devices(broker):
    api = client_of(broker, "admin", "vans", devices="van-*")
    for (method, pattern), role in ROUTES.items():
        if role == "none" or pattern in ("/v1/openapi.json", "/v1/identity", "/v1/open-alerts",
                                         "/v1/open-trips", "/v1/unknown-names"):
            api.request(method, pattern).expect(200)
            continue
        assert "limited to the devices 'van-*'" in api.request(method, path_of(pattern)).error(403)
        query = "?all=true" if (method, pattern) == ("DELETE", "/v1/devices/{device}") else ""
        own = api.request(method, path_of(pattern, "van-1") + query)
        if ABOUT_ONE_DEVICE.match(pattern):
            assert_reaches_route(own, (method, pattern))
        else:
            assert "not about one device" in own.error(403)
    changes = [each["target"] for each in audit_records(broker)
               if each["caller"] == "token:vans" and each["status"] < 400]
    assert changes == ["/v1/devices/van-1?all=true"]  # Erasing an unknown device succeeds.


def test_internal_routes_are_only_for_other_nodes(broker):
    internal = {(method, f"/{path}") for method, path in routing_table()
                if path.startswith("v1/internal/")}
    assert internal
    admin = client_of(broker)
    for method, pattern in internal:
        path = path_of(pattern)
        assert ApiClient(broker).request(method, path).status == 401
        for tried in method, "PATCH":  # 405 would reveal the route.
            assert "unknown path" in admin.request(tried, path).error(404)
            assert broker.api(tried, path)[0] == 404


def test_another_spelling_of_a_path_needs_the_same_role(broker):
    viewer = client_of(broker, "viewer")
    for path in "/v1/%74okens", "/%761/tokens", "/v1/tokens?local=true", f"{viewer.url}/v1/tokens":
        assert viewer.get(path).status == 403, path
    for path in "/v1/tokens/", "//v1/tokens", "/v1/health/live/../../tokens", "/v1%2Ftokens":
        assert viewer.get(path).status in (400, 403, 404), path
        assert ApiClient(broker).get(path).status in (400, 401), path
    wrong_method = viewer.patch("/v1/tokens")
    assert (wrong_method.status, wrong_method.headers["Allow"]) == (405, "GET, POST")
