"""test/bench/soak.py: that it works in small, and that it finds what it is to find."""
import json
import subprocess
import sys

import pytest

from narud_server import ROOT, narud_binary

sys.path.insert(0, str(ROOT / "test" / "bench"))
import soak_verdict  # pylint: disable=wrong-import-position

MIB = soak_verdict.MIB


def minutes(count=60, **series):
    """Flat and flawless but for what is said: a function of the minute for a name."""
    usual = {"rss": 100 * MIB, "disk": 200 * MIB, "files": 50, "tables": 20, "threads": 11,
             "sessions": 25, **dict.fromkeys(soak_verdict.FLAWS, 0)}
    return [{name: series[name](minute) if name in series else value
             for name, value in usual.items()} for minute in range(count)]


def failed_rules(result):
    return [name for name, said in result["rules"].items() if not said["flat"]]


def test_what_stays_as_it_is_passes():
    assert soak_verdict.judge(minutes())["passed"]
    assert soak_verdict.judge(minutes(1))["passed"]
    warming = minutes(rss=lambda minute: (100 + min(minute, 10) * 5) * MIB)
    assert soak_verdict.judge(warming)["passed"]
    saw = minutes(disk=lambda minute: (150 + minute * 37 % 100) * MIB,
                  tables=lambda minute: 15 + minute * 5 % 14)
    assert soak_verdict.judge(saw)["passed"]
    odd = minutes(rss=lambda minute: (300 if minute % 20 == 19 else 100) * MIB)
    assert soak_verdict.judge(odd)["passed"]


@pytest.mark.parametrize("name, grow", [
    ("rss", lambda minute: (100 + minute * 0.2) * MIB),
    ("disk", lambda minute: (200 + minute * 1.5) * MIB),
    ("files", lambda minute: 50 + minute // 3),
    ("threads", lambda minute: 11 + minute // 20),
    ("sessions", lambda minute: 25 + minute),
])
def test_what_grows_is_found(name, grow):
    result = soak_verdict.judge(minutes(**{name: grow}))
    assert failed_rules(result) == [name]
    assert not result["passed"]


@pytest.mark.parametrize("flaw", soak_verdict.FLAWS)
def test_one_flaw_is_enough(flaw):
    result = soak_verdict.judge(minutes(**{flaw: lambda minute: int(minute == 30)}))
    assert result["flaws"][flaw] == 1 and not result["passed"]


def soak(tmp_path, *arguments):
    told = tmp_path / "soak.json"
    done = subprocess.run([ROOT / "test" / "bench" / "soak.py", "--minute-seconds", "4", "--json",
                           told, *arguments], stdin=subprocess.DEVNULL, text=True, check=False,
                          timeout=170, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode in (0, 1), done.stdout
    return done, json.loads(told.read_text())


@pytest.mark.flood
@pytest.mark.slow
def test_a_small_soak(tmp_path):
    done, told = soak(tmp_path, "--minutes", "2", "--rate", "400")
    assert told["flaws"] == dict.fromkeys(soak_verdict.FLAWS, 0), done.stdout
    assert told["passed"] == (done.returncode == 0)
    assert len(told["minutes"]) == 2
    for name in "messages", "records", "commands":
        assert told[name] > 0, name
    assert all(minute["rss"] > MIB and minute["disk"] > 0 for minute in told["minutes"])
    assert "lost" in done.stdout.splitlines()[-1]


@pytest.mark.flood
@pytest.mark.slow
def test_a_soak_in_which_something_is_lost_fails(tmp_path):
    wrapper = tmp_path / "narud"
    wrapper.write_text("#!/bin/sh\nfor last; do :; done\n"
                       "sed -i '1i max_queued_messages 5' \"$last\"\n"
                       f"exec {narud_binary()} \"$@\"\n")
    wrapper.chmod(0o755)
    done, told = soak(tmp_path, "--minutes", "1", "--rate", "400", "--narud", wrapper)
    assert done.returncode == 1, done.stdout
    assert told["flaws"]["lost"] > 0
