"""The recovery phase: stops faults, runs a fair schedule and checks liveness.

``eventually`` invariants are checked after each round of ``layer.calm``. There are three results:

- *reached*: the invariant holds, and keeps holding for its ``lasting`` rounds or until the model's
  shape repeats, which means that it holds forever.
- *livelock*: the shape repeats while the invariant does not hold, so it never will. This is only
  probable if the model cannot confirm the cycle.
- *not_reached*: the invariant's bound on rounds came first. That violates the stated bound, and
  leaves later behaviour undecided.

While a ghost variable that an invariant reads keeps changing, a repeated shape decides nothing
before the bound.

An invariant may return a value that must stay the same, such as the leader. Otherwise a leadership
that moves forever (R13) would pass.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from itertools import chain
from typing import Generic, TypeVar

from attrs import define

from wavetank.core.runs.guards import GuardCache
from wavetank.core.runs.step_failures import (
    STEP_ERRORS,
    InvariantRaised,
    begin_step,
    end_step,
    finding_for_error,
    raise_invariant_error,
    record_progress,
)
from wavetank.invariants.checker import Checker, CheckerState, LivenessStatus
from wavetank.invariants.evaluation import Finding
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.canonical import OutlinedForm
from wavetank.model.interface import Action
from wavetank.model.values import frozen

W = TypeVar("W")


@frozen
class CalmResult(Generic[W]):
    """The result of a recovery phase.

    - ``verdict``: ``reached``, ``livelock``, ``not_reached``, or ``violated`` if another kind of
      invariant was violated during the phase.
    - ``rounds``: the number of rounds run.
    - ``actions``: the actions taken, in order.
    - ``round_ends``: the number of actions taken by the end of each round.
    - ``cycle``: the number of final rounds that repeat forever, or 0.
    - ``certain``: whether the cycle is proved rather than only probable.
    """

    verdict: str
    findings: tuple[Finding, ...]
    rounds: int
    actions: tuple[Action, ...]
    world: W
    round_ends: tuple[int, ...] = ()
    cycle: int = 0
    certain: bool = True


def run_calm_phase(
    checker: Checker[W],
    readings: CheckerState,
    world: W,
    on_action: Callable[[Action, W], None] | None = None,
    expand: Callable[[Action], Iterable[Action]] | None = None,
) -> CalmResult[W]:
    """Run fair rounds until every ``eventually`` invariant holds stably or exceeds its bound.

    ``on_action`` is called with each action that violates nothing, and the state after it.
    ``expand`` replaces each action of a round with the steps to take for it.
    """
    layer, guards = checker.layer, GuardCache(checker.layer)
    streaks = {inv.name: _Streak(inv) for inv in checker.of_kind(Kind.EVENTUALLY)}
    bounds = checker.bounds(world)
    actions: list[Action] = []
    ends: list[int] = []
    visited: _VisitedShapes[W] = _VisitedShapes(layer.shape)
    rounds = 0
    is_final_check = False
    while streaks:
        settled = bounds.keys() - streaks.keys()
        missing = _update_streaks(checker, world, readings, streaks)
        if rounds and not streaks and not is_final_check:
            is_final_check = True
            missing = _recheck(checker.reached(world, readings, settled), streaks)
            if missing:
                bounds = {name: rounds + bound for name, bound in checker.bounds(world).items()}
                visited = _VisitedShapes(layer.shape)
        overdue = tuple(f for f in missing if bounds[f.invariant.name] <= rounds)
        if earlier := visited.visit(rounds, world, readings):
            first, earlier_world, earlier_readings = earlier
            cycle = rounds - first
            unstable = _find_unstable(streaks, cycle)
            waiting = [each.invariant for each in unstable or streaks.values()]
            is_same = has_equal_ghosts(waiting, earlier_readings, readings)
            if (
                is_same
                or overdue
                or all(bounds[inv.name] + inv.lasting < rounds for inv in waiting)
            ):
                return CalmResult(
                    "livelock" if unstable else "reached",
                    unstable,
                    rounds,
                    tuple(actions),
                    world,
                    tuple(ends),
                    cycle,
                    is_same and layer.alike(earlier_world, world),
                )
        if overdue:
            return CalmResult("not_reached", overdue, rounds, tuple(actions), world, tuple(ends))
        turns = layer.calm(world)
        for action in turns if expand is None else chain.from_iterable(map(expand, turns)):
            if guards.rule_if_enabled(world, action) is None:
                continue
            actions.append(action)
            begin_step(action)
            findings: tuple[Finding, ...] = ()
            try:
                for small, transition in layer.transitions(world, action, is_enabled=True):
                    record_progress()
                    try:
                        readings, findings = checker.read(readings, world, small, transition)
                    except STEP_ERRORS as error:
                        raise_invariant_error(error)
                    world = transition.world
                    if findings:
                        break
            except InvariantRaised:
                raise
            except STEP_ERRORS as error:
                findings = (finding_for_error(action, error),)
            finally:
                end_step()
            if findings:
                ends.append(len(actions))
                return CalmResult("violated", findings, rounds, tuple(actions), world, tuple(ends))
            if on_action is not None:
                on_action(action, world)
        rounds += 1
        ends.append(len(actions))
    return CalmResult("reached", (), rounds, tuple(actions), world, tuple(ends))


class _VisitedShapes(Generic[W]):
    """The latest round that began in each shape. A shape is computed only if it may repeat."""

    def __init__(self, shape: Callable[[W], Hashable]) -> None:
        self._shape = shape
        self._by_shape: dict[Hashable, tuple[int, W, CheckerState]] = {}
        self._deferred: dict[Hashable, tuple[int, W, CheckerState] | None] = {}

    def visit(
        self, rounds: int, world: W, readings: CheckerState
    ) -> tuple[int, W, CheckerState] | None:
        """Record the start of a round, and return the previous one with the same shape, if any."""
        if isinstance(self._shape, OutlinedForm):
            outline = self._shape.outline(world)
            if outline not in self._deferred:
                self._deferred[outline] = rounds, world, readings
                return None
            if first := self._deferred[outline]:
                self._by_shape[self._shape(first[1])], self._deferred[outline] = first, None
        shape = self._shape(world)
        earlier = self._by_shape.get(shape)
        self._by_shape[shape] = rounds, world, readings
        return earlier


def has_equal_ghosts(invariants: Iterable[Invariant], one: CheckerState, two: CheckerState) -> bool:
    """Return whether the invariants' ghost variables are equal in both readings.

    A ghost variable that is still changing may yet satisfy an invariant.
    """
    names = (ghost.name for inv in invariants for ghost in inv.all_ghosts)
    return all(one.ghosts[name] == two.ghosts[name] for name in names)


@define
class _Streak:
    """The number of consecutive ``rounds`` for which an invariant has held with the same ``value``.

    ``ended`` is the evidence from when the previous streak ended. ``moved`` is set if it ended
    because the value changed.
    """

    invariant: Invariant
    value: Hashable = None
    rounds: int = 0
    ended: tuple[str, ...] = ()
    moved: bool = False


def _update_streaks(
    checker: Checker[W], world: W, readings: CheckerState, streaks: dict[str, _Streak]
) -> tuple[Finding, ...]:
    """Update the streaks and return findings for the pending invariants that do not hold.

    An invariant that has held for long enough is removed from ``streaks``.
    """
    missing = []
    for reached in checker.reached(world, readings, streaks):
        name = reached.invariant.name
        streak = streaks[name]
        if reached.missing:
            missing.append(Finding(reached.invariant, reached.missing))
            streak.rounds, streak.ended, streak.moved = 0, reached.missing, False
        elif streak.rounds and streak.value != reached.value:
            streak.rounds, streak.ended = 1, (_format_value_change(streak.value, reached.value),)
            streak.moved = True
        else:
            streak.rounds += 1
        streak.value = reached.value
        if streak.rounds > reached.invariant.lasting:
            del streaks[name]
    return tuple(missing)


def _recheck(settled: Iterable[LivenessStatus], streaks: dict[str, _Streak]) -> tuple[Finding, ...]:
    """Once the last invariant is reached, wait again for those of the earlier ones that now fail.

    Many hold at first only because nothing has happened yet. For example, old revisions cannot
    exceed their limit before a rollout has finished.
    """
    failing = [each for each in settled if each.missing]
    streaks.update(
        {each.invariant.name: _Streak(each.invariant, ended=each.missing) for each in failing}
    )
    return tuple(Finding(each.invariant, each.missing) for each in failing)


def _format_value_change(before: Hashable, now: Hashable) -> str:
    return f"it was reached, then changed from {before} to {now}"


def _find_unstable(streaks: dict[str, _Streak], cycle: int) -> tuple[Finding, ...]:
    """Return findings for the invariants that did not hold with one value throughout the cycle.

    An invariant that holds now may have failed in the equivalent state at the start of the cycle,
    because its ghost variables depend on history.
    """
    return tuple(
        Finding(streak.invariant, streak.ended)
        for streak in streaks.values()
        if streak.rounds < cycle + streak.moved
    )
