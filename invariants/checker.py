"""Invariant checker: evaluates a model's invariants after every step.

The checker is pure. A :class:`Checker` holds the invariants. :class:`CheckerState` holds the values
of ghost variables and monitors, and the coverage so far; it is immutable, so a state-space search
can store it with the state. An invariant is re-evaluated only when its inputs change.
"""

from __future__ import annotations

from collections.abc import Container, Hashable, Iterable
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from attrs import field

from wavetank.invariants.dispatch import Dispatcher, Subscribers
from wavetank.invariants.evaluation import (
    EvidenceList,
    Finding,
    NamedValues,
    evaluate_groups,
    evaluate_whole_view,
    find_reached_targets,
    ghost_arguments,
    group_findings,
    run_monitor_step,
    run_monitors,
    unexcused_evidence,
)
from wavetank.invariants.invariant import Invariant, Kind, reject_private_reads
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Model, Transition
from wavetank.model.values import frozen

if TYPE_CHECKING:
    from wavetank.invariants.deadlines.stopwatch import DeadlineTracker

W = TypeVar("W")


@frozen
class LivenessStatus:
    """The status of an ``eventually`` invariant in one state.

    ``missing`` lists the unmet conditions. If there are none, ``value`` is the invariant's return
    value, which must also remain stable unless it is None.
    """

    invariant: Invariant
    missing: tuple[str, ...]
    value: Hashable = None


@frozen
class CheckerState:
    """The checker's state between steps.

    - ``monitors``: the state of each ``history`` monitor, by name; absent while an initial
      state of None is unchanged. The timings of deadlines are kept here too.
    - ``unreached``: the coverage targets not yet reached.
    - ``ghosts``: the value of each ghost variable, by name.
    """

    monitors: FrozenMap[str, Hashable]
    unreached: tuple[Invariant, ...]
    ghosts: FrozenMap[str, Hashable] = FrozenMap()


_NO_SUBSCRIBERS = Subscribers()
"""The subscribers for a step without observations."""

_ALL_CHANGED_MASK = -1
"""Change mask with all bits set, used for the initial state."""


