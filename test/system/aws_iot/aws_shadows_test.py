"""Classic and named shadows, for the device SDK and for boto3."""

import json
import time

import pytest

from aws_fleet import iotshadow, rejection, request
from cluster_actions import lane_of
from raw_mqtt import V5, let_quiet

NOT_AUTHORIZED = 0x87


def desire(backend, name, **options):
    def update(**values):
        body = json.dumps({"state": {"desired": values}})
        response = backend.update_thing_shadow(thingName=name, payload=body, **options)
        return json.load(response["payload"])

    return update


def test_a_device_reports_and_receives_a_delta(broker, thing, backend):
    deltas = thing.watch(
        thing.shadows.create_shadow_delta_updated_stream,
        iotshadow.ShadowDeltaUpdatedSubscriptionRequest(thing_name=thing.name),
    )
    changes = thing.watch(
        thing.shadows.create_shadow_updated_stream,
        iotshadow.ShadowUpdatedSubscriptionRequest(thing_name=thing.name),
    )
    accepted = thing.update(reported={"doors": {"left": "open", "right": "shut"}})
    assert accepted.version == 1
    assert abs(accepted.timestamp.timestamp() - time.time()) < 3600  # Seconds, not milliseconds.
    assert changes().previous is None

    desire(backend, thing.name)(doors={"left": "shut", "right": "shut"})
    delta = deltas()
    assert (delta.state, delta.version) == ({"doors": {"left": "shut"}}, 2)
    change = changes()
    assert (change.previous.version, change.current.version) == (1, 2)
    assert thing.get().state.delta == delta.state

    assert thing.update(reported=delta.state).state.reported == delta.state
    shadow = thing.get()
    assert shadow.state.delta is None and shadow.state.reported == shadow.state.desired
    assert "timestamp" in shadow.metadata.reported["doors"]["left"]


def test_the_classic_shadow_is_the_device_state(broker, thing):
    deltas = thing.watch(
        thing.shadows.create_shadow_delta_updated_stream,
        iotshadow.ShadowDeltaUpdatedSubscriptionRequest(thing_name=thing.name),
    )
    thing.update(reported={"speed": 3})
    path = f"/v1/devices/{thing.name}/state"
    assert broker.get(path)["reported"] == {"speed": 3}
    assert broker.api("PATCH", path, {"desired": {"limit": 50}})[0] == 200
    assert deltas().state == {"limit": 50}


def test_null_removes_and_an_array_is_replaced(broker, join):
    car = join(broker)
    prefix = f"$aws/things/{car.client_id}/shadow"
    for state, expected in (
        ({"reported": {"a": 1, "b": [1, 2]}, "desired": {"a": 1}}, None),
        ({"reported": {"a": None, "b": [3]}, "desired": None}, {"reported": {"b": [3]}}),
        (None, {}),
    ):
        assert request(car, f"{prefix}/update", {"state": state})[0] == "accepted"
        assert request(car, f"{prefix}/get")[1]["state"] == (
            state if expected is None else expected
        )


def test_named_shadows_are_separate(thing, backend):
    names = {"thing_name": thing.name, "shadow_name": "battery"}
    deltas = thing.watch(
        thing.shadows.create_named_shadow_delta_updated_stream,
        iotshadow.NamedShadowDeltaUpdatedSubscriptionRequest(**names),
    )
    desire(backend, thing.name, shadowName="battery")(limit=80)
    desire(backend, thing.name, shadowName="alarm")(armed=True)
    assert deltas().state == {"limit": 80}
    shadow = thing.shadows.get_named_shadow(iotshadow.GetNamedShadowRequest(**names)).result()
    assert (shadow.state.desired, shadow.version) == ({"limit": 80}, 1)
    assert rejection(thing.get).code == 404

    def listed():
        return backend.list_named_shadows_for_thing(thingName=thing.name)["results"]

    assert listed() == ["alarm", "battery"]
    thing.shadows.delete_named_shadow(iotshadow.DeleteNamedShadowRequest(**names)).result()
    assert listed() == ["alarm"]


@pytest.mark.parametrize("options", [{}, {"shadowName": "battery"}], ids=["classic", "named"])
def test_the_version_continues_after_a_deletion(backend, unique, options):
    name = unique("car")
    update = desire(backend, name, **options)
    assert [update(a=1)["version"], update(a=2)["version"]] == [1, 2]
    backend.delete_thing_shadow(thingName=name, **options)
    for call in (backend.get_thing_shadow, backend.delete_thing_shadow):
        with pytest.raises(backend.exceptions.ResourceNotFoundException):
            call(thingName=name, **options)
    assert update(b=1)["version"] == 3
    shadow = json.load(backend.get_thing_shadow(thingName=name, **options)["payload"])
    assert shadow["state"]["desired"] == {"b": 1}


def test_a_wrong_version_changes_nothing(thing, backend):
    thing.update(reported={"a": 1})
    assert rejection(thing.update, version=7, reported={"a": 2}).code == 409
    with pytest.raises(backend.exceptions.ConflictException):
        backend.update_thing_shadow(thingName=thing.name, payload='{"state":{},"version":7}')
    assert thing.get().state.reported == {"a": 1}
    assert thing.update(version=1, reported={"a": 2}).version == 2


