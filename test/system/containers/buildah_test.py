"""The Dockerfile and the first commands of containers.md, with Buildah in the place of Docker.

NARU_IMAGE_PROGRAMS names a directory with narud and naru, which then replace the compile step.
The base is then this machine's Debian release, whose libraries those programs need.
"""
import argparse
import contextlib
import json
import os
import platform
import re
import shlex
import shutil
import subprocess

import pytest

from containers import DOCKERFILE, guide_blocks, tool
from narud_server import ROOT, wait_until

BUILD_SECONDS = 7200
PROGRAMS = os.environ.get("NARU_IMAGE_PROGRAMS")

pytestmark = [pytest.mark.long, pytest.mark.timeout(BUILD_SECONDS + 1800)]


def debian_archive(release):
    """Returns a tar file of a minimal Debian, which is kept for the next run."""
    archive = ROOT / "build" / f"debian-{release}.tar"
    if not archive.exists():
        partial = archive.with_suffix(".partial.tar")
        tool("mmdebstrap", "--quiet", "--variant=apt", "--include=ca-certificates", release,
             partial, timeout=1200)
        partial.rename(archive)
    return archive


@pytest.fixture
def buildah(tmp_path):
    """The command, with a storage of its own that holds the Dockerfile's base image."""
    storage = tmp_path / "storage"
    command = ["env", "BUILDAH_ISOLATION=chroot", "buildah", "--storage-driver=vfs",
               f"--root={storage}/images", f"--runroot={storage}/run"]
    base = re.search(r"^FROM (debian:13\S*)", DOCKERFILE, re.MULTILINE)[1]
    release = platform.freedesktop_os_release()["VERSION_CODENAME"] if PROGRAMS else "trixie"
    tool(*command, "from", "--name", "base", "scratch")
    tool(*command, "add", "base", debian_archive(release), "/")
    tool(*command, "config", "--env", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "base")
    tool(*command, "commit", "--rm", "base", f"docker.io/library/{base}")
    yield command
    shutil.rmtree(storage)


def docker_build(line, buildah):
    options = ["--pull-never", "--format=docker"]
    if PROGRAMS:
        options += ["--volume=/usr/bin/true:/usr/local/bin/cmake:ro",
                    f"--volume={os.path.realpath(PROGRAMS)}:/naru/build/release/bin:ro"]
    tool(*buildah, "build", *options, *shlex.split(line.removeprefix("docker build ")), cwd=ROOT,
         timeout=BUILD_SECONDS)


@contextlib.contextmanager
def docker_run(line, buildah):
    """Compares the line's ports and volume with the image's, and starts a healthy container."""
    parser = argparse.ArgumentParser()
    parser.add_argument("-d", action="store_true", required=True)
    parser.add_argument("-p", action="append", dest="ports")
    parser.add_argument("-v", dest="volume")
    parser.add_argument("--name")
    parser.add_argument("image")
    run = parser.parse_args(shlex.split(line.removeprefix("docker run ")))
    tool(*buildah, "from", "--pull-never", "--format=docker", "--name", run.name, run.image)
    config = json.loads(tool(*buildah, "inspect", run.name).stdout)["Docker"]["config"]
    assert all(f"{each.split(':')[-1]}/tcp" in config["ExposedPorts"] for each in run.ports)
    assert list(config["Volumes"]) == [run.volume.split(":")[1]]
    inside = [*buildah, "run", run.name, "--"]
    health_check = [*inside, *config["Healthcheck"]["Test"][1:]]
    assert tool(*health_check, check=False).returncode != 0
    with subprocess.Popen(["unshare", "--pid", "--kill-child", "--mount-proc", *inside,
                           *config["Cmd"]], stdin=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: tool(*health_check, check=False).returncode == 0, 60, "health")
            yield inside
        finally:
            process.kill()


def test_the_guide_builds_and_starts_a_broker(buildah, network):
    build, run, *others = guide_blocks("containers.md", "sh")[0].splitlines()
    docker_build(build, buildah)
    isolated = ["nsenter", f"--net=/run/netns/{network.machines[0]}", *buildah]
    with docker_run(run, isolated) as inside:
        for line in others:
            script, count = re.subn(r"docker exec (?:-i )?(\S+)",
                                    rf"{shlex.join(isolated)} run \1 --", line)
            assert count == 1, line
            token = tool("sh", "-ec", script).stdout.strip()
        user = tool(*inside, "sh", "-c", 'while read -r l; do echo "$l"; done < /proc/self/status')
        assert "Uid:\t10001" in user.stdout

        client, address = ["ip", "netns", "exec", network.machines[1]], network.address(1)
        tool(*client, "mosquitto_pub", "-h", address, "-u", "car1", "-P", "secret", "-q", "1",
             "-t", "vehicles/car1/telemetry", "-m", '{"speed": 48}')
        state = tool(*client, "curl", "--noproxy", "*", "-fsS", "--oauth2-bearer", token,
                     f"http://{address}:8080/v1/devices/car1/state").stdout
        assert json.loads(state)["reported"] == {"speed": 48}
