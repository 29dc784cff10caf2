"""Stores of format version 3 open, and their guards decide as before."""

import pytest
from feature_fixture import KINDS, opened_archive
from format_3_fixture import STEM, use_guards


@pytest.mark.parametrize("kind", KINDS)
def test_a_stored_guard_waits_and_a_stored_state_stays_unfit(kind, servers, join):
    with opened_archive(STEM, kind, servers) as (node, _):
        assert node.status()["format_version"] >= 3
        use_guards(node, join)
