"""Plays the pairs of operations of each subject, until a budget of steps is spent.

Only the expectations about availability are checked. The model's own invariants are left to fault
injection.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from typing import Any

from attrs import frozen

from wavetank.core.models import OPERATIONS_MODEL, model_named
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.runs.step_failures import small_step_limit, small_steps_checked
from wavetank.engine.operations.cron_jobs import JobPeak, counts_finished_pods, play_to_peak
from wavetank.engine.operations.scope import Omission, TimelineScope
from wavetank.engine.operations.subjects import Neighbourhood, Subject, SubjectPlanner
from wavetank.engine.operations.target import OperationChooser, OperationsTarget, lacks_pods
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.operations.rollouts_and_drains import (
    service_keeps_ready_pod_during_operations,
    workload_reaches_desired_ready_pods,
)
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.cluster.config import KubeConfig
from wavetank.search.reduction.shapes import shapes_of
from wavetank.search.timelines.search import REPLAYED_STEP_COST, TimelineSearch
from wavetank.search.timelines.target import Unfinished, Violated
from wavetank.search.timelines.visits import SearchStage

EXPECTATIONS = (service_keeps_ready_pod_during_operations, workload_reaches_desired_ready_pods)

STEPS_PER_POD = 530
"""The small steps of budget for each pod and node, below which a subject is played on its own."""

CRON_JOB_STEP_SHARE = 0.5
"""The fraction of the remaining small steps for which CronJobs may run before an operation."""


@frozen
class PairFailure:
    """A ``target`` on which a claim is violated, in the timelines of a ``subject``.

    If CronJobs have run before its operation, it has those ``cron_jobs`` and their ``peak``.
    """

    target: OperationsTarget
    subject: Subject
    cron_jobs: Sequence[Workload] = ()
    peak: JobPeak | None = None


class PairSearch:
    """The timelines of a ``planner``'s subjects. ``steps`` is the budget, in small steps."""

    def __init__(
        self,
        planner: SubjectPlanner,
        steps: float,
        on_failure: Callable[[PairFailure], None],
        on_progress: Callable[[str], None],
    ) -> None:
        self._planner = planner
        self._on_failure = on_failure
        self._on_progress = on_progress
        self._model = model_named(OPERATIONS_MODEL)
        invariants = (each for each in declared_invariants() if each.check in EXPECTATIONS)
        self._checker = Checker.of(self._model, invariants)
        self._max_size = steps / STEPS_PER_POD
        self._end = small_steps_checked() + steps
        self._starts: dict[int, tuple[Neighbourhood, Run[Any] | None]] = {}
        self._peaks: dict[int, JobPeak | None] = {}
        self._played = self._pairs = self._failed = 0
        self._pending: dict[str, None] = {}
        self._covered: list[str] = []
        self._omitted: dict[tuple[Omission, str], None] = {}

    @property
    def scope(self) -> TimelineScope:
        """What has been played so far, and what has not."""
        omitted = (*self._omitted, *((Omission.LIMIT, name) for name in self._pending))
        return TimelineScope(self._played, self._pairs, tuple(self._covered), omitted)

    def play(self, touched: Collection[str] = ()) -> None:
        """Play the timelines of all subjects, beginning with the workloads in ``touched``."""
        subjects = self._planner.subjects(touched)
        self._pending = dict.fromkeys(each.name for each in subjects)
        # Without a limit on room, workloads of one shape behave alike.
        shapes = shapes_of(Manifests(self._planner.config.objects).of_kind)
        safe_shapes = set()
        for number, subject in enumerate(subjects, start=1):
            shape = None if subject.is_limited else shapes.get(subject.name)
            if subject.name in self._planner.unready:
                self._omitted[Omission.NOT_READY, subject.name] = None
            elif shape is not None and shape in safe_shapes:
                self._covered.append(subject.name)
            else:
                self._on_progress(f"playing timelines, workload {number:,} of {len(subjects):,}")
                count = self._failed
                try:
                    is_covered = self._play_subject(subject)
                except Unfinished:
                    continue
                if is_covered:
                    self._covered.append(subject.name)
                if is_covered and self._failed == count:
                    safe_shapes.add(shape)
            del self._pending[subject.name]

    def _is_spent(self, length: int = 0) -> bool:
        self._end -= REPLAYED_STEP_COST  # each action asks, even if it is cached
        return small_steps_checked() >= self._end

    def _play_subject(self, subject: Subject) -> bool:
        """Play a subject's timelines; return False if impossible. Raises ``Unfinished``."""
        if self._is_spent():
            raise Unfinished
        neighbourhood = self._planner.neighbourhood(subject, self._max_size)
        if subject.is_limited and not neighbourhood.is_limited:
            self._omitted[Omission.NEIGHBOURS, subject.name] = None
            if not subject.services:
                return False
        if neighbourhood.is_limited:  # the room that they take is left out with them
            self._omitted |= {(Omission.NOT_READY, e): None for e in sorted(self._planner.unready)}
        if id(neighbourhood) not in self._starts:
            self._starts[id(neighbourhood)] = neighbourhood, self._converge(neighbourhood.config)
        if (start := self._starts[id(neighbourhood)][1]) is None:
            self._omitted[Omission.NOT_READY, subject.name] = None
            return False
        self._play_after_jobs(subject, neighbourhood)
        for target in self._failures(start, OperationChooser(subject, neighbourhood)):
            # A single operation that fails is a finding of the routine operations.
            is_judged = neighbourhood.is_limited or not target.is_stalled
            if len(target.operations) == 2 and is_judged and self._confirm(target):
                self._report(PairFailure(target, subject))
        return True

    def _converge(self, config: KubeConfig) -> Run[Any] | None:
        """Return the run in which the cluster starts, or None if its pods do not become ready."""
        target = OperationsTarget(
            Run(self._model, config, self._checker), StepCache(), self._is_spent
        )
        with suppress(Violated):
            target.take_all(target.schedule.play_out())
            target.wait_until_available()
        return None if target.run.findings or lacks_pods(target.run.state) else target.run

    def _play_after_jobs(self, subject: Subject, neighbourhood: Neighbourhood) -> None:
        """Play single operations at the moment when the Jobs of CronJobs take the most room."""
        untimed = [each for each in neighbourhood.cron_jobs if not self._planner.run_times(each)]
        for each in untimed:
            if each.template_of.spec.concurrency_policy == "Allow":
                self._omitted[Omission.RUN_TIME, each.kind_and_key] = None
        keeps_history = counts_finished_pods(neighbourhood.config)
        cron_jobs = [e for e in neighbourhood.cron_jobs if keeps_history or e not in untimed]
        if cron_jobs and id(neighbourhood) not in self._peaks:
            self._peaks[id(neighbourhood)] = self._find_peak(subject, neighbourhood, cron_jobs)
        if (peak := self._peaks.get(id(neighbourhood))) is None:
            return
        chooser = OperationChooser(subject, neighbourhood, is_after_jobs=True)
        for target in self._failures(peak.run, chooser):
            if target.operations and self._fails_without_jobs(neighbourhood, target):
                continue
            if self._confirm(target):
                self._report(PairFailure(target, subject, cron_jobs, peak))
                return

    def _find_peak(
        self, subject: Subject, neighbourhood: Neighbourhood, cron_jobs: Sequence[Workload]
    ) -> JobPeak | None:
        start = self._converge(self._planner.with_cron_jobs(neighbourhood.config, cron_jobs))
        if start is None:
            return None
        steps = (self._end - small_steps_checked()) * CRON_JOB_STEP_SHARE
        target = OperationsTarget(start, StepCache(), small_step_limit(steps))
        try:
            return play_to_peak(target, cron_jobs, self._planner.run_times)
        except Violated:  # Jobs have preempted the last pod of a Service
            self._played += 1
            if self._confirm(target):
                self._report(PairFailure(target, subject, cron_jobs, JobPeak(target.run, True)))
            return None
        except Unfinished:
            self._omitted |= {(Omission.LIMIT, each.kind_and_key): None for each in cron_jobs}
            return JobPeak(target.run, False)

    def _fails_without_jobs(self, neighbourhood: Neighbourhood, failed: OperationsTarget) -> bool:
        start = self._starts[id(neighbourhood)][1]
        assert start is not None
        target = OperationsTarget(start, StepCache(), self._is_spent)
        with suppress(Violated):
            target.take(failed.operations[0])
            target.take_all(target.schedule.play_out())
        return bool(target.run.findings) or lacks_pods(target.run.state)

    def _failures(self, start: Run[Any], chooser: OperationChooser) -> Iterable[OperationsTarget]:
        """Play the timelines of one search, and yield those that fail."""
        # The variations, such as other orders of the controllers, get no steps.
        search = TimelineSearch(1, 1 if chooser.is_after_jobs else 2, only_singles=True)
        search.lift_limit(SearchStage.SINGLES)
        search.lift_limit(SearchStage.PAIRS)
        seen = set()
        for task in search:
            target = OperationsTarget(start, search.known, self._is_spent, chooser)
            has_failed = False
            try:
                task(target)
            except Violated:
                has_failed = True
            if target.operations and search.timeline not in seen:
                seen.add(search.timeline)
                self._played += 1
                self._pairs += len(target.operations) == 2
            if has_failed:
                yield target

    def _confirm(self, target: OperationsTarget) -> bool:
        """Return whether an expectation is violated, after recovery if pods are missing."""
        run = target.run
        if target.is_stalled and run.settle():
            target.is_stalled = run.recovery is not None
        return bool(run.findings) and run.findings[0].invariant.check in EXPECTATIONS

    def _report(self, failure: PairFailure) -> None:
        self._failed += 1
        self._on_failure(failure)
