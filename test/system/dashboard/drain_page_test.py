"""What the cluster's page says about drains and replication."""

from playwright.sync_api import expect

from cluster_actions import naru, number_of
from http_api import with_api
from replicated_cluster import settled_cluster

SAFE = "It is safe to stop this node"
UNKNOWN = "It is unknown whether this node can be stopped"


def lose_replicas(route):
    """After a restart, the broker excuses replicas that are still catching up."""
    answer = route.fetch().json()
    answer["replication"] |= {"complete": 248, "degraded": 8, "leaderless": 0, "settled": True}
    route.fulfill(json=answer)


def test_a_drain_is_described_only_as_far_as_it_is_known(servers, open_tab):
    with settled_cluster(True, with_api(), prepare=servers.extend) as cluster:
        first, _, third = nodes = cluster.nodes
        tab = open_tab(first).log_in("operator")
        page = tab.go("cluster")
        own, drained, other = (tab.card(f"Node {number_of(node)}") for node in nodes)
        replication = tab.card("Replication")

        def drain(card, effect):
            card.get_by_role("button", name="Drain", exact=True).click()
            expect(page.get_by_role("dialog")).to_contain_text(effect)
            tab.screenshot("drain")
            tab.confirm("Drain")

        drain(drained, "hands its lanes to the other nodes")
        expect(drained).to_contain_text(SAFE)
        drain(other, "hands its lanes to the other nodes")
        expect(drained).to_contain_text("the cluster would lose a majority")
        drain(own, "No other node accepts clients")
        expect(page.get_by_role("main")).to_contain_text("nodes with data are drained")
        expect(replication).to_contain_text("256 of 256 lanes")
        expect(replication.locator(".badge")).to_have_text("complete")
        tab.screenshot("drained")
        for node in first, third:
            naru(node, "drain", "--undo")

        page.route("**/v1/nodes", lose_replicas)
        expect(replication).to_contain_text("248 of 256 lanes")
        expect(replication.locator(".badge")).to_have_text("incomplete")
        page.unroute_all(behavior="wait")

        expect(drained).to_contain_text(SAFE)
        page.route("**/v1/drain?*", lambda route: route.abort())
        expect(drained).to_contain_text(UNKNOWN)
        page.unroute_all(behavior="wait")
        expect(drained).to_contain_text(SAFE)
        first.kill9()
        expect(drained).to_contain_text(UNKNOWN)
        expect(drained).not_to_contain_text(SAFE)
        tab.screenshot("drain-unknown")
        page.close()
