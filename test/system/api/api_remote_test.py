"""The API from another machine: a listener with TLS, and naru with --url and --token."""
import contextlib
import http.client
import json
import ssl
import subprocess

import pytest

from certificates import Authority
from http_api import ApiClient, audit_records, create_token, run_naru, with_api
from narud_server import DEFAULT_SECTIONS, Server, narud_binary, wait_until
from raw_mqtt import V5, keep

WARNING = "serves the API without TLS"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    made = Authority(tmp_path_factory.mktemp("certificates"))
    certificate, key = made.issue("server", "broker", alternative="IP:127.0.0.1")
    made.server_lines = f"certfile {certificate}\nkeyfile {key}\n"
    return made


@pytest.fixture(scope="module")
def file_broker(authority):
    """Has an API listener without TLS, and after it one with TLS."""
    sink = f"sink file archive\nfrom telemetry\ndirectory {authority.directory}/archive\n"
    server = Server(with_api(with_api(), authority.server_lines), DEFAULT_SECTIONS + sink)
    with contextlib.closing(server):
        yield server


def plain_url(broker):
    return f"http://127.0.0.1:{broker.listeners[1][1]}"


def test_a_tls_listener_serves_only_tls_and_still_needs_a_token(broker, authority):
    secret = create_token(broker)
    with pytest.raises((ConnectionError, http.client.HTTPException)):
        ApiClient(broker, secret).get("/v1/status")
    wait_until(lambda: "api_handshake_failed" in broker.log())
    assert ApiClient(broker, None, authority.context()).get("/v1/status").status == 401
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        api = ApiClient(broker, secret, authority.context(version=version))
        message = {"topic": "large", "payload": version.name * 50_000, "retain": True}
        api.post("/v1/publish", message).expect()
        [stored] = api.get("/v1/retained?filter=large&payloads=true").expect()["retained"]
        assert stored["payload"] == message["payload"]


def test_require_certificate_applies_to_the_api(start_broker, authority):
    identity = authority.issue("backend", "backend")
    lines = f"{authority.server_lines}cafile {authority.crt}\nrequire_certificate true\n"
    broker = start_broker(with_api("", lines + f"crlfile {authority.revocations()}\n"))
    secret = create_token(broker)
    with pytest.raises((ssl.SSLError, ConnectionError)):
        ApiClient(broker, secret, authority.context()).get("/v1/status")
    assert ApiClient(broker, None, authority.context(identity)).get("/v1/status").status == 401
    api = ApiClient(broker, secret, authority.context(identity))
    with api.events("/v1/streams/telemetry/records?from=latest") as events:
        assert next(events)["event"] == "start"
        authority.revoke(identity[0])
        authority.revocations()
        assert broker.api("POST", "/v1/config/reload") == (200, {"problems": []})
        assert list(events) == []
    with pytest.raises((ssl.SSLError, ConnectionError)):
        api.get("/v1/status")


