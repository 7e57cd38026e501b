"""Shrinks a machine's failure by running its script again on new instances.

A script has *entries*, which are actions and calls of the user's rules. ``_Shrinker.shrink`` lists
the ways in which it is simplified. This takes the place of Hypothesis's own shrink phase.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from wavetank.core.errors import InternalError
from wavetank.core.output.failure_listener import announce_interrupt
from wavetank.core.runs.fair_schedule import is_fair_work
from wavetank.core.runs.internal_errors import is_internal_error
from wavetank.core.runs.shrink import shrink, steps_of_batches
from wavetank.core.traces.places import DELAY_EVENTS, Injection
from wavetank.core.variants.convergence import NotConverged
from wavetank.engine.progress import show_progress
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.clock import PassTime
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.stateful.claims.own_invariants import invariant_that_raised
from wavetank.stateful.context.drawn_assumptions import plainest
from wavetank.stateful.context.generated_starts import start_generator
from wavetank.stateful.execution.determinism import unconfirmed
from wavetank.stateful.execution.execution import build_violation_error
from wavetank.stateful.execution.script_replay import repeat_script, rerun_script
from wavetank.stateful.execution.scripts import (
    MachineFailure,
    MachineScript,
    RuleInvocation,
    ScriptEntries,
)
from wavetank.stateful.execution.shared_steps import SharedSteps
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.explanation.argument_shrinking import shrink_arguments
from wavetank.stateful.explanation.entry_shrinking import shrink_entries
from wavetank.stateful.options.definitions import MachineKind, definitions_of
from wavetank.stateful.options.machine_setup import OtherCluster

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

MAX_SHRINK_STEPS = 15_000
"""Actions that each part of shrinking may execute. A limit in steps keeps it deterministic."""


def is_plain_run(failure: MachineFailure) -> bool:
    """Return whether a failure is only actions of a model, to be shrunk and saved as a hunt's."""
    own = definitions_of(failure.machine)
    has_own_code = bool(own.rules or own.invariants)
    return own.kind is MachineKind.ANY_MODEL and failure.is_built_in and not has_own_code


def shrink_failure(machine: ModelMachine[Any], found: MachineFailure) -> MachineFailure:
    """Return the smallest failure of the same kind."""
    if not is_plain_run(found):
        return _Shrinker(machine, found).shrink()
    shrunk = shrink(found.run, canonical=True)
    if shrunk.interrupted:
        announce_interrupt()
    return evolve(found, error=build_violation_error(shrunk.run))


