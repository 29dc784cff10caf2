"""Where AWS credentials come from, and their renewal. botocore judges each signature, and AWS's
signer each MSK token. Every endpoint is a scripted server on loopback."""

import base64
import contextlib
import datetime
import itertools
import socket
import ssl
import struct
import threading
import time
import urllib.parse

import pytest

from certificates import Authority
from kafka_checks import await_drained, send, sink
from narud_server import wait_until
from scripted_http import Response
from sink_destinations import check_sink, sections
from sink_servers import REGION


def secret_of(key_id):
    return f"secret/{key_id}"


def expiry(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


def temporary(key_id, seconds=3600):
    return {
        "AccessKeyId": key_id,
        "SecretAccessKey": secret_of(key_id),
        "Token": f"token+/{key_id}==",
        "Expiration": expiry(seconds),
    }


def signer_of(request, service):
    """Returns the key id and the token, after botocore has computed the same signature."""
    from botocore import auth, awsrequest, credentials

    fields = dict(
        part.split("=", 1) for part in request.headers["Authorization"].split(" ", 1)[1].split(", ")
    )
    key_id, token = fields["Credential"].split("/")[0], request.headers["X-Amz-Security-Token"]
    names = fields["SignedHeaders"].split(";")
    assert {"host", "x-amz-date"} <= set(names) and ("x-amz-security-token" in names) == bool(token)
    theirs = awsrequest.AWSRequest(
        request.method,
        f"http://{request.headers['Host']}{request.target}",
        {name: request.headers[name] for name in names},
        request.body,
    )
    theirs.context["timestamp"] = request.headers["X-Amz-Date"]
    signer = (auth.S3SigV4Auth if service == "s3" else auth.SigV4Auth)(
        credentials.Credentials(key_id, secret_of(key_id), token), service, REGION
    )
    text = signer.string_to_sign(theirs, signer.canonical_request(theirs))
    assert signer.signature(text, theirs) == fields["Signature"]
    return key_id, token


@pytest.fixture
def kinesis(scripted, start_broker):
    """kinesis(lines) returns a broker and the server to which it sends."""

    def start(lines=""):
        server = scripted(lambda request: Response(200, {"Records": [{"SequenceNumber": "1"}]}))
        return start_broker(
            "log_type all",
            sections("kinesis", f"endpoint {server.url}\nstream_name s\nregion {REGION}\n{lines}"),
        ), server

    return start


def signer_now(broker, server):
    code, detail = check_sink(broker)
    assert code == 0, detail
    return signer_of(server.requests[-1], "kinesis")


@pytest.mark.parametrize(
    "kind, service, lines",
    [
        ("s3", "s3", "endpoint URL/a%20b\nbucket b\nprefix dt=서울 1+(2)~"),
        ("opensearch", "es", "url URL/a%20b\nindex a+b\nheader X-A  two   words\nheader X-AB 1"),
        ("sqs", "sqs", "queue_url URL/1/q"),
        ("firehose", "firehose", "endpoint URL\nstream_name s"),
    ],
)
def test_botocore_agrees_with_each_signature(scripted, start_broker, kind, service, lines):
    server = scripted(
        lambda request: (
            Response(404, "<Error><Code>NoSuchKey</Code></Error>")
            if request.method == "GET"
            else Response()
        )
    )
    broker = start_broker(
        "",
        sections(
            kind,
            f"{lines.replace('URL', server.url)}\nregion {REGION}\n"
            f"aws_access_key_id K\naws_secret_access_key {secret_of('K')}",
        ),
    )
    check_sink(broker)
    assert {signer_of(request, service) for request in server.requests} == {("K", None)}


def test_the_environment_comes_before_the_profile_unless_one_is_named(
    kinesis, monkeypatch, tmp_path
):
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws" / "credentials").write_bytes(
        f"\ufeff[default]\r\n# aws_access_key_id = old\r\naws_access_key_id = D\r\n"
        f"AWS_SECRET_ACCESS_KEY={secret_of('D')}\r\n[role]\r\nrole_arn = arn:x\r\n".encode()
    )
    (tmp_path / ".aws" / "config").write_text(
        f"[profile fleet]\naws_access_key_id=F\naws_secret_access_key={secret_of('F')}\n"
        "aws_session_token=a=b\n"
    )
    assert signer_now(*kinesis()) == ("D", None)
    monkeypatch.setenv("AWS_PROFILE", "fleet")
    assert signer_now(*kinesis()) == ("F", "a=b")
    for name, value in (
        ("ACCESS_KEY_ID", "E"),
        ("SECRET_ACCESS_KEY", secret_of("E")),
        ("SESSION_TOKEN", "t"),
    ):
        monkeypatch.setenv(f"AWS_{name}", value)
    assert signer_now(*kinesis()) == ("E", "t")
    assert signer_now(*kinesis("aws_profile default")) == ("D", None)
    assert "it has no keys" in check_sink(kinesis("aws_profile other")[0])[1]
    assert "is not supported" in check_sink(kinesis("aws_profile role")[0])[1]


