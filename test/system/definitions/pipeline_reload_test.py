"""A reload applies the file's rules, streams and sinks."""
import json

import pytest

from narud_server import wait_until
from raw_mqtt import Kind

REPORTS = "stream reports\n\nrule reports\nfrom report/+\nto reports\n"


def reload(broker, sections):
    """Replaces the sections of the file, and returns the status and body of the reload."""
    head = broker.config_file.read_text().removesuffix(f"{broker.sections}\n")
    broker.sections = sections
    broker.config_file.write_text(f"{head}{sections}\n")
    return broker.api("POST", "/v1/config/reload")


def apply(broker, sections):
    assert reload(broker, sections) == (200, {"problems": []})


def file_sink(directory, lines="rotate_after 1s", name="archive", stream="reports"):
    return f"\nsink file {name}\nfrom {stream}\ndirectory {directory}\n{lines}\n"


def publish(client, numbers, topic="report/car"):
    for number in numbers:
        client.publish_unanswered(topic, json.dumps({"n": number}))
    assert all(client.expect(Kind.PUBACK).code < 0x80 for _ in numbers)


def payloads(broker, stream):
    return [json.loads(record["payload"]) for record in broker.records(stream)]


def listed(broker, collection):
    return {each["name"]: each for each in broker.get(f"/v1/{collection}")[collection]}


def written(directory):
    """Returns the numbers in the finished files, sorted."""
    return sorted(json.loads(line)["payload"]["n"] for path in directory.rglob("[!.]*.ndjson")
                  for line in path.read_text().splitlines())


def await_written(directory, numbers):
    wait_until(lambda: numbers[-1] in written(directory), 60, f"the files in {directory}")
    assert written(directory) == list(numbers)


@pytest.mark.core
def test_rules_and_streams_are_added_changed_and_removed(start_broker, join, tmp_path):
    broker = start_broker("", "")
    car = join(broker)
    publish(car, [0])
    apply(broker, REPORTS)
    publish(car, [1])
    (tmp_path / "table.csv").write_text(f"client_id,model\n{car.client_id},van\n")
    models = (f"\nstream models\n\nrule models\nfrom report/#\nlookup {tmp_path}/table.csv\n"
              "select n, lookup('model') as model\nto models\n")
    apply(broker, REPORTS + models)
    publish(car, [2])
    assert listed(broker, "rules")["reports"]["matched"] == 2
    assert broker.api("POST", "/v1/rules/models/disable")[0] == 200

    changed = "stream reports\nretention 1h\n\nrule reports\nfrom news/+\nwhere n > 4\nto reports\n"
    apply(broker, models.replace("report/#", "+/car") + changed)
    publish(car, [3])
    assert broker.api("POST", "/v1/rules/models/enable")[0] == 200
    publish(car, [4, 5], "news/car")
    assert listed(broker, "streams")["reports"]["retention_s"] == 3600
    apply(broker, models)
    publish(car, [6], "news/car")
    assert list(listed(broker, "rules")) == ["models"]
    assert payloads(broker, "models") == [{"n": n, "model": "van"} for n in (2, 4, 5)]

    apply(broker, REPORTS)
    assert payloads(broker, "reports") == [{"n": n} for n in (1, 2, 5)]
    assert car.publish("report/car", b'{"n": 7}', 1).code < 0x80
    apply(broker, REPORTS.replace("to reports", "where n > 0\nto reports"))
    car.publish("report/car", b"not JSON", 1)
    assert [each["rule"] for each in broker.records("dead-letter")] == ["reports"]
    publish(car, range(1000))
    apply(broker, REPORTS.replace("stream reports", "stream reports\nretention_bytes 4k"))
    wait_until(lambda: listed(broker, "streams")["reports"]["records"] < 500, 30, "the size limit")


@pytest.mark.threads
def test_sinks_are_added_changed_and_removed_without_loss_or_repeats(start_broker, join, tmp_path):
    broker = start_broker("", REPORTS)
    car, first, second = join(broker), tmp_path / "first", tmp_path / "second"
    publish(car, range(100))
    for turn in range(1, 7):  # Each change finds an unfinished file, or records in flight.
        for number in range(turn * 100, turn * 100 + 100):
            car.publish_unanswered("report/car", json.dumps({"n": number}))
        apply(broker, REPORTS + file_sink(first, f"rotate_after {turn}h\nrotate_size {turn}k"))
        assert all(car.expect(Kind.PUBACK).code < 0x80 for _ in range(100))
    apply(broker, REPORTS + file_sink(first))
    await_written(first, range(700))

    # A sink keeps its position and its pause across a change of directory, and a removal.
    assert broker.api("POST", "/v1/sinks/archive/pause")[0] == 200
    apply(broker, REPORTS + file_sink(second))
    assert listed(broker, "sinks")["archive"]["state"] == "paused"
    assert broker.api("POST", "/v1/sinks/archive/resume")[0] == 200
    publish(car, range(700, 800))
    apply(broker, REPORTS)
    assert listed(broker, "sinks") == {}
    publish(car, range(800, 900))
    apply(broker, REPORTS + file_sink(second) + file_sink(tmp_path / "copy", name="copy"))
    await_written(second, range(700, 900))
    await_written(tmp_path / "copy", range(900))
    assert written(first) == list(range(700))


def test_a_sink_that_moves_with_an_unfinished_file_loses_and_repeats_nothing(start_broker, join,
                                                                             tmp_path):
    broker = start_broker("", REPORTS + file_sink(tmp_path / "first", "rotate_after 1h"))
    car = join(broker)
    publish(car, range(100))
    wait_until(lambda: any(path.is_file() for path in tmp_path.rglob("*")), 30, "an open file")
    commands = file_sink(tmp_path / "commands", name="log", stream="commands")
    apply(broker, REPORTS + file_sink(tmp_path / "second") + commands)
    publish(car, range(100, 200))
    await_written(tmp_path, range(200))
    assert broker.api("POST", "/v1/devices/car/commands", {"name": "lock"})[0] == 201
    assert [(each["state"], "undelivered" in each) for each in payloads(broker, "commands")] == [
        ("queued", False), ("queued", True)]


def test_a_wrong_file_changes_nothing(start_broker, join, tmp_path):
    good = REPORTS + file_sink(tmp_path / "good")
    broker = start_broker("", good)
    car = join(broker)
    other = "stream other\n\nrule reports\nfrom report/+\nto other\n"
    sink = file_sink(tmp_path / "bad", stream="other")
    faults = [(f"{other}where n >\n{sink}", "where"),
              (f"{other}lookup {tmp_path}/gone.csv\n{sink}", "gone.csv"),
              (f"{other}\nrule lost\nfrom a\nto nowhere\n{sink}", "nowhere"),
              (other + file_sink(tmp_path / "bad"), "reports"),
              (f"{other}{sink}format parchment\n", "parchment"),
              (f"acl_file {tmp_path}/gone.acl\n{other}{sink}", "gone.acl")]
    for number, (sections, word) in enumerate(faults):
        status, answer = reload(broker, sections)
        assert 400 <= status < 500 and word in json.dumps(answer), (sections, answer)
        publish(car, [number])
    assert payloads(broker, "reports") == [{"n": n} for n in range(len(faults))]
    assert "other" not in listed(broker, "streams")
    await_written(tmp_path / "good", range(len(faults)))
    assert not (tmp_path / "bad").exists()
