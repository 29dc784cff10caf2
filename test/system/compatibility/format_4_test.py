"""Stores of format version 4 open, with their senders, guards, tokens and times of measurement."""

import pytest
from feature_fixture import KINDS, opened_archive
from format_4_fixture import FORMAT_4_STEM, use_format_4
from pack_fixture import NUMBERS, PACK_STEM
from stored_reports import stored_numbers


@pytest.mark.parametrize("kind", KINDS)
def test_stored_senders_guards_and_times_keep_their_effect(kind, servers, join):
    with opened_archive(FORMAT_4_STEM, kind, servers) as (node, _):
        assert node.status()["format_version"] >= 4
        use_format_4(node, join)


@pytest.mark.parametrize("kind", KINDS)
def test_packed_records_and_states_are_whole(kind, servers):
    with opened_archive(PACK_STEM, kind, servers) as (node, _):
        assert stored_numbers(node) == NUMBERS
        assert node.get("/v1/devices/car0/state")["reported"]["n"] == NUMBERS[-1]
