"""Rules that are disabled and enabled while messages come, and the rhythm of `pace`."""
import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor, as_completed

import pytest

import bounds
from narud_cluster import UnreplicatedCluster
from narud_server import let_pass, naru_binary, wait_until
from replicated_cluster import await_leaders, await_settled
from slow_disk import allow_slow_disks, delay_syncs

RULES = """
stream reports
stream samples

rule report
from report/+
to reports
key ${topic[1]}

rule samples
from batch/+
split samples
pace 200ms
to samples
key ${topic[1]}
"""

CLUSTER_SECTIONS = RULES


@pytest.fixture
def rules_broker(start_broker):
    return start_broker("", RULES)


def naru(broker, *arguments, code=0):
    done = subprocess.run([naru_binary(), "--socket", broker.api_socket, *map(str, arguments)],
                          text=True, check=False, timeout=60, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE)
    assert done.returncode == code, done
    return done.stdout


def values(broker, stream):
    return [json.loads(record["payload"])["n"] for record in broker.records(stream)]


# ------------------------------------------------------------------- enable, disable


def test_a_disabled_rule_takes_nothing_until_it_is_enabled(rules_broker, join):
    cars = [join(rules_broker, client_id=f"car{n}") for n in range(8)]  # On every shard.

    def report(number):
        for car in cars:
            car.publish("report/a", json.dumps({"n": number}), 1)

    report(1)
    assert naru(rules_broker, "rule", "disable", "report").startswith("rule report: disabled")
    report(2)
    rules_broker.crash_and_restart()
    cars = [join(rules_broker, client_id=f"car{n}") for n in range(8)]
    report(3)
    row = naru(rules_broker, "rule", "list").splitlines()[0].split("\t")
    assert row == ["report", "report/+", "reports", "0", "0", "0", "8", "disabled", "-"]
    assert naru(rules_broker, "rule", "enable", "report") == "rule report: enabled\n"
    report(4)
    assert values(rules_broker, "reports") == [1] * 8 + [4] * 8
    assert "taken\t8\n" in naru(rules_broker, "rule", "stat", "report")
    rules_broker.restart()
    assert "\tenabled\t" in naru(rules_broker, "rule", "list").splitlines()[0]
    naru(rules_broker, "rule", "disable", "no-such-rule", code=1)
    naru(rules_broker, "rule", "stat", "no-such-rule", code=1)


def test_letters_of_a_disabled_rule_stay(start_broker, join):
    """They are copied only to get past them, to a later letter of a rule that runs."""
    broker = start_broker("", RULES + "\nrule other\nfrom other\nto reports\nkey ${vin}\n")
    car = join(broker, client_id="car")
    for _ in range(250):
        car.publish("batch/a", b"no json", 1)
    naru(broker, "rule", "disable", "samples")
    for _ in range(2):
        assert naru(broker, "stream", "redrive", code=1) == "0\t250\t0\n"
    assert [r["note"] for r in broker.records("dead-letter")] == ["not_json"] * 250

    car.publish("other", b"no json", 1)
    assert naru(broker, "stream", "redrive", code=1) == "0\t251\t0\n"
    assert "dead_letters\t2\n" in naru(broker, "rule", "stat", "other")
    naru(broker, "rule", "enable", "samples")
    assert naru(broker, "stream", "redrive", code=1) == "0\t251\t0\n"
    assert "dead_letters\t500\n" in naru(broker, "rule", "stat", "samples")


@pytest.mark.both_modes
def test_every_node_of_a_cluster_follows(cluster, is_replicated, join):
    nodes = cluster.nodes

    def report(number):
        for node in nodes:
            join(node).publish("report/a", json.dumps({"n": number}), 1)

    nodes[2].kill9()
    if is_replicated:
        await_leaders(nodes[:2])
    naru(nodes[0], "rule", "disable", "report")
    join(nodes[1]).publish("report/a", json.dumps({"n": 1}), 1)
    nodes[2].start()
    wait_until(lambda: "\tdisabled\t" in naru(nodes[2], "rule", "list").splitlines()[0], 30,
               "the node that was away")
    await_settled(nodes)
    report(2)
    naru(nodes[2], "rule", "enable", "report")
    report(3)
    wait_until(lambda: len(values(nodes[1], "reports")) == 3, 20, "the records")
    assert values(nodes[1], "reports") == [3, 3, 3]


