"""Debian's Chromium, driven by Playwright, on a broker's dashboard.

With NARU_SCREENSHOTS=DIRECTORY, screenshot() saves the page there.
"""
import contextlib
import os
import shutil
import subprocess

from http_api import ApiClient, create_token
from narud_server import DEFAULT_SECTIONS, ROOT, naru_binary

AXE = ROOT / "build/dashboard/node_modules/axe-core/axe.min.js"
WAIT_MS = 60_000
NEXT_FRAME = "() => new Promise((go) => requestAnimationFrame(() => setTimeout(go)))"
MARKUP = "<img src=x onerror=alert(1) id=planted>\"'&%?"
SECTIONS = DEFAULT_SECTIONS + "\nrule last-state\nfrom vehicles/+/telemetry\nto $state\n" \
    "key ${topic[1]}\n"


def launch(chromium, local_ports=None):
    """`local_ports` maps host names to the ports on loopback that stand in for them."""
    rules = [f"MAP {host} 127.0.0.1:{port}" for host, port in (local_ports or {}).items()]
    rules += ["MAP broker.test 127.0.0.1", "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1"]
    # Chromium's sandbox does not run as root. Only loopback addresses resolve.
    return chromium.launch(executable_path=shutil.which("chromium"), args=[
        "--no-sandbox", "--no-proxy-server", "--host-resolver-rules=" + ", ".join(rules)])


def expect_accessible(page):
    page.evaluate(AXE.read_text())
    found = page.evaluate("axe.run({resultTypes: ['violations']})")["violations"]
    serious = [each for each in found if each["impact"] in ("serious", "critical")]
    assert [(each["id"], each["nodes"][0]["html"]) for each in serious] == []
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")


@contextlib.contextmanager
def driving_fleet(broker, vehicles, *options):
    fleet = subprocess.Popen([naru_binary(), "fleet", "-p", str(broker.port), "-n", str(vehicles),
                              *options], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        fleet.kill()
        fleet.wait()


class Tab:
    """A page that records script errors, policy violations and requests outside /v1."""

    FILES = ("", "app.js", "app.css", "icon.svg")

    def __init__(self, browser, broker, **options):
        self.broker, self.url = broker, ApiClient(broker).url
        self.context = browser.new_context(**{"viewport": {"width": 1360, "height": 860},
                                              "reduced_motion": "reduce", **options})
        self.context.set_default_timeout(WAIT_MS)
        self.page = self.context.new_page()
        self.faults, self.other_requests, self.other_sites = [], [], ()
        self.page.on("pageerror", lambda error: self.faults.append(str(error)))
        self.page.on("console", self._on_console)
        self.page.on("request", self._on_request)

    def _on_console(self, message):
        if "Content Security Policy" in message.text:
            self.faults.append(message.text)

    def _on_request(self, request):
        name = request.url.partition("#")[0].removeprefix(self.url + "/")
        if not (name in self.FILES or name.startswith(("v1/", *self.other_sites))):
            self.other_requests.append(request.url)

    def may_visit(self, site):
        """Permits requests to this site, and those of a single sign-on."""
        self.other_sites += (site + "/", "login/", "?")
        return self

    def log_in(self, role="admin", **fields):
        self.token = create_token(self.broker, role, **fields)
        self.page.goto(f"{self.url}/#/login?token={self.token}")
        self.page.get_by_role("navigation").wait_for()
        return self

    def go(self, address):
        """Returns once the page has changed, so that two calls are two visits."""
        self.page.goto(f"{self.url}/#/{address}")
        self.page.evaluate(NEXT_FRAME)
        return self.page

    def card(self, title):
        return self.page.get_by_role("region", name=title, exact=True)

    def button(self, name):
        return self.page.get_by_role("button", name=name, exact=True)

    def confirm(self, verb):
        dialog = self.page.get_by_role("dialog")
        dialog.get_by_role("button", name=verb, exact=True).click()
        dialog.wait_for(state="detached")

    def fill(self, **values):
        """The names are those of the labels, with underscores for spaces."""
        for label, value in values.items():
            field = self.page.get_by_role("textbox", name=label.replace("_", " "), exact=True)
            # A new page takes the focus after its first frame, and text typed then would be lost.
            field.evaluate(NEXT_FRAME)
            field.fill(value)

    def screenshot(self, name):
        if directory := os.environ.get("NARU_SCREENSHOTS"):
            self.page.screenshot(path=f"{directory}/{name}.png")
