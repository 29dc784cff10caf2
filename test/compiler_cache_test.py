"""Builds a small project with tools/libraries.cmake and ccache, in clones that share one cache."""

import os
import pathlib
import subprocess
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]

PROJECT = f"""
cmake_minimum_required(VERSION 3.25)
project(small CXX)
add_library(Boost::headers INTERFACE IMPORTED)
include({ROOT}/tools/libraries.cmake)
set(STANDARD_HEADERS <cstddef>)
precompiled_header(own <part/limit.hpp>)
naru_library(part PCH own)
"""


def build_clone(clone, comment):
    """Returns the number of compilations that the cache did not have."""
    files = {"CMakeLists.txt": PROJECT, "tools/layers.txt": "",
             "part/limit.hpp": f"#pragma once\nconstexpr int limit = 1;  // {comment}\n",
             "part/user.cpp": '#include "part/limit.hpp"\nint get() { return limit; }\n'}
    for name, text in files.items():
        (clone / name).parent.mkdir(parents=True, exist_ok=True)
        (clone / name).write_text(text)
    log = clone / "results"
    env = {**os.environ, "CCACHE_DIR": str(clone.parent / "cache"), "CCACHE_STATSLOG": str(log)}
    subprocess.run(["cmake", "-GNinja", "-Bbuild"], cwd=clone, env=env, check=True)
    for target in "pch_own", "part":
        time.sleep(1.1)  # ccache trusts no file that has changed in the present second.
        subprocess.run(["ninja", "-Cbuild", target], cwd=clone, env=env, check=True)
    return log.read_text().split().count("cache_miss")


def test_clones_share_a_precompiled_header_only_if_its_sources_are_identical(tmp_path):
    misses = build_clone(tmp_path / "first", "A comment.")
    assert misses >= 2
    assert build_clone(tmp_path / "same", "A comment.") <= 1  # The empty source of pch_own.
    assert build_clone(tmp_path / "edited", "Another comment.") >= 2
