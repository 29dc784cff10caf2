"""naru drill: a simulated cluster lives through faults, the same ones each time."""
import json
import shutil
import subprocess

import pytest

from narud_server import naru_binary


def drill(*arguments, binary=None, code=0):
    done = subprocess.run([binary or naru_binary(), "--json", "drill", "sim", *map(str, arguments)],
                          text=True, timeout=120, check=False, capture_output=True)
    assert done.returncode == code, done
    return json.loads(done.stdout) if done.stdout else done.stderr


def test_the_same_seed_gives_the_same_events():
    first = drill("--seed", 7, "--nodes", 5, "--minutes", 1, "--twice")
    assert first["result"] == "passed" and first["messages_acknowledged"] > 0
    assert drill("--seed", 7, "--nodes", 5, "--minutes", 1) == first
    assert drill("--seed", 8, "--nodes", 5, "--minutes", 1)["events"] != first["events"]


def test_a_replicated_drill_changes_leaders_and_loses_nothing():
    result = drill("--replicated", "--seed", 7, "--nodes", 3, "--minutes", 1)
    assert result["result"] == "passed" and result["messages_acknowledged"] > 0
    assert result["leader_changes"] > 0 and result["links_lost"] > 0


@pytest.mark.long
def test_without_a_seed_it_says_which_it_took():
    told = drill("--nodes", 3, "--minutes", 1)
    assert drill("--nodes", 3, "--minutes", 1, "--seed", told["seed"])["events"] == told["events"]


def test_a_machine_without_the_simulator_is_told_where_it_comes_from(tmp_path):
    alone = shutil.copy(naru_binary(), tmp_path / "naru")
    assert "install the naru package" in drill("--minutes", 1, binary=alone, code=1)


def test_what_cannot_be_drilled_is_refused():
    assert "--nodes" in drill("--nodes", 1, code=2)
    assert "--nodes 3" in drill("--replicated", "--nodes", 2, code=2)
    assert "--minutes" in drill("--minutes", 0, code=2)
