"""A FrozenList is a value that agrees with a tuple, whatever was appended and dropped."""

import pickle

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from wavetank.model.digest import digest
from wavetank.model.frozen_list import FrozenList

ITEMS = st.integers(0, 300).map(lambda count: tuple(range(count)))
CHANGES = st.lists(
    st.tuples(st.just("extend"), ITEMS) | st.tuples(st.just("drop"), st.integers(-1, 300))
)


@pytest.mark.slow
@given(ITEMS, CHANGES)
@settings(max_examples=50)
def test_frozen_list_agrees_with_tuple(items, changes) -> None:
    made = FrozenList(items)
    for change, what in changes:
        if change == "extend":
            made, items = made.extend(what), items + what
        else:
            made, items = made.drop(what), items[max(what, 0) :]
    assert tuple(made) == items
    assert len(made) == len(items)
    at_once = FrozenList(items)
    assert made == at_once
    assert hash(made) == hash(at_once)
    assert digest(made) == digest(at_once) == digest(items)
    assert pickle.loads(pickle.dumps(made)) == made == FrozenList(made)
    assert made != FrozenList((*items, "more"))
    assert made.append("more") == FrozenList((*items, "more"))


@pytest.mark.slow
@given(ITEMS, st.integers(0, 200), st.integers(-400, 400), st.integers(-400, 400))
def test_items_by_position(items, dropped, first, last) -> None:
    made, left = FrozenList(items).drop(dropped), items[dropped:]
    assert made[first:last] == left[first:last]
    assert made[first:last:-2] == left[first:last:-2]
    assert tuple(made.since(first)) == left[max(first, 0) :]
    if -len(left) <= first < len(left):
        assert made[first] == left[first]
    else:
        with pytest.raises(IndexError):
            made[first]


def test_long_lists_differing_in_one_item_are_unequal() -> None:
    items = tuple(range(500))
    assert FrozenList(items) != FrozenList((*items[:300], 0, *items[301:]))
    assert repr(FrozenList("ab")) == "FrozenList(('a', 'b'))"


def test_after_matches_bisection() -> None:
    whole = FrozenList(range(0, 1000, 2))
    for one in (whole, whole.drop(5), whole.drop(300), whole.drop(499), FrozenList()):
        for value in (-1, 0, 9, 10, 255, 256, 600, 997, 998, 999):
            assert one.after(value, lambda item: item) == tuple(i for i in one if i > value)


@pytest.mark.slow
def test_range_query_works_in_any_chunk() -> None:
    for size, dropped in ((0, 0), (5, 2), (900, 0), (900, 301)):
        items = FrozenList(n // 3 for n in range(size)).drop(dropped)
        for value in range(-1, size // 3 + 1):
            later = tuple(each for each in items if each > value)
            assert items.after(value, int) == later
            assert items.after(value, int, value + 2) == tuple(n for n in later if n <= value + 2)


@pytest.mark.parametrize("dropped", [0, 5, 130])
def test_range_query_for_a_term_skips_only_chunks_without_it(dropped) -> None:
    def terms_of(number):
        return (number % 700,)

    numbers = FrozenList(range(3000)).drop(dropped)
    for first, last, term in [(-1, None, 3), (127, 2047, 128), (703, 2803, 3), (300, 2900, 699)]:
        every = numbers.after(first, int, last)
        few = numbers.after(first, int, last, (terms_of, term))
        assert [e for e in few if e % 700 == term] == [e for e in every if e % 700 == term]
        assert set(few) < set(every)
    assert len(numbers.after(0, int, None, (terms_of, "absent"))) < 256
