"""Searches for a run in which a real operator violates an invariant, and shrinks that run.

A run is determined by its user operations, its injected faults and a seed. The invariants are those
of the ``served`` model. The search does not depend on how the operator runs: see ``interface.py``.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import islice
from typing import Any

from attrs import evolve, field, frozen

from wavetank.hunts.budget import Budget
from wavetank.invariants.plurals import format_count
from wavetank.invariants.renamed import present_names
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.operators import OPERATOR
from wavetank.model.world import Action
from wavetank.operators.cluster import WRONG_END
from wavetank.operators.interface import OperatorRun, OperatorRunner
from wavetank.operators.oracle import Oracle
from wavetank.operators.permissions import MissingRule
from wavetank.operators.plan import OperatorPlan, attach_plan
from wavetank.operators.program import OperatorProgram
from wavetank.operators.request_text import format_names
from wavetank.operators.runner import PythonRunner
from wavetank.operators.search_order import Attempt as Attempt
from wavetank.operators.search_order import SearchOrder
from wavetank.operators.shrinking import shrink_candidates, symptoms_of
from wavetank.operators.status import custom_resources_in, refuses_its_spec
from wavetank.operators.summary import Coverage
from wavetank.operators.user_operations import GeneratedUser, User, UserOperation
from wavetank.serve.fault_schedule import LEADER_LOSS, FaultSchedule, InjectedFault
from wavetank.serve.recorded_session import describe_divergence, requests_of
from wavetank.support.errors import BadInput
from wavetank.traces.trace import Trace

MAX_SHRINK_RUNS = 60
"""Maximum number of runs spent on shrinking."""

RESYNC_PATIENCE_S = 900
"""Extra simulated seconds in which an operator may repair a wrong final state."""

_MAY_HEAL = (
    "operator_converges_to_fault_free_state",
    "operator_leaves_no_orphaned_objects",
    *WRONG_END,
)


@frozen
class OperatorCounterexample:
    """A shrunk run that violates an invariant.

    - ``plan``: the run's seed, user operations and faults.
    - ``outcome``: the run's result.
    - ``trace``: the run as a trace.
    """

    plan: OperatorPlan
    outcome: OperatorRun = field(repr=False)
    trace: Trace = field(repr=False)


@frozen
class OperatorHuntResult:
    """The result of a hunt on an operator.

    - ``found``: the first counterexample, or None. ``further`` holds the others.
    - ``runs``, ``steps``, ``seconds``: the work done and the wall-clock time taken.
    - ``differs``: how the operator diverged when one run was repeated, or "" if it did not.
    - ``interrupted``: whether Ctrl-C stopped the hunt.
    - ``undecided``: the number of runs whose final state could not be judged.
    - ``refused``: what the operator was kept from doing, such as ``connect to db:5432``.
    - ``is_idle``: whether the operator wrote nothing for any resource but a finalizer and kopf's
      bookkeeping, so that there was nothing to compare.
    - ``never_found``: the objects that the operator requested in vain in the first fault-free run.
    - ``doubts``: the signs that it does not work even without faults. Any of them rules out a pass.
    - ``coverage``: what was tried, and how the first fault-free run ended.
    - ``fault_free``: that run, or None if the hunt was interrupted in it.
    - ``unanswered``: the calls for want of which runs could not be judged.
    - ``missing_rules``: what its role lacks. With ``is_rbac_strict``, that is a failure.
    """

    found: OperatorCounterexample | None
    runs: int
    steps: int
    seconds: float
    differs: str = ""
    interrupted: bool = False
    further: tuple[OperatorCounterexample, ...] = ()
    undecided: int = 0
    refused: tuple[str, ...] = ()
    is_idle: bool = False
    never_found: tuple[str, ...] = ()
    missing_rules: frozenset[MissingRule] = field(default=frozenset(), kw_only=True)
    is_rbac_strict: bool = field(default=False, kw_only=True)
    doubts: tuple[str, ...] = ()
    coverage: Coverage = Coverage()
    fault_free: OperatorRun | None = field(default=None, repr=False, eq=False)
    unanswered: tuple[str, ...] = field(default=(), kw_only=True)

    @property
    def has_failed(self) -> bool:
        """Whether the operator fails the test."""
        return self.found is not None or (self.is_rbac_strict and bool(self.missing_rules))

    @property
    def summary(self) -> str:
        """What was found, in a few words."""
        if self.found is not None:
            return format_count(len(self.counterexamples), "counterexample")
        return "its role lacks rules" if self.has_failed else "no violation found"

    @property
    def is_open(self) -> bool:
        """Whether the hunt cannot count as a pass, even if it found nothing."""
        return bool(self.differs or self.undecided or self.is_idle or self.doubts)

    @property
    def counterexamples(self) -> tuple[OperatorCounterexample, ...]:
        """All counterexamples, in the order in which they were found."""
        return () if self.found is None else (self.found, *self.further)


@frozen
class OperatorReplayResult:
    """The result of rerunning an operator with the plan of a trace.

    - ``outcome``: the run's result.
    - ``requests``: the number of requests the operator sent.
    - ``differs``: where those requests diverge from the trace's, or "" if they do not.
    - ``broken``, ``evidence``: the first violated invariant ("" if all hold) and its evidence.
    - ``is_decided``: whether the final state could be judged.
    """

    outcome: OperatorRun = field(repr=False)
    requests: int
    differs: str
    broken: str = ""
    evidence: tuple[str, ...] = ()
    is_decided: bool = True


def _is_denial(operation: UserOperation, code: int) -> bool:
    """Return whether a schema or a validating webhook has denied an edit."""
    return operation.method == "PATCH" and code in (400, 403, 422)


def _runner_of(program: OperatorProgram | OperatorRunner) -> OperatorRunner:
    return PythonRunner(program) if isinstance(program, OperatorProgram) else program


def replay_with_operator(
    program: OperatorProgram | OperatorRunner, trace: Trace, plan: OperatorPlan
) -> OperatorReplayResult:
    """Run the operator in the trace's cluster with the same user operations and faults.

    The expected final state comes from new fault-free runs, because a fix may have changed it.
    """
    runner = _runner_of(program)

    def run(each: OperatorPlan, config: Any) -> OperatorRun:
        return runner.run(config, each.errands, FaultSchedule(each.seed, each.oddities))

    outcome = run(plan, trace.config)
    is_decided = Oracle(run, trace.config).judge(plan, outcome)
    before, now = (
        _operator_requests(trace.actions),
        _operator_requests(outcome.tank.session.run.actions),
    )
    differs = describe_divergence(before, now)
    if not outcome.tank.broken:
        return OperatorReplayResult(outcome, len(now), differs, is_decided=is_decided)
    broken = outcome.tank.broken
    name = trace.invariant if trace.invariant in broken else broken[0]
    return OperatorReplayResult(outcome, len(now), differs, name, outcome.tank.evidence(name))


def _operator_requests(actions: Iterable[Action]) -> list[Call]:
    return [each for each in requests_of(actions) if each.client == OPERATOR]


def first_difference(one: OperatorRun, two: OperatorRun) -> str:
    """Describe where two runs of the same plan first diverge. Return "" if they are identical."""
    for index, (before, after) in enumerate(zip(one.log, two.log, strict=False)):
        if before != after:
            number = 1 + sum(" -> " in line for line in one.log[:index])
            return (
                f"not deterministic at request {number}: the second run has {after[:200]}, the "
                f"first had {before[:200]}"
            )
    if len(one.log) != len(two.log):
        return (
            f"not deterministic: the second run has {len(two.log)} requests and watch deliveries, "
            f"the first had {len(one.log)}"
        )
    return ""


class OperatorHunt:
    """A search for bugs in one operator.

    - ``program``: a Python operator, or the runner of any other.
    - ``config``: the cluster, including the custom resources that users create.
    - ``without``: the names of the fault types that are not injected (see ``FAULT_TYPES``).
    - ``user``: the source of user operations; by default they are generated from ``config``.
    - ``invariants``: the names of the invariants that count, or None for all.
    """

    oracle_type = Oracle

    def __init__(
        self,
        program: OperatorProgram | OperatorRunner,
        config: KubeConfig,
        without: tuple[str, ...] = (),
        *,
        user: User | None = None,
        invariants: Collection[str] | None = None,
    ) -> None:
        self.program, self.runner, self.full = program, _runner_of(program), config
        self.without = (*without, LEADER_LOSS.what)  # etcd is a single store here
        self.user = user or GeneratedUser(config)
        self.invariants = None if invariants is None else present_names(invariants)
        self.config = evolve(config, objects=self.user.initial_objects)
        if config.nodes == KubeConfig().nodes:  # nodes not configured: one is faster than three
            self.config = evolve(self.config, nodes=config.nodes[:1])
        self.oracle = self.oracle_type(
            lambda plan, each: self.run(plan, plan.oddities, each), self.config
        )
        self.runs = self.steps = self.undecided = 0
        self.refused: dict[str, None] = {}
        self.unanswered: dict[str, None] = {}
        self.missing_rules: set[MissingRule] = set()
        self._has_effects = False
        self.doubts: dict[str, None] = {}
        self._first: OperatorRun | None = None
        self._order = SearchOrder(self.user, self.oracle, self.without, self._is_usable)
        self._untested: dict[UserOperation, str] = {}
        self._single_faults = self._random_runs = 0

    def run(
        self, plan: OperatorPlan, given: tuple[InjectedFault, ...] | None, config: Any = None
    ) -> OperatorRun:
        """Run the plan's user operations with the ``given`` faults (None: random ones)."""
        fate = FaultSchedule(plan.seed, given, without=self.without)
        outcome = self.runner.run(config or self.config, plan.errands, fate)
        outcome.tank.selected = self.invariants
        self._has_effects |= outcome.tank.last_effect is not None
        self._first = self._first or outcome
        self.runs += 1
        self.steps += len(outcome.tank.session.run.actions)
        self.refused |= dict.fromkeys(outcome.tank.refused)
        self.missing_rules |= outcome.tank.permissions.missing
        return outcome

    def judged(self, plan: OperatorPlan, given: tuple[InjectedFault, ...] | None) -> OperatorRun:
        """Run like :meth:`run`, then compare the final state with that of fault-free runs."""
        is_first = not self.runs
        outcome = self.oracle.fault_free(plan)
        if is_first and not outcome.tank.is_wrong:
            self._refuse_rejected_operations(outcome)
            self._refuse_what_does_nothing(outcome)
        if given == ():
            is_decided = self.oracle.can_judge(outcome) and not outcome.tank.is_cut_short
        else:
            outcome = self.run(plan, given)
            is_decided = self.oracle.judge(plan, outcome)
        self.undecided += not is_decided
        if not self.oracle.can_judge(outcome):
            failed = f"connect ({outcome.tank.failures.last_error})"
            self.unanswered |= dict.fromkeys(outcome.tank.refused or [failed])
        return outcome

    def _refuse_rejected_operations(self, outcome: OperatorRun) -> None:
        """Raise ``BadInput`` if the user's operations or the manifests cannot be meant."""
        for operation, (code, error) in outcome.tank.rejected.items():
            if not _is_denial(operation, code):
                raise BadInput(
                    f"in a run without faults, a user {operation.words} and gets {error}; the "
                    "operator cannot be tested until the manifests or the script allow that"
                )
        if (awaited := outcome.tank.awaited) and self.invariants is None:
            raise BadInput(
                f"{self.runner.name}: in a run without faults, the operator keeps retrying because "
                f"it does not find {format_names(awaited)}; add what it needs to the manifests, or "
                "pass --invariant operator_eventually_stops_writing to test it all the same"
            )

    def _refuse_what_does_nothing(self, outcome: OperatorRun) -> None:
        """Raise ``BadInput`` if the operator exits or writes nothing."""
        name, warning = self.runner.name, "; ".join(outcome.said[-1:])
        blocked = "".join(
            f"; it tried to {each}, which is blocked" for each in islice(self.refused, 2)
        )
        if outcome.tank.never_found:
            blocked += f"; it did not find {format_names(outcome.tank.never_found)}"
        if outcome.ended:
            raise BadInput(
                f"{name}: the operator exited in a run without faults: {outcome.ended[0]}{blocked}"
            )
        if not (outcome.tank.writes or outcome.tank.has_rejections):
            because = f"; its last warning: {warning}" if warning else ""
            raise BadInput(
                f"{name}: the operator made no API writes in response to any user "
                f"operation{because}{blocked}"
            )

    def go(
        self,
        budget: Budget,
        seed: int,
        findings: int = 1,
        on_progress: Callable[[], None] = lambda: None,
    ) -> OperatorHuntResult:
        """Run plans until ``findings`` different violations are found or the budget is spent."""
        began = time.perf_counter()
        last: tuple[OperatorPlan, OperatorRun] | None = None
        found: list[OperatorCounterexample] = []
        known: set[str] = set()
        differs, interrupted = "", False
        try:
            for plan, given in self._plans(seed):
                outcome = self.judged(plan, given)
                self.note_attempt(plan, given)
                plan = evolve(plan, oddities=outcome.oddities)
                last = plan, outcome
                for name in outcome.tank.broken:
                    if len(found) < findings and (new := symptoms_of(outcome, name) - known):
                        if self._heals(plan, name, new):
                            continue
                        last = self._record(plan, outcome, name, new, found)
                        known |= new | symptoms_of(last[1], name)
                on_progress()
                if len(found) >= findings or self._is_spent(budget, began):
                    break
            if last is not None:
                differs = self.check_repeatable(*last)
        except KeyboardInterrupt:
            interrupted = True
        return OperatorHuntResult(
            found[0] if found else None,
            self.runs,
            self.steps,
            time.perf_counter() - began,
            differs,
            interrupted,
            tuple(found[1:]),
            self.undecided,
            tuple(self.refused),
            not self._has_effects and not interrupted,
            self._first.tank.never_found if self._first else (),
            tuple(self.doubts),
            self._coverage(),
            self._first,
            unanswered=tuple(self.unanswered),
            missing_rules=frozenset(self.missing_rules),
        )

    def _coverage(self) -> Coverage:
        faults = self._order.single_faults
        tested = (each for each in faults if self._untested.keys().isdisjoint(each))
        return evolve(
            Coverage.of(self._first.tank) if self._first else Coverage(),
            scenarios=sum(
                self._untested.keys().isdisjoint(s.operations) for s in self._order.scenarios
            ),
            scenarios_tried=sum(1 for _ in tested),
            single_faults=sum(map(len, faults.values())),
            single_faults_tried=self._single_faults,
            random_runs=self._random_runs,
            untested=tuple(f"a user {each.words}: {why}" for each, why in self._untested.items()),
        )

    def _heals(self, plan: OperatorPlan, name: str, symptoms: set[str]) -> bool:
        """Return whether the symptoms go away with time, for example at a periodic resync."""
        if name not in _MAY_HEAL or not isinstance(self.runner, PythonRunner):
            return False
        patient = evolve(self.runner, patience=RESYNC_PATIENCE_S)
        outcome = patient.run(self.config, plan.errands, FaultSchedule(plan.seed, plan.oddities))
        self.runs += 1
        self.steps += len(outcome.tank.session.run.actions)
        if not self.oracle.judge(plan, outcome):
            return False
        return name not in outcome.tank.broken or not symptoms & symptoms_of(outcome, name)

    def check_repeatable(self, plan: OperatorPlan, outcome: OperatorRun) -> str:
        """Repeat a run. Return where it differs, or "" if the operator is deterministic."""
        return first_difference(outcome, self.run(plan, plan.oddities))

    def _is_spent(self, budget: Budget, began: float) -> bool:
        late = budget.seconds is not None and time.perf_counter() - began > budget.seconds
        return late or (budget.steps is not None and self.steps > budget.steps)

    # -- What the runs have tested ----------------------------------------------------------------

    def _plans(self, seed: int) -> Iterator[Attempt]:
        return self._order.attempts(seed)

    def note_attempt(self, plan: OperatorPlan, given: tuple[InjectedFault, ...] | None) -> None:
        """Count a run of the search. Without faults, also note what keeps it from being a pass."""
        self._random_runs += given is None
        self._single_faults += bool(given)
        if given != ():
            return
        is_first = not self._order.single_faults
        self._order.note_fault_free(plan)
        outcome = self.oracle.fault_free(plan)
        if outcome.tank.is_wrong:
            if is_first:  # only if that invariant is not selected does the hunt go on
                self.doubts["the first run ends wrongly without faults, so none is injected"] = None
            return
        doubts = self.oracle.doubts(outcome)
        doubts += self.oracle.complaints(outcome) if is_first else []
        if is_first or not self.doubts:
            after = "" if is_first else f" after a user {plan.errands[-1].words}"
            self.doubts |= dict.fromkeys(f"without faults{after}, {each}" for each in doubts)
        for each, (_, error) in outcome.tank.rejected.items():
            self.doubts[f"without faults, a user {each.words} and gets {error}"] = None

    def _is_usable(self, plan: OperatorPlan) -> bool:
        """Return False if a generated operation is denied, or is invalid for the operator.

        No later run uses that operation.
        """
        if not isinstance(self.user, GeneratedUser):
            return True
        if not self._untested.keys().isdisjoint(plan.errands):
            return False
        outcome = self.oracle.fault_free(plan)
        is_scenario = any(each.operations == plan.errands for each in self._order.scenarios)
        for place, each in enumerate(plan.errands):
            code, why = outcome.tank.rejected.get(each, (0, ""))
            if code and not (each.is_guess or _is_denial(each, code)):
                continue
            if code == 404 and not is_scenario:  # the child does not exist at that point
                return False
            why = why or self._objection(evolve(plan, errands=plan.errands[: place + 1]), outcome)
            if why:
                self._untested[each] = why
                self.user.avoided.add(each)
                return False
        return True

    def _objection(self, plan: OperatorPlan, whole: OperatorRun) -> str:
        """Return why the operator cannot work with what the last operation sets, or ""."""
        operation = plan.errands[-1]
        if operation.method != "PATCH" and not (operation.is_guess and operation.method == "POST"):
            return ""

        def trouble(outcome: OperatorRun) -> str:
            tank = outcome.tank
            if any(map(refuses_its_spec, custom_resources_in(tank.session.plane))):
                return "the operator declines it in the status"
            if tank.awaited:
                return f"the operator needs {format_names(tank.awaited)}"
            is_failing = tank.is_wrong or tank.recent_writes or self.oracle.doubts(outcome)
            return "the operator keeps failing on it" if operation.is_guess and is_failing else ""

        if not (why := trouble(whole)) or (self._first and trouble(self._first)):
            return ""
        if why.endswith("status"):
            return trouble(self.oracle.fault_free(plan))
        return trouble(self.oracle.fault_free(self.oracle.fresh_plan(plan)))

    # -- Shrinking --------------------------------------------------------------------------------

    def _record(
        self,
        plan: OperatorPlan,
        outcome: OperatorRun,
        name: str,
        symptoms: set[str],
        found: list[OperatorCounterexample],
    ) -> tuple[OperatorPlan, OperatorRun]:
        """Shrink a violation and add it to ``found``. On Ctrl-C, add the smallest run so far."""
        try:
            for smaller in self._shrink(plan, name, symptoms):
                plan, outcome = smaller
        finally:
            found.append(self._counterexample(plan, outcome, name))
        return plan, outcome

    def _counterexample(
        self, plan: OperatorPlan, outcome: OperatorRun, name: str
    ) -> OperatorCounterexample:
        """Return the run's violation of an invariant, with a trace that carries its plan."""
        trace = attach_plan(outcome.tank.trace(name), plan, self.runner.name)
        return OperatorCounterexample(plan, outcome, trace)

    def _shrink(
        self, plan: OperatorPlan, name: str, symptoms: set[str]
    ) -> Iterator[tuple[OperatorPlan, OperatorRun]]:
        """Yield ever simpler runs that violate the invariant with one of the same symptoms."""
        run_limit, tried = self.runs + MAX_SHRINK_RUNS, {plan}
        candidates = shrink_candidates(plan)
        while self.runs < run_limit and (simpler := next(candidates, None)) is not None:
            if simpler in tried:
                continue
            tried.add(simpler)
            outcome = self.judged(simpler, simpler.oddities)
            if name in outcome.tank.broken and symptoms & symptoms_of(outcome, name):
                plan = evolve(simpler, oddities=outcome.oddities)
                candidates = shrink_candidates(plan)
                yield plan, outcome