DEEP = b'{"state":{"reported":' + b'{"a":' * 40 + b"1" + b"}" * 42
LARGE = json.dumps({"state": {"reported": {"a": "x" * 40_000}}}).encode()


@pytest.mark.parametrize(
    ("operation", "body", "code"),
    [
        ("update", b"{no", 400),
        ("update", b"{}", 400),
        ("update", b'{"state":1}', 400),
        ("update", b'{"state":{"reported":[]}}', 400),
        ("update", b'{"state":{"other":{}}}', 400),
        ("update", b'{"state":{},"version":-1}', 400),
        ("update", b'{"state":{},"clientToken":"%s"}' % (b"t" * 65), 400),
        pytest.param("update", DEEP, 400, id="deep"),
        ("name/a b/update", b'{"state":{}}', 400),
        ("get", b"", 404),
        ("delete", b"", 404),
        pytest.param("update", LARGE, 413, id="large"),
        ("update", b'{"state":{"reported":{"a":"\xff"}}}', 415),
    ],
)
def test_a_bad_request_gets_its_error_code(broker, join, operation, body, code):
    car = join(broker)
    prefix = f"$aws/things/{car.client_id}/shadow"
    verdict, error = request(car, f"{prefix}/{operation}", body)
    assert (verdict, error["code"]) == ("rejected", code) and error["message"]
    assert request(car, f"{prefix}/get", {"clientToken": "t"})[1]["clientToken"] == "t"
    assert broker.api("GET", f"/v1/devices/{car.client_id}/shadow")[0] == 404


def test_a_thing_has_at_most_32_named_shadows(broker, unique):
    path = f"/v1/devices/{unique('car')}/shadow?shadow=s"
    body = {"state": {"reported": {"a": 1}}}
    statuses = [broker.api("POST", f"{path}{n}", body)[0] for n in range(33)]
    assert statuses == [200] * 32 + [507]
    assert broker.api("DELETE", f"{path}0")[0] == 200
    assert broker.api("POST", f"{path}32", body)[0] == 200


@pytest.mark.parametrize(
    "topic",
    [
        "$aws/things/{}/shadow/update",
        "$aws/things/{}/shadow/name/n/get",
        "$aws/things/{}/jobs/start-next",
        "$aws/commands/things/{}/executions/e/response/json",
    ],
)
def test_a_device_cannot_reach_another_thing(broker, join, topic):
    car = join(broker)
    assert car.publish(topic.format("other"), '{"state":{}}', 1).code == NOT_AUTHORIZED
    for pattern in (topic.format("other"), topic.format("+"), "$share/g/" + topic.format("+")):
        assert car.subscribe(pattern, 1) == NOT_AUTHORIZED
    assert broker.api("GET", "/v1/devices/other/shadow")[0] == 404


def test_a_filter_that_covers_other_things_is_refused(broker, join):
    car = join(broker, V5, "+")
    for pattern in ("#", "+/+/shadow/#", "things/#", "things/+/#", "commands/#", "commands/+/+/#"):
        assert car.subscribe(f"$aws/{pattern}", 1) == NOT_AUTHORIZED, pattern


def test_only_the_broker_publishes_responses(broker, join):
    car = join(broker)
    for topic in ("shadow/update/delta", "shadow/get/accepted", "jobs/notify", "unknown"):
        assert car.publish(f"$aws/things/{car.client_id}/{topic}", "{}", 1).code == NOT_AUTHORIZED
    assert car.publish("$aws/events/presence/connected/x", "{}", 1).code == NOT_AUTHORIZED


def test_an_acl_grants_other_things(start_broker, fleet, join, tmp_path):
    acl = tmp_path / "acl"
    acl.write_text("user gateway\ntopic readwrite $aws/things/sensor/#\n")
    gateway = join(start_broker(fleet.settings(f"acl_file {acl}")), V5, username="gateway")
    state = {"state": {"reported": {"a": 1}}}
    assert request(gateway, "$aws/things/sensor/shadow/update", state)[0] == "accepted"
    assert gateway.publish("$aws/things/other/shadow/get", b"", 1).code == NOT_AUTHORIZED


def test_without_the_option_the_topics_are_ordinary(own_broker, join):
    client = join(own_broker)
    client.subscribe("$aws/#", 1)
    for topic in ("$aws/things/x/shadow/update", "$aws/rules/r", "$aws/anything"):
        client.publish(topic, b'{"state":{}}', 1)
        assert client.take().topic == topic
    assert let_quiet(client) == []
    assert "aws_iot" in own_broker.api("POST", "/v1/devices/x/shadow", {"state": {}})[1]["error"]


def test_deleted_shadows_leave_room_for_named_ones(start_broker, fleet):
    broker = start_broker(fleet.settings("max_devices 256"))
    names = [name for name in map("car{}".format, range(9000)) if lane_of(name) == 0]
    body = {"state": {"reported": {"a": 1}}}
    for name in names[1:]:
        assert broker.api("POST", f"/v1/devices/{name}/shadow", body)[0] == 200
        assert broker.api("DELETE", f"/v1/devices/{name}/shadow")[0] == 200
    assert broker.api("POST", f"/v1/devices/{names[0]}/shadow?shadow=n", body)[0] == 200
