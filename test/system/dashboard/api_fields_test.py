"""Each form has an input for every field of its request in the OpenAPI document, and an edit keeps
the fields that it does not change."""

import pytest
from playwright.sync_api import expect

from command_devices import report
from dashboard_browser import SECTIONS
from http_api import with_api

SQUARE = {"type": "Polygon", "coordinates": [[[8, 50], [9, 50], [9, 51], [8, 50]]]}
RULE = {
    "from": "a/+",
    "to": "telemetry",
    "where": "n > 0",
    "select": "n, list",
    "key": "${topic[1]}",
    "split": "list",
    "each_where": "m > 0",
    "each_select": "m",
    "time_zone": "+09:00",
    "compression": "auto",
}
PROTO = 'syntax = "proto3"; message A { int32 n = 1; repeated A list = 2; int32 m = 3; }'
PROTOBUF = {"payload": "protobuf", "proto_message": "A"}
# By collection: the schema, the page, the button that opens the form, the one that saves it, and
# definitions that have all fields between them.
KINDS = {
    "alerts": (
        "AlertRequest",
        "alert/{}",
        None,
        "Save alert",
        [
            {
                "when": "in_zone('yard')",
                "clear": "n > 1",
                "for": "30s",
                "match": "car-*",
                "tags": "plate",
                "each_feature": "true",
            },
            {"silent": "10m", "signal": "lat"},
        ],
    ),
    "trips": (
        "TripRequest",
        "trip/{}",
        None,
        "Save trip",
        [
            {
                "begin": "n > 1",
                "end": "n < 1",
                "for": "5m",
                "silent": "20m",
                "odometer": "km * 1000",
                "tags": "plate",
                "speed": "n",
                "match": "car-*",
            }
        ],
    ),
    "rules": (
        "RuleRequest",
        "rules/{}",
        None,
        "Save rule",
        [
            {
                **RULE,
                "pace": "1s",
                **PROTOBUF,
                "proto": PROTO,
            },
            {
                "from": "b",
                "to": "telemetry",
                **PROTOBUF,
                "proto_descriptor_set": "Cg4KB2EucHJvdG8iAwoBQQ==",
            },
            {
                **RULE,
                "to": "$state",
                "each_key": "${id}",
                "time": "at",
                "position": "y, x",
                "transient": "alarm",
            },
        ],
    ),
    "streams": (
        "StreamRequest",
        "streams/{}",
        "Edit limits",
        "Save",
        [
            {
                "retention": "7d",
                "retention_bytes": "2G",
                "wait_for_sinks": "false",
                "follow_disk": "true",
                "keys_max": "500",
            }
        ],
    ),
    "acl": (
        "AclEntryRequest",
        "access",
        "Edit",
        "Save",
        [{"user": "ann", "access": "deny", "topic": "a/#"}],
    ),
    "zones": ("ZoneRequest", "zones", "Edit", "Save", [{"geojson": SQUARE, "margin_m": 30}]),
}
ON_THE_MAP = {"geojson"}
# The page chooses a command's id, and makes the dry run of a campaign itself.
AUTOMATIC = {"CommandRequest": {"id"}, "CampaignRequest": {"selection", "dry_run"}}
# Only `naru` and the API start a rollout.
OF_A_ROLLOUT = {
    "firmware",
    "stages",
    "soak_s",
    "healthy",
    "report_within_s",
    "enough_percent",
    "pause_percent",
    "reached_by",
}


@pytest.fixture
def site(start_broker, tmp_path):
    for name in "passwords", "acl":
        (tmp_path / name).touch(0o600)
    access = f"password_file {tmp_path}/passwords\nacl_file {tmp_path}/acl\nmax_api_request_rate 0"
    node = start_broker(with_api(access), SECTIONS)
    report(node, "car1", speed=0)
    return node


