"""However a run of test/run.sh ends, its brokers end with it, and no other broker does."""

import contextlib
import ctypes
import os
import select
import shutil
import signal
import subprocess

import pytest

from narud_server import ROOT, narud_binary, wait_until

# As in the harness, the broker has a session of its own. The stage fails once `fail` exists.
STAGE = """
stage_system() {
  setsid "$NARUD" --data data --api-socket api.sock --listen auto --port-file ports &
  echo $! > pid.new && mv pid.new pid
  until [ -e fail ]; do sleep 0.1; done
  return 1
}
"""
# The numbers of two system calls. A Python that was built for old kernels has no function for them.
PIDFD_SEND_SIGNAL, PIDFD_OPEN = 424, 434


def system_call(*arguments):
    result = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, arguments))
    assert result >= 0, os.strerror(ctypes.get_errno())
    return result


def has_ended(pidfd):
    return bool(select.select([pidfd], [], [], 0)[0])


@pytest.fixture
def run(tmp_path):
    """Returns the process of a copy of test/run.sh, and a pidfd of its stage's broker."""
    shutil.copytree(ROOT / "test/runner", tmp_path / "test/runner")
    shutil.copy(ROOT / "test/run.sh", tmp_path / "test")
    (tmp_path / "deploy").symlink_to(ROOT / "deploy")
    (tmp_path / "build").mkdir()
    (tmp_path / "build/venv").symlink_to(ROOT / "build/venv")
    with (tmp_path / "test/runner/stages.sh").open("a") as stages:
        stages.write(STAGE)
    # A background job inherits an ignored SIGINT, which a shell could not trap.
    command = ["env", "--default-signal", f"NARUD={narud_binary()}", tmp_path / "test/run.sh"]
    with contextlib.ExitStack() as cleanup:
        script = cleanup.enter_context(
            subprocess.Popen([*command, "--only", "system", "--no-install"], start_new_session=True)
        )
        cleanup.callback((tmp_path / "fail").touch)
        for name in "pid", "ports":
            wait_until((tmp_path / name).exists, 60, f"the broker's {name}")
        pidfd = system_call(PIDFD_OPEN, int((tmp_path / "pid").read_text()), 0)
        cleanup.callback(os.close, pidfd)
        yield script, pidfd
        if not has_ended(pidfd):
            system_call(PIDFD_SEND_SIGNAL, pidfd, signal.SIGKILL, 0, 0)


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGHUP"])
def test_an_interrupted_run_stops_its_brokers_before_it_exits(run, broker, name):
    script, pidfd = run
    os.killpg(script.pid, signal.Signals[name])
    assert script.wait(60) == 130
    assert has_ended(pidfd)
    assert broker.running()


def test_a_killed_run_stops_even_a_frozen_broker(run):
    script, pidfd = run
    system_call(PIDFD_SEND_SIGNAL, pidfd, signal.SIGSTOP, 0, 0)
    os.killpg(script.pid, signal.SIGKILL)
    wait_until(lambda: has_ended(pidfd), 60, "the broker's end")


def test_a_failed_stage_leaves_no_broker(run, tmp_path):
    script, pidfd = run
    (tmp_path / "fail").touch()
    assert script.wait(60) == 1
    assert has_ended(pidfd)
