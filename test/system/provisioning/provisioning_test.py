"""Devices get their certificates with a claim or a one-time token, and renew them."""

import concurrent.futures
import json

import pytest

from cluster_actions import naru
from device_ca import REQUEST, ask, refusal, set_template
from narud_server import let_pass, wait_until
from raw_mqtt import V5, V311, Will, keep, let_quiet

NOT_AUTHORIZED = 0x87


def create_token(broker, name, **fields):
    status, answer = broker.api("POST", f"/v1/ca/identities/{name}/token", fields)
    assert status == 201, answer
    return answer["token"]


def certificates_of(broker, name):
    return broker.get(f"/v1/ca/certificates?name={name}")["certificates"]


@pytest.mark.parametrize("has_csr", [False, True])
def test_a_claim_gives_a_device_its_certificate(broker, ca, claim, unique, version, has_csr):
    name = unique("car")
    csr, key = ca.new_csr() if has_csr else (None, None)
    body = {"parameters": {"name": name}, **({"csr": csr} if has_csr else {})}
    verdict, answer = ask(ca.join(broker, claim, version), **body)
    assert (verdict, answer["device"]) == ("accepted", name)
    assert answer["configuration"] == {"region": "eu"}
    assert ("private_key" in answer) != has_csr
    assert [each["id"] for each in certificates_of(broker, name)] == [answer["id"]]

    car = ca.join(broker, ca.save(answer["certificate"], answer.get("private_key"), key))
    assert broker.get(f"/v1/clients/{name}")["user"] == name
    assert car.publish(f"cars/{name}/speed", "1", 1).code == 0
    assert car.publish("cars/other/speed", "1", 1).code == NOT_AUTHORIZED


@pytest.mark.parametrize("by_token", [False, True])
def test_a_claim_can_do_nothing_else(broker, ca, claim, join, unique, version, by_token):
    car = join(broker, V5, unique("car"), **keep(V5))
    assert car.subscribe("cars/#", 1) == 1
    login = {"username": "any", "password": create_token(broker, unique())} if by_token else {}
    certificate = None if by_token else claim
    before = broker.status()["sessions"]
    claimant = ca.join(broker, certificate, version, car.client_id, **keep(version), **login)
    for topic_filter in ("#", "cars/#", "$share/g/$provision/#", "$SYS/#"):
        assert claimant.subscribe(topic_filter, 1) >= 0x80
    for topic in (f"cars/{car.client_id}/x", f"$delayed/1/cars/{car.client_id}/x"):
        claimant.publish(topic, "x", 1, retain=True)
    assert let_quiet(car) == []
    assert broker.status()["sessions"] == before
    for topic in ("cars/gone", REQUEST):
        ca.join(broker, certificate, will=Will(topic), expect_code=NOT_AUTHORIZED, **login)


def test_a_claim_cannot_take_a_name(broker, ca, claim, join, unique):
    issued, revoked, invited, other_claim = (unique("car") for _ in range(4))
    ca.issue(broker, issued)
    ca.issue(broker, revoked)
    naru(broker, "ca", "revoke", revoked)
    create_token(broker, invited)
    ca.issue(broker, other_claim, "--claim", "--template", "car")
    offline = join(broker)
    offline.disconnect()
    claimant = ca.join(broker, claim)
    for name in (issued, revoked, invited, other_claim, offline.client_id, join(broker).client_id):
        assert refusal(claimant, parameters={"name": name}) == 409
    naru(broker, "ca", "remove", revoked)
    ca.join(broker, ca.obtain(claimant, parameters={"name": revoked}))


def test_a_claim_cannot_take_the_name_of_a_user(start_broker, ca, tmp_path):
    (tmp_path / "passwords").touch(0o600)
    broker = start_broker(ca.settings(f"password_file {tmp_path}/passwords"))
    set_template(broker)
    assert broker.api("PUT", "/v1/users/backend", {"password": "secret"})[0] == 201
    claimant = ca.join(broker, ca.issue(broker, "factory", "--claim", "--template", "car"))
    assert refusal(claimant, parameters={"name": "backend"}) == 409


