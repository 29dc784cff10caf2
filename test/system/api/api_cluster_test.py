"""The API on each node of a replicated cluster, across a failover."""
import contextlib
import json

from bounds import HANG_SECONDS
from cluster_actions import lane_of, names_on, number_of
from http_api import ApiClient, audit_records, create_token, with_api
from narud_server import wait_until
from raw_mqtt import V5, keep, let_quiet, reconnect
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders

UNLOCK = {"name": "unlock", "expires_s": 600}


def leader_of_records(nodes):
    number = nodes[0].get("/v1/lanes")["lanes"][lane_of("$records")]["node"]
    return next(node for node in nodes if number_of(node) == number)


def statuses_with(nodes, secret):
    return [ApiClient(node, secret).get("/v1/status").status for node in nodes]


def check_tokens_change_everywhere_at_once(nodes, admin, stem):
    """Creates a token through each node, and revokes it through another one."""
    for index, node in enumerate(nodes):
        name = f"{stem}{index}"
        created = ApiClient(node, admin).post("/v1/tokens", {"name": name, "role": "viewer"})
        secret = created.expect(201)["token"]
        assert statuses_with(nodes, secret) == [200] * len(nodes)
        # The node that is asked checks the role, also of a call that it forwards.
        assert {ApiClient(each, secret).get("/v1/tokens").status for each in nodes} == {403}
        ApiClient(nodes[index - 1], admin).delete(f"/v1/tokens/{name}").expect()
        assert statuses_with(nodes, secret) == [401] * len(nodes)


def check_each_node_reaches_the_car(nodes, admin, car, stem):
    for index, node in enumerate(nodes):
        api, name = ApiClient(node, admin), f"{stem}{index}"
        assert api.post("/v1/publish", {"topic": "news", "payload": name}).expect()["matched"]
        assert car.take().payload == name.encode()
        path, key = f"/v1/devices/{car.client_id}/commands?wait=60", {"Idempotency-Key": name}
        with contextlib.closing(api.connection(HANG_SECONDS)) as connection:
            api.send(connection, "POST", path, UNLOCK, key)
            car.publish(f"{car.take().topic}/reply", b'{"state": "succeeded"}', 1)
            command = api.receive(connection).expect(201)
        assert (command["id"], command["state"]) == (name, "succeeded")
        assert ApiClient(nodes[index - 1], admin).post(path, UNLOCK, key).expect(200) == command


def test_tokens_publishes_and_commands_work_on_every_node_across_a_failover(servers, join, dial):
    with contextlib.closing(ReplicatedCluster(3, with_api("shards 1"))) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        leader = leader_of_records(nodes)
        survivors = [node for node in nodes if node is not leader]
        admin = create_token(survivors[0], name="root")
        doomed = create_token(leader, "viewer", "doomed")
        check_tokens_change_everywhere_at_once(nodes, admin, "before")
        [car_id] = names_on(leader, "car")
        car = join(survivors[0], V5, car_id, **keep(V5))
        car.subscribe_many([("news", 1), (f"vehicles/{car_id}/commands/+", 1)])
        check_each_node_reaches_the_car(nodes, admin, car, "before")
        car.disconnect()

        api = ApiClient(survivors[1], admin)
        commands = f"/v1/devices/{car_id}/commands"
        with contextlib.closing(api.connection()) as waiting:
            api.send(waiting, "POST", f"{commands}?wait=60", {**UNLOCK, "id": "across"})
            # The audit record follows the response of the lane's leader.
            wait_until(lambda: any(each.get("id") == "across"
                                   for each in audit_records(survivors[1])))
            last = {"topic": "news", "payload": "last words"}
            ApiClient(leader, admin).post("/v1/publish", last).expect()
            leader.kill9()
            assert statuses_with(survivors, doomed) == [200, 200]
            await_leaders(survivors)
            car = reconnect(survivors[0], dial, V5, car_id)
            received = {message.topic: message.payload for message in (car.take(), car.take())}
            assert received.pop("news") == b"last words"
            [(topic, payload)] = received.items()
            assert json.loads(payload)["id"] == "across"
            car.publish(f"{topic}/reply", b'{"state": "succeeded"}', 1)
            assert api.receive(waiting).expect(201)["state"] == "succeeded"
        check_each_node_reaches_the_car(survivors, admin, car, "after")
        assert let_quiet(car) == []
        check_tokens_change_everywhere_at_once(survivors, admin, "after")

        # A node that missed a revocation must not accept the token when it is back.
        assert api.delete("/v1/tokens/doomed").expect()["missing"]
        newer = create_token(survivors[0], "viewer")
        leader.start()

        def knows_newer():
            assert statuses_with([leader], doomed) in ([401], [503])
            return statuses_with([leader], newer) == [200]
        wait_until(knows_newer, 60, "the restarted node's copy of the tokens")
        assert statuses_with(nodes, doomed) == [401] * 3

        # Each call is recorded once, by the node that was asked.
        def recorded_commands():
            return sorted(each["id"] for each in audit_records(survivors[0])
                          if each["caller"] == "token:root" and "id" in each
                          and each["operation"] != "createToken")
        wait_until(lambda: recorded_commands() == ["across", "after0", "after1", "before0",
                                                   "before1", "before2"], 60, "the audit records")
