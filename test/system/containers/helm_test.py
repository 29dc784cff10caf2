"""The Helm chart: linted, validated, and its pods started in network namespaces."""
import base64
import json
import pathlib
import sys

import pytest
import yaml

from both_brokers import SECRET
from certificates import Authority
from containers import Container, tool, volume
from narud_server import ROOT, wait_until

CHART = ROOT / "deploy" / "helm" / "naru"
EVERYTHING = ("replicas=4,tlsSecret=tls,passwordsSecret=users,extraSecrets={kafka},"
              "storage.className=fast,mqttService.type=LoadBalancer,podAnnotations.a=b")


def render(values, check=True):
    return tool("helm", "template", "fleet", CHART, "--namespace", "iot", "--kube-version", "1.33",
                "--set", values, check=check)


def validate(text, directory):
    (directory / "manifests.yaml").write_text(text)
    program = (f"import sys; sys.path.insert(0, '{ROOT}/build/kubernetes'); "
               "from kubernetes_validate.__main__ import main; sys.exit(main())")
    return tool(sys.executable, "-S", "-c", program, "--strict", directory / "manifests.yaml",
                check=False)


@pytest.mark.parametrize("values", ["clusterKeySecret=own", EVERYTHING])
def test_the_chart_is_valid(values, tmp_path):
    tool("helm", "lint", "--strict", CHART, "--set", values)
    text = render(values).stdout
    done = validate(text, tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    assert validate(text.replace("minReadySeconds", "minReadySecond"), tmp_path).returncode != 0
    manifests = list(yaml.safe_load_all(text))
    [labels] = [each["spec"]["template"]["metadata"]["labels"] for each in manifests
                if each["kind"] == "StatefulSet"]
    selectors = [each["spec"]["selector"] for each in manifests if "spec" in each]
    assert len(selectors) == 5
    assert all(each.get("matchLabels", each).items() <= labels.items() for each in selectors)


@pytest.mark.parametrize("values", ["replicas=2", "replica=3", "spread.zones=Maybe"])
def test_wrong_values_are_rejected(values):
    done = render(values, check=False)
    assert done.returncode != 0 and "schema" in done.stderr


class Release:
    """Does with the rendered manifests what Kubernetes would."""

    def __init__(self, manifests, secrets, network, directory):
        self.network, self.directory = network, directory
        kinds = {each["kind"]: each for each in manifests}
        self.name = kinds["StatefulSet"]["metadata"]["name"]
        self.set = kinds["StatefulSet"]["spec"]
        self.pod = self.set["template"]["spec"]
        [self.container] = self.pod["containers"]
        self.config = kinds["ConfigMap"]["data"]
        self.secrets = {**secrets, kinds["Secret"]["metadata"]["name"]: {
            key: base64.b64decode(text).decode() for key, text in kinds["Secret"]["data"].items()}}
        [peers] = [one for one in manifests if one["metadata"]["name"] == self.set["serviceName"]]
        assert peers["spec"]["clusterIP"] == "None" and peers["spec"]["publishNotReadyAddresses"]
        (directory / "host.conf").write_text("multi on\n")
        self.publish_addresses()

    def publish_addresses(self):
        service = f"{self.set['serviceName']}.iot.svc.cluster.local"
        (self.directory / "hosts").write_text("".join(
            f"{self.network.address(ordinal + 1)} {name}\n"
            for ordinal in range(self.set["replicas"])
            for name in (f"{self.name}-{ordinal}.{service}", service)))

    def _volume(self, name, directory):
        source = next((each for each in self.pod["volumes"] if each["name"] == name), {})
        if "secret" in source:
            secret = source["secret"]
            return volume(directory, self.secrets[secret["secretName"]], secret["defaultMode"])
        return volume(directory, self.config if "configMap" in source else None)

    def start_pod(self, image, ordinal, generation=0):
        fields = {"metadata.name": f"{self.name}-{ordinal}",
                  "status.podIP": self.network.address(ordinal + 1),
                  "metadata.labels['topology.kubernetes.io/zone']": f"zone-{ordinal % 3}"}
        environment = {each["name"]: fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
                       for each in self.container["env"]}
        claims = [each["metadata"]["name"] for each in self.set["volumeClaimTemplates"]]
        own = self.directory / f"pod-{ordinal}-{generation}"
        mounts = {f"/etc/{name}": self.directory / name for name in ("hosts", "host.conf")}
        for mount in self.container["volumeMounts"]:
            name = mount["name"]
            place = self.directory / f"claim-{ordinal}" if name in claims else own / name
            mounts[mount["mountPath"]] = self._volume(name, place)
        pod = Container(image, own, self.network.machines[ordinal], mounts, environment)
        pod.start(self.container["command"])
        return pod

    def is_ready(self, ordinal):
        probe = self.container["readinessProbe"]["httpGet"]
        [port] = [each["containerPort"] for each in self.container["ports"]
                  if each["name"] == probe["port"]]
        url = f"{probe['scheme']}://{self.network.address(ordinal + 1)}:{port}{probe['path']}"
        return tool("ip", "netns", "exec", self.network.switch, "curl", "--noproxy", "*", "-fk",
                    "--max-time", 5, url, check=False).returncode == 0


def test_the_pods_form_a_cluster_grow_and_restart_at_a_new_address(image, network, started,
                                                                   tmp_path):
    authority = Authority(tmp_path / "authority")
    files = [*authority.issue("broker", "localhost", alternative="IP:127.0.0.1"), authority.crt]
    texts = [pathlib.Path(each).read_text() for each in files]
    secrets = {"tls": dict(zip(["tls.crt", "tls.key", "ca.crt"], texts, strict=True)),
               "users": {"passwords": f"car1:{SECRET}\n"}, "kafka": {}}
    manifests = list(yaml.safe_load_all(render(EVERYTHING).stdout))
    release = Release(manifests, secrets, network, tmp_path)

    def is_settled(count):
        if not all(map(release.is_ready, range(count))):
            return False
        members = json.loads(started[0].run("naru", "--json", "nodes").stdout)
        leading = [each for each in members["nodes"] if each["lanes"]]
        return members["replication"]["settled"] and len(leading) == count and members["nodes"]

    def publish(pod, text):
        pod.run("naru", "pub", "-p", "8883", "--cafile", "/etc/naru/tls/ca.crt", "-u", "car1", "-P",
                "secret", "-q", "1", "-t", "vehicles/car1/telemetry", "-m", text)

    started.extend(release.start_pod(image, ordinal) for ordinal in range(3))
    members = wait_until(lambda: is_settled(3), 90, "three pods")
    assert {each["zone"] for each in members} == {"zone-0", "zone-1", "zone-2"}
    for probe in "startupProbe", "livenessProbe":
        started[1].run(*release.container[probe]["exec"]["command"])
    publish(started[1], "before")

    hook = started[2].run(*release.container["lifecycle"]["preStop"]["exec"]["command"])
    assert "safe to stop" in hook.stdout and not release.is_ready(2)
    started[2].stop()
    publish(started[1], "during")
    network.move(3)
    release.publish_addresses()
    started[2] = release.start_pod(image, 2, generation=1)
    wait_until(lambda: is_settled(3), 90, "the restarted pod")
    started.append(release.start_pod(image, 3))
    wait_until(lambda: is_settled(4), 90, "the fourth pod")
    records = started[3].run("naru", "stream", "tail", "telemetry", "--from", "earliest").stdout
    assert [line.split("\t")[-1] for line in records.splitlines()] == ["before", "during"]
