"""A campaign's answers agree with its commands."""
from cluster_actions import naru
from command_devices import UNLOCK, reply, take_commands
from http_api import client_of, with_api
from narud_server import wait_until
from raw_mqtt import V5

BROKER_SETTINGS = with_api("max_api_request_rate 0")


def start(broker, name, devices, **fields):
    body = {"id": name, "command": {**UNLOCK, **fields}, "devices": devices}
    client_of(broker, "commander").post("/v1/campaigns", body).expect(201)
    return f"/v1/campaigns/{name}"


def test_no_command_is_open_once_the_campaign_is_cancelled(broker):
    path = start(broker, "slip", [f"offline{number}" for number in range(4000)])
    wait_until(lambda: broker.get(path)["totals"]["pending"] == 0, 60)
    wait_until(lambda: broker.api("DELETE", path)[0] == 200, 60)
    assert broker.get(path)["totals"]["cancelled"] == 4000


def test_the_answer_to_a_cancellation_counts_the_withdrawn_commands(broker):
    path = start(broker, "withdrawn", ["away1", "away2"])
    wait_until(lambda: broker.get(path)["totals"]["queued"] == 2, 30)
    totals = broker.api("DELETE", path)[1]["totals"]
    assert (totals["queued"], totals["cancelled"]) == (0, 2)


def test_a_result_after_the_end_is_counted(broker, join):
    car = take_commands(join(broker, V5, "slow"))
    path = start(broker, "late", ["slow"], expires_s=2)
    message = car.take()
    wait_until(lambda: broker.get(path)["ended_at"], 30)
    assert broker.get(path)["totals"]["expired"] == 1
    reply(car, message, "succeeded")
    totals = broker.get(path)["totals"]
    assert (totals["succeeded"], totals["expired"]) == (1, 0)


def test_the_totals_name_the_results_that_they_lack(broker, join):
    take_commands(join(broker, V5, "sold"))
    path = start(broker, "erased", ["sold", "kept"], guard={"condition": "speed = 0"})
    wait_until(lambda: broker.get(path)["totals"]["rejected"] == 1, 30)
    assert "warnings" not in broker.get(path)
    naru(broker, "devices", "erase", "sold", "--all", "--yes")
    assert "the outcome of 1 " in broker.get(path)["warnings"][0]


def test_the_results_last_as_long_as_the_campaign(start_broker, join):
    node = start_broker(with_api("command_retention 4s"))
    take_commands(join(node, V5, "moving"))
    path = start(node, "long", ["moving", "offline"], expires_s=5, guard={"condition": "speed = 0"})
    ended = wait_until(lambda: (campaign := node.get(path))["ended_at"] and campaign, 30)
    assert (ended["totals"]["rejected"], ended["totals"]["cancelled"]) == (1, 0)


def test_a_start_in_the_past_gets_a_warning(broker):
    body = {"command": UNLOCK, "devices": ["car"], "start_at": 10**12, "dry_run": True}
    assert "in the past" in broker.api("POST", "/v1/campaigns", body)[1]["warnings"][0]
