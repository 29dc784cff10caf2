"""Staff sign in at a real OpenID provider, in Chromium."""

import contextlib
import json
import urllib.error
import urllib.request

import pytest
from playwright.sync_api import expect

from dashboard_browser import SECTIONS
from http_api import ApiClient, audit_records, create_token, with_api
from identity_providers import CLIENT, Keycloak, NodeProvider
from narud_server import let_pass, wait_until
from ports import free_port
from raw_mqtt import V5, Client, Kind, connect_packet

PEOPLE = {
    "u-1": {"preferred_username": "support-1", "naru_role": "commander"},
    "u-2": {"email": "intern@fleet.example"},
}
STORED = "JSON.parse(sessionStorage.getItem('naru.login'))"


@pytest.fixture
def provider(tmp_path):
    with contextlib.closing(NodeProvider(tmp_path)) as started:
        yield started


@pytest.fixture
def open_site(provider, start_broker, open_tab):
    def opened(settings="", **options):
        port = free_port()
        provider.start(f"http://127.0.0.1:{port}", PEOPLE, **options)
        listeners = f"listener auto 127.0.0.1\nlistener {port} 127.0.0.1\nprotocol http_api"
        broker = start_broker(f"{provider.settings}{settings}\n{listeners}", SECTIONS)
        return open_tab(broker).may_visit(provider.issuer)

    return opened


def sign_in(tab, person="u-1", address="", consents=1):
    page = tab.go(address)
    page.get_by_role("button", name="Sign in").click()
    page.get_by_placeholder("Enter any login").fill(person)
    page.get_by_placeholder("and password").fill("any")
    page.get_by_role("button", name="Sign-in").click()
    for _ in range(consents):
        with page.expect_navigation():
            page.get_by_role("button", name="Continue").click()
    return page


def expect_signed_in(tab, name="support-1"):
    expect(tab.page.get_by_title(f"jwt:{name}")).to_be_visible()


def await_new_token(page):
    old = page.evaluate(STORED)["token"]
    wait_until(lambda: page.evaluate(STORED)["token"] != old, 60, "a new token")


def post(url, body):
    request = urllib.request.Request(url, json.dumps(body).encode())
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as refusal:
        return refusal.code, json.load(refusal)


def test_a_person_signs_in_works_and_logs_out(open_site):
    tab = open_site()
    page = sign_in(tab, address="fleet?search=van")
    expect_signed_in(tab)
    assert page.url == f"{tab.url}/#/fleet?search=van"
    assert not [each for each in tab.context.cookies() if "naru" in each["name"]]
    login = page.evaluate(STORED)
    person = ApiClient(tab.broker, login["token"])
    assert person.request("PATCH", "/v1/devices/car/tags", {"tags": {"a": "b"}}).status == 200
    assert person.request("POST", "/v1/tokens", {"name": "x", "role": "admin"}).status == 403
    assert {each["caller"] for each in audit_records(tab.broker)} == {"jwt:support-1"}

    with page.expect_response("**/login/end"):
        page.get_by_title("Log out").click()
    assert page.evaluate(STORED) is None
    assert person.get("/v1/identity").status == 401
    assert post(f"{tab.url}/login/refresh", {"refresh_token": login["refresh_token"]})[0] == 401
    tab.screenshot("login")
    page.get_by_role("button", name="Sign in").press("Enter")
    expect(page.get_by_placeholder("Enter any login")).to_be_visible()


def test_a_logout_also_ends_the_token_before_the_last_renewal(open_site):
    tab = open_site()
    page = sign_in(tab)
    expect_signed_in(tab)
    first = page.evaluate(STORED)["token"]
    page.evaluate(
        f"sessionStorage.setItem('naru.login', JSON.stringify({{...{STORED}, renew_at: 0}}))"
    )
    let_pass(1)  # A token of the same second would be the same token.
    page.reload()
    wait_until(lambda: page.evaluate(STORED)["token"] != first, 60, "a new token")
    copies = [ApiClient(tab.broker, each) for each in (first, page.evaluate(STORED)["token"])]
    assert [each.get("/v1/identity").status for each in copies] == [200, 200]
    page.get_by_title("Log out").click()
    wait_until(lambda: all(each.get("/v1/identity").status == 401 for each in copies))


