"""What release 0.5.0 added to a store: one build writes it, and another must find and use it.

These are bans, mappings and their commands, the presence of a mapped device, a command that was
sent by publishing, a sink with a body template, firmware, and a paused rollout with its command.
"""

import contextlib
import json

from command_devices import await_command, reply, send_command, take_commands
from feature_items import without_new_fields
from firmware_fleet import UpdatingCar, add_file, await_rollout, roll_out
from http_api import await_record_set
from narud_server import wait_until
from ports import free_port
from raw_mqtt import V5, Client, Kind, connect_packet
from scripted_http import Response, ScriptedServer
from store_fixture import DAY, PATIENCE_SECONDS, call, connect, subscribe_offline

BANNED = 0x8A
IMAGE = b"firmware 2.0"
UNITS = ["unit0", "unit1"]
MAPPING = {"match": "plug*", "command": "power", "topic": "cmnd/${device}/POWER",
           "result": "stat/${device}/RESULT", "succeeded_when": "result.POWER = command.payload"}
DEFINITIONS = {
    "bans/client/thief": {"reason_text": "stolen"},
    "bans/user/mallory": {},
    "bans/address/192.0.2.0%2F24": {},
    "users/hub": {"password": "secret"},
    "acl/hub": {"user": "hub", "access": "readwrite", "topic": "hub/#"},
    "mappings/power": MAPPING,
    "mappings/lamps": {"match": "lamp*", "via": "hub", "topic": "hub/${device}/set",
                       "availability": "hub/${device}/availability"},
    "streams/notes": {},
    "rules/notes": {"from": "notes/+", "to": "notes"},
    "sinks/chat": {"kind": "http", "from": "notes", "url": "${secret:chat}",
                   "body_template": '{"text": "${topic[1]}: ${note}"}'},
}
ANSWERS = ["bans", "mappings/power", "mappings/lamps", "firmware", "campaigns/update",
           "campaigns/update/results", "devices/courier/commands", "devices/unit1/commands"]


def answer_as_s3(request):
    """Accepts any upload, and has IMAGE under every key."""
    if request.method in ("GET", "HEAD"):
        return Response(200, IMAGE)
    tag = "InitiateMultipartUploadResult"
    started = f"<{tag}><UploadId>1</UploadId></{tag}>"
    return Response(200, started if "uploads" in request.target else "", {"ETag": '"1"'})


class Services:
    """The target of the sink, and the bucket that a cluster needs for its firmware."""

    def __init__(self):
        self.chat = ScriptedServer()
        self.bucket = ScriptedServer(answer_as_s3)

    def close(self):
        self.chat.close()
        self.bucket.close()

    def configure(self, nodes):
        ports = [free_port() for _ in nodes]
        lines = (f"api_sink_secret chat {self.chat.url}/\n"
                 f"api_sink_host 127.0.0.1:{self.chat.port} secret=chat\n"
                 f"firmware_url http://127.0.0.1:{ports[0]}\n")
        if len(nodes) > 1:
            lines += (f"firmware_bucket firmware\nfirmware_s3_endpoint {self.bucket.url}\n"
                      "firmware_s3_access_key_id key\nfirmware_s3_secret_access_key secret\n")
        for node, port in zip(nodes, ports, strict=True):
            before, *last = node.settings.rpartition("listener auto")  # The API's must stay last.
            downloads = f"listener {port} 127.0.0.1\nprotocol http_firmware\n"
            node.settings = "".join([lines, before, downloads, *last])
            node.sections += "\ncommand_grant backend\nlocal true\nmatch courier\n"


def connect_hub(node, ca):
    return ca.join(node, client_id="hub", username="hub", password="secret")


def await_lamp(node):
    wait_until(lambda: node.api("GET", "/v1/devices/lamp")[1].get("connected"), PATIENCE_SECONDS,
               "the presence of the lamp")


def write_mapped_devices(node, ca):
    """One plug has not answered its command, and the other has not got its own."""
    with contextlib.closing(connect(node, "plug")) as plug:
        plug.subscribe("cmnd/plug/#", 1)
        for device, state in ("plug", "ON"), ("plug2", "OFF"):
            send_command(node, device, state, name="power", payload=state, expires_s=DAY)
        assert plug.take(PATIENCE_SECONDS).payload == b"ON"
    with contextlib.closing(connect_hub(node, ca)) as hub:
        assert hub.publish("hub/lamp/availability", "online", 1).code < 0x80
        await_lamp(node)


