"""Query parameters of /v1: known ones take effect, and a Warning header names the others."""
import contextlib
import re

import pytest

from narud_server import ROOT, UnixConnection, wait_until
from raw_mqtt import V5, keep

CLUSTER_SECTIONS = "stream s\n"
ROUTES = re.findall(r"(GET|POST|PUT|DELETE) (/v1/[^\s,]+)", "\n".join(
    line for line in (ROOT / "deploy" / "guide" / "api.md").read_text().splitlines()
    if line.startswith("### ")))
VALID_REQUESTS = """
GET /v1/clients?limit=1&after=a&connected=true&local=false
DELETE /v1/clients/c/connection?reason=r
GET /v1/subscriptions?limit=1&after=a&client=c&filter=a/%2B/%23&local=true
GET /v1/subscriptions?topic=a/b
GET /v1/retained?limit=1&after=a&filter=a
DELETE /v1/retained?limit=1&after=a&filter=a
GET /v1/devices/d/commands/c?wait=0&version=1
GET /v1/streams?local=true
GET /v1/streams/s/records?from=latest&until=&consumer=c&limit=1&wait=0&messages=false&local=true
DELETE /v1/streams/s/records?local=true
GET /v1/streams/s/lanes?since=1
GET /v1/streams/s/consumers?local=true
GET /v1/config/message-expiry?topic=a
GET /v1/rules?local=true
POST /v1/rules/r/enable?local=true&changed_at=1
POST /v1/rules/r/disable?local=true&changed_at=1
GET /v1/sinks?local=true
POST /v1/sinks/s/pause?local=true
POST /v1/sinks/s/resume?local=true
DELETE /v1/nodes/9?force=true
GET /v1/routes?limit=1&after=a&node=1&topic=a
GET /v1/lanes?of=a
GET /v1/lanes/moves?node=1
"""


def head_of(broker, request, headers=None):
    """Sends "METHOD TARGET". Returns the status and the Warning header."""
    method, target = request.split()
    with contextlib.closing(UnixConnection(broker.api_socket, 30)) as connection:
        connection.request(method, target, headers=headers or {})
        with connection.getresponse() as response:
            return response.status, response.getheader("Warning")


def add_device(node, device):
    """An unknown device gets a warning of its own."""
    wait_until(lambda: node.api("PATCH", f"/v1/devices/{device}/state", {"desired": {"a": 1}})[0]
               == 200, 30, "the state")


def unknown(name):
    return f"299 naru \"unknown query parameter '{name}' is ignored\""


def test_every_route_names_an_unknown_parameter_and_answers_as_before(broker):
    assert len(ROUTES) > 40
    for method, path in ROUTES:
        add_device(broker, "DEVICE")
        status, warning = head_of(broker, f"{method} {path}")
        assert warning is None
        add_device(broker, "DEVICE")
        is_erasure = (method, path) == ("DELETE", "/v1/devices/DEVICE")
        expected = (400, None) if is_erasure else (status, unknown("colour"))
        assert head_of(broker, f"{method} {path}?colour=red") == expected, path
    assert head_of(broker, "GET /v1/streams/telemetry/records?form=latest",
                   {"Accept": "text/event-stream"}) == (200, unknown("form"))


def test_known_parameters_get_no_warning(broker):
    requests = VALID_REQUESTS.strip().splitlines()
    assert [each for each in requests if head_of(broker, each)[1]] == []


@pytest.mark.parametrize(("target", "text"), [
    ("clients?local=yes", "'local' must be true or false"),
    ("clients?connected", "'connected' must be true or false"),
    ("clients?limit=1&limit=2", "'limit' is repeated"),
    ("retained?filter=a/+/b", "write the wildcard + as %2B"),
    ("retained?filter=a/#", "write # as %23"),
    ("routes?topic=a/%23", "'topic' must have no wildcards"),
    ("status?limit=1", "unknown query parameter 'limit'"),
    ("status?a%0D%0AX:%22", "'a%0D%0AX:%22'")])
def test_a_doubtful_query_is_answered_with_a_warning(broker, target, text):
    status, warning = head_of(broker, f"GET /v1/{target}")
    assert status == 200
    assert text in (warning or "")


def test_a_malformed_local_does_not_clear_every_node(cluster):
    assert head_of(cluster.nodes[0], "DELETE /v1/streams/s/records?local=1")[0] == 400


def test_a_forwarded_request_keeps_its_warning(cluster):
    add_device(cluster.nodes[0], "car1")
    for node in cluster.nodes:
        assert head_of(node, "GET /v1/devices/car1/commands?x=1") == (200, unknown("x"))


def test_the_moves_of_an_unknown_node_are_not_found(cluster):
    assert head_of(cluster.nodes[0], "GET /v1/lanes/moves?node=99")[0] == 404


def test_connected_selects_clients_on_every_node(cluster, join):
    offline = [f"car{number}-offline" for number in range(6)]
    online = []
    for number, name in enumerate(offline):
        node = cluster.nodes[number % len(cluster.nodes)]
        join(node, V5, name, **keep(V5)).disconnect()
        wait_until(lambda node=node, name=name: node.is_disconnected(name))
        online += [join(node, V5, f"car{number}-clean").client_id,
                   join(node, V5, f"car{number}-persistent", **keep(V5)).client_id]

    def listed(query):
        page = cluster.nodes[0].get(f"/v1/clients?limit=4&{query}")
        clients = page["clients"]
        while page["next"]:
            page = cluster.nodes[0].get(f"/v1/clients?limit=4&{query}&after={page['next']}")
            clients += page["clients"]
        return [client["client_id"] for client in clients]

    assert listed("connected=false") == offline
    assert listed("connected=true") == online
    assert listed("") == sorted(offline + online)


def test_after_applies_to_the_subscriptions_of_one_client(broker, join):
    join(broker, V5, "m").subscribe("a")
    assert len(broker.get("/v1/subscriptions?client=m&after=a")["subscriptions"]) == 1
    assert broker.get("/v1/subscriptions?client=m&after=m")["subscriptions"] == []
