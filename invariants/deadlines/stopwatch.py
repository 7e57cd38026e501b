"""Times the ``always`` invariants that have a deadline (``within_seconds``).

Their evidence counts only once they have been false for longer than that in fair time. The timings
are part of the checker's state, so every driver, the shrinker and replay agree on them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.invariants.deadlines.fair_time import FairTimeTracker
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.evaluation import (
    EvidenceList,
    NamedValues,
    evaluate_whole_view,
    unexcused_evidence,
)
from wavetank.invariants.invariant import Invariant
from wavetank.model.interface import Action, Model
from wavetank.model.values import frozen

_FAIR_TIME_KEY = "fair time"
"""The key of the :class:`FairTimeTracker` among the monitors. No function has such a name."""


@frozen
class PendingViolation:
    """An invariant has been false ``since`` that time, for ``seconds`` of fair time."""

    since: int
    seconds: int = 0


class DeadlineTracker:
    """The deadlines of one checker. ``view`` returns what an invariant reads of a state."""

    def __init__(
        self,
        model: Model[Any],
        invariants: tuple[Invariant, ...],
        view: Callable[[Invariant, Any], Any],
    ) -> None:
        self._model, self._view = model, view
        self._limits = {inv: inv.within_seconds or 0 for inv in invariants}

    def start(
        self, monitors: NamedValues, ghosts: NamedValues, state: Any, evidence: EvidenceList
    ) -> NamedValues:
        """Like :meth:`read`, for the initial state."""
        return self._update(
            monitors.set(_FAIR_TIME_KEY, FairTimeTracker()), ghosts, state, evidence, int
        )

    def read(
        self,
        monitors: NamedValues,
        ghosts: NamedValues,
        step: tuple[Any, Action, Any],
        evidence: EvidenceList,
    ) -> NamedValues:
        """Return the monitors after a small step, and keep only overdue ``evidence``."""
        before, action, after = step
        time = monitors.get(_FAIR_TIME_KEY)
        if not isinstance(time, FairTimeTracker):  # the run began with another checker
            time = FairTimeTracker()
        if (following := time.after(self._model, before, action, after)) is not time:
            monitors = monitors.set(_FAIR_TIME_KEY, following)
        return self._update(
            monitors, ghosts, after, evidence, lambda: time.fair_seconds(self._model, before, after)
        )

    def last_deadline(self, monitors: NamedValues) -> int:
        """Return when every invariant that is false now is overdue, if time is fair; else 0."""
        timings = ((monitors.get(inv.name), limit) for inv, limit in self._limits.items())
        ends = (
            each.since + limit + 1 for each, limit in timings if isinstance(each, PendingViolation)
        )
        return max(ends, default=0)

    def _update(
        self,
        monitors: NamedValues,
        ghosts: NamedValues,
        state: Any,
        evidence: EvidenceList,
        fair_seconds: Callable[[], int],
    ) -> NamedValues:
        timed = [each for each in evidence if each[0] in self._limits]
        if timed:
            evidence[:] = [each for each in evidence if each[0] not in self._limits]
        passed: int | None = None
        for inv, limit in self._limits.items():
            timing = monitors.get(inv.name)
            own = [each for each in timed if each[0] is inv]
            if timing is not None and not own:  # true, or not evaluated because nothing changed
                evaluate_whole_view(inv, self._view(inv, state), ghosts, own)
            if not unexcused_evidence(own, ghosts):
                monitors = monitors if timing is None else monitors.discard(inv.name)
            elif not isinstance(timing, PendingViolation):
                monitors = monitors.set(inv.name, PendingViolation(control_plane_of(state).clock))
            else:
                passed = fair_seconds() if passed is None else passed
                seconds = timing.seconds + passed
                if passed:
                    monitors = monitors.set(inv.name, PendingViolation(timing.since, seconds))
                if seconds > limit:
                    evidence += [*own, (inv, f"false for {seconds} s, and the limit is {limit} s")]
        return monitors