def test_a_logout_says_if_the_token_stays_valid(open_site):
    tab = open_site("max_format_version 5")
    page = sign_in(tab)
    expect_signed_in(tab)
    page.get_by_title("Log out").click()
    expect(page.get_by_text("your token stays valid until it expires")).to_be_visible()


def test_a_login_outlasts_its_token_until_the_provider_refuses(open_site, provider):
    tab = open_site(
        "oidc_client_secret s3cret", secret="s3cret", lifetime=1, always_refreshes=False
    )
    page = sign_in(tab, consents=2)  # The second is for a refresh token.
    expect_signed_in(tab)
    provider.configure(people={"u-1": {**PEOPLE["u-1"], "naru_role": "viewer"}})
    await_new_token(page)
    expect(page.get_by_text("viewer", exact=True)).to_be_visible()
    provider.configure(people={})
    expect(page.get_by_text("The identity provider has refused the login")).to_be_visible()
    assert page.evaluate(STORED) is None


def test_a_call_after_the_end_of_a_login_is_no_rejection(open_site, provider):
    tab = open_site(lifetime=1)
    page = sign_in(tab)
    expect_signed_in(tab)
    held = []
    page.route("**/v1/identity", lambda route: held.append(route))
    # For a new role, the page reads the identity, and then the OpenAPI document.
    provider.configure(people={"u-1": {**PEOPLE["u-1"], "naru_role": "viewer"}})
    wait_until(lambda: page.evaluate(STORED)["role"] == "viewer", 60, "the new role")
    page.get_by_title("Log out").click()
    with page.expect_response("**/v1/openapi.json") as late:
        for route in held:
            route.fulfill(json={})
    assert late.value.status == 401
    page.wait_for_timeout(200)
    expect(page.get_by_text("This call needs the header")).to_be_hidden()


def test_a_login_outlasts_an_outage_of_the_provider(open_site, provider):
    tab = open_site(lifetime=1)
    page = sign_in(tab)
    expect_signed_in(tab)
    outage = {"status": 503, "json": {"error": "the identity provider does not respond"}}
    page.route("**/login/refresh", lambda route: route.fulfill(**outage))
    expect(page.get_by_text("identity provider does not respond").first).to_be_visible()
    page.unroute("**/login/refresh")
    await_new_token(page)
    expect_signed_in(tab)
    provider.close()
    refresh = {"refresh_token": page.evaluate(STORED)["refresh_token"]}
    assert post(f"{tab.url}/login/refresh", refresh)[0] == 503


def test_another_node_continues_a_login(provider, start_cluster, open_tab):
    nodes = start_cluster(with_api(provider.settings), SECTIONS)
    first, second = (ApiClient(node).url for node in nodes[:2])
    provider.start(first, PEOPLE, lifetime=1)
    for url in first, second:
        wait_until(lambda url=url: post(f"{url}/login/start", {"redirect_uri": "x"})[0] == 200, 60)
    tab = open_tab(nodes[0]).may_visit(provider.issuer)
    page = sign_in(tab)
    expect_signed_in(tab)

    def balance(route):
        route.fulfill(response=route.fetch(url=route.request.url.replace(first, second)))

    page.route(f"{first}/**", balance)
    nodes[0].kill9()
    await_new_token(page)
    page.reload()
    expect_signed_in(tab)
    page.unroute_all(behavior="ignoreErrors")


def test_a_duplicated_tab_follows_the_renewals_and_the_logout(open_site):
    tab = open_site(lifetime=1)
    page = sign_in(tab)
    expect_signed_in(tab)
    with page.expect_popup() as opening:  # It gets a copy of the tab's storage.
        page.evaluate("() => void open(location.href)")
    copy = opening.value
    for _ in range(2):
        await_new_token(copy)
    expect_signed_in(tab)
    copy.get_by_title("Log out").click()
    expect(page.get_by_text("You have logged out in another tab")).to_be_visible()