@frozen
class Checker(Generic[W]):
    """The invariants of a model, indexed for incremental evaluation.

    ``model`` is the model, and ``invariants`` are the invariants on its components.
    """

    model: Model[W]
    invariants: tuple[Invariant, ...]
    _turns: Dispatcher = field(init=False, repr=False, eq=False)
    _stopwatch: DeadlineTracker | None = field(init=False, repr=False, eq=False)
    _held: tuple[LivenessStatus, ...] = field(init=False, repr=False, eq=False)

    @_held.default
    def _statuses_when_held(self) -> tuple[LivenessStatus, ...]:
        return tuple([LivenessStatus(i, ()) for i in self.invariants if i.kind is Kind.EVENTUALLY])

    @_turns.default
    def _by_what_they_read(self) -> Dispatcher:
        for invariant in self.invariants:
            reject_private_reads(invariant)
        return Dispatcher({part.name: part.of for part in self.model.components}, self.invariants)

    @_stopwatch.default
    def _for_deadlines(self) -> DeadlineTracker | None:
        timed = tuple(inv for inv in self.invariants if inv.within_seconds is not None)
        if not timed:
            return None
        from wavetank.invariants.deadlines.stopwatch import DeadlineTracker  # not needed for Raft

        return DeadlineTracker(self.model, timed, self._view)

    @classmethod
    def of(cls, model: Model[W], invariants: Iterable[Invariant]) -> Checker[W]:
        """Build a checker from the ``invariants`` whose component exists in the model."""
        names = {component.name for component in model.components}
        return cls(model, tuple(inv for inv in invariants if inv.component in names))

    def of_kind(self, kind: Kind) -> tuple[Invariant, ...]:
        """Return the invariants of one kind."""
        return self._turns.of_kind[kind]

    def start(self, state: W) -> tuple[CheckerState, tuple[Finding, ...]]:
        """Return the initial checker state and the violations in the initial state."""
        parts = self._parts(state)
        possible = (
            inv
            for inv in self.of_kind(Kind.SOMETIMES)
            if inv.needs is None or inv.needs(parts[inv.component])
        )
        by_name, monitors = self._turns.ghosts_by_name, self._turns.initial_monitors
        ghosts = FrozenMap.in_order({g.name: g.start(parts[g.component]) for g in by_name})
        views = self._turns.sides(None, state).now
        evidence: EvidenceList = []
        for group in self._turns.asked(_ALL_CHANGED_MASK, self._turns.unmet(views)):
            for inv in (*group.whole, *group.each):
                evaluate_whole_view(inv, views[group.place], ghosts, evidence)
        if self._stopwatch is not None:
            monitors = self._stopwatch.start(monitors, ghosts, state, evidence)
        readings = CheckerState(monitors, tuple(possible), ghosts)
        return self.reach(readings, state), group_findings(unexcused_evidence(evidence, ghosts))

    def applies_to(self, state: W) -> bool:
        """Return whether any invariant, other than a coverage target, applies to this state."""
        return any(
            inv.kind is not Kind.SOMETIMES
            and (inv.needs is None or inv.needs(self._part(inv, state)))
            for inv in self.invariants
        )

    def _part(self, reader: Invariant, state: W) -> Any:
        return self._turns.parts[reader.component](state)

    def _parts(self, state: W) -> dict[str, Any]:
        return {name: of(state) for name, of in self._turns.parts.items()}

    def _view(self, invariant: Invariant, state: W) -> Any:
        part, select = self._part(invariant, state), invariant.reads or invariant.each
        return part if select is None else select(part)

    def last_deadline(self, readings: CheckerState) -> int:
        """Return the time until which a fair run must go on to decide its deadlines; 0 for none."""
        return 0 if self._stopwatch is None else self._stopwatch.last_deadline(readings.monitors)

    def read(
        self, readings: CheckerState, before: W, action: Action, transition: Transition[W]
    ) -> tuple[CheckerState, tuple[Finding, ...]]:
        """Check one step. Return the new checker state and the violations that the step caused."""
        turns, observed = self._turns, transition.observed
        sides = turns.sides(before, transition.state)
        was, now, changed = sides.was, sides.now, sides.changed
        unmet = moved = 0
        for place in turns.unmet_places:  # turns.unmet(now), inlined
            unmet |= now[place]
        subscribers = turns.concerned_by(observed, unmet) if observed else _NO_SUBSCRIBERS
        old_ghosts = ghosts = readings.ghosts
        ghost_history: list[NamedValues] = []
        for folded in subscribers.ghosts:
            seen = observed[len(ghost_history)]
            ghost_history.append(ghosts)
            for name, fold, place, bit in folded:
                previous = ghosts.get(name)  # faster than `[]` on a subclass of dict
                if (value := fold(previous, was[place], seen, now[place])) is not previous:
                    ghosts = ghosts.set(name, value)
                    moved |= bit
        folded, due = turns.due(changed, unmet, type(action))
        if folded:
            for name, fold, place, bit in folded:
                previous = ghosts.get(name)
                if (value := fold(previous, was[place], None, now[place])) is not previous:
                    ghosts = ghosts.set(name, value)
                    moved |= bit
        if ghosts is not old_ghosts:
            turns.last_moved = old_ghosts, ghosts, moved
            if moved:
                due = turns.asked(changed | moved, unmet, type(action))
        evidence: EvidenceList = []
        if due:
            evaluate_groups(due, sides, action, ghosts, evidence)
        rows = [observed]
        if subscribers.shown:
            for select in subscribers.shown:
                rows.append(select(observed))
        for inv, check, place, row, ghost, several in subscribers.seeing:
            if ghost is not None:
                messages = check(was[place], action, now[place], rows[row], ghosts.get(ghost))
            elif not several:
                messages = check(was[place], action, now[place], rows[row])
            elif len(several) == 2:  # a call that unpacks its arguments is much slower
                one, two = ghosts.get(several[0]), ghosts.get(several[1])
                messages = check(was[place], action, now[place], rows[row], one, two)
            else:
                values = map(ghosts.get, several)
                messages = check(was[place], action, now[place], rows[row], *values)
            for sentence in messages:
                evidence.append((inv, sentence))
        monitors = readings.monitors
        if subscribers.histories:
            progress: list[Any] = [None, None]
            for sentence in run_monitors(
                subscribers.histories, monitors, observed, ghost_history, progress
            ):
                evidence.append((progress[0], sentence))
            monitors = progress[1]
        if self._stopwatch is not None:
            step = before, action, transition.state
            monitors = self._stopwatch.read(monitors, ghosts, step, evidence)
        if ghosts is not old_ghosts or monitors is not readings.monitors:
            readings = CheckerState(monitors, readings.unreached, ghosts)
        return readings, group_findings(unexcused_evidence(evidence, ghosts)) if evidence else ()

    def reach(
        self,
        readings: CheckerState,
        state: W,
        before: W | None = None,
        had: NamedValues | None = None,
    ) -> CheckerState:
        """Return the checker state with the coverage targets that hold in ``state`` marked reached.

        ``before`` is the previous state if it has already been checked for coverage, otherwise
        None. ``had`` holds the values of the ghost variables at that check.
        """
        turns, unreached, ghosts = self._turns, readings.unreached, readings.ghosts
        if not unreached:
            return readings
        sides = turns.sides(before, state)
        changed = sides.changed if ghosts is had else sides.changed | turns.moved(had, ghosts)
        targets = turns.targets
        if targets.unreached is not unreached:
            targets = turns.seek(unreached)
        changed &= targets.mask
        sought = targets.due(changed) if changed else ()
        reached = find_reached_targets(sought, targets.members, sides, ghosts) if sought else ()
        if not reached:
            return readings
        return evolve(readings, unreached=tuple(inv for inv in unreached if inv not in reached))

    def bounds(self, state: W) -> dict[str, int]:
        """Return each ``eventually`` invariant's bound, in rounds, for a recovery phase starting
        here.
        """
        parts = self._parts(state)
        return {i.name: i.rounds(parts[i.component]) for i in self.of_kind(Kind.EVENTUALLY)}

    def reached(
        self, state: W, readings: CheckerState | None = None, only: Container[str] | None = None
    ) -> tuple[LivenessStatus, ...]:
        """Return the status of each ``eventually`` invariant, or of those named, in this state.

        ``readings`` supplies the values for invariants that read ghost variables.
        """
        statuses, parts = [], self._parts(state)
        for held in self._held:
            inv = held.invariant
            if only is not None and inv.name not in only:
                continue
            part = parts[inv.component]
            if inv.needs is not None and not inv.needs(part):
                statuses.append(held)
                continue
            missing: list[str] = []
            ghost_values = ghost_arguments(inv, readings.ghosts) if readings and inv.ghosts else ()
            value = run_monitor_step(inv.check(part, *ghost_values), missing)
            if not missing and value is None:
                statuses.append(held)
                continue
            if missing and readings is not None:
                unmet = unexcused_evidence([(inv, each) for each in missing], readings.ghosts)
                missing = [message for _, message in unmet]
            statuses.append(LivenessStatus(inv, tuple(missing), value))
        return tuple(statuses)
