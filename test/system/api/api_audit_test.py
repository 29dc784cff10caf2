"""The audit stream: who changed what, when and from where."""
import json
import os
import time

from http_api import ROLES, ApiClient, audit_records, client_of, with_api
from narud_server import wait_until

BROKER_SETTINGS = with_api()
RECORDS = "/v1/streams/audit/records?from=earliest&limit=1000"


def records_of(broker, caller, count):
    """A response waits only a second for its record, which a busy disk can exceed."""
    def find():
        return [record for record in audit_records(broker) if record["caller"] == caller]
    wait_until(lambda: len(find()) >= count)
    return find()


def test_each_change_is_recorded_and_survives_a_crash(start_broker, join):
    broker = start_broker(with_api())
    api, car = client_of(broker, "operator", "alice"), join(broker)
    began = int(time.time() * 1000)
    command = api.post("/v1/devices/car1/commands", {"name": "unlock"}).expect(201)
    api.get("/v1/status").expect()
    assert api.post("/v1/publish", {}).status == 400
    assert api.post("/v1/config/reload").status == 403
    cancel = f"/v1/devices/car1/commands/{command['id']}"
    kick = f"/v1/clients/{car.client_id}/connection?reason=test"
    api.delete(cancel).expect()
    api.delete(kick).expect()
    api.post("/v1/publish", {"topic": "a", "payload": "b"}).expect()
    api.post("/v1/rules/telemetry/disable").expect()
    ended = time.time() * 1000

    records = records_of(broker, "token:alice", 7)
    assert [(each["operation"], each["method"], each["target"], each["status"])
            for each in records] == [
        ("sendCommand", "POST", "/v1/devices/car1/commands", 201),
        ("publish", "POST", "/v1/publish", 400),
        ("reloadConfiguration", "POST", "/v1/config/reload", 403),
        ("cancelCommand", "DELETE", cancel, 200),
        ("disconnectClient", "DELETE", kick, 200),
        ("publish", "POST", "/v1/publish", 200),
        ("disableRule", "POST", "/v1/rules/telemetry/disable", 200)]
    assert (records[0]["body"], records[0]["id"]) == ({"name": "unlock"}, command["id"])
    for record in records:
        assert began <= record["at"] <= ended
        assert record["address"].split(":")[0] == api.source
    [local] = records_of(broker, f"uid:{os.getuid()}", 1)
    assert (local["operation"], local["address"]) == ("createToken", "unix")
    assert local["body"] == {"name": "alice", "role": "operator"}
    broker.crash_and_restart()
    assert records_of(broker, "token:alice", 7) == records


def test_refusals_have_short_records_and_a_budget(start_broker):
    broker = start_broker(with_api("max_api_request_rate 0"))
    viewer, stranger = client_of(broker, "viewer", "eve"), ApiClient(broker)
    admin = client_of(broker, name="root")
    for _ in range(150):
        assert viewer.post("/v1/publish?" + "x" * 2_000, {"key": "hidden"}).status == 403
        assert stranger.post("/v1/publish?token=hidden", {}).status == 401
    assert admin.put("/v1/users/ann", {"pasword": "hidden"}).status == 400
    assert [each["status"] for each in records_of(broker, "token:root", 1)] == [400]
    assert len(records_of(broker, "anonymous", 10)) == 10
    assert len(records_of(broker, "token:eve", 100)) < 150
    for record in map(json.dumps, audit_records(broker)):
        assert len(record) < 800 and "hidden" not in record


def test_an_erasure_is_recorded_with_its_scope(broker):
    api = client_of(broker, name="eraser")
    assert api.delete("/v1/devices/gone").status == 400
    api.delete("/v1/devices/gone?all=true").expect()
    assert [(each["target"], each["status"]) for each in records_of(broker, "token:eraser", 2)] == [
        ("/v1/devices/gone", 400), ("/v1/devices/gone?all=true", 200)]


def test_a_publish_with_a_large_payload_is_recorded_with_its_topic(broker):
    api = client_of(broker, "commander", "padder")
    api.post("/v1/publish", {"topic": "doors/open", "payload": "x" * 2_000}).expect()
    api.post("/v1/devices/car1/commands", b'{"name": "unlock"}'.ljust(2_000)).expect(201)
    published, commanded = map(json.dumps, records_of(broker, "token:padder", 2))
    assert "doors/open" in published and "x" * 2_000 not in published
    assert "unlock" in commanded


def test_no_secret_is_recorded(broker):
    admin = client_of(broker, name="root")
    created = admin.post("/v1/tokens", {"name": "new", "role": "viewer"}).expect(201)
    admin.put("/v1/records/user/bob", {"value": "password of bob"}).expect()
    admin.delete("/v1/tokens/new").expect()
    assert [each["operation"] for each in records_of(broker, "token:root", 3)] == [
        "createToken", "putRecord", "revokeToken"]
    written = admin.get(RECORDS).body.decode() + broker.log()
    for secret in admin.token, created["token"], "password of bob":
        assert secret not in written


def test_only_an_admin_reads_or_changes_the_audit_stream(broker):
    admin = client_of(broker, name="auditor")
    for role in ROLES[:-1]:
        api = client_of(broker, role)
        for method, path in [("GET", "records"), ("GET", "lanes"), ("GET", "consumers"),
                             ("PUT", "consumers/c"), ("DELETE", "consumers/c"),
                             ("DELETE", "records"), ("POST", "redrive")]:
            for name in "audit", "%61udit":
                response = api.request(method, f"/v1/streams/{name}/{path}")
                assert "needs the role admin" in response.error(403)
        assert api.get(RECORDS, {"Accept": "text/event-stream"}).status == 403
        records_of(broker, api.get("/v1/identity").expect()["caller"], 8)
    assert ApiClient(broker).get(RECORDS).status == 401
    admin.delete("/v1/streams/audit/records").expect()
    [record] = records_of(broker, "token:auditor", 1)
    assert record["operation"] == "clearStream"
    assert audit_records(broker) == [record]


def test_mqtt_clients_neither_read_nor_forge_audit_records(broker, join):
    api, client = client_of(broker, "commander", "honest"), join(broker)
    client.subscribe_many([("$events/audit", 1), ("#", 1)])
    client.publish("$events/audit", b'{"caller": "token:forged"}', 1)
    api.post("/v1/publish", {"topic": "$events/audit", "payload": {"caller": "token:forged"}})
    api.post("/v1/devices/car2/commands", {"name": "unlock"}).expect(201)
    api.post("/v1/publish", {"topic": "end", "payload": "end"}).expect()
    assert not [each for each in client.take_until(b"end") if b"token:honest" in each.payload]
    records_of(broker, "token:honest", 2)
    assert "token:forged" not in {each["caller"] for each in audit_records(broker)}
