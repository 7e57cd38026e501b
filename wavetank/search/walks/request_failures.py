"""Systematic fault injection: fails each kind of request in turn, however rare it is.

A randomly injected fault mostly hits heartbeats, and almost never the one read on which a deletion
depends. See Yuan et al., "Simple testing can prevent most critical failures", OSDI 2014.

Timelines fail the requests of fair runs on one cluster; this fails those that only random runs
reach, in any configuration.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from random import Random
from typing import Any, Generic, TypeVar

import attrs

from wavetank.core.runs.run import Run
from wavetank.search.walks.checkpoints import MAX_CHECKPOINT_SITES, Checkpoint
from wavetank.search.walks.delay_scheduler import ActionClassifier, DelayScheduler, actor_of
from wavetank.search.walks.paced_walk import STEPS_FOR_MOST_COMPONENTS
from wavetank.search.walks.pool import RunPool

W = TypeVar("W")

INJECTION_BUDGET_SHARE = 0.1
"""Number of actions spent on these runs per action of the other runs."""

SETUP_COST_IN_ACTIONS = 4
"""Cost of starting such a run, counted in actions."""


class RequestFailureInjector(Generic[W]):
    """Short runs that replace one step with a fault named in ``faults`` that has the same
    fields.

    At most ``max_waiting`` checkpoints wait for their turn.
    """

    def __init__(
        self, faults: tuple[str, ...], random: Random, max_waiting: int = MAX_CHECKPOINT_SITES
    ) -> None:
        self._faults, self._random, self._max_waiting = faults, random, max_waiting
        self._turns: Counter[str] = Counter()
        self._waiting: dict[str, Checkpoint[W]] = {}
        self._owed = 0.0

    def noting(self, runs: Iterator[Run[W]], pool: RunPool[W]) -> Iterator[Run[W]]:
        """Yield ``runs`` unchanged, queueing the request checkpoints that they add to ``pool``."""
        for run in runs:
            self._owed += INJECTION_BUDGET_SHARE * (len(run.actions) - run.inherited)
            for place, moment in pool.moments.news() if self._faults else ():
                if any(self._instead(moment)):
                    self._waiting[place] = moment
                if len(self._waiting) > self._max_waiting:
                    del self._waiting[max(self._waiting, key=self._turns.__getitem__)]
            yield run

    def due(self) -> Iterator[Run[W]]:
        """Yield runs while budget remains: the least tried site first, then the most recent.

        Tries are counted across all configurations.
        """
        while self._owed > 0 and self._waiting:
            place = min(reversed(self._waiting), key=self._turns.__getitem__)
            self._turns[place] += 1
            yield self._failed(self._waiting.pop(place))

    def _instead(self, moment: Checkpoint[W]) -> Iterator[tuple[Any, Any]]:
        """Yield each enabled fault that can replace the checkpoint's step, with its rule."""
        step: Any = moment.step
        for row in moment.run.model.rules:
            if row.fault in self._faults and row.action.__bases__ == type(step).__bases__:
                fault = row.action(*attrs.astuple(step, recurse=False))
                if row.why_not(moment.run.state, fault) is None:
                    yield row, fault

    def _failed(self, moment: Checkpoint[W]) -> Run[W]:
        """Inject a fault, then run only the request's sender to exercise its error handling."""
        work = DelayScheduler(
            moment, ActionClassifier(moment.run), RunPool(self._random), self._random
        )
        work.alone = actor_of(moment.step)
        work.disturb(*self._random.choice(list(self._instead(moment))))
        work.go_on(0.0, STEPS_FOR_MOST_COMPONENTS)
        self._owed -= SETUP_COST_IN_ACTIONS + work.made
        return work.run
