"""Commands over TCP: waiting for the result, Idempotency-Key, and the history."""
import concurrent.futures
import contextlib
import json
import time

import pytest

from bounds import HANG_SECONDS
from http_api import client_of, with_api
from narud_server import wait_until
from raw_mqtt import V5, let_quiet

BROKER_SETTINGS = with_api()
UNLOCK = {"name": "unlock", "expires_s": 600}


@pytest.fixture
def api(broker):
    return client_of(broker, "commander")


@pytest.fixture
def car(broker, join, unique):
    client = join(broker, V5, unique("car"))
    client.subscribe(f"vehicles/{client.client_id}/commands/+", 1)
    client.commands = f"/v1/devices/{client.client_id}/commands"
    return client


def reply(car, message, state, result=None):
    car.publish(f"{message.topic}/reply", json.dumps({"state": state, "result": result}), 1)


@pytest.mark.core
@pytest.mark.parametrize("final", ["succeeded", "failed"])
def test_wait_answers_with_the_final_state(api, car, final):
    with contextlib.closing(api.connection(HANG_SECONDS)) as connection:
        api.send(connection, "POST", f"{car.commands}?wait=60", {**UNLOCK, "id": "c1"})
        message = car.take()
        reply(car, message, "running")
        wait_until(lambda: api.get(f"{car.commands}/c1").expect()["state"] == "running")
        reply(car, message, final, {"doors": 4})
        command = api.receive(connection).expect(201)
    assert (command["state"], command["result"]) == (final, {"doors": 4})
    assert command == api.get(f"{car.commands}/c1").expect()
    assert api.post(f"{car.commands}?wait=60", {**UNLOCK, "id": "c1"}).expect(200) == command


def test_repeated_running_replies_update_the_progress(api, car):
    path = f"{car.commands}/{api.post(car.commands, UNLOCK).expect(201)['id']}"
    message = car.take()
    for progress in {"percent": 10}, {"percent": 60}:
        reply(car, message, "running", progress)
        wait_until(lambda progress=progress: api.get(path).expect()["result"] == progress,
                   what=f"the result {progress}")
    assert api.get(path).expect()["state"] == "running"


def test_wait_ends_by_timeout_expiry_or_cancellation(api):
    path = "/v1/devices/asleep/commands"
    with (contextlib.closing(api.connection(HANG_SECONDS)) as expiring,
          contextlib.closing(api.connection(HANG_SECONDS)) as cancelled):
        api.send(expiring, "POST", f"{path}?wait=60", {"name": "honk", "expires_s": 1})
        api.send(cancelled, "POST", f"{path}?wait=60", {**UNLOCK, "id": "c1"})
        began = time.monotonic()
        assert api.post(f"{path}?wait=1", UNLOCK).expect(201)["state"] == "queued"
        assert time.monotonic() - began >= 1
        wait_until(lambda: api.delete(f"{path}/c1").status == 200)
        assert api.receive(cancelled).expect(201)["state"] == "cancelled"
        assert api.receive(expiring).expect(201)["state"] == "expired"


@pytest.mark.core
def test_an_idempotency_key_makes_one_command(api, car):
    def post(key, body=UNLOCK):
        return api.post(car.commands, body, {"Idempotency-Key": key})

    with_id = {**UNLOCK, "id": "order-1"}
    responses = [post("order-1"), post("order-1"), post('"order-1"'), post("order-1", with_id),
                 api.post(car.commands, with_id)]
    assert [each.status for each in responses] == [201, 200, 200, 200, 200]
    assert {each.json["id"] for each in responses} == {"order-1"}
    assert "already used" in post("order-1", {"name": "lock"}).error(409)
    assert json.loads(car.take().payload)["id"] == "order-1"
    assert let_quiet(car) == []

    exact = b'{"name":"set","payload":[12345678901234567890123,1.10]}'
    assert post("order-2", exact).status == 201
    assert b"[12345678901234567890123,1.10]" in car.take().payload


def test_only_one_of_concurrent_requests_with_one_key_creates_the_command(api):
    names = ["lock", "unlock"] * 3
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(api.connection())) for _ in names]
        for number in range(150):  # The requests must overlap the first one's commit.
            for connection, name in zip(connections, names, strict=True):
                api.send(connection, "POST", f"/v1/devices/racer{number}/commands", {"name": name},
                         {"Idempotency-Key": "same"})
            statuses = [api.receive(connection).status for connection in connections]
            assert sorted(statuses) == [200, 200, 201, 409, 409, 409]


def test_bad_input_makes_no_command(api, car):
    for wait in "61", "-1", "soon", "1.5":
        assert "wait" in api.post(f"{car.commands}?wait={wait}", UNLOCK).error(400)
    for key, body, words in [
        *((bad, UNLOCK, "Idempotency-Key must be") for bad in ("", '""', "a/b", "k" * 257, "\xff")),
        ("a", {**UNLOCK, "id": "b"}, "differ"), ("a", b'{"name":', "JSON object"),
        ("a", {"payload": 1}, "name must be"),
    ]:
        response = api.post(f"{car.commands}?wait=60", body, {"Idempotency-Key": key})
        assert words in response.error(400), key
    assert "device id" in api.post("/v1/devices/a%2Bb/commands", UNLOCK).error(400)
    assert "no command 'a'" in api.get(f"{car.commands}/a").error(404)
    assert api.get(car.commands).expect() == {"commands": []}


def test_the_history_has_pages_and_filters(api):
    path = "/v1/devices/historic/commands"

    def pages(query):
        page = api.get(f"{path}?{query}").expect()
        yield "".join(each["id"] for each in page["commands"])
        if "next" in page:
            yield from pages(f"{query.split('&after')[0]}&after={page['next']}")

    def send(command_id, name, **fields):
        body = {"id": command_id, "name": name, "expires_s": 600, **fields}
        return api.post(path, body).expect(201)["created_at"]

    send("a", "lock")
    send("b", "climate", group="heat")
    earlier = send("c", "lock")
    wait_until(lambda: time.time() * 1000 > earlier + 1)
    since = send("d", "climate", group="heat")
    send("e", "lock")
    api.delete(f"{path}/c").expect()
    for query, expected in {
        "": ["abcde"], "limit=2": ["ab", "cd", "e"], "limit=5": ["abcde"],
        "name=lock&limit=2": ["ac", "e"], "group=heat": ["bd"], "state=cancelled": ["c"],
        "state=queued&name=lock&limit=1": ["a", "e"], f"since={since}": ["de"], "name=fly": [""],
    }.items():
        assert list(pages(query)) == expected, query
    for query, words in {"limit=0": "limit", "limit=1001": "limit", "since=today": "since",
                         "state=done": "not a command state", "after=a": "after must be"}.items():
        assert words in api.get(f"{path}?{query}").error(400)


def test_pages_lose_no_command_that_shares_its_millisecond(api):
    path = "/v1/devices/busy/commands"
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        sent = list(pool.map(lambda _: api.post(path, UNLOCK).expect(201)["id"], range(36)))
    page, listed = {"next": ""}, []
    while "next" in page:
        page = api.get(f"{path}?limit=1&after={page['next']}").expect()
        listed += [each["id"] for each in page["commands"]]
    assert sorted(listed) == sorted(sent)
