#!/usr/bin/env python3
"""Check the title, tables, links and anchors of every Markdown file.

    tools/check_markdown.py [ROOT]

Prints `file:line: text` for each problem, and exits with status 1 if there is one.
"""

import collections
import functools
import itertools
import os
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

# Folders that hold no source. Hidden folders are skipped too.
SKIPPED_FOLDERS = {"build", "var", "node_modules"}

FENCE = re.compile(r"^ *```.*?^ *```$", re.MULTILINE | re.DOTALL)
CODE_SPAN = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"\]\(([^)]*)\)")
CELL_BORDER = re.compile(r"(?<!\\)\|")
DELIMITER_ROW = re.compile(r"\|( *:?-+:? *\|)+")

Problem = tuple[int, str]  # A line number and a text.


def find_pages(root: Path) -> Iterator[Path]:
    for folder, folders, files in os.walk(root):
        folders[:] = sorted(n for n in folders if n not in SKIPPED_FOLDERS and n[0] != ".")
        yield from (Path(folder, name) for name in sorted(files) if name.endswith(".md"))


def prose_lines(page: Path) -> list[str]:
    """Returns the lines of a page. Those of its code blocks are empty."""
    text = page.read_text(encoding="utf-8")
    return FENCE.sub(lambda block: "\n" * block[0].count("\n"), text).split("\n")


def heading_ids(headings: Iterable[str]) -> Iterator[str]:
    """Returns the ids that GitHub gives to the headings of a page. It numbers repeated ones."""
    counts: collections.Counter[str] = collections.Counter()
    for heading in headings:
        name = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{name}-{counts[name]}" if counts[name] else name
        counts[name] += 1


@functools.cache
def anchors(page: Path) -> set[str]:
    matches = (re.match(r"#+ (.*)", line) for line in prose_lines(page))
    return set(heading_ids(match[1] for match in matches if match))


def check_structure(lines: list[str]) -> Iterator[Problem]:
    if not re.match(r"# \S", lines[0]):
        yield 1, "the first line must be a title: '# Title'"
    for number, line in enumerate(lines, 1):
        if re.match(r" *#+[^# ]", line):
            yield number, "a heading needs a space after its '#'"
        if line.lstrip().startswith("```"):
            yield number, "the code block is not closed"


def check_tables(lines: list[str]) -> Iterator[Problem]:
    numbered = enumerate((line.strip() for line in lines), 1)
    for is_table, group in itertools.groupby(numbered, lambda row: row[1].startswith("|")):
        if not is_table:
            continue
        rows = list(group)
        if len(rows) < 2 or not DELIMITER_ROW.fullmatch(rows[1][1]):
            yield rows[0][0], "the second row of a table must be like '|---|---|'"
            continue
        columns = len(CELL_BORDER.findall(rows[0][1])) - 1
        for number, row in rows:
            cells = len(CELL_BORDER.findall(row)) - 1
            if not row.endswith("|"):
                yield number, "the row does not end with '|'"
            elif cells != columns:
                yield number, f"the row has {cells} cells, and its table {columns} columns"


def check_links(page: Path, lines: list[str]) -> Iterator[Problem]:
    for number, line in enumerate(lines, 1):
        for link in LINK.findall(CODE_SPAN.sub("", line)):
            if "://" in link:
                continue
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists():
                yield number, f"the link {link} leads to no file"
            elif anchor and (target.suffix != ".md" or anchor not in anchors(target)):
                yield number, f"the link {link} leads to no heading"


def main() -> int:
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[1]
    pages = list(find_pages(root))
    if not pages:
        sys.exit(f"{root} has no Markdown file\n\n{__doc__}")
    status = 0
    for page in pages:
        lines = prose_lines(page)
        problems = [*check_structure(lines), *check_tables(lines), *check_links(page, lines)]
        for number, text in sorted(problems):
            print(f"{page.relative_to(root)}:{number}: {text}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
