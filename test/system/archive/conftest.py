"""Fixtures for the tests of the release archive: the files of a release, and roots to run it in.

NARU_ARCHIVE_ARCH=arm64 tests that archive instead of this machine's, under qemu-user.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from archive_roots import NATIVE, Root
from narud_server import ROOT

ARCHITECTURE = os.environ.get("NARU_ARCHIVE_ARCH", NATIVE)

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


@pytest.fixture
def in_overlay():
    """Returns the words that run IN_OVERLAY, which needs its own mount and network namespaces."""
    return lambda *arguments: ["sh", "-ec", IN_OVERLAY, "sh", *arguments]


@pytest.fixture(scope="session")
def dist(tmp_path_factory):
    directory = tmp_path_factory.mktemp("dist")
    targets = [f"archive-{ARCHITECTURE}", "agent", "chart"]
    subprocess.run([ROOT / "deploy/release.sh", "--output", directory, *targets], check=True)
    return directory


@pytest.fixture(scope="session")
def archive(dist):
    (path,) = dist.glob(f"naru-*-linux-{ARCHITECTURE}.tar.gz")
    return path


@pytest.fixture(scope="session")
def unpacked(archive):
    """Where any user can read it, below a name with the separators of shells and loaders."""
    with tempfile.TemporaryDirectory(prefix="naru a:b'") as directory:
        os.chmod(directory, 0o755)
        subprocess.run(["tar", "-xf", archive, "-C", directory], check=True)
        (tree,) = pathlib.Path(directory).iterdir()
        yield tree


@pytest.fixture(scope="session")
def debian11():
    """An older glibc and OpenSSL than those that the archive was built with."""
    system = ROOT / "build" / f"debian11-{ARCHITECTURE}"
    if not system.exists():
        partial = system.with_suffix(".partial")
        shutil.rmtree(partial, ignore_errors=True)
        subprocess.run(["mmdebstrap", "--quiet", "--variant=essential", "--skip=check/qemu",
                        f"--architectures={ARCHITECTURE}",
                        "--include=passwd,libnss-myhostname,libsasl2-modules,openssl",
                        "bullseye", partial, "deb http://deb.debian.org/debian bullseye main"],
                       check=True)
        partial.rename(system)
    return system


@pytest.fixture(params=["empty", pytest.param("debian11", marks=pytest.mark.long)])
def root(request, unpacked, tmp_path):
    """A root with the archive in /naru."""
    if request.param == "debian11":
        subprocess.run(["cp", "-a", request.getfixturevalue("debian11"), tmp_path / "root"],
                       check=True)
    made = Root(tmp_path / "root")
    shutil.copytree(unpacked, made.path / "naru", symlinks=True)
    yield made
    shutil.rmtree(made.path)
