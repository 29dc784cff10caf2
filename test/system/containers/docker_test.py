"""The Dockerfile and the compose file, without a container engine."""
import json
import os
import pathlib
import shutil

from containers import Container, instruction, tool, volume
from narud_server import ROOT, wait_until

FOLDER = ROOT / "deploy" / "container"
COMMAND = json.loads(instruction("CMD"))
HEALTH_CHECK = json.loads(instruction("HEALTHCHECK").partition("CMD")[2])


def writable(directory):
    return {path: volume(directory / path.replace("/", "-"))
            for path in (instruction("VOLUME"), "/run/naru")}


def test_the_image_serves_its_users_without_root(image, network, started, tmp_path):
    size = sum(path.lstat().st_size for path in image.rglob("*"))
    assert size < 100 << 20 and (image / "var/lib/dpkg/status.d/libc6").exists()
    node = Container(image, tmp_path / "node", network.machines[0], writable(tmp_path))
    started.append(node)
    node.start(COMMAND)
    wait_until(lambda: node.succeeds(*HEALTH_CHECK), 60, "health")
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    assert "Name:\tnarud" in status and "Uid:\t10001\t10001" in status
    publish = ["naru", "pub", "-q", "1", "-t", "vehicles/car1/telemetry", "-m", '{"speed": 48}']
    assert not node.succeeds(*publish), "nobody can connect without a password"
    node.run("naru", "user", "set", "car1", given="secret\n")
    node.run(*publish, "-u", "car1", "-P", "secret")
    node.run("naru", "user", "set", "car2", given="secret\n")
    node.run(*publish[:-1], '{"speed": 0}', "-u", "car2", "-P", "secret", check=False)  # Denied.
    page = tool("ip", "netns", "exec", network.machines[1], "curl", "--noproxy", "*", "-sS",
                f"http://{network.address(1)}:8080/").stdout
    assert "<title>Naru</title>" in page

    node.stop()
    node.start(COMMAND)
    wait_until(lambda: node.succeeds(*HEALTH_CHECK), 60, "health after a restart")
    assert json.loads(node.run("naru", "--json", "devices", "state", "car1").stdout)[
        "reported"] == {"speed": 48}


def test_the_compose_files_nodes_form_a_cluster_from_the_image(image, network, started, tmp_path):
    folder = shutil.copytree(FOLDER, tmp_path / "container",
                             ignore=shutil.ignore_patterns("secrets"))
    shutil.copytree(ROOT / "deploy" / "monitoring", tmp_path / "monitoring")
    volume(folder / "secrets", {"cluster.key": os.urandom(32).hex(), "prometheus.token": "none"})
    project = json.loads(tool("docker-compose", "config", "--format", "json", cwd=folder).stdout)
    for kind in "configs", "secrets":
        assert all(pathlib.Path(each["file"]).is_file() for each in project[kind].values())
    services = {name: each for name, each in project["services"].items() if each["image"] == "naru"}
    hosts = tmp_path / "hosts"
    hosts.write_text("".join(f"{network.address(number)} {name}\n"
                             for number, name in enumerate([*services, "kafka"], 1)))
    for machine, (name, service) in zip(network.machines, services.items(), strict=False):
        files = {each["target"]: pathlib.Path(project[kind][each["source"]]["file"])
                 for kind in ("configs", "secrets") for each in service[kind]}
        mounts = {**writable(tmp_path / name), **files, "/etc/hosts": hosts}
        started.append(Container(image, tmp_path / name, machine, mounts))
        started[-1].start(COMMAND)
    wait_until(lambda: all(node.succeeds(*HEALTH_CHECK) for node in started), 90, "health")
    members = json.loads(started[0].run("naru", "--json", "nodes").stdout)
    assert len(members["nodes"]) == 3 and "replication" in members
    assert "naru1" in [each.get("name") for each in members["nodes"]]
    assert "telemetry" in started[0].run("naru", "sinks").stdout

    scraping = (folder / "prometheus.yml").read_text()
    assert all(f'"{name}:8080"' in scraping for name in services)
    shutil.copy(tmp_path / "monitoring" / "alerts.yml", folder)
    (folder / "prometheus.yml").write_text(scraping.replace("/run/secrets", f"{folder}/secrets"))
    assert "rules found" in tool("promtool", "check", "config", folder / "prometheus.yml").stdout
