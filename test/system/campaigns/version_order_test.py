"""Conditions and lists order versions as versions, and a dry run warns where they cannot."""
import pytest

from command_devices import UNLOCK, report

VERSIONS = ["1.2.0", "v1.9.0", "1.9.2", "1.10.0-rc1", "1.10", "1.10.0+build5", "1.11.2"]


@pytest.fixture
def fleet(start_broker):
    site = start_broker("shards 2")
    for number, version in enumerate(VERSIONS):
        report(site, f"car-{number}", firmware=version, volts=3.1)
        tags = {"modem": version, "board": f"3.{number + 7}", "load": ["1.25", "1.3"][number > 0]}
        assert site.api("PUT", f"/v1/devices/car-{number}/tags", {"tags": tags})[0] == 200
    return site


def dry_run(node, where):
    """Returns the numbers of the selected cars, and the warnings."""
    plan = {"command": UNLOCK, "match": "car-*", "where": where, "dry_run": True}
    status, body = node.api("POST", "/v1/campaigns", plan)
    assert status == 200, body
    return [int(each[4:]) for each in sorted(body["preview"])], body.get("warnings", [])


def test_versions_are_selected_and_listed_in_their_order(fleet):
    for where, cars in [("firmware < '1.9.0'", [0]),
                        ("firmware < '1.10.0'", [0, 1, 2, 3]),
                        ("'v1.10' <= tag('modem')", [4, 5, 6]),
                        ("tag('board') >= '3.10.0'", [3, 4, 5, 6]),
                        ("firmware = '1.10.0'", []),
                        ("tag('load') < 1.3", [0]),
                        ("tag('board') < 4.0 and volts < 3.10", [])]:
        assert dry_run(fleet, where) == (cars, []), where
    listed = fleet.get("/v1/firmware-versions")["versions"]
    assert [each["version"] for each in listed] == VERSIONS


def test_a_doubtful_order_causes_one_warning(fleet):
    for where, advice in [("firmware < '1.10'", "for versions write '1.10.0'"),
                          ("tag('board') > 3.9", "compare strings with '3.9.0'"),
                          ("3.10 > tag('board')", "compare strings with '3.10.0'"),
                          ("number(firmware) < 1.11", "compare strings with '1.11.0'"),
                          ("firmware < 'gateway-1.10.0'", "substring()"),
                          ("tag('modem') < '31.12.2026'", "write dates as")]:
        [warning] = dry_run(fleet, where)[1]
        assert warning.startswith(f"where: {where} ") and advice in warning, warning
    for path, body in [("alerts", {"when": "firmware < '1.10'"}),
                       ("rules", {"from": ["a/#"], "to": "$state", "key": "${topic[1]}",
                                  "where": "firmware < '1.10'"})]:
        status, answer = fleet.api("PUT", f"/v1/{path}/outdated", body)
        assert status < 300, answer
        assert sum("'1.10.0'" in each for each in answer["warnings"]) == 1, answer
