"""A slip in a configuration or on the command line gets a warning that names the remedy."""

import json
import re
import subprocess

import pytest

from command_devices import await_command, report, send_command, take_commands
from http_api import ApiClient, create_token, run_naru, with_api
from narud_server import DEFAULT_SECTIONS, STATE_RULE, naru_binary, narud_binary, wait_until
from raw_mqtt import V5, keep

RULE = {"from": "vehicles/+/telemetry", "to": "$state", "key": "${topic[1]}"}
SLIPS = [
    ("rule", {**RULE, "key": "{topic[1]}"}, "every message gets the key"),
    ("rule", {**RULE, "key": "${topic[1]} # the car"}, "a part of the key"),
    ("rule", {**RULE, "key": "${topic[3]}"}, "has no topic[3]"),
    ("rule", {**RULE, "from": "vehicles/*/telemetry"}, "* is not a wildcard"),
    ("rule", {**RULE, "from": '"vehicles/+/telemetry"'}, "quotes are a part of the filter"),
    ("rule", {**RULE, "where": "'speed > 5'"}, "one string or name"),
    ("rule", {**RULE, "where": 'status = "parked"'}, "write 'parked'"),
    ("alert", {"when": '"battery < 20"'}, "one string or name"),
    ("alert", {"when": "door = open"}, "write 'open'"),
    ("trip", {"begin": "gear in (\"D\", 'R')"}, "write 'D'"),
    ("alert", {"silent": "10m"}, "no rule has 'to $state'"),
]


def check(directory, text):
    (directory / "naru.conf").write_text(f"listener 1883\nallow_anonymous true\n{text}\n")
    return subprocess.run(
        [narud_binary(), "--check", "-c", "naru.conf"],
        cwd=directory,
        text=True,
        capture_output=True,
        check=False,
    )


@pytest.mark.parametrize(("kind", "options", "doubt"), SLIPS)
def test_the_file_and_the_api_warn_alike(start_broker, tmp_path, kind, options, doubt):
    lines = [f"{kind} slip", *(f"{key} {value}" for key, value in options.items())]
    done = check(tmp_path, "\n".join(lines))
    assert done.returncode == 0
    assert doubt in done.stderr
    status, answer = start_broker("", "stream unused").api("PUT", f"/v1/{kind}s/slip", options)
    assert status == 201
    assert any(doubt in each for each in answer["warnings"])


def test_sound_definitions_get_no_warning(tmp_path):
    sections = (
        "rule house\nfrom house/meter\nto $state\nkey meter\n"
        "alert differs\nwhen locked != desired.locked and 'open' = door\n"
    )
    assert "rule " not in (warnings := check(tmp_path, STATE_RULE + sections).stderr)
    assert "alert " not in warnings


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("listener localhost:1884", "write the port first"),
        ("alert a\nwhen a > 1 && b > 1", "write 'and'"),
    ],
)
def test_an_error_names_the_remedy(tmp_path, text, remedy):
    assert remedy in check(tmp_path, text).stderr


@pytest.fixture
def site(start_broker):
    alert = "alert low-battery\nwhen battery < 20\n"
    node = start_broker("shards 2", DEFAULT_SECTIONS + STATE_RULE + alert)
    for car in "car-0001", "van-0002":
        report(node, car, lat=50, lon=8)
    assert run_naru(node, "devices", "tags", "van-0002", "plate=67HA3421").stderr == ""
    return node