def test_a_restart_keeps_delayed_publishes_unless_they_are_revoked(
    start_broker, ca, join, tmp_path
):
    (tmp_path / "acl").write_text("topic read cars/#\n")
    broker = start_broker(ca.settings(f"acl_file {tmp_path}/acl"))
    set_template(broker)
    join(broker, V5, "reader", **keep(V5)).subscribe("cars/#", 1)
    certificates = {name: ca.issue(broker, name, "--template", "car") for name in ("bad", "good")}
    for name, certificate in certificates.items():
        assert ca.join(broker, certificate).publish(f"$delayed/5/cars/{name}", "x", 1).code == 0
        if name == "bad":
            naru(broker, "ca", "revoke", name)
    broker.terminate()
    let_pass(5)
    assert join(broker.start(), V5, "reader", **keep(V5)).take().topic == "cars/good"


def test_of_many_claims_for_one_name_one_wins(broker, ca, claim, unique):
    parameters = {"name": unique("car")}
    claimants = [ca.join(broker, claim) for _ in range(8)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda each: ask(each, parameters=parameters)[1], claimants))
    assert sorted(answer.get("code", 0) for answer in answers) == [0] + [409] * 7


def test_a_lost_response_can_be_asked_for_again_with_the_same_key(broker, ca, claim, unique):
    name = unique("car")
    csr, key = ca.new_csr()
    claimant = ca.join(broker, claim)
    answers = [ask(claimant, csr=csr, parameters={"name": name})[1] for _ in range(2)]
    ca.join(broker, ca.save(answers[1]["certificate"], key_path=key))
    assert refusal(claimant, csr=ca.new_csr()[0], parameters={"name": name}) == 409
    naru(broker, "ca", "revoke", name)
    assert refusal(claimant, csr=csr, parameters={"name": name}) == 409


def test_a_response_reaches_only_the_asking_connection(broker, ca, claim, join, unique):
    listeners = [ca.join(broker, claim), join(broker), join(broker, **keep(V5))]
    for each in listeners:
        assert each.subscribe("$provision/#", 1) == 1
    _, answer = ask(ca.join(broker, claim), parameters={"name": unique("car")})
    forged = {"topic": f"{REQUEST}/accepted", "payload": "forged", "qos": 1}
    assert refusal(listeners[1]) == 403
    stored = json.dumps(broker.records("all") + broker.records("audit"))
    broker.api("POST", "/v1/publish", forged)
    assert [let_quiet(each) for each in listeners[1:]] == [[], []]
    assert refusal(listeners[0]) == 400  # The next message that it gets.
    assert "$provision" not in stored
    secret = answer["private_key"].splitlines()[1]
    assert secret not in broker.log(10**8)
    files = [path for path in broker.data.rglob("*") if path.is_file()]
    assert files and not any(secret.encode() in path.read_bytes() for path in files)


def test_a_token_works_once(broker, ca, unique, version):
    name = unique("car")
    token = naru(broker, "ca", "token", name, "--template", "car").strip()
    login = {"username": "any", "password": token}
    device = ca.join(broker, None, version, **login)
    assert refusal(device, parameters={"name": "other"}) == 403
    csr, key = ca.new_csr()
    assert ask(device, csr=csr)[1]["device"] == name
    again = ca.join(broker, None, version, **login)
    assert refusal(again) == 403
    car = ca.join(broker, ca.save(ask(again, csr=csr)[1]["certificate"], key_path=key))
    assert car.publish("cars/other/speed", "1", 1).code == NOT_AUTHORIZED
    naru(broker, "ca", "revoke", name)
    again.expect_refusal(0x98)
    ca.join(broker, None, expect_code=0x86, **login)


def test_an_unknown_or_expired_token_is_no_anonymous_login(broker, ca, unique):
    token = create_token(broker, unique("car"), expires_s=1)
    let_pass(1.1)
    for password in (token, "naru_enroll_wrong"):
        ca.join(broker, None, V311, username="any", password=password, expect_code=4)


def test_a_device_renews_its_certificate(broker, ca, unique):
    name, other = unique("car"), unique("car")
    ca.issue(broker, other)
    old = ca.issue(broker, name, "--template", "car", "--expires", "1d")

    def is_expiring():
        return name in naru(broker, "ca", "list", "--expiring", "2d").split()

    assert is_expiring()
    car = ca.join(broker, old)
    assert refusal(car, parameters={"name": other}) == 403
    renewed = [ca.obtain(car) for _ in range(4)]
    assert not is_expiring()
    assert len(certificates_of(broker, name)) == 4
    ca.expect_rejected(broker, renewed[0])
    for certificate in (old, renewed[-1]):
        car = ca.join(broker, certificate)
        assert car.publish(f"cars/{name}/speed", "1", 1).code == 0


