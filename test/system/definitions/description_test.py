"""naru export, naru diff and naru apply."""

import contextlib
import json
import math
import shlex
import subprocess

import pytest

from http_api import ApiClient, create_token, run_naru, with_api
from narud_server import naru_binary, wait_until
from raw_mqtt import V5
from replicated_cluster import await_leaders
from scripted_http import Response, ScriptedServer
from terminal_session import QUESTION, type_line

KINDS = "streams zones rules alerts trips sinks mappings users acl templates".split()
SECRET, PASSWORD = "secret-of-the-sink", "password-of-the-car"
SQUARE = {"type": "Polygon", "coordinates": [[[0, 0], [1.5, 0], [1.5, 1], [0, 0]]]}
PROTO = 'syntax = "proto3";\nmessage Report { double speed = 1; }\n'
FILED = "stream filed\nretention 9d\nrule filed\nfrom filed/+\nto filed\n"
SPEEDING = {
    "rules": {"speeding": {"from": "speed/+", "where": "speed > 130", "to": "speeding"}},
    "streams": {"speeding": {"retention": "7d"}},
}


@pytest.fixture(scope="module")
def backend():
    """A webhook that accepts nothing, so that a sink has undelivered records."""
    with contextlib.closing(ScriptedServer(lambda _: Response(503, {}))) as server:
        yield server


@pytest.fixture
def settings(tmp_path, ca, backend):
    (tmp_path / "passwords").touch(0o600)
    (tmp_path / "acl").write_text("pattern readwrite speed/#\npattern readwrite filed/#\n")
    return (
        f"password_file {tmp_path}/passwords\nacl_file {tmp_path}/acl\ndevice_ca {ca.home}\n"
        f"api_sink_secret hook {SECRET}\n"
        f"api_sink_host {backend.url.removeprefix('http://')} secret=hook\n"
    )


@pytest.fixture
def node(start_broker, settings):
    return start_broker(settings, FILED)


@pytest.fixture
def fleet(tmp_path):
    (tmp_path / "fleet").mkdir()
    return tmp_path / "fleet"


@pytest.fixture
def everything(backend):
    """A definition of each kind but users."""
    header = "Authorization Bearer ${secret:hook}"
    return {
        "streams": {"speeding": {"retention": "7d"}, "plain": {}},
        "zones": {"depot": {"geojson": SQUARE, "margin_m": 30}},
        "rules": {
            **SPEEDING["rules"],
            "cars": {"from": ["a/+", "b/+"], "payload": "protobuf", "proto": PROTO, "to": "$state"},
        },
        "alerts": {"left": {"when": "not in_zone('depot')"}},
        "trips": {"drive": {"begin": "speed > 0", "for": "5m"}},
        "sinks": {
            "hook": {"kind": "http", "from": "speeding", "url": backend.url, "header": header}
        },
        "mappings": {"plugs": {"match": "plug*", "topic": "cmnd/${device}/POWER"}},
        "acl": {"차/own": {"access": "readwrite", "topic": "cars/%u/#"}},
        "templates": {"car": {"acl": ["write cars/%u/#"], "lifetime_s": 86400}},
    }


def save(directory, description, name="all.json"):
    (directory / name).write_text(json.dumps(description))
    return directory


def naru(node, *words, code=0):
    done = run_naru(node, *words)
    assert done.returncode == code, done
    return done


def apply(node, directory, description, *options, code=0):
    return naru(node, "apply", "-f", save(directory, description), *options, code=code)


def pipe(node, text, *words):
    command = [naru_binary(), "--socket", node.api_socket, *words]
    return subprocess.run(command, input=text, capture_output=True, text=True, check=False)


def exported(node):
    return {kind: each for kind, each in json.loads(naru(node, "export").stdout).items() if each}


def add_users(node):
    for words in (["car"], ["van", "--scram"]):
        assert pipe(node, PASSWORD, "user", "set", *words).returncode == 0


def store_record(node, join, stream="speeding", topic="speed/car"):
    join(node).publish(topic, b'{"speed": 140}', 1)
    wait_until(lambda: len(node.records(stream)) == 1)


def test_apply_creates_in_order_and_is_safe_to_repeat(node, fleet, everything):
    lines = apply(node, fleet, dict(reversed(everything.items()))).stdout.splitlines()
    labels = "stream/plain stream/speeding zone/depot rule/cars rule/speeding alert/left"
    labels += " trip/drive sink/hook mapping/plugs acl/차/own template/car"
    assert lines == [f"{label} created" for label in labels.split()]
    assert exported(node) == everything
    version = node.get("/v1/rules/speeding?with_version=true")["version"]
    again = apply(node, fleet, everything, "--prune").stdout.splitlines()
    assert again == [f"{label} unchanged" for label in labels.split()]
    assert node.get("/v1/rules/speeding?with_version=true")["version"] == version


