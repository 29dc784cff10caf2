"""Makes a destination reject records. PostgreSQL and Kafka do so themselves; for other services,
the server in front of them answers."""

import base64
import contextlib

from kafka_destination import MESSAGE_BYTES_MAX
from scripted_http import Response

CAUSE = "no_such_partition"
ODD_KEY = "oddcar"


def answering_writes(target, answer):
    """Passes on the requests for which `answer` returns None."""
    return target.scripted(
        lambda request: (target.is_write(request) and answer(request)) or target.serve(request)
    )


def rejection(target):
    if target.kind == "s3":
        return Response(400, f"<Error><Code>BadRequest</Code><Message>{CAUSE}</Message></Error>")
    if target.server_name == "moto":
        return Response(413, {"__type": "RequestEntityTooLarge", "message": CAUSE})
    return Response(400, CAUSE)


@contextlib.contextmanager
def constrained(target, condition):
    target.run(f"alter table reports add constraint {CAUSE} check ({condition}) not valid")
    yield
    target.run(f"alter table reports drop constraint {CAUSE}")


@contextlib.contextmanager
def rejecting_all(target):
    """Yields the words in which the service gives its reason."""
    if target.kind == "kafka":
        # Too small for a record, but not for the marker that ends a transaction.
        target.server.change_topic(target.name, max_message_bytes=120)
        yield "too large"
        target.server.change_topic(target.name, max_message_bytes=MESSAGE_BYTES_MAX)
    elif target.kind == "postgres":
        with constrained(target, "false"):
            yield CAUSE
    else:
        with answering_writes(target, lambda _: rejection(target)):
            yield CAUSE


def rejecting_odd_key(target):
    """The records of ODD_KEY must exceed MESSAGE_BYTES_MAX. S3 rejects no single record."""
    if target.kind in ("kafka", "s3"):
        return contextlib.nullcontext()
    if target.kind == "postgres":
        return constrained(target, f"key <> '{ODD_KEY}'")

    def answer(request):
        body = request.body
        if target.kind == "firehose":
            body = b"".join(base64.b64decode(each["Data"]) for each in request.json()["Records"])
        return rejection(target) if ODD_KEY.encode() in body else None

    return answering_writes(target, answer)


def failed_documents(request):
    failure = {"create": {"status": 429, "error": {"type": "rejected_execution_exception"}}}
    return {"errors": True, "items": [failure for _ in request.lines()[::2]]}


def failed_points(request):
    errors = [{"datapoint": each, "error": "Storage exception: down"} for each in request.json()]
    return {"success": 0, "failed": len(errors), "errors": errors}


def failed_records(count_name, list_name):
    def body(request):
        count = len(request.json()["Records"])
        return {count_name: count, list_name: [{"ErrorCode": "InternalFailure"}] * count}

    return body


def failed_messages(request):
    failure = {"SenderFault": False, "Code": "InternalError"}
    return {"Failed": [{"Id": each["Id"], **failure} for each in request.json()["Entries"]]}


# The services that can report a failure with status 200, and the body of that response.
FAILURE_BODIES = {
    "opensearch": failed_documents,
    "opentsdb": failed_points,
    "kinesis": failed_records("FailedRecordCount", "Records"),
    "firehose": failed_records("FailedPutCount", "RequestResponses"),
    "sqs": failed_messages,
}


def failing_with_200(target):
    return answering_writes(
        target, lambda request: Response(200, FAILURE_BODIES[target.kind](request))
    )
