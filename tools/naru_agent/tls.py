"""Resumes the TLS session of the last connection, which spares a link the certificates."""

import socket
import ssl
from pathlib import Path
from typing import Any

from .settings import Settings

HANDSHAKE_SECONDS = 30


class ResumingContext(ssl.SSLContext):
    session: ssl.SSLSession | None = None

    def wrap_socket(self, sock: socket.socket, *arguments: Any, **options: Any) -> ssl.SSLSocket:
        """Shakes hands at once, because Paho would wait a whole Keep Alive for that."""
        sock.settimeout(HANDSHAKE_SECONDS)
        options |= {"session": self.session, "do_handshake_on_connect": True}
        return super().wrap_socket(sock, *arguments, **options)


class TlsSessions:
    """Outlives the connections. A session belongs to its context, and so to the files of that."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._context: ResumingContext | None = None
        self._files: list[bytes] = []

    def context(self) -> ResumingContext:
        """A renewed certificate gets a new context, and so a full handshake."""
        settings = self._settings
        names = settings.ca_file, settings.cert_file, settings.key_file
        files = [Path(name).read_bytes() for name in names if name]
        if self._context is None or files != self._files:
            context = ResumingContext(ssl.PROTOCOL_TLS_CLIENT)
            # OpenSSL would discard the session of a cut connection. MQTT's packets have lengths.
            context.options |= ssl.OP_IGNORE_UNEXPECTED_EOF
            context.load_verify_locations(settings.ca_file)
            if settings.cert_file:
                context.load_cert_chain(settings.cert_file, settings.key_file or None)
            self._context, self._files = context, files
        return self._context

    def remember(self, stream: object) -> None:
        """Call after the CONNACK, with which the broker sends its ticket."""
        if self._context and isinstance(stream, ssl.SSLSocket):
            self._context.session = stream.session
