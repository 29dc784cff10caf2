"""Runs one client dialogue against mosquitto and against narud, with the same configuration.

In the configuration, {0} and {1} are free ports, {dir} is a directory with the given files, and
{remote} is the port of a plain mosquitto for a bridge to connect to.
"""
import contextlib
import os
import pathlib
import tempfile

from mosquitto_server import Mosquitto
from narud_server import Server
from ports import free_port
from raw_mqtt import V311, Client, Closed, Kind, connect_packet

LISTENER = "listener {0} 127.0.0.1\nallow_anonymous true\n"
# The password "secret".
SECRET = ("$7$101$rzqJhzfPgg4XV9O5$VZkTkHDIfUApP09mXkYmr9+xb+VAZBC78uaJF6QwfBgnom+"
          "Yjv4PwvSQbRM/YflQMH+De984uEstx2YM5s+jXw==")


class Site:
    """What a dialogue can reach: the broker's ports, and the remote broker of its bridge."""

    def __init__(self, stack, ports, remote, is_mosquitto):
        self.is_mosquitto = is_mosquitto
        self.stack = stack
        self.ports = ports
        self.remote = remote

    def open(self, listener=0, version=V311):
        port = self.remote.port if listener == "remote" else self.ports[listener]
        return self.stack.enter_context(contextlib.closing(Client(port, version)))

    def join(self, client_id, listener=0, version=V311, **options):
        client = self.open(listener, version)
        client.client_id = client_id
        client.connect(client_id, **options)
        return client

    def is_accepted(self, client_id, listener=0, version=V311, **options):
        client = self.open(listener, version)
        client.send(connect_packet(client_id, version=version, **options))
        try:
            return client.expect(Kind.CONNACK).code == 0
        except Closed:
            return False


def _start_mosquitto(stack, text, port):
    server = stack.enter_context(contextlib.closing(Mosquitto(persistent=False)))
    server.port = port
    server.config_file.write_text(text + ("\nuser root\n" if os.getuid() == 0 else "\n"))
    server.start()


def _start_narud(stack, text, _port):
    # The remark keeps Server from adding a line of its own.
    server = Server(text + "\n# allow_anonymous", sections="")
    stack.enter_context(contextlib.closing(server)).start()


def _run(start, config, dialogue, files):
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for name, content in files.items():
            (directory / name).write_text(content)
        remote = None
        if "{remote}" in config:
            remote = stack.enter_context(contextlib.closing(Mosquitto(persistent=False))).start()
        ports = [free_port(), free_port()]
        start(stack, config.format(*ports, dir=directory, remote=remote and remote.port), ports[0])
        return dialogue(Site(stack, ports, remote, start is _start_mosquitto))


def outcomes(config, dialogue, files=None):
    """Returns what the dialogue returns with mosquitto, and what it returns with narud."""
    return tuple(_run(start, config, dialogue, files or {})
                 for start in (_start_mosquitto, _start_narud))
