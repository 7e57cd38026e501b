"""Tries remedies for a machine's failure, and adds the one that passes its test to the report.

``engine/fixes/`` proposes changed manifests. This module runs the test on each of them, with the
cheapest trial first: the runs that have failed so far, the single disturbances, and the whole test.
"""

from __future__ import annotations

import io
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve
from hypothesis import Verbosity, settings
from hypothesis.database import ReadOnlyDatabase
from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.reporting import with_reporter

from wavetank.core.errors import BadInput
from wavetank.core.extensions import is_user_invariant
from wavetank.core.files.input_warnings import listen_for_warnings
from wavetank.core.processes.garbage_collection import reduced_gc_frequency
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.settings.fix_limit import fix_seconds_given
from wavetank.core.traces.places import FAILURE_EVENTS, SCHEDULE_EVENTS, Interruption
from wavetank.core.traces.trace import FIX_TITLE
from wavetank.core.variants.convergence import NotConverged
from wavetank.core.variants.restrictions import cluster_config
from wavetank.engine.fixes.search import not_tried, search_for_fix
from wavetank.engine.fixes.trials import FailedTest, Refutation, SeparateClaims
from wavetank.engine.reduction import repeat_on_slice
from wavetank.engine.search_order import SearchOrder
from wavetank.invariants.feasibility.z3_checks import recording_questions
from wavetank.invariants.plurals import format_count
from wavetank.manifests.overlay import Overlay, reading_through
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.search.timelines.playback import play_timeline
from wavetank.search.timelines.timeline import Timeline
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.claims.own_invariants import deadline_key, failed_subject
from wavetank.stateful.context.case_failures import CaseFailure
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest, case_conditions
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.hypothesis_api.contexts import run_in_hypothesis_test
from wavetank.stateful.hypothesis_api.overhead import without_statistics
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.passes.statistics import separate_totals
from wavetank.stateful.searches.searches import find_failure
from wavetank.stateful.searches.timeline_client import MachineClient, varies_assumptions
from wavetank.stateful.searches.timeline_instances import play_on_new_instance
from wavetank.stateful.traces.machine_traces import add_section, repeat_failure_with_reads

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

_OF_CLIENTS = (Interruption.KILL, Interruption.LATE_WRITE, *FAILURE_EVENTS, *SCHEDULE_EVENTS)
"""What a client's code must cope with, whatever the manifests say."""


def add_fix(test: MachineTest, wanted: settings, failure: CaseFailure) -> None:
    """Add a fix to the failure of a user's claim about manifests, or say that none was found."""
    options = test.options
    found = failure.shrunk
    is_claim = not found.is_built_in or is_user_invariant(found.run.findings[0].invariant)
    is_reported = hasattr(found.error, "wavetank_trace") and test.may_generate(wanted)
    if not is_claim or not is_reported:
        return
    seconds = fix_seconds_given(options.fix_seconds)
    if not seconds or options.defect is not None or cluster_config(found.run.config) is None:
        return
    if options.manifests is None:
        lines = not_tried("the test has no manifests to change")
    elif _is_mistake_in_test(found.error):
        name = type(found.error).__name__
        lines = not_tried(f"the test itself raises {name}; correct that first")
    elif _needs_interrupted_client(found):
        lines = not_tried("it fails only if a client is interrupted; repair that client's code")
    else:
        trials = _MachineTrials(test, wanted, failure)
        lines = find_fix(trials, test.setup(), seconds, trials, found.procedures)
    add_section(found.error, FIX_TITLE, lines)


def find_fix(
    test: FailedTest,
    setup: MachineSetup,
    seconds: float,
    claims: SeparateClaims | None = None,
    procedures: Iterable[tuple[str, RuleLog]] = (),
) -> list[str]:
    """Return the lines that give a fix or say why there is none, for a run with ``procedures``."""
    cluster = cluster_config(setup.start.config)
    if cluster is None or setup.assumptions is None:
        return not_tried("the test does not start from manifests")
    ranges = setup.assumptions.ranges
    has_client = any(_is_client(log) for _, log in procedures)
    with reduced_gc_frequency():
        return search_for_fix(
            test,
            cluster.behaviours,
            ranges,
            seconds,
            trial_conditions,
            claims,
            has_client=has_client,
        )


def _is_client(log: RuleLog) -> bool:
    return bool(log.library_work or log.clients)


def _needs_interrupted_client(failure: MachineFailure) -> bool:
    # Shrinking has left only the injections that the failure needs.
    logs = (log for _, log in failure.procedures if _is_client(log))
    return any(each.interruption in _OF_CLIENTS for log in logs for each in log.injected)


@contextmanager
def trial_conditions(overlay: Overlay) -> Iterator[None]:
    """Run the block on changed manifests, and keep it out of the output and the summary."""
    with (
        reading_through(overlay),
        separate_totals(),
        without_statistics(),
        with_reporter(lambda line: None),
        listen_for_warnings(lambda warning: None),
        warnings.catch_warnings(record=True),
        redirect_stdout(io.StringIO()),
        redirect_stderr(io.StringIO()),
    ):
        yield


def _is_mistake_in_test(error: BaseException) -> bool:
    """Return whether no manifest can prevent the error. ``None`` may stand for a lost object."""
    is_misuse = isinstance(error, AttributeError | TypeError) and "'NoneType'" not in str(error)
    return is_misuse or type(error) is NameError