def test_each_kind_is_changed_and_pruned(node, fleet, everything):
    apply(node, fleet, everything)
    add_users(node)
    changed = exported(node)
    changed["users"]["car"] = changed["users"]["van"]
    changed["zones"]["depot"]["margin_m"] = 10
    changed["acl"]["차/own"]["access"] = "read"
    changed["mappings"]["plugs"]["match"] = "lamp*"
    del changed["templates"]["car"]["lifetime_s"], changed["rules"]["speeding"]["where"]
    assert apply(node, fleet, changed).stdout.count(" configured\n") == 6
    assert exported(node) == changed
    rest = {**{kind: {} for kind in KINDS}, "streams": {"plain": {}}}
    assert apply(node, fleet, rest, "--prune", "--yes").stdout.count(" pruned\n") == 12
    assert exported(node) == {"streams": {"plain": {}}}


def test_an_export_has_no_secret_and_makes_an_equal_cluster(
    node, start_cluster, settings, fleet, everything, tmp_path, join
):
    apply(node, fleet, everything)
    add_users(node)
    naru(node, "token", "create", "backend", "--role", "viewer")
    copy = tmp_path / "new" / "copy"
    assert naru(node, "export", copy).stdout == f"exported 13 definitions to {copy}\n"
    assert {each.name for each in copy.iterdir()} == {f"{kind}.json" for kind in KINDS}
    assert (copy / "users.json").stat().st_mode & 0o077 == 0
    text = "".join(each.read_text() for each in copy.iterdir())
    assert not [word for word in (SECRET, PASSWORD, "filed", "backend") if word in text]

    first, second, third = start_cluster(settings)
    assert naru(first, "apply", "-f", copy).stdout.count(" created\n") == 13
    assert naru(second, "export").stdout == naru(node, "export").stdout
    assert naru(third, "diff", "-f", copy, "--prune").stdout == ""
    join(third, V5, username="car", password=PASSWORD)
    assert third.get("/v1/users/van") == {"name": "van", "scram": True}

    first.kill9()
    await_leaders([second, third])
    save(copy, {"trips": {}}, "trips.json")
    assert "trip/drive pruned\n" in naru(second, "apply", "-f", copy, "--prune").stdout
    assert "trips" not in exported(third)


def test_an_export_is_laid_out_for_people_and_spares_other_files(node, fleet):
    apply(node, fleet, {"rules": {"r": {"from": ["a", "b"], "to": "filed"}}})
    save(fleet, SQUARE, "zones.json")
    assert "zones.json" in naru(node, "export", fleet, code=1).stderr
    assert json.loads((fleet / "zones.json").read_text()) == SQUARE
    (fleet / "zones.json").unlink()
    naru(node, "export", fleet)
    assert (fleet / "rules.json").read_text() == (
        '{\n  "rules": {\n    "r": {\n'
        '      "from": ["a", "b"],\n      "to": "filed"\n    }\n  }\n}\n'
    )


def test_diff_shows_options_and_has_a_status_for_each_outcome(node, fleet, tmp_path):
    apply(node, fleet, SPEEDING)
    assert naru(node, "diff", "-f", fleet).stdout == ""
    rule = {**SPEEDING["rules"]["speeding"], "where": "speed > 120"}
    save(fleet, {"rules": {"speeding": rule}, "streams": {"new": {"retention": "1h"}}})
    done = naru(node, "diff", "-f", fleet, code=1)
    assert done.stdout == (
        'stream/new created\n+ retention: "1h"\n'
        'rule/speeding configured\n- where: "speed > 130"\n+ where: "speed > 120"\n'
    )
    assert "1 definition that the files lack" in done.stderr
    first = naru(node, "diff", "-f", fleet, "--json", code=1).stdout.splitlines()[0]
    assert json.loads(first)["action"] == "created"
    dry = naru(node, "apply", "-f", fleet, "--dry-run").stdout
    assert dry == "stream/new created (dry run)\nrule/speeding configured (dry run)\n"
    assert exported(node) == SPEEDING
    naru(node, "diff", "-f", tmp_path / "none", code=2)
    naru(node, "--socket", tmp_path / "none", "diff", "-f", fleet, code=3)


def test_diff_hides_hashes(node, fleet):
    add_users(node)
    users = exported(node)["users"]
    save(fleet, {"users": {"car": users["van"], "van": users["van"]}})
    assert naru(node, "diff", "-f", fleet, code=1).stdout == (
        "user/car configured\n- password_hash: ***\n+ password_hash: ***\n"
    )


