"""Decoding of small integers into actions, independently of what is enabled.

The first number selects the kind of action from a table in which each kind has slots in proportion
to its weight; slot 0 is a no-op. The other numbers select the field values. A number's meaning does
not depend on what is enabled or in flight, so a shrinker can delete steps without changing the
meaning of later ones. The exception is an open domain: there the number selects one of the existing
names, and the action stores that name.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Generic, TypeVar

from attrs import frozen

from wavetank.model.world import Action, Model, Row

W = TypeVar("W")

STEP_BYTES = 7
"""Bytes per step: one for the kind of action and six for its fields."""

TABLE_SLOTS = 255


@frozen
class ActionTable(Generic[W]):
    """A table that maps each value of the kind byte (1 to 255) to a rule."""

    places: tuple[Row[W], ...]

    @classmethod
    def of(cls, layer: Model[W], weights: Mapping[str, int] | None = None) -> ActionTable[W]:
        """Build the table for a model, using the rules' weights or ``weights`` (kind -> weight)."""
        shares = [
            (rule, rule.weight if weights is None else weights.get(rule.name, 0))
            for rule in layer.rules
        ]
        total = sum(weight for _, weight in shares)
        places: list[Row[W]] = []
        cumulative = 0
        for rule, weight in shares:
            cumulative += weight
            places.extend([rule] * (cumulative * TABLE_SLOTS // total - len(places)))
        return cls(tuple(places))

    def pick(self, world: W, draws: Sequence[int]) -> tuple[Row[W], Action] | None:
        """Return the rule and action that ``draws`` encodes, enabled or not; None for a no-op."""
        if not draws[0]:
            return None
        rule = self.places[draws[0] - 1]
        action: Any = rule.pick(world, draws[1:])
        return None if action is None else (rule, action)


def split_into_steps(data: bytes) -> list[bytes]:
    """Split ``data`` into steps of :data:`STEP_BYTES` bytes, dropping an incomplete last one."""
    return [data[i : i + STEP_BYTES] for i in range(0, len(data) - STEP_BYTES + 1, STEP_BYTES)]
