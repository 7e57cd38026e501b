"""Re-enacts a counterexample with real components, and says whether they show it too.

Only an invariant on public state confirms, and only if an undisturbed control run does not violate
it. The disturbance to omit is found on the model: it is the trace's faults and lags or, if the
violation needs none, its user operations.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from itertools import count, islice
from typing import Any

from attrs import evolve, frozen

from wavetank.core.defects.bank import put_back
from wavetank.core.errors import errors_at
from wavetank.core.traces.controllers import only_needed_controllers
from wavetank.core.traces.shrinking import is_cut_short, shrink_model_trace
from wavetank.core.traces.trace import Trace
from wavetank.invariants.applicability import components_checked_by
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.invariants.served.final_state import StateEntries, cluster_outcome
from wavetank.invariants.served.state_comparison import describe_final_differences
from wavetank.model.api.stateful_set import MAX_UNAVAILABLE_GATE
from wavetank.model.cluster.real_components import CompareReleases, IssueRequest
from wavetank.programs.kubernetes import DEFAULT_REPEATS
from wavetank.programs.kubernetes.cluster import config_with_real_components
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.machine_turns import replay_on_machine
from wavetank.programs.kubernetes.recovery import run_recovery_phase
from wavetank.programs.kubernetes.reenactment import (
    ControlRunMode,
    RealComponentReplay,
    ReplaySchedule,
    depends_on_gate,
    schedules_for,
    step_duration_seconds,
)
from wavetank.programs.kubernetes.releases import KubernetesRelease
from wavetank.programs.kubernetes.replay_plan import RealReplayPlan, plan_real_replay
from wavetank.programs.kubernetes.trials import Trial, run_trial
from wavetank.programs.kubernetes.turns import TurnBasedRealRun
from wavetank.stateful.base import MachineClass

TIE_BREAK_PASSES = 4
"""How often a repeat tries the schedules with a real scheduler, which breaks ties at random."""

MAX_SHRINK_ATTEMPTS = 3000
"""The limit on shrinking a trace further. It is no time, so that load cannot change a verdict."""

OUTCOME_SETTLE_SECONDS = 60
"""The fair time after a trace's last step, at the end of which outcomes are compared."""


class ConfirmationVerdict(Enum):
    """What a re-enactment shows. None of them says that the invariant holds."""

    CONFIRMED = "confirmed"
    SAME_OUTCOME = "same outcome"
    NOT_REPRODUCED = "not reproduced"
    CANNOT_BE_JUDGED = "cannot be judged"


@frozen
class Confirmation:
    """A ``verdict`` on a ``release``, and its ``reason``.

    - ``components``: those that were real.
    - ``shown``, ``repeats``: the repeats that showed the violation or outcome, and those made.
    - ``evidence``: what the invariant said of a run with real components.
    """

    verdict: ConfirmationVerdict
    reason: str
    release: str
    components: tuple[str, ...] = ()
    shown: int = 0
    repeats: int = 0
    evidence: tuple[str, ...] = ()

    def describe(self) -> list[str]:
        """Return the verdict's line, and then the indented details."""
        times = f"{self.shown} of {format_count(self.repeats, 'repeat')}"
        return [
            f"{self.verdict.value} on Kubernetes {self.release} ({times})",
            f"  real: {', '.join(self.components) or 'none'}",
            f"  {self.reason}",
            *(f"    {each}" for each in self.evidence),
        ]


@frozen
class _ReplayOutcome:
    """One run: the ``evidence`` of its violation, its ``outcome``, and the programs' requests."""

    evidence: tuple[str, ...]
    outcome: StateEntries
    requests: int


def confirm(
    trace: Trace,
    release: KubernetesRelease,
    *,
    components: Sequence[str] = (),
    repeats: int = DEFAULT_REPEATS,
    machine: MachineClass | None = None,
) -> Confirmation:
    """Re-enact a trace. Each repeat is a control run, and then schedules until one shows it.

    ``components`` are made real; by default, those that have a part in the trace. If no run
    shows it, a trace that can be shrunk further is tried in its shorter form too. ``machine``
    is the class that the trace's test provides, if the trace needs its test.
    """
    result = _confirm_steps(trace, release, components, repeats, machine)
    if result.verdict is not ConfirmationVerdict.NOT_REPRODUCED:
        return result
    if (short := _shrunk_further(trace)) is not None:
        again = _confirm_steps(short, release, components, repeats)
        if again.shown:
            steps = f"from {len(trace.actions)} to {format_count(len(short.actions), 'step')}"
            return evolve(again, reason=f"{again.reason}; the trace was first shrunk {steps}")
    if not is_cut_short(trace):
        return result
    reason = (
        "no run showed it, but the shrinking of this trace was cut short, and a real program may "
        "follow a shorter one; hunt again with a larger --timeout"
    )
    return evolve(result, verdict=ConfirmationVerdict.CANNOT_BE_JUDGED, reason=reason)


