"""A FrozenMap is a value: equal however it was made, always in key order, at every size."""

import pickle
from collections.abc import Mapping

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule, run_state_machine_as_test

from wavetank.model.digest import digest
from wavetank.model.frozen_map import MAX_UNCHUNKED_SIZE, FrozenMap

FEW = st.dictionaries(st.integers(0, 9), st.integers())
KEYS = st.integers(0, 4 * MAX_UNCHUNKED_SIZE)
MANY = st.builds(
    lambda random, size: {
        k: random.randint(0, 3) for k in random.sample(range(4 * MAX_UNCHUNKED_SIZE), size)
    },
    st.randoms(use_true_random=True),
    st.integers(MAX_UNCHUNKED_SIZE - 2, MAX_UNCHUNKED_SIZE + 2)
    | st.integers(MAX_UNCHUNKED_SIZE, 2 * MAX_UNCHUNKED_SIZE),
)
ENTRIES = FEW | MANY


def build_incrementally(pairs: Mapping[int, int]) -> FrozenMap[int, int]:
    made: FrozenMap[int, int] = FrozenMap()
    for key, value in pairs.items():
        made = made.set(key, value)
    return made


@pytest.mark.slow
@settings(max_examples=40)
@given(ENTRIES, st.randoms(use_true_random=True))
def test_equal_maps_have_the_same_hash_and_iteration_order(entries, random) -> None:
    pairs = list(entries.items())
    random.shuffle(pairs)
    one_by_one, at_once = build_incrementally(dict(pairs)), FrozenMap(entries)
    assert one_by_one == at_once
    assert hash(one_by_one) == hash(at_once)
    assert digest(one_by_one) == digest(at_once)
    assert list(one_by_one.items()) == list(at_once.items()) == sorted(entries.items())


@pytest.mark.slow
@settings(max_examples=40)
@given(ENTRIES, KEYS, st.integers())
def test_frozen_map_agrees_with_dict_and_is_immutable(entries, key, value) -> None:
    before = FrozenMap(entries)
    with_key, without = before.set(key, value), before.discard(key)
    assert dict(before.items()) == entries
    assert dict(with_key.items()) == {**entries, key: value}
    assert dict(without.items()) == {k: v for k, v in entries.items() if k != key}
    assert before.update({key: value}) == with_key


@pytest.mark.slow
@settings(max_examples=40)
@given(ENTRIES, KEYS, KEYS)
def test_items_between_returns_the_key_range(entries, first, last) -> None:
    made = FrozenMap(entries)
    assert list(made.items_from(first)) == sorted(p for p in entries.items() if p[0] >= first)
    between = sorted(p for p in entries.items() if first <= p[0] < last)
    assert list(made.items_between(first, last)) == between


@pytest.mark.slow
@settings(max_examples=40)
@given(ENTRIES, st.dictionaries(KEYS, st.integers(4, 9) | st.none(), max_size=20))
def test_changes_from_lists_differing_entries(entries, changes) -> None:
    before = now = FrozenMap(entries)
    expected = dict(entries)
    for key, value in changes.items():
        now = now.discard(key) if value is None else now.set(key, value)
        expected.pop(key, None)
        if value is not None:
            expected[key] = value
    differ = {
        (key, entries.get(key), expected.get(key))
        for key in changes
        if entries.get(key) != expected.get(key)
    }
    assert set(now.changes_from(before)) == differ
    assert {(key, old, new) for key, new, old in before.changes_from(now)} == differ
    assert list(FrozenMap(entries).changes_from(before)) == []


@pytest.mark.slow
@settings(max_examples=40)
@given(ENTRIES, KEYS)
def test_views_and_look_ups(entries, key) -> None:
    made = FrozenMap(entries)
    assert list(made) == list(made.keys()) == sorted(entries)
    assert list(made.values()) == [entries[k] for k in sorted(entries)]
    assert (key in made) == (key in entries)
    assert made.get(key) == entries.get(key)
    assert made.get(key, "none") == entries.get(key, "none")
    assert len(made) == len(made.items()) == len(entries)
    assert None not in made
    assert pickle.loads(pickle.dumps(made)) == FrozenMap(made) == made
    assert repr(made) == f"FrozenMap({dict(sorted(entries.items()))!r})"


@pytest.mark.slow
def test_equality_and_hash_ignore_update_history() -> None:
    """Whatever was set and discarded on the way: equal to the map made at once, hash and all."""

    class Changes(RuleBasedStateMachine):
        def __init__(self) -> None:
            super().__init__()
            self.entries = dict.fromkeys(range(0, 3 * MAX_UNCHUNKED_SIZE, 3), 0)
            self.map = FrozenMap(self.entries)

        @rule(key=KEYS, value=st.integers(0, 3))
        def set_one(self, key, value) -> None:
            self.map = self.map.set(key, value)
            self.entries[key] = value

        @rule(first=KEYS, count=st.integers(1, 2 * MAX_UNCHUNKED_SIZE))
        def set_neighbours(self, first, count) -> None:
            changes = dict.fromkeys(range(first, first + count), 1)
            self.map = self.map.update(changes)
            self.entries.update(changes)

        @rule(first=KEYS, count=st.integers(1, 2 * MAX_UNCHUNKED_SIZE))
        def discard_neighbours(self, first, count) -> None:
            for key in range(first, first + count):
                self.map = self.map.discard(key)
                self.entries.pop(key, None)

        @invariant()
        def is_as_made_at_once(self) -> None:
            fresh = FrozenMap(self.entries)
            assert self.map == fresh
            assert hash(self.map) == hash(fresh)
            assert list(self.map.items()) == sorted(self.entries.items())
            assert len(self.map) == len(self.entries)

    run_state_machine_as_test(
        Changes, settings=settings(max_examples=25, stateful_step_count=20, deadline=None)
    )


def test_setting_an_unchanged_value_returns_the_same_object() -> None:
    """Untouched parts stay identical, so that checks of them can be skipped."""
    value = ("a",)
    for size in (2, 2 * MAX_UNCHUNKED_SIZE):
        before = FrozenMap(dict.fromkeys(range(size), value))
        assert before.set(1, value) is before
        assert before.discard(size) is before
        assert before.update({}) is before


def test_large_maps_differing_in_one_entry_are_unequal() -> None:
    large = FrozenMap(dict.fromkeys(range(3 * MAX_UNCHUNKED_SIZE), 0))
    changed = large.set(70, 1)
    assert changed != large
    assert changed.set(70, 0) == large
    moved = large.discard(MAX_UNCHUNKED_SIZE).set(4 * MAX_UNCHUNKED_SIZE, 0)
    assert moved != large
    assert moved.discard(4 * MAX_UNCHUNKED_SIZE) != large


@pytest.mark.parametrize("size", [3, 300])
@pytest.mark.parametrize("lowest", [0, -1])
def test_update_keeps_key_order_with_and_without_a_new_key(size, lowest):
    changes = dict.fromkeys(reversed(range(lowest, size)), "new")
    updated = FrozenMap(dict.fromkeys(range(size), "old")).update(changes)
    assert list(updated.items()) == sorted(changes.items())
    assert updated == FrozenMap(changes)