@pytest.mark.parametrize(
    ("words", "warning"),
    [
        ("cmd send car-001 lock", "did you mean 'car-0001'?"),
        ("cmd send car-* lock", "not as a pattern"),
        ("cmd list cra-0001", "did you mean 'car-0001'?"),
        ("devices show 67ha3421", "did you mean 'van-0002'?"),
        ("devices state CAR-0001", "did you mean 'car-0001'?"),
        ("devices tags car-0011 a=b", "did you mean 'car-0001'?"),
        ("devices trips car-00001", "did you mean 'car-0001'?"),
        ("alert open --alert low-batery", "did you mean 'low-battery'?"),
        ("trip open --device car0001", "did you mean 'car-0001'?"),
        ("devices list --ofline", "did you mean '--offline'?"),
        ("stream tail telemetry --lim=3", "did you mean '--limit'?"),
        ("retained list cars/*", "* is not a wildcard"),
        ("cmd send car-0001 lock --timeout 1s", "ignored without --wait"),
        ("nodes --force", "ignored"),
        ("alert set far --when lta>60", "when: no device has the field 'lta'"),
        ("cmd send car-0001 lock --guard tag('plate')!='67ha3421'", "tag('plate') = '67ha3421'"),
        ("devices list --tag plaet=67HA3421", "--tag: no device has the tag 'plaet'"),
        ("devices list --signals lat,lno", "no listed device has 'lno'"),
        ("devices history car-0001 --signals lat,lno", "no sample in this range of time has 'lno'"),
        ("devices events lorry", "no device with this id is known"),
        ("stream tail telemetry --key car-1", "no record in this range has the key 'car-1'"),
        ("cmd list --sender token:bakend", "no stored command is from 'token:bakend'"),
        ("cmd cancel --sender token:bakend", "no stored command is from 'token:bakend'"),
        ("devices list --find=-", "find needs more than spaces and hyphens"),
        ("devices tags van-0002 --replace", "removed: plate=67HA3421"),
        ("token create desk --role viewer --devices car-1,car-2", "one pattern"),
    ],
)
def test_naru_warns_of_a_slip(site, words, warning):
    assert warning in run_naru(site, *words.split()).stderr


@pytest.mark.parametrize(
    "words",
    [
        "devices list --signals lat,lon",
        "devices history car-0001 --signals lat",
        "stream tail telemetry --key car-0001 --from earliest",
        "alert set far --when lat>60",
    ],
)
def test_names_that_match_get_no_warning(site, dial, words):
    car = dial(site, V5)
    car.connect("car-0001")
    car.publish("vehicles/car-0001/telemetry", b'{"lat":51}', qos=1)
    assert run_naru(site, *words.split()).stderr == ""


def test_the_api_names_the_fields_of_a_definition_that_no_device_has(site):
    answer = site.api("PUT", "/v1/trips/drive", {"begin": "lat > 1", "end": "lno < 1"})[1]
    assert [each.split(";")[0] for each in answer["warnings"]] == [
        "end: no device has the field 'lno'"
    ]


def test_a_session_alone_is_no_device_that_could_have_a_name(start_broker, join):
    node = start_broker("max_devices 0")
    join(node, V5, "backend", **keep(V5)).disconnect()
    assert node.get("/v1/unknown-names?where=sped>0")["warnings"] == []


def test_a_guard_is_checked_against_the_devices_of_the_token(start_broker):
    node = start_broker(with_api())
    report(node, "car", status="rented")
    report(node, "van", load=1)

    def warnings(token, guard):
        done = run_naru(node, "--url", ApiClient(node).url, "--token", token,
                        "cmd", "send", "car", "stop", "--guard", guard, "--guard-age", "60")
        assert done.returncode == 0
        return "".join(line for line in done.stderr.splitlines() if "guard:" in line)

    depot = create_token(node, "commander", devices="c*")
    assert warnings(depot, "status != 'rented'") == ""
    assert "has status = 'Rented'" in warnings(depot, "status != 'Rented'")
    assert "no device matching 'c*' has the field 'load'" in warnings(depot, "load = 0")
    # The check would reveal values from before this token's time.
    renter = create_token(node, "commander", "renter", devices="car", commands=["stop"],
                          **{"from": 1_700_000_000_000})
    assert "guard: its names and values were not checked" in warnings(renter, "status != 'rented'")


