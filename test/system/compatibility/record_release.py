"""Records a release in releases/NAME: its store fixtures and the lists of its public surface.

Run it from the repository's root with narud, naru and naru-drill of that release:

    NARU_BIN=/path/to/release/bin PYTHONPATH=test/system/harness unshare --uts --map-root-user \\
        sh -c 'hostname fixture && python3 test/system/compatibility/record_release.py NAME FORMAT'

RocksDB writes the host name into its table files, hence the neutral one. Build the release on the
oldest supported Debian, because a newer RocksDB reads the files of an older one. Then add
NAME to SUPPORTED_RELEASES in release_files.py.
"""
import argparse
import contextlib
import functools
import pathlib
import tempfile

from command_help import find_commands
from feature_fixture import write_archives
from feature_items import write_features
from fleet_items import webhook, write_fleet
from format_4_fixture import write_format_4
from operation_items import Services, write_operations
from release_files import RELEASES_DIRECTORY
from store_fixture import write_fixtures
from surface_commands import collect_environment, collect_options
from surface_configuration import collect_configuration
from surface_scenario import run_scenario


def drop_redundant_fields(fields):
    """Keeps "PATH any" only for a field whose type is not known."""
    typed = {line.rpartition(" ")[0] for line in fields if not line.endswith(" any")}
    return {line for line in fields if line.removesuffix(" any") not in typed}


def record(release, version):
    target = RELEASES_DIRECTORY / release
    target.mkdir(parents=True)  # A recorded release is never overwritten.
    write_fixtures(target, version)
    write_archives(target / "features", version, write_features)
    with webhook() as hook:
        write_archives(target / "fleet", version, functools.partial(write_fleet, hook=hook),
                       hook.settings)
    write_archives(target / "senders", version, lambda node, _ca: write_format_4(node))
    with contextlib.closing(Services()) as services:
        write_archives(target / "operations", version, write_operations,
                       configure=services.configure)
    # A name that depends on timing is not part of the contract.
    runs = [run_scenario([release]) for _ in range(3)]
    lists = {name: set.intersection(*(run[name] for run in runs)) for name in runs[0]}
    lists["json_fields"] = drop_redundant_fields(lists["json_fields"])
    lists["command_line"] = collect_options(["narud", *find_commands()])
    lists["environment"] = collect_environment()
    with tempfile.TemporaryDirectory() as directory:
        lists["configuration"] = collect_configuration(pathlib.Path(directory))
    for name, lines in lists.items():
        (target / f"{name}.txt").write_text("".join(f"{line}\n" for line in sorted(lines)))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", help="the release's version or commit")
    parser.add_argument("format", type=int, help="the release's highest format version")
    arguments = parser.parse_args()
    record(arguments.name, arguments.format)
