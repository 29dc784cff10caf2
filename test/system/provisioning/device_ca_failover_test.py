"""The device CA across a crash, on several nodes, and across the loss of the registry's leader."""

import contextlib
import time

import pytest

from bounds import HANG_SECONDS, below
from cluster_actions import lane_of, naru, number_of
from device_ca import refusal, set_template
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe


class Fleet:
    """A claim, a provisioned car, a revoked one, a used token and an unused one."""

    def __init__(self, ca, node):
        self.ca = ca
        set_template(node)
        self.claim = ca.issue(node, "factory", "--claim", "--template", "car")
        self.car = ca.obtain(ca.join(node, self.claim), parameters={"name": "car"})
        self.stolen = ca.issue(node, "stolen")
        naru(node, "ca", "revoke", "stolen")
        self.used, self.unused = (naru(node, "ca", "token", name).strip() for name in "ab")
        ca.obtain(ca.join(node, password=self.used))

    def check(self, node):
        ca = self.ca
        ca.expect_rejected(node, self.stolen)
        assert refusal(ca.join(node, password=self.used)) == 403
        ca.join(node, ca.obtain(ca.join(node, password=self.unused)))
        claimant = ca.join(node, self.claim)
        assert refusal(claimant, parameters={"name": "car"}) == 409
        ca.join(node, ca.obtain(claimant, parameters={"name": "van"}))
        car = ca.join(node, ca.obtain(ca.join(node, self.car)))
        assert car.publish("cars/van/speed", "1", 1).code == 0x87
        return car


@pytest.fixture
def nodes(ca, servers):
    """Three replicated nodes. The first leads the record set."""
    with contextlib.closing(ReplicatedCluster(3, ca.settings("shards 1"))) as cluster:
        servers.extend(cluster.nodes)
        await_settled(cluster.start().nodes)
        leader = cluster.nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
        yield sorted(cluster.nodes, key=lambda node: number_of(node) != leader)


def test_a_crash_loses_nothing(start_broker, ca):
    broker = start_broker(ca.settings())
    fleet = Fleet(ca, broker)
    broker.crash_and_restart()
    fleet.check(broker)


def test_a_failover_loses_nothing(nodes, ca):
    leader, first, second = nodes
    fleet = Fleet(ca, first)
    wipe(leader)
    await_leaders([first, second])
    car = fleet.check(second)
    naru(first, "ca", "revoke", "car")
    car.expect_refusal(0x98)


@pytest.mark.measures
def test_a_revocation_reaches_every_node(nodes, ca):
    for number, node in enumerate(nodes):
        context = ca.authority.context(ca.issue(nodes[1], f"car{number}"))
        car = ca.dial(node, context=context)
        car.connect("any")
        session = car.socket.session
        started = time.monotonic()
        naru(nodes[1], "ca", "revoke", f"car{number}")
        car.expect_refusal(0x98, wait=HANG_SECONDS)
        below(time.monotonic() - started, 2, "seconds until the connection ends")
        for each in nodes:
            ca.expect_rejected(each, context=context, session=session)


def test_a_node_that_was_down_learns_of_a_revocation(nodes, ca):
    leader, first, second = nodes
    stolen, kept = ca.issue(first, "stolen"), ca.issue(first, "kept")
    second.kill9()
    await_leaders([leader, first])
    naru(first, "ca", "revoke", "stolen")
    second.start()
    ca.expect_rejected(second, stolen)
    await_leaders(nodes)
    wait_until(lambda: second.api("GET", "/v1/ca/certificates")[0] == 200, 30, "the registry")
    ca.expect_rejected(second, stolen)
    ca.join(second, kept)
