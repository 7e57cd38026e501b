"""Offers the runs of a search whose length the test states, as with ``hunt_steps``."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.engine.turns import Offer, Played, Search
from wavetank.stateful.context.case_failures import SearchFailure

type Runs = Iterator[Played[SearchFailure]]
"""Plays one run whenever it is resumed, and yields its end."""


def whole_search(title: str, runs: Runs, share: float = 1) -> Search[SearchFailure]:
    """Return a search that takes turns with the others, but plays all its runs."""
    has_ended = False

    def play() -> Played[SearchFailure]:
        nonlocal has_ended
        played = next(runs, None)
        has_ended = played is None
        return played or Played(runs=0)

    def offers() -> Iterator[Offer[SearchFailure]]:
        while not has_ended:
            yield Offer(play, is_core=True)

    return Search(title, offers(), share)


def work_of(run: Run[Any]) -> float:
    """Return a measure of a run's work that no cache changes."""
    return max(len(run.actions) - run.inherited, 1)