def fields_of(site, name):
    """Includes the fields of nested objects."""
    schemas = site.get("/v1/openapi.json")["components"]["schemas"]

    def collect(schema):
        for field, value in schemas[schema]["properties"].items():
            if schema == "CampaignRequest" and field in OF_A_ROLLOUT:
                continue
            inner = value.get("$ref", "").rpartition("/")[2]
            yield from collect(inner) if "properties" in schemas.get(inner, {}) else [field]

    return set(collect(name)) - AUTOMATIC.get(name, set())


@pytest.mark.parametrize("collection", KINDS)
def test_each_field_is_shown_and_survives_an_edit(site, open_tab, collection):
    schema, address, opener, saver, definitions = KINDS[collection]
    assert {key for each in definitions for key in each} == fields_of(site, schema)
    if collection == "alerts":
        assert site.api("PUT", "/v1/zones/yard", {"geojson": SQUARE})[0] == 201
    tab = open_tab(site).log_in()
    for number, definition in enumerate(definitions):
        path = f"/v1/{collection}/n{number}"
        status, answer = site.api("PUT", path, definition)
        assert status == 201, answer
        page = tab.go(address.format(f"n{number}"))
        if opener:
            tab.button(opener).click()
        for key in definition.keys() - ON_THE_MAP:
            expect(page.locator(f"[name={key}]").first).to_have_value(str(definition[key]))
        with page.expect_response(lambda each: each.request.method == "PUT") as saved:
            tab.button(saver).click()
        assert saved.value.ok
        assert site.get(path) == {"name": f"n{number}", **definition}
        expect(tab.button(saver)).to_have_count(0)


@pytest.mark.parametrize(
    ("schema", "address", "opener"),
    [
        ("CommandRequest", "fleet/car1", None),
        ("CampaignRequest", "commands", None),
        ("TokenRequest", "access", "New token"),
        ("UserRequest", "access", "New user"),
    ],
)
def test_a_form_has_each_field(site, open_tab, schema, address, opener):
    tab = open_tab(site).log_in()
    page = tab.go(address)
    if opener:
        tab.button(opener).click()
    else:
        tab.fill(Guard="speed = 0")
    for field in fields_of(site, schema):
        page.locator(f"[name={field}]").first.wait_for(state="attached")


def test_a_command_is_rejected_if_its_device_is_offline(site, open_tab):
    tab = open_tab(site).log_in()
    page = tab.go("fleet/car1")
    tab.fill(Command="honk")
    page.locator("[name=if_offline]").select_option("fail")
    tab.button("Send").click()
    expect(page.locator("code").filter(has_text="offline").first).to_have_text("offline")
    [command] = site.get("/v1/devices/car1/commands")["commands"]
    assert (command["state"], command["reason_code"]) == ("rejected", "offline")
    tab.screenshot("if-offline")


def test_a_campaign_gets_its_further_options(site, open_tab):
    tab = open_tab(site).log_in()
    page = tab.go("commands")
    page.get_by_text("More options").click()
    tab.fill(Command="lock", List_of_ids="car1\n car2", Id_of_the_campaign="night")
    tomorrow = page.evaluate("new Date(Date.now() + 864e5).toISOString().slice(0, 16)")
    for name, value in ("start_at", tomorrow), ("failed_percent", "20"), ("min_results", "3"):
        page.locator(f"[name={name}]").fill(value)
    page.locator("[name=tags]").fill("depot=north\ndepot=south")
    tab.button("Review and start").click()
    expect(page.get_by_role("alert")).to_contain_text("given twice")
    page.locator("[name=tags]").fill("")
    tab.button("Review and start").click()
    warnings = page.get_by_role("dialog").get_by_role("status")
    expect(warnings).to_have_text(["No device is known for 1 id: 'car2'."])
    tab.confirm("Start campaign")
    expect(page.locator("main")).to_contain_text("20 % failed, after 3 results")
    campaign = site.get("/v1/campaigns/night")
    assert campaign["devices"] == 2
    assert campaign["start_at"] > campaign["created_at"] + 3_600_000
