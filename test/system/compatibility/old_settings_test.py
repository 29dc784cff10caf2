"""What the options `behaviour` and `max_format_version` do to the store of a single node."""

import contextlib
import re
import subprocess

import pytest
from cluster_actions import LATEST_FORMAT, naru
from narud_server import START_SECONDS, Server, narud_binary
from release_files import FORMATS_DIRECTORY, extract, unpack
from store_fixture import SECTIONS, SETTINGS
from surface_scenario import mosquitto_database

RELEASE_OF_FORMAT = {1: "2e6de90", 2: "2269cbe4", 3: "2790be1f", 4: "a3f06db6", 5: "dba7724e"}


@pytest.fixture
def node_with(servers):
    """node_with(version, line) returns a stopped node. Its store has that format, or is new."""
    with contextlib.ExitStack() as stack:
        def make(version, line=""):
            node = stack.enter_context(contextlib.closing(Server(f"{SETTINGS}{line}", SECTIONS)))
            servers.append(node)
            if version:
                unpack(RELEASE_OF_FORMAT[version], "data", node.data)
            return node
        yield make


def formats_of(node):
    return node.status()["format_version"], node.get("/v1/store")["format"]


def ignored_behaviours(node):
    return re.findall(r' warning behaviour_ignored .*?\bbehaviour="?([\d.]+)', node.log())


@pytest.mark.parametrize(("version", "line", "ignored"), [
    (None, "", []), (None, "behaviour 0.3", ["0.3"]), (None, "behaviour 0.4", ["0.4"]),
    (1, "", ["0.3"]), (3, "", ["0.3"]), (4, "", ["0.4"]), (4, "behaviour 0.4", ["0.4"]),
    (4, "behaviour 0.5", []), (5, "", [])])
def test_an_earlier_behaviour_is_logged_and_has_no_effect(node_with, version, line, ignored):
    node = node_with(version, line).start()
    assert ignored_behaviours(node) == ignored
    status = node.status()
    letters = len(node.records("dead-letter"))
    warnings = [each.partition(";")[0] for each in status["warnings"]]
    assert status["behaviour"] == "0.5"
    assert warnings == [f"unread dead letters: {letters}"] * (letters != 0)
    code, answer = node.api("DELETE", "/v1/devices/car-1")
    assert code == 400 and "all=true" in answer["error"]


def test_a_stored_behaviour_is_logged_until_the_format_has_risen(node_with, tmp_path):
    node = node_with(None)
    extract(FORMATS_DIRECTORY / "format_5_node.tar.xz", tmp_path)
    (tmp_path / "0").replace(node.data)
    assert ignored_behaviours(node.start()) == ["0.4"]
    assert ignored_behaviours(node.restart()) == ["0.4"]


def test_the_flag_and_the_variable_of_behaviour_are_accepted(node_with, monkeypatch):
    monkeypatch.setenv("NARU_BEHAVIOUR", "0.3")
    assert ignored_behaviours(node_with(None, "behaviour 0.4").start()) == ["0.3"]
    for value, status, text in ("0.4", 0, "behaviour 0.4"), ("0.6", 2, "one of 0.3, 0.4, 0.5"):
        done = subprocess.run([narud_binary(), "--behaviour", value, "--dump"], text=True,
                              capture_output=True, check=False)
        assert done.returncode == status and text in done.stdout + done.stderr


@pytest.mark.parametrize("version", [None, 4, 5])
def test_format_5_is_held_until_the_option_is_removed(node_with, version):
    node = node_with(version, "max_format_version 5").start()
    assert formats_of(node) == (5, 5) and "format_version_not_held" not in node.log()
    node.settings = SETTINGS
    assert formats_of(node.restart()) == (LATEST_FORMAT, LATEST_FORMAT)
    assert "format_version_raised" in node.log()


@pytest.mark.parametrize(("version", "limit"), [(None, 2), (None, 3), (None, 4), (5, 4)])
def test_a_lower_limit_on_a_current_store_only_warns(node_with, version, limit):
    node = node_with(version, f"max_format_version {limit}").start()
    assert formats_of(node) == (5, 5) and "format_version_not_held" in node.log()


@pytest.mark.parametrize("limit", [4, 5])
def test_a_new_store_has_the_newest_format_and_never_falls(node_with, limit):
    node = node_with(None).start()
    assert formats_of(node) == (LATEST_FORMAT, LATEST_FORMAT)
    node.settings += f"max_format_version {limit}"
    assert formats_of(node.restart()) == (LATEST_FORMAT, LATEST_FORMAT)
    assert "format_version_not_held" in node.log()


@pytest.mark.parametrize(("version", "limit"), [(1, 2), (2, 4), (3, 3), (4, 4)])
def test_a_lower_limit_on_an_old_store_stops_narud_and_changes_nothing(node_with, version, limit):
    def read_files():
        return {path: path.read_bytes() for path in node.data.glob("store/*")
                if not path.name.startswith(("LOG", "LOCK"))}

    node = node_with(version, f"max_format_version {limit}")
    before = read_files()
    node.launch().expected_to_run = False
    assert node.process.wait(START_SECONDS) == 1 and "remove max_format_version" in node.log()
    assert before and read_files() == before
    node.settings = SETTINGS
    assert formats_of(node.start()) == (LATEST_FORMAT, LATEST_FORMAT)


@pytest.mark.parametrize(("line", "version"), [("", LATEST_FORMAT), ("max_format_version 5", 5)])
def test_an_imported_store_is_a_current_one(node_with, tmp_path, line, version):
    node = node_with(None, line)
    (tmp_path / "mosquitto.db").write_bytes(mosquitto_database())
    naru(node, "import", tmp_path / "mosquitto.db", "--data", node.data)
    assert formats_of(node.start()) == (version, version)
    assert ignored_behaviours(node) == []
