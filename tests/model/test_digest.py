"""The digest tells values apart and is the same everywhere."""

import subprocess
import sys
from enum import Enum

import pytest
from attrs import field, frozen
from hypothesis import given
from hypothesis import strategies as st

from wavetank.model.digest import DIGEST_AS_FUNCTION_NAME, digest, make_caching_digest
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap

VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text() | st.binary(),
    lambda inner: st.lists(inner).map(tuple) | st.dictionaries(st.text(), inner).map(FrozenMap),
    max_leaves=6,
)


class Role(Enum):
    LEADER = 1


@frozen
class Member:
    role: Role
    votes: frozenset[int]
    cache: int = field(default=0, metadata={"digest": False})


@frozen
class Call:
    program: str = field(metadata={"digest": DIGEST_AS_FUNCTION_NAME})


@pytest.mark.slow
@given(VALUES, VALUES)
def test_different_values_have_different_digests(left, right) -> None:
    same = repr(left) == repr(right)  # True == 1 in Python, but they are different values
    assert (digest(left) == digest(right)) == same


@pytest.mark.parametrize("as_tree", [False, True])
def test_large_collections_have_one_digest_however_they_were_built(as_tree) -> None:
    entries = {number: f"value {number}" for number in range(400)}
    grown = FrozenMap()
    for key, value in entries.items():
        grown = grown.set(key, value)
    digest_of = make_caching_digest(as_tree=as_tree)
    whole = digest_of((grown, FrozenList(range(-70, 400)).drop(70)))
    assert digest_of((FrozenMap(entries), tuple(range(400)))) == whole
    assert digest_of((grown.set(200, "other"), tuple(range(400)))) != whole
    assert digest_of((grown, FrozenList(range(399)).append(0))) != whole
    assert whole == ("tree:57fdd02ee5488c3d" if as_tree else "979c2f26517356a7")


def test_cache_outlasts_a_value_that_exceeds_its_limit(monkeypatch) -> None:
    monkeypatch.setattr("wavetank.model.digest._MAX_CACHED", 3)
    names = []
    digest_of = make_caching_digest(lambda name: names.append(name) or name)
    calls = tuple(Call(f"module:f{number}") for number in range(10))
    for step in range(5):
        digest_of((step, calls))
    assert len(names) == len(calls)


def test_cache_field_is_excluded_from_the_digest() -> None:
    assert digest(Member(Role.LEADER, frozenset({1, 2}), cache=5)) == digest(
        Member(Role.LEADER, frozenset({2, 1}))
    )


def test_newly_added_field_preserves_existing_digests() -> None:
    @frozen
    class Plane:
        clock: int

    before = digest(Plane(7))

    @frozen
    class Plane:  # type: ignore[no-redef]
        clock: int
        stalled: tuple[str, ...] = ()

    assert digest(Plane(7)) == before
    assert digest(Plane(7, ("api-1",))) != before


def test_a_type_without_a_canonical_form_is_refused() -> None:
    with pytest.raises(TypeError, match="cannot hash a float"):
        digest((1, 0.5))


@pytest.mark.slow
@pytest.mark.parametrize("hash_seed", ["0", "1"])
def test_digest_does_not_depend_on_the_hash_seed(hash_seed: str) -> None:
    program = (
        "from wavetank.model.digest import digest; from wavetank.model.frozen_map import FrozenMap;"
        "print(digest((FrozenMap({'b': 1, 'a': frozenset({'x', 'y', 'z'})}), 'term', 3, None)))"
    )
    printed = subprocess.run(
        [sys.executable, "-c", program],
        env={"PYTHONHASHSEED": hash_seed, "PYTHONPATH": ":".join(sys.path)},
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    assert printed.strip() == "88845f1cfb2087ef"
