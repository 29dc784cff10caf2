"""Access tokens in the formats of Keycloak and Amazon Cognito."""

import subprocess

import pytest

from cluster_actions import naru
from http_api import ApiClient, with_api
from identity_provider import Signer, running_provider
from narud_server import narud_binary
from tokens import Keys, token


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    return Keys(tmp_path_factory.mktemp("keys"))


@pytest.fixture
def start(start_broker, keys):
    return lambda *lines: start_broker(
        with_api("\n".join([f"jwt_secret_file {keys.secret}", *lines]))
    )


def role_of(broker, **claims):
    """Returns the role, or the status of the refusal."""
    response = ApiClient(broker, token(**claims)).get("/v1/identity")
    return response.expect()["role"] if response.status == 200 else response.status


def test_only_mapped_roles_of_keycloak_count(start):
    broker = start(
        "jwt_audience account",
        "jwt_role_claim realm_access.roles",
        "jwt_role_map viewer staff",
        "jwt_role_map commander Fleet Support",
    )
    for roles, expected in [
        (["offline_access", "staff"], "viewer"),
        (["Fleet Support", "staff"], "commander"),
        (["admin", "Fleet", 7], 403),
        ({"staff": "staff"}, 403),
    ]:
        assert role_of(broker, aud="account", realm_access={"roles": roles}) == expected
    assert role_of(broker, aud="account", realm_access="staff") == 403

    cached = ApiClient(broker, token(aud="account", realm_access={"roles": ["staff"]}))
    cached.get("/v1/rules").expect()
    text = broker.config_file.read_text()
    broker.config_file.write_text(text.replace("jwt_role_map viewer staff", ""))
    naru(broker, "config", "reload")
    cached.get("/v1/rules").error(403)


def test_a_name_in_a_path_can_contain_dots(start, join):
    path = "resource_access.fleet.example.roles"
    broker = start(f"jwt_role_claim {path}", "jwt_username_claim car.vin")
    claims = {"car": {"vin": "v1"}, "resource_access": {"fleet.example": {"roles": ["admin"]}}}
    assert role_of(broker, **claims) == "admin"
    assert role_of(broker, **claims, **{path: "viewer"}) == "viewer"
    assert role_of(broker, **claims, **{path: "former admin"}) == 403
    join(broker, username="v1", password=token(**claims))


def test_cognito_names_its_app_client_and_scopes(start):
    broker = start("jwt_audience app", "jwt_role_claim scope", "jwt_role_map viewer fleet/read")
    claims = {"client_id": "app", "token_use": "access", "scope": "openid fleet/read email"}
    assert role_of(broker, **claims) == "viewer"
    assert role_of(broker, **claims | {"scope": "fleet/reader admin"}) == 403
    for wrong in ({"client_id": "other"}, {"token_use": "id"}, {"aud": "other"}):
        assert role_of(broker, **claims | wrong) == 401


def test_a_token_without_the_devices_claim_gets_no_devices(start):
    broker = start("jwt_devices_claim fleet.cars")

    def statuses(**claims):
        api = ApiClient(broker, token(naru_role="commander", **claims))
        calls = [api.post(f"/v1/devices/{each}/commands", {"name": "x"}) for each in ("van-1", "b")]
        return [each.status for each in (*calls, api.get("/v1/devices"))]

    assert statuses() == statuses(naru_devices="*") == [403, 403, 403]
    assert statuses(fleet={"cars": "van-*"}) == [201, 403, 403]
    assert statuses(fleet={"cars": "*"}) == [201, 201, 200]
    assert statuses(fleet={"cars": ""}) == statuses(fleet={"cars": None}) == [401, 401, 401]


@pytest.mark.parametrize("named", ["PS256", "RS256", None])
def test_an_rsa_key_verifies_the_algorithm_that_it_names(start, keys, named):
    public = Signer(keys.rsa, named).public
    with running_provider() as provider:
        provider.publish({name: value for name, value in public.items() if value})
        broker = start(f"jwt_jwks_url {provider.url}")
        signed = {"key": keys.rsa, "naru_role": "viewer"}
        for algorithm, other in (("PS256", "RS256"), ("RS256", "PS256")):
            expected = 401 if named == other else "viewer"
            assert role_of(broker, algorithm=algorithm, **signed) == expected
            assert role_of(broker, algorithm=algorithm, header={"alg": other}, **signed) == 401


@pytest.mark.parametrize("line", ["staff viewer", "viewer", "peer staff"])
def test_a_wrong_mapping_is_an_error(tmp_path, line):
    (tmp_path / "a.conf").write_text(f"jwt_role_map {line}\n")
    command = [narud_binary(), "--check", "-c", "a.conf"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "must be viewer, commander" in done.stderr
