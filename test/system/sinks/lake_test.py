"""`sink s3` against MinIO, and Parquet from both the S3 sink and the file sink."""

import datetime
import gzip
import json
import re
import shutil
import subprocess
import threading
from contextlib import closing

import duckdb
import pytest

from kafka_checks import await_drained, await_state, send, sink
from narud_server import ROOT, let_pass, narud_binary, wait_until
from scripted_http import Response, forward
from sink_destinations import STREAM, Bucket, check_sink, sections
from sink_servers import Minio

COLUMNS = """format parquet
columns speed, door.open as open, count, at, name, door
column_types speed double, open boolean, count int64, at timestamp, door json"""
SPLIT = STREAM + "split samples\n"


def read_parquet(directory):
    """Returns the rows in their order, and checks that DuckDB and pyarrow agree on them."""
    import pyarrow.parquet

    files = sorted(map(str, directory.rglob("[!.]*.parquet")))
    rows = [row for file in files for row in pyarrow.parquet.ParquetFile(file).read().to_pylist()]
    if files:
        other = duckdb.connect().sql(f"from read_parquet({files}, hive_partitioning = false)")
        assert plain(other.arrow().read_all().to_pylist()) == plain(rows)
    return sorted(plain(rows), key=lambda row: (row["key"], row["offset"], row["part"]))


def plain(rows):
    def value_of(value):
        if not isinstance(value, datetime.datetime):
            return value
        return round(value.replace(tzinfo=datetime.UTC).timestamp() * 1000)

    return [{name: value_of(value) for name, value in row.items()} for row in rows]


@pytest.fixture(params=["s3", "file"])
def lake(request, destination, start_broker, tmp_path):
    """lake(lines) returns a broker, and a function that waits for that many rows."""

    def start(lines, stream=STREAM):
        bucket = destination("s3") if request.param == "s3" else None
        broker = start_broker(
            "",
            bucket.sections(lines, stream)
            if bucket
            else sections("file", f"directory {tmp_path}\nrotate_after 1s\n{lines}", stream),
        )

        def await_rows(count):
            await_drained(broker)
            if bucket:
                bucket.download(tmp_path)
            wait_until(lambda: len(read_parquet(tmp_path)) >= count, 60, f"{count} rows")
            return read_parquet(tmp_path)

        return broker, await_rows

    return start


@pytest.mark.parametrize("compression", ["none", "gzip", "zstd"])
def test_parquet_has_typed_columns_and_loses_no_value(lake, join, compression):
    broker, await_rows = lake(f"{COLUMNS}\ncompression {compression}")
    misfit = '{"speed":"fast",\t"count":1.5,"name":7}'
    payloads = [
        json.dumps(
            {
                "speed": 30,
                "door": {"open": True},
                "count": -(2**63),
                "at": "2026-11-22T18:00:00.250+09:00",
                "name": '서울\t"\n\0',
            }
        ),
        '{"speed":-1.5e-3,"door":{"open":false},"count":3.0,"at":1795338000}',
        "{}",
        misfit,
        "no json",
        b"\xff\x00",
    ]
    car = join(broker, client_id="car\\1")
    for payload in payloads:
        car.publish("report/D-1", payload, 1)
    rows = await_rows(len(payloads))
    empty = dict.fromkeys(
        ["speed", "open", "count", "at", "name", "door", "payload", "payload_base64"]
    )
    assert [{name: row[name] for name in empty} for row in rows] == [
        {**empty, **each}
        for each in (
            {
                "speed": 30.0,
                "open": True,
                "count": -(2**63),
                "at": 1795338000250,
                "name": '서울\t"\n\0',
                "door": '{"open": true}',
            },
            {
                "speed": -0.0015,
                "open": False,
                "count": 3,
                "at": 1795338000000,
                "door": '{"open":false}',
            },
            {},
            {"name": "7", "payload": misfit.replace("\t", " ")},
            {"payload": '"no json"'},
            {"payload_base64": "/wA="},
        )
    ]
    for name in "key", "sequence", "lane", "offset", "received_at", "client_id", "topic":
        assert [row[name] for row in rows] == [each[name] for each in broker.records("reports")]


