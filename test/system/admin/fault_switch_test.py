"""A released narud cannot turn on the faults that tests plant (storage/base/fault_switch.hpp)."""
import subprocess

from narud_server import build_directory


def can_plant_faults(program):
    symbols = subprocess.run(["nm", "--demangle", build_directory() / program], text=True,
                             capture_output=True, timeout=120, check=True).stdout
    assert "run_narud" in symbols, f"{program} is stripped"
    return "PlantedFault>::FaultSwitch(" in symbols


def test_only_the_test_build_links_the_constructor_that_plants_a_fault():
    assert can_plant_faults("narud_power_loss")
    assert not can_plant_faults("narud")
