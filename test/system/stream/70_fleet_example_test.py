"""deploy/examples/socar without Kafka: what a fleet reports is in the files, each second once."""
import json
import subprocess

import duckdb

from narud_server import ROOT, naru_binary, wait_until

EXAMPLE = ROOT / "deploy" / "examples" / "socar"


def test_a_fleet_reports_into_files(start_broker, tmp_path):
    text = (EXAMPLE / "files.conf").read_text()
    for ours, theirs in (("listener 1883", ""), ("allow_anonymous true", ""),
                         ("/var/lib/naru", str(tmp_path)),
                         ("compression", "rotate_after 1s\ncompression")):
        assert ours in text
        text = text.replace(ours, theirs)
    broker = start_broker("", text)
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
