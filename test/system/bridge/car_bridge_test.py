"""A Pi in a car, with a bridge to the centre."""

import contextlib
import socket

import pytest
from access_service import AccessService
from narud_server import DEFAULT_SECTIONS, STATE_RULE, Server, let_pass, wait_until
from ports import free_port
from raw_mqtt import V5
from stored_reports import send_reports, stored_numbers


def section(port, lines="", host="127.0.0.1"):
    return (
        f"connection centre\naddress {host}:{port}\nremote_clientid pi\nrestart_timeout 1\n"
        f"topic vehicles/+/telemetry out 1\n{lines}\n"
    )


def await_bridge(pi):
    wait_until(lambda: pi.status()["bridges"][0]["connected"], 28, "the bridge")
    return pi


@pytest.mark.parametrize("protocol", ["mqttv50", "mqttv311"])
def test_a_failing_acl_service_loses_nothing(start_broker, protocol):
    with contextlib.closing(AccessService()) as service:
        centre = start_broker(f"acl_http_url {service.url}/acl")
        lines = f"notifications false\nbridge_protocol_version {protocol}"
        pi = await_bridge(start_broker("", section(centre.port, lines)))
        service.allow = lambda _: 503
        sent = send_reports(pi, range(50))
        wait_until(lambda: centre.counter("failed_access_calls"), 30, "the failure")
        service.allow = lambda _: 200
        wait_until(lambda: stored_numbers(centre) == sent, 30, "the reports")


@pytest.mark.parametrize("qos", [1, 2])
@pytest.mark.parametrize("reboots", [False, True])
def test_a_backlog_satisfies_no_guard(start_broker, join, reboots, qos):
    port = free_port()
    pi = start_broker("", section(port).replace("out 1", "out 2"))
    wait_until(lambda: "bridge_down" in pi.log(), 30, "the bridge's session")
    join(pi).publish("vehicles/car/telemetry", b'{"speed": 0}', qos)
    if reboots:
        pi.crash_and_restart()
    else:
        let_pass(1)
    centre = start_broker(f"listener {port} 127.0.0.1", DEFAULT_SECTIONS + STATE_RULE)
    wait_until(lambda: centre.api("GET", "/v1/devices/car/state")[0] == 200, 30, "the state")
    join(centre, V5, "car").subscribe("vehicles/car/commands/+", 1)

    def is_sent():
        body = {"name": "immobilise", "guard": {"condition": "speed = 0", "max_age_s": 600}}
        command = centre.api("POST", "/v1/devices/car/commands", body)[1]
        path = f"/v1/devices/car/commands/{command['id']}"
        wait_until(lambda: centre.get(path)["state"] != "queued", 30, "the guard")
        return centre.get(path)["state"] != "rejected"

    assert not is_sent()
    sensor = join(pi)
    wait_until(lambda: sensor.publish("vehicles/car/telemetry", b'{"speed": 0}', qos) and is_sent())


def test_an_answer_with_copied_properties_is_no_loop(start_broker, own_broker, join):
    pi = await_bridge(start_broker("", section(own_broker.port, "topic fan in 1")))
    flow, fan = join(own_broker), join(pi)
    flow.subscribe("vehicles/#", 1)
    fan.subscribe("fan", 1)
    send_reports(pi, [1])
    properties = flow.take().properties
    assert "naru-via" in str(properties)
    flow.publish("fan", b"on", 1, properties=properties)
    assert fan.take().payload == b"on"


def test_an_acl_need_not_allow_the_notification(start_broker, tmp_path):
    (tmp_path / "acl").write_text("topic write vehicles/#\n")
    centre = start_broker(f"acl_file {tmp_path}/acl")
    send_reports(await_bridge(start_broker("", section(centre.port))), [1])
    wait_until(lambda: stored_numbers(centre) == [1], 30, "the report")


def test_an_address_that_does_not_answer_is_passed_over(start_broker, servers, tmp_path):
    port = free_port()
    start_broker(f"listener {port} 127.0.0.2")
    (tmp_path / "hosts").write_text("127.0.0.1 centre\n127.0.0.2 centre\n")
    pi = Server("", section(port, host="centre"))
    script = f'mount --bind {tmp_path}/hosts /etc/hosts && exec "$@"'
    pi.prefix = ["env", "RESOLV_MULTI=on", "unshare", "-m", "sh", "-c", script, "sh"]
    servers.append(pi)
    # A full backlog drops each SYN.
    address = "127.0.0.1", port
    with socket.create_server(address, backlog=0), socket.create_connection(address):
        await_bridge(pi.start())


def test_a_number_can_end_with_the_zero_byte_of_collectd(start_broker, join):
    rule = "rule r\nfrom load\npayload raw\nselect number(payload) as n\nto $state"
    node = start_broker("", rule)
    join(node, V5, "pi").publish("load", b"0.5\0", 1)
    assert node.get("/v1/devices/pi/state")["reported"] == {"n": 0.5}
