"""A replicated cluster on loopback, and the faults that only such a cluster survives."""
import contextlib
import itertools
import shutil

from cluster_actions import naru, number_of
from narud_cluster import NODES, Cluster, UnreplicatedCluster
from narud_server import DEFAULT_SECTIONS, wait_until

SETTLE_SECONDS = 120


def replication_of(node):
    """Returns None while the node is restarting or its cluster is not replicated."""
    try:
        status, answer = node.api("GET", "/v1/nodes")
    except OSError:
        return None
    return answer.get("replication") if status == 200 else None


def await_leaders(nodes):
    """Waits until these nodes lead all lanes, and each of them knows that and takes publishes."""
    def serves(node):
        state = replication_of(node)
        if not state or state["leaderless"] != 0:
            return False
        shares = {each["number"]: each["lanes"] for each in node.get("/v1/nodes")["nodes"]}
        is_ready = node.api("GET", "/v1/health/ready")[0] == 200
        return is_ready and sum(shares.get(number_of(each), 0) for each in nodes) == 256
    wait_until(lambda: all(map(replication_of, nodes)) and all(map(serves, nodes)), SETTLE_SECONDS,
               "a leader for every lane")


def pin_leaders(nodes):
    """Waits for leaders and keeps their lanes with them, where await_settled() lacks a member.

    Otherwise lanes return to their preferred leaders a few seconds after a restart, and each
    handover closes the connections whose CONNECT is unanswered.
    """
    await_leaders(nodes)
    lanes = {number_of(node): [] for node in nodes}
    for each in nodes[0].get("/v1/lanes")["lanes"]:
        lanes[each["node"] or min(lanes)].append(each["lane"])  # 0 during a handover.
    for number, own in lanes.items():
        if own:
            naru(nodes[0], "lanes", "move", *own, "--to", number)
    await_leaders(nodes)


def await_settled(nodes, health="green"):
    """Waits until each node reports a healthy cluster, in which no replica or leader will move."""
    def is_settled(node):
        try:
            code, status = node.api("GET", "/v1/status")
        except OSError:
            return False
        state = code == 200 and status.get("cluster", {}).get("state")
        return state == "healthy" and status["health"] == health
    wait_until(lambda: all(map(is_settled, nodes)), SETTLE_SECONDS, "a settled cluster")


def lead_equal_shares(nodes):
    """Returns true if these nodes lead all lanes in equal shares, as each of them sees it."""
    def sees_equal_shares(node):
        shares = sorted(each["lanes"] for each in node.get("/v1/nodes")["nodes"])[-len(nodes):]
        return sum(shares) == 256 and shares[-1] - shares[0] <= 1
    return all(map(sees_equal_shares, nodes))


def await_upgradable(nodes):
    def knows_all(node):
        members = node.get("/v1/nodes")["nodes"]
        return Cluster.sees(node, len(nodes) - 1) and all(
            each.get("feature_level_max") == 2 for each in members)
    wait_until(lambda: all(map(knows_all, nodes)), SETTLE_SECONDS, "the feature levels of all")


def wipe(node):
    """Kills the node and deletes its disk."""
    node.kill9()
    shutil.rmtree(node.data)
    node.data.mkdir()


@contextlib.contextmanager
def settled_cluster(is_replicated, settings="", sections="", prepare=lambda nodes: None):
    """Runs three nodes. prepare(nodes) is called before they start."""
    kind = Cluster if is_replicated else UnreplicatedCluster
    with contextlib.closing(kind(NODES, settings, sections)) as cluster:
        prepare(cluster.nodes)
        cluster.start()
        if is_replicated:
            await_settled(cluster.nodes)
        yield cluster


class ReplicatedCluster(Cluster):
    """own_lines has further lines for the cluster section of each node."""

    def __init__(self, count=3, settings="", sections=DEFAULT_SECTIONS, own_lines=()):
        super().__init__(count, settings)
        self.settings, self.sections = settings, sections
        for node, lines in itertools.zip_longest(self.nodes, own_lines, fillvalue=""):
            node.sections += f"{lines}\n{sections}"

    def newcomer(self, lines=""):
        node = super().newcomer()
        node.settings = self.settings
        node.sections += f"{lines}\n{self.sections}"
        return node
