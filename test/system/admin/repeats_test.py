"""The options that make a repeated naru command safe."""
import pytest

from command_devices import report
from http_api import run_naru


@pytest.mark.parametrize("line", ["cmd send car1 honk --id",
                                  'devices state car1 --desired {"a":1} --if-version'])
def test_an_empty_safeguard_is_refused(own_broker, line):
    done = run_naru(own_broker, *line.split(), "")
    assert done.returncode == 2 and "must not be empty" in done.stderr, done


def test_the_id_of_an_ended_campaign_gets_a_warning(own_broker):
    report(own_broker, "car1", speed=0)
    words = "cmd", "send", "car*", "lock", "--match", "--id", "night"
    assert run_naru(own_broker, *words).stderr == ""
    assert run_naru(own_broker, "campaign", "cancel", "night").returncode == 0
    done = run_naru(own_broker, *words)
    assert done.returncode == 0 and "nothing new is sent" in done.stderr, done
