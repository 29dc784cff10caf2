"""The HTTP API on TCP: its listener, its tokens and a client.

    broker = start_broker(with_api("max_api_request_rate 0"))
    api = client_of(broker, "commander")
    command = api.post("/v1/devices/car1/commands", {"name": "unlock"}).expect(201)

`with_api()` is also a valid BROKER_SETTINGS, and the settings of a cluster.
"""
import contextlib
import dataclasses
import http.client
import itertools
import json
import os
import subprocess
import time

from bounds import HANG_SECONDS
from narud_server import naru_binary, wait_until

TIMEOUT_SECONDS = 70  # Longer than the longest `wait`.
ROLES = ("viewer", "commander", "operator", "admin")  # Each includes the roles before it.

_token_numbers = itertools.count(1)
_address_numbers = itertools.count()


def with_api(settings="", listener_lines=""):
    """Returns the settings with an http_api listener as the last listener, after one for MQTT."""
    mqtt = "" if "listener " in settings else "listener auto 127.0.0.1\n"
    return f"{settings}\n{mqtt}listener auto 127.0.0.1\nprotocol http_api\n{listener_lines}"


def create_token(broker, role="admin", name=None, **fields):
    """Creates a token over the Unix socket and returns its secret. fields: devices, expires_s."""
    body = {"name": name or f"{role}{next(_token_numbers)}", "role": role, **fields}
    status, answer = broker.api("POST", "/v1/tokens", body)
    assert status == 201, f"{status} {answer}"
    return answer["token"]


def client_of(broker, role="admin", name=None, **fields):
    """Returns a client with a new token."""
    return ApiClient(broker, create_token(broker, role, name, **fields))


def await_record_set(broker):
    """The API listener is ready once its node has read the tokens and definitions."""
    api = ApiClient(broker)
    wait_until(lambda: api.get("/v1/health/ready").status == 200, TIMEOUT_SECONDS, "readiness")


def new_address():
    """Returns a loopback address for a client. Failed logins are limited by address."""
    high, low = divmod(next(_address_numbers) % (250 * 250), 250)
    return f"127.0.{high + 1}.{low + 1}"


def run_naru(broker, *words, **variables):
    """Runs naru and returns the finished process. Without a URL it uses the broker's socket."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("NARU_")}
    return subprocess.run([naru_binary(), *map(str, words)], stdin=subprocess.DEVNULL,
                          env={**inherited, "NARU_SOCKET": broker.api_socket, **variables},
                          capture_output=True, text=True, timeout=120, check=False)


def audit_records(broker):
    """Returns the audit stream. The records of one caller are in order."""
    return [json.loads(record["payload"]) for record in broker.records("audit")]


@dataclasses.dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage = dataclasses.field(repr=False)
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)

    def expect(self, status=200):
        """Asserts the status and returns the JSON body."""
        assert self.status == status, f"expected {status}, got {self.status} {self.body[:500]!r}"
        return self.json

    def error(self, status):
        """Asserts the status and returns the error message."""
        return self.expect(status)["error"]


class EventStream:
    """A response of server-sent events. Iteration yields each event's fields, such as `data`, and
    ends when the broker closes the stream."""

    def __init__(self, response):
        self.response = response

    def __iter__(self):
        return self

    def __next__(self):
        fields = {}
        deadline = time.monotonic() + HANG_SECONDS
        while True:
            assert time.monotonic() < deadline, "the stream has only comments, and does not end"
            try:
                line = self.response.readline().decode()
            except (http.client.IncompleteRead, ConnectionError):  # There is no final chunk.
                line = ""
            if not line:
                raise StopIteration
            name, _, value = line.rstrip("\n").partition(":")
            if name:
                fields[name] = value.removeprefix(" ")
            elif line == "\n" and fields:
                return fields

    def next_json(self):
        """Returns the data of the next event that has some."""
        return json.loads(next(event["data"] for event in self if event.get("data")))


class ApiClient:
    """Calls the broker's last listener, on a new connection each time. It stays valid across a
    restart of the broker, and several threads can use it.

    token: None sends no credential. tls: an ssl.SSLContext. source: the client's address; by
    default each client has its own. A body is sent as JSON, unless it is bytes.
    """

    def __init__(self, broker, token=None, tls=None, source=None):
        self.broker, self.token, self.tls = broker, token, tls
        self.source = source or new_address()

    @property
    def port(self):
        return self.broker.listeners[-1][1]

    @property
    def url(self):
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.port}"

    def connection(self, timeout=TIMEOUT_SECONDS):
        """Returns a connection that the caller closes, for send() and receive()."""
        options = {"timeout": timeout, "source_address": (self.source, 0)}
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, **options)
        return http.client.HTTPConnection("127.0.0.1", self.port, **options)

    def send(self, connection, method, path, body=None, headers=None):
        """Sends a request without waiting for its response."""
        fields = {} if self.token is None else {"Authorization": f"Bearer {self.token}"}
        if body is not None:
            fields["Content-Type"] = "application/json"
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        connection.request(method, path, body, {**fields, **(headers or {})})

    @staticmethod
    def receive(connection):
        response = connection.getresponse()
        return Response(response.status, response.headers, response.read())

    def request(self, method, path, body=None, headers=None):
        with contextlib.closing(self.connection()) as connection:
            self.send(connection, method, path, body, headers)
            return self.receive(connection)

    def get(self, path, headers=None):
        return self.request("GET", path, None, headers)

    def post(self, path, body=None, headers=None):
        return self.request("POST", path, body, headers)

    def put(self, path, body=None, headers=None):
        return self.request("PUT", path, body, headers)

    def patch(self, path, body=None, headers=None):
        return self.request("PATCH", path, body, headers)

    def delete(self, path, headers=None):
        return self.request("DELETE", path, None, headers)

    @contextlib.contextmanager
    def events(self, path, headers=None):
        """Opens an EventStream."""
        with contextlib.closing(self.connection(HANG_SECONDS)) as connection:
            self.send(connection, "GET", path, None,
                      {"Accept": "text/event-stream", **(headers or {})})
            response = connection.getresponse()
            assert response.status == 200, f"{response.status} {response.read()!r}"
            yield EventStream(response)
