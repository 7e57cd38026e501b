"""A changed copy: the same as ``attrs.evolve`` makes, whatever the class is like."""

from __future__ import annotations

from functools import cached_property
from typing import Any

import attrs
import pytest
from attrs import field, frozen

from wavetank.model.evolve import evolve


@frozen
class Slotted:
    """With slots, a name of its own for a field, a converter."""

    size: int
    _hidden: int = 1
    names: tuple[str, ...] = field(default=(), converter=tuple)


@frozen(slots=False)
class Unslotted:
    """Without slots; what it has worked out is kept beside its fields."""

    size: int
    other: int = 1

    @cached_property
    def double(self) -> int:
        """Twice the size."""
        return 2 * self.size


@frozen(slots=False, cache_hash=True)
class CachedHash:
    """Keeps its hash."""

    size: int


@frozen
class WithDerivedField:
    """Works out a field when it is made."""

    size: int
    double: int = field(init=False)

    def __attrs_post_init__(self) -> None:
        object.__setattr__(self, "double", 2 * self.size)


@pytest.mark.parametrize(
    ("value", "changes"),
    [
        (Slotted(1), {"size": 2}),
        (Slotted(1), {"hidden": 2, "names": ["a"]}),
        (Unslotted(1), {"size": 2}),
        (CachedHash(1), {"size": 2}),
        (WithDerivedField(1), {"size": 2}),
    ],
    ids=lambda it: type(it).__name__,
)
def test_evolve_matches_attrs_evolve(value: Any, changes: dict[str, Any]) -> None:
    hash(value)
    changed = evolve(value, **changes)
    assert changed == attrs.evolve(value, **changes) != value
    assert hash(changed) == hash(attrs.evolve(value, **changes))


def test_derived_values_are_not_copied() -> None:
    one = Unslotted(1)
    assert one.double == 2
    assert evolve(one, size=2).double == 4


@pytest.mark.parametrize("value", [Slotted(1), Unslotted(1), CachedHash(1)])
def test_unknown_field_is_rejected(value: Any) -> None:
    with pytest.raises(TypeError, match="colour"):
        evolve(value, colour="red")
