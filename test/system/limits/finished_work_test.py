"""What has finished takes no share of a limit, and stays readable until its retention is over."""

import contextlib
import json

import pytest

from aging import obey_all, publish_all
from command_devices import take_commands
from fast_clock import DAY, HOUR, MINUTE, FastClock
from http_api import ApiClient, client_of, create_token, with_api
from narud_server import Server, wait_until
from raw_mqtt import V5, keep

pytestmark = pytest.mark.unsanitized

PARCELS = "stream parcels\n\nrule parcels\nfrom scans\nto parcels\nkey ${parcel}\n"


@pytest.fixture
def aging_broker(servers):
    with contextlib.closing(Server(with_api("memory_limit 64M"))) as broker:
        servers.append(broker)
        broker.clock = FastClock([broker])
        yield broker.start()


def read_history(broker, device):
    page = {"next": ""}
    while page.get("next") is not None:
        page = broker.get(f"/v1/devices/{device}/commands?limit=7&after={page['next']}")
        yield from page["commands"]


def test_finished_commands_leave_room_and_stay_readable(aging_broker, join):
    broker = aging_broker
    plug = take_commands(join(broker, V5, "plug", keep_alive=0, **keep(V5)))
    api = client_of(broker, "commander", "automation", commands=["switch"])
    # Together they are six times the token's share of 256 KiB.
    payloads = [f"{number:03}" * 10_000 for number in range(50)]
    for number, payload in enumerate(payloads):
        body = {"id": f"c{number}", "name": "switch", "payload": payload}
        api.post("/v1/devices/plug/commands", body).expect(201)
        obey_all([plug])
    plug.disconnect()

    broker.clock.skip(6 * DAY)
    broker.restart()
    history = list(read_history(broker, "plug"))
    assert [each["payload"] for each in history] == payloads
    assert {(each["state"], each["sender"]) for each in history} == {
        ("succeeded", "token:automation")
    }
    repeat = {"id": "c7", "name": "switch", "payload": payloads[7]}
    assert api.post("/v1/devices/plug/commands", repeat).expect(200)["state"] == "succeeded"
    assert broker.status()["commands"] == {"open": 0, "ended": len(payloads)}

    broker.clock.skip(DAY + HOUR)
    wait_until(lambda: broker.status()["commands"]["ended"] == 0, 30, "the end of the retention")
    assert not list(read_history(broker, "plug"))


def test_a_token_is_deleted_a_day_after_its_expiry(aging_broker):
    broker = aging_broker
    renter = ApiClient(broker, create_token(broker, "viewer", "renter", expires_s=HOUR))
    create_token(broker, "viewer", "later", expires_s=100 * DAY)
    create_token(broker, "viewer", "lasting")

    def names_after(seconds):
        broker.clock.skip(seconds)
        return sorted(each["name"] for each in broker.get("/v1/tokens")["tokens"])

    assert names_after(23 * HOUR) == ["lasting", "later", "renter"]
    assert "has expired" in renter.get("/v1/status").error(401)
    wait_until(lambda: names_after(5 * MINUTE) == ["lasting", "later"], 30, "the deletion")


def test_a_stream_forgets_the_keys_of_deleted_records(start_broker, join):
    broker = start_broker("memory_limit 64M", PARCELS)
    scanner = join(broker)

    def scan(numbers):
        publish_all((scanner, "scans", {"parcel": f"p{number}"}) for number in numbers)

    def keys():
        return next(
            each["keys"] for each in broker.status()["streams"] if each["name"] == "parcels"
        )

    for first in range(0, 30_000, 1_000):
        scan(range(first, first + 1_000))
    assert keys() == 30_000
    assert broker.api("DELETE", "/v1/streams/parcels/records")[0] == 200
    assert keys() == 0
    broker.restart()
    scanner = join(broker)
    scan([7])
    assert keys() == 1
    [record] = broker.records("parcels")
    assert (json.loads(record["payload"]), record["sequence"]) == ({"parcel": "p7"}, 2)


def test_the_status_names_what_holds_the_memory(start_broker, join):
    broker = start_broker("memory_limit 48M")
    client = join(broker)
    for number in range(1_000):
        if client.publish(f"image/{number}", bytes(200_000), 1, retain=True).code >= 0x80:
            break

    def find_problem():
        return [each for each in broker.status()["problems"] if "memory_limit is reached" in each]

    [problem] = wait_until(find_problem, 30, "the problem")
    assert "largest users: retained messages (" in problem
