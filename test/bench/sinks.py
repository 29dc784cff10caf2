#!/usr/bin/env python3
"""sinks.py [--small] [--only PART,PART]: what it costs narud to drain a backlog through each sink.

Prints a Markdown table. The backlog has 1,000,000 records of 200 bytes from 20,000 cars. MinIO,
PostgreSQL, InfluxDB and OpenSearch are real, and need `test/run.sh --long sinks` to have run. The
other services are stand-ins that accept every record. All share the machine's processors.
"""

import contextlib
import functools
import json
import pathlib
import random
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

import sink_servers
from narud_server import Server
from raw_mqtt import V5, Client, publish_packet
from replication import row, run_parts
from scripted_http import Response, ScriptedServer
from sink_destinations import AWS_KEYS, STREAM, sections

CARS = 20_000
PAYLOAD_BYTES = 200
PARQUET = (
    "format parquet\ncompression zstd\ncolumns speed, lat, lon, fuel, state\n"
    "column_types speed double, lat double, lon double, fuel double"
)


def report(chance, car, number):
    text = json.dumps(
        {
            "device_no": f"car-{car:05}",
            "type": "log",
            "time": 1795338000 + number,
            "speed": chance.randrange(130),
            "lat": round(37 + chance.random(), 6),
            "lon": round(127 + chance.random(), 6),
            "fuel": chance.randrange(100),
            "state": chance.choice(["driving", "parked"]),
            "note": "",
        }
    )
    return (
        text[:-2]
        + "sensors report no fault ".ljust(PAYLOAD_BYTES, ".")[: PAYLOAD_BYTES - len(text)]
        + '"}'
    )


@functools.cache
def backlog(records):
    """Returns a stopped broker. Its stream is kept for all parts, each of which adds a sink."""
    broker = RESOURCES.enter_context(contextlib.closing(Server("", STREAM))).start()
    client = Client(broker.port, V5)
    client.connect("load")
    chance = random.Random(1)
    for first in range(0, records, 1_000):
        packets = [
            publish_packet(f"report/car-{number % CARS:05}", report(chance, number % CARS, number))
            for number in range(first, first + 999)
        ]
        client.send(b"".join(packets))
        client.publish(f"report/car-{(first + 999) % CARS:05}", report(chance, 0, first), 1)
    client.close()
    assert records in [each["records"] for each in broker.get("/v1/streams")["streams"]]
    broker.terminate()
    return broker


def accept(request):
    operation = request.headers.get("X-Amz-Target", "")
    if operation.endswith("SendMessageBatch"):
        count = request.body.count(b'"MessageBody"')
        return Response(200, {"Successful": [{"Id": str(index)} for index in range(count)]})
    count = request.body.count(b'"Data"')
    if operation.endswith("PutRecords"):
        return Response(
            200, {"Records": [{"SequenceNumber": "4" * 56, "ShardId": "shardId-0"}] * count}
        )
    if operation:
        return Response(200, {"RequestResponses": [{"RecordId": "a" * 224}] * count})
    return Response(204)


def stand_in(stack, lines):
    server = stack.enter_context(contextlib.closing(ScriptedServer(accept)))
    server.handle = accept  # Keeps no requests.
    return lines.replace("URL", server.url)


def real(make_server, lines):
    def start(stack):
        server = stack.enter_context(contextlib.closing(make_server())).start()
        if isinstance(server, sink_servers.Minio):
            sink_servers.aws_client("s3", server.url).create_bucket(Bucket="fleet")
        if isinstance(server, sink_servers.InfluxDb):
            server.query("", "create database fleet")
        is_postgres = isinstance(server, sink_servers.Postgres)
        return lines.replace("URL", server.uri() if is_postgres else server.url)

    return start


S3 = f"endpoint URL\nbucket fleet\n{AWS_KEYS}\nrotate_after 1s\n"
KINESIS = f"endpoint URL\nstream_name fleet\n{AWS_KEYS}"
SINKS = {
    "http": ("http", functools.partial(stand_in, lines="url URL")),
    "s3-gzip": ("s3", real(sink_servers.Minio, S3)),
    "s3-zstd": ("s3", real(sink_servers.Minio, S3 + "compression zstd")),
    "s3-parquet": ("s3", real(sink_servers.Minio, S3 + PARQUET)),
    "opensearch": ("opensearch", real(sink_servers.OpenSearch, "url URL\nindex fleet")),
    "influxdb": (
        "influxdb",
        real(sink_servers.InfluxDb, "url URL\ndatabase fleet\nfields speed, lat, lon, fuel"),
    ),
    "opentsdb": (
        "opentsdb",
        functools.partial(
            stand_in, lines="url URL\nfields speed, lat, lon, fuel\nbatch_bytes 256k"
        ),
    ),
    "postgres": ("postgres", real(sink_servers.Postgres, "url URL\ntable fleet")),
    "kinesis": ("kinesis", functools.partial(stand_in, lines=KINESIS)),
    "firehose": ("firehose", functools.partial(stand_in, lines=KINESIS)),
    "sqs": ("sqs", functools.partial(stand_in, lines=f"queue_url URL/1/fleet\n{AWS_KEYS}")),
}


def drain(name, small):
    """A reload starts the sink, so that the start of narud is not counted."""
    records = 20_000 if small else 1_000_000
    broker = backlog(records)
    kind, start_service = SINKS[name]
    with contextlib.ExitStack() as stack:
        lines = start_service(stack)
        broker.start()
        stack.callback(broker.terminate)
        time.sleep(1)
        broker.config_file.write_text(
            broker.config_file.read_text().replace(
                STREAM, sections(kind, lines).replace(" main\n", f" {name}\n")
            )
        )
        began, cpu, memory = time.monotonic(), broker.cpu_seconds(), broker.memory_kib("RssAnon")
        assert broker.api("POST", "/v1/config/reload")[0] == 200
        peak, status = memory, {"delivered": 0}
        while status["delivered"] < records:
            for _ in range(10):
                peak = max(peak, broker.memory_kib("RssAnon"))
                time.sleep(0.02)
            status = broker.get("/v1/sinks")["sinks"][0]
            assert status["dead_letters"] == 0 and time.monotonic() < began + 900, status
        micros = (broker.cpu_seconds() - cpu) / records * 1e6
        row(
            name,
            f"{micros:.1f} µs a record, {(peak - memory) / 1024:.0f} MiB, "
            f"{records / (time.monotonic() - began):,.0f} records/s",
            f"5 µs, {96 if kind == 's3' else 16} MiB",
        )


RESOURCES = contextlib.ExitStack()

if __name__ == "__main__":
    with RESOURCES:
        run_parts(__doc__, {name: functools.partial(drain, name) for name in SINKS})
