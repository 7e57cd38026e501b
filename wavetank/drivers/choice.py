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
from math import prod
from typing import Any, Generic, TypeVar

from wavetank.model.domains import OpenDomain
from wavetank.model.world import Action, Layer, Row

W = TypeVar("W")

LISTED_A_TRY = 1
CANDIDATES_A_TRY = 4
"""How many actions of a kind can be listed for the price of trying one: of any kind, and of one
that knows its candidates."""

_IN_VAIN = 6
"""After so many draws of what is known not to be enabled the weights are added up anew."""

_NONE: tuple[int, list[Action]] = 0, []
"""What a kind weighs of which nothing is enabled, and its actions."""

_UNIT = 1 << 20
"""Weights are whole numbers of such parts, so that every machine adds them up alike."""


class Choice(Generic[W]):
    """The kinds of action of a layer, by their own weights or by ``weights`` (kind -> weight).

    It belongs to one walk: what it has found out about a world serves the next draw in the same.
    """

    def __init__(self, layer: Layer[W], weights: Mapping[str, int] | None = None) -> None:
        if weights is None:
            weights = {row.name: row.weight for row in layer.rules}
        self._rows = [row for row in layer.rules if weights.get(row.name)]
        self._weights = self._given = [weights[row.name] * _UNIT for row in self._rows]
        self._sums = list(accumulate(self._weights)) or [0]
        self._whole = self._sums[-1]
        self._world: W | None = None
        self._listed: dict[int, tuple[int, list[Action]]] = {}

    def begin(self, world: W) -> None:
        """A walk begins here: what is not allowed any more is not tried on it."""
        rows = zip(self._rows, self._given, strict=True)
        self._weights = [weight if row.allowed(world) else 0 for row, weight in rows]
        self._sums, self._world = list(accumulate(self._weights)) or [0], None

    def draw(
        self, world: W, random: Callable[[], float], most: float
    ) -> tuple[tuple[Row[W], Action] | None, float]:
        """An enabled action with its row, and the refusals to be expected on the way to it.

        None when nothing is enabled, or when these are ``most`` or more. ``random`` gives numbers
        from 0 up to 1.
        """
        if world is not self._world:
            self._world, self._listed = world, {}
        rows, sums, listed = self._rows, self._sums, self._listed
        whole, left = self._whole, sums[-1]
        tries: dict[int, int] = {}
        refusals, in_vain = -1.0, 0
        while left and (refusals := refusals + whole / left) < most:
            point = int(random() * left)
            kind = bisect(sums, point)
            row = rows[kind]
            if kind not in listed:
                paid = tries[kind] = tries.get(kind, 0) + 1
                if row.fault is not None and not row.allowed(world):
                    listed[kind] = _NONE
                    continue
                domains = row.domains(world)
                size = prod(map(len, domains))
                if size > paid * (LISTED_A_TRY if row.candidates is None else CANDIDATES_A_TRY):
                    action = _any_of(row, domains, random)
                    if action is not None and row.why_not(world, action) is None:
                        return (row, action), refusals
                    continue
                there = list(row.enabled(world)) if size else []
                weight = -(-self._weights[kind] * min(len(there), size) // (size or 1))
                listed[kind] = weight, there
            weight, enabled = listed[kind]
            if sums[kind] - point <= weight:
                return (row, enabled[int(random() * len(enabled))]), refusals
            in_vain += 1
            if not in_vain % _IN_VAIN:
                weights = self._weights.copy()
                for kind, (weight, _) in listed.items():
                    weights[kind] = weight
                sums = list(accumulate(weights))
                left = sums[-1]
        return None, most


def _any_of(
    row: Row[W], domains: Sequence[Sequence[Any]], random: Callable[[], float]
) -> Action | None:
    """An action of this kind, enabled or not; None where no name is there to choose."""
    chosen: list[Any] = []
    for values in domains:
        if type(values) is OpenDomain:
            values = values.there(*chosen)
            if not values:
                return None
        chosen.append(values[int(random() * len(values))])
    return row.action(*chosen)
