"""The order and grouping of tests under `pytest -n N --dist loadgroup`.

Tests that share a module-scoped fixture form one group, which one worker runs in file order. A
file's broker, cluster or package is then set up once, and each test finds the same state in every
run. All other tests are handed out one by one. Long work starts first, so that no worker is still
busy long after the others have finished.
"""
import pytest

# The longest single piece of work: cpack and lintian.
FIRST_FILE = "45_package_test.py"
# Files with tests that take many seconds. The mark `slow` would also take them out of the
# sanitizer runs.
LONG_FILES = {
    "19_store_faults_test.py",
    "21_clock_step_test.py",
    "55_memory_limit_test.py",
    "63_discovery_test.py",
    "68_cluster_past_test.py",
    "68_lanes_test.py",
    "68_stream_events_test.py",
}


def _group_of(item):
    """Returns the name of the test's group, or None if it shares no fixture with its module."""
    definitions = item._fixtureinfo.name2fixturedefs.values()
    if not any(overrides[-1].scope == "module" for overrides in definitions):
        return None
    # The tests of one client library are too much for one worker.
    transport = item.callspec.params.get("transport") if hasattr(item, "callspec") else None
    return f"{item.path.stem}-{transport}" if transport else item.path.stem


def _rank(item):
    if item.path.name == FIRST_FILE:
        return 0
    if _group_of(item):
        return 2
    return 1 if item.path.name in LONG_FILES or item.get_closest_marker("slow") else 3


def arrange(items):
    """Marks each test with its group and sorts `items` in place."""
    for item in items:
        if group := _group_of(item):
            item.add_marker(pytest.mark.xdist_group(group))
    items.sort(key=_rank)
