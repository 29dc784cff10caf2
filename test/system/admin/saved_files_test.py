"""Files as Windows editors save them, and JSON as firmware sends it, against the real programs."""
import json
import subprocess

import pytest

from both_brokers import SECRET
from narud_server import naru_binary, narud_binary, wait_until
from raw_mqtt import V5

FORMS = {
    "bom": lambda text: b"\xef\xbb\xbf" + text.replace("\n", "\r\n").encode(),
    "utf16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "utf16be": lambda text: b"\xfe\xff" + text.encode("utf-16-be"),
    "cr-and-tabs": lambda text: text.replace("\n", "\r").replace(" ", "\t").encode(),
}


def run(directory, *command, **options):
    return subprocess.run(command, cwd=directory, text=True, capture_output=True, timeout=60,
                          check=False, **options)


@pytest.mark.parametrize("form", FORMS)
def test_configuration_passwords_and_acl_are_read_in_any_form(start_broker, join, tmp_path, form):
    files = {"a.conf": f"password_file {tmp_path}/passwords\nacl_file {tmp_path}/acl\n",
             "passwords": f"anna:{SECRET}\n", "acl": "user anna\n # hers\ntopic read mine\n"}
    for name, text in files.items():
        (tmp_path / name).write_bytes(FORMS[form](text))
    anna = join(start_broker(f"include_dir {tmp_path}"), username="anna", password="secret")
    assert anna.subscribe_many([("mine", 0), ("other", 0)]) == [0, 0x87]


@pytest.mark.parametrize("form", FORMS)
def test_passwd_changes_a_file_in_any_form(tmp_path, form):
    path = tmp_path / "passwords"
    path.write_bytes(FORMS[form](f"anna:{SECRET}\nbob:{SECRET}\nanna:{SECRET}\n"))
    assert run(tmp_path, naru_binary(), "passwd", "-D", "passwords", "anna").returncode == 0
    assert path.read_text() == f"bob:{SECRET}\n"


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_utf16_without_a_mark_is_refused_with_the_remedy(tmp_path, encoding):
    (tmp_path / "a.conf").write_text("allow_anonymous true\n", encoding=encoding)
    checked = run(tmp_path, narud_binary(), "--check", "-c", "a.conf")
    assert checked.returncode != 0 and "save it as UTF-8" in checked.stderr


def test_a_bad_password_line_is_named_at_a_check_a_start_and_a_reload(start_broker, tmp_path):
    path = tmp_path / "passwords"
    path.write_text(f"anna:{SECRET}\nguest:hunter2\nanna:{SECRET}\n")
    broker = start_broker(f"password_file {path}")
    checked = run(broker.directory, narud_binary(), "--check", "-c", broker.config_file)
    reloaded = broker.api("POST", "/v1/config/reload")
    assert (checked.returncode, reloaded[0]) == (0, 200)
    for said in checked.stderr, broker.log(), json.dumps(reloaded[1]):
        assert f"{path}:2: warning: " in said and f"{path}:3: warning: " in said
        assert "hunter2" not in said


def test_a_table_with_doubts_gets_a_notice(tmp_path):
    (tmp_path / "a.csv").write_text('unit,km\nV1,"1,800"\n')
    (tmp_path / "b.json").write_text('[{"depot": 3, "km": 1, "unit": "V1"}]')
    rule = "rule {0}\nfrom r\nlookup {0}\nselect lookup('km') as km\nto out\n"
    (tmp_path / "a.conf").write_text("stream out\n" + rule.format("a.csv") + rule.format("b.json"))
    checked = run(tmp_path, narud_binary(), "--check", "-c", "a.conf")
    assert checked.returncode == 0
    assert "a.csv: notice: line 2: '1,800' can be 1.800 or 1800" in checked.stderr
    assert "by the first of 'depot', 'unit' that a message has" in checked.stderr


def test_firmware_json_reaches_state_and_commands(own_broker, join):
    van = join(own_broker, V5, "van1")
    van.subscribe("vehicles/van1/commands/+", 1)
    van.publish("vehicles/van1/telemetry", b'{"speed":12,"temp":nan}\0', 1)
    van.publish("$state/van1/update", b'{"reported":{"locked":true}}\0\0', 1)
    assert own_broker.get("/v1/devices/van1/state")["reported"] == {"speed": 12, "locked": True}
    own_broker.api("POST", "/v1/devices/van1/commands", {"name": "unlock", "id": "k1"})
    reply = van.take().topic + "/reply"
    van.publish(reply, b'{"state":succeeded}', 1)
    van.publish(reply, b'{"status":"succeeded"}', 1)
    assert own_broker.counter("unreadable_replies") == 2
    wait_until(lambda: "unexpected 0x73 at byte 9" in own_broker.log(), what="the log line")
    van.publish(reply, b'{"state":"succeeded","result":[inf]}\0', 1)
    command = own_broker.get("/v1/devices/van1/commands/k1")
    assert (command["state"], command["result"]) == ("succeeded", [None])
