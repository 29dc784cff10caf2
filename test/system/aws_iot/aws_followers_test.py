"""A hub that resumes its session gets the current deltas and jobs of the things that it follows."""

import json

import pytest

from bounds import HANG_SECONDS
from cluster_actions import names_on
from command_devices import report, send_command
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet

ACL = """topic read $aws/#
topic read $state/#
topic readwrite quiet/#
topic deny $aws/things/secret/#
"""
DELTA = "$aws/things/{}/shadow/update/delta"


@pytest.fixture
def settings(tmp_path):
    (tmp_path / "acl").write_text(ACL)
    return f"aws_iot true\nacl_file {tmp_path}/acl\nshards 2\n"


def desire(node, thing, value, query=""):
    body = {"state": {"desired": {"heat": value}}}
    assert node.api("POST", f"/v1/devices/{thing}/shadow{query}", body)[0] == 200


def follow_and_leave(node, join, *filters, name="hub"):
    hub = join(node, V5, name, **keep(V5))
    for number, each in enumerate(filters, 1):
        assert hub.subscribe(each, 1, {"subscription_identifier": number}) == 1
    hub.disconnect()
    wait_until(lambda: node.is_disconnected(name))


def resume(node, join, count, name="hub"):
    """Returns the messages by topic. There must be no further one."""
    hub = join(node, V5, name, **keep(V5))
    messages = {each.topic: each for each in (hub.take(HANG_SECONDS) for _ in range(count))}
    assert len(messages) == count and let_quiet(hub) == []
    return messages


@pytest.mark.parametrize("topic, query", [
    (DELTA, ""), ("$aws/things/{}/shadow/name/n/update/delta", "?shadow=n"),
    ("$state/{}/delta", "")])
@pytest.mark.parametrize("has_wildcard", [False, True])
def test_a_hub_gets_only_current_deltas(start_broker, settings, join, topic, query, has_wildcard):
    broker = start_broker(settings)
    things = [f"heater{number}" for number in range(20)]
    followed = ["+"] if has_wildcard else [*things, "withdrawn"]
    follow_and_leave(broker, join, *map(topic.format, followed))
    for value in 20, 21:
        for thing in *things, "withdrawn":
            desire(broker, thing, value, query)
    desire(broker, "withdrawn", None, query)
    messages = resume(broker, join, len(things))
    for number, thing in enumerate(things, 1):
        message = messages[topic.format(thing)]
        assert b'{"heat":21}' in message.payload
        assert message.all_properties("subscription_identifier") == [1 if has_wildcard else number]


def test_a_replay_reaches_only_the_hub_and_obeys_its_acl(start_broker, settings, join):
    broker = start_broker(settings, f"stream log\nrule log\nfrom {DELTA.format('+')}\nto log\n")
    follow_and_leave(broker, join, DELTA.format("+"), DELTA.format("heater"))
    for thing in "heater", "secret", "hub":
        desire(broker, thing, 21)
    wait_until(lambda: len(broker.records("log")) == 3)
    heater = join(broker, V5, "heater")
    heater.subscribe(DELTA.format("heater"), 1)
    assert set(resume(broker, join, 2)) == {DELTA.format("heater"), DELTA.format("hub")}
    assert let_quiet(heater) == []
    assert [record["key"] for record in broker.records("log")].count("heater") == 1


def test_a_scan_takes_several_ticks(start_broker, settings, join):
    broker = start_broker(settings + "max_api_request_rate 0\n")
    follow_and_leave(broker, join, "$state/#")
    for number in range(600):
        desire(broker, f"heater{number}", 21)
    resume(broker, join, 600)


def test_a_hub_gets_the_next_job_without_fetching_it(start_broker, settings, join):
    broker = start_broker(settings)
    follow_and_leave(broker, join, "$aws/things/+/jobs/notify-next")
    for thing in "pump", "guarded":
        join(broker, V5, thing)
    report(broker, "guarded", speed=90)
    send_command(broker, "guarded", "j", guard={"condition": "speed = 0"})
    for job in "old", "new":
        send_command(broker, "pump", job, group="firmware")
    [notice] = resume(broker, join, 1).values()
    assert json.loads(notice.payload)["execution"]["jobId"] == "new"
    for path in "pump/commands/new", "guarded/commands/j":
        assert broker.get(f"/v1/devices/{path}")["state"] == "queued"


@pytest.mark.both_modes
def test_a_hub_follows_things_on_other_nodes(start_cluster, settings, join):
    nodes = start_cluster(settings)
    things = [names_on(node, "heater")[0] for node in nodes]
    topics = set(map(DELTA.format, things))
    follow_and_leave(nodes[0], join, *topics, name="named")
    follow_and_leave(nodes[0], join, DELTA.format("+"), name="wildcard")
    for thing in things:
        desire(nodes[0], thing, 21)
    for name in "named", "wildcard":
        assert set(resume(nodes[1], join, 3, name)) == topics


@pytest.mark.unreplicated
def test_a_lane_without_a_leader_is_asked_later(start_cluster, settings, join):
    front, _, absent = start_cluster(settings)
    [name], [thing] = names_on(front, "hub"), names_on(absent, "heater")
    follow_and_leave(front, join, DELTA.format(thing), name=name)
    desire(front, thing, 21)
    absent.terminate()
    wait_until(lambda: front.api("GET", f"/v1/devices/{thing}/shadow")[0] == 503)
    hub = join(front, V5, name, **keep(V5))
    absent.start()
    assert hub.take(HANG_SECONDS).topic == DELTA.format(thing)
