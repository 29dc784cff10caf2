"""The guide as a site: a broken link fails its build, and it works without a network."""

import html
import re
import shutil
import subprocess
import urllib.parse

import pytest
from playwright.sync_api import expect, sync_playwright

from dashboard_browser import WAIT_MS, launch
from narud_server import ROOT

GUIDE = ROOT / "deploy/guide"
CONTENTS = "# Guide\n\n## Start\n\n- [A page](page.md)\n"
# The theme draws a diagram into a closed shadow root, which a test could not see.
OPEN_SHADOW_ROOTS = """const attach = Element.prototype.attachShadow;
    Element.prototype.attachShadow = function () { return attach.call(this, {mode: "open"}); };"""

expect.set_options(timeout=WAIT_MS)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """A copy, so that no link can lead back into the repository."""
    subprocess.run([ROOT / "deploy/site/build.sh"], check=True)
    return shutil.copytree(ROOT / "build/site", tmp_path_factory.mktemp("guide") / "site")


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield launch(playwright.chromium)


@pytest.fixture
def page(browser, site):
    """A script error, or a request for anything but a file of the site, fails the test."""
    context = browser.new_context(viewport={"width": 1360, "height": 860})
    context.set_default_timeout(WAIT_MS)
    context.add_init_script(OPEN_SHADOW_ROOTS)
    opened, faults, requests = context.new_page(), [], []
    opened.on("pageerror", lambda error: faults.append(str(error)))
    opened.on("request", lambda request: requests.append(request.url))
    yield opened
    context.close()
    assert faults == []
    assert [url for url in requests if not url.startswith(site.as_uri())] == []


@pytest.fixture
def build_guide(tmp_path):
    """build_guide(text) builds a repository whose guide has that page, and returns the process."""
    subprocess.run([ROOT / "deploy/site/build.sh", "--install"], check=True)
    shutil.copytree(ROOT / "deploy/site", tmp_path / "deploy/site")
    for name in ("tools", "broker", "build/site-tools", "deploy/build_tools.sh",
                 "deploy/packages.sh"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).symlink_to(ROOT / name)
    (tmp_path / "deploy/guide").mkdir()
    (tmp_path / "deploy/guide/README.md").write_text(CONTENTS)
    (tmp_path / "deploy/notes.md").write_text("# Notes\n")

    def build(text):
        (tmp_path / "deploy/guide/page.md").write_text(f"# A page\n\n{text}\n")
        return subprocess.run([tmp_path / "deploy/site/build.sh"], text=True, capture_output=True,
                              check=False)

    return build


@pytest.mark.parametrize("link", ["missing.md", "README.md#missing", "#missing", "../missing.conf",
                                  "../notes.md#missing"])
def test_a_broken_link_fails_the_build(build_guide, link):
    done = build_guide(f"[a link]({link})")
    assert done.returncode == 1 and f"contains a link '{link}'" in done.stderr, done


def test_a_page_that_the_contents_lack_fails_the_build(build_guide, tmp_path):
    (tmp_path / "deploy/guide/forgotten.md").write_text("# Forgotten\n")
    done = build_guide("")
    assert done.returncode == 1 and "forgotten.md" in done.stderr, done


def test_a_page_has_githubs_anchors_and_markup(build_guide, tmp_path):
    done = build_guide("## `a_b` & c\n\n## Twice\n\n## Twice\n\n[1](#a_b--c) [2](#twice-1)\n"
                       "- outer\n  - inner\n\n| Head |\n|---|\n| `x\\|y &lt;` |")
    assert done.returncode == 0, done
    built = (tmp_path / "build/site/page.html").read_text()
    assert re.findall('<h2 id="(.*?)"', built) == ["a_b--c", "twice", "twice-1"]
    assert re.search(r"<li>outer\s*<ul>\s*<li>inner", built)
    assert "<code>x|y &amp;lt;</code>" in built


def test_each_link_and_script_is_a_file_of_the_site(site):
    checked = 0
    for path in site.rglob("*.html"):
        for tag, link in set(re.findall(r'<(\w+) [^<>]*?(?:href|src)="([^"#]+)', path.read_text())):
            if not (tag == "a" and "://" in link):
                target = path.parent / urllib.parse.unquote(html.unescape(link))
                assert target.is_file() and target.resolve().is_relative_to(site), (path, link)
                checked += 1
    assert checked > 0


def test_the_navigation_has_the_sections_of_the_contents(page, site):
    page.goto((site / "index.html").as_uri())
    sections = re.findall("^## (.*)", (GUIDE / "README.md").read_text(), re.MULTILINE)
    navigation = page.get_by_role("navigation", name="Navigation", exact=True)
    expect(navigation.locator(".md-nav__item--nested > label")).to_have_text(sections)
    navigation.locator(".md-nav__item--nested > label").first.click()
    navigation.locator("a[href='install.html']").click()
    expect(page).to_have_url((site / "install.html").as_uri())


def test_a_link_out_of_the_guide_shows_the_file(page, site):
    page.goto((site / "index.html").as_uri())
    page.locator("article a[href*='examples/socar/']").first.click()
    page.locator("article a[href='car.py.html']").first.click()
    expect(page.locator("article pre code")).to_have_text(
        (ROOT / "deploy/examples/socar/car.py").read_text())


def test_the_search_finds_an_option(page, site):
    page.goto((site / "index.html").as_uri())
    page.get_by_role("textbox", name="Search").press_sequentially("max_queued_messages")
    page.locator(".md-search-result__link[href*='configuration.html']").first.click()
    expect(page.locator("article h1")).to_contain_text("Configuration")


def test_each_diagram_is_drawn(page, site):
    counts = {path.stem: path.read_text().count("```mermaid") for path in GUIDE.glob("*.md")}
    assert any(counts.values())
    for name, count in counts.items():
        if count:
            page.goto((site / f"{name}.html").as_uri())
            drawn = page.locator("article div.mermaid svg[aria-roledescription]")
            expect(drawn, name).to_have_count(count)


def test_the_site_has_the_licences_of_its_scripts(site):
    headings = re.findall("^==== (.*)", (site / "licenses.txt").read_text(), re.MULTILINE)
    assert {"Material for MkDocs", "mermaid", "d3", "dompurify", "iframe-worker", "lunr",
            "rxjs"} <= set(", ".join(headings).split(", "))