def test_a_template_keeps_the_options_that_are_not_named(broker, unique):
    name = unique("bus")

    def read():
        listed = broker.get("/v1/ca/templates?with_version=true")["templates"]
        return next(each for each in listed if each["name"] == name)

    naru(broker, "ca", "template", "set", name, "--acl=read a", "--lifetime=1d",
         "--device-name=b-${vin}")
    first = read()
    naru(broker, "ca", "template", "set", name, "--unset=device-name")
    stale = f"/v1/ca/templates/{name}?if_version={first['version']}"
    assert broker.api("PUT", stale, first)[0] == 409
    assert {**read(), "version": 0} == {
        "name": name, "acl": ["read a"], "lifetime_s": 86_400, "version": 0}


def test_a_template_names_devices_and_changes_at_once(broker, ca, join, unique):
    van = unique("van")
    naru(broker, "ca", "template", "set", van, "--acl", "write a/%c", "--device-name", "v-${vin}")
    claimant = ca.join(broker, ca.issue(broker, unique("factory"), "--claim", "--template", van))
    assert refusal(claimant, parameters={"name": "x"}) == 400
    device = ca.join(broker, ca.obtain(claimant, parameters={"vin": van}))
    assert device.publish(f"a/v-{van}", "1", 1).code == 0
    set_template(broker, van, acl=["write b/%c"])
    assert [device.publish(f"{top}/v-{van}", "1", 1).code for top in "ab"] == [NOT_AUTHORIZED, 0]
    assert broker.api("DELETE", f"/v1/ca/templates/{van}")[0] == 409


def test_a_template_replaces_the_acl_file_also_for_a_will(start_broker, ca, join, tmp_path):
    (tmp_path / "acl").write_text("topic read cars/#\npattern write files/%u\n")
    broker = start_broker(ca.settings(f"acl_file {tmp_path}/acl"))
    set_template(broker)
    reader = join(broker)
    reader.subscribe("cars/#", 1)
    plain = ca.join(broker, ca.issue(broker, "plain"))
    assert plain.publish("files/plain", "1", 1).code < 0x80
    car = ca.join(broker, ca.issue(broker, "car", "--template", "car"), will=Will("cars/car/gone"))
    assert car.publish("files/car", "1", 1).code == NOT_AUTHORIZED
    car.close()
    assert reader.take().topic == "cars/car/gone"


def test_bad_requests_get_their_codes(broker, ca, claim, unique):
    claimant = ca.join(broker, claim)
    parameters = {"name": unique("car")}
    lines = ca.new_csr()[0].splitlines()
    lines[-3] = lines[-3][::-1]  # A part of the signature.
    for csr in ("", "no PEM", 7, "\n".join(lines), ca.new_csr("rsa:1024")[0]):
        assert refusal(claimant, csr=csr, parameters=parameters) == 400
    for name in ("", "a/b", "+", "x" * 129, 7):
        assert refusal(claimant, parameters={"name": name}) == 400
    assert refusal(claimant, CSR="", parameters=parameters) == 400
    assert refusal(claimant, csr="x" * 9000) == 413
    for topic, payload, code in ((REQUEST, "[", 400), ("$provision/other", "", 404)):
        claimant.publish(topic, payload)
        response = claimant.take()
        assert (response.topic, json.loads(response.payload)["code"]) == (f"{topic}/rejected", code)
    assert certificates_of(broker, parameters["name"]) == []
    verdict, answer = ask(claimant, csr=ca.new_csr("rsa:2048")[0], parameters=parameters)
    assert verdict == "accepted", answer


def test_requests_have_a_rate_limit(broker, ca, unique):
    car = ca.join(broker, ca.issue(broker, unique("car")))
    wait_until(lambda: 429 in [refusal(car, csr="") for _ in range(20)], 30, "the code 429")
    wait_until(lambda: ask(car)[0] == "accepted", 30, "the end of the limit")


def test_the_topics_are_ordinary_without_a_device_ca(own_broker, join):
    client = join(own_broker, username="any", password="naru_enroll_x")
    client.subscribe(REQUEST, 1)
    client.publish(REQUEST, "x", 1)
    assert client.take().payload == b"x"
