"""Headers of the PROXY protocol."""

import socket
import struct


def proxy_header(source="203.0.113.9", name=b"car1"):
    """Returns a header of version 2 that reports a verified certificate."""
    tls = b"\x07\0\0\0\0" + struct.pack(">BH", 0x22, len(name)) + name
    body = socket.inet_aton(source) + bytes(4) + struct.pack(">HHBH", 41000, 1, 0x20, len(tls))
    return b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack(">H", len(body + tls)) + body + tls
