"""What a browser shows of a lost majority, of warnings, and of a node's restart."""

import contextlib
import re

import pytest
from playwright.sync_api import expect

from dashboard_browser import SECTIONS
from http_api import await_record_set, with_api
from narud_server import wait_until
from ports import free_port
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, replication_of

BANNER = "This page is incomplete or out of date."
UNKNOWN = "Unknown: the data is unavailable."
EMPTY_OR_ZERO = re.compile(
    r"No (devices|positions|alert|campaigns|dead letters|messages|rollouts|files)|no such"
    r"|No device reports|Unknown device|Everything is working"
    r"|\b0 (records|online|offline|topics|B\b)"
)
# The address, the heading, and a text that the page has during the outage.
PAGES = [
    ("overview", "Overview", UNKNOWN),
    ("fleet", "Fleet", "? online"),
    ("fleet/car1", "car1", UNKNOWN),
    ("zones", "Zones", "256 of the 256 lanes"),
    ("certificates", "Certificates", UNKNOWN),
    ("alerts", "Alerts", UNKNOWN),
    ("alert/theft", "theft", UNKNOWN),
    ("commands", "Commands", UNKNOWN),
    ("commands/recall", "Campaign", UNKNOWN),
    ("firmware", "Firmware", UNKNOWN),
    ("pipeline", "Pipeline", "? records"),
    ("rules/telemetry", "telemetry", "Dead letters?"),
    ("sinks/archive", "archive", UNKNOWN),
    ("topics", "Topics", "gate"),
]
FOLLOW = """() => {
    window.received = [];
    window.source = new EventSource("v1/streams/telemetry/records?from=earliest");
    source.onmessage = ({ data }) => received.push(JSON.parse(data));
}"""


def archive(directory):
    return f"sink file archive\nfrom telemetry\ndirectory {directory}/archive\n"


@pytest.fixture
def nodes(servers, tmp_path):
    """A replicated cluster. The first node's API keeps its port across a restart."""
    with contextlib.closing(ReplicatedCluster(3, "", SECTIONS + archive(tmp_path))) as cluster:
        servers.extend(cluster.nodes)
        first = cluster.nodes[0]
        for node in cluster.nodes:  # The API adds streams, which must be the same on all nodes.
            node.settings = (
                f"listener auto 127.0.0.1\nlistener {free_port()} 127.0.0.1\nprotocol http_api"
            )
        await_settled(cluster.start().nodes)
        await_record_set(first)
        yield cluster.nodes


def test_no_page_draws_a_lost_majority_as_empty(nodes, open_tab, join):
    survivor, *others = nodes
    assert survivor.api("PUT", "/v1/alerts/theft", {"when": "tamper = true"})[0] in (200, 201)
    car = join(survivor, client_id="car1")
    car.publish("vehicles/car1/telemetry", b'{"lat": 37.5, "lon": 127, "tamper": true}', 1)
    car.publish("gate", b"closed", 1, retain=True)
    campaign = {"id": "recall", "devices": ["car1"], "command": {"name": "lock"}}
    assert survivor.api("POST", "/v1/campaigns", campaign)[0] == 201
    tab = open_tab(survivor).log_in()
    main = tab.go("fleet/car1").get_by_role("main")
    expect(tab.card("Tags")).to_contain_text("No tags")

    for node in others:
        node.kill9()
    wait_until(lambda: replication_of(survivor)["leaderless"] == 256, 60, "the loss of all leaders")
    expect(tab.card("Tags")).to_contain_text(UNKNOWN)
    tab.screenshot("minority-already-open")
    for address, heading, text in PAGES:
        tab.go(address)
        expect(main.get_by_role("heading", level=1)).to_have_text(heading)
        expect(main).to_contain_text(BANNER)
        expect(main).to_contain_text(text)
        expect(main.get_by_role("status", name="Loading")).to_have_count(0)
        assert not EMPTY_OR_ZERO.search(main.inner_text()), address
        tab.screenshot("minority-" + address.replace("/", "-"))
    tab.button("Export CSV").click()
    expect(main.get_by_role("alert")).to_contain_text("The export would be incomplete")
    tab.go("alert/theft")
    tab.button("Try").click()
    expect(main.get_by_role("alert")).to_contain_text("256 lanes")
    tab.go("cluster")
    expect(tab.card("Replication")).to_contain_text("256 have no leader")

    tab.go("fleet")
    expect(main).to_contain_text(BANNER)
    for node in others:
        node.launch()
    for node in others:
        node.wait_for_ports()
    expect(tab.card("Devices")).to_contain_text("car1")
    expect(main).not_to_contain_text(BANNER)


def test_the_overview_shows_a_warning_and_a_rejecting_rule(start_broker, open_tab, join, tmp_path):
    rule = "rule doors\nfrom doors/+\nto telemetry\nkey ${vin}\n"
    broker = start_broker(with_api(), SECTIONS + rule + archive(tmp_path))
    assert broker.api("POST", "/v1/sinks/archive/pause")[0] == 200
    tab = open_tab(broker).log_in("viewer")
    health = tab.card("Health")
    expect(health.get_by_role("heading")).to_have_text("1 warning")
    expect(health).to_contain_text("sink archive is paused")
    tab.screenshot("overview-warning")

    door = join(broker)
    for _ in range(20):
        door.publish("doors/7", b"{}", 1)
    expect(health.get_by_role("heading")).to_have_text("1 problem, 2 warnings")
    expect(health).to_contain_text("nread dead letters")
    expect(health).to_contain_text("Rule doors turns nearly all its messages into dead letters")


def test_an_event_source_resumes_through_a_restart_of_its_node(nodes, open_tab, join):
    followed, *others = nodes
    cars = [f"car{number}" for number in range(10, 30)]
    tab = open_tab(followed).log_in("viewer")
    tab.context.set_extra_http_headers({"Authorization": f"Bearer {tab.token}"})
    tab.page.evaluate(FOLLOW)

    def publish(client, phase):
        for car in cars:
            client.publish(f"vehicles/{car}/telemetry", phase.encode(), 1)

    def received():
        assert tab.page.evaluate("source.readyState !== EventSource.CLOSED")
        return [(each["key"], each["payload"]) for each in tab.page.evaluate("received")]

    def await_phase(phase):
        wanted = {(car, phase) for car in cars}
        wait_until(lambda: wanted <= set(received()), 60, f"the records from {phase} the restart")

    publish(join(followed), "before")
    await_phase("before")
    assert followed.terminate() == 0
    await_leaders(others)
    publisher = join(others[0])
    publish(publisher, "during")
    followed.start()
    await_phase("during")
    publish(publisher, "after")
    await_phase("after")
    # Records are ordered within a key, so a duplicate would have arrived before the last one.
    assert sorted(received(), key=lambda record: record[0]) == [
        (car, phase) for car in cars for phase in ("before", "during", "after")
    ]
