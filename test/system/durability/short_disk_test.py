"""What gives way on a disk that is short of space, and in which order, with the packaged stream."""

import contextlib

import pytest
from cluster_actions import await_format, await_problem, metric, naru
from fast_clock import DAY, PACKAGED_SECTIONS, FastClock
from narud_server import Server, let_pass, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled
from scripted_http import Response, ScriptedServer
from small_disk import SmallDisk
from stored_reports import send_reports, stored_numbers

REPORT_BYTES, CARS = 4200, 40
SETTINGS = "write_buffer 2M"


@pytest.fixture
def start_small(servers):
    """Returns a node on 48 MiB, its disk and its clock."""
    with contextlib.ExitStack() as stack:

        def start(sections=PACKAGED_SECTIONS):
            node = Server(SETTINGS, sections)
            servers.append(node)
            stack.enter_context(contextlib.closing(node))
            disk = stack.enter_context(contextlib.closing(SmallDisk(node)))
            clock = FastClock([node])
            return node.start(), disk, clock

        yield start


@pytest.fixture
def webhook():
    """A target that is down until the test sets `is_up`."""

    def answer(request):
        if not server.is_up:
            return Response(503)
        server.numbers.update(line["payload"]["n"] for line in request.lines())
        return Response()

    with contextlib.closing(ScriptedServer(answer)) as server:
        server.is_up, server.numbers = False, set()
        server.section = f"\nsink http warehouse\nfrom telemetry\nurl {server.url}\n"
        yield server


def report(node, numbers, **options):
    assert send_reports(node, numbers, REPORT_BYTES, CARS, **options) == list(numbers)


def count(node):
    streams = node.get("/v1/streams")["streams"]
    return next(each["records"] for each in streams if each["name"] == "telemetry")


def warnings(node):
    return " ".join(node.status()["warnings"])


def squeeze_until(disk, condition, what):
    """Other files take all space that becomes free, until something has had to give way."""

    def squeeze():
        if condition():
            return True
        disk.fill(81)
        return False

    wait_until(squeeze, 120, what)


def gives_way(node):
    return lambda: "disk_giving_way" in node.log()


def await_room(node):
    wait_until(lambda: send_reports(node, [10**6]), 60, "an accepted report")


def test_age_waits_for_a_sink(start_small, webhook):
    node, _, clock = start_small(PACKAGED_SECTIONS + webhook.section)
    webhook.is_up = True
    report(node, range(40))
    wait_until(lambda: len(webhook.numbers) == 40 and node.get("/v1/sinks")["sinks"][0]["lag"] == 0)
    webhook.is_up = False
    report(node, range(40, 120))
    assert "retention" not in await_problem(node, "stalled")
    clock.skip(31 * DAY)
    wait_until(lambda: count(node) == 80, 30, "the expiry of the sent records")
    node.restart()
    webhook.is_up = True
    wait_until(lambda: webhook.numbers == set(range(120)), 60, "the delivery")
    wait_until(lambda: count(node) == 0, 30, "the expiry of the rest")


def test_a_legal_limit_does_not_wait_for_a_sink(start_small, webhook):
    strict = PACKAGED_SECTIONS.replace("retention 30d", "retention 30d\nwait_for_sinks false")
    node, _, clock = start_small(strict + webhook.section)
    report(node, range(40))
    clock.skip(31 * DAY)
    wait_until(lambda: count(node) == 0, 30, "the expiry")


def test_the_oldest_records_make_room_for_new_ones(start_small):
    node, disk, _ = start_small()
    report(node, range(4000))
    disk.fill(68)
    wait_until(lambda: "the oldest records of stream telemetry" in warnings(node), 30, "a warning")
    assert count(node) == 4000
    squeeze_until(disk, gives_way(node), "a deletion")
    await_room(node)
    numbers = stored_numbers(node)
    assert numbers[0] > 0
    assert set(range(3000, 4000)) <= set(numbers)


def test_a_short_disk_with_nothing_to_delete_has_a_warning(start_small):
    node, disk, _ = start_small()
    assert warnings(node) == ""
    disk.fill(75)
    wait_until(lambda: "has space for only" in warnings(node))


