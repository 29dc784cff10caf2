"""A campaign's list of devices, as editors and spreadsheets save it."""
import json

import pytest

from command_devices import UNLOCK, report
from http_api import run_naru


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
    "Depot north\nplate\tdevice_id\n12-34\t1.200\n56-78\tvan 2\n".encode("utf-16")])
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
    (b"PK\3\4", "workbook")])
def test_an_ambiguous_list_starts_nothing(broker, send_list, unique, content, message):
    name = unique("refused")
    done = send_list(content, "--id", name)
    assert done.returncode != 0 and message in done.stderr
    assert broker.api("GET", f"/v1/campaigns/{name}")[0] == 404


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
