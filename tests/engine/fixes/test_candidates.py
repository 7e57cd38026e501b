"""The order of a candidate's changes does not depend on that of a set."""

from itertools import permutations

from wavetank.engine.fixes.candidates import Change, in_order
from wavetank.engine.fixes.remedies import BUDGET, MORE_REPLICAS


def test_changes_are_ordered_by_remedy_and_then_by_strength():
    changes = [Change(BUDGET, "web"), Change(MORE_REPLICAS, "web"), Change(MORE_REPLICAS, "web", 2)]
    assert all(in_order(each) == changes for each in permutations(changes))
