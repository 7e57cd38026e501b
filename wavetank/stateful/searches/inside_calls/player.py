"""Plays one plan on a new instance of a machine, and measures its work."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from attrs import evolve

from wavetank.core.runs.step_cache import StepCache
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.core.settings.model_checks import check_model_given
from wavetank.core.traces.places import ABSENCE_EVENTS, Interruption
from wavetank.invariants.checker import Checker
from wavetank.search.timelines.target import has_liveness_claims, user_invariant_checker
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.execution.shared_steps import SharedSteps
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.other_configs import has_users_invariants
from wavetank.stateful.passes.statistics import count_timeline
from wavetank.stateful.searches.inside_calls.plans import Injections, Plan
from wavetank.stateful.traces.interruptions import shorter_lengths

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

RUN_COST = 12
CALL_COST = 3
RAFT_STEP_COST = 2
CACHED_STEP_COST = 0.2
"""The work of a run, a call, a small step of Raft or etcd, and one from the cache.

The unit is a small step of a cluster, which takes as long as one unit of ``library_work``.
"""


class Outcome(NamedTuple):
    """The ``failure`` of a run, the ``log`` of its last call if it has made that, and its work."""

    failure: MachineFailure | None
    log: RuleLog | None
    work: float


class Player:
    """Plays the plans of one test.

    It has its own cache of steps, so that the work of a run does not depend on what other searches
    have played in this process.
    """

    def __init__(self) -> None:
        self._known = StepCache()
        self._sessions: dict[int, tuple[Checker[Any], SharedSteps]] = {}

    def play(self, plan: Plan, *, lists_places: bool = False) -> Outcome:
        """Play a plan, and add its run to the totals."""
        instances: list[ModelMachine[Any]] = []

        def prepare(instance: ModelMachine[Any]) -> None:
            instances.append(instance)
            execution = instance._wavetank
            if plan.is_rescheduled:
                self._session_for(execution.setup, execution.options).attach(instance)
            execution.share_steps(self._known)
            if lists_places:
                execution.calls.watch()

        self._known.make_room()
        script, plays_out = _with_ending(plan)
        steps_before = small_steps_checked()
        cached_before = self._known.replayed_steps
        failure = rerun_script(plan.call.machine, script, on_start=prepare, plays_out=plays_out)
        steps = small_steps_checked() - steps_before
        count_timeline(instances[0])

        execution = instances[0]._wavetank
        played = execution.script
        log = played.log_of(script.entries[-1])
        logs = played.logs
        work = RUN_COST + sum(CALL_COST * len(each.records) + each.library_work for each in logs)
        work += steps if execution.time.raft_schedule is None else RAFT_STEP_COST * steps
        cached = self._known.replayed_steps - cached_before
        return Outcome(failure, log, work + CACHED_STEP_COST * cached)

    def with_shortest_absences(self, plan: Plan, failure: MachineFailure, log: RuleLog) -> Plan:
        """Return the plan with the shortest pause and cut-off that fail alike, or with switches."""
        for event in ABSENCE_EVENTS:
            plan = self._with_shortest(event, plan, failure, log)
        return plan

    def _with_shortest(
        self, event: Interruption, plan: Plan, failure: MachineFailure, log: RuleLog
    ) -> Plan:
        absences = log.clients.absences_by(event) if log.clients else []
        positions = [n for n, each in enumerate(plan.injections) if each.event is event]
        if not absences:
            return plan
        first = absences[0]
        for seconds in (0, *shorter_lengths(first), first.length):
            shorter = plan
            for position, absence in zip(positions, absences, strict=False):  # they end together
                length = max(seconds - (absence.start - first.start), 0)
                shorter = shorter.with_length(position, length)
            if shorter.injections == plan.injections:
                break
            again = self.play(shorter).failure
            if again is not None and again.is_like(failure):
                return shorter
        return plan

    def _session_for(self, setup: MachineSetup, options: MachineOptions) -> SharedSteps:
        checker = setup.start.checker
        if id(checker) not in self._sessions:
            session = SharedSteps(_claims_of(checker, options) or checker, self._known)
            self._sessions[id(checker)] = checker, session
        return self._sessions[id(checker)][1]


def replay(plan: Plan) -> MachineFailure | None:
    """Play a plan with all invariants and without a shortcut, and return its failure."""
    script, plays_out = _with_ending(plan)
    return rerun_script(plan.call.machine, script, plays_out=plays_out)


def omits_built_ins(setup: MachineSetup, options: MachineOptions) -> bool:
    """Return whether a machine's schedules lack built-in invariants that its other runs check."""
    return _claims_of(setup.start.checker, options) is not None and not setup.defers_built_ins


def _claims_of(checker: Checker[Any], options: MachineOptions) -> Checker[Any] | None:
    """Return the checker of the user's invariants, or None if the built-in ones are the test."""
    # Skipping the built-in invariants halves the time of a schedule.
    checks_model = check_model_given(options.check_model)
    is_about_model = bool(options.defect or checks_model or options.only_invariants)
    return user_invariant_checker(checker, True, checks_the_model=is_about_model)


def _with_ending(plan: Plan) -> tuple[MachineScript, bool]:
    """Return a plan's script, and whether time then passes until faults have had their effects.

    A schedule goes on only for the user's checks, which also see what controllers do afterwards.
    """
    if not plan.is_rescheduled and plan.call.injections is not Injections.NONE:
        return evolve(plan.as_script(), ends=True), True
    machine = plan.call.machine
    execution = machine._wavetank
    has_teardown = execution.definitions.has_teardown  # the cluster converges before that
    ends = has_teardown or has_liveness_claims(execution.setup.start.checker)
    is_cluster = execution.time.raft_schedule is None
    plays_out = is_cluster and has_users_invariants(machine) and not has_teardown
    return evolve(plan.as_script(), ends=ends), plays_out