@pytest.fixture
def slow_broker(rules_broker):
    """Has the rule `report` disabled at the time 1000, and takes half a second for a commit."""
    allow_slow_disks([rules_broker])
    rules_broker.restart()
    assert rules_broker.api("POST", "/v1/rules/report/disable?changed_at=1000")[0] == 200
    delay_syncs(rules_broker, 0.5)
    yield rules_broker
    delay_syncs(rules_broker, 0)


def enable(broker):
    return broker.api("POST", "/v1/rules/report/enable?changed_at=2000")[0]


def test_a_repeated_switch_is_answered_only_when_it_is_in_effect(slow_broker, join):
    """A node gets a switch twice when it follows a peer while that peer spreads the switch."""
    car = join(slow_broker, client_id="car")
    with ThreadPoolExecutor() as pool:
        switches = [pool.submit(enable, slow_broker) for _ in range(2)]
        assert next(as_completed(switches)).result() == 200
        car.publish("report/a", json.dumps({"n": 1}), 1)
    assert [switch.result() for switch in switches] == [200, 200]
    assert values(slow_broker, "reports") == [1]


def test_a_rule_is_listed_with_the_time_of_the_setting_that_it_shows(slow_broker):
    """A peer that followed the old setting with the new time would keep the old setting."""
    seen = set()

    def is_enabled():
        rule = slow_broker.get("/v1/rules")["rules"][0]
        seen.add((rule["enabled"], rule["changed_at"]))
        return rule["enabled"]

    assert not is_enabled()
    with ThreadPoolExecutor() as pool:
        pool.submit(enable, slow_broker)
        wait_until(is_enabled, bounds.HANG_SECONDS, "the switch")
    assert seen == {(False, 1000), (True, 2000)}


def test_a_switch_reaches_a_node_without_lanes(found, servers, join):
    cluster = found(UnreplicatedCluster(1, "", RULES))
    founder, newcomer = cluster.nodes[0], cluster.newcomer()
    newcomer.sections += RULES
    servers.append(newcomer.start())
    wait_until(cluster.is_whole, 20, "the newcomer")
    car = join(newcomer, client_id="car")
    for number, switch in enumerate(["disable", "enable", "disable", "enable"]):
        naru(founder, "rule", switch, "report")
        car.publish("report/a", json.dumps({"n": number}), 1)
    assert values(founder, "reports") == [1, 3]


# ------------------------------------------------------------------- pace


def batch(*numbers):
    return json.dumps({"car": "A7", "samples": [{"n": number} for number in numbers]})


@pytest.mark.measures
def test_a_batch_is_released_in_its_rhythm(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    begin = time.time() * 1000
    car.publish("batch/a", batch(*range(10)), 1)
    assert values(rules_broker, "samples")[0] == 0
    wait_until(lambda: len(values(rules_broker, "samples")) == 10, 10, "all parts")
    records = rules_broker.records("samples")
    assert values(rules_broker, "samples") == list(range(10))
    assert [r["sequence"] for r in records] == list(range(1, 11))
    for place, record in enumerate(records):
        late = record["received_at"] - begin - 200 * place
        assert late > -100, f"part {place} is {-late} ms early"
        bounds.below(late, 1500, f"delay of part {place} in ms")
    assert records[-1]["received_at"] - records[0]["received_at"] > 1600


def test_a_restart_goes_on_where_it_was(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    for key in "abc":
        car.publish(f"batch/{key}", batch(*range(15)), 1)
    for _ in range(3):
        let_pass(0.5)
        rules_broker.crash_and_restart()
    wait_until(lambda: len(values(rules_broker, "samples")) >= 45, 20, "all parts")
    by_key = {key: [] for key in "abc"}
    for record in rules_broker.records("samples"):
        by_key[record["key"]].append(json.loads(record["payload"])["n"])
    assert by_key == {key: list(range(15)) for key in "abc"}


@pytest.mark.measures
def test_the_next_batch_lets_out_the_rest(rules_broker, join):
    car = join(rules_broker, client_id="car1")
    for first in 0, 100, 200:
        car.publish("batch/a", batch(*range(first, first + 100)), 1)
    seen = values(rules_broker, "samples")
    assert seen[:201] == list(range(201)) and len(seen) < 300
    bounds.below(len(seen), 250, "parts released before the stream was read")
