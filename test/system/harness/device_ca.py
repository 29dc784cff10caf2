"""A device CA, brokers that use it, and raw clients that show its certificates."""

import json
import pathlib
import socket
import ssl
import subprocess

import pytest

from certificates import Authority, openssl
from cluster_actions import naru
from http_api import with_api
from narud_server import naru_binary
from raw_mqtt import V5, WAIT, Client, Closed

REQUEST = "$provision/certificate"
ACL = ["readwrite cars/%u/#", "readwrite $aws/things/%u/#"]


def set_template(broker, name="car", **fields):
    status, answer = broker.api("PUT", f"/v1/ca/templates/{name}", {"acl": ACL, **fields})
    assert status == 200, answer


def ask(client, **body):
    """Asks for a certificate. Returns the response's last level and its document."""
    client.publish(REQUEST, json.dumps(body), 1)
    response = client.take(30)
    assert response.topic.startswith(f"{REQUEST}/")
    return response.topic.rpartition("/")[2], json.loads(response.payload)


def refusal(client, **body):
    """Returns the code with which a request for a certificate is rejected."""
    verdict, answer = ask(client, **body)
    assert verdict == "rejected" and answer["error"], answer
    return answer["code"]


class DeviceCa:
    """Its brokers have four listeners: plain, for certificates, TLS without them, and the API.

    A certificate is the pair of the paths of certificate and key.
    """

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.authority = Authority(self.directory / "server")
        self.server = self.authority.issue("server", "localhost", alternative="DNS:localhost")
        self.home = self.directory / "ca"
        subprocess.run([naru_binary(), "ca", "init", self.home], check=True, capture_output=True)
        self.clients = []
        self.count = 0

    def settings(self, lines="", listener_lines=""):
        tls = f"listener auto 127.0.0.1\ncertfile {self.server[0]}\nkeyfile {self.server[1]}\n"
        return with_api(
            f"device_ca {self.home}\n{lines}\nlistener auto 127.0.0.1\n"
            f"{tls}cafile {self.home}/ca.crt\nrequire_certificate true\n{listener_lines}\n{tls}"
        )

    def new_directory(self):
        self.count += 1
        directory = self.directory / str(self.count)
        directory.mkdir()
        return directory

    def issue(self, broker, name, *options):
        directory = self.new_directory()
        naru(broker, "ca", "issue", name, "--out", str(directory), *options)
        return str(directory / f"{name}.crt"), str(directory / f"{name}.key")

    def new_csr(self, *key_options):
        """Returns a CSR in PEM, and the path of its key."""
        base = self.new_directory() / "device"
        options = key_options or ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
        files = ["-keyout", f"{base}.key", "-out", f"{base}.csr"]
        openssl("req", "-new", "-newkey", *options, "-nodes", "-subj", "/CN=admin", *files)
        return base.with_suffix(".csr").read_text(), f"{base}.key"

    def save(self, certificate, private_key=None, key_path=None):
        base = self.new_directory() / "device"
        base.with_suffix(".crt").write_text(certificate)
        if private_key:
            base.with_suffix(".key").write_text(private_key)
        return f"{base}.crt", key_path or f"{base}.key"

    def obtain(self, client, **body):
        """Returns the certificate, with a key from the broker, that the client asks for."""
        verdict, answer = ask(client, **body)
        assert verdict == "accepted", answer
        return self.save(answer["certificate"], answer["private_key"])

    def dial(self, broker, certificate=None, version=V5, context=None, session=None):
        port = broker.listeners[1 if certificate or context else 2][1]
        with socket.create_connection(("127.0.0.1", port), timeout=WAIT) as plain:
            context = context or self.authority.context(certificate)
            stream = context.wrap_socket(plain, server_hostname="localhost", session=session)
        self.clients.append(Client(0, version, stream=stream))
        return self.clients[-1]

    def join(self, broker, certificate=None, version=V5, client_id="any", **options):
        client = self.dial(broker, certificate, version)
        client.connect(client_id, **options)
        return client

    def expect_rejected(self, broker, certificate=None, **options):
        """The TLS handshake must fail, which a client of TLS 1.3 learns after its CONNECT."""
        with pytest.raises((ssl.SSLError, Closed, ConnectionError)):
            self.dial(broker, certificate, **options).connect("any")

    def close(self):
        for client in self.clients:
            client.close()
