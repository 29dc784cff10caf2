"""Ports for servers that must know their port before they start, or keep it across a restart.

A port found by binding port 0 is not safe for that: while the server is down, the kernel may give
the port to a listener or an outgoing connection of another test. These ports lie below the
kernel's ephemeral range. A socket in the abstract Unix namespace reserves each port against other
test processes, and the kernel releases that socket when its process exits.
"""
import collections
import pathlib
import random
import socket

LOWEST = 10_000
RESERVATIONS_MAX = 64  # Per process; more than one test and its module's fixtures need.
ATTEMPTS_MAX = 1_000

_reservations = collections.deque()  # Oldest first.
_random = random.SystemRandom()


def _first_ephemeral_port():
    return int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])


def _reserve(port):
    """Returns False if another test has reserved the port or a socket is bound to it."""
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind(f"\0naru-test-port-{port}")
        for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
            with socket.socket(type=kind) as probe:
                probe.bind(("127.0.0.1", port))
    except OSError:
        reservation.close()
        return False
    _reservations.append(reservation)
    if len(_reservations) > RESERVATIONS_MAX:
        _reservations.popleft().close()
    return True


def free_port():
    """Reserves and returns a port that is free on 127.0.0.1 for both TCP and UDP."""
    end = _first_ephemeral_port()
    if end < LOWEST + ATTEMPTS_MAX:  # The ephemeral range leaves no room: only reservations help.
        end = 65_536
    for _ in range(ATTEMPTS_MAX):
        port = _random.randrange(LOWEST, end)
        if _reserve(port):
            return port
    raise OSError(f"no free port between {LOWEST} and {end}")
