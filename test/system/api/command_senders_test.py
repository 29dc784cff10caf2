"""The senders of commands, and what becomes of their commands when a token ends."""
import contextlib
import json
import os

import pytest

from cluster_actions import lane_of, names_on, number_of
from command_devices import UNLOCK, await_command, command_events, report, take_commands
from http_api import ApiClient, client_of, create_token, run_naru, with_api
from narud_cluster import UnreplicatedCluster
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet, reconnect
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders

BROKER_SETTINGS = with_api("shards 2\nmax_api_request_rate 0")
WAITING = {**UNLOCK, "guard": {"condition": "speed = 0", "max_age_s": 600, "wait": True}}
LATER = 4_000_000_000_000


def renter_of(broker, name=None, **fields):
    return client_of(broker, "commander", name, commands=["unlock"], **fields)


def send(api, device, body=UNLOCK):
    return api.post(f"/v1/devices/{device}/commands", body).expect(201)


def state_of(broker, command):
    return broker.get(f"/v1/devices/{command['device']}/commands/{command['id']}")["state"]


def schedule(api, device, **fields):
    body = {"command": UNLOCK, "devices": [device], **fields}
    return api.post("/v1/campaigns", body).expect(201)


def received(car):
    return [json.loads(message.payload)["id"] for message in let_quiet(car)]


def test_commands_campaigns_and_events_name_their_sender(broker):
    api = client_of(broker, "commander", "namer")
    command, campaign = send(api, "named"), schedule(api, "named")
    assert command["sender"] == campaign["sender"] == "token:namer"
    assert await_listed(broker, "named", 2) == ["token:namer"] * 2
    assert [event["sender"] for event in command_events(broker)
            if event["device"] == "named"] == ["token:namer"] * 3  # One is `undelivered`.
    local = broker.api("POST", "/v1/devices/named/commands", UNLOCK)[1]
    assert local["sender"] == f"uid:{os.getuid()}" and "token_id" not in local
    api.post("/v1/devices/named/commands?forwarded_caller=x", UNLOCK).expect(400)


def await_listed(broker, device, count):
    def senders():
        commands = broker.get(f"/v1/devices/{device}/commands")["commands"]
        return len(commands) == count and [command["sender"] for command in commands]

    return wait_until(senders)


def test_a_rotated_token_leaves_its_commands_until_they_are_cancelled(broker):
    old = client_of(broker, "commander", "backend")
    commands = [send(old, f"van{number % 3}") for number in range(5)]
    campaign = schedule(old, "van0", start_at=LATER)
    revoked = broker.api("DELETE", "/v1/tokens/backend?keep_commands=true")[1]
    assert (revoked["open_commands"], revoked["open_campaigns"]) == (5, 1)
    successor = send(client_of(broker, "commander", "backend"), "van0")

    listed, after = [], ""
    for _ in range(3):
        page = broker.get(f"/v1/commands?sender=token:backend&limit=2&after={after}")
        listed, after = listed + page["commands"], page.get("next")
    assert after is None
    assert sorted(each["id"] for each in listed) == sorted(
        each["id"] for each in [*commands, successor])

    done = run_naru(broker, "cmd", "cancel", "--sender", "token:backend",
                    "--token-id", revoked["id"], "--json")
    assert json.loads(done.stdout) == {"commands": 5, "campaigns": 1, "left": 0}
    assert {state_of(broker, each) for each in commands} == {"cancelled"}
    assert broker.get(f"/v1/campaigns/{campaign['id']}")["state"] == "cancelled"
    rows = run_naru(broker, "cmd", "list", "--sender", "token:backend", "--open").stdout
    assert [row.split("\t")[:2] for row in rows.splitlines()] == [["van0", successor["id"]]]


@pytest.mark.parametrize("flags", [[], ["--cancel-commands"]])
def test_naru_cancels_the_commands_of_a_revoked_token_unless_it_keeps_them(broker, flags):
    kept = send(client_of(broker, "commander", "offered"), "bus")
    done = run_naru(broker, "token", "revoke", "offered", "--keep-commands")
    assert done.returncode == 0 and "open commands: 1" in done.stderr
    assert f"--sender token:offered --token-id {kept['token_id']}" in done.stderr
    gone = send(client_of(broker, "commander", "offered"), "bus")
    done = run_naru(broker, "token", "revoke", "offered", *flags)
    assert done.returncode == 0 and "cancelled commands: 1, campaigns: 0" in done.stdout
    assert (state_of(broker, kept), state_of(broker, gone)) == ("queued", "cancelled")


