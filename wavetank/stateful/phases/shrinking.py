"""Shrinks a machine's failure by running its script again on new instances.

This takes the place of Hypothesis's own shrink phase.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

from attrs import define, field
from hypothesis import Phase, settings
from hypothesis.control import current_build_context, currently_in_test_context

from wavetank.core.runs.fair_schedule import is_fair_work
from wavetank.core.runs.shrink import shrink, steps_of_batches
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.failure_listener import announce_interrupt
from wavetank.core.traces.places import DELAY_EVENTS, Injection
from wavetank.core.variants.convergence import NotConverged
from wavetank.engine.progress import show_progress
from wavetank.invariants.checker import Checker, CheckerState
from wavetank.model.cluster.clock import PassTime
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.stateful.execution.execution import build_violation_error
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import (
    MachineFailure,
    MachineScript,
    RuleInvocation,
    ShrinkAttempt,
    shrink_entries,
)
from wavetank.stateful.options.definitions import MachineKind, definitions_of
from wavetank.stateful.phases.argument_shrinking import ScriptEntries, shrink_arguments
from wavetank.stateful.phases.drawn_assumptions import plainest

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

MAX_SHRINK_STEPS = 15_000
"""Actions that each part of shrinking may execute. A limit in steps keeps it deterministic."""


@define
class ShrinkSession:
    """What the attempts to shrink one failure share: a checker for it alone, and known steps."""

    checker: Checker[Any]
    known: StepCache = field(factory=StepCache)
    readings: dict[int, tuple[CheckerState, CheckerState]] = field(factory=dict)

    def attach(self, machine: ModelMachine[Any]) -> None:
        run = machine._wavetank.run
        without_targets = run.readings, evolve(run.readings, unreached=())
        _, readings = self.readings.setdefault(id(run.readings), without_targets)
        run.use_checker(self.checker, readings)
        machine._wavetank.step_cache = self.known
        self.known.make_room()


def is_plain_run(failure: MachineFailure) -> bool:
    """Return whether a failure is only actions of a model, to be shrunk and saved as a hunt's."""
    own = definitions_of(failure.machine)
    has_own_code = bool(own.rules or own.invariants)
    return own.kind is MachineKind.ANY_MODEL and failure.is_built_in and not has_own_code


def shrink_failure(machine: ModelMachine[Any], found: MachineFailure) -> MachineFailure:
    """Return the smallest failure of the same kind."""
    run = found.run
    if is_plain_run(found):
        shrunk = shrink(run, canonical=True)
        if shrunk.interrupted:
            announce_interrupt()
        return evolve(found, error=build_violation_error(shrunk.run))
    kept = [finding.invariant for finding in run.findings[:1]] if found.is_built_in else []
    session = ShrinkSession(Checker.of(run.model, kept))

    def repeat(script: MachineScript) -> MachineFailure | None:
        session.known.executed += 1
        show_progress(lambda: f"trying {len(script.entries):,} steps")
        try:
            again = rerun_script(machine, script, session)
        except NotConverged:
            return None
        return again if again is not None and again.is_like(found) else None

    def attempt(
        entries: Iterable[Action | RuleInvocation],
    ) -> tuple[Action | RuleInvocation, ...] | None:
        again = repeat(evolve(found.script, entries=tuple(entries)))
        return None if again is None else again.script.entries

    def steps_left() -> Callable[[], bool]:
        limit = session.known.executed + MAX_SHRINK_STEPS
        return lambda: session.known.executed < limit

    best = found = _with_plainest_draws(machine, found, repeat)
    entries = attempt(_merge_consecutive_waits(found)) if found.fair_time else None
    if (entries := entries or attempt(found.script.entries)) is not None:
        entries = shrink_entries(entries, attempt, steps_left())
        if split := _with_split_batches(found, entries, repeat):
            entries = shrink_entries(attempt(split) or entries, attempt, steps_left())
        entries = _with_simplest_injections(entries, attempt)
        rules = machine._wavetank.definitions.rules
        simpler = shrink_arguments(entries, rules, attempt, steps_left())
        if repr(simpler) != repr(entries):
            entries = shrink_entries(attempt(simpler) or entries, attempt, steps_left())
        script = evolve(found.script, entries=entries)
        best = rerun_script(machine, _with_simplest_start(machine, script, repeat)) or found
    else:
        found.error.add_note("Not shrunk: the run does not repeat on a new machine.")
    return best


