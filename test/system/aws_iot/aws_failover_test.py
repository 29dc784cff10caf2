"""The features for AWS IoT across a crash and across the loss of a node."""

import contextlib
import json

import pytest

from aws_fleet import create_access_key, https, iot_data, iotshadow
from bounds import HANG_SECONDS
from cluster_actions import names_on
from command_devices import await_command, send_command
from narud_server import DEFAULT_SECTIONS, wait_until
from raw_mqtt import V5, keep
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders, wipe

SECTIONS = f"{DEFAULT_SECTIONS}\nstream trips\nrule trips\nfrom trips\nto trips\n"
STATE = '{"state":{"desired":{"limit":80}}}'


def begin_work(node, thing, join):
    """Returns the access key that it uses."""
    key = create_access_key(node, "backend", "operator")
    with iot_data(node, key) as backend:
        for shadow in ("kept", "deleted"):
            backend.update_thing_shadow(thingName=thing.name, shadowName=shadow, payload=STATE)
        backend.delete_thing_shadow(thingName=thing.name, shadowName="deleted")
    thing.update(reported={"limit": 60})
    for job in "ab":
        send_command(node, thing.name, job)
    assert thing.start_next().job_id == "a"
    join(node).publish("$aws/rules/trips", "1", 1)
    return key


def finish_work(node, thing, key):
    deltas = thing.watch(
        thing.shadows.create_shadow_delta_updated_stream,
        iotshadow.ShadowDeltaUpdatedSubscriptionRequest(thing_name=thing.name),
    )
    assert thing.get().state.reported == {"limit": 60}
    with iot_data(node, key) as backend:
        assert backend.list_named_shadows_for_thing(thingName=thing.name)["results"] == ["kept"]
        for options in ({}, {"shadowName": "kept"}, {"shadowName": "deleted"}):
            updated = backend.update_thing_shadow(thingName=thing.name, payload=STATE, **options)
            assert json.load(updated["payload"])["version"] == 2
    assert deltas().state == {"limit": 80}
    job = thing.start_next()
    assert (job.job_id, job.version_number) == ("a", 2)
    thing.update_job("a", "SUCCEEDED", expected_version=2)
    await_command(node, thing.name, "a", "succeeded")
    assert thing.start_next().job_id == "b"
    assert [record["payload"] for record in node.records("trips")] == ["1"]


class CommandsAndEvents:
    """Queues a command for a car, and events and an HTTPS message for an observer."""

    def __init__(self, fleet, node, join, name, observer):
        self.fleet, self.join, self.name, self.observer = fleet, join, name, observer
        self.prefix = f"$aws/commands/things/{name}/executions"
        reader = join(node, V5, observer, **keep(V5))
        reader.subscribe_many([(f"$aws/events/presence/+/{name}", 1), ("https", 1)])
        reader.disconnect()
        car = join(node, V5, name, **keep(V5))
        car.subscribe(f"{self.prefix}/+/request/json", 1)
        car.disconnect()
        send_command(node, name, "c")
        wait_until(lambda: node.session(observer)["queued"] == 2, 30, "the lifecycle events")
        self.post(node, b"before")

    def post(self, node, body):
        with https(self.fleet, node, "sensor") as call:
            assert call("/topics/https?qos=1", body) == 200

    def finish(self, node):
        self.post(node, b"after")
        reader = self.join(node, V5, self.observer, **keep(V5))
        events = [json.loads(reader.take().payload)["eventType"] for _ in range(2)]
        assert events == ["connected", "disconnected"]
        assert [reader.take().payload for _ in range(2)] == [b"before", b"after"]
        car = self.join(node, V5, self.name, **keep(V5))
        assert car.take().topic == f"{self.prefix}/c/request/json"
        car.publish(f"{self.prefix}/c/response/json", '{"status":"SUCCEEDED"}', 1)
        await_command(node, self.name, "c", "succeeded")
        assert json.loads(reader.take().payload)["eventType"] == "connected"


def test_a_crash_loses_nothing(start_broker, fleet, connect_thing, join):
    broker = start_broker(fleet.settings(), SECTIONS)
    with contextlib.closing(connect_thing(broker, "car")) as thing:
        key = begin_work(broker, thing, join)
    more = CommandsAndEvents(fleet, broker, join, "van", "observer")
    broker.crash_and_restart()
    more.finish(broker)
    finish_work(broker, connect_thing(broker, "car"), key)


def test_a_connected_device_goes_on_after_a_failover(fleet, connect_thing, join, servers):
    with contextlib.closing(ReplicatedCluster(3, fleet.settings("shards 1"), SECTIONS)) as cluster:
        servers.extend(cluster.nodes)
        leader, front, other = cluster.start().nodes
        await_settled(cluster.nodes)
        with contextlib.closing(connect_thing(front, names_on(leader, "car")[0])) as thing:
            key = begin_work(other, thing, join)
            more = CommandsAndEvents(fleet, other, join, *names_on(leader, "van", 2))
            wipe(leader)
            await_leaders([front, other])
            more.finish(other)
            finish_work(other, thing, key)


@pytest.mark.parametrize("is_persistent", [False, True])
def test_a_failover_repeats_what_the_device_may_have_missed(fleet, join, servers, is_persistent):
    with contextlib.closing(ReplicatedCluster(3, fleet.settings("shards 1"), SECTIONS)) as cluster:
        servers.extend(cluster.nodes)
        leader, front, _ = cluster.start().nodes
        await_settled(cluster.nodes)
        [name] = names_on(leader, "car")
        send_command(front, name, "a")
        for query in ("", "?shadow=n"):
            status, _ = front.api("POST", f"/v1/devices/{name}/shadow{query}", json.loads(STATE))
            assert status == 200
        car = join(front, V5, name, **(keep(V5) if is_persistent else {}))
        ends = ("shadow/update/delta", "shadow/name/n/update/delta", "jobs/notify-next")
        topics = {f"$aws/things/{name}/{end}" for end in ends}
        car.subscribe_many([(topic, 1) for topic in topics])
        leader.kill9()
        assert {car.take(HANG_SECONDS).topic for _ in topics} == topics