def test_parquet_of_many_rows_and_row_groups(lake, join, tmp_path):
    broker, await_rows = lake(
        "format parquet\ncolumns n, odd\ncolumn_types n int64, odd boolean", SPLIT
    )
    assert broker.api("POST", "/v1/sinks/main/pause")[0] == 200
    car = join(broker)
    for first in range(0, 60_000, 3_000):
        samples = [
            {"n": n, "odd": n % 2 == 1 if n % 7 else None} for n in range(first, first + 3_000)
        ]
        car.publish("report/a", json.dumps({"samples": samples}), 1)
    assert broker.api("POST", "/v1/sinks/main/resume")[0] == 200
    rows = await_rows(60_000)
    assert [(row["n"], row["odd"]) for row in rows] == [
        (n, n % 2 == 1 if n % 7 else None) for n in range(60_000)
    ]
    # This query relies on the statistics.
    assert duckdb.connect().sql(
        f"select count(*) from '{tmp_path}/**/[!.]*.parquet' where n between 2999 and 59000"
    ).fetchall() == [(56_002,)]


def test_the_file_sink_finishes_stored_parquet_rows(start_broker, join, tmp_path):
    """The fixture is an unfinished file of the first release with Parquet, cut off by a crash. Its
    rows have the lane and the offsets of the two records that are sent here."""
    broker = start_broker("", sections("file", f"directory {tmp_path}/out\nformat parquet"))
    send(join(broker), "a", range(2))
    await_drained(broker)
    broker.kill9()
    (part,) = tmp_path.rglob("*.parquet.part")
    shutil.copy(ROOT / "test/system/sinks/rows.parquet.part", part)
    broker.start()
    rows = wait_until(lambda: read_parquet(tmp_path), 30, "the finished file")
    assert [(row["key"], row["received_at"], row["speed"], row["payload"]) for row in rows] == [
        ("D-1", 1795338000123, 30.5, None),
        ("D-1", 1795338000124, None, '{"speed":"x"}'),
    ]


@pytest.mark.parametrize(
    "lines, ending, reader",
    [
        ("", "ndjson.gz", "read_json"),
        ("compression zstd", "ndjson.zst", "read_json"),
        ("format csv\ncompression none", "csv", "read_csv"),
    ],
)
def test_objects_are_hive_partitioned(
    destination, start_broker, join, tmp_path, lines, ending, reader
):
    bucket = destination("s3")
    broker = start_broker("", bucket.sections(lines))
    join(broker).publish("report/..", "1", 1)
    await_drained(broker)
    for key in bucket.objects():
        assert re.fullmatch(
            rf"fleet/a b/dt=\d+-\d\d-\d\d/hour=\d\d/main@reports-\d+-\w+\.{ending}", key
        )
    bucket.download(tmp_path)
    rows = (
        duckdb.connect().sql(f"select dt, key from {reader}('{tmp_path}/**/*.{ending}')").fetchall()
    )
    received = broker.records("reports")[0]["received_at"] / 1000
    assert rows == [(datetime.datetime.fromtimestamp(received, datetime.UTC).date(), "..")]