class _Shrinker:
    """Tries simpler scripts for a failure, each on a new instance like ``machine``."""

    def __init__(self, machine: ModelMachine[Any], found: MachineFailure) -> None:
        self._machine = machine
        self._found = found
        findings = found.run.findings[:1] if found.is_built_in else ()
        violated = [each.invariant for each in findings]
        if raised := invariant_that_raised(found.error, found.run.checker.invariants):
            violated.append(raised)
        self._session = SharedSteps(Checker.of(found.run.model, violated))
        self._has_met_internal_error = False
        self._tried_injections: set[tuple[tuple[Injection, ...], ...]] = set()

    def shrink(self) -> MachineFailure:
        """Simplify the durations, then the entries and their contents, and last the cluster."""
        determinism = self._machine._wavetank_test.cluster.determinism
        determinism.repeat_first_run(partial(repeat_script, session=self._session))
        self._found = self._with_plainest_draws()
        entries = self._first_attempt()
        is_unrepeated = entries is None and not self._has_met_internal_error
        if is_unrepeated and _has_repeatable_procedure(self._found):
            raise unconfirmed(self._found) from None
        if entries is None:
            self._found.error.add_note("Not shrunk: the run does not repeat.")
            return self._found
        for simplify in (
            self._with_fewest_entries,
            self._with_split_batches,
            self._with_simplest_injections,
            self._with_simplest_arguments,
        ):
            entries = simplify(entries)
        script = self._with_simplest_start(evolve(self._found.script, entries=entries))
        return rerun_script(self._machine, script) or self._found

    def _repeat(self, script: MachineScript) -> MachineFailure | None:
        """Return the failure of a script, if it is of the same kind."""
        self._session.known.executed += 1
        show_progress(lambda: f"trying {len(script.entries):,} steps")
        try:
            again = rerun_script(self._machine, script, self._session)
        except NotConverged:
            return None
        except (Exception, InternalError) as error:
            if not is_internal_error(error):
                raise
            self._has_met_internal_error = True
            return None  # the failure that has been found must still be reported
        return again if again is not None and again.is_like(self._found) else None

    def _attempt(self, entries: Iterable[Action | RuleInvocation]) -> ScriptEntries | None:
        """Return the entries that ran, if they fail in the same way."""
        again = self._repeat(evolve(self._found.script, entries=tuple(entries)))
        return None if again is None else again.script.entries

    def _new_budget(self) -> Callable[[], bool]:
        """Return a function that is true for the next ``MAX_SHRINK_STEPS``."""
        known = self._session.known
        limit = known.executed + MAX_SHRINK_STEPS
        return lambda: known.executed < limit

    def _with_plainest_draws(self) -> MachineFailure:
        """Return a random run's failure with the plainest durations and placement that it has."""
        found = self._found
        drawn = self._machine._wavetank.script.start
        if not isinstance(drawn, Assumptions) or found.start != drawn:
            return found

        def fails_under(start: Assumptions) -> bool:
            return self._repeat(evolve(found.script, start=start)) is not None

        start = plainest(drawn, fails_under)
        if start == drawn:
            return found
        return rerun_script(self._machine, evolve(found.script, start=start)) or found

    def _first_attempt(self) -> ScriptEntries | None:
        """Repeat the failure, with merged waits if it allows that."""
        found = self._found
        if found.fair_time and (merged := self._attempt(_merge_consecutive_waits(found))):
            return merged
        return self._attempt(found.script.entries)

    def _with_fewest_entries(self, entries: ScriptEntries) -> ScriptEntries:
        return shrink_entries(entries, self._attempt, self._new_budget())

    def _with_split_batches(self, entries: ScriptEntries) -> ScriptEntries:
        """Split each batch of requests into its steps, and delete those that are not needed."""
        if not steps_of_batches(self._found.run):
            return entries
        failure = self._repeat(evolve(self._found.script, entries=entries))
        if failure is None or not failure.spans:
            return entries
        batches = steps_of_batches(failure.run)
        split: list[Action | RuleInvocation] = []
        for span in failure.spans:
            is_batch = isinstance(span.entry, Action) and span.start in batches
            split += batches[span.start] if is_batch else [span.entry]
        return self._with_fewest_entries(self._attempt(split) or entries)

    def _with_simplest_injections(self, entries: ScriptEntries) -> ScriptEntries:
        """Simplify what is injected inside the calls, for as long as the failure remains."""
        for index, call in enumerate(entries):
            if isinstance(call, RuleInvocation):
                for inside in _simpler_injections(call.inside):
                    simpler = MachineScript(entries).with_injections(index, inside)
                    calls = (e for e in simpler.entries if isinstance(e, RuleInvocation))
                    injections = tuple(each.inside for each in calls)
                    if injections in self._tried_injections:
                        continue
                    self._tried_injections.add(injections)
                    if (failing := self._attempt(simpler.entries)) is not None:
                        return self._with_simplest_injections(failing)
        return entries

    def _with_simplest_arguments(self, entries: ScriptEntries) -> ScriptEntries:
        """Simplify the arguments of the calls, which may make further entries unnecessary."""
        rules = self._machine._wavetank.definitions.rules
        simpler = shrink_arguments(entries, rules, self._attempt, self._new_budget())
        if repr(simpler) == repr(entries):  # the user's values may not compare
            return entries
        return self._with_fewest_entries(self._attempt(simpler) or entries)

    def _with_simplest_start(self, script: MachineScript) -> MachineScript:
        """Return the script with the simplest start from which all of it runs and fails alike."""
        tried: set[str] = set()
        failure = None if script.start is None else self._repeat(script)
        while failure is not None:
            script = failure.script
            failure = self._from_simpler_start(failure, tried)
        return script

    def _from_simpler_start(
        self, failure: MachineFailure, tried: set[str]
    ) -> MachineFailure | None:
        """Return the failure in a simpler generated cluster. Each change is ``tried`` only once."""
        generates = self._machine._wavetank_test.setup().generates
        if generates is None or isinstance(failure.start, OtherCluster):
            return None
        generator = start_generator(self._machine._wavetank_test)
        script = failure.script
        for change, start in generator.simpler(script.start, removes_objects=failure.is_built_in):
            if change not in tried:
                tried.add(change)
                again = self._repeat(evolve(script, start=start))
                if again is not None and again.script.entries == script.entries:
                    return again
        return None


def _has_repeatable_procedure(failure: MachineFailure) -> bool:
    # Real components have races of their own.
    return bool(failure.procedures) and not isinstance(failure.start, UncachedStepRunner)


def _simpler_injections(inside: tuple[Injection, ...]) -> Iterator[tuple[Injection, ...]]:
    """Yield the injections with one dropped, moved to the start of its wait, or delayed less."""
    for position, each in enumerate(inside):
        earlier = inside[:position]
        later = inside[position + 1 :]
        yield (*earlier, *later)
        least = 1 if each.event in DELAY_EVENTS else 0
        if each.place.second > least:
            yield (*earlier, evolve(each, place=evolve(each.place, second=least)), *later)


def _merge_consecutive_waits(found: MachineFailure) -> Iterator[Action | RuleInvocation]:
    """Yield a fair script's entries without the work that each step of time does anyway."""
    seconds = 0
    work: list[Action] = []  # since time last passed
    for entry in found.script.entries:
        if isinstance(entry, PassTime):
            seconds += entry.seconds
            work = []
        elif isinstance(entry, Action) and is_fair_work(found.run.model, entry):
            work.append(entry)
        else:
            yield from (*_wait(seconds), *work, entry)
            seconds = 0
            work = []
    yield from (*_wait(seconds), *work)


def _wait(seconds: int) -> list[Action]:
    return [PassTime(seconds)] if seconds else []
