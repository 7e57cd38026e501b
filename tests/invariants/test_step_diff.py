"""A step's diff has the bits of exactly the views that changed."""

from operator import attrgetter
from types import SimpleNamespace

import pytest

from wavetank.invariants.step_diff import ComponentViews, StepDiff

VIEWS = (attrgetter("a"), attrgetter("b.real"), attrgetter("a", "c"), lambda it: it.d)


@pytest.mark.parametrize(
    ("field", "places"), [("a", {1, 3}), ("b", {2}), ("c", {3}), ("d", {4}), ("unread", set())]
)
def test_only_the_views_of_a_changed_field_differ(field, places):
    branches = [ComponentViews(lambda state: state, 0, tuple(enumerate(VIEWS, 1)))]
    fields = {"a": 1, "b": 2, "c": 3, "d": 4, "unread": 5}
    before, after = SimpleNamespace(**fields), SimpleNamespace(**fields | {field: 9})
    was = StepDiff(branches, None, [None] * 6, before).now
    diff = StepDiff(branches, before, was, after)
    assert {at for at in range(1, 5) if diff.changed >> at & 1} == places
    assert diff.now[1:5] == [view(after) for view in VIEWS]
