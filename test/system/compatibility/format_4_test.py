"""Stores of format version 4 open, with their senders, guards, tokens and times of measurement."""

import pytest
from feature_fixture import KINDS, opened_archive
from format_4_fixture import use_format_4
from release_files import FORMATS_DIRECTORY
from stored_reports import stored_numbers

NUMBERS = list(range(4200))  # The reports in the packs: enough for a mark.


@pytest.mark.parametrize("kind", [*KINDS, "cluster_backup"])
def test_stored_senders_guards_and_times_keep_their_effect(kind, servers, join):
    with opened_archive(FORMATS_DIRECTORY / "format_4", kind, servers) as (node, _):
        use_format_4(node, join, kind == "cluster_backup")


@pytest.mark.parametrize("kind", KINDS)
def test_packed_records_and_states_are_whole(kind, servers):
    with opened_archive(FORMATS_DIRECTORY / "format_4_packs", kind, servers) as (node, _):
        assert stored_numbers(node) == NUMBERS
        assert node.get("/v1/devices/car0/state")["reported"]["n"] == NUMBERS[-1]
