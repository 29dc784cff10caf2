"""Campaigns: one command for many devices, through the API and naru, across crashes."""
import collections
import contextlib
import json
import pty
import subprocess
import time

import pytest

from cluster_actions import lane_of, names_on, number_of
from command_devices import UNLOCK, command_events, reply, report, take_commands
from http_api import client_of, run_naru, with_api
from narud_server import naru_binary, wait_until
from raw_mqtt import V5, keep, let_quiet, reconnect
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders
from stepped_clock import SteppedClock

BROKER_SETTINGS = with_api("max_api_request_rate 0")
CAMPAIGNS = "/v1/campaigns"


@pytest.fixture
def api(broker):
    return client_of(broker, "commander")


@pytest.fixture
def cars(broker, join):
    """cars("a", 2) connects the devices a0 and a1."""
    return lambda stem, count: [take_commands(join(broker, V5, f"{stem}{number}"))
                                for number in range(count)]


def start(api, name, **fields):
    return api.post(CAMPAIGNS, {"id": name, "command": UNLOCK, **fields}).expect(201)


def totals_of(campaign):
    return {state: count for state, count in campaign["totals"].items() if count}


def await_campaign(api, name, condition):
    def matching():
        response = api.get(f"{CAMPAIGNS}/{name}")
        if response.status == 503:  # The record set is changing its leader.
            return None
        return response.json if condition(response.expect()) else None
    return wait_until(matching, 60, f"the state of campaign {name}")


def await_end(api, name):
    campaign = await_campaign(api, name, lambda each: each["ended_at"])
    return campaign["state"], totals_of(campaign)


def result_pages(api, name, query="limit=1000"):
    pages, after = [], "0"
    while after is not None:
        page = api.get(f"{CAMPAIGNS}/{name}/results?{query}&after={after}").expect()
        pages.append(page["results"])
        after = page["next"]
    return pages


def results_of(api, name):
    return {each["device"]: each for page in result_pages(api, name) for each in page}


def queued_devices(broker, name):
    """Returns a device once for each time that the campaign's command was created for it."""
    return sorted(each["device"] for each in command_events(broker)
                  if (each["id"], each["state"]) == (f"campaign-{name}", "queued"))


@pytest.mark.core
def test_a_list_of_devices_has_totals_and_pages_of_results(api, cars):
    fleet = cars("listed", 5)
    ids = [car.client_id for car in fleet]
    command = {**UNLOCK, "payload": {"door": "driver"}}
    created = start(api, "list", devices=ids + ids[:2], command=command)
    assert (created["state"], created["devices"], created["command"]) == ("running", 5, command)
    messages = [car.take() for car in fleet]
    sent = json.loads(messages[0].payload)
    assert (sent["id"], sent["payload"]) == (created["command_id"], {"door": "driver"})
    states = ["succeeded", "failed", "succeeded", "rejected", "running"]
    for car, message, state in zip(fleet, messages, states, strict=True):
        reply(car, message, state, {"by": car.client_id})
    campaign = api.get(f"{CAMPAIGNS}/list").expect()
    assert (campaign["state"], campaign["ended_at"]) == ("running", None)
    assert totals_of(campaign) == collections.Counter(states)
    reply(fleet[4], messages[4], "succeeded", {"by": ids[4]})
    assert await_end(api, "list") == ("completed", {"succeeded": 3, "failed": 1, "rejected": 1})

    assert [each["result"] for each in results_of(api, "list").values()] == [
        {"by": device} for device in ids]
    for query, expected in {"limit=2": ["01", "23", "4"], "limit=5": ["01234"],
                            "state=succeeded&limit=2": ["02", "4"], "state=failed": ["1"],
                            "state=pending": [""]}.items():
        assert ["".join(each["device"][-1] for each in page)
                for page in result_pages(api, "list", query)] == expected, query
    for query in "limit=0", "limit=1001", "after=x", "state=done":
        assert query.partition("=")[0] in api.get(f"{CAMPAIGNS}/list/results?{query}").error(400)
    assert "it is completed" in api.delete(f"{CAMPAIGNS}/list").error(409)
    assert [let_quiet(car) for car in fleet] == [[]] * 5


