"""MkDocs hooks that choose the pages of the site, and its navigation.

The site has the guide, and every file of the repository that its links reach. MkDocs knows each
file by its path in the repository, so it resolves and checks the links as they are written.
"""

import os
import re
from collections.abc import Iterator
from pathlib import Path

from markdown_it import MarkdownIt
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel

ROOT = Path(__file__).resolve().parents[2]
GUIDE = ROOT / "deploy/guide"
CONTENTS = GUIDE / "README.md"
IMAGES = {".png", ".jpg", ".svg"}
UNSEARCHED = "---\nsearch: {exclude: true}\n---\n"


class Listing(File):
    """A page that shows a text file. A browser would download the file itself."""

    def is_documentation_page(self) -> bool:
        return True


def name_of(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def linked_files(text: str, folder: Path) -> Iterator[Path]:
    """Returns the files of the repository that the text links to. MkDocs reports other links."""
    for block in MarkdownIt().enable("table").parse(text):
        for token in block.children or []:
            link = str(token.attrGet("href") or token.attrGet("src") or "")
            target = Path(os.path.normpath(folder / link.partition("#")[0]))
            if target.is_relative_to(ROOT) and target.is_file():
                yield target


def reachable_files() -> set[Path]:
    found: set[Path] = set()
    pending = list(GUIDE.rglob("*.md"))
    while pending:
        if (path := pending.pop()) not in found:
            found.add(path)
            if path.suffix == ".md":
                pending += linked_files(path.read_text(encoding="utf-8"), path.parent)
    return found


def navigation() -> list[dict[str, str | list[str]]]:
    """Returns a section for each heading of the contents. A page is in the first that lists it."""
    entries: list[dict[str, str | list[str]]] = [{"Contents": name_of(CONTENTS)}]
    listed = {CONTENTS}
    for section in CONTENTS.read_text(encoding="utf-8").split("\n## ")[1:]:
        title, _, text = section.partition("\n")
        text = re.sub(r"\]\([^)]*#", "", text)  # A link to a part of a page does not list it.
        pages = [page for page in dict.fromkeys(linked_files(text, GUIDE)) if page not in listed]
        listed.update(pages)
        entries.append({title: [name_of(page) for page in pages]})
    return entries


def listing_text(path: Path) -> str:
    text = path.read_text(encoding="utf-8", errors="replace").rstrip("\n")
    fence = "```" + max(re.findall("`+", text), key=len, default="")
    return f"# {path.name}\n\n`{name_of(path)}`\n\n{fence}{path.suffix[1:]}\n{text}\n{fence}\n"


def site_file(path: Path, config: MkDocsConfig) -> File:
    """The guide is at the top of the site, and the other files are below source/."""
    name = name_of(path)
    is_guide = path.is_relative_to(GUIDE)
    place = path.relative_to(GUIDE).as_posix() if is_guide else f"source/{name}"
    if path.suffix in IMAGES:
        file = File.generated(config, name, abs_src_path=str(path))
    elif path.suffix == ".md":
        # The search is for users, so it skips the READMEs of the source code.
        header = "" if name.startswith("deploy/") else UNSEARCHED
        file = File.generated(config, name, content=header + path.read_text(encoding="utf-8"))
        place = re.sub(r"README\.md$", "index.md", place).removesuffix(".md") + ".html"
    else:
        file = Listing.generated(config, name, content=UNSEARCHED + listing_text(path))
        place += ".html"
    file.dest_uri = place
    # A page of the guide fails the build if the contents do not list it.
    file.inclusion = InclusionLevel.INCLUDED if is_guide else InclusionLevel.NOT_IN_NAV
    return file


def on_files(files: Files, config: MkDocsConfig) -> Files:
    config.nav = navigation()
    theme = [file for file in files if file.src_dir != config.docs_dir]
    return Files([*theme, *(site_file(path, config) for path in sorted(reachable_files()))])
