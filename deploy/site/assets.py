"""MkDocs hooks that put all scripts into the site, with their licences, so that it needs no CDN."""

import re
from collections import defaultdict
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from mkdocs.utils import get_relative_url

ROOT = Path(__file__).resolve().parents[2]
NODE = ROOT / "build/site-tools/node/node_modules"
PYTHON = ROOT / "build/site-tools/python"
MERMAID = "assets/mermaid.js"
COPIES = {MERMAID: NODE / "mermaid/dist/mermaid.min.js",
          "assets/iframe-worker.js": NODE / "iframe-worker/shim/index.js",
          "assets/icon.svg": ROOT / "broker/dashboard/bundle/icon.svg"}


def is_unused(file: File) -> bool:
    """True for the theme's source maps, and its search in other languages."""
    return file.src_uri.endswith(".map") or file.src_uri.startswith("assets/javascripts/lunr/")


def licence_of(package: Path) -> str:
    """Returns the licence files of an npm package, or else that section of its README."""
    files = sorted(package.iterdir())
    texts = [path.read_text(encoding="utf-8") for path in files
             if path.name.lower().startswith("licen")]
    if texts:
        return "\n".join(texts)
    (readme,) = (path for path in files if path.name.lower() == "readme.md")
    section = re.search(r"^#+ Licen.*", readme.read_text(encoding="utf-8"), re.M | re.S)
    if not section:
        raise PluginError(f"{package} has no licence text")
    return section[0]


def licences() -> str:
    """Returns each licence text once, below the names of its packages."""
    theme = next(PYTHON.glob("mkdocs_material-*/licenses"))
    folders = {"Material for MkDocs": theme,
               "Material Design Icons": PYTHON / "material/templates/.icons/material"}
    for manifest in sorted(NODE.glob("*/package.json")) + sorted(NODE.glob("@*/*/package.json")):
        if not manifest.is_relative_to(NODE / "@types"):
            folders[str(manifest.parent.relative_to(NODE))] = manifest.parent
    packages = defaultdict(list)
    for name, folder in folders.items():
        packages[licence_of(folder).strip()].append(name)
    return "".join(f"==== {', '.join(names)}\n\n{text}\n\n" for text, names in packages.items())


def on_config(config: MkDocsConfig) -> None:
    config.theme.static_templates.clear()  # 404.html and the sitemap need a server's address.


def on_files(files: Files, config: MkDocsConfig) -> Files:
    return Files([
        *(file for file in files if not is_unused(file)),
        *(File.generated(config, name, abs_src_path=str(path)) for name, path in COPIES.items()),
        File.generated(config, "licenses.txt", content=licences())])


def on_page_content(content: str, page: Page, **_: object) -> str:
    """Mermaid is large, so only a page with a diagram loads it."""
    if '<pre class="mermaid">' not in content:
        return content
    return f'{content}<script src="{get_relative_url(MERMAID, page.url)}"></script>'
