"""The structural difference of two values."""

import pytest

from wavetank.core.algorithms.differences import find_differences, pair_json_children


@pytest.mark.parametrize(
    "old, new, found",
    [
        ({"a": [1]}, {"a": [1]}, []),
        ({"a": 1, "b": 2}, {"c": 3, "a": 1}, [("b", 2, None), ("c", None, 3)]),
        ({}, {"a": {"b": 1}, "c": {}}, [("a.b", None, 1)]),
        ({"a": [0, {"b": 1}]}, {"a": [0, {"b": 2}]}, [("a[1].b", 1, 2)]),
        ({"a": [0]}, {"a": [0, 1]}, [("a", [0], [0, 1])]),
    ],
)
def test_json_values_differ_in_their_smallest_parts(old, new, found):
    assert list(find_differences("", old, new)) == found


def test_the_caller_can_ignore_a_part_or_keep_it_whole():
    def split(path, old, new):
        return {"x.ignored": [], "x.whole": None}.get(path, pair_json_children(path, old, new))

    old, new = ({"ignored": n, "whole": {"a": n}} for n in (1, 2))
    assert list(find_differences("x", old, new, split)) == [("x.whole", {"a": 1}, {"a": 2})]