def _confirm_steps(
    trace: Trace,
    release: KubernetesRelease,
    components: Sequence[str],
    repeats: int,
    machine: MachineClass | None = None,
) -> Confirmation:
    claim = None
    try:
        with only_needed_controllers(trace):
            claim = plan_real_replay(trace, components, machine)
            return _ConfirmationRunner(claim, release).judge(repeats)
    except CannotJudge as error:
        real = claim.components if claim else ()
        return Confirmation(ConfirmationVerdict.CANNOT_BE_JUDGED, str(error), release.version, real)


def _shrunk_further(trace: Trace) -> Trace | None:
    """Return a shorter form of a model hunt's trace, or None. A user's manifests stay whole."""
    if trace.config.real_components or trace.machine is not None or trace.loop:
        return None
    attempts = count()
    with only_needed_controllers(trace):
        short = shrink_model_trace(
            trace, lambda: next(attempts) >= MAX_SHRINK_ATTEMPTS, canonical=not trace.manifests
        )
    if is_cut_short(short) and next(attempts) <= MAX_SHRINK_ATTEMPTS:
        raise KeyboardInterrupt  # the shrinker has caught it
    return short if len(short.actions) < len(trace.actions) else None


class _ConfirmationRunner:
    """The runs of one claim on one release."""

    def __init__(self, claim: RealReplayPlan, release: KubernetesRelease) -> None:
        self._claim = claim
        self._release = release
        self._checker = Checker.of(claim.model, (claim.invariant,) if claim.invariant else ())
        self._trial = _recorded_trial(claim)
        self._schedules = schedules_for(claim.steps, claim.components, bool(claim.warm_up))
        config = claim.trace.config
        if "statefulset-controller" in claim.components and depends_on_gate(config):
            self._schedules += [evolve(each, has_gate=True) for each in self._schedules]
        self._expected: StateEntries = []
        self._requests = 0
        self._why_real_time = ""
        if self._trial:
            self._schedules = [ReplaySchedule(self._trial.in_bursts)]

    def judge(self, repeats: int) -> Confirmation:
        control = self._find_control()
        shown = list[_ReplayOutcome]()
        claim = self._claim
        has_ties = "scheduler" in claim.components and len(claim.trace.config.nodes) > 1
        for _ in range(repeats):
            passes = range(TIE_BREAK_PASSES if has_ties else 1)
            shown += islice(filter(None, (self._try_schedules(control) for _ in passes)), 1)
        if not self._requests:
            raise CannotJudge("the real components sent no request that bears on it")
        if not shown and self._why_real_time:
            raise CannotJudge(
                "no run showed it, but without a controlled clock that may be due to the machine's "
                f"load: {self._why_real_time}"
            )
        verdict, reason = self._conclude(control, bool(shown))
        evidence = shown[0].evidence if shown else ()
        version = self._release.version
        real = self._claim.components
        return Confirmation(verdict, reason, version, real, len(shown), repeats, evidence)

    def _try_schedules(self, control: ControlRunMode | None) -> _ReplayOutcome | None:
        """Make a control run, and return the run of the first schedule that shows the claim."""
        self._require_clean(control, checked := self._schedules[0])
        for schedule in self._schedules:
            result = self._run(schedule)
            self._requests += result.requests
            if result.requests and self._shows(result):
                if schedule.for_control != checked.for_control:
                    self._require_clean(control, schedule)
                self._schedules.sort(key=lambda each: each != schedule)
                return result
        return None

    def _conclude(
        self, control: ControlRunMode | None, is_shown: bool
    ) -> tuple[ConfirmationVerdict, str]:
        claim = self._claim
        invariant = self._claim.invariant
        if not is_shown:
            missing = f"violated {invariant.name}" if invariant else "ended as the model's does"
            uninjected = f" without the injected bug {claim.bug.id}" if claim.bug else ""
            return ConfirmationVerdict.NOT_REPRODUCED, (
                f"no run{uninjected} {missing} (tried: {'; '.join(map(str, self._schedules))}). "
                "This does not refute the trace: a real program cannot be told when to reconcile"
            )
        if invariant is None:
            return ConfirmationVerdict.SAME_OUTCOME, (
                f"{claim.trace.invariant} cannot judge a real program, but the cluster ends as in "
                f"the model, and otherwise without {control and control.value}"
            )
        if control is None:
            return ConfirmationVerdict.SAME_OUTCOME, (
                f"{invariant.name} is violated as in the trace, but also without any fault, lag or "
                "user operation, so no control run can rule out the simulated cluster as the cause"
            )
        return ConfirmationVerdict.CONFIRMED, (
            f"{invariant.name} is violated ({self._schedules[0]}), but not in a control run "
            f"without {control.value}"
        )

    def _shows(self, result: _ReplayOutcome) -> bool:
        if self._claim.invariant:
            return bool(result.evidence)
        return not any(describe_final_differences(self._expected, result.outcome))

    def _find_control(self) -> ControlRunMode | None:
        """Return the least that must be left out for the violation to go; None if nothing does."""
        claim = self._claim
        plain = ReplaySchedule()
        if claim.trace.config.real_components:  # the model may not have this bug at all
            return next((e for e in ControlRunMode if not self._shows(self._run(plain, e))), None)
        with put_back(claim.bug):
            if claim.invariant is None:
                self._expected = self._run(plain, is_real=False).outcome
            results = ((each, self._run(plain, each, is_real=False)) for each in ControlRunMode)
            control = next((each for each, result in results if not self._shows(result)), None)
        if claim.invariant is None and (
            control is None or (claim.bug and self._shows(self._run(plain, is_real=False)))
        ):
            cause = "its disturbance" if control is None else "the injected bug"
            raise CannotJudge(
                f"{claim.trace.invariant} cannot judge a real program, the trace violates no "
                f"guarantee, and {cause} makes no difference to the final state"
            )
        return control

    def _require_clean(self, control: ControlRunMode | None, schedule: ReplaySchedule) -> None:
        if control and self._shows(result := self._run(schedule.for_control, control)):
            raise CannotJudge(
                f"a control run without {control.value} shows the same, so the simulated cluster "
                f"or the claim is at fault{''.join(f': {each}' for each in result.evidence[:1])}"
            )

    def _run(
        self,
        schedule: ReplaySchedule,
        control: ControlRunMode | None = None,
        *,
        is_real: bool = True,
    ) -> _ReplayOutcome:
        claim = self._claim
        if self._trial and control is None:
            return self._play_trial(self._trial)
        config = claim.trace.config
        if schedule.has_gate:
            config = evolve(
                config, feature_gates=config.feature_gates.set(MAX_UNAVAILABLE_GATE, True)
            )
        elif any(each.has_gate for each in self._schedules):  # first try the release's default
            config = evolve(
                config, feature_gates=config.feature_gates.discard(MAX_UNAVAILABLE_GATE)
            )
        config = config_with_real_components(config, claim.components if is_real else ())
        run = TurnBasedRealRun(claim.model, config, self._release, in_bursts=schedule.in_bursts)
        if schedule.starts_late:
            run.not_started.update(filter(run.state.is_real, run.state.names))
        is_liveness = claim.invariant is not None and claim.invariant.kind is Kind.EVENTUALLY
        needs_time = (
            is_liveness or not claim.invariant or any(map(step_duration_seconds, claim.steps))
        )
        with run:
            run.warm_up(claim.warm_up, self._checker)
            began = len(run.actions)
            is_early = bool(run.findings)
            actor = RealComponentReplay(run, claim.last, schedule, control)
            if claim.trace.is_own_check:
                evidence = replay_on_machine(claim, run, actor, control)
            else:
                evidence = self._enact(run, actor, is_liveness)
        self._why_real_time = self._why_real_time or run.why_real_time
        if run.why_real_time and needs_time:
            raise CannotJudge(
                f"it needs timers, and there is no controlled clock: {run.why_real_time}"
            )
        if claim.invariant and set(components_checked_by(claim.invariant)[:1]) & set(
            claim.components
        ):
            began = 0  # its fault may be to leave what it wrote in the warm-up
        requests = 0 if is_early else _count_requests(run.actions[began:])
        return _ReplayOutcome(
            evidence, [] if claim.invariant else cluster_outcome(run.state), requests
        )

    def _enact(
        self, run: TurnBasedRealRun, actor: RealComponentReplay, is_liveness: bool
    ) -> tuple[str, ...]:
        for step in self._claim.steps:
            actor.take(step)
        run.start_all_programs()
        if self._claim.invariant is None:
            actor.pass_time(OUTCOME_SETTLE_SECONDS, is_fair=True)
        if is_liveness and not run.findings:
            run_recovery_phase(run)
        elif not run.findings:
            run.work()
        return self._evidence_in(run)

    def _play_trial(self, trial: Trial) -> _ReplayOutcome:
        run = run_trial(trial, self._checker, self._release)
        self._why_real_time = self._why_real_time or run.why_real_time
        for action in self._claim.trace.actions[-1:]:
            if isinstance(action, CompareReleases):
                run.attempt(action)
        return _ReplayOutcome(self._evidence_in(run), [], run.requests)

    def _evidence_in(self, run: Any) -> tuple[str, ...]:
        for finding in run.findings:
            if finding.invariant in self._checker.invariants:
                return tuple(finding.evidence)
            raise CannotJudge(f"the simulation failed: {'; '.join(finding.evidence)}")
        return ()


def _count_requests(actions: Sequence[Any]) -> int:
    return sum(isinstance(each, IssueRequest) for each in actions)


def _recorded_trial(claim: RealReplayPlan) -> Trial | None:
    """Return the trial that a hunt of real binaries has recorded in the trace, if any."""
    if "trial" not in claim.trace.made_by or claim.invariant is None:
        return None
    with errors_at(
        "$.made_by.trial: not a trial of `hunt --real`", ValueError, LookupError, TypeError
    ):
        return evolve(Trial.from_json(claim.trace.made_by["trial"]), components=claim.components)