def test_without_credentials_nothing_is_sent(kinesis):
    broker, server = kinesis()
    code, detail = check_sink(broker)
    assert code == 1 and "no AWS credentials found" in detail and not server.requests


def test_a_web_identity_token_is_read_again_for_each_renewal(
    kinesis, scripted, join, monkeypatch, tmp_path
):
    def assume_role(request):
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        assert (form["Action"], form["RoleArn"]) == (
            "AssumeRoleWithWebIdentity",
            "arn:aws:iam::1:role/r",
        )
        values = temporary(form["WebIdentityToken"], 4)
        values["SessionToken"] = values.pop("Token")
        inner = "".join(f"<{name}>{value}</{name}>" for name, value in values.items())
        return Response(
            200, f'<R xmlns="https://sts"><Result><Credentials>{inner}</Credentials></Result></R>'
        )

    def write_token(text):
        (tmp_path / "new").write_text(text)
        (tmp_path / "new").replace(tmp_path / "token")

    write_token("first\n")
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(tmp_path / "token"))
    monkeypatch.setenv("AWS_ROLE_ARN", "arn:aws:iam::1:role/r")
    broker, server = kinesis(f"aws_sts_url {scripted(assume_role).url}")
    car = join(broker)

    def next_signer():
        send(car, "a", range(1))
        await_drained(broker)
        return signer_of(server.requests[-1], "kinesis")

    assert next_signer() == ("first", "token+/first==")
    write_token("second")
    wait_until(lambda: next_signer()[0] == "second", 30, "renewed credentials")
    assert sink(broker)["last_error"] == "" and "token+/" not in broker.log()


def test_refused_container_credentials_are_fetched_again(
    kinesis, scripted, join, monkeypatch, tmp_path
):
    numbers = itertools.count(1)
    agent = scripted(lambda _: Response(200, temporary(f"C{next(numbers)}")))
    (tmp_path / "token").write_text("pod-token\n")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f"{agent.url}/v1/credentials")
    monkeypatch.setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", str(tmp_path / "token"))
    broker, server = kinesis()
    for _ in range(2):
        send(join(broker), "a", range(1))
        await_drained(broker)
    assert [request.headers["Authorization"] for request in agent.requests] == ["pod-token"]

    accept = server.script
    server.script = lambda request: Response(
        400, {"__type": "ExpiredTokenException", "message": request.headers["X-Amz-Security-Token"]}
    )
    send(join(broker), "a", range(1))
    wait_until(lambda: "ExpiredTokenException: (hidden)" in sink(broker)["last_error"])
    wait_until(lambda: signer_of(server.requests[-1], "kinesis")[0] != "C1", 30, "new credentials")
    server.script = accept
    await_drained(broker)


def test_a_container_token_goes_only_to_known_hosts_without_tls(kinesis, scripted, monkeypatch):
    agent = scripted()  # The name is not listed, but it would reach this server.
    monkeypatch.setenv(
        "AWS_CONTAINER_CREDENTIALS_FULL_URI", f"http://agent.localhost:{agent.port}/"
    )
    assert "must name loopback" in check_sink(kinesis()[0])[1] and not agent.requests


