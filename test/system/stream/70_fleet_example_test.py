"""deploy/examples/socar without Kafka: what a fleet reports is in the files, each second once."""
import json
import subprocess

import duckdb
import pytest

from narud_server import ROOT, naru_binary, wait_until

EXAMPLE = ROOT / "deploy" / "examples" / "socar"


@pytest.fixture
def example(start_broker, tmp_path):
    text = (EXAMPLE / "files.conf").read_text()
    for ours, theirs in (("listener 1883 127.0.0.1", ""), ("allow_anonymous true", ""),
                         ("/var/lib/naru", str(tmp_path)),
                         ("directory", "rotate_after 1s\ndirectory")):
        assert ours in text
        text = text.replace(ours, theirs)
    return start_broker("", text)


@pytest.mark.parametrize(("compression", "magic"), [("gzip", "1f8b"), ("zstd", "28b52ffd")])
def test_compressed_batches_put_the_cars_on_the_map(example, join, compression, magic):
    watcher = join(example)
    watcher.subscribe("report/car-0001", 0)
    command = [naru_binary(), "fleet", "--profile", "sharing", "-n", "3", "--speed", "600",
               "--compression", compression, "-p", str(example.port)]

    def each_car_has_two_batches():
        keys = [each["key"] for each in example.records("seconds")]
        return sum(keys.count(car) > 60 for car in set(keys)) == 3

    with subprocess.Popen(command) as fleet:
        try:
            wait_until(each_car_has_two_batches, 60, "two batches of each car")
        finally:
            fleet.terminate()  # It still waits for its acknowledgements.
    assert fleet.returncode == 0
    assert watcher.receive().payload.hex().startswith(magic)
    assert example.records("dead-letter") == []
    newest = {each["key"]: json.loads(each["payload"]) for each in example.records("seconds")}
    positions = example.get("/v1/positions")["positions"]
    assert len(positions) == 3
    for each in positions:
        sample = newest[each["id"]]
        assert (each["lat"], each["lon"]) == (sample["lat"], sample["lon"])
        assert example.get(f"/v1/devices/{each['id']}/state")["reported"] == sample


def test_a_fleet_reports_into_files(example, tmp_path):
    broker = example
    done = subprocess.run([naru_binary(), "--json", "fleet", "--profile", "sharing", "-n", "30",
                           "--speed", "600", "--duration", "5s", "-p", str(broker.port)],
                          text=True, check=False, stdout=subprocess.PIPE)
    assert done.returncode == 0, done.stdout
    told = json.loads(done.stdout.splitlines()[-1])
    streams = {s["name"]: s["records"] for s in broker.get("/v1/streams")["streams"]}
    assert streams["reports"] + streams["seconds"] == told["published"]
    assert streams["dead-letter"] == 0
    ask = duckdb.connect().sql
    seconds = f"read_csv('{tmp_path}/seconds/**/*.csv.zst')"
    reports = f"read_json('{tmp_path}/reports/**/*.ndjson.gz')"

    def count(source, files):
        return ask(f"select count(*) from {source}").fetchall()[0][0] if list(
            tmp_path.glob(files)) else 0

    wait_until(lambda: count(seconds, "seconds/*/*/*.zst") == 60 * streams["seconds"], 150, "all")
    wait_until(lambda: count(reports, "reports/*/*/*.gz") == streams["reports"], 30, "all")
    # Of each car the seconds follow one another, but for those it was parked.
    assert ask("select count(*) from (select timestamp_iso, lag(timestamp_iso) over (partition by "
               f'key order by "offset", part) as before from {seconds}) where timestamp_iso <= '
               "before").fetchall() == [(0,)]
    assert ask(f"select count(*) from {seconds} where device_no != key or speed is null or "
               "payload is not null").fetchall() == [(0,)]
    kinds = ask(f"select distinct payload.type from {reports} order by 1").fetchall()
    assert kinds == [("boot",), ("door",), ("log",)]
