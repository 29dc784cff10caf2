"""Saved contexts of naru: which broker a command reaches, and which token it sends there."""
import contextlib
import json
import os
import stat
import subprocess

import pytest

from http_api import ApiClient, create_token, with_api
from narud_server import naru_binary
from scripted_http import Response, ScriptedServer
from terminal_session import type_line


class User:
    """Has an own home directory, and the contexts `prod` and `test` with tokens of those names."""

    def __init__(self, home, servers):
        self.home, self.servers = home, servers
        self.file = home / ".config/naru/contexts.json"
        for name, server in servers.items():
            self.run("context", "set", name, "--url", server.url, "--token-file", "-",
                     stdin=f"secret-{name}\r\n")

    def run(self, *words, code=0, stdin="", **variables):
        done = subprocess.run([naru_binary(), *map(str, words)], input=stdin, text=True, timeout=60,
                              capture_output=True, check=False, cwd=self.home,
                              env={"HOME": self.home, **variables})
        assert done.returncode == code and "secret-" not in done.stdout + done.stderr, done
        return done

    def calls(self, *words, **options):
        """Lists the devices. Returns the name of each broker that was called, and the token."""
        for server in self.servers.values():
            server.requests.clear()
        self.run(*words, "devices", **options)
        return [(name, request.headers.get("Authorization", "").removeprefix("Bearer "))
                for name, server in self.servers.items() for request in server.requests]


@pytest.fixture
def user(tmp_path):
    if any(os.path.exists(f"{each}/naru/naru.sock") for each in ("/run", "/var/lib")):
        pytest.skip("this machine runs a broker")
    with contextlib.ExitStack() as stack:
        yield User(tmp_path, {
            name: stack.enter_context(
                contextlib.closing(ScriptedServer(lambda _: Response(body={"devices": []}))))
            for name in ("prod", "test")})


def test_contexts_are_saved_privately_listed_and_deleted(user):
    assert stat.S_IMODE(user.file.stat().st_mode) == 0o600
    user.run("context", "use", "prod")
    listed = json.loads(user.run("contexts", "--json").stdout)
    assert [(each["name"], each["selected"], each["has_token"]) for each in listed] == [
        ("prod", True, True), ("test", False, True)]
    assert "NARU_URL is set" in user.run("context", "ls", NARU_URL="http://a").stderr
    assert "no context is selected" in user.run("context", "delete", "prod").stdout
    assert "secret-prod" not in user.file.read_text()
    assert "these are saved: test" in user.run("--context", "prod", "status", code=2).stderr


def test_options_and_variables_win_over_the_selection(user):
    test = user.servers["test"].url
    user.run("context", "use", "prod")
    assert user.calls() == [("prod", "secret-prod")]
    assert "using the selected context 'prod'" in user.run("devices").stderr
    assert user.run("--context", "prod", "devices").stderr == ""
    assert user.calls("--context", "test") == [("test", "secret-test")]
    assert user.calls(NARU_CONTEXT="test") == [("test", "secret-test")]
    assert user.calls("--token", "given") == [("prod", "given")]
    assert user.calls("--url", test) == user.calls(NARU_URL=test) == [("test", "")]
    assert user.calls(NARU_URL=test, NARU_CONTEXT="prod") == [("test", "")]
    assert user.calls("--socket", "none", code=3) == user.calls(NARU_SOCKET="none", code=3) == []
    user.run("context", "use", "--none")
    assert user.calls(code=3) == []


def test_a_token_reaches_only_its_own_broker(user):
    of_test = {"NARU_URL": user.servers["test"].url, "NARU_TOKEN": "of-test"}
    user.run("context", "use", "prod")
    assert user.calls("--context", "prod", **of_test) == [("prod", "secret-prod")]
    assert user.calls(NARU_TOKEN="of-test", code=2) == []
    user.run("context", "set", "prod", "--url", user.servers["prod"].url, **of_test)
    assert user.calls() == [("prod", "secret-prod")]
    user.run("context", "set", "test", "--url", user.servers["prod"].url)
    assert user.calls("--context", "test") == [("prod", "")]
    user.run("context", "set", "prod", "--unset", "token", **of_test)
    assert user.calls() == user.calls("--context", "prod", **of_test) == [("prod", "")]
    assert user.calls(NARU_TOKEN="jwt", code=2) == []
    assert user.calls(NARU_TOKEN="jwt", NARU_CONTEXT="prod") == [("prod", "jwt")]


def test_a_script_for_the_local_broker_is_not_redirected(user, broker):
    (user.home / "var").mkdir()
    (user.home / "var/naru.sock").symlink_to(broker.api_socket)
    user.run("context", "use", "prod")
    assert user.calls(code=2) == []
    assert user.calls(NARU_CONTEXT="prod") == [("prod", "secret-prod")]
    published = user.run("pub", "-p", broker.port, "-t", "a", "-m", "b")
    assert "context 'prod' applies only to the API" in published.stderr
    user.run("context", "set", "local", "--socket", "var/naru.sock")
    user.run("context", "use", "local")
    assert user.run("health").stdout == "ready\n"


def test_a_question_names_the_context(user, start_broker):
    broker = start_broker(with_api())
    assert broker.api("PATCH", "/v1/devices/car1/state", {"desired": {"locked": True}})[0] == 200
    (user.home / "token").write_text(create_token(broker) + "\n", encoding="utf-16")
    user.run("context", "set", "prod", "--url", ApiClient(broker).url, "--token-file", "token")
    user.run("context", "use", "prod")
    screen = type_line(f"env -i HOME={user.home} {naru_binary()} devices state car1 --delete",
                       user.home)
    assert "Context 'prod': Continue? [y/N]" in screen and "status=1" in screen
    assert "using the selected" not in screen


@pytest.mark.parametrize("words, said", [
    ("set a", "either --url or --socket"),
    ("set a/b --socket s", "a name has"),
    ("set a --url host:1", "http://HOST:PORT"),
    ("set a --socket s --token secret-a", "--token needs --url"),
    ("set a --url http://h --token-file -", "gave no token"),
    ("set a --url https://h --api-cafile none", "cannot read"),
    ("use", "or --none"),
    ("use a", "there is no context 'a'"),
])
def test_bad_arguments_change_nothing(user, words, said):
    before = user.file.read_text()
    assert said in user.run("context", *words.split(), code=2).stderr
    assert user.file.read_text() == before


def test_a_bad_file_is_named_and_stops_only_commands_that_need_it(user):
    user.run("context", "use", "prod")
    saved = user.file.read_text()
    user.file.write_text(saved, encoding="utf-16", newline="\r\n")
    assert user.calls() == [("prod", "secret-prod")]
    for text in (saved[:-20], "[]", "", saved.replace('"token"', '"tokn"'),
                 saved.replace("selected", "current")):
        user.file.write_text(text)
        assert str(user.file) in user.run("devices", code=2).stderr
        assert user.calls(NARU_URL=user.servers["test"].url) == [("test", "")]
    user.file.write_text(saved)
    user.file.chmod(0o644)
    assert "chmod 600" in user.run("devices", code=2).stderr
