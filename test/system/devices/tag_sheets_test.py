"""Tags from a file, as editors and spreadsheets save it."""
import json

import pytest

from http_api import client_of, run_naru, with_api

BROKER_SETTINGS = with_api()
GOOD_ROWS = "device,depot\n" + "".join(f"bad{number},north\n" for number in range(50))


@pytest.fixture
def import_file(broker, tmp_path):
    def run(content, *words):
        path = tmp_path / "cars.csv"
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return run_naru(broker, "devices", "import-tags", path, "--json", *words)
    return run


@pytest.mark.parametrize("content", [
    "device,home depot,firmware\n007,Köln,1.200",
    '\ufeff"home\r\ndepot";Client ID;firmware;\r\nKöln;007;1.200;\r\n;;;\r\n',
    "Devices\n\n,device,home depot,,firmware\n,007, Köln ,,1.200\n",
    "device,home depot,firmware\n007,Köln,1.200\n" * 2,
    "id\thome depot\tfirmware\n007\tKöln\t1.200\n".encode("utf-16")])
def test_cells_are_read_as_written(broker, import_file, content):
    broker.api("PUT", "/v1/devices/007/tags", {"tags": {}})
    assert json.loads(import_file(content).stdout)["devices"] == 1
    assert broker.get("/v1/devices/007")["tags"] == {"home depot": "Köln", "firmware": "1.200"}


@pytest.mark.parametrize("title", ["Devices, by city, week 9", "Devices,2"])
def test_a_title_that_names_devices_is_not_the_header(broker, import_file, unique, title):
    van, city = unique("van"), unique("city")
    assert import_file(f"{title}\n\ncity,device\n{city},{van}\n").returncode == 0
    assert broker.get(f"/v1/devices/{van}")["tags"] == {"city": city}
    assert broker.get(f"/v1/devices?prefix={city}")["devices"] == []


def test_a_list_of_devices_has_no_header_among_its_ids(broker, tmp_path):
    def select(content):
        (tmp_path / "list").write_text(content)
        return run_naru(broker, "cmd", "send", tmp_path / "list", "lock", "--list", "--dry-run")

    assert select("device,depot\nv1,north\ndevice,depot\nv2,south\n").stdout == "2\n"
    assert "line 2 ('device', 'depot') is a second header" in select(
        "Device,all\ndevice,depot\nv1,north\n").stderr


def test_an_empty_cell_removes_its_tag_and_other_tags_stay(broker, import_file):
    import_file("device,a,b,c\nm1,1,2,3\nm2,4,,\n")
    content = "device,a,b\nm1,,5\nm2,4,\nm3,6,\n"
    counts = {"devices": 3, "changed": 2, "unknown": 1, "keys": ["a", "b"]}
    counts |= {"unknown_ids": ["m3"], "removed": 1, "removals": [{"device": "m1", "key": "a"}]}
    assert json.loads(import_file(content, "--dry-run").stdout) == {**counts, "dry_run": True}
    assert json.loads(import_file(content).stdout) == {**counts, "dry_run": False}
    assert broker.get("/v1/devices/m1")["tags"] == {"b": "5", "c": "3"}


def test_a_dry_run_names_the_first_removals_and_unknown_ids(broker, import_file, tmp_path):
    import_file("device,depot\n" + "".join(f"old{number},north\n" for number in range(102)))
    rows = "".join(f"old{number},\nnew{number},south\n" for number in range(102))
    plan = json.loads(import_file("device,Depot\n" + rows, "--dry-run").stdout)
    assert (plan["removed"], plan["unknown"]) == (102, 102)
    assert plan["unknown_ids"] == [f"new{number}" for number in range(100)]
    assert [each["device"] for each in plan["removals"]] == [f"old{n}" for n in range(100)]
    printed = run_naru(broker, "devices", "import-tags", tmp_path / "cars.csv", "--dry-run").stdout
    assert "would remove Depot from old99\nand 2 more tags\nunknown device new0\n" in printed
    assert printed.endswith("and 2 more unknown devices\n")


EXPORT = [["id", "status", "open_alerts", "lat", "signal.soc", "tag.phone", "tag.status", "colour"],
          ["'0042", "online", "", "37.5", "80", "'+49 30", "''t", "red"]]


@pytest.mark.parametrize(("separator", "encoding"),
                         [(",", "utf-8"), (";", "utf-8-sig"), ("\t", "utf-16")])
def test_an_export_of_the_dashboard_gives_only_its_tags(broker, import_file, separator, encoding):
    broker.api("PUT", "/v1/devices/0042/tags", {"tags": {}})
    import_file("".join(separator.join(row) + "\r\n" for row in EXPORT).encode(encoding))
    tags = {"phone": "+49 30", "status": "'t", "colour": "red"}
    assert broker.get("/v1/devices/0042")["tags"] == tags


def test_a_plain_sheet_keeps_its_apostrophes_and_its_column_status(broker, import_file):
    import_file("device,status,town\nplain,sold,'s-Hertogenbosch\n")
    assert broker.get("/v1/devices/plain")["tags"] == {"status": "sold", "town": "'s-Hertogenbosch"}


BAD_FILES = {
    "no column holds a tag": "id,status,open_alerts\nbad0,online,\n",
    "line 52 ('', 'south') has no device id": GOOD_ROWS + ",south\n",
    "has other tags in line 2": GOOD_ROWS + "bad0,south\n",
    "more columns than the header": GOOD_ROWS + "x,south,east\n",
    "misplaced quote": GOOD_ROWS + 'x,"south\n',
    "line 52: '3.5E+14' is not a valid device id": GOOD_ROWS + "3.5E+14,south\n",
    "at most 256 bytes": GOOD_ROWS + "x," + "y" * 257,
    "row of totals": GOOD_ROWS + "Total,50\n",
    "second header": GOOD_ROWS + "device,model\n",
    "line 52: device 'full' would have more than 32 tags": GOOD_ROWS + "full,south\n",
    "line 52 is not UTF-8": GOOD_ROWS.encode() + b"x,K\xf6ln\n",
    "1,000,000 cells": GOOD_ROWS + "," * 1_000_000,
    "8 MiB": GOOD_ROWS + " " * (8 << 20),
    "not a valid header": "bad0,north\nbad1,south\n",
    "line 1 ('van', 'country') is not a valid header": "van,country\nx,ID\ny,bad0\n",
    "line 1 ('Report', 'Devices') is not": "Report,Devices\ndevice,depot\nvan,bad0\n",
    "without a header": "device,,depot\nbad0,x,north\n",
    "given twice": "device,depot,Depot\nbad0,a,b\n",
    "no device follows": "device,depot\n",
    "it is empty": "",
    "workbook": b"PK\3\4"}


@pytest.mark.parametrize("message", BAD_FILES)
def test_a_bad_file_changes_nothing(broker, import_file, message):
    broker.api("PUT", "/v1/devices/full/tags", {"tags": {f"k{n}": "v" for n in range(32)}})
    done = import_file(BAD_FILES[message])
    assert done.returncode != 0 and message in done.stderr
    assert broker.get("/v1/devices?prefix=bad")["devices"] == []


def test_a_file_beyond_max_devices_changes_nothing(start_broker):
    broker = start_broker(with_api("max_devices 100"))
    rows = "device,a\n" + "".join(f"car{number},b\n" for number in range(10_000))
    assert "max_devices" in client_of(broker).post("/v1/tags", rows.encode()).error(507)
    assert broker.get("/v1/devices")["devices"] == []
