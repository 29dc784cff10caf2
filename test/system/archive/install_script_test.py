"""The archive's install.sh installs, upgrades and removes Naru on a copy of this machine."""

import pathlib
import subprocess

import pytest

from narud_server import ROOT

STEPS = pathlib.Path(__file__).with_name("install_life.sh")


@pytest.mark.parametrize("system", [
    pytest.param("this", marks=pytest.mark.native),
    pytest.param("debian11", marks=pytest.mark.long)])
def test_it_installs_upgrades_and_removes(system, archive, in_overlay, tmp_path, request):
    lower = "/" if system == "this" else request.getfixturevalue("debian11")
    done = subprocess.run(
        ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
         *in_overlay(tmp_path, lower, STEPS, archive, ROOT / "deploy/deb/preinst")],
        text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0 and done.stdout.endswith("all steps passed\n"), done.stdout[-6000:]
