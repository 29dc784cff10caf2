"""What a dry run reports before a campaign starts, and that the start keeps its devices."""
from urllib.parse import quote

import pytest

from command_devices import UNLOCK, report
from http_api import run_naru

SLIP = "stauts is null"


def post(node, status=200, **fields):
    answered, body = node.api("POST", "/v1/campaigns", {"command": UNLOCK, **fields})
    assert answered == status, body
    return body


def devices_of(node, campaign):
    results = node.get(f"/v1/campaigns/{campaign['id']}/results")["results"]
    return [each["device"] for each in results]


def add_cars(node):
    for number in range(12):
        report(node, f"car-{number:02}", status="parked" if number < 3 else "rented")
    report(node, "car-11", tyres=[{"bar": 2}], gps={"fix": False})
    report(node, "van", load=0)
    assert node.api("PATCH", "/v1/devices/car-07/tags", {"tags": {"Depot": "north"}})[0] == 200


@pytest.fixture
def site(start_broker):
    broker = start_broker("shards 2")
    add_cars(broker)
    return broker


def test_each_name_that_no_device_has_gets_a_warning(site):
    for fields, expected in [
            ({"where": "status != 'rented' or tag('depot') = 'x' or tyres[0].bar < 1"}, []),
            ({"where": "gps is null or gps.fix"}, []),
            ({"where": "status != 'Rented' and not ('north' = tag('depot') or gps.fix = 'false')"},
             ["where: no device has status = 'Rented'",
              "where: no device has gps.fix = 'false'"]),
            ({"where": "tag('depot') not in ('north', 'suoth')"},
             ["where: no device has tag('depot') = 'suoth'"]),
            ({"where": "gps.fix != 0 and status != 1 and 'status' != 'rented'"},
             ["where: no device has gps.fix = 0", "where: no device has status = 1",
              "where: no device has 'status' = 'rented'"]),
            ({"where": "not status like 'Rent%' and lower(status) != 'Rented'"},
             ["where: no device has status like 'Rent%'",
              "where: no device has lower(status) = 'Rented'"]),
            ({"where": "status not like 'rent%' and gps.fix != false and client_id != 'van'"}, []),
            ({"match": "car-*", "where": "status is not null and status != ''"}, []),
            ({"where": SLIP}, ["where: no device has the field 'stauts'"]),
            ({"where": 'status != "rented"'}, ["where: no device has the field 'rented'"]),
            ({"where": "gps.fxi is null and tag('dpot') is null"},
             ["where: no device has the field 'gps.fxi'", "where: no device has the tag 'dpot'"]),
            ({"tags": {"dpot": "north"}}, ["where: no device has the tag 'dpot'"]),
            ({"match": "car-*", "where": "load != 1"},
             ["where: no device matching 'car-*' has the field 'load'"]),
            ({"devices": ["van"], "command": {"name": "a", "guard": {"condition": "sped = 0"}}},
             ["guard: no device has the field 'sped'"])]:
        warnings = post(site, dry_run=True, **fields).get("warnings", [])
        assert [each.partition(";")[0] for each in warnings] == expected, fields
    assert "'stauts'" in post(site, 201, where=SLIP)["warnings"][0]
    assert "'stauts'" in post(site, 409, where="stauts = 'parked'")["error"]

    for words in (("cmd", "send", "car-*", "lock", "--dry-run"), ("cmd", "send", "car-*", "lock"),
                  ("devices", "list")):
        done = run_naru(site, *words, "--where", SLIP)
        assert (done.returncode, done.stderr.count("has the field 'stauts'")) == (0, 1), done
        assert run_naru(site, *words, "--where", "status != 'rented'").stderr == ""


def test_an_unknown_value_selects_nothing(site):
    where, parked = "status != 'rented'", ["car-00", "car-01", "car-02"]
    listed = site.get(f"/v1/devices?where={quote(where)}")["devices"]
    assert sorted(each["id"] for each in listed) == parked
    campaign = post(site, 201, where=where)
    assert (devices_of(site, campaign), campaign["left_out"]) == (parked, 1)
    wider = post(site, dry_run=True, where=f"{where} or status is null")
    assert (wider["preview"], wider["left_out"]) == ([*parked, "van"], 0)
    assert "unknown for 12 devices" in post(site, 409, where="load != 0")["error"]
    done = run_naru(site, "cmd", "send", "*", "lock", "--where", where)
    assert "left out 1 device" in done.stderr and "or FIELD is null" in done.stderr, done


def test_a_condition_that_cannot_work_as_written_gets_a_warning(site):
    for where, expected in [
            ("not contains(status, 'Rent')", "no device has contains(status, 'Rent')"),
            ("not (gps.fix or ends_with(status, 'x'))", "no device has ends_with(status, 'x')"),
            ("gps.fix = 'false'", "the type in gps.fix = 'false'"),
            ("gps.fix in (0, 1)", "the type in gps.fix in (0, 1)"),
            ("'20' > load", "the type in '20' > load"),
            ("status != 'rented' or status != 'parked'", "status always differs"),
            ("status = 'parked' or 'rented'", "'rented' is not a condition")]:
        warnings = post(site, dry_run=True, where=where).get("warnings", [])
        assert len(warnings) == 1 and expected in warnings[0], (where, warnings)
    for where in ("not starts_with(status, 'rent')", "contains(status, 'x')", "load > 0.5",
                  "gps.fix in (1, true)", "status != 'rented' or load != 0", "load is null",
                  "status != 'rented' and status != 'parked'", "status = 'stolen' or false"):
        assert "warnings" not in post(site, dry_run=True, where=where), where


def test_a_selection_is_kept_or_refused_and_never_changed(site):
    plan = {"match": "car-*", "where": "status = 'parked'"}
    dry_run = post(site, dry_run=True, **plan)
    assert dry_run["preview"] == ["car-00", "car-01", "car-02"]
    assert len(post(site, dry_run=True, match="*")["preview"]) == 10
    pinned = {**plan, "selection": dry_run["selection"]}
    report(site, "car-00", status="rented")
    report(site, "car-05", status="parked")
    assert devices_of(site, post(site, 201, id="once", **pinned)) == dry_run["preview"]
    assert post(site, 200, id="once", **pinned)["devices"] == 3
    post(site, 409, **{**pinned, "match": "*"})
    post(site, 400, **{**pinned, "selection": ""})
    post(site, 400, devices=["van"], selection=dry_run["selection"])

    current = post(site, dry_run=True, **plan)
    site.restart()
    assert "selection has changed" in post(site, 409, **pinned)["error"]
    started = post(site, 201, **plan, selection=current["selection"])
    assert devices_of(site, started) == ["car-01", "car-02", "car-05"]


def test_every_node_is_searched_and_any_node_starts_the_selection(cluster):
    add_cars(cluster.nodes[0])
    where = "tyres is null and load is null and tag('depot') is null and stauts is null"
    for node in cluster.nodes:
        dry_run = post(node, dry_run=True, where=where)
        listed = node.get(f"/v1/unknown-names?where={where.replace(' ', '%20')}")
        assert len(dry_run["warnings"]) == 1 and "'stauts'" in dry_run["warnings"][0]
        assert listed["warnings"] == dry_run["warnings"]
    report(cluster.nodes[0], "car-00", load=1)
    started = post(cluster.nodes[0], 201, where=where, selection=dry_run["selection"])
    assert devices_of(cluster.nodes[0], started) == dry_run["preview"]