class _MachineTrials:
    """Runs a machine's test again, as a ``FailedTest`` with ``SeparateClaims``.

    - ``_failures``: the runs that have failed with any candidate, the latest first. A timeline is
      kept rather than its script, whose steps name pods that a changed template no longer has.
    - ``_claims``, ``_ignored``: the keys of all claims, and of those that the trials skip.
    - ``_instances``: those on which the last of the failures was repeated.
    """

    def __init__(self, test: MachineTest, wanted: settings, failure: CaseFailure) -> None:
        self._test = test
        self._wanted = settings(wanted, verbosity=Verbosity.quiet)
        if wanted.database is not None:
            self._wanted = settings(self._wanted, database=ReadOnlyDatabase(wanted.database))
        self._original = failure.shrunk
        self._causes = test.subjects.causes
        self._failures: list[Timeline | MachineScript] = [failure.timeline or failure.shrunk.script]
        self._claims = _claim_keys(test, failure.machine)
        self._ignored: set[str] = set()
        self._instances: list[ModelMachine[Any]] = []
        self._extent_of_pass = ""

    def repeat_failures(self) -> Refutation | None:
        self._start_again()
        return self._with_instance(self._repeat_failures)

    def repeated_runs(self) -> list[Run[Any]]:
        return [each._wavetank.run for each in self._instances]

    def screen(self) -> Refutation | None:
        return self._with_instance(self._play_single_disturbances)

    def verify(self) -> Refutation | None:
        test = self._start_again()
        with running(test):
            if (failure := find_failure(test, self._wanted)) is None:
                totals = test.totals
                totals.raise_if_nothing_tested()
                timelines = "its timelines and " if totals.timelines is not None else ""
                self._extent_of_pass = (
                    f"{timelines}{format_count(totals.counts.runs, 'random run')}"
                )
                return None
        if not failure.runs:
            return Refutation(f"the test raises {type(failure.error).__name__}: {failure.error}")
        run = failure.runs[0]
        self._failures.insert(0, run.timeline or run.found.script)
        return self._with_instance(lambda _: _refutation(run.found))

    def describe_pass(self) -> str:
        return f"the same test passes, with {self._extent_of_pass}"

    def failing_subjects(self) -> list[Refutation]:
        found = {key: Refutation("", causes, claim=key) for key, causes in self._causes.items()}
        is_missing = failed_subject(self._original.error) and _claim_of(self._original) not in found
        if is_missing and (first := self._with_instance(lambda _: _refutation(self._original))):
            found[first.claim] = first
        return list(found.values())

    def set_aside(self, claim: str) -> bool:
        remaining = self._claims - self._ignored
        if claim not in remaining or len(remaining) == 1:
            return False
        self._ignored.add(claim)
        return True

    def _start_again(self) -> MachineTest:
        """Continue with a new test, which reads the changed manifests."""
        self._test = self._test.for_fix(self._ignored)
        return self._test

    def _with_instance(
        self, work: Callable[[ModelMachine[Any]], Refutation | None]
    ) -> Refutation | None:
        """Call ``work`` with a new instance, as if in a test case."""

        def run() -> Refutation | None:
            try:
                machine = self._test.new_template()
            except UnsatisfiedAssumption:
                return Refutation("an assume() in __init__ does not hold")
            return work(machine)

        with running(self._test), case_conditions(None, recording_questions(confirm=False)):
            return run_in_hypothesis_test(run, self._wanted)

    def _repeat_failures(self, machine: ModelMachine[Any]) -> Refutation | None:
        for each in self._failures:  # the original failure is the last
            try:
                failure = self._repeat(machine, each)
            except NotConverged:  # the test leaves out these assumptions too
                continue
            if failure is not None:
                return _refutation(failure)
        return None

    def _repeat(
        self, machine: ModelMachine[Any], run: Timeline | MachineScript
    ) -> MachineFailure | None:
        self._instances.clear()
        on_start = self._instances.append
        if isinstance(run, MachineScript):
            return rerun_script(machine, run, on_start=on_start)
        play = partial(play_timeline, timeline=run)
        return play_on_new_instance(machine, StepCache(), play, False, run.assumptions, on_start)

    def _play_single_disturbances(self, machine: ModelMachine[Any]) -> Refutation | None:
        """Play each single disturbance under all assumptions, on the failure's slice if any."""
        if not varies_assumptions(self._test):
            return None
        client = MachineClient(machine, self._wanted)
        reduction = self._test.cluster.slice_of(self._original)
        with suppress(OutsideSlice), client.setups.reduced(reduction):
            order = SearchOrder(client, is_counted=False)
            outcome = order.play_singles(order.singles())
            if outcome.bad_input is not None:
                raise BadInput(str(outcome.bad_input))
            if outcome.failure is not None and reduction is not None:
                outcome = repeat_on_slice(client, reduction, outcome)
            if outcome.failure is not None:
                model = outcome.failure.run.model
                timeline = Timeline.from_json(model, outcome.failing_timeline or "")
                self._failures.insert(0, timeline or outcome.failure.script)
                return _refutation(outcome.failure)
        return None


def _claim_keys(test: MachineTest, machine: ModelMachine[Any]) -> set[str]:
    """Return a key for each invariant, or for each of its subjects if it has some."""
    names = {each.function.__name__ for each in machine._wavetank.own_invariants.invariants}
    keys = (names | test.checks.keys()) - test.subjects.selections.keys()
    for name, selection in test.subjects.selections.items():
        keys.update(deadline_key(name, subject) for subject in selection.checked)
    return keys


def _refutation(failure: MachineFailure) -> Refutation:
    found = Refutation.of_check(failure.name, repeat_failure_with_reads(failure))
    return evolve(found, claim=_claim_of(failure))


def _claim_of(failure: MachineFailure) -> str:
    return deadline_key(failure.name, failed_subject(failure.error) or "")
