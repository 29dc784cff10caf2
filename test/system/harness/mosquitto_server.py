"""A real mosquitto in a directory of its own, on a port that was free."""
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile

from narud_server import wait_until
from ports import free_port

BINARY = "/usr/sbin/mosquitto"


class Mosquitto:
    """sections: lines behind the listener, such as a `connection`."""

    def __init__(self, sections="", persistent=True):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="naru-mosquitto-"))
        self.port = free_port()
        self.database = self.directory / "mosquitto.db"
        self.config_file = self.directory / "mosquitto.conf"
        lines = [f"listener {self.port} 127.0.0.1", "allow_anonymous true"]
        if persistent:
            lines += ["persistence true", f"persistence_location {self.directory}/"]
        if os.getuid() == 0:
            lines.append("user root")  # It may write to its directory.
        self.config_file.write_text("\n".join(lines + [sections]) + "\n")
        self.process = None

    def start(self):
        log = open(self.directory / "mosquitto.log", "ab")
        with log:
            self.process = subprocess.Popen([BINARY, "-c", str(self.config_file)],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(self._answers, 20.0, "mosquitto's listener")
        return self

    def _answers(self):
        assert self.process.poll() is None, self.log()
        try:
            socket.create_connection(("127.0.0.1", self.port), timeout=1).close()
        except ConnectionRefusedError:
            return False
        return True

    def save(self):
        """Writes mosquitto.db now."""
        self.database.unlink(missing_ok=True)  # Two saves can have the same modification time.
        self.process.send_signal(signal.SIGUSR1)
        wait_until(self.database.exists, 10.0, "mosquitto.db")
        # mosquitto clears its flag only after it has renamed the file, and so would miss a signal
        # that comes at once. It has cleared the flag when it serves a connection again.
        with socket.create_connection(("127.0.0.1", self.port), timeout=10) as connection:
            connection.shutdown(socket.SHUT_WR)
            assert connection.recv(1) == b""
        return self.database

    def stop(self):
        if self.process is not None and self.process.poll() is None:
            self.process.terminate()
            self.process.wait(20)

    def log(self):
        return (self.directory / "mosquitto.log").read_text(errors="replace")

    def close(self):
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)