def write_published_command(node):
    """The sender waits offline for the result."""
    subscribe_offline(node, "dispatcher", "results/dispatcher", 1)
    with contextlib.closing(connect(node, "dispatcher")) as sender:
        body = json.dumps({"id": "published", "name": "unlock", "expires_s": DAY})
        properties = [("response_topic", "results/dispatcher"), ("correlation_data", b"\x00\x07")]
        assert sender.publish("$commands/courier/send", body, 1, properties=properties).code == 0


def await_offline_unit(node):
    """The counts of a stage follow the commands with a delay."""
    await_rollout(node, "update", lambda each: each["rollout"]["stages"][1]["offline"] == 1,
                  PATIENCE_SECONDS)


def write_rollout(node):
    """The first unit has the new version. The second is offline, and its command is paused."""
    add_file(node, "2.0", IMAGE)
    subscribe_offline(node, "unit1", "vehicles/unit1/commands/+", 1)
    with contextlib.closing(connect(node, "unit0")) as client:
        unit = UpdatingCar(client)
        roll_out(node, "update", "2.0", devices=UNITS, stages=[1, "100%"],
                 healthy="firmware = '2.0'", command={"expires_s": DAY})
        unit.update()
    await_offline_unit(node)
    call(node, "POST", "/v1/campaigns/update/pause")


def read_answers(node):
    return {path: node.get(f"/v1/{path}") for path in ANSWERS}


def write_operations(node, ca):
    for path, body in DEFINITIONS.items():
        call(node, "PUT", f"/v1/{path}", body)
    write_mapped_devices(node, ca)
    write_published_command(node)
    write_rollout(node)
    (ca.home / "operations.json").write_text(json.dumps(read_answers(node)))


def check_operations(node, ca):
    """The node answers as the writer did. This changes nothing."""
    await_record_set(node)
    await_offline_unit(node)
    answers = read_answers(node)
    # A leader of release 0.5.0 gives an offline device no reason.
    offline = answers["campaigns/update/results"]["results"][1]
    assert offline["health_reason"] in (None, "The device is offline. Its rollout is paused.")
    recorded = json.loads((ca.home / "operations.json").read_text())
    recorded["campaigns/update/results"]["results"][1]["health_reason"] = offline["health_reason"]
    for path, then in recorded.items():
        assert without_new_fields(answers[path], then) == then, f"{answers[path]} was {then}"


def use_mapped_devices(node, ca):
    with contextlib.closing(connect(node, "plug")) as plug:
        plug.publish("stat/plug/RESULT", '{"POWER": "ON"}', 1)
        await_command(node, "plug", "ON", "succeeded")
    with contextlib.closing(connect(node, "plug2")) as plug:
        plug.subscribe("cmnd/plug2/#", 1)
        assert plug.take(PATIENCE_SECONDS).payload == b"OFF"
    with contextlib.closing(connect_hub(node, ca)):
        await_lamp(node)


def use_published_command(node):
    with contextlib.closing(take_commands(connect(node, "courier"))) as courier:
        reply(courier, courier.take(PATIENCE_SECONDS), "succeeded", "open")
    with contextlib.closing(connect(node, "dispatcher")) as sender:
        result = sender.take(PATIENCE_SECONDS)
    assert json.loads(result.payload).items() >= {"id": "published", "result": "open"}.items()
    assert result.property("correlation_data") == b"\x00\x07"


def use_rollout(node):
    with contextlib.closing(connect(node, "unit1")) as client:
        unit = UpdatingCar(client)
        assert node.get("/v1/devices/unit1/commands/campaign-update")["state"] == "queued"
        call(node, "POST", "/v1/campaigns/update/resume")
        unit.update()
    done = await_rollout(node, "update", lambda each: each["state"] == "completed",
                         PATIENCE_SECONDS)
    assert [stage["healthy"] for stage in done["rollout"]["stages"]] == [1, 1]


def use_operations(node, ca, services):
    with contextlib.closing(Client(node.port, V5)) as thief:
        thief.send(connect_packet("thief"))
        assert thief.expect(Kind.CONNACK, PATIENCE_SECONDS).code == BANNED
    use_mapped_devices(node, ca)
    use_published_command(node)
    use_rollout(node)
    with contextlib.closing(connect(node, "writer")) as writer:
        writer.publish("notes/car", '{"note": "flat tyre"}', 1)
    request = wait_until(lambda: services.chat.requests, PATIENCE_SECONDS, "the sink's request")[0]
    assert request.json() == {"text": "car: flat tyre"}
