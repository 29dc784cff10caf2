"""One destination for each kind of sink: its configuration, its faults, and what it has received.

A destination's `arrived()` returns (key, n) for each record, where n is the field of that name.
"""

import contextlib
import gzip
import io
import json
import signal
import threading

from http_api import run_naru
from narud_server import wait_until
from scripted_http import Response, ScriptedServer, forward
from sink_servers import KEY_ID, REGION, SECRET, aws_client

STREAM = """
stream reports

rule report
from report/+
to reports
key ${topic[1]}
"""
AWS_KEYS = f"region {REGION}\naws_access_key_id {KEY_ID}\naws_secret_access_key {SECRET}"


def sections(kind, lines, stream=STREAM):
    return f"{stream}\nsink {kind} main\nfrom reports\n{lines}\n"


def dead_letters(broker, count):
    """Waits for that many, and returns them with their JSON payloads parsed."""
    wait_until(lambda: len(broker.records("dead-letter")) >= count, 60, f"{count} dead letters")
    letters = broker.records("dead-letter")
    for letter in letters:
        with contextlib.suppress(ValueError):
            letter["payload"] = json.loads(letter["payload"])
    return letters


def check_sink(broker):
    """Returns the exit status and the detail of `naru sinks test`."""
    done = run_naru(broker, "--json", "sinks", "test", "main")
    return done.returncode, json.loads(done.stdout)["detail"]


class HttpDestination:
    """The sink talks to `front`, which passes each request on unless a fault is set."""

    is_exactly_once = False  # Set if a repeated record is not visible.
    is_ordered = True  # Set if arrived() is in the order of arrival.
    throttled = Response(429, "slow down", {"Retry-After": "1"})

    def __init__(self, server, name):
        self.server, self.name = server, name
        self.front = ScriptedServer(self.serve)
        self.hung_requests = 0

    def serve(self, request):
        return forward(request, self.server.port)

    def is_write(self, request):
        return request.method == "POST"

    def sections(self, more="", stream=STREAM):
        return sections(self.kind, f"{self.lines()}\n{more}", stream)

    @contextlib.contextmanager
    def scripted(self, script):
        self.front.script = script
        try:
            yield
        finally:
            self.front.script = self.serve

    @contextlib.contextmanager
    def refusing(self):
        self.front.close()
        yield
        self.front.start()

    @contextlib.contextmanager
    def hanging(self):
        """The service stores the records, but its response never arrives."""
        released = threading.Event()

        def swallow(request):
            response = self.serve(request)
            if not self.is_write(request):
                return response
            self.hung_requests += 1
            released.wait()
            return None

        try:
            with self.scripted(swallow):
                yield
        finally:
            released.set()

    def throttling(self):
        return self.scripted(lambda request: self.throttled)

    def restart(self):
        with self.refusing():
            if self.server:
                self.server.restart()

    def await_hung_request(self):
        wait_until(lambda: self.hung_requests, 60, "a request without a response")

    def close(self):
        self.front.close()


def keys_and_numbers(records):
    return [(record["key"], record["payload"]["n"]) for record in records]


class Webhook(HttpDestination):
    kind, server_name = "http", None

    def __init__(self, server, name):
        super().__init__(server, name)
        self.records = []

    def serve(self, request):
        self.records += request.lines()
        return Response(204)

    def lines(self):
        return f"url {self.front.url}/hook"

    def arrived(self):
        return keys_and_numbers(self.records)


