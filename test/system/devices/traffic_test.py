"""Each device's bytes and connects, and the time of its last packet."""

import contextlib
import socket
import time

import pytest

from certificates import Authority
from cluster_actions import names_on
from command_devices import await_command, send_command
from fast_clock import DAY, MINUTE, FastClock
from http_api import run_naru, with_api
from mobile_link import MobileLink
from narud_server import wait_until
from raw_mqtt import V5, Client
from replicated_cluster import await_leaders


def traffic(node, device, period="today"):
    return node.get(f"/v1/devices/{device}")["traffic"][period]


def await_connects(node, device, count):
    wait_until(lambda: traffic(node, device)["connects"] == count, 30, f"{device}'s report")
    return traffic(node, device)


def visit(node, join, device, size=0):
    car = join(node, V5, device)
    car.publish("t", b"x" * size, 1)
    car.disconnect()


@pytest.fixture
def start_at_noon(start_broker):
    """Returns a broker and its clock. No midnight comes between two of a test's counts."""
    def start(settings):
        node = start_broker(settings)
        clock = FastClock([node])
        clock.skip((DAY // 2 - int(time.time())) % DAY)
        node.restart()
        return node, clock
    return start


def test_the_counts_are_those_of_the_wire_with_tls(start_at_noon, tmp_path):
    authority = Authority(tmp_path)
    certificate, key = authority.issue("broker", "localhost", alternative="DNS:localhost")
    tls = f"certfile {certificate}\nkeyfile {key}"
    node, _ = start_at_noon(f"shards 2\nlistener auto 127.0.0.1\n{tls}")
    with contextlib.closing(MobileLink(node.port)) as link:
        for count in range(1, 9):  # Some of the connections move to another shard.
            plain = socket.create_connection(("127.0.0.1", link.port), timeout=8)
            with authority.context().wrap_socket(plain, server_hostname="localhost") as stream:
                car = Client(0, V5, stream=stream)
                car.connect("car")
                car.publish("t", b"x" * 5000, 1)
            counts = await_connects(node, "car", count)
    assert 0.98 * link.bytes < counts["bytes"] <= link.bytes + 100
    assert counts["bytes_in"] > 8 * 5000 > counts["bytes_out"] > 8 * 500


def test_the_list_names_the_car_that_floods(start_at_noon, join):
    node, _ = start_at_noon("shards 2")
    sizes = {f"car{n}": 1000 * (n * 7 % 10) for n in range(10)}
    for device, size in sizes.items():
        visit(node, join, device, size)
        await_connects(node, device, 1)
    assert run_naru(node, "devices", "tags", "unseen", "depot=north").returncode == 0
    expected = [*sorted(sizes, key=sizes.get, reverse=True), "unseen"]
    for order in "bytes_today", "bytes_month":
        listed, after = [], ""
        while after is not None:
            page = node.get(f"/v1/devices?sort={order}&limit=3&after={after}")
            listed, after = listed + [each["id"] for each in page["devices"]], page["next"]
        assert listed == expected
    first = run_naru(node, "devices", "list", "--sort", "bytes_today", "--limit", "1").stdout
    assert expected[0] in first and str(traffic(node, expected[0])["bytes"]) in first


def test_counts_survive_a_stop_and_end_with_their_period_or_an_erasure(start_at_noon, join):
    node, clock = start_at_noon(with_api())
    for device in "car", "erased":
        visit(node, join, device, 1000)
    counts = await_connects(node, "car", 1)
    node.restart()
    assert traffic(node, "car") == traffic(node, "car", "month") == counts
    assert node.api("DELETE", "/v1/devices/erased?all=true")[0] == 200
    visit(node, join, "erased")
    assert await_connects(node, "erased", 1)["bytes"] < 1000
    today = time.time() + clock.skipped
    is_same_month = time.gmtime(today).tm_mon == time.gmtime(today + DAY).tm_mon
    clock.skip(DAY)
    wait_until(lambda: not traffic(node, "car")["bytes"], 30, "the next day")
    assert traffic(node, "car", "month") == (counts if is_same_month else dict.fromkeys(counts, 0))


@pytest.mark.parametrize(("profile", "is_saved"), [("", True), ("profile pi", False)])
def test_pings_are_saved_except_on_an_sd_card(start_at_noon, join, profile, is_saved):
    node, clock = start_at_noon(f"{profile}\nshards 1")
    join(node, V5, "car", keep_alive=3600).ping()
    clock.skip(10)
    counts = await_connects(node, "car", 1)
    clock.skip(6 * MINUTE)
    # The sweep that expires this command follows the one that saves the counts.
    send_command(node, "other", "c1", expires_s=1)
    await_command(node, "other", "c1", "expired")
    node.crash_and_restart()
    assert traffic(node, "car") == (counts if is_saved else dict.fromkeys(counts, 0))


def test_a_silent_car_keeps_its_last_packet_on_any_node_and_after_a_failover(start_cluster, join):
    *survivors, victim = start_cluster()
    silent, busy = (join(survivors[0], V5, each) for each in names_on(victim, "car", 2))
    pinged_at = time.time() * 1000
    silent.ping()

    def last_seen(car):
        return survivors[1].get(f"/v1/devices/{car.client_id}")["last_seen"]

    def is_seen_later():
        busy.ping()
        return last_seen(busy) > pinged_at + 3000

    wait_until(is_seen_later, 30, "a later packet")
    seen = last_seen(silent)
    assert pinged_at - 1000 < seen < pinged_at + 3000
    victim.kill9()
    await_leaders(survivors)
    wait_until(lambda: last_seen(silent) == seen, 30, "the report to the next leader")
    silent.close()
    wait_until(lambda: not survivors[1].get(f"/v1/devices/{silent.client_id}")["connected"])
    assert last_seen(silent) == seen
