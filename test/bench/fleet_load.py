"""Runs naru_fleet_load. fleet_load.cpp describes its commands."""
import contextlib
import json
import resource
import select
import subprocess

from narud_server import build_directory

ANSWER_SECONDS_MAX = 600


def raise_file_limit():
    """Call this before the nodes start, which inherit the limit."""
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))


@contextlib.contextmanager
def connect_cars(nodes, cars, sessions="persistent", has_tls=False):
    """Yields the process, for ask()."""
    ports = [f"tls:{node.port}" if has_tls else str(node.port) for node in nodes]
    with subprocess.Popen([build_directory() / "naru_fleet_load", str(cars), sessions, *ports],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
        try:
            yield load
        finally:
            load.kill()


def ask(load, *command):
    """Returns the figures with which the load answers the command."""
    print(*command, file=load.stdin, flush=True)
    assert select.select([load.stdout], [], [], ANSWER_SECONDS_MAX)[0], "the load does not answer"
    answer = load.stdout.readline()
    assert answer, "the load has failed"
    return json.loads(answer)
