"""profile pi: one line for a Raspberry Pi."""
import pathlib
import re
import subprocess
import time

import pytest

import bounds
from narud_server import let_pass, naru_binary, narud_binary
from raw_mqtt import V5, keep

pytestmark = pytest.mark.unsanitized


def bench(broker, scenario, *arguments):
    return subprocess.run([naru_binary(), "bench", scenario, "-p", str(broker.port), *arguments],
                          stdin=subprocess.DEVNULL, text=True, check=False, timeout=120,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.mark.measures
def test_a_thousand_clients_fit_into_64_mib(start_broker):
    """At no moment more, with a kept session that every message is written for."""
    broker = start_broker("profile pi\n")
    assert "notice: profile pi sets commit_interval 100ms" in broker.log()
    done = bench(broker, "fan-in", "--publishers", "1000", "--lasting", "-q", "1", "-n", "20000",
                 "--window", "4")
    assert done.returncode == 0, done.stdout
    bounds.below(broker.memory_kib("VmHWM"), 64 * 1024, "peak KiB")


@pytest.mark.measures
def test_full_memory_stays_below_64_mib(start_broker, join):
    """What memory_limit does not count has its room beside it."""
    broker = start_broker("profile pi\n")
    publisher = join(broker)
    kept = 0
    while publisher.publish(f"fill/{kept}", bytes(200_000), 1, retain=True).code != 0x97:
        kept += 1
        assert kept < 500, "no limit"
    assert kept > 100
    bounds.below(broker.memory_kib("VmHWM"), 64 * 1024, "peak KiB")


@pytest.mark.measures
def test_an_idle_pi_seldom_wakes(start_broker, join):
    broker = start_broker("profile pi\nshards 4")
    join(broker).subscribe("lamp", 1)

    def sleeps():
        files = pathlib.Path(f"/proc/{broker.process.pid}/task").glob("*/status")
        return sum(int(re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", file.read_text())[1])
                   for file in files)

    let_pass(2)
    before, began = sleeps(), time.monotonic()
    let_pass(bounds.deadline(20, otherwise=1))
    bounds.at_most((sleeps() - before) / (time.monotonic() - began), 15, "wake-ups a second")


def test_one_that_does_not_read_keeps_nobody_out(start_broker, join):
    broker = start_broker("profile pi\n")
    deaf = join(broker, V5, **keep(V5))
    deaf.subscribe("flood", 1)
    publisher = join(broker)
    for _ in range(300):
        assert publisher.publish("flood", bytes(200_000), 1).code == 0
    join(broker).subscribe("else", 1)


def test_a_good_reload_logs_no_problem(start_broker):
    broker = start_broker("profile pi\n")
    assert broker.api("POST", "/v1/config/reload")[0] == 200
    assert "reloaded" in broker.log() and "reload_problem" not in broker.log()


def test_a_change_of_the_profile_takes_a_restart(start_broker):
    broker = start_broker("profile pi\nwrite_buffer 4M\n")
    text = broker.config_file.read_text()
    broker.config_file.write_text(text.replace("profile pi", "profile server"))
    status, answer = broker.api("POST", "/v1/config/reload")
    assert status == 200, answer
    changed = [each.split()[0] for each in answer["problems"]
               if "restart narud to apply it" in each]
    assert changed == ["profile", "commit_interval", "memory_limit"], answer


def test_a_profile_that_there_is_not_is_refused_with_its_line(tmp_path):
    file = tmp_path / "naru.conf"
    file.write_text("listener auto 127.0.0.1\nprofile zero\n")
    done = subprocess.run([narud_binary(), "--check", "-c", file], text=True, check=False,
                          timeout=30, stderr=subprocess.PIPE)
    assert done.returncode == 2
    assert f"{file}:2: error: profile cannot be 'zero'; expected one of server, pi" in done.stderr
