"""Writes and opens archives with the stores or the backup of one node or of a replicated cluster.

An archive also has the device CA and its key, which signs nothing else.
"""

import contextlib
import json
import socket
import tempfile
import time

from certificates import openssl
from cluster_actions import acknowledge_restore, await_format, await_problem, naru
from device_ca import DeviceCa
from feature_items import feature_settings
from narud_server import STATE_RULE, Server
from release_files import extract
from replicated_cluster import await_settled
from replicated_fixture import make_nodes, start_all
from stepped_clock import SteppedClock
from store_fixture import SECTIONS, pack

KINDS = ("node", "cluster")
BACKUP_KINDS = ("node_backup", "cluster_backup")
BACKUP_COMMANDS = {"node": "store", "cluster": "cluster"}


@contextlib.contextmanager
def stopped_nodes(kind, host, settings="", configure=lambda _nodes: None):
    """Yields the nodes and their CA. configure(nodes) can add to their configuration."""
    with contextlib.ExitStack() as stack:
        ca = DeviceCa(stack.enter_context(tempfile.TemporaryDirectory()))
        nodes = make_nodes(host) if kind == "cluster" else [Server("", SECTIONS)]
        for node in nodes:
            stack.callback(node.close)
            node.settings = settings + feature_settings(ca)
            node.sections += STATE_RULE
        stack.callback(ca.close)
        configure(nodes)
        yield nodes, ca


def start(nodes):
    start_all(nodes)
    if len(nodes) > 1:
        await_settled(nodes)


def write_archives(stem, version, write, settings="", configure=lambda _nodes: None):
    """Writes STEM_KIND.tar.xz for each of KINDS and BACKUP_KINDS, in that format version whatever
    the build could write. write(node, ca) fills the stores."""
    settings += f"max_format_version {version}\n"
    assert socket.gethostname() == "fixture", "RocksDB stores the host name; see record_release.py"
    for kind in KINDS:
        # The nodes try each other's stored addresses in the test. No test listens on this one.
        with stopped_nodes(kind, "127.78.82.3", settings, configure) as (nodes, ca):
            start(nodes)
            await_format(nodes, version)
            write(nodes[0], ca)
            for node in nodes:
                node.kill9()
            stores = {f"{index}/": node.data for index, node in enumerate(nodes)}
            pack({"ca/": ca.home, **stores}, f"{stem}_{kind}.tar.xz")

            # A backup flushes the write-ahead log, so it is taken after the stores are archived.
            start(nodes)
            backup = nodes[0].directory / "backup"
            naru(nodes[0], BACKUP_COMMANDS[kind], "backup", backup)
            pack({"ca/": ca.home, "backup/": backup}, f"{stem}_{kind}_backup.tar.xz")


def start_from_backup(nodes, kind, backup):
    """A restored cluster holds its unfinished commands. This releases them at the time of the
    backup, because they have expired by today."""
    options = [] if kind == "cluster" else ["--no-hold-commands"]
    naru(nodes[0], BACKUP_COMMANDS[kind], "restore", backup, "--data", nodes[0].data, *options)
    if kind != "cluster":
        start_all(nodes)
        acknowledge_restore(nodes[0])
        return
    (manifest,) = backup.glob("*.json")
    taken_at = max(part["taken_at"] for part in json.loads(manifest.read_text())["parts"])
    clocks = [SteppedClock(node) for node in nodes]
    for clock in clocks:
        clock.set(round(taken_at / 1000 - time.time()) + 1)
    start_all(nodes)
    await_problem(nodes[0], "held")
    await_settled(nodes[:1], health="red")
    # `naru held --release` would refuse, because its own clock shows today.
    assert nodes[0].api("POST", "/v1/held-commands/release")[0] == 200
    acknowledge_restore(nodes[0])
    for clock in clocks:
        clock.set(0)
    await_settled(nodes)


@contextlib.contextmanager
def opened_archive(stem, kind, servers, settings="", configure=lambda _nodes: None):
    """Runs the current build on an archive. Yields a node at the newest format, and the CA."""
    layout = kind.removesuffix("_backup")
    with stopped_nodes(layout, "127.0.0.1", settings, configure) as (nodes, ca):
        servers.extend(nodes)
        extract(f"{stem}_{kind}.tar.xz", ca.directory)
        # The same CA with current dates. A node with an expired one is not healthy.
        stored = (ca.home / "ca.crt").rename(ca.home / "stored.crt")
        openssl("x509", "-in", stored, "-signkey", ca.home / "ca.key", "-days", 3650,
                "-out", ca.home / "ca.crt")
        if kind in BACKUP_KINDS:
            start_from_backup(nodes, layout, ca.directory / "backup")
        else:
            for index, node in enumerate(nodes):
                (ca.directory / str(index)).replace(node.data)
                naru(node, "store", "check", "--data", node.data)
            start(nodes)
        yield await_format(nodes)[-1], ca
