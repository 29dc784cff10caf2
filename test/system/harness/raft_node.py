"""A replicated cluster of one node, which can stand in for a single broker."""

import os

from narud_cluster import cluster_section
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server
from ports import free_port
from replicated_cluster import await_leaders


class RaftNode(Server):
    """Commits through Raft. start() returns when the node leads all lanes."""

    def __init__(self, settings="", sections=None, binary=None):
        super().__init__(settings, sections, binary)
        if sections is None:
            sections = DEFAULT_SECTIONS + ("" if settings else STATE_RULE)
        port = free_port()
        cluster = cluster_section(self, port, f"cluster_members 127.0.0.1:{port}")
        self.sections = f"{sections}\n{cluster}cluster_replicas 3\n"

    def wait_for_ports(self):
        super().wait_for_ports()
        await_leaders([self])
        return self


def single_broker(settings="", sections=None, binary=None):
    """Returns a broker that is not started: a RaftNode with NARU_RAFT=1, or else a Server."""
    kind = RaftNode if os.environ.get("NARU_RAFT") == "1" else Server
    return kind(settings, sections, binary)