class Bucket(HttpDestination):
    kind, server_name = "s3", "minio"
    is_exactly_once, is_ordered = True, False
    throttled = Response(503, "<Error><Code>SlowDown</Code><Message>Slow</Message></Error>")

    def __init__(self, server, name):
        super().__init__(server, name)
        self.client = aws_client("s3", server.url)
        self.client.create_bucket(Bucket=name)

    def lines(self, rotate_after="1s"):
        return (
            f"endpoint {self.front.url}\nbucket {self.name}\nprefix fleet/a b\n{AWS_KEYS}\n"
            f"rotate_after {rotate_after}"
        )

    def is_write(self, request):
        return request.method == "PUT" and "/_naru" not in request.target

    def objects(self):
        """Returns the data objects by key."""
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=self.name)
        keys = [each["Key"] for page in pages for each in page.get("Contents", [])]
        return {
            key: self.client.get_object(Bucket=self.name, Key=key)["Body"].read()
            for key in keys
            if "/_naru" not in key
        }

    def download(self, directory):
        for key, body in self.objects().items():
            (directory / key).parent.mkdir(parents=True, exist_ok=True)
            (directory / key).write_bytes(body)

    def arrived(self):
        return keys_and_numbers(
            json.loads(line)
            for body in self.objects().values()
            for line in gzip.decompress(body).splitlines()
        )


class ParquetBucket(Bucket):
    def lines(self):
        return f"{super().lines()}\nformat parquet\ncolumns n\ncolumn_types n int64"

    def arrived(self):
        import pyarrow.parquet

        return [
            (row["key"], row["n"])
            for body in self.objects().values()
            for row in pyarrow.parquet.read_table(io.BytesIO(body)).to_pylist()
        ]


class SearchIndex(HttpDestination):
    kind, server_name = "opensearch", "opensearch"
    is_exactly_once, is_ordered = True, False

    def lines(self):
        return f"url {self.front.url}\nindex {self.name}"

    def arrived(self):
        return keys_and_numbers(hit["_source"] for hit in self.server.documents(self.name))


class InfluxDatabase(HttpDestination):
    kind, server_name = "influxdb", "influxdb"
    is_exactly_once, is_ordered = True, False

    def __init__(self, server, name):
        super().__init__(server, name)
        server.query("", f'create database "{name}"')

    def lines(self):
        return f"url {self.front.url}\ndatabase {self.name}"

    def points(self, query="select * from /.*/"):
        return self.server.query(self.name, query)

    def arrived(self):
        return [(point["key"], point["n"]) for point in self.points()]


class TsdbMetric(HttpDestination):
    """Points of one millisecond would overwrite each other, so n is also the time."""

    kind, server_name = "opentsdb", "influxdb"
    is_exactly_once, is_ordered = True, False

    def serve(self, request):
        return forward(request, self.server.tsdb_port)

    def lines(self):
        return f"url {self.front.url}\nmetric {self.name}\ntime ${{1800000000 + n}}"

    def points(self):
        return self.server.query("opentsdb", f"select * from /^{self.name}[.]/")

    def arrived(self):
        return [(point["key"], point["value"]) for point in self.points()]


