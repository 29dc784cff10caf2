"""tools/check_markdown.py finds each kind of damage, and clang-format causes none."""

import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[1]
INTACT = r"""# Title

[A section](#the-narud-options), [a page](guide/b.md#limits-1) and [a site](https://example.org).
`[code](missing.md)` is not a link.

## The `narud` options

| Name | Value |
|---|--:|
| `a \| b` | 1 |

```sh
#comment
| [text](missing.md)
```
"""


def check(root, text):
    (root / "guide").mkdir()
    (root / "guide/b.md").write_text("# B\n\n## Limits\n\n## Limits\n\n```sh\n# Comment\n```\n")
    (root / "a.md").write_text(text)
    command = [ROOT / "tools/check_markdown.py", root]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def test_intact_pages_pass(tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "build/foreign.md").write_text("No title")
    assert check(tmp_path, INTACT) == (0, "")


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("# Title", "Title", "1: the first line must be a title"),
        ("# Title", "# Title\n   ##Folders", "2: a heading needs a space"),
        ("guide/b.md", "guide / b.md", "3: the link guide / b.md#limits-1 leads to no file"),
        ("limits-1", "limits-2", "3: the link guide/b.md#limits-2 leads to no heading"),
        ("limits-1", "comment", "3: the link guide/b.md#comment leads to no heading"),
        ("` options", "` flags", "3: the link #the-narud-options leads to no heading"),
        ("|---|--:|", "| -- -| -- -|", "8: the second row of a table"),
        (r"\|", "|", "10: the row has 3 cells, and its table 2 columns"),
        ("| 1 |", "| 1;\n2 |", "10: the row does not end with '|'"),
        (")\n```\n", ")\n```\n```sh\n", "16: the code block is not closed"),
    ],
)
def test_damage_is_found(tmp_path, old, new, problem):
    status, output = check(tmp_path, INTACT.replace(old, new))
    assert status == 1
    assert output.startswith(f"a.md:{problem}") and output.count("\n") == 1


def test_clang_format_leaves_every_page_alone(tmp_path):
    listing = subprocess.check_output(["git", "ls-files", "*.md"], cwd=ROOT, text=True)
    files = [tmp_path / name for name in ("a.cpp", *listing.splitlines())]
    for name in (".clang-format", ".clang-format-ignore"):
        shutil.copy(ROOT / name, tmp_path)
    for file in files:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("int  a;\n")
    subprocess.run(["clang-format-19", "-i", *files], check=True)
    assert len(files) > 1
    assert [file.name for file in files if file.read_text() != "int  a;\n"] == ["a.cpp"]
