"""A random action among those that are enabled.

The chance of an action is the weight of its kind over the number of actions of that kind: one
message in flight is delivered as soon as each of five. To list all that is enabled costs more than
a step, so a kind is first tried at one place, and listed when that has failed often enough to pay
for it. From then on it weighs what is enabled of it, mostly nothing.

A world in which little is enabled is a dead end: budgets are used up, only clocks move. The draw
therefore tells how many refusals a blind choice would have met, and episodes are charged for them.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Callable, Mapping, Sequence
from itertools import accumulate
from typing import Any, Generic, TypeVar

from wavetank.model.domains import OpenDomain
from wavetank.model.world import Action, Layer, Row

W = TypeVar("W")

LISTED_A_TRY = 1
CANDIDATES_A_TRY = 4
"""How many actions of a kind can be listed for the price of trying one: of any kind, and of one
that knows its candidates."""

_UNIT = 1 << 20
"""Weights are whole numbers of such parts, so that every machine adds them up alike."""


class Choice(Generic[W]):
    """The kinds of action of a layer, by their own weights or by ``weights`` (kind -> weight)."""

    def __init__(self, layer: Layer[W], weights: Mapping[str, int] | None = None) -> None:
        if weights is None:
            weights = {row.name: row.weight for row in layer.rules}
        self._rows = [row for row in layer.rules if weights.get(row.name)]
        self._weights = [weights[row.name] * _UNIT for row in self._rows]
        self._sums = list(accumulate(self._weights)) or [0]

    def draw(
        self, world: W, random: Callable[[], float], most: float
    ) -> tuple[tuple[Row[W], Action] | None, float]:
        """An enabled action with its row, and the refusals to be expected on the way to it.

        None when nothing is enabled, or when these are ``most`` or more. ``random`` gives numbers
        from 0 up to 1.
        """
        rows, sums, weights = self._rows, self._sums, self._weights.copy()
        whole = left = sums[-1]
        listed: dict[int, list[Action]] = {}
        domains: dict[int, Sequence[Sequence[Any]]] = {}
        tries = [0] * len(rows)
        refusals = -1.0
        while left and (refusals := refusals + whole / left) < most:
            kind = bisect(sums, int(random() * left))
            row = rows[kind]
            if kind in listed:
                enabled = listed[kind]
                return (row, enabled[int(random() * len(enabled))]), refusals
            there = domains.get(kind)
            if there is None:
                is_spent = row.fault is not None and not row.allowed(world)
                there = domains[kind] = ((),) if is_spent else row.domains(world)
            size = 1
            chosen: list[Any] = []
            for values in there:
                size *= len(values)
                if type(values) is OpenDomain:
                    values = values.there(*chosen)
                if not values:
                    break
                chosen.append(values[int(random() * len(values))])
            else:
                action: Action = row.action(*chosen)
                if row.why_not(world, action) is None:
                    return (row, action), refusals
            if size:
                paid = tries[kind]
                tries[kind] += LISTED_A_TRY if row.candidates is None else CANDIDATES_A_TRY
                if paid < size:
                    continue
                enabled = listed[kind] = list(row.enabled(world))
                weights[kind] = -(-weights[kind] * min(len(enabled), size) // size)
            else:
                weights[kind] = 0
            sums = list(accumulate(weights))
            left = sums[-1]
        return None, most
