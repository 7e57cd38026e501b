"""Grouping, graph searches and bisection."""

import pytest

from wavetank.core.algorithms.bisection import first_where
from wavetank.core.algorithms.relations import reachable, shortest_cycle
from wavetank.model.grouping import group_by

EDGES = {"a": ["ab", "ac"], "b": ["bd"], "c": ["ca"], "d": ["da", "de"], "f": ["ff", "fa"]}


def test_groups_keep_the_order_of_unsorted_items() -> None:
    groups = group_by(["bb", "a", "aa", "c"], len)
    assert list(groups.items()) == [(2, ["bb", "aa"]), (1, ["a", "c"])]


def test_each_reachable_node_is_returned_once() -> None:
    found = reachable("b", lambda node: (edge[1] for edge in EDGES.get(node, ())))
    assert sorted(found) == list("abcde")


@pytest.mark.parametrize(
    ("start", "cycle"), [("a", ["ac", "ca"]), ("b", ["bd", "da", "ab"]), ("e", []), ("f", ["ff"])]
)
def test_the_shortest_cycle_is_found(start: str, cycle: list[str]) -> None:
    assert shortest_cycle(start, EDGES, lambda edge: edge[1]) == cycle


@pytest.mark.parametrize("first", range(1, 6))
def test_bisection_finds_the_first_number_without_evaluating_the_bounds(first: int) -> None:
    def holds(number: int) -> bool:
        assert 0 < number < 5
        return number >= first

    assert first_where(holds, 0, 5) == first
