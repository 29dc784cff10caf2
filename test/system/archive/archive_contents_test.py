"""The files of a release, and the archive's programs where a user has unpacked them."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from narud_server import ROOT, narud_binary

RELEASE = ROOT / "deploy" / "release.sh"
NOBODY = {"user": 65534, "group": 65534, "extra_groups": []}


def test_the_checksums_cover_each_file(dist):
    checked = subprocess.check_output(["sha256sum", "-c", "SHA256SUMS"], cwd=dist, text=True)
    names = sorted(each.name for each in dist.iterdir() if each.name != "SHA256SUMS")
    assert checked.splitlines() == [f"{name}: OK" for name in names]
    assert [pathlib.Path(each).suffix for each in names] == [".gz", ".tgz", ".deb"]


@pytest.mark.parametrize(("arguments", "message"), [
    (["archive-mips"], "there is no target"), (["--tag", "v0.0.1"], "but the source is v")])
def test_a_wrong_argument_builds_nothing(arguments, message, tmp_path):
    done = subprocess.run([RELEASE, "--output", tmp_path / "dist", *arguments], text=True,
                          capture_output=True, check=False)
    assert done.returncode == 2 and message in done.stderr
    assert not (tmp_path / "dist").exists()


def test_each_bundled_package_has_its_version_and_licence(unpacked):
    bundled = unpacked / "share/doc/naru/bundled"
    _, *rows = [line.split("\t") for line in (bundled / "versions.tsv").read_text().splitlines()]
    assert all(len(row) == 4 and all(row) for row in rows)
    assert {"glibc", "openssl", "rocksdb", "librdkafka", "tzdata", "ca-certificates"} <= {
        row[2] for row in rows}
    for package, *_ in rows:
        text = (bundled / f"{package}.copyright").read_text(errors="replace")
        for name in re.findall(r"/usr/share/common-licenses/(L?GPL-\d|Apache-2\.0)\b", text):
            assert any((bundled / "common-licenses").glob(f"{name}*")), package


def test_libstdcxx_has_the_licence_of_debian_or_of_its_own_compiler(unpacked):
    docs = unpacked / "share/doc/naru"
    (licence,) = [*docs.glob("bundled/libstdc++6.copyright"), *docs.glob("gcc-runtime.copyright")]
    assert "GCC RUNTIME LIBRARY EXCEPTION" in licence.read_text()


def test_the_archive_has_the_guide_as_a_site(unpacked):
    """test/system/guide_site tests the site itself."""
    site = unpacked / "share/doc/naru/site"
    assert (site / "index.html").is_file()
    subprocess.run(["diff", "-r", ROOT / "build/site", site], check=True)


def test_the_demo_runs_without_root_through_a_link(unpacked):
    with tempfile.TemporaryDirectory() as home:
        shutil.chown(home, NOBODY["user"])
        os.symlink(unpacked / "bin/naru", f"{home}/naru")
        done = subprocess.run(["./naru", "demo", "--once"], cwd=home, env={}, text=True,
                              capture_output=True, check=False, **NOBODY)
    assert done.returncode == 0 and "all seen" in done.stdout, done


def test_the_drill_finds_its_simulator(unpacked):
    result = subprocess.check_output(
        [unpacked / "bin/naru", "--json", "drill", "sim", "--nodes", "2", "--minutes", "1"])
    assert json.loads(result)["events"]


def test_a_copied_program_names_the_remedy(unpacked, tmp_path):
    copy = shutil.copy(unpacked / "bin/narud", tmp_path)
    done = subprocess.run([copy, "--version"], text=True, capture_output=True, check=False)
    assert done.returncode == 127 and "use a symbolic link" in done.stderr


@pytest.mark.native
def test_the_broker_has_its_name_and_no_library_of_the_host(unpacked, start_broker):
    broker = start_broker(binary=str(unpacked / "bin/narud"))
    process = pathlib.Path(f"/proc/{broker.process.pid}")
    assert (process / "comm").read_text() == "narud\n"
    libraries = set(re.findall(r" (/.*\.so[.\d]*)$", (process / "maps").read_text(), re.MULTILINE))
    assert len(libraries) > 10
    assert [each for each in libraries if not each.startswith(str(unpacked))] == []


def test_the_archive_and_the_package_open_the_store_of_the_other(unpacked, own_broker, join):
    """The package has the programs of build/release."""
    programs = [str(unpacked / "bin/narud"), narud_binary()] * 2
    for number, program in enumerate(programs):
        join(own_broker).publish("vehicles/car1/telemetry", json.dumps({"n": number}), 1)
        own_broker.binary = program
        own_broker.crash_and_restart() if number < 2 else own_broker.restart()
        stored = [json.loads(each["payload"])["n"] for each in own_broker.records("telemetry")]
        assert stored == list(range(number + 1))
        assert own_broker.get("/v1/devices/car1/state")["reported"] == {"n": number}
