"""Upper bounds on real time, CPU time and memory, asserted only with NARU_MEASURE=1.

The gate runs many tests at once on a noisy machine, so it skips these bounds and keeps every other
assertion. `test/run.sh --long` sets NARU_MEASURE=1 and runs the tests marked `measures` or `flood`
one at a time. Each function here fails in a test that has neither mark, in the gate too, because
nothing would ever assert that test's bound.

A lower bound ("not earlier than") and a generous deadline that only turns a hang into a failure
are plain assertions and do not belong here.
"""
import os

MARKS = ("measures", "flood")
HANG_SECONDS = 30

_measuring = os.environ.get("NARU_MEASURE") == "1"
_test_is_marked = False  # Set by begin_test() before the fixtures of each test.


def begin_test(item):
    """Records whether the pytest item that starts now may use this module."""
    global _test_is_marked
    _test_is_marked = any(item.get_closest_marker(name) for name in MARKS)


def enforced():
    """Returns True if this run asserts upper bounds."""
    assert _test_is_marked, "this test uses bounds.py: mark it with @pytest.mark.measures"
    return _measuring


def below(value, limit, what):
    """Asserts value < limit when measuring. `what` names the value and its unit."""
    if enforced():
        assert value < limit, f"{what}: {value} is not below {limit}"


def at_most(value, limit, what):
    """Asserts value <= limit when measuring. `what` names the value and its unit."""
    if enforced():
        assert value <= limit, f"{what}: {value} is above {limit}"


def deadline(seconds, otherwise=HANG_SECONDS):
    """Returns the timeout for a wait: `seconds` when measuring, else one that only ends a hang."""
    return seconds if enforced() else otherwise


def expiry_left(seconds, least, most):
    """Checks a Message Expiry Interval that has counted down in real time.

    `most` is always asserted. `least` bounds the elapsed time, so the gate relaxes it.
    """
    if not enforced():
        least = max(1, least - HANG_SECONDS)
    assert least <= seconds <= most, f"expiry interval {seconds} is not in {least}..{most}"
