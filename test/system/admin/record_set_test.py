"""The record set on one node, and the checker of its histories."""
import pytest

from narud_server import wait_until
from record_writers import RecordWriters, verdict_of

ALICE = "/v1/records/user/alice"


def test_records_are_versioned_and_survive_a_crash(start_broker):
    broker = start_broker()
    assert broker.api("GET", ALICE)[0] == 404
    assert broker.api("PUT", ALICE + "?if_version=0", {"value": {"role": "viewer"}}) == (
        200, {"name": "alice", "version": 1})
    status, answer = broker.api("PUT", ALICE + "?if_version=0", {"value": 1})
    assert (status, answer["version"]) == (409, 1)
    assert broker.api("PUT", "/v1/records/token/alice", {"value": None})[1]["version"] == 2
    broker.crash_and_restart()
    assert broker.get(ALICE) == {"name": "alice", "version": 1, "value": {"role": "viewer"}}
    assert broker.api("DELETE", ALICE + "?if_version=2")[0] == 409
    assert broker.api("DELETE", ALICE + "?if_version=1")[0] == 200
    assert broker.api("DELETE", ALICE)[0] == 404
    broker.restart()
    assert broker.api("PUT", ALICE, {"value": 1})[1]["version"] == 4
    assert "$records" not in str(broker.get("/v1/streams"))


def test_a_kind_is_listed_in_pages(start_broker):
    broker = start_broker()
    for path in "user/c", "user/a%2Fb", "user/b", "users/d":
        assert broker.api("PUT", f"/v1/records/{path}", {"value": path})[0] == 200
    first = broker.get("/v1/records/user?limit=2")
    assert [each["name"] for each in first["records"]] == ["a/b", "b"]
    assert broker.get(f"/v1/records/user?after={first['next']}") == {
        "records": [{"name": "c", "version": 1, "value": "user/c"}]}


@pytest.mark.parametrize(("path", "body", "status", "words"), [
    ("User/a", {"value": 1}, 400, "lower-case"),
    ("user/" + "n" * 257, {"value": 1}, 400, "256 bytes"),
    ("user/%ff", {"value": 1}, 400, "UTF-8"),
    ("user/a", [1], 400, "value"),
    ("user/a", {"value": "x" * 4095}, 413, "4,096"),
    ("user/a?if_version=x", {"value": 1}, 400, "if_version"),
], ids=["kind", "long-name", "name-encoding", "body", "long-value", "version"])
def test_bad_input_is_refused(broker, path, body, status, words):
    refused, answer = broker.api("PUT", f"/v1/records/{path}", body)
    assert refused == status and words in answer["error"]
    assert broker.get("/v1/records/user") == {"records": []}


def test_concurrent_writes_are_linearizable_and_the_checker_can_fail(start_broker, request):
    broker = start_broker()
    writers = RecordWriters([broker] * 3).start()
    request.addfinalizer(writers.close)
    wait_until(lambda: writers.count("ok") > 50 and writers.count("conflict"), 60, "writes")
    writers.finish()
    first = next(call for call in writers.history if call["is_write"] and call["outcome"] == "ok")
    end = max(call["end"] for call in writers.history)
    second_winner = {**first, "value": "another", "start": end + 1, "end": end + 2}
    assert verdict_of([*writers.history, second_winner]) == "Illegal"
