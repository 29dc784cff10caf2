"""A TCP proxy that can be slow or stall, and counts its bytes."""

import contextlib
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from fault_proxy import beside, end
from narud_server import let_pass


class MobileLink:
    def __init__(self, target_port, bytes_per_second=None):
        self.rate = bytes_per_second
        self.delay = 0  # Seconds in each direction. Once it is set, it must not return to 0.
        self.bytes = 0
        self.uplink, self.downlink = threading.Event(), threading.Event()  # Clear one to stall it.
        self.uplink.set()
        self.downlink.set()
        self.sockets = [socket.create_server(("127.0.0.1", 0))]
        self.port = self.sockets[0].getsockname()[1]
        beside(self._accept, target_port)

    def _accept(self, target_port):
        while True:
            near = self.sockets[0].accept()[0]
            far = socket.create_connection(("127.0.0.1", target_port))
            self.sockets += [near, far]
            beside(self._carry, near, far, self.uplink)
            beside(self._carry, far, near, self.downlink)

    def _carry(self, source, target, flows):
        def send_at(moment, data):
            let_pass(max(0, moment - time.monotonic()))
            target.sendall(data)

        with contextlib.suppress(OSError), ThreadPoolExecutor(1) as later:
            while data := source.recv(1400):
                flows.wait()
                self.bytes += len(data)
                if self.rate:
                    let_pass(len(data) / self.rate)
                if self.delay:
                    later.submit(send_at, time.monotonic() + self.delay, data)
                else:
                    target.sendall(data)
        end(source, target)

    def cut(self):
        """Ends the present connections, and loses what a stall holds."""
        end(*self.sockets[1:])

    def close(self):
        self.uplink.set()
        self.downlink.set()
        end(*self.sockets)
