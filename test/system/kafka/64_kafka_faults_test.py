"""What was acknowledged is in Kafka, whatever ends narud, fills its disk or cuts its wire while a
backlog drains; exactly once, where that was asked for."""
import json
import os
import pathlib
import signal

import pytest

import bounds
import narud_server
from kafka_checks import (IN_FLIGHT, Devices, await_drained, await_state, check, sections, send,
                          sink)
from narud_server import Server, let_pass, wait_until
from raw_mqtt import V5, keep
from small_disk import SmallDisk

LONG = os.environ.get("NARU_TEST_MODE") == "long"
ENDS = 10
HANGS_FOR = 600 if LONG else 5

ONCE = "exactly_once true"
PROMISES = pytest.mark.parametrize("promise", ["", ONCE], ids=["at-least-once", "exactly-once"])


def kill(broker):
    broker.kill9()


def cut_power(broker):
    """Nothing that was not synced is there afterwards."""
    broker.expected_to_run = False
    broker.send_signal(signal.SIGUSR2)
    broker.process.wait(narud_server.STOP_SECONDS)


def repeated_most(promise, crashes):
    return 0 if promise else crashes * IN_FLIGHT


@pytest.mark.parametrize("end, promise", [(kill, ONCE), (cut_power, "")] + LONG * [
    (kill, ""), (cut_power, ONCE)])
def test_ends_of_narud_while_a_backlog_drains_lose_nothing(kafka, start_broker, join, unique, end,
                                                           promise):
    """Kafka restarts among it, too."""
    topic = kafka.create_topic(unique("ends"))
    binary = str(pathlib.Path(narud_server.narud_binary()).parent / "narud_power_loss")
    broker = start_broker("", sections(kafka, topic, promise), binary)
    devices = Devices(join)
    for turn in range(ENDS):
        kafka.hang()
        devices.send(broker, 3000 if LONG else 300)
        if turn == ENDS // 2:
            kafka.stop()
        kafka.go_on()
        before = sink(broker)["delivered"]
        wait_until(lambda b=before: sink(broker)["delivered"] > b, 60, "a record on its way")
        end(broker)
        broker.start()
    await_drained(broker)
    check(kafka.records(topic), devices.acknowledged, repeated_most(promise, ENDS + 1))


@PROMISES
def test_a_wire_that_loses_all_packets_loses_no_record(kafka, start_broker, join, unique, promise):
    topic = kafka.create_topic(unique("wire"))
    text = sections(kafka, topic, promise).replace(kafka.address, kafka.wire.address)
    broker = start_broker("", text)
    devices = Devices(join)
    for _ in range(10 if LONG else 2):
        devices.send(broker, 300)
        kafka.wire.cut()
        devices.send(broker, 300)
        await_state(broker, "stalled")
        devices.send(broker, 300)
        kafka.wire.heal()
        await_drained(broker, 120)
    assert check(kafka.records(topic), devices.acknowledged) == 0


def test_a_kafka_that_hangs_under_transactions(kafka, start_broker, join, unique):
    """For ten minutes with --long: more than a transaction lasts, and than a sink waits before it
    makes another connection."""
    topic = kafka.create_topic(unique("hangs"))
    broker = start_broker("", sections(kafka, topic, "exactly_once true"))
    devices = Devices(join)
    devices.send(broker, 300)
    kafka.hang()
    for _ in range(10):
        devices.send(broker, 100)
        let_pass(HANGS_FOR / 10)
    kafka.go_on()
    await_drained(broker, 120)
    assert check(kafka.records(topic), devices.acknowledged) == 0


@pytest.mark.skipif(os.geteuid() != 0, reason="mounts a file system")
def test_a_disk_that_fills_while_kafka_is_away_keeps_room_for_commands(kafka, servers, join,
                                                                       unique):
    topic = kafka.create_topic(unique("full"))
    server = Server("stream_disk_percent 60\n", sections(kafka, topic))
    servers.append(server)
    disk = SmallDisk(server)
    try:
        broker = server.start()
        car = join(broker, V5, "car1", **keep(V5))
        car.subscribe("vehicles/car1/commands/+", 1)
        car.subscribe("inbox/car1", 1)
        car.disconnect()
        kafka.hang()
        sender, kept, filler = join(broker), [], os.urandom(6000).hex()
        while len(kept) < 100_000:
            payload = json.dumps({"n": len(kept), "filler": filler})
            if sender.publish("report/a", payload, 1).code not in (0, 0x10):
                break
            kept.append(len(kept))
        assert 100 < len(kept) < 100_000
        assert any("full" in problem for problem in broker.status()["problems"])
        status, command = broker.api("POST", "/v1/devices/car1/commands", {"name": "unlock"})
        assert (status, command["state"]) == (201, "queued")
        assert sender.publish("inbox/car1", "hello", 1).code == 0
        kafka.go_on()
        await_drained(broker)
        check(kafka.records(topic), {"a": kept}, IN_FLIGHT)
    finally:
        if server.running():
            server.terminate()
        disk.close()
        server.close()


@pytest.mark.measures
def test_records_behind_a_refused_one_are_not_slow(kafka, start_broker, join, unique):
    """One too large among many of one device, and batches larger than the topic takes."""
    topic = kafka.create_topic(unique("quick"), 1, max_message_bytes=100_000)
    text = sections(kafka, topic, "max_record_size 150000\ncompression none")
    broker = start_broker("", text.replace(f"in_flight_records {IN_FLIGHT}", ""))
    broker.api("POST", "/v1/sinks/main/pause")
    await_state(broker, "paused")
    car = join(broker)
    send(car, "a", range(4000))
    car.publish("report/a", json.dumps({"n": 4000, "filler": "x" * 120_000}), 1)
    send(car, "a", range(4001, 8000))
    broker.api("POST", "/v1/sinks/main/resume")
    await_drained(broker, bounds.deadline(20, otherwise=120))  # At 170 a second it took 47.
    fit = [number for number in range(8000) if number != 4000]
    check(kafka.records(topic), {"a": fit}, 8000)
    letter, = broker.records("dead-letter")
    assert json.loads(letter["payload"])["n"] == 4000
