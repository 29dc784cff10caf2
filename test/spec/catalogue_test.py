"""Faults that other clusters had: each has a test that carries its id in its name, or a line in
catalogue.csv with the type or invariant that makes it impossible here."""
import csv
import re

import conformance

FAULTS = [f"B{number:02}" for number in (*range(1, 45), *range(51, 58))]
CARRIED = re.compile(r"\bB\d\d\b")


def read_rows():
    with open(conformance.TEST / "spec" / "catalogue.csv", newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file))


def carried():
    """Ids in names of Catch2 tests and in docstrings of Python ones."""
    ids = set()
    for path in conformance.TEST.glob("**/*_test.cpp"):
        for name, _ in conformance.catch2_tests(path.read_text()):
            ids.update(CARRIED.findall(name))
    for path in (conformance.TEST / "system").rglob("*_test.py"):
        for text in re.findall(r'"""(.*?)"""', path.read_text(), re.DOTALL):
            ids.update(CARRIED.findall(text))
    return ids


def test_every_fault_has_its_test_or_its_line():
    rows = [row["id"] for row in read_rows()]
    assert sorted([*rows, *(carried() & set(FAULTS))]) == FAULTS


def test_what_makes_a_fault_impossible_is_there():
    for row in read_rows():
        files = re.findall(r"[\w/]+\.[ch]pp", row["why it cannot be here"])
        assert files, row
        assert all((conformance.TEST.parent / file).exists() for file in files), row
