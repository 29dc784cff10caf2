"""When the agent pings, gives up a connection and tries again, by a clock of the test."""

import errno
import importlib
import types

import pytest

from narud_server import ROOT


@pytest.fixture
def agent(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "tools")
    made = types.SimpleNamespace(now=0, pings=[])
    monkeypatch.setattr("naru_agent.clock.uptime_ms", lambda: made.now * 1000)
    made.retries = importlib.import_module("naru_agent.retries").Retries()
    made.client = client = importlib.import_module("naru_agent.client").Client("car")
    client._keepalive = importlib.import_module("naru_agent.settings").Settings.keep_alive_seconds
    client._sock = types.SimpleNamespace(send=len, recv=bytes, close=lambda: None)
    client.is_connected = lambda: True
    client._send_simple_command = lambda _: made.pings.append(made.now)
    return made


def run(agent, seconds, *, sends_every=0, is_answered=True):
    for agent.now in range(agent.now + 1, agent.now + 1 + seconds):  # noqa: B020
        is_sent = sends_every and agent.now % sends_every == 0
        if is_sent:
            agent.client._sock_send(b"x")
        agent.client._check_keepalive()
        if is_answered and (is_sent or agent.now in agent.pings):
            agent.client._sock_recv(1)


def test_only_a_quiet_link_gets_pings(agent):
    run(agent, 1000, sends_every=100)
    assert agent.pings == []
    run(agent, 500)
    assert agent.pings == [1240, 1480]


def test_an_unanswered_ping_ends_the_connection_within_a_minute(agent):
    with pytest.raises(ConnectionError):
        run(agent, 1000, is_answered=False)
    assert (agent.pings, agent.now) == ([240], 301)


def test_an_unanswered_publish_does_not_wait_for_the_keep_alive(agent):
    agent.client._out_messages[1] = types.SimpleNamespace(payload=b"")
    with pytest.raises(ConnectionError):
        run(agent, 1000, is_answered=False)
    assert (agent.pings, agent.now) == ([30], 61)


@pytest.mark.parametrize(("number", "low", "high"),
                         [(errno.ECONNREFUSED, 150, 300), (errno.ENETUNREACH, 0, 16)])
def test_attempts_that_cost_bytes_are_spaced_out(agent, number, low, high):
    def fail():
        pause = agent.retries.next_pause(None, OSError(number, ""))
        agent.now += pause
        return pause

    while agent.now < 120:
        assert fail() <= 16
    agent.now = 3600
    assert all(low <= fail() <= high for _ in range(100))
    assert agent.retries.next_pause(agent.now - 60, ConnectionError()) <= 1
