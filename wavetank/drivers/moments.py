"""The moments at which a step can be held back: situations that nobody has declared.

A *place* where a race can begin is the first step of a lane after a kind of disturbance, or a step
that has decided something: what is observed of it, without the numbers, stands for a branch of a
controller. Each place gets its turn, however seldom runs come by.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import lru_cache
from random import Random
from typing import Any, Generic, TypeVar

import attrs
from attrs import frozen

from wavetank.model.world import Action
from wavetank.runs.run import Run

W = TypeVar("W")

PLACES_MOST = 600
"""For so many places a moment is kept; then the half that is drawn least is forgotten."""

TURNOVER = 0.3
"""How often a moment replaces one of its place that took as many disturbances."""

_NUMBERS = re.compile(r"-?\d[\w*]*")


@frozen
class Moment(Generic[W]):
    """Where a ``run`` stood after its ``disturbances``, about to take ``step``.

    ``held``: the lanes that were held back, as :class:`FairWork` has them.
    """

    run: Run[W]
    disturbances: tuple[Action, ...] = ()
    held: tuple[tuple[Action, Action | None], ...] = ()
    step: Action | None = None

    @property
    def depth(self) -> int:
        """How much had to happen for it: disturbances, and lanes that are held back."""
        return len(self.disturbances) + len(self.held)


@lru_cache(maxsize=4096)
def _place(words: str) -> str:
    return _NUMBERS.sub("", words)[:120]


def gist_of(disturbance: Any) -> str:
    """Its kind and how it is done, not to whom."""
    return f"{type(disturbance).__name__}{attrs.astuple(disturbance, recurse=False)[1:]}"


class Moments(Generic[W]):
    """For each place one moment: a recent one that took few disturbances."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._kept: dict[str, Moment[W]] = {}
        self._news: set[str] = set()
        self._turns: dict[str, int] = {}
        self._weights: dict[str, float] = {}

    def __bool__(self) -> bool:
        return bool(self._kept)

    def places_for(self, said: Iterable[str], depth: int) -> Iterator[str]:
        """The places at which a moment of this depth, of which this is said, is worth keeping."""
        for words in said:
            place = _place(words)
            known = self._kept.get(place)
            more = -1 if known is None else depth - known.depth
            if more < 0 or self._random.random() < TURNOVER ** (1 + 2 * more):
                yield place

    def keep(self, place: str, moment: Moment[W]) -> None:
        """From now on this is the moment of its place."""
        if len(self._kept) >= PLACES_MOST:
            for each in sorted(self._kept, key=self._weights.__getitem__)[: PLACES_MOST // 2]:
                del self._kept[each], self._weights[each]
        self._kept[place] = moment
        self._news.add(place)
        self._weigh(place)

    def news(self) -> list[tuple[str, Moment[W]]]:
        """The places that have got a moment since this was last asked, each with it."""
        news, self._news = self._news, set()
        return [each for each in self._kept.items() if each[0] in news]

    def draw(self) -> Moment[W]:
        """One that has had few turns and disturbances. There must be one."""
        (place,) = self._random.choices(list(self._weights), list(self._weights.values()))
        self._turns[place] = self._turns.get(place, 0) + 1
        self._weigh(place)
        return self._kept[place]

    def some(self, count: int) -> list[Moment[W]]:
        """So many, the shallower the more often; they have not had their turn by that."""
        kept = list(self._kept.values())
        return self._random.choices(kept, [1 / max(1, each.depth) ** 2 for each in kept], k=count)

    def _weigh(self, place: str) -> None:
        cost = (1 + self._turns.get(place, 0)) * max(0.5, self._kept[place].depth)
        self._weights[place] = 1 / (cost * cost)