def test_all_files_are_checked_before_anything_changes(node, fleet, everything):
    sink = everything["sinks"]["hook"]
    wrong = {
        "streams": {"filed": {}, "typo": {"retension": "1d"}},
        "zones": {"line": {"geojson": {"type": "Polygon"}}},
        "rules": {
            "lost": {"from": "a", "to": "nowhere"},
            "broken": {"from": "a", "to": "plain", "where": "speed >"},
        },
        "alerts": {
            "no-zone": {"when": "in_zone('nowhere')"},
            "no-feature": {"when": "in_zone('depot/yard')"},
            "no-syntax": {"when": "in_zone('depot') and"},
        },
        "trips": {"endless": {"for": "5m"}},
        "sinks": {"no-grant": {**sink, "header": "Authorization ${secret:other}"}},
        "mappings": {"no-topic": {"match": "*"}},
        "users": {"clear": {"password": "secret"}, "unhashed": {"password_hash": "secret"}},
        "acl": {"all": {"access": "all", "topic": "#"}},
        "templates": {"no-acl": {}},
    }
    save(fleet, wrong, "wrong.json")
    errors = apply(node, fleet, everything, code=2).stderr
    for kind, names in wrong.items():
        for name in names:
            assert f"wrong.json: {kind.removesuffix('s')} {name}" in errors
    assert "15 errors; nothing was changed" in errors
    assert exported(node) == {}


def test_a_broker_that_lacks_a_setting_is_not_changed(own_broker, node, fleet, everything):
    add_users(node)
    errors = apply(own_broker, fleet, {**everything, **exported(node)}, code=2).stderr
    for setting in ("password_file", "acl_file", "device_ca", "api_sink_secret"):
        assert setting in errors
    assert exported(own_broker) == {}


def test_only_prune_deletes_and_only_of_the_kinds_in_the_files(node, fleet, everything):
    apply(node, fleet, everything)
    one = {"rules": SPEEDING["rules"]}
    assert apply(node, fleet, one).stdout == "rule/speeding unchanged\n"
    assert "rule/cars pruned\n" in naru(node, "diff", "-f", fleet, "--prune", code=1).stdout
    assert exported(node) == everything
    done = apply(node, fleet, one, "--prune")
    assert done.stdout == "rule/speeding unchanged\nrule/cars pruned\n"
    assert '"trips" is not pruned' in done.stderr
    assert exported(node) == {**everything, **one}


def test_what_is_in_use_is_not_pruned(node, fleet, everything):
    apply(node, fleet, everything)
    rest = {"streams": {"new": {}}, "zones": {}}
    errors = apply(node, fleet, rest, "--prune", "--yes", code=2).stderr
    assert "stream/speeding cannot be pruned, because sink/hook uses it" in errors
    assert "zone/depot cannot be pruned, because alert/left uses it" in errors
    assert exported(node) == everything


@pytest.mark.parametrize(
    ("files", "cause"),
    [
        ({}, "has no file *.json"),
        ({"rules.yaml": "rules: {}"}, "has no file *.json"),
        ({"a.json": "", "b.json": "{}"}, "has no definitions"),
        ({"a.json": '{"rules": {}, "streams": {}}'}, "--prune is refused"),
        ({"package.json": '{"name": "x"}'}, "package.json: 'name' is not a kind of definition"),
        ({"a.json": '{"rules": {\n"a": {},\n}}'}, "a.json: invalid JSON: parse error at line 3"),
        ({"a.json": '{"streams": {"a": {}, "a": {}}}'}, "'a' occurs twice"),
        (dict.fromkeys(("a.json", "b.json"), '{"streams": {"a": {}}}'), "stream/a is also in"),
        ({"a.json": '{"streams": [{"name": "a"}]}'}, "streams must be an object"),
        ({"a.json": '{"streams": {"a": "7d"}}'}, "stream/a must be an object"),
    ],
)
def test_a_wrong_directory_prunes_nothing(broker, fleet, files, cause):
    assert pipe(broker, json.dumps(SPEEDING), "apply", "-f", "-").returncode == 0
    for name, text in files.items():
        (fleet / name).write_text(text)
    assert cause in naru(broker, "apply", "-f", fleet, "--prune", "--yes", code=2).stderr
    assert exported(broker) == SPEEDING


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_files_are_read_as_editors_and_git_leave_them(own_broker, fleet, encoding):
    for folder in (".git", "rules"):
        (fleet / folder).mkdir()
    for name in ("README.md", ".git/index.json", "._streams.json", "streams.json~"):
        (fleet / name).write_text("no description")
    (fleet / "empty.json").write_text("\n", encoding)
    for kind, name in (("streams", "Streams.JSON"), ("rules", "rules/speeding.json")):
        text = json.dumps({kind: SPEEDING[kind]}, indent="\t")
        (fleet / name).write_text(text, encoding, newline="\r\n")
    naru(own_broker, "apply", "-f", fleet)
    assert exported(own_broker) == SPEEDING


