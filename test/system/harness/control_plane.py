"""A real etcd, API server, scheduler and StatefulSet controller, and a stand-in for the kubelet.

The servers listen on the loopback address of a network namespace, so their ports are free.
"""
import json
import secrets
import shlex
import subprocess

from containers import TOOLS_PATH, tool
from helm_release import NAMESPACE, Release
from narud_server import wait_until


class ControlPlane:
    """Its clients work in NAMESPACE, which enforces the Pod Security Standard `restricted`."""

    def __init__(self, network_namespace, directory):
        self.directory, self.processes = directory, []
        self.prefix = ["nsenter", f"--net=/run/netns/{network_namespace}", "env", "-i",
                       f"--chdir={directory}", f"PATH={TOOLS_PATH}", f"HOME={directory}",
                       f"KUBECONFIG={directory}/kubeconfig"]

    def start(self):
        token = secrets.token_hex()
        (self.directory / "tokens").write_text(f"{token},admin,1,system:masters\n")
        (self.directory / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": "https://127.0.0.1:6443", "certificate-authority": "apiserver.crt"}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {
                "cluster": "test", "user": "admin", "namespace": NAMESPACE}}]}))
        self.run("ip link set lo up && openssl genrsa -out accounts.key 2048")
        self.spawn("etcd.log", "exec etcd")
        self.spawn("apiserver.log", "exec kube-apiserver --etcd-servers http://127.0.0.1:2379 "
                   "--bind-address 127.0.0.1 --advertise-address 127.0.0.1 --cert-dir . "
                   "--endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24 "
                   "--token-auth-file tokens --service-account-issuer https://localhost "
                   "--service-account-key-file accounts.key "
                   "--service-account-signing-key-file accounts.key")
        ready = (f"curl -f --cacert apiserver.crt --oauth2-bearer {token} "
                 "https://127.0.0.1:6443/readyz")
        wait_until(lambda: self.run(ready, check=False).returncode == 0, 120, "the API server")
        self.spawn("controllers.log", "exec kube-controller-manager --kubeconfig kubeconfig "
                   "--secure-port 0 --leader-elect=false --controllers statefulset,serviceaccount")
        self.run(f"kubectl create namespace {NAMESPACE} && kubectl label namespace {NAMESPACE} "
                 "pod-security.kubernetes.io/enforce=restricted")

    def add_host(self, name):
        self.run("kubectl create -f -", input=json.dumps({
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
            "status": {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "110"}}}))
        self.run(f"kubectl taint node {name} node.kubernetes.io/not-ready-")

    def start_scheduler(self):
        """The scheduler ignores volumes, because nothing provisions them."""
        ignored = ["VolumeBinding", "VolumeZone", "VolumeRestrictions", "NodeVolumeLimits"]
        plugins = {"multiPoint": {"disabled": [{"name": name} for name in ignored]}}
        (self.directory / "scheduler.json").write_text(json.dumps({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": "kubeconfig"},
            "leaderElection": {"leaderElect": False}, "profiles": [{"plugins": plugins}]}))
        self.spawn("scheduler.log", "exec kube-scheduler --config scheduler.json --secure-port 0")

    def spawn(self, log_name, script):
        with open(self.directory / log_name, "wb") as log:
            self.processes.append(subprocess.Popen(
                [*self.prefix, "bash", "-ec", script], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log))
        return self.processes[-1]

    def run(self, script, **options):
        return tool(*self.prefix, "bash", "-ec", script, **options)

    def get(self, what):
        return json.loads(self.run(f"kubectl get {what} -o json").stdout)

    def close(self):
        for process in reversed(self.processes):
            process.kill()
            process.wait()


class Kubelet:
    """Schedules, starts, probes and stops the pods that the controller asks for.

    It adds each container to `started`, and calls `on_stopped` while a deleted pod is down.
    """

    def __init__(self, plane, image, network, started, on_stopped):
        self.plane, self.image, self.network = plane, image, network
        self.started, self.on_stopped = started, on_stopped
        self.running = {}  # By the pod's name.
        self.release = None

    def sync(self):
        for pod in self.plane.get("pods")["items"]:
            name = pod["metadata"]["name"]
            ordinal = int(name.rpartition("-")[2])
            if "deletionTimestamp" in pod["metadata"]:
                self._stop(name)
            elif name not in self.running:
                self._start(name, ordinal)
            elif pod["status"]["phase"] == "Pending" and self.release.is_ready(ordinal):
                status = {"phase": "Running", "conditions": [{
                    "type": "Ready", "status": "True",
                    # Long ago, so that minReadySeconds delays nothing.
                    "lastTransitionTime": "2000-01-01T00:00:00Z"}]}
                self.plane.run(f"kubectl patch pod {name} --subresource status "
                               f"-p '{json.dumps({'status': status})}'")

    def _start(self, name, ordinal):
        self.plane.run("kubectl create --validate=false -f -", input=json.dumps({
            "apiVersion": "v1", "kind": "Binding", "metadata": {"name": name},
            "target": {"name": f"node-{ordinal}"}}))
        objects = self.plane.get("statefulsets,services,configmaps,secrets")["items"]
        self.release = Release(objects, {}, self.network, self.plane.directory)
        self.running[name] = self.release.start_pod(self.image, ordinal, len(self.started))
        self.started.append(self.running[name])

    def _stop(self, name):
        container = self.running.pop(name)
        container.run(*self.release.container["lifecycle"]["preStop"]["exec"]["command"])
        container.stop()
        self.on_stopped(name)
        self.plane.run(f"kubectl delete pod {name} --force --wait=false")

    def exec_function(self):
        """Returns a shell function that serves `kubectl exec [-i] POD -- COMMAND`."""
        cases = "".join(f'"exec {name} --") {shlex.join(pod.exec_prefix())} "${{@:4}}" <&3 ;;\n'
                        for name, pod in self.running.items())
        return f"""kubectl() {{
            if [ "$2" = -i ]; then exec 3<&0; set -- "$1" "${{@:3}}"; else exec 3< /dev/null; fi
            case "$1 $2 $3" in {cases} *) return 1 ;; esac
        }}
        """
