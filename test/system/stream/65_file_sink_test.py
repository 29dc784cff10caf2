"""Sinks to files: every record once, in finished files, whenever narud ends."""
import collections
import csv
import gzip
import io
import json
import os
import pathlib
import subprocess
import time

import duckdb
import pytest

import bounds
from kafka_checks import await_drained
from narud_server import wait_until

SECTIONS = """
stream reports

rule report
from report/+
to reports
key ${{topic[1]}}

sink file archive
from reports
directory {directory}
{more}
"""


@pytest.fixture
def directory(tmp_path):
    return tmp_path / "out"


def sections(directory, more=""):
    return SECTIONS.format(directory=directory, more=more)


def finished(directory):
    return sorted(path for path in pathlib.Path(directory).rglob("*")
                  if path.is_file() and not path.name.startswith("."))


def unpacked(path):
    if path.suffix == ".gz":
        return gzip.decompress(path.read_bytes())
    if path.suffix == ".zst":
        return subprocess.run(["zstd", "-dc", path], check=True, stdout=subprocess.PIPE).stdout
    return path.read_bytes()


def cell(text):
    try:
        return json.loads(text)
    except ValueError:
        return text


def lines(directory):
    """What finished files hold, whatever their format, as the lines of NDJSON have it."""
    found = []
    for path in finished(directory):
        text = unpacked(path).decode()
        assert text.endswith("\n")
        if ".csv" not in path.suffixes:
            found += [json.loads(line) for line in text.splitlines()]
            continue
        names = "lane", "offset", "part", "parts", "sequence", "received_at", "payload"
        for row in csv.DictReader(io.StringIO(text, newline="")):
            found.append({name: cell(value) if name in names else value
                          for name, value in row.items() if value != ""})
    return found


def send(client, device, numbers):
    for number in numbers:
        client.publish_unanswered(f"report/{device}", json.dumps({"n": number}), 1)
    for _ in numbers:
        client.receive()


def await_lines(directory, count, seconds=60):
    wait_until(lambda: len(lines(directory)) >= count, seconds, f"{count} lines")
    return lines(directory)


@pytest.mark.parametrize("written, ending", [
    ("compression none", ".ndjson"), ("compression gzip", ".ndjson.gz"),
    ("compression zstd", ".ndjson.zst"), ("format csv", ".csv"),
    ("format csv\ncompression zstd", ".csv.zst")])
def test_records_are_lines_in_directories_of_their_hour(start_broker, join, directory, written,
                                                        ending):
    broker = start_broker("", sections(directory, f"rotate_after 1s\n{written}"))
    car = join(broker, client_id="car1")
    payloads = ['{"speed":30,\n "at":1.50}', "no json", b"\xff\x00", "[1]"]
    for payload in payloads:
        car.publish("report/D-1", payload, 1)
    found = await_lines(directory, 4)
    first = found[0]
    assert first["payload"] == {"speed": 30, "at": 1.5}
    assert [line.get("payload") for line in found[1:]] == ["no json", None, [1]]
    assert found[2]["payload_base64"] == "/wA="
    stored = broker.records("reports")
    for name in "key", "sequence", "lane", "offset", "received_at", "client_id", "topic":
        assert [line[name] for line in found] == [record[name] for record in stored]
    hour = time.strftime("dt=%Y-%m-%d/hour=%H", time.gmtime(first["received_at"] / 1000))
    path = finished(directory)[0]
    assert str(path.parent.relative_to(directory)) == hour
    assert "".join(path.suffixes) == ending


@pytest.mark.parametrize("option, mark", [("", "'"), ("csv_text exact", "")])
def test_csv_holds_no_formula_unless_exact_text_is_wanted(start_broker, join, directory, option,
                                                          mark):
    more = f"rotate_after 1s\nformat csv\ncolumns note, speed, topic[1] as level\n{option}"
    broker = start_broker("", sections(directory, more).replace("report/+", "+/+"))
    car = join(broker, client_id="=1+1")
    for payload in '{"note":"@SUM(1;1)","speed":-1.50}', "-1+1", b"\xf8\x0d\x75":
        car.publish("@a/-b", payload, 1)
    await_lines(directory, 3)
    rows = [row for path in finished(directory)
            for row in csv.DictReader(io.StringIO(path.read_text(), newline=""))]
    assert [rows[0][name] for name in ("client_id", "key", "topic", "level", "note", "speed")] == [
        mark + "=1+1", mark + "-b", mark + "@a/-b", mark + "-b", mark + "@SUM(1;1)", "-1.50"]
    assert (rows[1]["payload"], rows[2]["payload_base64"]) == (mark + "-1+1", mark + "+A11")


