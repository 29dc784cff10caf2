"""Each command of naru obeys each global option or refuses it, and each noun has its spellings."""
import contextlib
import json
import os
import re
import socket
import subprocess

import pytest

from command_help import find_commands, read_help
from http_api import run_naru
from narud_server import naru_binary
from scripted_http import Response, ScriptedServer

pytestmark = pytest.mark.timeout(400)  # The first test also reads the help of every command.
PARTS = 4  # All commands together start naru about 1,000 times, which is too long for one test.
# What a command needs beyond a word for each required argument.
ARGUMENTS = {
    "alert set": "x --when a", "alert try": "--when a", "cmd cancel": "x y", "cmd list": "x",
    "completion": "bash", "config check": "x", "config dump": "x", "devices erase": "x --all --yes",
    "devices import-tags": "tags.csv", "lanes move": "1 --to 1", "nodes delete": "1",
    "cluster retire": "1", "pub": "-t a -m b", "sub": "-t a", "rule test": "-c x -t a -m b",
    "store backup": "/none/x", "cluster backup": "/none/x", "zone set": "x --file zone.json",
    "sinks rewind": "x --to=-1h", "bans add": "user x", "bans remove": "user x",
    "firmware rollout": "x x --match x", "apply": "-f streams.json", "diff": "-f streams.json",
}


@pytest.fixture(scope="module")
def helps():
    """The help of each command, by its words after naru."""
    return {each.removeprefix("naru "): read_help(each) for each in find_commands()[1:]}


@pytest.fixture
def api():
    """Refuses each request."""
    with contextlib.closing(ScriptedServer(lambda _: Response(403, {"error": "no"}))) as server:
        yield server


@pytest.fixture
def closed_port():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


def complete_command(command, text, port):
    """Returns the words of a command line that passes the parser."""
    usage = re.search(r"^Usage: .*\[OPTIONS\](.*)", text, re.MULTILINE)[1].split()
    words = ["x" for each in usage if not each.startswith("[")]
    for option in re.findall(r"^  (?:-\w,)?(--[\w-]+).* REQUIRED", text, re.MULTILINE):
        words += [option, "1"]
    address = ["-p", str(port)] if "--host" in text else []
    return [*command.split(), *(ARGUMENTS[command].split() if command in ARGUMENTS else words),
            *address]


@pytest.mark.slow
@pytest.mark.parametrize("part", range(PARTS))
def test_each_command_obeys_or_refuses_each_global_option(helps, api, closed_port, tmp_path, part):
    (tmp_path / "tags.csv").write_text("device,plate\ncar,1\n")
    (tmp_path / "zone.json").write_text('{"type": "Polygon", "coordinates": []}')
    (tmp_path / "streams.json").write_text('{"streams": {}}')
    (tmp_path / "x").write_text("x")
    environment = {"PATH": os.environ["PATH"], "HOME": tmp_path, "NARU_SOCKET": tmp_path / "none"}

    def run(*words):
        api.requests.clear()
        done = subprocess.run([naru_binary(), *words], input="secret\n", text=True, timeout=60,
                              capture_output=True, check=False, cwd=tmp_path, env=environment)
        return done, {each.headers["Authorization"] for each in api.requests}

    run("context", "set", "saved", "--url", api.url, "--token", "of-context")
    options = {"--socket": ["given.sock"], "--url": [api.url], "--token": ["given"],
               "--api-cafile": ["x"], "--context": ["saved"], "--require-complete": []}
    listed = re.findall(r"^  (--[\w-]+)", read_help("naru").split("Options:")[1], re.MULTILINE)
    assert set(listed) == {*options, "--version", "--json"}
    ignored = []
    for command, text in list(helps.items())[part::PARTS]:
        if command in ("help", "context set") or re.search(r"Usage: .* SUBCOMMAND", text):
            continue
        words = complete_command(command, text, closed_port)
        done, tokens = run("--url", api.url, "--token", "given", *words)
        if "does not take --url" in done.stderr:
            for option, value in options.items():
                if option == "--socket":  # Released scripts give it to every command.
                    continue
                done, tokens = run(option, *value, *words)
                assert done.returncode == 2 and f"does not take {option}" in done.stderr, done
                assert not tokens
        elif (tokens != {"Bearer given"}
              or run("--context", "saved", *words)[1] != {"Bearer of-context"}
              or "given.sock" not in run("--socket", "given.sock", *words)[0].stderr
              or "--api-cafile needs" not in run("--api-cafile", "x", *words)[0].stderr):
            ignored.append((words, done.stderr))
    assert not ignored


