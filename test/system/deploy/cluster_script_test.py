"""deploy/cluster.sh tells a node that starts slowly from one that has failed."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

from narud_server import ROOT

# The script always runs the release build, and two runs at once would choose the same ports.
pytestmark = [pytest.mark.unsanitized, pytest.mark.xdist_group("cluster_script")]


@pytest.fixture
def start_with_nohup():
    """Runs the script with shell code in place of nohup, which starts each node."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="naru-script-"))  # Socket paths must be short.

    def start(code):
        (folder / "nohup").write_text(f"#!/bin/sh\n{code}\n")
        (folder / "nohup").chmod(0o755)
        return subprocess.run([ROOT / "deploy" / "cluster.sh", folder / "data"], check=False,
                              env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"},
                              capture_output=True, text=True, timeout=170)

    yield start
    for pid_file in folder.glob("data/*/narud.pid"):
        pid = int(pid_file.read_text())
        with contextlib.suppress(OSError):
            if str(folder) in pathlib.Path(f"/proc/{pid}/cmdline").read_text():
                os.kill(pid, signal.SIGKILL)
    shutil.rmtree(folder, ignore_errors=True)


def test_it_waits_for_a_process_that_is_not_narud_yet(start_with_nohup):
    done = start_with_nohup('sleep 1; exec "$@"')
    assert done.returncode == 0, done
    assert "The cluster runs" in done.stdout


def test_it_shows_the_log_of_a_node_that_exits(start_with_nohup):
    done = start_with_nohup("echo no space left; exit 1")
    assert done.returncode == 1
    assert "node 1 did not start" in done.stderr
    assert "no space left" in done.stdout
