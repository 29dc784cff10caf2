"""Nothing that a supported release offered to scripts has disappeared. Additions are allowed.

The lists are the .txt files in releases/. Do not edit them to make a test pass: a missing line is
a script, dashboard or configuration file that breaks on upgrade.
"""
import re

import pytest
from release_files import RELEASES, SUPPORTED_RELEASES, read_list
from surface_commands import collect_environment, collect_options
from surface_configuration import check_configuration
from surface_scenario import run_scenario

each_release = pytest.mark.parametrize("release", SUPPORTED_RELEASES)


def find_missing(release, name, current):
    return [f"{release}/{name}.txt: {line}" for line in read_list(release, name)
            if line not in current]


@each_release
def test_commands_and_options_exist(release):
    commands = {re.sub(" -.*", "", line) for line in read_list(release, "command_line")}
    missing = find_missing(release, "command_line", collect_options(commands))
    assert not missing, "\n".join(missing)


@each_release
def test_environment_variables_take_effect(release):
    missing = find_missing(release, "environment", collect_environment())
    assert not missing, "\n".join(missing)


@each_release
def test_configuration_keys_are_accepted(release, tmp_path):
    errors = check_configuration(read_list(release, "configuration"), tmp_path)
    assert not errors, errors


def test_routes_json_fields_metrics_sys_topics_and_exit_codes_exist():
    topics = [topic for release in SUPPORTED_RELEASES for topic in read_list(release, "sys_topics")]
    current = run_scenario(RELEASES, topics)
    missing = [line for name in ("routes", "exit_codes", "metrics", "sys_topics", "json_fields")
               for release in SUPPORTED_RELEASES
               for line in find_missing(release, name, current[name])]
    assert not missing, "\n".join(missing)