def test_a_person_without_a_role_is_told_so(open_site):
    tab = open_site()
    page = sign_in(tab, "u-2")
    expect(page.get_by_role("alert")).to_contain_text("intern@fleet.example has no role in Naru")
    tab.screenshot("no-access")
    assert "login_without_access" in tab.broker.log()
    tab.button("Sign in again").click()
    expect(page.get_by_placeholder("Enter any login")).to_be_visible()


def test_tokens_work_while_the_provider_is_down(provider, start_broker, open_tab):
    tab = open_tab(start_broker(with_api(provider.settings), SECTIONS)).may_visit(provider.issuer)
    page = tab.go("")
    page.get_by_role("button", name="Sign in").click()
    expect(page.get_by_text("The identity provider cannot be used")).to_be_visible()
    page.get_by_label("API token").fill(create_token(tab.broker, "viewer"))
    tab.button("Log in").click()
    expect(page.get_by_role("navigation")).to_be_visible()


@pytest.mark.parametrize(
    ("field", "value", "message"),
    [
        ("state", "other", "belongs to no login"),
        ("nonce", "other", "ID token is for another login"),
        ("verifier", "v" * 43, "identity provider has refused"),
        ("back", "https://elsewhere.example/", None),
    ],
)
def test_an_answer_must_belong_to_its_attempt(open_site, field, value, message):
    tab = open_site()
    tab.context.add_init_script(f"""
        const attempt = JSON.parse(sessionStorage.getItem("naru.attempt"));
        if (attempt) sessionStorage.setItem("naru.attempt",
            JSON.stringify({{ ...attempt, {field}: {json.dumps(value)} }}));""")
    page = sign_in(tab)
    if message:
        expect(page.get_by_text(message)).to_be_visible()
        assert page.evaluate(STORED) is None
    else:
        expect_signed_in(tab)
    assert page.url.startswith(tab.url) and "code=" not in page.url


def test_a_login_grants_nothing_over_mqtt(open_site, provider):
    shared = f"jwt_jwks_url {provider.issuer}/jwks\njwt_audience {CLIENT}"
    tab = open_site(shared)
    page = sign_in(tab)
    expect_signed_in(tab)
    with contextlib.closing(Client(tab.broker.port, V5)) as client:
        client.send(connect_packet("c", username="u-1", password=page.evaluate(STORED)["token"]))
        assert client.expect(Kind.CONNACK).code >= 0x80
    assert "grants no access over MQTT" in tab.broker.log()


@pytest.mark.long
@pytest.mark.timeout(900)
def test_keycloak(tmp_path, start_broker, open_tab):
    with contextlib.closing(Keycloak(tmp_path)) as keycloak:
        roles = "jwt_role_claim realm_access.roles\njwt_role_map commander fleet-support"
        broker = start_broker(with_api(keycloak.settings + roles), SECTIONS)
        tab = open_tab(broker).may_visit(keycloak.issuer.removesuffix("/realms/staff"))
        keycloak.start(tab.url, {"support-1": ["fleet-support"], "intern": []}, lifetime=5)
        wait_until(lambda: post(f"{tab.url}/login/start", {"redirect_uri": "x"})[0] == 200, 60)

        def enter(person):
            tab.page.get_by_role("button", name="Sign in").click()
            tab.page.locator("#username").fill(person)
            tab.page.locator("#password").fill("secret")
            tab.page.locator("#kc-login").click()

        page = tab.go("fleet")
        enter("support-1")
        expect_signed_in(tab)
        expect(page.get_by_text("commander", exact=True)).to_be_visible()
        let_pass(11)  # The first token has expired.
        await_new_token(page)
        refresh = {"refresh_token": page.evaluate(STORED)["refresh_token"]}
        with page.expect_response("**/login/end"):
            page.get_by_title("Log out").click()
        assert post(f"{tab.url}/login/refresh", refresh)[0] == 401
        enter("intern")
        expect(page.get_by_role("alert")).to_contain_text("intern has no role in Naru")