def _with_split_batches(
    found: MachineFailure,
    entries: ScriptEntries,
    repeat: Callable[[MachineScript], MachineFailure | None],
) -> ScriptEntries:
    """Return the entries with each batch of requests split into its steps, or () without any."""
    failure = repeat(evolve(found.script, entries=entries)) if steps_of_batches(found.run) else None
    if failure is None:
        return ()
    batches = steps_of_batches(failure.run)
    split: list[Action | RuleInvocation] = []
    for span in failure.spans:
        is_batch = isinstance(span.entry, Action) and span.start in batches
        split += batches[span.start] if is_batch else [span.entry]
    return tuple(split)


def _with_simplest_injections(entries: ScriptEntries, attempt: ShrinkAttempt) -> ScriptEntries:
    """Simplify what is injected inside the calls, for as long as the failure remains."""
    for index, call in enumerate(entries):
        for inside in _simpler_injections(call.inside) if isinstance(call, RuleInvocation) else ():
            simpler = MachineScript(entries).with_injections(index, inside)
            if (found := attempt(simpler.entries)) is not None:
                return _with_simplest_injections(found, attempt)
    return entries


def _simpler_injections(inside: tuple[Injection, ...]) -> Iterator[tuple[Injection, ...]]:
    """Yield them without one, with one at the start of its wait, or with a shorter delay."""
    for position, each in enumerate(inside):
        earlier = inside[:position]
        later = inside[position + 1 :]
        yield (*earlier, *later)
        least = 1 if each.event in DELAY_EVENTS else 0
        if each.place.second > least:
            yield (*earlier, evolve(each, place=evolve(each.place, second=least)), *later)


def _with_plainest_draws(
    machine: ModelMachine[Any],
    found: MachineFailure,
    repeat: Callable[[MachineScript], MachineFailure | None],
) -> MachineFailure:
    """Return the failure of a random run with the plainest durations and placement that it has."""
    drawn = machine._wavetank.start
    if not isinstance(drawn, Assumptions) or found.start != drawn:
        return found
    start = plainest(drawn, lambda each: repeat(evolve(found.script, start=each)) is not None)
    return (start != drawn and rerun_script(machine, evolve(found.script, start=start))) or found


def _merge_consecutive_waits(found: MachineFailure) -> Iterator[Action | RuleInvocation]:
    """Yield a fair script's entries without the work that each step of time does anyway."""
    model, seconds = found.run.model, 0
    work: list[Action] = []
    for entry in found.script.entries:
        if isinstance(entry, PassTime):
            work, seconds = [], seconds + entry.seconds
        elif isinstance(entry, Action) and is_fair_work(model, entry):
            work.append(entry)
        else:
            yield from (*([PassTime(seconds)] if seconds else ()), *work, entry)
            work, seconds = [], 0
    yield from (*([PassTime(seconds)] if seconds else ()), *work)


def _with_simplest_start(
    machine: ModelMachine[Any],
    script: MachineScript,
    repeat: Callable[[MachineScript], MachineFailure | None],
) -> MachineScript:
    """Return the script with the simplest start from which all of it runs and fails alike."""
    tried, generator = set[str](), machine._wavetank_test.starts
    best = repeat(script) if script.start is not None else None
    while best is not None:
        script, removes_objects, best = best.script, best.is_built_in, None
        starts = (
            generator.simpler(script.start, removes_objects=removes_objects) if generator else ()
        )
        for name, start in starts:
            if name not in tried:
                tried.add(name)
                again = repeat(evolve(script, start=start))
                if again is not None and again.script.entries == script.entries:
                    best = again
                    break
    return script


def without_shrinking(wanted: settings) -> settings:
    """Return the settings without Hypothesis's shrink and explain phases."""
    left_out = (Phase.shrink, Phase.explain)
    return settings(wanted, phases=[phase for phase in wanted.phases if phase not in left_out])


_suspended_phases: dict[int, Any] = {}


def stop_hypothesis_shrinking() -> bool:
    """Keep Hypothesis from shrinking a failure again. Return whether this is its final run.

    Users' own settings include the shrink phase, which would take minutes and gain nothing. It is
    removed from the running test's settings at the first failure, and restored in the final run.
    Hypothesis has no public way to do that; without its private attribute, failing is just slower.
    """
    if not currently_in_test_context():
        return True
    active: Any = settings.default
    is_final = bool(getattr(current_build_context(), "is_final", False))
    if is_final and id(active) in _suspended_phases:
        vars(active)["_phases"] = _suspended_phases.pop(id(active))
    elif not is_final and Phase.shrink in active.phases and "_phases" in vars(active):
        _suspended_phases[id(active)] = active.phases
        vars(active)["_phases"] = without_shrinking(active).phases
    return is_final
