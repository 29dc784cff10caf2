"""The device data, credentials and definitions of each release that had them open and work."""

import pytest
from feature_fixture import KINDS, opened_archive
from feature_items import check_answers, use_credentials_and_definitions, use_devices
from fleet_items import use_fleet, webhook
from release_files import RELEASES, RELEASES_DIRECTORY


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("release", [name for name in RELEASES if name != "2e6de90"])
def test_stored_features_work(release, kind, servers, join):
    with opened_archive(RELEASES_DIRECTORY / release / "features", kind, servers) as (node, ca):
        check_answers(node, ca)
        use_credentials_and_definitions(node, ca)
        use_devices(node, join)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("release", [name for name in RELEASES
                                     if name not in ("2e6de90", "2269cbe4")])
def test_stored_alerts_erasures_and_sinks_work(release, kind, servers, join):
    stem = RELEASES_DIRECTORY / release / "fleet"
    with webhook() as hook, opened_archive(stem, kind, servers, hook.settings) as (node, ca):
        use_fleet(node, ca, hook, join)