def test_a_file_is_finished_when_it_is_large_enough(start_broker, join, directory):
    broker = start_broker("", sections(directory, "rotate_size 10k"))
    send(join(broker), "a", range(400))
    await_lines(directory, 100)
    sizes = [path.stat().st_size for path in finished(directory)]
    assert min(sizes) >= 10 * 1024


@pytest.mark.parametrize("more", ["compression none", "compression gzip\npartition second=%S",
                                  "format csv\ncompression zstd"])
def test_killed_again_and_again_no_record_is_missing_or_there_twice(start_broker, join, directory,
                                                                    more):
    more += "\nrotate_after 1s\nrotate_size 40k\nin_flight_records 300"
    broker = start_broker("", sections(directory, more))
    published = collections.defaultdict(list)
    for turn in range(8):
        for car in "abc":
            numbers = range(turn * 500, turn * 500 + 500)
            send(join(broker), car, numbers)
            published[car] += numbers
        broker.crash_and_restart()
    found = await_lines(directory, 8 * 1500)
    by_key = collections.defaultdict(list)
    for line in sorted(found, key=lambda each: each["offset"]):
        by_key[line["key"]].append(line["payload"]["n"])
    assert by_key == published


def test_duckdb_reads_what_is_there(start_broker, join, directory, unique):
    """Both formats of one stream, each with the hour of its path as columns."""
    more = "format csv\ncolumns speed, position.lat as lat\ncompression zstd\nrotate_after 1s"
    text = sections(directory / "csv", more) + (
        f"sink file json\nfrom reports\ndirectory {directory}/json\ncompression gzip\n"
        "rotate_after 1s\n")
    broker = start_broker("", text)
    car = join(broker, client_id=unique("car"))
    for number in range(300):
        report = {"speed": number, "position": {"lat": number / 4}, "note": 'a, "b"\nc'}
        car.publish(f"report/{number % 3}", json.dumps(report), 1)
    car.publish("report/0", "no, json\n", 1)
    await_lines(directory / "csv", 301)
    await_lines(directory / "json", 301)
    sources = {"csv": f"read_csv('{directory}/csv/**/*.csv.zst', hive_partitioning = true)",
               "json": f"read_json('{directory}/json/**/*.ndjson.gz', hive_partitioning = true)"}
    ask = duckdb.connect().sql
    assert ask(f"select key::varchar, count(*), sum(speed), max(lat) from {sources['csv']} "
               "where speed is not null group by key order by key").fetchall() == [
        (str(key), 100, sum(range(key, 300, 3)), (297 + key) / 4) for key in range(3)]
    assert ask(f"select key::varchar, payload from {sources['csv']} where speed is null"
               ).fetchall() == [("0", "no, json\n")]
    for source in sources.values():
        times = ask(f"select distinct dt::varchar, hour::int from {source}").fetchall()
        now = time.time()
        assert set(times) <= {(time.strftime("%Y-%m-%d", time.gmtime(at)), time.gmtime(at).tm_hour)
                              for at in (now, now - 120)}
        assert ask(f'select count(distinct (lane, "offset")) from {source}').fetchall() == [(301,)]


def test_another_format_begins_another_file(start_broker, join, directory, unique):
    broker = start_broker("", sections(directory, "rotate_after 1h"))
    car = join(broker, client_id=unique("car"))
    send(car, "a", range(20))
    wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["lag"] == 0, what="all in a file")
    for more, numbers in (("format csv\nrotate_after 1h", range(20, 40)),
                          ("format csv\ncolumns n\nrotate_after 1s", range(40, 60))):
        broker.kill9()
        broker.sections = sections(directory, more)
        broker.start()
        send(join(broker), "a", numbers)
        wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["lag"] == 0, what="all in a file")
    found = sorted(await_lines(directory, 60), key=lambda line: line["offset"])
    assert [line["payload"]["n"] if "payload" in line else int(line["n"]) for line in found] == \
        list(range(60))
    assert len(finished(directory)) == 3


