"""boto3's iot-data client, and the verification of its signatures."""

import base64
import json

import pytest

from aws_fleet import create_access_key, iot_data
from cluster_actions import naru
from http_api import ApiClient, audit_records

STATE = '{"state":{"desired":{"a":1}}}'


def error_of(call, **arguments):
    from botocore.exceptions import ClientError

    with pytest.raises(ClientError) as caught:
        call(**arguments)
    return caught.value.response["Error"]["Code"]


@pytest.mark.parametrize("topic", ["fleet/a", "fleet/a b%2F~ä/&=?", "fleet//a/"])
def test_publish_keeps_topic_and_payload(broker, backend, join, topic):
    reader = join(broker)
    reader.subscribe("fleet/#", 1)
    backend.publish(topic=topic, qos=1, payload=b"\0\xff")
    message = reader.take()
    assert (message.topic, message.payload, message.qos) == (topic, b"\0\xff", 1)


def test_publish_carries_mqtt5_properties(broker, backend, join):
    backend.publish(
        topic="kept",
        qos=1,
        retain=True,
        payload="on",
        contentType="text/plain; a=b",
        responseTopic="reply/to",
        correlationData=base64.b64encode(b"\1\2").decode(),
        payloadFormatIndicator="UTF8_DATA",
        messageExpiry=600,
        userProperties=[{"a": "1"}, {"a": "2"}],
    )
    reader = join(broker)
    reader.subscribe("kept", 1)
    message = reader.take()
    assert message.retain and 0 < message.property("message_expiry_interval") <= 600
    names = ("content_type", "response_topic", "correlation_data", "payload_format_indicator")
    assert [message.property(name) for name in names] == ["text/plain; a=b", "reply/to", b"\1\2", 1]
    assert message.all_properties("user_property") == [("a", "1"), ("a", "2")]


def test_a_backend_updates_a_shadow_by_publishing(backend, thing):
    backend.publish(topic=f"$aws/things/{thing.name}/shadow/update", qos=1, payload=STATE)
    assert thing.get().state.desired == {"a": 1}


@pytest.mark.parametrize("query", ["shadowName=n", "name=", "name=a&name=b", "version=9"])
def test_a_parameter_that_would_be_ignored_deletes_no_shadow(backend, unique, query):
    def add_query(request, **_):
        request.url += f"?{query}"

    name = unique("thing")
    backend.update_thing_shadow(thingName=name, payload=STATE)
    backend.meta.events.register("before-sign", add_query)
    try:
        assert error_of(backend.delete_thing_shadow, thingName=name) == "InvalidRequestException"
    finally:
        backend.meta.events.unregister("before-sign", add_query)
    assert json.load(backend.get_thing_shadow(thingName=name)["payload"])["version"] == 1


def test_bad_calls_raise_the_exceptions_of_aws(backend):
    assert error_of(backend.publish, topic="a/#") == "InvalidRequestException"
    assert error_of(backend.publish, topic="$SYS/a") == "ForbiddenException"
    assert error_of(backend.list_retained_messages) == "ResourceNotFoundException"
    for topic in ("shadow/update/delta", "shadow/delete", "jobs/a/update"):
        assert error_of(backend.publish, topic=f"$aws/things/car/{topic}") == "ForbiddenException"
    for payload, error in (
        ("{no", "InvalidRequestException"),
        (b'{"state":{"desired":{"a":"\xff"}}}', "UnsupportedDocumentEncodingException"),
        (STATE.replace("1", f'"{"x" * 40_000}"'), "RequestEntityTooLargeException"),
    ):
        assert error_of(backend.update_thing_shadow, thingName="car", payload=payload) == error


def test_a_key_that_is_limited_to_commands_can_only_read(broker, backend):
    backend.update_thing_shadow(thingName="rental", payload=STATE)
    with iot_data(broker, create_access_key(broker, "renter", commands=["lock"])) as renter:
        assert json.load(renter.get_thing_shadow(thingName="rental")["payload"])["version"] == 1
        assert error_of(renter.publish, topic="cmd/rental/unlock") == "ForbiddenException"
        error = error_of(renter.update_thing_shadow, thingName="rental", payload=STATE)
        assert error == "ForbiddenException"


def test_a_key_has_the_role_and_devices_of_its_token(broker):
    with iot_data(broker, create_access_key(broker, "vans", devices="van-*")) as vans:
        vans.update_thing_shadow(thingName="van-1", payload=STATE)
        assert error_of(vans.delete_thing_shadow, thingName="van-1") == "ForbiddenException"
        assert error_of(vans.get_thing_shadow, thingName="car-1") == "ForbiddenException"
        topic = "$aws/things/car-1/shadow/update"
        assert error_of(vans.publish, topic=topic, payload=STATE) == "ForbiddenException"
    with iot_data(broker, create_access_key(broker, "reader", "viewer")) as reader:
        assert json.load(reader.get_thing_shadow(thingName="van-1")["payload"])["version"] == 1
        assert error_of(reader.delete_thing_shadow, thingName="van-1") == "ForbiddenException"
    assert "token:vans" in json.dumps(audit_records(broker))


def test_the_command_line_issues_and_revokes_a_key(broker):
    output = naru(broker, "token", "create", "boto", "--role", "commander", "--aws")
    variables = dict(line.split("=", 1) for line in output.splitlines())
    key = variables["AWS_ACCESS_KEY_ID"], variables["AWS_SECRET_ACCESS_KEY"]
    with iot_data(broker, key) as client:
        client.publish(topic="a")
        listed = json.dumps(broker.get("/v1/tokens"))
        assert key[0] in listed
        assert key[1] not in listed + broker.log() + json.dumps(audit_records(broker))
        naru(broker, "token", "revoke", "boto")
        assert error_of(client.publish, topic="a") == "UnauthorizedException"


@pytest.mark.parametrize("change", ["nothing", "secret", "body", "path", "query", "time"])
def test_a_request_that_differs_from_its_signature_is_refused(broker, unique, change):
    from botocore.auth import SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.credentials import Credentials

    key_id, secret = create_access_key(broker, unique("signer"))
    name, api = unique("car"), ApiClient(broker)
    target = f"/things/{name}/shadow?name=a"
    signed = AWSRequest("POST", api.url + target, data=STATE.encode())
    signer = SigV4Auth(Credentials(key_id, secret + "x" * (change == "secret")), "iotdata", "r")
    signer.add_auth(signed)
    if change == "time":  # A correct signature of a day long past.
        signed.context["timestamp"] = "20200101T000000Z"
        signer._modify_request_before_signing(signed)
        text = signer.string_to_sign(signed, signer.canonical_request(signed))
        signer._inject_signature_to_request(signed, signer.signature(text, signed))
    target = {"path": target.replace(name, name + "x"), "query": target + "b"}.get(change, target)
    body = STATE.replace("1", "2") if change == "body" else STATE
    response = api.post(target, body.encode(), dict(signed.headers))
    assert response.status == (200 if change == "nothing" else 401), response
    assert len(broker.get(f"/v1/devices/{name}/shadows")["results"]) == (change == "nothing")