def test_cancelling_a_command_that_was_sent_gets_a_warning(site, join):
    send_command(site, "van-0002", "early", guard={"condition": "lat > 1"})
    assert "lat > 1" in run_naru(site, "cmd", "show", "van-0002", "early").stdout
    assert run_naru(site, "cmd", "cancel", "van-0002", "early").stderr == ""
    car = take_commands(join(site, V5, "car-0001"))
    send_command(site, "car-0001", "late")
    car.take()
    await_command(site, "car-0001", "late", "delivered")
    assert "already sent" in run_naru(site, "cmd", "cancel", "car-0001", "late").stderr


def test_a_deny_that_may_deny_nothing_gets_a_warning(start_broker, tmp_path):
    (tmp_path / "empty").touch(0o600)
    node = start_broker(f"password_file {tmp_path}/empty\nacl_file {tmp_path}/empty")
    assert node.api("PUT", "/v1/users/ann", {"password": "secret"})[0] == 201
    deny = "acl", "set", "no", "--access", "deny"
    assert run_naru(node, *deny, "--user", "ann", "--topic", "a/+").stderr == ""
    for words, warning in [
        ("--unset user --topic a/#", "a user's own entries"),
        ("--user ann --topic a/%u", "not expanded"),
        ("--user ann --topic a/*", "not a wildcard"),
        ("--user ann --topic $share/g/a", "omit $share"),
        ("--user Ann --topic a/#", "no user 'Ann'"),
    ]:
        assert warning in run_naru(node, *deny, *words.split()).stderr


def test_a_token_is_listed_with_its_range_of_time(site):
    limits = "--devices", "car", "--commands", "lock, unlock", "--from", "2020-03-15T12:00:00Z"
    assert run_naru(site, "token", "create", "renter", "--role", "commander", *limits).stderr == ""
    assert "2020-03-1" in run_naru(site, "token", "list").stdout


def test_an_id_in_another_case_is_suggested_alone(site):
    for number in range(10):
        report(site, f"car-00{number}2", speed=0)
    assert "did you mean 'car-0092'?" in run_naru(site, "devices", "show", "CAR-0092").stderr


def test_a_misspelt_condition_clears_no_alert(site):
    report(site, "car-0001", km=9)
    assert site.api("PUT", "/v1/alerts/far", {"when": "km > 1"})[0] == 201
    report(site, "car-0001", km=10)
    for when, count in ("mk > 2", 1), ("km > 2", 1), ("km > 20", 0):
        assert site.api("PUT", "/v1/alerts/far", {"when": when})[0] == 200
        report(site, "car-0001", speed=count)
        assert len(site.get("/v1/open-alerts")["alerts"]) == count, when
    assert len(site.records("alerts")) == 2


def test_a_command_with_an_unknown_outcome_names_its_id(site):
    site.kill9()
    failed = run_naru(site, "cmd", "send", "car-0001", "unlock")
    words = "cmd", "send", "car-0001", "unlock", "--id", re.search(r"--id (\w+)", failed.stderr)[1]
    site.start()
    assert run_naru(site, *words).stdout == run_naru(site, *words).stdout
    assert len(run_naru(site, "cmd", "list", "car-0001", "--open").stdout.splitlines()) == 1
    assert run_naru(site, "cmd", "cancel", "car-0001", words[-1]).returncode == 0
    assert run_naru(site, "cmd", "list", "car-0001", "--open").stdout == ""


def test_a_device_is_found_by_a_part_of_a_tag(site):
    listed = json.loads(run_naru(site, "--json", "devices", "list", "--find", "ha34").stdout)
    assert [each["id"] for each in listed] == ["van-0002"]
    assert run_naru(site, "devices", "tags", "van-0002", "old=M\u00dc-X 1").returncode == 0
    assert len(site.get("/v1/devices?find=m%C3%BC%20x1")["devices"]) == 1
    assert run_naru(site, "devices", "tags", "van-0002", "renter=\u015eahin").returncode == 0
    assert len(site.get("/v1/devices?find=%C5%9Fahin")["devices"]) == 1
    for query in "find=ha-3421", "find=VAN", "tag=plate=67HA3421", "where=tag('plate')>'1'":
        assert [each["id"] for each in site.get(f"/v1/positions?{query}")["positions"]] == [
            "van-0002"
        ]
    assert site.get("/v1/devices?search=3421")["devices"] == []
    assert site.api("GET", "/v1/devices?find=" + "x" * 65)[0] == 400