@pytest.mark.parametrize(
    ("stream", "loss"),
    [
        ({"retention": "1d"}, "would change retention from 1w to 1d; it has 1 record"),
        ({}, "would change retention from 1w to 2d"),
        ({"retention": "7d", "retention_bytes": "1G"}, "retention_bytes from no limit to 1G"),
        (None, "stream 'speeding' would be deleted with 1 record"),
    ],
)
def test_a_loss_of_records_is_named_and_needs_consent(node, fleet, join, stream, loss):
    apply(node, fleet, SPEEDING)
    store_record(node, join)
    streams = {"new": {}} if stream is None else {"new": {}, "speeding": stream}
    wanted = {"streams": streams, "rules": {}}
    assert loss in apply(node, fleet, wanted, "--prune", "--dry-run").stderr
    assert loss in naru(node, "diff", "-f", fleet, "--prune", code=1).stderr
    refusal = apply(node, fleet, wanted, "--prune", code=1).stderr
    assert loss in refusal and "without --yes" in refusal
    assert exported(node) == SPEEDING and len(node.records("speeding")) == 1
    assert "stream 'speeding'" in apply(node, fleet, wanted, "--prune", "--yes").stderr
    naru(node, "diff", "-f", fleet, "--prune")


def test_a_person_is_asked_before_a_sink_leaves_records(node, fleet, everything, join):
    apply(node, fleet, everything)
    store_record(node, join)
    save(fleet, {**everything, "sinks": {}})
    line = shlex.join([str(naru_binary()), "--socket", node.api_socket, "apply", "--prune", "-f."])
    screen = type_line(line, fleet)
    assert "sink 'hook' would leave" in screen and QUESTION in screen and "status=1" in screen
    assert exported(node) == everything


def test_a_longer_retention_needs_no_consent(node, fleet):
    apply(node, fleet, SPEEDING)
    done = apply(node, fleet, {"streams": {"speeding": {"retention": "30d"}}})
    assert (done.stdout, done.stderr) == ("stream/speeding configured\n", "")


def test_the_configuration_file_keeps_its_definitions_and_records(node, fleet, join):
    apply(node, fleet, {"streams": {"moved": {}}})
    with node.config_file.open("a") as file:
        file.write("\nstream moved\nrule moved\nfrom speed/+\nto moved\n")
    naru(node, "config", "reload")
    store_record(node, join, "moved")
    done = apply(node, fleet, {"streams": {"new": {}}, "rules": {}}, "--prune", "--yes")
    assert done.stdout == "stream/new created\n" and "stream/moved is not pruned" in done.stderr
    assert len(node.records("moved")) == 1
    assert {each["name"] for each in node.get("/v1/rules")["rules"]} == {"filed", "moved"}
    assert node.api("DELETE", "/v1/streams/moved")[0] == 200
    assert len(node.records("moved")) == 1


def test_a_concurrent_change_is_not_overwritten(node, fleet):
    apply(node, fleet, SPEEDING)
    theirs = {"retention": "90d"}

    def forward(request):
        if request.method == "PUT" and not request.target.endswith(str(2**64 - 1)):
            assert node.api("PUT", "/v1/streams/speeding", theirs)[0] == 200
        return Response(*node.api(request.method, request.target, request.body or None))

    save(fleet, {"streams": {"speeding": {"retention": "8d"}}})
    with contextlib.closing(ScriptedServer(forward)) as proxy:
        done = naru(node, "--url", proxy.url, "--token", "any", "apply", "-f", fleet, code=1)
    assert "someone has changed" in done.stderr
    assert exported(node)["streams"] == {"speeding": theirs}


def test_a_zone_that_the_broker_packs_is_unchanged_afterwards(own_broker, fleet):
    turns = [2 * math.pi * step / 30_000 for step in range(30_000)]
    ring = [[127 + math.cos(turn), 37 + math.sin(turn)] for turn in turns]
    city = {"zones": {"city": {"geojson": {"type": "Polygon", "coordinates": [[*ring, ring[0]]]}}}}
    apply(own_broker, fleet, city)
    assert exported(own_broker) != city
    assert apply(own_broker, fleet, city).stdout == "zone/city unchanged\n"


def test_a_remote_admin_outlasts_the_request_rate(start_broker, settings, fleet):
    node = start_broker(with_api(f"{settings}max_api_request_rate 10"))
    url = ApiClient(node).url
    admin, viewer = (create_token(node, role) for role in ("admin", "viewer"))
    save(fleet, {"streams": {f"s{number}": {} for number in range(8)}})
    done = naru(node, "--url", url, "--token", admin, "apply", "-f", fleet)
    assert done.stdout.count(" created\n") == 8
    naru(node, "--url", url, "--token", viewer, "diff", "-f", fleet, code=2)
    assert ApiClient(node, viewer).get("/v1/users?with_hash=true").status == 403
