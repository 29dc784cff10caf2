"""`naru ca`: the CA's files, issuing, importing, listing and revoking."""

import contextlib
import hashlib
import json
import os
import pathlib
import ssl
import stat
import subprocess

import pytest

from certificates import Authority, openssl
from cluster_actions import naru
from device_ca import set_template
from http_api import ApiClient, audit_records, create_token, run_naru
from narud_server import let_pass, narud_binary
from raw_mqtt import let_quiet

REVOKED = 0x98


def listed(broker, *words):
    return json.loads(naru(broker, "--json", "ca", "list", *words))


def trusting_also(ca, authority, listener_lines=""):
    both = authority.directory / "both.crt"
    both.write_text((ca.home / "ca.crt").read_text() + pathlib.Path(authority.crt).read_text())
    return ca.settings("", listener_lines).replace(f"cafile {ca.home}/ca.crt", f"cafile {both}")


def test_init_protects_the_key_and_never_replaces_it(broker, ca):
    key = ca.home / "ca.key"
    before = key.read_text()
    assert stat.S_IMODE(key.stat().st_mode) == 0o600
    done = run_naru(broker, "ca", "init", ca.home)
    assert (done.returncode, key.read_text()) == (1, before) and "exists" in done.stderr


@pytest.mark.parametrize(
    ("damage", "text"),
    [
        (lambda home: (home / "ca.key").chmod(0o644), "chmod 600"),
        (lambda home: (home / "ca.key").unlink(), "ca.key"),
        (lambda home: (home / "ca.key").write_text("x"), "not the key of ca.crt"),
        (lambda home: (home / "ca.crt").write_text(""), "not the certificate of a CA"),
    ],
)
def test_check_names_a_fault_of_the_files(broker, tmp_path, damage, text):
    naru(broker, "ca", "init", str(tmp_path / "ca"))
    damage(tmp_path / "ca")
    (tmp_path / "narud.conf").write_text(f"device_ca {tmp_path}/ca\n")
    command = [narud_binary(), "--check", "-c", tmp_path / "narud.conf"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode != 0 and text in done.stdout + done.stderr


@pytest.mark.parametrize("is_trusted", [False, True])
def test_check_says_whether_a_listener_accepts_the_devices(ca, tmp_path, is_trusted):
    cafile = f"{ca.home}/ca.crt" if is_trusted else ca.authority.crt
    (tmp_path / "narud.conf").write_text(
        f"device_ca {ca.home}\naws_iot true\nlistener auto 127.0.0.1\nrequire_certificate true\n"
        f"certfile {ca.server[0]}\nkeyfile {ca.server[1]}\ncafile {cafile}\n"
    )
    command = [narud_binary(), "--check", "-c", tmp_path / "narud.conf", "--data", tmp_path]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    output = done.stdout + done.stderr
    assert "no client can connect" not in output
    for notice in ("no listener accepts", "choose their id"):
        assert (notice in output) != is_trusted


def test_an_issued_certificate_names_its_device(broker, ca, unique):
    name = unique("car")
    certificate, key = ca.issue(broker, name, "--expires", "20000d")
    assert stat.S_IMODE(os.stat(key).st_mode) == 0o600
    strict = ["-x509_strict", "-purpose", "sslclient"]
    openssl("verify", *strict, "-CAfile", ca.home / "ca.crt", certificate)
    ca.join(broker, (certificate, key), client_id="other", username="admin")
    assert broker.get(f"/v1/clients/{name}")["user"] == name
    [entry] = listed(broker, name)
    years = (entry["expires_at"] - entry["created_at"]) / (365 * 86_400_000)
    assert entry["state"] == "valid" and 29 < years <= 30  # It does not outlive the CA.
    assert "PRIVATE KEY" not in json.dumps(audit_records(broker))
    again = run_naru(broker, "ca", "issue", name, "--out", pathlib.Path(key).parent)
    assert again.returncode == 1 and len(listed(broker, name)) == 1


def test_issue_takes_only_the_key_of_a_csr(broker, ca, unique, tmp_path):
    name = unique("car")
    csr, key = ca.new_csr("ed25519")
    (tmp_path / "csr").write_text(csr)
    certificate, no_key = ca.issue(broker, name, "--csr", str(tmp_path / "csr"))
    assert not os.path.exists(no_key)
    ca.join(broker, (certificate, key))
    assert broker.get(f"/v1/clients/{name}")["user"] == name


@pytest.mark.parametrize("tls", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("verb", ["revoke", "remove"])
def test_a_revocation_ends_the_connection_and_its_tls_session(broker, ca, unique, tls, verb):
    name = unique("car")
    bystander = ca.join(broker, ca.issue(broker, unique("car")))
    context = ca.authority.context(ca.issue(broker, name), tls)
    session = None
    for is_resumed in (False, True):
        car = ca.dial(broker, context=context, session=session)
        car.connect("any")
        assert car.socket.session_reused == is_resumed
        session = car.socket.session
    early = ca.dial(broker, context=context, session=session)
    naru(broker, "ca", verb, name)
    car.expect_refusal(REVOKED)
    early.connect("any", expect_code=0x86)
    for each in (session, None):
        ca.expect_rejected(broker, context=context, session=each)
    assert let_quiet(bystander) == []


def test_an_api_listener_rejects_a_revoked_certificate(start_broker, ca):
    broker = start_broker(
        f"{ca.settings()}certfile {ca.server[0]}\nkeyfile {ca.server[1]}\n"
        f"cafile {ca.home}/ca.crt\nrequire_certificate true\n"
    )
    token = create_token(broker, "viewer")

    def client(name):
        context = ca.authority.context(ca.issue(broker, name))
        context.check_hostname = False
        return ApiClient(broker, token, context)

    stolen, other = client("stolen"), client("other")
    with contextlib.closing(stolen.connection()) as kept:
        stolen.send(kept, "GET", "/v1/identity")
        stolen.receive(kept).expect(200)
        naru(broker, "ca", "revoke", "stolen")
        stolen.send(kept, "GET", "/v1/identity")
        with pytest.raises(OSError):
            stolen.receive(kept)
    with pytest.raises(OSError):
        stolen.get("/v1/identity")
    other.get("/v1/identity").expect(200)


def test_one_certificate_of_a_device_can_be_revoked(broker, ca, unique):
    name = unique("car")
    first, second = (ca.issue(broker, name, "--expires", days) for days in ("1d", "2d"))
    car = ca.join(broker, second)
    der = ssl.PEM_cert_to_DER_cert(pathlib.Path(first[0]).read_text())
    assert run_naru(broker, "ca", "revoke", name, "--id", ":").returncode == 1
    naru(broker, "ca", "revoke", name, "--id", hashlib.sha256(der).digest().hex(":").upper())
    assert [each["state"] for each in listed(broker, name)] == ["revoked", "valid"]
    ca.expect_rejected(broker, first)
    assert let_quiet(car) == []


def test_certificates_of_another_ca_with_one_common_name_are_imported(broker, ca, unique, tmp_path):
    foreign = Authority(tmp_path, "Another Cloud")
    names = [unique("car") for _ in range(3)]
    first, second, unknown = (foreign.issue(name, "One Name") for name in names)
    for name, certificate in zip(names[:2], (first, second), strict=True):
        naru(broker, "ca", "import", name, certificate[0], "--template", "car")
    assert run_naru(broker, "ca", "import", names[2], first[0]).returncode == 1
    assert run_naru(broker, "ca", "import", names[2], ca.home / "ca.crt").returncode == 2
    ca.expect_rejected(broker, unknown)
    context = ca.authority.context(first)
    car = ca.dial(broker, context=context)
    car.connect("any")
    codes = [car.publish(f"cars/{name}/speed", "1", 1).code for name in names[:2]]
    assert codes == [0, 0x87]
    ca.join(broker, ca.obtain(ca.join(broker, second)))
    session = car.socket.session
    naru(broker, "ca", "remove", names[0])
    car.expect_refusal(REVOKED)
    ca.expect_rejected(broker, context=context, session=session)


def test_an_imported_certificate_keeps_its_dates(broker, ca, unique, tmp_path):
    foreign = Authority(tmp_path)
    early = foreign.issue("early", "x", holds=(3600, 7200))
    naru(broker, "ca", "import", unique("car"), early[0])
    ca.expect_rejected(broker, early)
    old = foreign.issue("old", "x", holds=(-7200, -3600))
    assert "has expired" in run_naru(broker, "ca", "import", unique("car"), old[0]).stderr


def test_the_device_ca_needs_no_crl_beside_a_ca_that_has_one(start_broker, ca, tmp_path):
    old = Authority(tmp_path)
    kept, revoked = old.issue("kept", "kept"), old.issue("revoked", "revoked")
    old.revoke(revoked[0])
    broker = start_broker(trusting_also(ca, old, f"crlfile {old.revocations()}"))
    ca.join(broker, ca.issue(broker, "car"))
    ca.join(broker, kept)
    ca.expect_rejected(broker, revoked)
    assert broker.status()["problems"] == []


def test_an_import_governs_a_certificate_whose_ca_is_trusted_too(start_broker, ca, tmp_path):
    old = Authority(tmp_path)
    certificate = old.issue("car", "car")
    broker = start_broker(trusting_also(ca, old))
    car = ca.join(broker, certificate)
    naru(broker, "ca", "import", "car", certificate[0])
    naru(broker, "ca", "revoke", "car")
    car.expect_refusal(REVOKED)
    ca.expect_rejected(broker, certificate)
    again = tmp_path / "again.crt"  # The same key, with another fingerprint.
    signing = ["-batch", "-notext", "-config", old.config]
    openssl("ca", *signing, "-in", tmp_path / "car.csr", "-out", again)
    ca.expect_rejected(broker, (again, certificate[1]))


def test_the_list_has_pages_and_shows_what_expires(start_broker, ca):
    broker = start_broker(ca.settings())
    set_template(broker, lifetime_s=5 * 86_400)
    lifetimes = {"late": "90d", "soon": "3d", "over": "1s", "revoked": "1d"}
    certificates = {name: ca.issue(broker, name, "--expires", t) for name, t in lifetimes.items()}
    ca.issue(broker, "templated", "--template", "car")
    naru(broker, "ca", "revoke", "revoked")
    let_pass(1.1)
    ca.expect_rejected(broker, certificates["over"])
    expiring = [(each["name"], each["state"]) for each in listed(broker, "--expiring", "30d")]
    assert expiring == [("over", "expired"), ("soon", "valid"), ("templated", "valid")]
    names, after = [], ""
    while after is not None:
        page = broker.get(f"/v1/ca/certificates?limit=2&after={after}")
        names += [each["name"] for each in page["certificates"]]
        after = page["next"]
    assert names == ["over", "revoked", "soon", "templated", "late"]


@pytest.mark.parametrize(
    ("method", "path", "body", "status"),
    [
        ("POST", "identities/a%20b/certificates", {}, 400),
        ("POST", "identities/x/certificates", {"template": "none"}, 404),
        ("POST", "identities/x/certificates", {"claim": True}, 400),
        ("POST", "identities/x/certificates", {"certificate": "x"}, 400),
        ("POST", "identities/x/certificates", {"expires_s": 0}, 400),
        ("POST", "identities/x/token", {"template": "none"}, 404),
        ("DELETE", "identities/x/certificates", None, 404),
        ("DELETE", "identities/x", None, 404),
        ("DELETE", "templates/none", None, 404),
        ("PUT", "templates/x", {}, 400),
        ("PUT", "templates/x", {"acl": ["write a/#/b"]}, 400),
        ("PUT", "templates/x", {"acl": ["read a\nuser admin"]}, 400),
        ("PUT", "templates/x", {"acl": [], "device_name": "fixed"}, 400),
        ("PUT", "templates/x", {"acl": [], "configuration": {"a": 1}}, 400),
    ],
)
def test_a_wrong_call_changes_nothing(broker, method, path, body, status):
    assert broker.api(method, f"/v1/ca/{path}", body)[0] == status
    assert listed(broker, "x") == []
    assert "x" not in [each["name"] for each in broker.get("/v1/ca/templates")["templates"]]


def test_without_a_device_ca_the_remedy_is_named(own_broker, tmp_path):
    done = run_naru(own_broker, "ca", "issue", "car", "--out", tmp_path)
    assert done.returncode == 1 and "naru ca init" in done.stderr