def test_dead_letters_outlast_a_long_weekend(start_small):
    node, _, _ = start_small()
    streams = {each["name"]: each for each in node.get("/v1/streams")["streams"]}
    assert streams["dead-letter"]["retention_s"] == streams["telemetry"]["retention_s"] == 30 * DAY


def test_only_expired_records_go_while_a_sink_is_down(start_small, webhook):
    node, disk, clock = start_small(PACKAGED_SECTIONS + webhook.section)
    report(node, range(2000))
    clock.skip(20 * DAY)
    report(node, range(2000, 4000))
    clock.skip(11 * DAY)
    squeeze_until(disk, lambda: count(node) < 3000, "the deletion of expired records")
    disk.fill(100)
    await_problem(node, "rejected until space is freed")
    assert send_reports(node, [10**6]) == []
    assert set(range(2000, 4000)) <= set(stored_numbers(node))
    assert "sent_records=deleted" not in node.log()


@pytest.mark.parametrize("topic_filter", ["vehicles/#", "$share/backend/vehicles/#"])
def test_a_forgotten_session_ends_before_any_record_goes(start_small, join, topic_filter):
    node, disk, clock = start_small()

    def subscribe(client_id, wanted):
        client = join(node, V5, client_id, **keep(V5, 0xFFFFFFFF))
        client.subscribe(wanted, 1)
        client.disconnect()
        wait_until(lambda: node.is_disconnected(client_id))

    subscribe("trial", topic_filter)
    subscribe("thermostat", "vehicles/car1/#")
    report(node, range(2000))
    clock.skip(8 * DAY)
    disk.fill(68)
    wait_until(lambda: "the session of trial" in warnings(node), 30, "a warning")
    squeeze_until(disk, gives_way(node), "the end of the session")
    await_room(node)
    wait_until(lambda: metric(node, "naru_disk_ended_sessions_total") == 1)
    assert "session_ended_for_space client=trial" in node.log()
    assert count(node) == 2001
    assert not join(node, V5, "trial", **keep(V5)).connack.session_present
    assert join(node, V5, "thermostat", **keep(V5)).connack.session_present


def test_the_queue_of_a_bridge_stays(start_small):
    with contextlib.closing(ScriptedServer()) as closed:
        bridge = f"connection centre\naddress 127.0.0.1:{closed.port}\ntopic vehicles/# out 1\n"
    node, disk, clock = start_small(PACKAGED_SECTIONS + bridge)
    report(node, range(2000))
    clock.skip(8 * DAY)
    squeeze_until(disk, gives_way(node), "a deletion")
    wait_until(lambda: count(node) < 2000)
    assert metric(node, "naru_queue_messages") >= 2000
    assert "offline_session" not in str(node.get("/v1/store")["largest_users"])
    assert metric(node, "naru_disk_ended_sessions_total") == 0


def test_the_lanes_of_all_leaders_give_way_to_one_short_disk(start_cluster):
    with contextlib.ExitStack() as stack:
        disks = []

        def prepare(nodes):
            disks.append(stack.enter_context(contextlib.closing(SmallDisk(nodes[0]))))

        nodes = start_cluster(SETTINGS, PACKAGED_SECTIONS, prepare)
        await_format(nodes)
        report(nodes[1], range(3000))
        squeeze_until(disks[0], gives_way(nodes[0]), "a deletion")
        wait_until(lambda: count(nodes[1]) < 3000)
        await_settled(nodes)
        numbers = set(stored_numbers(nodes[1]))
        assert set(range(2500, 3000)) <= numbers
        assert numbers.isdisjoint(range(CARS))


def test_nothing_gives_way_to_the_disk_of_a_witness(found):
    cluster = ReplicatedCluster(3, SETTINGS, PACKAGED_SECTIONS, ["", "", "cluster_witness true"])
    first, _, witness = cluster.nodes
    with contextlib.closing(SmallDisk(witness)) as disk:
        await_settled(found(cluster).nodes)
        await_format(cluster.nodes)
        report(first, range(1000))
        for _ in range(12):  # A data node has begun to delete by then.
            disk.fill(80)
            let_pass(1)
        assert count(first) == 1000


def test_a_definition_needs_format_6_for_the_new_options(start_broker):
    node = start_broker("max_format_version 5")
    assert node.api("PUT", "/v1/streams/rentals", {"follow_disk": True})[0] == 409
    naru(node, "stream", "set", "rentals", "--retention", "7d")