def test_a_revocation_cancels_commands_and_campaigns_and_pauses_rollouts(broker, join):
    leaked = client_of(broker, "commander", "leaked")
    campaign = schedule(leaked, "stolen", start_at=LATER)
    rollouts = [schedule(leaked, "staged", stages=["100%"], **fields)
                for fields in ({"id": "staged"}, {"start_at": LATER})]
    await_listed(broker, "staged", 1)
    commands = [send(leaked, "stolen"), send(leaked, "stolen", {**UNLOCK, "id": "campaign-staged"})]

    assert broker.api("DELETE", "/v1/tokens/leaked") == (200, {
        "name": "leaked", "revoked": True,
        "cancelled": {"commands": 2, "campaigns": 1, "paused_rollouts": 2, "left": 0}})
    assert [state_of(broker, each) for each in commands] == ["cancelled"] * 2
    assert [broker.get(f"/v1/campaigns/{each['id']}")["state"]
            for each in (campaign, *rollouts)] == ["cancelled", "paused", "paused"]
    car = take_commands(join(broker, V5, "staged"))
    assert received(car) == []
    assert broker.api("POST", "/v1/campaigns/staged/resume")[0] == 200
    assert json.loads(car.take().payload)["id"] == "campaign-staged"


def test_the_commands_of_a_limited_token_cannot_be_kept(broker):
    renter = renter_of(broker, "unkept")
    assert broker.api("DELETE", "/v1/tokens/unkept?keep_commands=true")[0] == 409
    assert broker.api("DELETE", "/v1/tokens/unkept?keep_commands=maybe")[0] == 400
    renter.get("/v1/identity").expect()


def test_a_revocation_reports_that_a_node_is_missing(found):
    nodes = found(UnreplicatedCluster(3, with_api("shards 1"))).nodes
    records = nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
    leader = next(node for node in nodes if number_of(node) == records)
    victim = next(node for node in nodes if node is not leader)
    [near], [far] = names_on(leader, "near"), names_on(victim, "far")
    api = client_of(leader, "commander", "leaked")
    command = send(api, near)
    schedule(api, far, stages=["100%"])
    await_listed(leader, far, 1)

    victim.kill9()
    done = run_naru(leader, "token", "revoke", "leaked")
    assert done.returncode == 1 and f"--token-id {command['token_id']}" in done.stderr
    assert state_of(leader, command) == "cancelled"
    victim.start()


@pytest.mark.parametrize("query", ["", "sender=backend", "sender=token:a&token_id="])
def test_a_bad_sender_selects_nothing(broker, query):
    for method in "GET", "DELETE":
        assert broker.api(method, f"/v1/commands?{query}")[0] == 400


def test_the_commands_of_a_limited_token_end_with_it(start_broker, join, dial):
    broker = start_broker(BROKER_SETTINGS)
    take_commands(join(broker, V5, "car", **keep(V5))).disconnect()
    renter, other = renter_of(broker, "renter"), renter_of(broker)
    commands = [send(renter, "car"), send(renter, "car", WAITING)]
    campaign = schedule(renter, "car", start_at=LATER)
    kept = send(other, "car")
    broker.crash_and_restart()

    assert broker.api("DELETE", "/v1/tokens/renter")[1] == {"name": "renter", "revoked": True}
    assert [state_of(broker, each) for each in commands] == ["cancelled"] * 2
    renter_of(broker, "renter")
    wait_until(lambda: broker.get(f"/v1/campaigns/{campaign['id']}")["state"] == "cancelled")
    car = reconnect(broker, dial, V5, "car")
    report(broker, "car", speed=0)
    assert json.loads(car.take().payload)["id"] == kept["id"]
    assert received(car) == []


def test_the_commands_of_a_limited_token_expire_with_it(broker):
    token = broker.api("POST", "/v1/tokens", {"name": "brief", "role": "commander",
                                              "commands": ["unlock"], "expires_s": 3})[1]
    api = ApiClient(broker, token["token"])
    command, campaign = send(api, "late", WAITING), schedule(api, "late", start_at=LATER)
    assert command["expires_at"] == token["expires_at"]
    await_command(broker, "late", command["id"], "expired")
    wait_until(lambda: broker.get(f"/v1/campaigns/{campaign['id']}")["state"] == "cancelled")