def test_instance_metadata_is_asked_where_the_option_says(kinesis, scripted):
    def metadata(request):
        if (request.method, request.target) == ("PUT", "/latest/api/token"):
            return Response(200, "session")
        if request.headers["X-aws-ec2-metadata-token"] != "session":
            return Response(401)
        role = request.target.removeprefix("/latest/meta-data/iam/security-credentials/")
        return Response(200, temporary(role) if role else "broker")

    assert signer_now(*kinesis(f"aws_metadata_url {scripted(metadata).url}"))[0] == "broker"


class TokenCollector:
    """Speaks Kafka's SASL handshake over TLS, keeps each token, and closes the connection."""

    def __init__(self, certificate):
        self.tokens = []
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(*certificate)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while connection := self.listener.accept()[0]:
                with (
                    contextlib.suppress(OSError, struct.error),
                    self.tls.wrap_socket(connection, server_side=True) as secured,
                    secured.makefile("rb") as reader,
                ):
                    while self._respond(
                        secured, reader.read(struct.unpack(">i", reader.read(4))[0])
                    ):
                        pass

    def _respond(self, connection, request):
        sasl_handshake, api_versions, sasl_authenticate = 17, 18, 36
        key = struct.unpack_from(">h", request)[0]
        if key == api_versions:
            versions = [
                (3, 0, 4),
                (sasl_handshake, 0, 1),
                (api_versions, 0, 3),
                (sasl_authenticate, 0, 0),
            ]
            body = b"\0\0\5" + b"".join(struct.pack(">hhhx", *each) for each in versions) + bytes(5)
        elif key == sasl_handshake:
            body = struct.pack(">hih", 0, 1, 11) + b"OAUTHBEARER"
        else:
            self.tokens.append(request.split(b"auth=Bearer ")[1].split(b"\1")[0].decode())
            return False
        connection.sendall(struct.pack(">i", len(body) + 4) + request[4:8] + body)
        return True

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def url_in(token):
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    query = dict(urllib.parse.parse_qsl(url.query))
    assert query.pop("User-Agent") and "=" not in token
    return url._replace(query=""), query


@pytest.mark.parametrize("section", ["sink", "source"])
def test_msk_tokens_equal_those_of_aws_and_are_renewed(
    scripted, start_broker, monkeypatch, tmp_path, section
):
    from aws_msk_iam_sasl_signer import MSKAuthTokenProvider
    from botocore import auth, credentials

    numbers = itertools.count(1)
    agent = scripted(lambda _: Response(200, temporary(f"M{next(numbers)}", 5)))
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent.url)
    authority = Authority(tmp_path / "ca")
    with contextlib.closing(
        TokenCollector(authority.issue("msk", "msk", alternative="DNS:localhost,IP:127.0.0.1"))
    ) as msk:
        login = (
            f"brokers {msk.address}\ntls true\ncafile {authority.crt}\nsasl_mechanism aws_msk_iam\n"
            f"region {REGION}\n"
        )
        start_broker(
            "",
            sections("kafka", login + "topic t")
            if section == "sink"
            else f"source kafka in\nfrom t\nto a\n{login}",
        )
        wait_until(lambda: len(set(msk.tokens)) >= 2, 60, "a renewed token")
    for token in set(msk.tokens):
        query = url_in(token)[1]
        key_id = query["X-Amz-Credential"].split("/")[0]
        signed_at = datetime.datetime.strptime(query["X-Amz-Date"], "%Y%m%dT%H%M%SZ")
        monkeypatch.setattr(auth, "get_current_datetime", lambda at=signed_at: at)

        class Provider(credentials.CredentialProvider):
            def load(self, key=key_id):
                return credentials.Credentials(key, secret_of(key), temporary(key)["Token"])

        theirs, _ = MSKAuthTokenProvider.generate_auth_token_from_credentials_provider(
            REGION, Provider()
        )
        assert url_in(token) == url_in(theirs)
