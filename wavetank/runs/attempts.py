"""What every pass of the shrinker asks: do these actions still break the invariant?"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Generic, TypeVar

from wavetank.invariants.checker import Checker, Readings
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.world import Action
from wavetank.runs.run import Run

W = TypeVar("W")


class Enough(Exception):
    """The time that shrinking may take is over."""


def _least_checker(run: Run[W], invariant: Invariant) -> Checker[W]:
    """That of the invariant alone, unless it goes missing only while the calm waits for others."""
    alone = Checker.of(run.layer, (invariant,))
    awaited = [each for each in run.checker.invariants if each.kind is Kind.EVENTUALLY]
    if invariant.kind is not Kind.EVENTUALLY or len(awaited) < 2:
        return alone
    again = Run(run.layer, run.config, alone)
    return alone if again.follow(run.actions) or again.settle() else Checker.of(run.layer, awaited)


class Attempts(Generic[W]):
    """The ``best`` run that breaks ``invariant``, and the ``count`` of the runs that were tried.

    What an attempt has in common with the beginning of the best run is not run again, and neither
    is an attempt that has failed before. ``calm``: each ends with the calm phase.
    """

    def __init__(
        self,
        run: Run[W],
        invariant: Invariant,
        on_progress: Callable[[int], None],
        enough: Callable[[], bool],
    ) -> None:
        self.best, self.layer, self.invariant = run, run.layer, invariant
        self.calm = invariant.kind is Kind.EVENTUALLY
        self.count = 0
        self._on_progress, self._enough = on_progress, enough
        self._checker = _least_checker(run, invariant)
        self._start = Run(run.layer, run.config, self._checker)
        self._along: list[tuple[W, Readings]] = []
        self._failed: set[tuple[Action, ...]] = set()

    def before(self, position: int) -> Run[W]:
        """The best run as it stood before the action at ``position``. Raises ``Enough``."""
        if self._enough():
            raise Enough
        run = Run.resume(self._start)
        known = min(position, len(self._along))
        if known:
            run.world, run.readings = self._along[known - 1]
            run.actions = self.best.actions[:known]
        for action in self.best.actions[known:position]:
            if run.findings or not run.try_step(action) or run.findings:
                break
            self._along.append((run.world, run.readings))
        return run

    def breaks(self, actions: Sequence[Action]) -> Run[W] | None:
        """The run of those actions that are possible, if it breaks the invariant."""
        asked = tuple(actions)
        if asked in self._failed:
            return None
        run = self.before(self._in_common(actions))
        if self._ends_broken(run, actions[len(run.actions) :]):
            return run
        self._failed.add(asked)
        return None

    def breaks_in(self, config: Any, actions: Sequence[Action]) -> Run[W] | None:
        """The same in a world of another configuration."""
        if self._enough():
            raise Enough
        run = Run(self.layer, config, self._checker)
        return run if self._ends_broken(run, actions) else None

    def shortens(self, actions: Sequence[Action]) -> bool:
        """Whether these actions make a shorter counterexample, which is then the best."""
        run = self.breaks(actions)
        if run is None or len(run.actions) >= len(self.best.actions):
            return False
        self.keep(run)
        return True

    def keep(self, run: Run[W]) -> None:
        """This run is the best from now on."""
        if run.config is not self.best.config:
            self._start = Run(self.layer, run.config, self._checker)
            self._along.clear()
            self._failed.clear()
        del self._along[self._in_common(run.actions) :]
        was, self.best = self.best, run
        if len(run.actions) < len(was.actions):
            self._on_progress(len(run.actions))

    def _in_common(self, actions: Sequence[Action]) -> int:
        ours = self.best.actions
        most = min(len(ours), len(actions))
        return next((at for at in range(most) if ours[at] is not actions[at]), most)

    def _ends_broken(self, run: Run[W], actions: Sequence[Action]) -> bool:
        self.count += 1
        if not run.findings and not run.follow(actions) and self.calm:
            run.settle()
        return any(finding.invariant.name == self.invariant.name for finding in run.findings)
