"""Starts the pods of the Helm chart's StatefulSet in network namespaces."""
import base64

from containers import Container, tool, volume
from narud_server import ROOT

CHART = ROOT / "deploy" / "helm" / "naru"
NAMESPACE = "iot"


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
        self.secrets = secrets | {
            each["metadata"]["name"]: {key: base64.b64decode(text).decode()
                                       for key, text in each["data"].items()}
            for each in manifests if each["kind"] == "Secret"}
        [peers] = [one for one in manifests if one["metadata"]["name"] == self.set["serviceName"]]
        assert peers["spec"]["clusterIP"] == "None" and peers["spec"]["publishNotReadyAddresses"]
        (directory / "host.conf").write_text("multi on\n")
        self.publish_addresses()

    def publish_addresses(self):
        service = f"{self.set['serviceName']}.{NAMESPACE}.svc.cluster.local"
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
        environment = {}
        for each in self.container.get("envFrom", []):
            environment |= self.secrets[each["secretRef"]["name"]]
        for each in self.container["env"]:
            source = each.get("valueFrom")
            environment[each["name"]] = (fields[source["fieldRef"]["fieldPath"]] if source
                                         else each["value"])
        claims = [each["metadata"]["name"] for each in self.set["volumeClaimTemplates"]]
        own = self.directory / f"pod-{ordinal}-{generation}"
        mounts = {f"/etc/{name}": self.directory / name for name in ("hosts", "host.conf")}
        for mount in self.container["volumeMounts"]:
            name = mount["name"]
            place = self.directory / f"claim-{ordinal}" if name in claims else own / name
            mounts[mount["mountPath"]] = self._volume(name, place) / mount.get("subPath", "")
        pod = Container(image, own, self.network.machines[ordinal], mounts, environment)
        pod.start(self.container["command"])
        return pod

    def get(self, ordinal, port_name, path, scheme="http"):
        """Returns curl's result for a request to a pod."""
        [port] = [each["containerPort"] for each in self.container["ports"]
                  if each["name"] == port_name]
        address = self.network.address(ordinal + 1)
        host = f"[{address}]" if self.network.is_ipv6 else address
        return tool("ip", "netns", "exec", self.network.switch, "curl", "--noproxy", "*", "-fk",
                    "--max-time", 5, f"{scheme}://{host}:{port}{path}", check=False)

    def is_ready(self, ordinal):
        probe = self.container["readinessProbe"]["httpGet"]
        return self.get(ordinal, probe["port"], probe["path"], probe["scheme"]).returncode == 0