def test_variables_do_not_disturb_a_command_without_the_api(broker, api, join):
    listener = join(broker)
    listener.subscribe("door", 1)
    done = run_naru(broker, "pub", "-p", broker.port, "-t", "door", "-m", "open", NARU_URL=api.url,
                    NARU_TOKEN="t", NARU_API_CAFILE="none", NARU_CONTEXT="none")
    assert (done.returncode, done.stderr, listener.take().payload) == (0, "", b"open")
    assert run_naru(broker, "status", NARU_TOKEN="t", NARU_API_CAFILE="none").returncode == 0


def test_json_is_obeyed_by_commands_that_only_confirm(start_broker, tmp_path):
    broker = start_broker("", f"stream s\nrule r\nfrom a\nto s\nsink file out\nfrom s\n"
                              f"directory {tmp_path}\n")
    (tmp_path / "passwords").write_text("user:$7$101$AAAA$AAAA\n")
    for words in ("rule disable r", "rule enable r", "sinks pause out", "sinks resume out",
                  f"passwd -D {tmp_path}/passwords user"):
        assert isinstance(json.loads(run_naru(broker, "--json", *words.split()).stdout), dict)


@pytest.mark.parametrize("answer", [
    Response(body={"devices": [], "missing": [2]}),
    Response(body={"devices": [], "missing": [], "missing_lanes": 3}),
    Response(body={"devices": []}, headers={"Warning": '299 naru "its copy may be out of date"'}),
])
def test_a_script_can_require_a_complete_answer(broker, api, answer):
    words = ["--url", api.url, "--json", "devices", "list"]
    api.script = lambda _: answer
    warned, refused = run_naru(broker, *words), run_naru(broker, *words, "--require-complete")
    assert (warned.returncode, warned.stdout) == (0, "[]\n") and warned.stderr
    assert (refused.returncode, refused.stdout) == (1, "") and warned.stderr in refused.stderr
    assert run_naru(broker, "devices", "list", "--require-complete").returncode == 0


def test_each_noun_lists_in_each_spelling(helps, broker, api):
    def requests_of(*words):
        api.requests.clear()
        done = run_naru(broker, "--url", api.url, *words)
        return done.returncode, done.stderr, [each.target for each in api.requests]

    nouns = [each.split()[:-1] for each in helps if each.endswith(" list")]
    assert len(nouns) > 20
    for *parents, noun in nouns:
        other = noun.removesuffix("s") if noun.endswith("s") else f"{noun}s"
        expected = requests_of(*parents, noun, "list")
        for spelling in {noun} if noun in ("held", "retained") else {noun, other}:
            for verb in [], ["ls"]:
                assert requests_of(*parents, spelling, *verb) == expected, (spelling, verb)
    assert requests_of("device", "--offline") == requests_of("devices", "list", "--offline")
    assert "did you mean 'show'" in requests_of("device", "shwo", "car")[1]
    assert requests_of("--token", "devices", "devices")[2]


def test_the_help_of_a_noun_has_one_list_of_subcommands(helps):
    for command, text in helps.items():
        headings = re.findall(r"^([A-Z][\w ,]+):\n  [a-z]", text.partition("\nOptions:")[2],
                              re.MULTILINE)
        assert "SUBCOMMAND" not in text or headings == ["Subcommands"], command
