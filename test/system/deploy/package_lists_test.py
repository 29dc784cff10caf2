"""deploy/packages.sh on a fresh machine, whose package tools are stand-ins."""

import os
import subprocess

from narud_server import ROOT

# apt offers nothing before an update. `installed` has a line for each package.
TOOLS = {
    "id": "echo 0",
    "dpkg-query": 'grep -qxF "$3" installed && echo install ok installed',
    "apt-cache": '[ ! -e updated ] || [ "$2" = gone ] || echo "$2"',
    "apt-get": 'if [ "$1" = update ]; then touch updated; else shift 4; echo "$@" >> asked; fi',
}


def test_the_missing_packages_are_installed_after_an_update(tmp_path):
    for name, text in TOOLS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "installed").write_text("base\nold\n")

    def install(lines):
        script = 'source "$0"; install_debian_packages <(echo "$1")'
        subprocess.run(["bash", "-euc", script, ROOT / "deploy/packages.sh", lines], check=True,
                       cwd=tmp_path, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"})

    install("base  # A comment.")
    assert not (tmp_path / "updated").exists()
    install("base\ng++\ngone | other\nnew | old")
    assert sorted((tmp_path / "asked").read_text().split()) == ["g++", "new", "other"]
