"""Helpers for the section `backup` and the command `naru backup`."""

import json
import os
import secrets
import subprocess

from cluster_actions import naru
from narud_server import naru_binary, wait_until


def new_key(directory, name="backup.key"):
    key = directory / name
    key.write_text(secrets.token_hex(32) + "\n")
    key.chmod(0o600)
    return key


def await_backups(node, count=1):
    """Returns the backups once there are so many, and no other is in flight."""

    def listed():
        status, answer = node.api("GET", "/v1/backups")
        is_done = status == 200 and not answer["is_running"]
        return is_done and len(answer.get("backups", [])) >= count and answer["backups"]

    return wait_until(listed, 60, f"{count} backups")


def back_up_now(node):
    return json.loads(naru(node, "--json", "backup", "now"))


def await_warning(node, text):
    wait_until(lambda: any(text in each for each in node.status()["warnings"]), 30, text)


def run_backup(*words, code=0, **variables):
    """Runs `naru backup` with no other environment than `variables`."""
    done = subprocess.run(
        [naru_binary(), "backup", *map(str, words)],
        env={"PATH": os.environ["PATH"], "HOME": "/nonexistent", **variables},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done