def test_check_warns_of_an_api_without_tls_off_loopback(authority, tmp_path):
    """--check opens no listener."""
    def check(address, lines=""):
        file = tmp_path / "naru.conf"
        file.write_text(f"persistence_location {tmp_path}\nlistener 8080 {address}\n"
                        f"protocol http_api\n{lines}")
        done = subprocess.run([narud_binary(), "--check", "-c", file], cwd=tmp_path, timeout=60,
                              capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr

    for address, lines, warns in [("", "", True), ("0.0.0.0", "", True), ("::", "", True),
                                  ("127.0.0.1", "", False), ("::1", "", False),
                                  ("localhost", "", False), ("", authority.server_lines, False)]:
        code, output = check(address, lines)
        assert (code, WARNING in output) == (0, warns), (address, output)
    assert "naru.conf:2:" in check("")[1]
    code, output = check("127.0.0.1", "enable_proxy_protocol 2\n")
    assert code == 2 and "not supported with protocol http_api" in output


def test_every_naru_command_that_uses_the_api_works_with_a_url(broker, join, tmp_path):
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("news", 1)
    car.publish("vehicles/car1/telemetry", b"42", 1, retain=True)
    variables = {"NARU_URL": plain_url(broker), "NARU_TOKEN": create_token(broker, name="remote"),
                 "NARU_SOCKET": str(tmp_path / "absent.sock")}
    for line, words in {
        "status": "green", "health": "", "metrics": "naru_", "nodes": "", "lanes car1": "",
        "routes": "", "clients": "car1", "clients show car1": "car1",
        "clients explain car1": "MQTT 5", "subscriptions": "news", "clients kick car1": "car1",
        "clients forget car1": "car1", "retained list": "vehicles/car1/telemetry",
        "retained clear vehicles/# --yes": "", "cmd send car1 unlock --id c1": "c1",
        "cmd list car1": "unlock", "cmd show car1 c1": "queued", "cmd cancel car1 c1": "cancelled",
        "stream list": "telemetry", "stream tail telemetry --consumer reader": "42",
        "stream tail telemetry --from earliest --follow --limit 1": "42",
        "stream consumers telemetry": "reader", "stream redrive": "",
        "stream clear dead-letter --yes": "", "rule list": "telemetry", "rule stat telemetry": "",
        "rule disable telemetry": "", "rule enable telemetry": "", "sinks": "archive",
        "sinks test archive": "archive",
        "sinks pause archive": "", "sinks resume archive": "", "sources": "", "config reload": "",
        "store stat": "", f"store backup {tmp_path}/backup": "",
        "token create other --role viewer": "naru_", "token list": "other",
        "token revoke other": "revoked",
    }.items():
        done = run_naru(broker, *line.split(), **variables)
        assert done.returncode == 0 and words in done.stdout, done
    assert {"disconnectClient", "sendCommand", "reloadConfiguration", "createBackup"} <= {
        each["operation"] for each in audit_records(broker) if each["caller"] == "token:remote"}

    # One node can do none of these. A refusal of the role shows that they use the URL too.
    variables["NARU_TOKEN"] = create_token(broker, "viewer")
    for line in "drain --undo", "cluster init", "cluster upgrade", "nodes --forget 2":
        done = run_naru(broker, *line.split(), **variables)
        assert done.returncode == 1 and "needs the role" in done.stderr, done


def test_naru_prefers_options_to_variables_and_explains_failures(broker, authority):
    viewer, url = create_token(broker, "viewer"), plain_url(broker)
    secure = ApiClient(broker, tls=authority.context()).url
    good = ["--url", url, "--token", viewer]
    for words, variables in [
        ([*good, "status"], {"NARU_URL": secure, "NARU_TOKEN": "naru_wrong"}),
        (["status", *good], {}),
        (["status"], {"NARU_URL": f"{url}/v1/", "NARU_TOKEN": f"{viewer}\n"}),
        (["--socket", broker.api_socket, "status"], {"NARU_URL": secure}),
        (["--url", secure, "--api-cafile", authority.crt, "status"], {"NARU_TOKEN": viewer}),
        (["--url", secure, "--token", viewer, "status"], {"NARU_API_CAFILE": authority.crt}),
    ]:
        done = run_naru(broker, "--json", *words, **variables)
        assert done.returncode == 0 and json.loads(done.stdout)["health"] == "green", done
    assert run_naru(broker, "--url", url, "health").returncode == 0
    for words, code, reason in [
        (["--url", url, "status"], 1, "needs --token or NARU_TOKEN"),
        (["--url", url, "--token", "naru_wrong", "status"], 1, "unknown or has been revoked"),
        ([*good, "cmd", "send", "car2", "unlock"], 1, "needs the role commander"),
        (["--token", viewer, "cmd", "send", "car2", "unlock"], 2, "--token needs --url"),
        (["--url", url.removeprefix("http://"), "status"], 2, "http://HOST:PORT"),
        (["--url", url, "--token", "a\r\nb: c", "status"], 2, "one word"),
        (["--url", secure, "--token", viewer, "status"], 3, "--api-cafile"),
        (["--url", secure.replace("https", "http"), "status"], 3, "http:// or https://"),
    ]:
        done = run_naru(broker, *words)
        assert done.returncode == code and reason in done.stderr, done
        assert viewer not in done.stderr
    assert broker.get("/v1/devices/car2/commands") == {"commands": []}