class KinesisStream(HttpDestination):
    kind, server_name = "kinesis", "moto"
    throttled = Response(
        400, {"__type": "ProvisionedThroughputExceededException", "message": "Slow"}
    )

    def __init__(self, server, name):
        super().__init__(server, name)
        self.client = aws_client(self.kind, server.url)
        self.create()

    def serve(self, request):
        # Parallel requests can get one sequence number in moto, which then keeps only one record.
        with self.server.one_request:
            return super().serve(request)

    def create(self):
        self.client.create_stream(StreamName=self.name, ShardCount=2)

    def lines(self):
        return f"endpoint {self.front.url}\nstream_name {self.name}\n{AWS_KEYS}"

    def records(self):
        found = []
        for shard in self.client.list_shards(StreamName=self.name)["Shards"]:
            start = self.client.get_shard_iterator(
                StreamName=self.name, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            found += self.client.get_records(ShardIterator=start["ShardIterator"], Limit=10_000)[
                "Records"
            ]
        return found

    def arrived(self):
        return keys_and_numbers(json.loads(record["Data"]) for record in self.records())


class FirehoseStream(KinesisStream):
    """moto delivers to its own S3, with one object for each request."""

    kind = "firehose"
    is_ordered = False

    def create(self):
        self.s3 = aws_client("s3", self.server.url)
        self.s3.create_bucket(
            Bucket=self.name, CreateBucketConfiguration={"LocationConstraint": REGION}
        )
        self.client.create_delivery_stream(
            DeliveryStreamName=self.name,
            ExtendedS3DestinationConfiguration={
                "RoleARN": "arn:aws:iam::123456789012:role/test",
                "BucketARN": f"arn:aws:s3:::{self.name}",
            },
        )

    def arrived(self):
        keys = [each["Key"] for each in self.s3.list_objects_v2(Bucket=self.name)["Contents"]]
        text = b"".join(
            self.s3.get_object(Bucket=self.name, Key=key)["Body"].read() for key in keys
        )
        return keys_and_numbers(map(json.loads, text.splitlines()))


class SqsQueue(KinesisStream):
    kind = "sqs"
    is_exactly_once = True
    throttled = Response(400, {"__type": "com.amazonaws.sqs#RequestThrottled", "message": "Slow"})

    def create(self):
        made = self.client.create_queue(
            QueueName=f"{self.name}.fifo", Attributes={"FifoQueue": "true"}
        )
        self.queue_url = made["QueueUrl"]

    def lines(self):
        return f"queue_url {self.queue_url.replace(self.server.url, self.front.url)}\n{AWS_KEYS}"

    def messages(self):
        """Takes the messages out of the queue."""
        found = []
        while some := self.client.receive_message(
            QueueUrl=self.queue_url,
            MaxNumberOfMessages=10,
            AttributeNames=["All"],
            MessageAttributeNames=["All"],
        ).get("Messages"):
            found += some
            self.client.delete_message_batch(
                QueueUrl=self.queue_url,
                Entries=[
                    {"Id": str(index), "ReceiptHandle": each["ReceiptHandle"]}
                    for index, each in enumerate(some)
                ],
            )
        return found

    def arrived(self):
        return keys_and_numbers(json.loads(message["Body"]) for message in self.messages())


class PostgresTable:
    """A database of its own, which belongs to a role without other privileges."""

    kind, server_name = "postgres", "postgres"
    is_exactly_once, is_ordered = True, False

    def __init__(self, server, name):
        self.server, self.name = server, name
        server.run(f"create role {name} login password '{server.password}'")
        server.run(f"create database {name} owner {name}")

    def sections(self, more="table reports", stream=STREAM):
        table = "" if "table " in more else "table reports\n"
        return sections(
            self.kind, f"url {self.server.uri(self.name, self.name)}\n{table}{more}", stream
        )

    def run(self, text):
        return self.server.run(f"set role {self.name}; {text}", self.name)

    def rows(self, query):
        return self.server.rows(query, self.name)

    def arrived(self):
        return keys_and_numbers(self.rows("select key, payload from reports"))

    @contextlib.contextmanager
    def refusing(self):
        self.server.kill()
        try:
            yield
        finally:
            self.server.start()

    @contextlib.contextmanager
    def hanging(self):
        """A commit succeeds, but its response waits for a standby that does not exist."""

        def set_standby(name):
            self.server.run(f"alter system set synchronous_standby_names = '{name}'")
            self.server.process.send_signal(signal.SIGHUP)

        set_standby("missing")
        try:
            wait_until(lambda: self.server.run("show synchronous_standby_names").strip())
            yield
        finally:
            set_standby("")

    def await_hung_request(self):
        wait_until(
            lambda: self.rows("select 1 from pg_stat_activity where wait_event = 'SyncRep'"),
            60,
            "a commit without a response",
        )

    @contextlib.contextmanager
    def throttling(self):
        self.server.run(
            f"alter role {self.name} connection limit 0; select pg_terminate_backend(pid)"
            f" from pg_stat_activity where usename = '{self.name}'"
        )
        yield
        self.server.run(f"alter role {self.name} connection limit -1")

    def restart(self):
        self.server.restart()

    def close(self):
        pass


DESTINATIONS = {
    "http": Webhook,
    "s3": Bucket,
    "s3-parquet": ParquetBucket,
    "opensearch": SearchIndex,
    "influxdb": InfluxDatabase,
    "opentsdb": TsdbMetric,
    "postgres": PostgresTable,
    "kinesis": KinesisStream,
    "firehose": FirehoseStream,
    "sqs": SqsQueue,
}