def test_a_limited_token_uses_up_only_its_own_limits(broker):
    renter, others = renter_of(broker), [client_of(broker, "commander"), renter_of(broker)]
    for _ in range(32):
        send(renter, "full", WAITING)
    assert "32 open commands" in renter.post("/v1/devices/full/commands", UNLOCK).error(409)
    for _ in range(8):
        schedule(renter, "full", start_at=LATER)
    renter.post("/v1/campaigns", {"command": UNLOCK, "devices": ["full"]}).expect(409)
    for api in others:
        send(api, "full", WAITING)
        schedule(api, "full", start_at=LATER)


def test_a_campaign_must_fit_into_its_share_of_memory(start_broker):
    node = start_broker(with_api("memory_limit 1G"))
    def post(api, count):
        command = {**UNLOCK, "payload": "x" * 8_000}
        body = {"command": command, "devices": [f"c{n}" for n in range(count)], "start_at": LATER}
        return api.post("/v1/campaigns", body)
    renter, backend = renter_of(node), client_of(node, "commander")
    post(renter, 10_000).expect(201)
    assert "share of memory_limit" in post(renter, 10_000).error(409)
    post(backend, 10_000).expect(201)
    assert "share of memory_limit" in post(backend, 50_000).error(409)


def test_a_campaign_takes_no_id_whose_commands_are_still_stored(broker):
    backend = client_of(broker, "commander")
    send(backend, "used", {**UNLOCK, "id": "campaign-night"})
    body = {"id": "night", "command": {"name": "lock"}, "devices": ["used"]}
    assert "choose another id" in backend.post("/v1/campaigns", body).error(409)


def test_a_limited_token_cannot_take_the_id_of_another_caller(broker):
    renter, backend = renter_of(broker), client_of(broker, "commander")
    path, body = "/v1/devices/shared/commands", {**UNLOCK, "id": "end-of-rental"}
    own = send(renter, "shared", body)
    assert renter.post(path, body).expect(200)["id"] == own["id"]
    other = send(backend, "shared", body)
    assert renter.delete(f"{path}/end-of-rental").expect()["id"] == own["id"]
    assert (other["id"], state_of(broker, other)) == ("end-of-rental", "queued")
    campaigns = [schedule(api, "shared", id="recall")["id"] for api in (renter, backend)]
    assert campaigns == [f"recall-{own['token_id']}", "recall"]
    assert renter.get("/v1/campaigns/recall").expect()["id"] == campaigns[0]


def test_a_backend_cancels_by_the_id_that_a_token_chose(start_broker, join):
    broker = start_broker(BROKER_SETTINGS)
    command = send(renter_of(broker), "hired", {**UNLOCK, "id": "trip-7"})
    assert (command["id"], command["chosen_id"]) == (f"trip-7-{command['token_id']}", "trip-7")
    broker.crash_and_restart()
    assert broker.get("/v1/devices/hired/commands/trip-7")["id"] == command["id"]
    assert broker.get("/v1/devices/hired/commands")["commands"][0]["chosen_id"] == "trip-7"
    assert broker.api("GET", "/v1/devices/hired/commands/trip")[0] == 404
    assert "chosen id\ttrip-7" in run_naru(broker, "cmd", "show", "hired", "trip-7").stdout
    assert run_naru(broker, "cmd", "cancel", "hired", "trip-7").returncode == 0
    assert received(take_commands(join(broker, V5, "hired"))) == []
    assert [(each["id"], each["chosen_id"], each["state"]) for each in command_events(broker)] == [
        (command["id"], "trip-7", state) for state in ("queued", "queued", "cancelled")]


@pytest.mark.parametrize("is_campaign", [False, True])
def test_an_exact_id_wins_and_a_chosen_one_must_be_unique(broker, is_campaign):
    first, second, backend = renter_of(broker), renter_of(broker), client_of(broker, "commander")
    path = "/v1/campaigns/both" if is_campaign else "/v1/devices/twice/commands/both"

    def create(api):
        return (schedule(api, "planned", id="both", start_at=LATER) if is_campaign
                else send(api, "twice", {**UNLOCK, "id": "both"}))

    own = create(first)
    assert own["chosen_id"] == "both" and backend.get(path).expect()["id"] == own["id"]
    second.get(path).expect(404)
    second.delete(path).expect(404)
    other = create(second)
    assert f"'{other['id']}' of {other['sender']}" in backend.get(path).error(409)
    assert own["id"] in backend.delete(path).error(409)
    assert second.get(path).expect()["id"] == other["id"]
    assert "chosen_id" not in create(backend)
    assert backend.delete(path).expect()["id"] == "both"
    assert first.delete(path).expect()["id"] == own["id"]


