"""The load of each node on the cluster's page."""

import contextlib
import re

from playwright.sync_api import expect

from cluster_actions import number_of
from http_api import with_api
from replicated_cluster import ReplicatedCluster, await_settled

NAMES = ["Disk", "Memory", "CPU", "Connections", "Sync time"]
UNKNOWN = ["unknown"] * len(NAMES)


def expect_load(card, connections):
    expect(card.locator(".usage dt")).to_have_text(NAMES)
    figures = r"[1-9]\d* %", r"[\d.]+ MiB", r"\d+ %", str(connections), r"no writes|[\d.,]+ [µm]s"
    expect(card.locator(".usage dd")).to_have_text([re.compile(f"^({each})$") for each in figures])


def test_a_single_node_shows_its_load_while_it_responds(start_broker, open_tab, join):
    broker = start_broker(with_api())
    tab = open_tab(broker).log_in("viewer")
    page = tab.go("cluster")
    expect_load(tab.card("This node"), 0)
    join(broker)
    expect_load(tab.card("This node"), 1)
    page.route("**/v1/**", lambda route: route.abort())
    expect(page.locator(".usage dd")).to_have_text(UNKNOWN)


def test_the_load_of_each_member_comes_first_and_is_unknown_without_it(servers, open_tab, join):
    with contextlib.closing(ReplicatedCluster(3, with_api())) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        join(nodes[1])
        tab = open_tab(nodes[0]).log_in("viewer")
        page = tab.go("cluster")
        cards = [tab.card(f"Node {number_of(node)}") for node in nodes]
        for card, connections in zip(cards, (0, 1, 0), strict=True):
            expect_load(card, connections)
        titles = [re.compile(r"Node \d")] * 3 + ["Replication", "Lanes"]
        expect(page.get_by_role("heading", level=2)).to_have_text(titles)
        nodes[2].kill9()
        expect(cards[2].locator(".usage dd")).to_have_text(UNKNOWN)
        expect_load(cards[1], 1)
        page.close()
