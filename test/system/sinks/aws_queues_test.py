"""Kinesis, Firehose and SQS: their limits, and failures of single records inside a 200."""

import base64
import collections
import json
import random

import pytest

from kafka_checks import Devices, await_drained, send, sink
from narud_server import wait_until
from scripted_http import Response
from sink_destinations import AWS_KEYS, check_sink, dead_letters, sections


def lines_for(kind, url):
    address = f"queue_url {url}/1/q.fifo" if kind == "sqs" else f"endpoint {url}\nstream_name s"
    return f"{address}\n{AWS_KEYS}"


def bodies_of(kind, request):
    if kind == "sqs":
        return [entry["MessageBody"].encode() for entry in request.json()["Entries"]]
    return [base64.b64decode(record["Data"]) for record in request.json()["Records"]]


def response_for(kind, errors):
    """`errors` has a code or None for each record."""
    if kind == "sqs":
        body = {"Successful": [], "Failed": []}
        for index, code in reversed(list(enumerate(errors))):
            if code:
                failure = {"Code": code, "SenderFault": code != "InternalFailure"}
                body["Failed"].append({"Id": str(index), **failure})
            else:
                body["Successful"].append({"Id": str(index), "MessageId": "1"})
        return Response(200, body)
    name, count, accepted = {
        "kinesis": ("Records", "FailedRecordCount", {"SequenceNumber": "1", "ShardId": "0"}),
        "firehose": ("RequestResponses", "FailedPutCount", {"RecordId": "1"}),
    }[kind]
    results = [{"ErrorCode": code, "ErrorMessage": "busy"} if code else accepted for code in errors]
    return Response(200, {count: sum(map(bool, errors)), name: results})


@pytest.mark.parametrize("kind, records_max", [("kinesis", 500), ("firehose", 500), ("sqs", 10)])
def test_partial_failures_keep_the_order_of_each_key(
    scripted, start_broker, join, kind, records_max
):
    stored, chance = collections.defaultdict(list), random.Random(1)

    def script(request):
        records = [json.loads(body) for body in bodies_of(kind, request)]
        errors = ["InternalFailure" if chance.random() < 0.2 else None for _ in records]
        for record, error in zip(records, errors, strict=True):
            if not error:
                stored[record["key"]].append(record["payload"]["n"])
        return response_for(kind, errors)

    server = scripted(script)
    broker = start_broker("", sections(kind, lines_for(kind, server.url)))
    devices = Devices(join, [f"car{number}" for number in range(20)])
    devices.send(broker, 5)
    await_drained(broker)
    assert stored == devices.acknowledged

    server.script = lambda request: response_for(kind, [None] * len(bodies_of(kind, request)))
    assert broker.api("POST", "/v1/sinks/main/pause")[0] == 200
    car = join(broker)
    for number in range(1_500):
        car.publish(f"report/{number}", "1", 1 if number % 100 == 99 else 0)
    assert broker.api("POST", "/v1/sinks/main/resume")[0] == 200
    await_drained(broker)
    assert max(len(bodies_of(kind, request)) for request in server.requests) == records_max


@pytest.mark.parametrize(
    "kind, largest", [("kinesis", 2**20 - 1), ("firehose", 1_024_000 - 1), ("sqs", 2**20)]
)
def test_only_a_record_over_the_limit_becomes_a_dead_letter(
    scripted, start_broker, join, kind, largest
):
    server = scripted(lambda request: response_for(kind, [None] * len(bodies_of(kind, request))))
    broker = start_broker("", sections(kind, lines_for(kind, server.url) + "\nbody payload"))
    for size in largest + 1, largest:
        join(broker).publish("report/a", "x" * size, 1)
    await_drained(broker)
    assert sink(broker)["dead_letters"] == 1
    (request,) = server.requests
    assert bodies_of(kind, request) == [b"x" * largest + (b"\n" if kind == "firehose" else b"")]


def test_sqs_rejects_single_messages_and_retries_other_failures(scripted, start_broker, join):
    codes = {1: ["InvalidParameterValue"], 2: ["KmsDisabled"]}

    def script(request):
        numbers = [json.loads(body)["payload"]["n"] for body in bodies_of("sqs", request)]
        return response_for("sqs", [codes[n].pop() if codes.get(n) else None for n in numbers])

    broker = start_broker("", sections("sqs", lines_for("sqs", scripted(script).url)))
    send(join(broker), "a", range(4))
    await_drained(broker)
    assert [letter["payload"] for letter in dead_letters(broker, 1)] == [{"n": 1}]
    assert sink(broker)["delivered"] == 3


def test_sqs_gets_binary_as_base64_and_any_key_as_a_group(destination, start_broker, join):
    queue = destination("sqs")
    broker = start_broker("", queue.sections("body payload"))
    payloads = [b"text\n", b"\x00", "\uffff".encode(), b"\xff"]
    for payload in payloads:
        join(broker).publish("report/서울 1", payload, 1)
    await_drained(broker)
    messages = queue.messages()
    assert [
        base64.b64decode(each["Body"]) if "MessageAttributes" in each else each["Body"].encode()
        for each in messages
    ] == payloads
    assert "MessageAttributes" not in messages[0]
    assert len(messages[0]["Attributes"]["MessageGroupId"]) == 64


def test_kinesis_partitions_by_key(destination, start_broker, join):
    stream = destination("kinesis")
    broker = start_broker("", stream.sections("body payload"))
    join(broker).publish("report/car-7", b"\x00\xff", 1)
    await_drained(broker)
    assert [(each["PartitionKey"], each["Data"]) for each in stream.records()] == [
        ("car-7", b"\x00\xff")
    ]


@pytest.mark.parametrize("kind", ["kinesis", "firehose", "sqs"])
def test_a_missing_stream_is_named_and_loses_nothing(destination, start_broker, join, kind):
    target = destination(kind)
    assert check_sink(start_broker("", target.sections()))[0] == 0
    broker = start_broker("", target.sections().replace(target.name, "missing"))
    code, detail = check_sink(broker)
    assert code == 1 and any(word in detail for word in ("NotFound", "NonExistent", "DoesNotExist"))
    send(join(broker), "a", range(1))
    wait_until(lambda: "HTTP 400" in sink(broker)["last_error"])
    assert (sink(broker)["lag"], sink(broker)["dead_letters"]) == (1, 0)


def test_packed_firehose_records_keep_the_limits_and_the_order(scripted, start_broker, join):
    stored, errors = [], ["ServiceUnavailableException", None, "InternalFailure"]

    def script(request):
        error = errors.pop() if errors else None
        if not error:
            stored.extend(bodies_of("firehose", request))
        return response_for("firehose", [error])

    lines = lines_for("firehose", scripted(script).url) + "\nbody payload\npack_lines true"
    broker = start_broker("", sections("firehose", lines))
    assert broker.api("POST", "/v1/sinks/main/pause")[0] == 200
    payloads = [str(n) for n in range(1_200)] + ["x" * 400_000] * 3
    car = join(broker)
    for payload in payloads:
        car.publish("report/a", payload, 1 if payload.endswith(("00", "x")) else 0)
    assert broker.api("POST", "/v1/sinks/main/resume")[0] == 200
    await_drained(broker)
    assert b"".join(stored).decode().splitlines() == payloads
    assert max(record.count(b"\n") for record in stored) == 500
    assert max(map(len, stored)) <= 1_024_000
