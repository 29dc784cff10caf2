#!/usr/bin/env python3
"""Run the system tests of supported releases, unchanged, against the programs in build/release.

    test/runner/released_tests.py [--workers N] [--release 0.5.0]... [PATH...]

Each release's tests come from git history. A test may fail only if excused_tests.txt lists it,
and a listed test must fail. With paths, such as test/system/mqtt, only those tests run and are
judged. The last line is "N passed, M failed".
"""

import argparse
import collections
import dataclasses
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
EXCUSED_PATH = Path(__file__).with_name("excused_tests.txt")
COMMITS = {"0.5.0": "dba7724e"}
REASONS = ("changelog", "unpromised")

# These build or test the release's own files instead of today's programs, drive the pages of the
# dashboard, which no program relies on, or have long groups of their own.
LEFT_OUT = ("deploy", "containers", "archive", "demo", "guide_site", "dashboard", "whole_fleet",
            "cluster/66_faults_test.py", "cluster/replicated_faults_test.py",
            "compatibility/rolling_upgrade_test.py")
KAFKA = "test/system/kafka"
HARNESS = "test/system/harness/cluster_actions.py"
# The only edits of a release's files: the file, a pattern that occurs once, and its replacement.
# Its helpers wait until the format version has risen to the newest one that they know.
EDITS = {"0.5.0": [(HARNESS, r"(LATEST_FORMAT = )\d+", r"\g<1>{newest}")]}


@dataclasses.dataclass(frozen=True)
class Excuse:
    """`test` is FILE::FUNCTION for all variants of a test, or has the [id] of one."""

    release: str
    test: str
    reason: str
    text: str  # What follows the reason.

    def covers(self, test: str) -> bool:
        return self.test in (test, test.partition("[")[0])


def parse_excuses(text: str) -> list[Excuse]:
    """Reads blocks of a line `REASON: explanation` and indented lines `RELEASE,... TEST`."""
    excuses: list[Excuse] = []
    reason = explanation = ""
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        if heading := re.fullmatch(rf"({'|'.join(REASONS)}): (\S.*)", line):
            reason, explanation = heading.groups()
            continue
        entry = re.fullmatch(r" +(\S+) +(\w+\.py::.+)", line)
        if not (reason and entry and COMMITS.keys() >= set(entry[1].split(","))):
            raise ValueError(f"{EXCUSED_PATH.name}:{number}: expected a reason or a test: {line}")
        excuses += [Excuse(each, entry[2], reason, explanation) for each in entry[1].split(",")]
    return excuses


def find_missing_steps(excuses: Iterable[Excuse], changelog: str) -> set[str]:
    """Returns the words that excuses quote, and that no section after their release has."""
    return {each.text for each in excuses if each.reason == "changelog"
            and each.text not in changelog.partition(f"\n## {each.release}\n")[0]}


def read_outcomes(report: Path) -> dict[str, str]:
    """Returns "passed", "failed" or "skipped" for each FILE::TEST of a JUnit report."""
    outcomes: dict[str, str] = {}
    for case in ElementTree.parse(report).iter("testcase"):
        file = Path(case.get("file", "")).name
        name = re.sub(r"@[\w-]+$", "", case.get("name", ""))  # pytest-xdist appends the group.
        tags = {child.tag for child in case}
        test = f"{file}::{name}"
        if tags & {"failure", "error"}:
            outcomes[test] = "failed"
        else:
            outcomes.setdefault(test, "skipped" if "skipped" in tags else "passed")
    return outcomes


def find_faults(outcomes: dict[str, str], excuses: list[Excuse], is_whole: bool) -> Iterator[str]:
    """`is_whole` is set if all tests were selected, so that each excuse must have its test."""
    for test, outcome in sorted(outcomes.items()):
        is_excused = any(each.covers(test) for each in excuses)
        if outcome != ("failed" if is_excused else "passed"):
            yield f"{test} {outcome}, and is {'' if is_excused else 'not '}excused"
    for excuse in excuses:
        if is_whole and not any(map(excuse.covers, outcomes)):
            yield f"{excuse.test} is excused, and did not run"


def apply_edits(release: str, tree: Path) -> None:
    (newest,) = re.findall(r"LATEST_FORMAT = (\d+)", (ROOT / HARNESS).read_text())
    for file, pattern, replacement in EDITS[release]:
        text, count = re.subn(pattern, replacement.format(newest=newest), (tree / file).read_text())
        if count != 1:
            sys.exit(f"{file} of {release} has {count} matches of {pattern}")
        (tree / file).write_text(text)


def unpack(release: str) -> Path:
    """Returns the release's source, whose build/ has today's programs and installed packages."""
    tree = ROOT / "build" / "releases" / release
    shutil.rmtree(tree, ignore_errors=True)
    (tree / "build" / "release").mkdir(parents=True)
    archive = subprocess.check_output(["git", "archive", COMMITS[release]], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
    apply_edits(release, tree)
    for each in [*(ROOT / "build").iterdir(), ROOT / "build" / "release" / "bin"]:
        if each.name not in ("release", "releases"):
            (tree / each.relative_to(ROOT)).symlink_to(each)
    return tree


def run_tests(release: str, workers: int, paths: list[str]) -> dict[str, str]:
    tree = unpack(release)
    others = [f"--ignore=test/system/{each}" for each in LEFT_OUT] + [f"--ignore={KAFKA}"]
    selections = [["-n", str(workers), "-m", "not (flood or long)",
                   *(paths or ["test/system", *others])]]
    if not paths:
        selections.append(["-m", "smoke", KAFKA])  # These share one Kafka, which some of them stop.
    environment = {**os.environ, "NARU_BIN": str(ROOT / "build" / "release" / "bin"),
                   "NARU_TEST_MODE": "gate"}
    outcomes: dict[str, str] = {}
    for number, selection in enumerate(selections):
        report = tree / f"report-{number}.xml"
        command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=short",
                   "--timeout=180", "--dist=loadgroup", "-o", "junit_family=xunit1",
                   f"--junitxml={report}", *selection]
        status = subprocess.run(command, cwd=tree, env=environment, check=False).returncode
        if status not in (0, 1):  # 1 means that tests have failed.
            sys.exit(f"pytest of {release} exited with status {status}")
        outcomes |= read_outcomes(report)
    return outcomes


def count_reasons(outcomes: dict[str, str], excuses: Iterable[Excuse]) -> str:
    counts = collections.Counter(
        each.reason for each in excuses for test in outcomes if each.covers(test))
    return ", ".join(f"{counts[reason]} {reason}" for reason in REASONS)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workers", type=int, default=4)
    parser.add_argument("--release", action="append", choices=COMMITS)
    parser.add_argument("paths", nargs="*")
    arguments = parser.parse_args()
    all_excuses = parse_excuses(EXCUSED_PATH.read_text(encoding="utf-8"))
    lines: list[str] = []
    passed = failed = 0
    for release in arguments.release or COMMITS:
        outcomes = run_tests(release, arguments.workers, arguments.paths)
        excuses = [each for each in all_excuses if each.release == release]
        faults = list(find_faults(outcomes, excuses, not arguments.paths))
        lines += [f"{release}: {each}" for each in faults]
        lines.append(f"{release}: {len(outcomes)} ran; excused: {count_reasons(outcomes, excuses)}")
        passed += list(outcomes.values()).count("passed")
        failed += len(faults)
    print(*lines, f"{passed} passed, {failed} failed", sep="\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
