"""test/runner/released_tests.py accepts exactly the failures that are excused."""
import pathlib
import subprocess
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parent / "runner"))
import released_tests  # noqa: E402

EXCUSES = """
unpromised: the text of a message
  0.5.0 a_test.py::test_all
changelog: Add `--yes`
  0.5.0 a_test.py::test_one[x y]
"""
TESTS = """
import pytest

@pytest.fixture
def broken_teardown():
    yield
    raise OSError

def test_passes(): pass
def test_teardown(broken_teardown): pass
def test_skips(): pytest.skip()

@pytest.mark.xdist_group("a_test-tls")
@pytest.mark.parametrize("word", ["x y", "z"])
def test_one(word): assert word == "z"
"""
EXPECTED = {"a_test.py::test_all[1]": "failed", "a_test.py::test_all[2]": "failed",
            "a_test.py::test_one[x y]": "failed", "a_test.py::test_one[z]": "passed"}


def faults_of(outcomes, is_whole=True):
    excuses = released_tests.parse_excuses(EXCUSES)
    return list(released_tests.find_faults(outcomes, excuses, is_whole))


def test_the_excused_failures_are_no_faults():
    assert faults_of(EXPECTED) == []


@pytest.mark.parametrize(("test", "outcome", "fault"), [
    ("a_test.py::test_one[z]", "failed", "failed, and is not excused"),
    ("a_test.py::test_one[z]", "skipped", "skipped, and is not excused"),
    ("a_test.py::test_all_others", "failed", "failed, and is not excused"),
    ("a_test.py::test_all[2]", "passed", "passed, and is excused"),
])
def test_any_other_outcome_is_a_fault(test, outcome, fault):
    assert faults_of({**EXPECTED, test: outcome}) == [f"{test} {fault}"]


def test_an_excuse_without_a_test_is_a_fault_of_a_whole_run():
    outcomes = {"a_test.py::test_all": "failed"}
    assert faults_of(outcomes) == ["a_test.py::test_one[x y] is excused, and did not run"]
    assert faults_of(outcomes, is_whole=False) == []


@pytest.mark.parametrize("text", ["  0.5.0 a_test.py::test_a", "flaky: sometimes", "changelog:",
                                  "unpromised: a text\n  0.9.0 a_test.py::test_a"])
def test_an_excuse_needs_a_known_reason_and_release(text):
    with pytest.raises(ValueError, match="expected a reason or a test"):
        released_tests.parse_excuses(text)


def test_the_projects_list_has_each_test_once():
    excuses = released_tests.parse_excuses(released_tests.EXCUSED_PATH.read_text())
    assert len({(each.release, each.test) for each in excuses}) == len(excuses)


@pytest.mark.parametrize(("changelog", "missing"), [
    ("## 0.6.0\nAdd `--yes` to scripts.\n## 0.5.0\n", set()),
    ("## 0.6.0\n## 0.5.0\nAdd `--yes` to scripts.\n", {"Add `--yes`"})])
def test_a_step_counts_only_after_the_release(changelog, missing):
    excuses = released_tests.parse_excuses(EXCUSES)
    assert released_tests.find_missing_steps(excuses, changelog) == missing


def test_the_changelog_has_each_step_of_the_projects_list():
    excuses = released_tests.parse_excuses(released_tests.EXCUSED_PATH.read_text())
    changelog = (released_tests.ROOT / "deploy" / "CHANGELOG.md").read_text()
    assert released_tests.find_missing_steps(excuses, changelog) == set()


def test_the_outcomes_of_a_real_report_are_read(tmp_path):
    (tmp_path / "a_test.py").write_text(TESTS)
    subprocess.run([sys.executable, "-m", "pytest", "-n1", "--dist=loadgroup", "--junitxml=out.xml",
                    "-o", "junit_family=xunit1"], cwd=tmp_path, capture_output=True, check=False)
    assert released_tests.read_outcomes(tmp_path / "out.xml") == {
        "a_test.py::test_passes": "passed", "a_test.py::test_teardown": "failed",
        "a_test.py::test_skips": "skipped", "a_test.py::test_one[x y]": "failed",
        "a_test.py::test_one[z]": "passed"}
