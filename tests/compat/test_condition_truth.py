"""The truth value of a condition keeps its result, and warns where releases disagree on it."""

import unittest
import warnings

import pytest

from wavetank import (
    Condition,
    Node,
    NodeStatus,
    ObjectMeta,
    condition,
    encode_object,
    is_condition_true,
)
from wavetank.stateful import WeakPassWarning

pytestmark = pytest.mark.filterwarnings("error")

READY = Condition("Ready", "True", reason="Up")
UNKNOWN = Condition("Ready", "Unknown", reason="Silent")


def reason_of(found):
    return found.reason


@pytest.mark.parametrize(
    ("idiom", "is_guard"),
    [
        (lambda found: bool(found), False),
        (lambda found: all([found]), False),
        (lambda found: bool(found and reason_of(found)), False),
        (lambda found: (found or None) is found, False),
        (lambda found: (found.status or "<none>") != "<none>", False),
        (lambda found: bool(found and found.reason), True),
    ],
)
def test_a_line_warns_once_in_each_test(idiom, is_guard):
    assert idiom(READY)
    for _ in range(2):
        with pytest.warns(FutureWarning, match='status == "True".*is not None') as caught:
            assert {idiom(UNKNOWN), idiom(Condition("Ready", "False", reason="Down"))} == {is_guard}
        (warning,) = caught
        assert (warning.filename, warning.lineno) == (__file__, idiom.__code__.co_firstlineno)
        assert issubclass(warning.category, WeakPassWarning) == is_guard


def test_a_gate_on_weak_passes_fails_every_run():
    warnings.simplefilter("ignore")
    warnings.simplefilter("error", WeakPassWarning)
    for _ in range(2):
        with pytest.raises(WeakPassWarning):
            assert UNKNOWN and UNKNOWN.reason


@pytest.mark.slow
def test_a_function_that_tests_for_its_caller_warns_at_the_call(tank_simulation):
    cluster = tank_simulation()
    with pytest.warns(FutureWarning) as caught:
        assert not cluster.run_until(lambda: UNKNOWN, within=1)
        unittest.TestCase().assertFalse(UNKNOWN)
    assert [each.filename for each in caught] == [__file__, __file__]


def test_the_explicit_forms_and_wavetank_itself_do_not_warn():
    assert is_condition_true([READY], "Ready")
    assert not is_condition_true([UNKNOWN], "Ready")
    assert not is_condition_true([READY], "Synced")
    assert condition([UNKNOWN], "Ready") is not None
    node = Node(ObjectMeta(name="n1"), status=NodeStatus(conditions=(UNKNOWN,)))
    assert encode_object(node)["status"]["conditions"][0]["status"] == node.status.ready
