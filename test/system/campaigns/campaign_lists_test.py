"""A campaign's list of devices, as editors and spreadsheets save it."""
import json
import shlex
import subprocess

import pytest

from command_devices import UNLOCK, reply, report, take_commands
from firmware_fleet import add_file, with_firmware
from http_api import run_naru
from narud_server import naru_binary, wait_until
from terminal_session import type_line

SINCE = "2026-08-01T12:30:00.000Z"


@pytest.fixture
def send_list(broker, tmp_path):
    def send(content, *words):
        path = tmp_path / "cars.csv"
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return run_naru(broker, "cmd", "send", path, "lock", "--list", "--json", *words)
    return send


@pytest.mark.parametrize("content", [
    "1.200\nvan 2",
    '"1.200"\r\n"van 2"\r\n',
    "1.200;\nvan 2;\n;\n",
    ",1.200,\n,van 2,\n",
    "Device\n1.200\nvan 2\n",
    "device,plate\n1.200,12-34\nvan 2\n",
    "sep=;\nid;Client ID;km\n1;1.200;3,5\n2;van 2;4,5\n",
    "Depot north, March\n\nthingName\n1.200\nvan 2\n",
    "Depot north\nplate\tdevice_id\n12-34\t1.200\n56-78\tvan 2\n".encode("utf-16"),
    f"1.200\tsucceeded\t{SINCE}\tspeed = 0, it is 3\t-\nvan 2\tpending\t-\t-\n",
    f"1.200  failed   {SINCE}  -\nvan 2  expired  {SINCE}  -\n",
    f"row\tstate\tsince\tdevice\n1\tfailed\t{SINCE}\t1.200\n2\tfailed\t{SINCE}\tvan 2\n"])
def test_the_ids_are_read_as_written(send_list, content):
    campaign = json.loads(send_list(content, "--dry-run").stdout)
    assert (campaign["devices"], campaign["unknown_devices"]) == (2, ["1.200", "van 2"])


@pytest.mark.parametrize(("content", "message"), [
    ("17,car-1\n18,car-2\n", "line 1 ('17', 'car-1') has several columns"),
    ("device,plate\ncar-1,12\n,34\n", "line 3 ('', '34') has no device id"),
    ("device\ncar-1,car-2\n", "more columns than the header"),
    ('car-1\n"car-2\n', "misplaced quote"),
    ("car-1\nn/a\n", '"n/a"'),
    (b"car-1\nm\xfcller\n", "line 2 is not UTF-8"),
    (f"17\tcar\t{SINCE}\t-\n", "has several columns"),
    (f"car-1\tfailed\t{SINCE}\t-\ncar-2\n", "line 2 ('car-2') is not a row of `naru campaign"),
    (f"$ naru campaign results a\ncar-1  failed  {SINCE}  -\n", "line 1 ('$ naru campaign"),
    ('[{"device": "car-1"}, {"dev', "not valid JSON"),
    ('[{"device": "car-1"}, {"id": "car-2"}]', 'element 2 has no string "device"'),
    ("", "lists no devices"),
    ("[]\n", "lists no devices"),
    ("DEVICE  STATE  SINCE  RESULT\n", "lists no devices"),
    (b"PK\3\4", "workbook")])
def test_an_ambiguous_list_starts_nothing(broker, send_list, unique, content, message):
    name = unique("refused")
    done = send_list(content, "--id", name)
    assert done.returncode != 0 and message in done.stderr
    assert broker.api("GET", f"/v1/campaigns/{name}")[0] == 404


def test_the_failed_devices_of_a_campaign_can_be_retried(start_broker, join, tmp_path):
    node = start_broker(with_firmware())
    add_file(node, "1.0")
    failed = ["device", "müller,  1", 'van "2"']
    cars = [take_commands(join(node, client_id=name)) for name in ["good", *failed]]
    request = {"id": "first", "command": UNLOCK, "devices": ["good", *failed]}
    assert node.api("POST", "/v1/campaigns", request)[0] == 201
    for car in cars:
        state = "failed" if car.client_id in failed else "succeeded"
        reply(car, car.take(30), state, {"error": 'no "space",  sorry;\t', "code": 28})
    wait_until(lambda: node.get("/v1/campaigns/first")["ended_at"], 30, "the end of the campaign")

    naru = shlex.join([str(naru_binary()), "--socket", str(node.api_socket)])
    results = f"{naru} campaign results first --state failed"
    screen = type_line(results, tmp_path)
    (tmp_path / "table").write_text(screen[screen.index("DEVICE"):screen.rindex("status=")])
    for line in [f"{results} > saved; {naru} cmd send saved lock --list",
                 f"{results} | {naru} cmd send - lock --list",
                 f"{results} --json | {naru} cmd send --list /dev/stdin lock",
                 f"{results} | {naru} firmware rollout gateway 1.0 --list -",
                 f"{naru} firmware rollout gateway 1.0 --list table"]:
        done = subprocess.run(f"{line} --dry-run --json", shell=True, cwd=tmp_path, timeout=60,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, done
        assert sorted(json.loads(done.stdout)["preview"]) == failed, line


def test_naru_names_the_unknown_ids(broker, send_list):
    report(broker, "known", speed=0)
    assert send_list("known\n").stderr == ""
    done = send_list("known\nknwon\n")
    assert "no known device for 1 of 2 ids: 'knwon'" in done.stderr
    assert (done.returncode, json.loads(done.stdout)["state"]) == (0, "running")


def test_unknown_ids_are_found_on_every_node(cluster):
    ids = [f"car-{number:04}" for number in range(7000)]
    known = ids[::500]
    for device in known:
        report(cluster.nodes[0], device, speed=0)
    request = {"command": UNLOCK, "devices": ids, "dry_run": True}
    _, campaign = cluster.nodes[1].api("POST", "/v1/campaigns", request)
    assert campaign["unknown_devices"] == sorted(set(ids) - set(known))
