"""The archive's install.sh installs, upgrades and removes Naru on a copy of this machine."""

import pathlib
import subprocess

import pytest

from narud_server import ROOT

STEPS = pathlib.Path(__file__).with_name("install_life.sh")

# Arguments: a directory for the changes, the root to copy, the script, and files for /work.
IN_OVERLAY = """
work=$1 lower=$2 script=$3; shift 3
mount -t tmpfs none "$work"; mkdir "$work/upper" "$work/work" "$work/root"
mount -t overlay none -o "lowerdir=$lower,upperdir=$work/upper,workdir=$work/work" "$work/root"
mount -t proc none "$work/root/proc"; mount --rbind /dev "$work/root/dev"
ip link set lo up
mkdir "$work/root/naru-test"; cp "$script" "$@" "$work/root/naru-test/"
exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
  "$(command -v chroot)" "$work/root" bash "/naru-test/${script##*/}"
"""


@pytest.mark.parametrize("system", [
    pytest.param("this", marks=pytest.mark.native),
    pytest.param("debian11", marks=pytest.mark.long)])
def test_it_installs_upgrades_and_removes(system, archive, tmp_path, request):
    lower = "/" if system == "this" else request.getfixturevalue("debian11")
    done = subprocess.run(
        ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-ec", IN_OVERLAY,
         "sh", tmp_path, lower, STEPS, archive, ROOT / "deploy/deb/preinst"],
        text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0 and done.stdout.endswith("all steps passed\n"), done.stdout[-6000:]
