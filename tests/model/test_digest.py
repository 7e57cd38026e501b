"""The digest tells values apart and is the same everywhere."""

import subprocess
import sys
from enum import Enum

import pytest
from attrs import field, frozen
from hypothesis import given
from hypothesis import strategies as st

from wavetank.model.digest import digest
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


@pytest.mark.slow
@given(VALUES, VALUES)
def test_different_values_have_different_digests(left, right) -> None:
    same = repr(left) == repr(right)  # True == 1 in Python, but they are different values
    assert (digest(left) == digest(right)) == same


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