def test_a_backlog_is_split_by_partition_and_size(destination, start_broker, join):
    bucket = destination("s3")
    broker = start_broker("", bucket.sections("partition second=%s\nrotate_size 8k"))
    with bucket.refusing():
        for first in 0, 50, 100:
            for car in "ab":
                send(join(broker), car, range(first, first + 50))
            let_pass(1)
    await_drained(broker)
    assert sorted(bucket.arrived()) == [(car, n) for car in "ab" for n in range(150)]
    assert len(bucket.objects()) > 4
    for key, body in bucket.objects().items():
        text = gzip.decompress(body)
        seconds = {json.loads(line)["received_at"] // 1000 for line in text.splitlines()}
        assert len(text) <= 8192 and [f"second={each}" for each in seconds] == [key.split("/")[2]]


def test_collecting_is_no_stall_and_a_stop_uploads(destination, start_broker, join):
    bucket = destination("s3")
    broker = start_broker("", sections("s3", bucket.lines(rotate_after="1h")))
    await_state(broker, "delivering")
    send(join(broker), "a", range(3))
    let_pass(7)  # A sink counts as stalled after five seconds.
    assert (sink(broker)["state"], sink(broker)["lag"], bucket.objects()) == ("delivering", 3, {})
    assert broker.api("POST", "/v1/sinks/main/pause")[0] == 200
    await_drained(broker)
    assert bucket.arrived() == [("a", 0), ("a", 1), ("a", 2)]


def test_the_memory_limit_ends_an_object_early(destination, start_broker, join):
    bucket = destination("s3")
    broker = start_broker("", sections("s3", bucket.lines("1h") + "\nin_flight_records 100"))
    send(join(broker), "a", range(350))
    wait_until(lambda: sink(broker)["lag"] <= 50, 60, "three objects")
    assert sorted(bucket.arrived()) == [("a", n) for n in range(350 - sink(broker)["lag"])]


@pytest.mark.parametrize("kind", ["s3", "s3-parquet"])
def test_an_upload_that_arrives_after_a_crash_repeats_nothing(
    destination, start_broker, join, kind
):
    bucket = destination(kind)
    broker = start_broker("", bucket.sections())
    delayed = []
    released = threading.Event()

    def hold(request):
        if not bucket.is_write(request):
            return bucket.serve(request)
        delayed.append(request)
        return released.wait() and None

    with bucket.scripted(hold):
        send(join(broker), "a", range(5))
        wait_until(lambda: delayed, 30, "an upload")
        broker.kill9()
    released.set()
    await_drained(broker.start())
    assert bucket.serve(delayed[0]).status == 412
    assert sorted(bucket.arrived()) == [("a", n) for n in range(5)]


@pytest.mark.parametrize("kind", ["s3", "postgres"])
def test_the_marks_of_another_store_hide_no_record(destination, start_broker, join, kind):
    target = destination(kind)
    slow, fast = (start_broker("", target.sections()) for _ in range(2))
    assert slow.api("POST", "/v1/sinks/main/pause")[0] == 200
    send(join(slow), "a", range(3))
    send(join(fast), "a", range(3, 9))
    await_drained(fast)
    assert slow.api("POST", "/v1/sinks/main/resume")[0] == 200
    await_drained(slow)
    assert sorted(target.arrived()) == [("a", n) for n in range(9)]


def test_the_test_names_what_is_wrong(destination, start_broker):
    bucket = destination("s3")
    text = bucket.sections()
    for ours, wrong, words in (
        (f"bucket {bucket.name}", "bucket missing", "NoSuchBucket"),
        ("test+secret", "wrong", "SignatureDoesNotMatch"),
        (bucket.front.url, "http://127.0.0.1:1", "onnect"),
    ):
        code, detail = check_sink(start_broker("", text.replace(ours, wrong)))
        assert code == 1 and words in detail
    broker = start_broker("", text)
    assert check_sink(broker)[0] == 0
    assert "Contents" not in bucket.client.list_objects_v2(Bucket=bucket.name)

    def ignore_conditions(request):
        response = forward(request, bucket.server.port)
        return Response() if response.status == 412 else response

    with bucket.scripted(ignore_conditions):
        assert "does not honour If-None-Match" in check_sink(broker)[1]
    bucket.client.put_object(Bucket=bucket.name, Key="fleet/a b/_naru-main@reports", Body=b"other")
    assert "is damaged or of a newer release" in check_sink(broker)[1]


def test_each_upload_has_a_checksum(destination, start_broker, join):
    """MinIO verifies the checksum. Amazon S3 also requires it under Object Lock."""
    bucket = destination("s3")
    broker = start_broker("", bucket.sections())
    send(join(broker), "a", range(1))
    await_drained(broker)
    puts = [request for request in bucket.front.requests if request.method == "PUT"]
    assert len(puts) >= 2 and all("Content-MD5" in request.headers for request in puts)


def test_objects_are_encrypted_with_the_named_key(start_broker, join):
    class MinioWithKey(Minio):
        def environment(self):
            return {**super().environment(), "MINIO_KMS_SECRET_KEY": f"fleet:{'A' * 43}="}

    with closing(MinioWithKey()) as server, closing(Bucket(server.start(), "secret")) as bucket:
        broker = start_broker("", bucket.sections("encryption aws:kms\nkms_key_id fleet"))
        for number in range(2):
            send(join(broker), "a", [number])
            await_drained(broker)
        assert sorted(bucket.arrived()) == [("a", 0), ("a", 1)]
        for each in bucket.client.list_objects_v2(Bucket="secret")["Contents"]:
            head = bucket.client.head_object(Bucket="secret", Key=each["Key"])
            assert head["SSEKMSKeyId"].endswith("fleet")


def test_no_payload_breaks_the_query_of_the_guide(start_broker, join, tmp_path):
    lines = f"directory {tmp_path}\nrotate_after 1s\ncompression gzip"
    broker = start_broker("", sections("file", lines))
    payloads = ['{"speed":10}', '{"speed":30,"Speed":1}', '{"a":1,"a":2}', '{"speed":"n/a"}']
    payloads += ["[" * 5_000 + "]" * 5_000, '{"a":"\\ud800"}', "text", b"\xff"]
    car = join(broker)
    for payload in payloads:
        car.publish("report/a", payload, 1)

    def records():
        texts = [gzip.decompress(file.read_bytes()) for file in tmp_path.rglob("[!.]*.gz")]
        return [json.loads(line) for text in texts for line in text.splitlines()]

    wait_until(lambda: len(records()) == len(payloads), 60, "finished files")
    query = re.search('duckdb -c "([^"]+)"', (ROOT / "deploy/guide/file-sinks.md").read_text())[1]
    rows = duckdb.connect().sql(query.replace("/var/lib/naru/archive", str(tmp_path))).fetchall()
    assert sum(count for _, count, _ in rows) == len(payloads)
    assert max(speed or 0 for _, _, speed in rows) == 30


def test_a_partition_that_hides_a_column_is_reported_but_starts(tmp_path):
    (tmp_path / "naru.conf").write_text(
        f"stream s\nsink file f\nfrom s\ndirectory {tmp_path}\nformat csv\ncolumns Hour\n")
    done = subprocess.run([narud_binary(), "--check", "-c", "naru.conf"], cwd=tmp_path,
                          capture_output=True, text=True, check=True)
    assert "'Hour' from readers, so files must name it 'Hour_'" in done.stdout + done.stderr


@pytest.mark.parametrize("kind, more", [("csv", ""), ("parquet", "column_types hour int64")])
def test_a_column_named_like_a_partition_is_readable(start_broker, join, tmp_path, kind, more):
    import pyarrow.dataset

    lines = f"directory {tmp_path}\nrotate_after 1s\nformat {kind}\ncolumns hour, dt, dt_\n{more}"
    broker = start_broker("", sections("file", lines))
    join(broker).publish("report/a", '{"hour":99,"dt":"a","dt_":"b"}', 1)
    wait_until(lambda: list(tmp_path.rglob(f"*.{kind}")), 60, "a finished file")
    query = f"select hour_, dt__, dt_, hour::int < 24 from '{tmp_path}/*/*/*.{kind}'"
    assert duckdb.connect().sql(query).fetchall() == [(99, "a", "b", True)]
    table = pyarrow.dataset.dataset(tmp_path, format=kind, partitioning="hive").to_table()
    assert table.select(["hour_", "dt__"]).to_pylist() == [{"hour_": 99, "dt__": "a"}]


@pytest.mark.parametrize("kind", ["file", "s3"])
@pytest.mark.parametrize("option", ["", pytest.param("json_fields exact", marks=pytest.mark.long)])
def test_one_odd_device_does_not_break_schema_inference(
    destination, start_broker, join, tmp_path, kind, option
):
    target = destination(kind)
    broker = start_broker("", target.sections(option))
    car = join(broker)
    for key in "abcd":
        car.publish(f"report/{key}", '{"n":30,"at":{"lat":1}}', 1)
    await_drained(broker)
    target.download(tmp_path)
    broker.crash_and_restart()  # The odd device is then alone in its files.
    car = join(broker)
    odd = ['{"N":1}', '{"n":30, "N":1}', '{"n":1,"n":30}', '{"at":{"Lat":1}}', '{"x":1,"X":2}']
    odd += ['{"":1}', '{"n":"n/a"}', '{"n":', '{"n":nan}', '\ufeff{"n":1}', ""]
    for payload in odd:
        car.publish("report/odd", payload, 1)
    await_drained(broker)
    target.download(tmp_path)
    query = f"""select avg(payload.n), max(payload.at.lat),
        list(payload_text order by sequence) filter (key = 'odd')
        from read_json_auto('{tmp_path}/**/*.gz')"""
    if option:
        texts = b"".join(gzip.decompress(file.read_bytes()) for file in tmp_path.rglob("*.gz"))
        assert b'"payload":{"N":1}}' in texts and b"payload_text" not in texts
    else:
        assert duckdb.connect().sql(query).fetchall() == [(30, 1, odd)]


def test_a_failing_column_leaves_the_others(lake, join) -> None:
    broker, await_rows = lake("format parquet\ncolumns mv / 1000 as volt, speed + 1 as kmh")
    payloads = ['{"speed":1,"mv":"n/a"}', '{"lat":7}', '{"speed":null}']
    car = join(broker)
    for payload in payloads:
        car.publish("report/a", payload, 1)
    rows = await_rows(3)
    assert (rows[0]["volt"], rows[0]["kmh"]) == (None, "2")
    assert [row["payload"] for row in rows] == [payloads[0], None, None]