def test_a_pattern_and_a_condition_select_known_devices(broker, api, cars):
    vans = cars("van-", 4)
    cars("truck-", 1)
    vans[3].disconnect()
    for device, battery in {"van-0": 10, "van-1": 90, "van-3": 5, "truck-0": 15}.items():
        report(broker, device, battery=battery)
    before = api.get(CAMPAIGNS).expect()["campaigns"]
    targets = {
        "vans": ({"match": "van-*"}, ["van-0", "van-1", "van-2", "van-3"]),
        "low": ({"where": "battery < 20"}, ["truck-0", "van-0", "van-3"]),
        "low-vans": ({"match": "van-*", "where": "battery < 20"}, ["van-0", "van-3"]),
        "one": ({"match": "*-0", "where": "client_id = 'truck-0'"}, ["truck-0"]),
    }
    for name, (target, devices) in targets.items():
        body = {"id": name, "command": UNLOCK, "dry_run": True, **target}
        assert api.post(CAMPAIGNS, body).expect(200)["devices"] == len(devices), name
        assert "no campaign" in api.get(f"{CAMPAIGNS}/{name}").error(404)
    assert [each["id"] for each in api.get(CAMPAIGNS).expect()["campaigns"]] == [
        each["id"] for each in before]
    assert broker.get("/v1/devices/van-0/commands") == {"commands": []}

    for name, (target, _) in targets.items():
        start(api, name, **target)
    for name, (_, devices) in targets.items():
        await_campaign(api, name, lambda each: each["totals"]["pending"] == 0)
        assert sorted(results_of(api, name)) == queued_devices(broker, name) == devices


def test_a_pattern_selects_a_device_that_has_just_connected(api, cars):
    cars("fresh", 3)
    assert start(api, "fresh", match="fresh*")["devices"] == 3


@pytest.mark.unsanitized
def test_a_campaign_that_misses_its_start_by_its_expiry_aborts(start_broker):
    node = start_broker(BROKER_SETTINGS)
    api, start_at = client_of(node, "commander"), int(time.time() + 3600) * 1000
    for name, expires_s in ("missed", 600), ("late", 7200):
        command = {**UNLOCK, "expires_s": expires_s}
        start(api, name, devices=["car"], start_at=start_at, command=command)
    node.terminate()
    SteppedClock(node).set(7200)
    api = client_of(node.start(), "commander", "later")
    await_campaign(api, "late", lambda each: totals_of(each) == {"queued": 1})
    assert await_end(api, "missed") == ("aborted", {"pending": 1})


def test_a_campaign_keeps_to_its_start_time_and_rate(api):
    ids, rate = [f"paced{number}" for number in range(21)], 40
    start_at = int(time.time() * 1000) + 400
    start(api, "paced", devices=ids, start_at=start_at, rate=rate)
    later = start(api, "later", devices=ids, start_at=start_at + 3_600_000)
    assert (later["state"], later["start_at"]) == ("scheduled", start_at + 3_600_000)
    await_campaign(api, "paced", lambda each: totals_of(each) == {"queued": 21})
    times = [each["at"] for each in results_of(api, "paced").values()]
    for number, at in enumerate(times):
        assert at >= start_at + number * 1000 // rate - 2, times  # The clocks count milliseconds.

    assert {each["state"] for each in results_of(api, "later").values()} == {"pending"}
    api.delete(f"{CAMPAIGNS}/later").expect()
    assert await_end(api, "later") == ("cancelled", {"pending": 21})


def test_the_abort_threshold_stops_a_failing_campaign(api, cars):
    fleet = cars("failing", 4)
    ids = [car.client_id for car in fleet]
    offline = [f"failing-offline{number}" for number in range(3000)]
    start(api, "aborts", devices=ids + offline, rate=20,
          abort={"failed_percent": 50, "min_results": 4})
    for car, state in zip(fleet, ["failed", "rejected", "succeeded", "succeeded"], strict=True):
        reply(car, car.take(), state)
    state, totals = await_end(api, "aborts")
    assert totals.pop("pending") + totals.pop("cancelled", 0) == len(offline)
    assert (state, totals) == ("aborted", {"failed": 1, "rejected": 1, "succeeded": 2})

    start(api, "tolerant", devices=ids, abort={"failed_percent": 51, "min_results": 4})
    for car, state in zip(fleet, ["succeeded", "succeeded", "failed", "failed"], strict=True):
        reply(car, car.take(), state)
    assert await_end(api, "tolerant") == ("completed", {"failed": 2, "succeeded": 2})


