"""The Helm chart and the commands of kubernetes.md, against a real control plane."""
import contextlib
import json
from collections import Counter

import pytest

from containers import guide_blocks
from control_plane import ControlPlane, Kubelet
from narud_server import ROOT, wait_until

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]


@pytest.fixture
def plane(network, tmp_path):
    (tmp_path / "deploy").symlink_to(ROOT / "deploy")
    with contextlib.closing(ControlPlane(network.switch, tmp_path)) as made:
        made.start()
        yield made


def run_guide_line(line, plane, kubelet):
    if line.startswith("kubectl port-forward"):
        service, port = line.split()[2:]
        [target] = [each["targetPort"] for each in plane.get(service)["spec"]["ports"]
                    if each["port"] == int(port)]
        assert "<title>Naru</title>" in kubelet.release.get(0, target, "/").stdout
    elif "kubectl exec" in line:
        plane.run(kubelet.exec_function() + line)
    else:
        process = plane.spawn("command.log", line)

        def has_ended():
            kubelet.sync()
            return process.poll() is not None

        wait_until(has_ended, 300, line)
        assert process.returncode == 0, (plane.directory / "command.log").read_text()


def test_the_guide_installs_a_cluster_that_serves_through_an_update(plane, image, network, started):
    def publish(stopped):
        next(iter(kubelet.running.values())).run(
            "naru", "pub", "-u", "car1", "-P", "secret", "-q", "1", "-t", "vehicles/car1/telemetry",
            "-m", stopped)

    kubelet = Kubelet(plane, image, network, started, on_stopped=publish)
    (plane.directory / "sinks.conf").write_text("stream private\n")
    for line in "".join(guide_blocks("kubernetes.md", "sh")).splitlines():
        run_guide_line(line, plane, kubelet)

    pod = kubelet.running["naru-0"]
    records = pod.run("naru", "stream", "tail", "telemetry", "--from", "earliest").stdout
    assert [line.split("\t")[-1] for line in records.splitlines()] == ["naru-2", "naru-1", "naru-0"]
    assert "private" in pod.run("naru", "config", "dump").stdout


def test_values_reach_the_pods_and_an_upgrade_keeps_the_key(plane):
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {
        "nodeSelectorTerms": [{"matchExpressions": [{"key": "ssd", "operator": "Exists"}]}]}}}
    [values] = guide_blocks("kubernetes.md", "yaml")
    plane.run("helm install naru deploy/helm/naru -f -",
              input=f"{values}affinity: {json.dumps(affinity)}\n")
    wait_until(lambda: len(plane.get("pods")["items"]) == 3, 60, "three admitted pods")
    pod = plane.get("pod/naru-0")["spec"]
    account = plane.get(f"serviceaccount/{pod['serviceAccountName']}")
    assert "eks.amazonaws.com/role-arn" in account["metadata"]["annotations"]
    assert pod["affinity"] == affinity
    assert {"name": "AWS_ROLE_SESSION_NAME", "value": "naru"} in pod["containers"][0]["env"]

    key = plane.get("secret/naru-cluster")["data"]
    upgrade = "helm upgrade naru deploy/helm/naru --reuse-values --set "
    plane.run(upgrade + "replicas=4,mqttService.ipFamilyPolicy=PreferDualStack")
    wait_until(lambda: len(plane.get("pods")["items"]) == 4, 60, "the fourth pod")
    assert plane.get("secret/naru-cluster")["data"] == key
    assert plane.get("service/naru")["spec"]["ipFamilyPolicy"] == "PreferDualStack"
    assert "Forbidden" in plane.run(upgrade + "storage.size=30Gi", check=False).stderr


@pytest.mark.parametrize("hosts, values, pods_by_host", [
    (2, "spread.minHosts=3", [1, 1]),
    (2, "replicas=3", [1, 2]),
    (1, "replicas=3", [3]),
    (1, "spread.hosts=ScheduleAnyway,spread.minHosts=3", [3]),
    (3, "replicas=5,spread.minHosts=3", [1, 2, 2])])
@pytest.mark.parametrize("has_tainted_host", [False, True])
def test_a_minimum_of_hosts_keeps_a_majority_apart(plane, hosts, values, pods_by_host,
                                                   has_tainted_host):
    for number in range(hosts):
        plane.add_host(f"worker-{number}")
    if has_tainted_host:
        plane.add_host("control")
        plane.run("kubectl taint node control node-role.kubernetes.io/control-plane:NoSchedule")
    plane.start_scheduler()
    plane.run(f"helm install naru deploy/helm/naru --set {values}")
    replicas = plane.get("statefulset/naru")["spec"]["replicas"]

    def decided_pods():
        pods = [pod for pod in plane.get("pods")["items"] if "conditions" in pod["status"]]
        return len(pods) == replicas and pods

    pods = wait_until(decided_pods, 120, "the scheduler's decisions")
    placed = Counter(pod["spec"]["nodeName"] for pod in pods if "nodeName" in pod["spec"])
    assert sorted(placed.values()) == pods_by_host
