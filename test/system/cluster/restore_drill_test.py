"""`narud --drill` runs a backup with the production configuration, and reaches no other system."""
import contextlib
import socket
import subprocess

import pytest

from cluster_actions import naru, run_naru
from narud_cluster import cluster_section
from narud_server import DEFAULT_SECTIONS, Server, narud_binary, wait_until
from ports import free_port
from raw_mqtt import V5


class DrillServer(Server):
    def _command(self):
        return [*super()._command(), "--drill"]


def test_a_drill_starts_no_sink_or_bridge_and_contacts_no_node(start_cluster, join, tmp_path):
    with socket.socket() as target, contextlib.closing(DrillServer()) as drill:
        target.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{target.getsockname()[1]}"
        settings = f"api_sink_host {address}"
        nodes = start_cluster(settings, DEFAULT_SECTIONS)
        naru(nodes[0], "sinks", "set", "hook", "--kind", "http", "--from", "telemetry",
             f"url=http://{address}/")
        assert join(nodes[0], V5).publish("vehicles/car/telemetry", b"{}", 1).code == 0
        naru(nodes[0], "cluster", "backup", tmp_path / "backup")
        for node in nodes:
            node.kill9()
        target.listen()
        target.setblocking(False)

        naru(drill, "cluster", "restore", tmp_path / "backup", "--data", drill.data)
        drill.settings = settings
        drill.sections = (
            f"{DEFAULT_SECTIONS}\nsink file archive\nfrom telemetry\ndirectory {tmp_path}/archive\n"
            f"connection centre\naddress {address}\ntopic # out 1\n"
            + cluster_section(drill, free_port(), f"cluster_seeds {address}"))
        for start in drill.start, drill.restart:
            start()
            wait_until(lambda: run_naru(drill, "health").returncode == 0, 60, "readiness")
            naru(drill, "config", "reload")
            assert len(drill.records("telemetry")) == 1
            assert drill.get("/v1/sinks")["sinks"] == [] and not drill.status().get("bridges")
        assert "restore_drill" in drill.log() and not (tmp_path / "archive").exists()
        with pytest.raises(BlockingIOError):
            target.accept()

    member = subprocess.run([narud_binary(), "-c", nodes[0].config_file, "--data", nodes[0].data,
                             "--drill"], capture_output=True, text=True, timeout=60, check=False)
    assert member.returncode == 2 and "would contact the other members" in member.stderr