def test_every_noun_takes_list_and_delete(site):
    for noun in "held", "subscriptions", "sources", "sinks", "nodes", "lanes", "routes":
        done = run_naru(site, noun, "list", "--json")
        assert (done.returncode, done.stdout) == (0, run_naru(site, noun, "--json").stdout), noun
    assert run_naru(site, "devices", "delete", "car-0001", "--all", "--yes").returncode == 0
    assert site.api("GET", "/v1/devices/car-0001")[0] == 404
    for noun in "clients", "retained", "token", "ca", "nodes", "sinks", "rule", "zone":
        assert run_naru(site, noun, "delete", "--help").returncode == 0, noun


def test_a_refusal_is_shown_through_every_node(start_cluster, join, tmp_path):
    (tmp_path / "passwords").touch(0o600)
    nodes = start_cluster(f"shards 2\npassword_file {tmp_path}/passwords")
    assert nodes[0].get("/v1/clients/car1/refusal") == {"refusal": None}
    for node in nodes[:2]:
        join(node, V5, "car1", username="car1", password="wrong", expect_code=0x86)
    refusal = nodes[2].get("/v1/clients/car1/refusal")["refusal"]
    assert (refusal["count"], refusal["user"]) == (2, "car1")
    assert refusal["cause"] in run_naru(nodes[2], "clients", "explain", "car1").stdout
    assert refusal["cause"] in run_naru(nodes[2], "devices", "show", "car1").stderr
    assert nodes[2].api("DELETE", "/v1/devices/car1?all=true")[0] == 200
    assert nodes[2].get("/v1/clients/car1/refusal") == {"refusal": None}


def test_pub_and_sub_take_the_options_of_mosquitto(site):
    url = f"mqtt://127.0.0.1:{site.port}/"

    def pub(topic, *words, typed=b""):
        return subprocess.run(
            [naru_binary(), "pub", "-L", url + topic, *words],
            input=typed,
            capture_output=True,
            check=True,
            timeout=60,
        )

    pub("a/lines", "-r", "-s", typed=b"1\n2")
    pub("a/hidden", "-r", "-m", "x")
    pub("a/cleared", "-r", "-m", "x")
    assert b"CONNACK" in pub("a/cleared", "-r", "-n", "-d").stderr
    with subprocess.Popen(
        [
            naru_binary(),
            "sub",
            "-L",
            url + "a/#",
            "-i",
            "watcher",
            "-T",
            "+/hidden",
            "--retained-only",
            "-N",
            "-F",
            r"%t\t%x %l %r;",
        ],
        stdout=subprocess.PIPE,
    ) as sub:
        wait_until(lambda: (site.session("watcher") or {}).get("subscriptions"), what="the filter")
        pub("a/live", "-m", "x")
        assert sub.communicate(timeout=60)[0] == b"a/lines\t310a32 3 1;"
    for words in ["-F", "%z", "-t", "a"], ["-L", "http://host/a"], []:
        assert run_naru(site, "sub", *words).returncode == 2


def test_a_will_of_naru_sub_is_published(site, join):
    listener = join(site)
    listener.subscribe("gone", 1)
    with subprocess.Popen(
        [
            naru_binary(),
            "sub",
            "-p",
            str(site.port),
            "-i",
            "mortal",
            "-t",
            "a",
            "--will-topic",
            "gone",
            "--will-payload",
            "bye",
        ]
    ) as sub:
        wait_until(lambda: (site.session("mortal") or {}).get("subscriptions"), what="the filter")
        sub.kill()
    assert listener.take().payload == b"bye"