def test_a_token_with_a_range_of_time_finds_no_chosen_id(broker):
    send(renter_of(broker), "ranged", {**UNLOCK, "id": "mine"})
    viewer = client_of(broker, "viewer", **{"from": 1_700_000_000_000})
    viewer.get("/v1/devices/ranged/commands/mine").expect(404)


def test_a_reply_does_not_use_the_chosen_id(broker, join):
    command = send(renter_of(broker), "replier", {**UNLOCK, "id": "open"})
    join(broker, V5, "replier").publish("vehicles/replier/commands/open/reply",
                                        '{"state": "succeeded"}', 1)
    assert state_of(broker, command) == "queued"


def test_each_node_finds_a_chosen_id(servers):
    with contextlib.closing(ReplicatedCluster(3, with_api("shards 1"))) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        renter, other = (create_token(nodes[0], "commander", commands=["unlock"]) for _ in "ab")
        for number, node in enumerate(nodes):
            command = send(ApiClient(nodes[0], renter), "car", {**UNLOCK, "id": f"n{number}"})
            path = f"/v1/devices/car/commands/n{number}"
            stranger = ApiClient(node, other)
            wait_until(lambda api=stranger: api.get("/v1/identity").status == 200)
            stranger.get(path).expect(404)
            stranger.delete(path).expect(404)
            assert node.get(path)["chosen_id"] == f"n{number}"
            assert node.api("DELETE", path)[1]["id"] == command["id"]


def test_an_expiry_that_the_token_cuts_gets_a_warning(broker):
    secret = create_token(broker, "commander", commands=["unlock"], expires_s=3600)
    api, long = ApiClient(broker, secret), {**UNLOCK, "expires_s": 86_400}
    assert "warnings" not in send(api, "cut") and "warnings" not in schedule(api, "cut")
    for answer in (send(api, "cut", long), schedule(api, "cut", command=long),
                   api.post("/v1/devices/cut/commands?wait=1", long).expect(201)):
        assert "the token ends before expires_s" in answer["warnings"][0]
    done = run_naru(broker, "cmd", "send", "cut", "unlock", "--expires", "1d",
                    NARU_URL=f"http://127.0.0.1:{broker.listeners[-1][1]}", NARU_TOKEN=secret)
    assert done.returncode == 0 and "the token ends before expires_s" in done.stderr


@pytest.mark.parametrize("dots", [".", ".."])
def test_an_id_that_no_url_can_address_is_refused(broker, dots):
    api, path = client_of(broker), "/v1/devices/dots/commands"
    assert "'..'" in api.post(path, {**UNLOCK, "id": dots}).error(400)
    assert "'..'" in api.post(path, UNLOCK, {"Idempotency-Key": dots}).error(400)
    api.post("/v1/campaigns", {"id": dots, "command": UNLOCK, "devices": ["dots"]}).expect(400)


@pytest.mark.long
def test_a_lane_that_missed_the_revocation_delivers_nothing(servers, join, dial):
    with contextlib.closing(ReplicatedCluster(3, with_api("shards 1"))) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        records = nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
        victim = next(node for node in nodes if number_of(node) != records)
        survivors = [node for node in nodes if node is not victim]
        [car_id] = names_on(victim, "car")
        take_commands(join(victim, V5, car_id, **keep(V5))).disconnect()
        secrets = [create_token(victim, "commander", name, commands=["unlock"])
                   for name in ("renter", "other")]
        ended, kept = (send(ApiClient(survivors[0], secret), car_id) for secret in secrets)
        assert ended["sender"] == "token:renter"
        [listed] = survivors[1].get("/v1/commands?sender=token:renter")["commands"]
        assert listed["id"] == ended["id"]

        victim.kill9()
        assert survivors[0].api("DELETE", "/v1/tokens/renter")[0] == 200
        victim.start()
        await_leaders(nodes)
        car = reconnect(survivors[0], dial, V5, car_id)
        assert json.loads(car.take().payload)["id"] == kept["id"]
        await_command(survivors[0], car_id, ended["id"], "cancelled")
        assert received(car) == []
