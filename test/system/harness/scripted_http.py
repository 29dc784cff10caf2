"""An HTTP server on loopback whose responses a test scripts. It can also stand before a real server
and add faults."""

import contextlib
import dataclasses
import http.client
import http.server
import json
import socket
import ssl
import sys
import threading

from ports import free_port


@dataclasses.dataclass
class Request:
    method: str
    target: str  # The path and the query, as sent.
    headers: http.client.HTTPMessage
    body: bytes

    def json(self):
        return json.loads(self.body)

    def lines(self):
        return [json.loads(line) for line in self.body.splitlines()]


@dataclasses.dataclass
class Response:
    status: int = 200
    body: object = b""  # Bytes, a string, or a value that is sent as JSON.
    headers: dict = dataclasses.field(default_factory=dict)

    def encoded(self):
        if isinstance(self.body, bytes):
            return self.body
        return (self.body if isinstance(self.body, str) else json.dumps(self.body)).encode()


def forward(request, port):
    """Passes the request to a server unchanged, so that its signature holds. Returns None if that
    server is down."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.putrequest(
            request.method, request.target, skip_host=True, skip_accept_encoding=True
        )
        for name, value in request.headers.items():
            connection.putheader(name, value)
        connection.endheaders(request.body)
        answer = connection.getresponse()
        dropped = ("content-length", "transfer-encoding", "connection")
        headers = {
            name: value for name, value in answer.getheaders() if name.lower() not in dropped
        }
        return Response(answer.status, answer.read(), headers)
    return None


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1

    def respond(self):
        size = int(self.headers.get("Content-Length", 0))
        request = Request(self.command, self.path, self.headers, self.rfile.read(size))
        response = self.server.owner.handle(request) if len(request.body) == size else None
        if response is None:
            self.close_connection = True
            return
        body = response.encoded()
        self.send_response_only(response.status)
        for name, value in {**response.headers, "Content-Length": len(body)}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = respond  # noqa: N815

    def log_message(self, *_):
        pass


class _Listener(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def get_request(self):
        connection, address = super().get_request()
        if self.owner.tls:
            connection = self.owner.tls.wrap_socket(
                connection, server_side=True, do_handshake_on_connect=False
            )
        self.owner.connections.append(connection)
        return connection, address

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), OSError):  # Clients give up and die in these tests.
            super().handle_error(request, client_address)


class ScriptedServer:
    """`script` gets each Request and returns a Response, or None to close the connection. A test
    may replace it at any time. `requests` lists what has arrived."""

    def __init__(self, script=lambda request: Response(), certificate=None, client_ca=None):
        self.script = script
        self.requests = []
        self.connections = []
        self.port = free_port()
        self.tls = None
        if certificate:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(*certificate)
        if client_ca:
            self.tls.load_verify_locations(client_ca)
            self.tls.verify_mode = ssl.CERT_REQUIRED
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}"
        self.listener = None
        self.start()

    def handle(self, request):
        self.requests.append(request)
        return self.script(request)

    def start(self):
        self.listener = _Listener(("127.0.0.1", self.port), _Handler)
        self.listener.owner = self
        threading.Thread(target=self.listener.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        """Ends the open connections too. start() opens the same port again."""
        if self.listener:
            self.listener.shutdown()
            self.listener.server_close()
        self.listener = None
        for connection in self.connections:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)
        self.connections = []