def test_a_directory_that_cannot_be_written_stalls_the_sink(start_broker, join, directory):
    directory.write_text("a file is in the way")
    broker = start_broker("", sections(directory, "rotate_after 1s"))
    send(join(broker), "a", range(10))
    wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["state"] == "stalled", 30, "stalled")
    assert str(directory) in " ".join(broker.status()["problems"])
    directory.unlink()
    assert [line["payload"]["n"] for line in await_lines(directory, 10)] == list(range(10))


def test_each_part_of_an_envelope_is_a_line(start_broker, join, directory, unique):
    text = sections(directory, "rotate_after 1s").replace("to reports", "split k\nto reports")
    broker = start_broker("", text)
    car = join(broker, client_id=unique("car"))
    for number in range(20):
        car.publish("report/a", json.dumps({"n": number, "k": [1, 2, 3]}), 1)
    found = await_lines(directory, 60)
    assert [(line["sequence"], line["part"], line["parts"], line["payload"]) for line in found] == [
        (number + 1, part, 3, {"n": number, "k": part}) for number in range(20)
        for part in (1, 2, 3)]


def test_another_stream_begins_at_its_beginning(start_broker, join, directory, unique):
    """What the sink has written of one stream is not taken for the other's."""
    rules = sections(directory, "rotate_after 1s") + (
        "stream others\nrule other\nfrom other/+\nto others\nkey ${topic[1]}\n")
    broker = start_broker("", rules.replace("rotate_after 1s", "rotate_after 1h"))
    car = join(broker, client_id=unique("car"))
    send(car, "a", range(50))
    for number in range(50):
        car.publish("other/a", json.dumps({"other": number}), 1)
    broker.kill9()
    broker.sections = rules.replace("from reports", "from others")
    broker.start()
    assert [line["payload"] for line in await_lines(directory, 50)] == [
        {"other": number} for number in range(50)]


@pytest.mark.measures
def test_a_directory_that_hangs_is_told_and_does_not_keep_narud(start_broker, join, directory,
                                                                 unique):
    broker = start_broker("", sections(directory, "rotate_after 1h"))
    send(join(broker, client_id=unique("car")), "a", range(3))
    (part,) = wait_until(lambda: list(directory.rglob(".archive*.part")), what="a file")
    broker.kill9()
    part.unlink()
    os.mkfifo(part)  # Whoever opens it waits for the other side.
    broker.start()
    wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["last_error"] == "the target is hung",
               what="the sink's state")
    began = time.monotonic()
    assert broker.terminate() == 0
    bounds.below(time.monotonic() - began, 10, "seconds to shut down")


def test_a_stop_leaves_no_hidden_file(start_broker, join, directory):
    """The next start may have another name for the sink, or none."""
    broker = start_broker("", sections(directory, "rotate_after 1h"))
    for numbers in range(3), range(3, 5):
        send(join(broker), "a", numbers)
        await_drained(broker)
        assert broker.terminate() == 0
        assert not list(directory.rglob(".*"))
        assert sum(unpacked(path).count(b"\n") for path in finished(directory)) == numbers.stop
        broker.start()


@pytest.mark.parametrize("harm", [os.unlink, lambda path: os.truncate(path, 10)])
def test_the_loss_of_an_unfinished_file_is_reported(start_broker, join, directory, harm):
    broker = start_broker("", sections(directory))
    send(join(broker), "a", range(5))
    wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["delivered"] == 5)
    harm(next(directory.rglob("*.part")))
    wait_until(lambda: "naru sinks rewind" in str(broker.status()["warnings"]))
    send(join(broker), "a", [5])
    wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["delivered"] == 6, 30)


def test_the_directory_can_be_the_root_of_a_volume(start_broker, join, directory):
    (directory / "lost+found").mkdir(mode=0, parents=True)
    broker = start_broker("", sections(directory))
    if os.geteuid() == 0:
        broker.prefix = ["setpriv", "--bounding-set=-dac_override,-dac_read_search", "--"]
    join(broker.restart()).publish("report/a", "1", 1)
    wait_until(lambda: broker.get("/v1/sinks")["sinks"][0]["delivered"] == 1, 20, "the record")