def test_cancelling_withdraws_only_undelivered_commands(broker, api, cars, dial, join):
    [busy] = cars("busy", 1)
    take_commands(join(broker, V5, "parked", **keep(V5))).disconnect()
    others = [f"unknown{number}" for number in range(2100)]  # More than one stored chunk.
    start(api, "cancel", devices=["busy0", "parked", *others])
    message = busy.take()
    reply(busy, message, "running")
    await_campaign(api, "cancel", lambda each: each["totals"]["pending"] == 0)
    for _ in range(2):
        assert api.delete(f"{CAMPAIGNS}/cancel").expect()["state"] == "cancelled"
    campaign = await_campaign(api, "cancel", lambda each: each["totals"]["queued"] == 0)
    assert (totals_of(campaign), campaign["ended_at"]) == ({"running": 1, "cancelled": 2101}, None)
    assert let_quiet(reconnect(broker, dial, V5, "parked")) == []
    reply(busy, message, "succeeded")
    assert await_end(api, "cancel") == ("cancelled", {"succeeded": 1, "cancelled": 2101})
    assert list(results_of(api, "cancel")) == ["busy0", "parked", *others]


def test_an_id_or_idempotency_key_makes_one_campaign(broker, api, cars):
    [car] = cars("once", 1)
    report(broker, "once0", speed=0)
    body, key = {"command": UNLOCK, "match": "once*"}, {"Idempotency-Key": "once"}
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(api.connection())) for _ in range(4)]
        for connection in connections:
            api.send(connection, "POST", CAMPAIGNS, body, key)
        assert sorted(api.receive(each).status for each in connections) == [200, 200, 200, 201]
    reply(car, car.take(), "succeeded")
    cars("once-later", 1)
    again = api.post(CAMPAIGNS, {**body, "id": "once"}).expect(200)
    assert (again["id"], totals_of(again)) == ("once", {"succeeded": 1})
    for other in {"command": {"name": "lock"}}, {"match": "once0"}, {"rate": 5}:
        assert "already used" in api.post(CAMPAIGNS, {**body, **other}, key).error(409)
    assert "differ" in api.post(CAMPAIGNS, {**body, "id": "twice"}, key).error(400)
    assert queued_devices(broker, "once") == ["once0"]


def test_bad_input_starts_no_campaign(broker, api):
    def listed():
        return [each["id"] for each in api.get(CAMPAIGNS).expect()["campaigns"]]

    before = listed()
    for fields, words in [
        ({"command": None}, "command must be"), ({"command": {}}, "name must be"),
        ({"command": {**UNLOCK, "id": "c"}}, "belongs to the campaign"),
        ({"command": {**UNLOCK, "payload": "x" * 9000}}, "8 KiB"),
        ({"command": {**UNLOCK, "guard": {"condition": "speed ="}}}, "guard"),
        ({"devices": None}, "give either"), ({"match": "*"}, "give either"),
        ({"devices": "spared"}, "list of ids"), ({"devices": {"a": "spared"}}, "list of ids"),
        *(({"devices": ["spared", bad]}, "each of devices") for bad in ("a/b", "", 7, None)),
        ({"devices": None, "match": "a/#"}, "match must be"),
        *(({"devices": None, "where": bad}, "where") for bad in ("speed >", "", "lookup('a')")),
        ({"id": "a/b"}, "id must be"), ({"rate": 0}, "rate"), ({"rate": 1.5}, "rate"),
        ({"start_at": 1_800_000_000}, "start_at"), ({"dry_run": "yes"}, "dry_run"),
        *(({"abort": bad}, "abort") for bad in (10, {}, {"failed_percent": 101})),
        ({"dryrun": True}, "dryrun"),
    ]:
        response = api.post(CAMPAIGNS, {"command": UNLOCK, "devices": ["spared"], **fields})
        assert response.status == 400 and words in response.json["error"], (fields, response)
    assert "JSON" in api.post(CAMPAIGNS, b'{"command":').error(400)
    for nobody in {"devices": []}, {"match": "nobody*"}:
        assert "no device" in api.post(CAMPAIGNS, {"command": UNLOCK, **nobody}).error(409)
    assert listed() == before
    assert broker.get("/v1/devices/spared/commands") == {"commands": []}


