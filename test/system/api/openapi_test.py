"""The OpenAPI document describes everything, and its enums have the values that the broker uses.

The whole-fleet test validates all its responses and events against the document too.
"""

import json
import re

import pytest
from command_devices import await_command, reply, send_command, take_commands
from http_api import with_api
from narud_server import ROOT, wait_until
from openapi_samples import Samples
from raw_mqtt import V5

BROKER_SETTINGS = with_api()
ENUM_FIELD = re.compile(
    r"state|event|step|health|protocol|role|kind|access|note|reason|disconnect_reason|dead_letter"
)
TEXT_FOR_PEOPLE = {
    "Bridge.state",
    "ErasureRemainder.reason",
    "Rollout.reason",
    "RuleVerdict.reason",
}
PARAMETERS_OF_NODES = {"guest", "until", "messages", "changed_at"}


@pytest.fixture
def document(broker):
    return broker.get("/v1/openapi.json")


def fields(document):
    for name, schema in document["components"]["schemas"].items():
        for field, value in schema.get("properties", {}).items():
            yield f"{name}.{field}", value


def references(value):
    return set(re.findall(r"#/components/schemas/(\w+)", json.dumps(value)))


def enum(document, name):
    return set(document["components"]["schemas"][name]["enum"])


def test_every_schema_and_field_is_described(document):
    schemas = document["components"]["schemas"]
    assert references(document) <= set(schemas)
    assert [name for name in schemas if not schemas[name]["description"]] == []
    for name, field in fields(document):
        assert field.get("description") or references(field) - {"Object"}, name


def test_every_parameter_of_the_route_table_is_described(document):
    table = (ROOT / "broker/api/route_table.cpp").read_text()
    for operation in (each for path in document["paths"].values() for each in path.values()):
        row = re.search(rf'\{{"{operation["operationId"]}",[^}}]*\}}(?:,\s*"([^"]*)")?', table)
        described = {each["name"] for each in operation["parameters"] if each["description"]}
        assert set((row[1] or "").split()) - PARAMETERS_OF_NODES <= described, operation


def test_a_response_may_have_an_enum_value_of_a_later_release(document):
    described = dict(fields(document))
    known, later = described["Command.state"]["anyOf"]
    assert references(known) == {"CommandState"} and later["type"] == "string"
    assert "anyOf" not in described["TokenRequest.role"]


def test_no_state_or_event_is_a_plain_string(document):
    plain = {name for name, field in fields(document) if not references(field)}
    assert {name for name in plain if ENUM_FIELD.fullmatch(name.split(".")[1])} == TEXT_FOR_PEOPLE


@pytest.mark.parametrize(
    ("name", "page", "heading"),
    [
        ("CommandState", "commands.md", "State"),
        ("CampaignState", "campaigns.md", "State"),
        ("DeadLetterReason", "streams.md", "Reason"),
        ("AlertClearReason", "alerts.md", "`reason`"),
        ("ClusterHealth", "api.md", "`cluster.state`"),
    ],
)
def test_an_enum_matches_the_guide(document, name, page, heading):
    text = (ROOT / "deploy/guide" / page).read_text()
    rows = text.split(f"\n| {heading} | ")[1].split("\n\n")[0].splitlines()[2:]
    words = {word for row in rows for word in re.findall(r"`(\w+)`", row.split("|")[1])}
    assert words == enum(document, name)


def test_real_events_have_every_state_of_their_enums(broker, join, document):
    send_command(broker, "offline", "expired", expires_s=1)
    for name in ("superseded", "cancelled"):
        send_command(broker, "offline", name, group="doors")
    assert broker.api("DELETE", "/v1/devices/offline/commands/cancelled")[0] == 200
    car = take_commands(join(broker, V5, "car"))
    for states in (["accepted", "running", "succeeded"], ["failed"], ["rejected"]):
        send_command(broker, "car", states[-1])
        message = car.take()
        await_command(broker, "car", states[-1], "delivered")
        for state in states:
            reply(car, message, state)
    samples = Samples()
    for target in ("/v1/clients/car?topic=news", "/v1/devices/offline/commands"):
        samples.add_response("GET", target, *broker.api("GET", target))
    car.close()

    def values(stream, field):
        return {json.loads(record["payload"])[field] for record in broker.records(stream)}

    wait_until(lambda: values("commands", "state") == enum(document, "CommandState"), 30)
    wait_until(lambda: values("presence", "event") == enum(document, "PresenceChange"), 30)
    samples.add_records(broker.records("commands") + broker.records("presence"))
    assert samples.faults(document) == ""


@pytest.mark.parametrize("change", [{"health": "amber"}, {"amber": 1}])
def test_an_undocumented_value_or_field_is_found(broker, document, change):
    samples = Samples()
    samples.add_response("GET", "/v1/status", 200, {**broker.status(), **change})
    assert "amber" in samples.faults(document)
