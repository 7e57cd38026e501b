"""Plays the runs that the searches of one test offer, in turns and from one budget.

A search only offers its next run. The engine decides which search has a turn, skips a plan that
has been played, charges the run's work, and counts it. Nothing here reads a clock, so the order
depends only on the results of the runs.

The search that has used the least of its share has the next turn, so each begins early. A run of
the *core* is played whatever it costs. Any other is a *sample*, and needs budget. The longer a
search has shown nothing new, the more each of its samples is charged.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from typing import Generic, TypeVar

from attrs import define, field, frozen

F = TypeVar("F")


@frozen
class Played(Generic[F]):
    """How a run has ended: its ``failure``, if any, and its ``work``, in small steps of a cluster.

    ``shown`` has the situations that it has reached, or is None if its search records none.
    """

    failure: F | None = None
    work: float = 0
    shown: frozenset[Hashable] | None = None


@frozen
class Offer(Generic[F]):
    """A run that the engine may ``play``. It never plays two with one ``plan``, unless that is None."""

    play: Callable[[], Played[F]]
    is_core: bool = False
    plan: Hashable = None


@define(eq=False)
class Search(Generic[F]):
    """One way to look for a failure, with a ``title`` for the status line.

    ``offers`` yields None while it has to wait for another search. It is resumed once its last
    offer has been played or skipped, and is left there if that is a sample and the budget is spent.
    ``share`` is its part of the work, relative to the other searches.
    """

    title: str
    offers: Iterator[Offer[F] | None]
    share: float = 1
    _next: Offer[F] | None = field(default=None, init=False)
    _charged: float = field(default=0, init=False)


class Engine(Generic[F]):
    """The searches of one test, which share a ``budget`` of work for their samples."""

    def __init__(self, budget: float) -> None:
        self._left = budget
        self._searches: list[Search[F]] = []
        self._plans: set[Hashable] = set()

    def add(self, *searches: Search[F]) -> None:
        """Let these searches take turns too."""
        self._searches += searches

    def play(self) -> F | None:
        """Play until a run fails, or no search has one that may be played. Return the failure."""
        while True:
            for search in sorted(self._searches, key=lambda each: each._charged / each.share):
                offer = search._next = search._next or next(search.offers, None)
                if offer is not None and (offer.is_core or self._left > 0):
                    break
            else:
                return None
            search._next = None
            if offer.plan is not None and offer.plan in self._plans:
                continue
            self._plans.add(offer.plan)
            played = offer.play()
            search._charged += played.work
            if not offer.is_core:
                self._left -= played.work
            if played.failure is not None:
                return played.failure
