"""A cluster below format version 5 starts when all its members run this build, or are given up."""

import contextlib
import re

import pytest
from cluster_actions import await_format, number_of, run_naru
from narud_server import wait_until
from release_files import FORMATS_DIRECTORY, RELEASES_DIRECTORY, extract
from replicated_fixture import make_nodes, start_all
from store_fixture import PATIENCE_SECONDS, make_cluster_nodes

# The archive, its format version, and a function that returns its nodes for a host.
CLUSTERS = {
    "replicated": (FORMATS_DIRECTORY / "store_format_2.tar.xz", 2, make_nodes),
    "unreplicated": (RELEASES_DIRECTORY / "a3f06db6" / "cluster.tar.xz", 4, make_cluster_nodes),
}


@pytest.fixture(params=CLUSTERS)
def old_cluster(request, servers, tmp_path):
    """Yields the stopped nodes and their format version."""
    archive, version, make = CLUSTERS[request.param]
    extract(archive, tmp_path)
    with contextlib.ExitStack() as stack:
        for index, node in enumerate(make("127.0.0.1")):
            servers.append(stack.enter_context(contextlib.closing(node)))
            (tmp_path / str(index)).replace(node.data)
        yield servers, version


def await_reason(node, version, count):
    """Waits until the node awaits this many members. Returns its reason and their numbers."""
    def find_reason():
        node.check_alive()
        with contextlib.suppress(OSError):
            for reason in node.get("/v1/nodes")["problems"]:
                numbers = set(map(int, re.findall(r"\bnode (\d+)", reason)))
                if f"format version {version}" in reason and len(numbers) == count:
                    return reason, numbers
        return None

    return wait_until(find_reason, PATIENCE_SECONDS, f"a wait for {count} members")


def test_a_member_alone_serves_nothing_and_names_the_others(old_cluster):
    (first, *others), version = old_cluster
    reason, awaited = await_reason(first.launch(), version, len(others))
    assert first.api("GET", "/v1/health/ready")[0] == 503
    for method, path in ("GET", "/v1/clients"), ("DELETE", "/v1/retained?filter=a"):
        status, answer = first.api(method, path)
        assert status == 503 and reason in answer["error"]
    wait_until(lambda: re.search(f"waiting for the cluster.*format version {version}", first.log()))
    assert not first.port_file.exists()

    start_all(others)
    await_format([first.wait_for_ports(), *others])
    assert awaited == set(map(number_of, others))


def test_the_option_holds_it_at_format_5(old_cluster):
    nodes, _ = old_cluster
    nodes[0].settings += "max_format_version 5\n"
    start_all(nodes)
    holder = number_of(nodes[0])
    wait_until(lambda: nodes[-1].get("/v1/nodes")["format_held_by"] == [holder], PATIENCE_SECONDS)
    await_format(nodes, 5)


def test_it_starts_without_a_lost_member_which_can_then_be_removed(old_cluster):
    (*survivors, _), version = old_cluster
    for node in survivors:
        node.launch()
    first = survivors[0]
    _, [lost] = await_reason(first, version, 1)
    refusal = run_naru(first, "nodes", "--forget", lost)
    assert refusal.returncode != 0 and f"without node {lost}" in refusal.stderr
    for node in survivors:
        node.wait_for_ports()
    await_format(survivors, 5)

    # One node of two has no majority. A removal also waits until the member counts as dead.
    force = ["--force"] if len(survivors) == 1 else []
    wait_until(lambda: run_naru(first, "nodes", "--forget", lost, *force).returncode == 0,
               PATIENCE_SECONDS, "the removal")
    await_format(survivors)
    assert lost not in [each["number"] for each in first.get("/v1/nodes")["nodes"]]
