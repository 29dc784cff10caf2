"""Stores of format version 5 that were written under `behaviour 0.4` open."""

import json

import pytest
from feature_fixture import KINDS, opened_archive
from release_files import FORMATS_DIRECTORY


@pytest.mark.parametrize("kind", KINDS)
def test_the_stored_behaviour_has_no_effect(kind, servers):
    with opened_archive(FORMATS_DIRECTORY / "format_5", kind, servers) as (node, _):
        assert node.status()["behaviour"] == "0.5"
        status, answer = node.api("DELETE", "/v1/devices/car")
        assert status == 400 and "all=true" in answer["error"]


def test_a_stored_null_distance_is_listed_as_0(servers):
    with opened_archive(FORMATS_DIRECTORY / "format_5_null_distance", "node", servers) as (node, _):
        [stored] = [json.loads(each["payload"]) for each in node.records("trips")]
        [listed] = node.get("/v1/devices/car/trips?from=0")["trips"]
        assert (stored["distance_m"], listed["distance_m"]) == (None, 0)