def test_naru_starts_follows_and_cancels_campaigns(broker, cars, tmp_path):
    def naru(*words):
        done = run_naru(broker, *words)
        assert done.returncode == 0, done
        return done.stdout

    def follow(name, replies, output, *words):
        command = [naru_binary(), "--socket", broker.api_socket, "cmd", "send", *map(str, words),
                   "unlock", "--id", name]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, text=True) as tool:
            try:
                for car, state in replies:
                    reply(car, car.take(), state)
                return tool.communicate(timeout=60)[0], tool.returncode
            finally:
                tool.kill()

    first, second = cars("cli", 2)
    report(broker, "cli1", fuel=3)
    assert naru("cmd", "send", "--match", "cli*", "unlock", "--dry-run") == "2\n"
    (tmp_path / "ids").write_bytes(b"\xef\xbb\xbfcli0\r\n\r\n cli1 \r\n")
    text, code = follow("mixed", [(first, "succeeded"), (second, "failed")], subprocess.PIPE,
                        "--wait", "--list", tmp_path / "ids")
    assert (code, text.splitlines()[-1]) == (
        1, f"[{'#' * 30}] 2/2  1 succeeded, 1 failed  completed")
    assert "\x1b" not in text

    reader, writer = pty.openpty()
    with open(reader, "rb", 0) as screen:
        with open(writer, "wb", 0) as terminal:
            _, code = follow("refuel", [(second, "succeeded")], terminal,
                             "--where", "fuel < 5", "*")
        shown = b""
        with contextlib.suppress(OSError):  # Linux reports the end of the output as EIO.
            while piece := screen.read(65536):
                shown += piece
    assert (code, shown.count(b"\n")) == (0, 1)
    assert shown.startswith(f"\r[{'-' * 30}] 0/1".encode())
    assert f"\r[{'#' * 30}] 1/1  1 succeeded, 0 failed  completed\x1b[K".encode() in shown

    assert naru("cmd", "send", "--match", "cli*", "lock", "--id", "night", "--start", "+1h",
                "--rate", 5, "--abort-percent", 10, "--abort-after", 20, "--guard", "speed = 0",
                "--guard-age", "30s") == "night\t2\n"
    night = json.loads(naru("--json", "campaign", "show", "night"))
    assert (night["state"], night["rate"], night["abort"], night["command"]["guard"]) == (
        "scheduled", 5, {"failed_percent": 10, "min_results": 20},
        {"condition": "speed = 0", "max_age_s": 30})
    assert "cancelled" in naru("campaign", "cancel", "night")
    assert run_naru(broker, "campaign", "show", "night", "--wait").returncode == 1
    rows = [line.split("\t")[:3] for line in naru("campaign", "list").splitlines()]
    assert [row for row in rows if row[0] in ("night", "mixed")] == [
        ["night", "lock", "cancelled"], ["mixed", "unlock", "completed"]]
    failures = naru("campaign", "results", "mixed", "--state", "failed")
    assert "cli1\tfailed" in failures and "cli0" not in failures
    for words, message in [(("campaign", "show", "nothing"), "no campaign 'nothing'"),
                           (("cmd", "send", "cli0", "lock", "--dry-run"), "need --match"),
                           (("cmd", "send", "--list", tmp_path / "gone", "lock"), "gone")]:
        done = run_naru(broker, *words)
        assert done.returncode != 0 and message in done.stderr, done
    assert let_quiet(first) == let_quiet(second) == []


def check_campaign_survives(node, ids, crash, join, dial):
    """The crash comes when the campaign has begun. `node` is running after the crash."""
    api = client_of(node, "commander")
    for device in ids:
        take_commands(join(node, V5, device, **keep(V5))).disconnect()
    start(api, "scheduled", devices=ids, start_at=int(time.time() * 1000) + 3_600_000)
    start(api, "across", match="car*", rate=15)
    await_campaign(api, "across", lambda each: each["totals"]["queued"] >= 2)
    crash()
    await_campaign(api, "across", lambda each: totals_of(each) == {"queued": len(ids)})
    for device in ids:
        car = reconnect(node, dial, V5, device)
        reply(car, car.take(), "succeeded")
        assert let_quiet(car) == []
    assert await_end(api, "across") == ("completed", {"succeeded": len(ids)})
    assert queued_devices(node, "across") == sorted(ids)
    assert api.get(f"{CAMPAIGNS}/scheduled").expect()["state"] == "scheduled"
    repeated = {"id": "across", "command": UNLOCK, "match": "car*", "rate": 15}
    assert api.post(CAMPAIGNS, repeated).expect(200)["state"] == "completed"


def test_a_campaign_survives_kill9(start_broker, join, dial):
    node = start_broker(BROKER_SETTINGS)
    ids = [f"car{number}" for number in range(15)]
    check_campaign_survives(node, ids, node.crash_and_restart, join, dial)


def test_a_campaign_survives_the_loss_of_the_record_sets_leader(servers, join, dial):
    with contextlib.closing(ReplicatedCluster(3, f"shards 1\n{BROKER_SETTINGS}")) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        number = nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
        leader, *survivors = sorted(nodes, key=lambda node: number_of(node) != number)

        def fail_over():
            leader.kill9()
            await_leaders(survivors)
        ids = [device for node in nodes for device in names_on(node, "car", 5)]
        check_campaign_survives(survivors[0], ids, fail_over, join, dial)
