"""An option that is not named keeps its value, and no omission shortens a retention."""
import concurrent.futures
import subprocess

from cluster_actions import naru
from http_api import run_naru, with_api
from narud_server import DEFAULT_SECTIONS, naru_binary
from raw_mqtt import V5

DAY, MIB = 86_400, 1 << 20
SQUARE = '{"type":"Polygon","coordinates":[[[1,1],[2,1],[2,2],[1,1]]]}'


def limits(broker, name):
    """Returns the days and the MiB that are in force."""
    [stream] = [each for each in broker.get("/v1/streams")["streams"] if each["name"] == name]
    return stream["retention_s"] / DAY, stream["retention_bytes"] / MIB


def test_set_changes_only_the_options_that_it_names(start_broker, tmp_path):
    (tmp_path / "acl").write_text("")
    (tmp_path / "zone").write_text(SQUARE)
    broker = start_broker(f"acl_file {tmp_path}/acl\napi_sink_host 127.0.0.1:9")
    for command, path, required, option, key, change in [
            ("stream", "streams", "", "--keys-max=900", "keys_max", "--retention-bytes=1G"),
            ("acl", "acl", "--access read --topic a/#", "--user=ann", "user", "--access=write"),
            ("alert", "alerts", "--when speed>9", "--match=van-*", "match", "--when=speed>8"),
            ("trip", "trips", "--begin speed>9", "--for=5m", "for", "--begin=speed>8"),
            ("rule", "rules", "--from a --to $state", "--time-zone=UTC", "time_zone", "--from=b"),
            ("zone", "zones", f"--file {tmp_path}/zone", "--margin=30", "margin_m", None),
            ("mapping", "mappings", "--match p* --topic t", "--payload=x", "payload", "--topic=u"),
            ("sinks", "sinks", "--kind http --from my-stream url=http://127.0.0.1:9/a",
             "header=Content-Type text/plain", "header", "url=http://127.0.0.1:9/b")]:
        words, path = (command, "set", f"my-{command}"), f"/v1/{path}/my-{command}"
        naru(broker, *words, *required.split())
        plain = broker.get(path)
        naru(broker, *words, option)
        whole = broker.get(path)
        assert whole.keys() - {"warnings"} == plain.keys() - {"warnings"} | {key}, command
        naru(broker, *words, *([change] if change else required.split()))
        assert broker.get(path)[key] == whole[key], command
        naru(broker, *words, "--unset", option.lstrip("-").partition("=")[0])
        assert key not in broker.get(path), command
        naru(broker, *words, option)
        naru(broker, *words, "--replace", *required.split())
        assert broker.get(path) == plain, command


def test_a_wrong_edit_changes_nothing(own_broker, tmp_path):
    (tmp_path / "car.proto").write_text('syntax = "proto3"; message Car { int32 speed = 1; }')
    naru(own_broker, "rule", "set", "r", "--from=a", "--to=$state", "--payload=protobuf",
         "--proto-file", tmp_path / "car.proto")
    before = own_broker.get("/v1/rules/r")
    for words, fault in [("r --unset wehre", "no option 'wehre'"),
                         ("r --unset from", "--from is required"),
                         ("r --replace --from a", "--to is required"),
                         ("new --to $state", "--from is required"),
                         ("r --where a>1 --unset where", "both given and unset"),
                         ("r --payload json", "were kept: from, to, proto; drop one with --unset")]:
        done = run_naru(own_broker, "rule", "set", *words.split())
        assert done.returncode == 2 and fault in done.stderr, done
    assert own_broker.get("/v1/rules/r") == before
    naru(own_broker, "rule", "set", "r", "--payload=json", "--unset=proto-file")
    assert "proto" not in own_broker.get("/v1/rules/r")


def test_concurrent_edits_all_apply(own_broker):
    edits = {"clear": "speed<5", "for": "1m", "match": "van-*", "tags": "plate", "when": "speed>8"}
    naru(own_broker, "alert", "set", "fast", "--when=speed>9")
    with concurrent.futures.ThreadPoolExecutor(len(edits)) as pool:
        list(pool.map(lambda key: naru(own_broker, "alert", "set", "fast", f"--{key}={edits[key]}"),
                      edits))
    assert own_broker.get("/v1/alerts/fast").items() >= edits.items()


def test_a_new_password_keeps_scram(start_broker, tmp_path):
    (tmp_path / "passwords").touch(0o600)
    broker = start_broker(f"password_file {tmp_path}/passwords")
    for words, has_scram in [(["--scram"], True), ([], True), (["--unset=scram"], False)]:
        subprocess.run([naru_binary(), "--socket", broker.api_socket, "user", "set", "ann",
                        *words], input=b"secret\n", check=True, capture_output=True, timeout=60)
        assert broker.get("/v1/users/ann").get("scram", False) == has_scram


def test_only_a_named_retention_is_shorter(own_broker):
    for body, days in [({"retention": "30d", "retention_bytes": "1M"}, 30), ({}, 30),
                       ({"retention": "1d"}, 1), ({}, 2), ({"retention": "36500d"}, 36500),
                       ({}, 36500)]:
        assert own_broker.api("PUT", "/v1/streams/rentals", body)[0] in (200, 201)
        assert limits(own_broker, "rentals") == (days, 1 if "retention_bytes" in body else 0)
    naru(own_broker, "stream", "set", "rentals", "--replace")
    assert limits(own_broker, "rentals") == (36500, 0)
    naru(own_broker, "stream", "set", "rentals", "--unset", "retention")
    assert limits(own_broker, "rentals") == (2, 0)


def test_a_stream_that_has_left_the_file_needs_a_retention(start_broker, join):
    filed = "\nstream filed\nretention 30d\nrule filed\nfrom filed\nto filed\n"
    broker = start_broker("", DEFAULT_SECTIONS + filed)
    join(broker, V5).publish("filed", b"{}", 1)
    broker.config_file.write_text(broker.config_file.read_text().replace(filed, "\n"))
    naru(broker, "config", "reload")
    status, answer = broker.api("PUT", "/v1/streams/filed", {"retention_bytes": "1G"})
    assert status == 409 and "give its retention" in answer["error"]
    assert broker.api("PUT", "/v1/streams/filed", {"retention": "30d"})[0] == 201
    assert len(broker.records("filed")) == 1


def test_a_section_starts_from_its_built_in_stream(start_broker):
    broker = start_broker(with_api(), "\n".join([
        "stream audit\nretention_bytes 2G", "stream presence\nretention 1d",
        "stream commands\nretention 90d", "stream alerts\nkeys_max 900\nalert fast\nwhen speed > 9",
        "stream trips\nrule mine\nfrom mine\nto trips\n"]))
    expected = {"audit": (30, 2048), "presence": (1, 256), "commands": (90, 0), "alerts": (30, 256),
                "trips": (2, 0)}
    for _ in range(2):
        assert {name: limits(broker, name) for name in expected} == expected
        naru(broker, "config", "reload")
