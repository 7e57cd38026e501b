"""A test that passes with a part that had no effect gets a warning."""

import pytest
from hypothesis import settings
from hypothesis.stateful import rule

from wavetank.stateful import RaftMachine, WeakPassWarning
from wavetank.stateful.support.pass_warnings import warn_if_test_passes


def test_a_machine_warns_once_for_each_cause_at_its_class():
    class Group(RaftMachine):
        @rule()
        def remark(self):
            warn_if_test_passes(self, "a cause")

    case = Group.TestCase()
    case.settings = settings(case.settings, max_examples=3, stateful_step_count=10)
    with pytest.warns(WeakPassWarning) as caught:
        case.runTest()
    assert [(str(each.message), each.filename) for each in caught] == [("Group: a cause", __file__)]
