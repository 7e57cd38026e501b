"""Decides, on the model alone, what a counterexample asks of real components."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Anomaly, Defect
from wavetank.core.errors import BadInput, did_you_mean
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.models import model_named
from wavetank.core.runs.recovery import RecoveryResult
from wavetank.core.runs.run import Run
from wavetank.core.traces.drift import SkippedStep
from wavetank.core.traces.machines import placeholder_invariant
from wavetank.core.traces.replay import ReplayStep, defect_of, machine_of, replay_steps
from wavetank.core.traces.trace import Trace
from wavetank.invariants.applicability import can_check_real_components, components_checked_by
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Level
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Model
from wavetank.model.semantic_types import ProcessName
from wavetank.programs.kubernetes.cluster import replaceable_components
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.programs import PROGRAMS
from wavetank.programs.kubernetes.reenactment import process_of

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

_UNSUPPORTED_MODEL_REASONS = {
    "full": "real components need the store of the kube model, not a replicated etcd",
    "network": "real components run only in the kube model",
    "raft": "it has no Kubernetes components; `wavetank live` tests a real etcd",
    "etcd": "it has no Kubernetes components; `wavetank live` tests a real etcd",
}
_REPLACEABLE_MODULE_PREFIXES = tuple(
    f"wavetank.model.{e}." for e in ("controllers", "scheduler", "client")
)


@frozen
class RealReplayPlan:
    """A counterexample, prepared for its re-enactment.

    - ``steps``: its steps on the model, after ``warm_up`` rounds.
    - ``bug``: its injected bug, which only the model's runs get.
    - ``invariant``: the public invariant that decides, or None if only the outcome can.
    - ``components``: those that will be real.
    - ``machine``: the class that checks the user's own claim or assertion, if the trace has one.
    """

    trace: Trace
    model: Model[ControlPlane]
    steps: tuple[ReplayStep, ...]
    warm_up: int
    bug: Defect | None
    invariant: Invariant | None
    components: tuple[str, ...]
    machine: MachineClass | None = None

    @property
    def last(self) -> ControlPlane:
        """The state after its steps."""
        return (
            self.steps[-1].transition.state if self.steps else self.model.start(self.trace.config)
        )


def plan_real_replay(
    trace: Trace, components: Sequence[str] = (), machine: MachineClass | None = None
) -> RealReplayPlan:
    """Return a trace's claim. The trace of a test function needs the ``machine`` of that test.

    Raises ``CannotJudge``, or ``BadInput`` for wrong ``components``.
    """
    model = model_named(trace.model)
    defect = defect_of(trace)
    if why := _why_unsupported(trace, model):
        raise CannotJudge(why)
    if trace.verdict == "held":
        raise CannotJudge("the trace has no violation")
    if trace.is_own_check and machine is None:
        machine = machine_of(trace)
        if trace.invariant not in machine.own_names():
            raise CannotJudge(f"its machine has no invariant or rule {trace.invariant!r} any more")
    bug = None if isinstance(defect, Anomaly) else defect
    modules = [e.module for e in bug.replaces] + [e.module for e in bug.edits] if bug else []
    if bug and not any(each.startswith(_REPLACEABLE_MODULE_PREFIXES) for each in modules):
        raise CannotJudge(f"the injected bug {bug.id} is in no controller or scheduler")
    with put_back(defect):
        moments = list(replay_steps(trace))
        steps = [each for each in moments if isinstance(each, ReplayStep)]
        steps = [each for each in steps if not isinstance(each.action, SkippedStep)]
        if not moments and not trace.actions:
            raise CannotJudge("the initial state violates it, before any component has acted")
        if not moments or not moments[-1].findings:
            raise CannotJudge("the trace no longer replays; try `wavetank replay --rebase`")
        if trace.is_own_check:
            own = placeholder_invariant(trace.invariant)
            is_public = True
        else:
            own = lookup_invariant(model, trace.invariant, trace.defect)
            is_public = own.is_public and can_check_real_components(own)
        decides = own if is_public else _violated_guarantee(trace, model)
        chosen = _choose_components(trace, model, decides or own, moments, components)
    return RealReplayPlan(
        trace, model, tuple(steps), trace.config.warm_up, bug, decides, chosen, machine
    )


def _why_unsupported(trace: Trace, model: Model[Any]) -> str:
    """Return why real components can take no part in a trace's run, or ""."""
    if model.config is not KubeConfig:
        name = trace.model.removeprefix("served-")
        why = _UNSUPPORTED_MODEL_REASONS.get(name, "it is not a Kubernetes model")
        return f"it is a trace of the {trace.model} model: {why}"
    if trace.model == "served" and trace.machine is None:
        return "it is a trace of the served model: its requests came from an external client"
    if request := next((each for each in trace.actions if isinstance(each, Call)), None):
        path = request.path.partition("?")[0]
        return (
            f"its test has sent a request with a client library ({request.method} {path}); "
            "write the test with kubectl and state in place of the library"
        )
    return ""


def _violated_guarantee(trace: Trace, model: Model[ControlPlane]) -> Invariant | None:
    """Return a guarantee that the same steps violate in the model. Any other is unrelated."""
    known = invariants_for(model, "")
    public = (e for e in known if e.level is Level.GUARANTEE and can_check_real_components(e))
    run = Run(model, trace.config, Checker.of(model, public))
    findings = run.findings or run.follow(trace.actions) or run.settle(trace.loop)
    return next((e.invariant for e in findings if e.invariant in run.checker.invariants), None)


def _choose_components(
    trace: Trace,
    model: Model[ControlPlane],
    invariant: Invariant,
    moments: Sequence[ReplayStep | RecoveryResult[ControlPlane]],
    wanted: Sequence[str],
) -> tuple[str, ...]:
    """Return the components that the invariant is about, and those that act in the trace."""
    present = replaceable_components(model, trace.config)
    for name in wanted:
        if name not in present:
            raise BadInput(
                f"--components: {name!r} cannot be real in this cluster"
                f"{did_you_mean(name, present)}; choose from: {', '.join(present) or 'none'}"
            )
    if wanted or trace.config.real_components:
        return tuple(dict.fromkeys(wanted or trace.config.real_components))
    subjects = components_checked_by(invariant)
    if subjects and subjects[0] not in PROGRAMS:
        raise CannotJudge(f"it is about the {subjects[0]}, for which no real program can stand in")
    acting = {
        component_name_of(ProcessName(e)) for e in _active_processes(model, moments, not subjects)
    }
    if chosen := tuple(name for name in present if name in acting or name in subjects[:1]):
        return chosen
    raise CannotJudge("no component that can be real has a part in it")


def _active_processes(
    model: Model[ControlPlane],
    moments: Sequence[ReplayStep | RecoveryResult[ControlPlane]],
    with_recovery: bool,
) -> Iterator[str]:
    """Yield the processes that write anything but a Lease, meet a fault or take the last step."""
    observed = list[object]()
    state = None
    for moment in moments:
        if isinstance(moment, ReplayStep):
            observed += moment.transition.observed
            state = moment.transition.state
            if getattr(model.rule_of(moment.action), "fault", "") or moment.findings:
                yield process_of(moment.action) or ""
        elif with_recovery:
            state = state or model.start(moment.state.config)
            for action in moment.actions:
                done = model.step(state, action)
                state = done.state
                observed = [*observed, *done.observed]
    yield from (e.by for e in observed if isinstance(e, ApiEvent) and e.kind != "Lease")
