"""An identity provider that serves a JSON Web Key Set, and the keys that sign its tokens."""

import contextlib
import http.server
import json
import subprocess
import threading

from tokens import base64url, token

CLAIMS = {"iss": "https://id.example", "aud": "naru"}


class Provider(http.server.HTTPServer):
    """Serves `response`, a status and a body, and counts the fetches."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.fetches += 1
            status, body = self.server.response
            with contextlib.suppress(ConnectionError):  # The broker may have stopped.
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *arguments):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/keys?key=hidden"
        self.response = 503, b""
        self.fetches = 0

    def publish(self, *web_keys):
        self.response = 200, json.dumps({"keys": web_keys}).encode()


class Signer:
    """A private key, and its public key as a JSON Web Key."""

    def __init__(self, key, algorithm):
        self.key, self.algorithm = key, algorithm
        der = subprocess.run(
            ["openssl", "pkey", "-in", key, "-pubout", "-outform", "DER"],
            stdout=subprocess.PIPE,
            check=True,
            timeout=60,
        ).stdout
        if algorithm != "ES256":  # The DER ends with 256 bytes of modulus and 5 of exponent.
            numbers = {"kty": "RSA", "n": base64url(der[-261:-5]), "e": base64url(der[-3:])}
        else:
            numbers = {
                "kty": "EC",
                "crv": "P-256",
                "x": base64url(der[-64:-32]),
                "y": base64url(der[-32:]),
            }
        self.public = {"kid": key.stem, "use": "sig", "alg": algorithm, **numbers}

    def token(self, user="alice", **claims):
        return token(
            user,
            self.algorithm,
            self.key,
            header={"kid": self.key.stem},
            **{**CLAIMS, "naru_role": "viewer", **claims},
        )


@contextlib.contextmanager
def running_provider():
    with Provider() as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05})
        thread.start()
        yield server
        server.shutdown()
        thread.join()
