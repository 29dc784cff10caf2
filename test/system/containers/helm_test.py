"""The Helm chart: linted, validated, and its pods started in network namespaces."""
import json
import pathlib
import sys

import pytest
import yaml

from both_brokers import SECRET
from certificates import Authority
from containers import guide_blocks, tool
from helm_release import CHART, NAMESPACE, Release
from narud_server import ROOT, wait_until

EVERYTHING = ("replicas=4,tlsSecret=tls,passwordsSecret=users,extraSecrets={kafka},"
              "storage.className=fast,mqttService.type=LoadBalancer,podAnnotations.a=b,"
              "mqttService.ipFamilyPolicy=PreferDualStack,sectionsSecret=sections,"
              "serviceAccount.create=true,env[0].name=PLAIN,env[0].value=one,"
              "envFrom[0].secretRef.name=variables")


def render(values, check=True):
    return tool("helm", "template", "fleet", CHART, "--namespace", NAMESPACE,
                "--kube-version", "1.33", "--set", values, check=check)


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


@pytest.mark.parametrize("values", ["replicas=2", "replica=3", "spread.zones=Maybe", "env.A=b"])
def test_wrong_values_are_rejected(values):
    done = render(values, check=False)
    assert done.returncode != 0 and "schema" in done.stderr


@pytest.mark.parametrize("values, used, created", [
    ("serviceAccount=null", None, []), ("serviceAccount.name=own", "own", []),
    ("serviceAccount.create=true", "fleet-naru", ["fleet-naru"])])
def test_the_service_account_is_the_default_an_existing_or_a_new_one(values, used, created):
    manifests = list(yaml.safe_load_all(render(values).stdout))
    [pod] = [each["spec"]["template"]["spec"] for each in manifests
             if each["kind"] == "StatefulSet"]
    assert pod.get("serviceAccountName") == used
    assert [each["metadata"]["name"] for each in manifests
            if each["kind"] == "ServiceAccount"] == created


@pytest.mark.parametrize("values, minimum", [
    ("replicas=3", None), ("spread.minHosts=3", 3),
    ("spread.minHosts=null", None),  # As with --reuse-values from a chart without this value.
    ("spread.hosts=ScheduleAnyway", None), ("spread.hosts=ScheduleAnyway,spread.minHosts=3", None)])
def test_the_pods_need_several_hosts_only_on_request(values, minimum):
    [pod] = [each["spec"]["template"]["spec"] for each in yaml.safe_load_all(render(values).stdout)
             if each["kind"] == "StatefulSet"]
    assert [each.get("minDomains") for each in pod["topologySpreadConstraints"]] == [None, minimum]


@pytest.mark.parametrize("value, is_isolated", [
    ("true", True), ("false", False), ("null", True)])  # null: as with --reuse-values.
def test_devices_are_isolated_unless_that_is_turned_off(value, is_isolated):
    text = render(f"isolateDevices={value}").stdout
    assert ("acl_file /etc/naru/acl" in text) == ("clientid_from username" in text) == is_isolated


def test_the_guides_first_command_renders():
    command = guide_blocks("kubernetes.md", "sh")[0].splitlines()[0]
    done = tool("sh", "-c", command.replace("helm install", "helm template"), cwd=ROOT)
    assert 'image: "registry.example/naru:1"' in done.stdout
    assert "minDomains: 3" in done.stdout


@pytest.mark.parametrize("network", ["ipv4", pytest.param("ipv6", marks=pytest.mark.long)],
                         indirect=True)
def test_the_pods_form_a_cluster_grow_and_restart_at_a_new_address(image, network, started,
                                                                   tmp_path):
    authority = Authority(tmp_path / "authority")
    files = [*authority.issue("broker", "localhost", alternative="IP:127.0.0.1"), authority.crt]
    texts = [pathlib.Path(each).read_text() for each in files]
    secrets = {"tls": dict(zip(["tls.crt", "tls.key", "ca.crt"], texts, strict=True)),
               "users": {"passwords": f"car1:{SECRET}\n"}, "kafka": {},
               "sections": {"more.conf": "stream private\n"}, "variables": {"HIDDEN": "two"}}
    manifests = list(yaml.safe_load_all(render(EVERYTHING).stdout))
    release = Release(manifests, secrets, network, tmp_path)

    def is_settled(count):
        if not all(map(release.is_ready, range(count))):
            return False
        members = json.loads(started[0].run("naru", "--json", "nodes").stdout)
        leading = [each for each in members["nodes"] if each["lanes"]]
        is_healthy = members["cluster"]["state"] == "healthy"
        return is_healthy and len(leading) == count and members["nodes"]

    def publish(pod, text):
        pod.run("naru", "pub", "-p", "8883", "--cafile", "/etc/naru/tls/ca.crt", "-u", "car1", "-P",
                "secret", "-q", "1", "-t", "vehicles/car1/telemetry", "-m", text)

    started.extend(release.start_pod(image, ordinal) for ordinal in range(3))
    members = wait_until(lambda: is_settled(3), 90, "three pods")
    assert {each["zone"] for each in members} == {"zone-0", "zone-1", "zone-2"}
    for probe in "startupProbe", "livenessProbe":
        started[1].run(*release.container[probe]["exec"]["command"])
    assert started[1].run("sh", "-c", "echo $PLAIN $HIDDEN").stdout == "one two\n"
    assert "private" in started[1].run("naru", "config", "dump").stdout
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
    # Lanes still move to the new pod, and a read omits a lane that is being handed over.
    tail = "naru", "stream", "tail", "telemetry", "--from", "earliest"
    records = wait_until(lambda: started[3].run(*tail).stdout, 60, "the records")
    assert [line.split("\t")[-1] for line in records.splitlines()] == ["before", "during"]
