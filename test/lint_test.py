"""Tests tools/lint in a small temporary checkout, with the real linters and settings."""

import hashlib
import os
import pathlib
import re
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[1]

FAULTY_CPP = "inline double half(int x) { return x / 2 * 1.0; }\n"
FAULTY_PYTHON = "import os\n\n\ndef untyped(x):\n    return x\n"
FAULTY_SHELL = "#!/bin/sh\necho $1\n"
EXEMPT_FILES = {
    "broker/old.hpp": "#pragma once\nusing Number = double;\n" + FAULTY_CPP.replace("half", "old"),
    "broker/old.cpp": '#include "broker/alone.hpp"\n' + FAULTY_CPP,
    "tools/old.py": FAULTY_PYTHON,
    "tools/old.sh": FAULTY_SHELL,
}


class Checkout:
    """A git work tree with a copy of tools/lint, in which EXEMPT_FILES are the old files."""

    def __init__(self, root, cache):
        self.root = root
        self.cache = cache
        checksum = hashlib.sha256("\n".join(sorted(EXEMPT_FILES)).encode()).hexdigest()
        program = re.sub(r'"[0-9a-f]{64}"', f'"{checksum}"', (ROOT / "tools/lint").read_text())
        self.write({**EXEMPT_FILES, "tools/lint": program,
                    "tools/exempt.txt": "\n".join(EXEMPT_FILES) + "\n",
                    ".gitignore": "/build/\n/tools/lint\n", "build/ignored.sh": FAULTY_SHELL})
        for name in (".clang-tidy", ".ruff.toml", "tools/requirements.txt"):
            shutil.copy(ROOT / name, root / name)
        (root / "tools/lint").chmod(0o755)
        (root / "build/linters").symlink_to(ROOT / "build/linters")
        subprocess.run(["git", "init", "--quiet", root], check=True)

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def lint(self, *arguments, status):
        """Runs tools/lint, checks its exit status and returns its output."""
        done = subprocess.run([self.root / "tools/lint", *arguments], cwd=self.root, text=True,
                              env={**os.environ, "XDG_CACHE_HOME": str(self.cache)},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        assert done.returncode == status, done.stdout
        return done.stdout

    def cached_results(self):
        return sorted((self.cache / "naru/clang-tidy").iterdir())


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path / "checkout", tmp_path / "cache")


def test_each_linter_reports_new_files_only(checkout):
    checkout.write({
        "broker/new.cpp": '#include "broker/old.hpp"\n#include "broker/new.hpp"\n' + FAULTY_CPP,
        "broker/new.hpp": "#pragma once\n" + FAULTY_CPP.replace("half", "in_header"),
        "broker/alone.hpp": "#pragma once\n" + FAULTY_CPP,
        "tools/new.py": "import old\n\nprint(old)\n\n\ndef untyped(x):\n    return x\n",
        "tools/program": "#!/usr/bin/env python3\n" + FAULTY_PYTHON,
        "test/new_test.py": FAULTY_PYTHON, "test/new.sh": FAULTY_SHELL, "tools/run": FAULTY_SHELL,
        "tools/clean.sh": "#!/bin/sh\necho\n"})
    output = checkout.lint(status=1)
    found = set(re.findall(r"^(\S+?):\d+:.*?(integer-division|F401|no-untyped-def|SC2086)", output,
                           re.MULTILINE))
    assert found == {
        ("broker/new.cpp", "integer-division"), ("broker/new.hpp", "integer-division"),
        ("broker/alone.hpp", "integer-division"), ("tools/new.py", "no-untyped-def"),
        ("tools/program", "no-untyped-def"), ("tools/program", "F401"),
        ("test/new_test.py", "F401"), ("test/new.sh", "SC2086"), ("tools/run", "SC2086")}
    assert output.endswith("\n2 passed, 8 failed\n")
    assert len(checkout.cached_results()) == 2  # new.hpp was checked as a part of new.cpp.
    assert not list(checkout.root.glob("**/.*_cache"))
    assert checkout.lint("tools/clean.sh", "tools/old.sh", status=0) == "2 passed, 0 failed\n"


def test_the_cache_follows_content_and_not_the_directory(checkout, tmp_path):
    files = {"broker/new.hpp": '#pragma once\n#include "broker/old.hpp"\n',
             "broker/new.cpp": '#include "broker/new.hpp"\n'
                               "double f(Number x) { return x / 2 * 1.0; }\n"}
    checkout.write(files)
    checkout.lint(status=0)
    [entry] = checkout.cached_results()
    entry.write_text("broker/new.cpp:1:1: warning: read from the cache\n")
    clone = Checkout(tmp_path / "clone", checkout.cache)
    clone.write(files)
    assert "read from the cache" in clone.lint(status=1)
    clone.write({"broker/old.hpp": "#pragma once\nusing Number = int;\n"})
    assert "bugprone-integer-division" in clone.lint(status=1)


def test_the_files_of_a_folder_are_checked_in_one_run(checkout):
    checkout.write({f"broker/{name}.cpp": FAULTY_CPP.replace("half", name) for name in "abc"})
    output = checkout.lint(status=1)
    assert re.findall(r"^(\S+?):\d+:.*integer-division", output, re.MULTILINE) == [
        "broker/a.cpp", "broker/b.cpp", "broker/c.cpp"]
    assert "suspicious-include" not in output and len(checkout.cached_results()) == 1
    checkout.write({"broker/a.cpp": "int a();\n"})
    assert "broker/a.cpp" not in checkout.lint(status=1)


def test_files_that_define_the_same_name_are_checked_separately(checkout):
    checkout.write({"broker/a.cpp": FAULTY_CPP, "broker/b.cpp": FAULTY_CPP})
    for _ in ("from clang-tidy", "from the cache"):
        output = checkout.lint(status=1)
        assert "redefinition" not in output
        assert re.findall(r"^(\S+?):\d+:.*integer-division", output, re.MULTILINE) == [
            "broker/a.cpp", "broker/b.cpp"]


def test_a_file_that_does_not_compile_fails(checkout):
    checkout.write({"broker/new.cpp": '#include "broker/old.hpp"\n', "broker/old.hpp": "int x = ;",
                    "broker/sound.cpp": "int sound();\n"})
    assert "broker/new.cpp: clang-tidy-22 failed" in checkout.lint(status=1)


def test_a_new_file_cannot_be_added_to_the_exempt_list(checkout):
    checkout.write({"tools/new.sh": FAULTY_SHELL,
                    "tools/exempt.txt": "\n".join([*EXEMPT_FILES, "tools/new.sh"])})
    assert "the original paths have changed" in checkout.lint(status=1)
    assert "still exists" in checkout.lint("--moved", "tools/old.sh", "tools/new.sh", status=2)


def test_the_exempt_list_follows_moves_and_deletions(checkout):
    (checkout.root / "broker").rename(checkout.root / "cluster")
    (checkout.root / "tools/old.sh").unlink()
    assert "broker/old.cpp does not exist" in checkout.lint(status=1)
    checkout.lint("--moved", "broker", "cluster", status=0)
    checkout.lint("--deleted", "tools/old.sh", status=0)
    checkout.lint(status=0)
    checkout.write({"tools/old.sh": FAULTY_SHELL})  # A new file, although its path is an old one.
    assert "SC2086" in checkout.lint(status=1)
